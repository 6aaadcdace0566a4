#ifndef KITH_PROFILER_PROFILE_SUM_H
#define KITH_PROFILER_PROFILE_SUM_H
/*
 * Profiles of several instances (profile_names.h) as one report, which text, page and `-o json` all show:
 *
 *   instances               each with name, host, method, figures, bottlenecks and notes
 *   cpu, waits, memory      each with `stacks` of all instances, and `top`: the rows of its table, the largest first,
 *                           with name, percent and total_percent (with what it calls); those of waits also with `for`
 *
 * Profiles come from other hosts: a field that is missing or has the wrong type is treated as empty.
 */
#include <jansson.h>

#define PROFILE_SUM_ROWS 50u

/* `profiles`: an array of them, each with `name` and `host` added. A new reference. */
json_t *profile_sum(const json_t *profiles);

/* The rows of one object of stacks, of the kind "cpu", "waits" or "memory". A new reference. */
json_t *profile_sum_top(json_t *stacks, const char *kind);

/* Of an object; 0 or "" where it has no such member. */
double profile_number(const json_t *object, const char *key);
const char *profile_string(const json_t *object, const char *key);

#endif
