#ifndef KITH_DIAGNOSE_HOST_PROGRAMS_H
#define KITH_DIAGNOSE_HOST_PROGRAMS_H
/* The other programs that Kith runs on this host, and the versions that it needs. */
#include "client/diagnose/findings.h"

/* Adds a warning for each program that is missing, too old or too new, and for a missing seccomp profile. */
void host_programs_check(struct findings *f);

#endif
