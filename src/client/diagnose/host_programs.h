#ifndef KITH_DIAGNOSE_HOST_PROGRAMS_H
#define KITH_DIAGNOSE_HOST_PROGRAMS_H
/* The other programs that Kith runs on this host, and the versions that it needs. */
#include "client/diagnose/findings.h"

/* Searches $PATH and the sbin directories. Returns NULL if the program is not installed. */
const char *host_programs_find(const char *name, struct arena *mem);

/* Splits `command` at its spaces, runs it in the C locale, and returns its output. If it fails, returns NULL and
 * appends the reason to `why`, which may be NULL. */
const char *host_programs_run(const char *command, struct arena *mem, struct buf *why);

/* Adds a warning for each program that is missing, too old or too new, and for a missing seccomp profile. */
void host_programs_check(struct findings *f);

#endif
