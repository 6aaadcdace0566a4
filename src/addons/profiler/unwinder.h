#ifndef KITH_PROFILER_UNWINDER_H
#define KITH_PROFILER_UNWINDER_H
/*
 * Unwinds the stack of a snapshot and resolves function names, using elfutils' libdw. It follows the tables in
 * .eh_frame, so programs need no frame pointers. Files are opened through the process's root, which may be a
 * container's. Names come from the files' symbols or from this host's /usr/lib/debug; nothing is downloaded.
 */
#include "addons/profiler/snapshot.h"

#define UNWINDER_DEPTH 128u

struct unwinder;

/* Covers the code that the process has mapped now. Returns NULL if access to the process is denied, or it has
 * exited. */
struct unwinder *unwinder_new(pid_t pid);
void unwinder_free(struct unwinder *u); /* accepts NULL */
/* True if the code mappings have changed since unwinder_new(), as after dlopen() or exec(). */
bool unwinder_is_stale(const struct unwinder *u);

/* Fills `ret` with code addresses, innermost first. Returns their count, which is at least one. */
unsigned unwinder_walk(struct unwinder *u, const struct snapshot *s, uint64_t ret[UNWINDER_DEPTH]);

/* "FUNCTION (FILE)", with ? for a function without a symbol. Borrowed until the unwinder is freed. */
const char *unwinder_name(struct unwinder *u, uint64_t address);
/* Returns the base address of the file mapped at `address`, or 0 if there is none. */
uint64_t unwinder_file_base(struct unwinder *u, uint64_t address);
/* Returns the address of a symbol in a file whose name contains `file`, or 0 if not found. */
uint64_t unwinder_find_symbol(struct unwinder *u, const char *file, const char *symbol);

#endif
