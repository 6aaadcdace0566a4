#ifndef KITH_PROFILER_UNWINDER_H
#define KITH_PROFILER_UNWINDER_H
/*
 * The calls that led to a snapshot, and the names of their functions, by elfutils' libdw. It follows the tables in
 * .eh_frame, so programs need no frame pointers. Files are opened as the process sees them, which may be in a
 * container. Names come from their symbols, or from /usr/lib/debug of this host; nothing is fetched.
 */
#include "addons/profiler/snapshot.h"

#define UNWINDER_DEPTH 128u

struct unwinder;

/* Of the code that the process has mapped now. NULL: its memory may not be looked at, or it has ended. */
struct unwinder *unwinder_new(pid_t pid);
void unwinder_free(struct unwinder *u); /* fine with NULL */
/* It has loaded other code since, or has become another program. */
bool unwinder_is_stale(const struct unwinder *u);

/* Addresses, the innermost first. Returns how many: at least one. */
unsigned unwinder_walk(struct unwinder *u, const struct snapshot *s, uint64_t ret[UNWINDER_DEPTH]);

/* "FUNCTION (FILE)", with ? for a function without a symbol. Borrowed until the unwinder is freed. */
const char *unwinder_name(struct unwinder *u, uint64_t address);
/* Where the file that holds this address begins; 0: none does. */
uint64_t unwinder_file_of(struct unwinder *u, uint64_t address);
/* The address of a symbol in a file whose name has `file` in it; 0: there is none. */
uint64_t unwinder_symbol(struct unwinder *u, const char *file, const char *symbol);

#endif
