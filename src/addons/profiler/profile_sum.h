#ifndef KITH_PROFILER_PROFILE_SUM_H
#define KITH_PROFILER_PROFILE_SUM_H
/*
 * Merges the profiles of several instances (profile_names.h) into one report, which is the source of the text, HTML and
 * JSON output:
 *
 *   instances           each with name, host, method, figures, bottlenecks and notes
 *   cpu, waits, memory  each with the merged `stacks`, and the table `top`
 *
 * The rows of `top` are sorted largest first. They have name, percent and total_percent (including callees). Rows of
 * waits have `for` instead of total_percent.
 *
 * Profiles come from other hosts: a field that is missing or has the wrong type is treated as empty.
 */
#include <jansson.h>

#define PROFILE_SUM_ROWS 50u

/* `profiles` is an array of profiles with `name` and `host` added. Returns a new reference. */
json_t *profile_sum_merge(const json_t *profiles);

/* Builds the `top` table for stacks of the kind "cpu", "waits" or "memory". Returns a new reference. */
json_t *profile_sum_top(json_t *stacks, const char *kind);

/* These return a member of an object, or 0 or "" if it is missing. */
double profile_number(const json_t *object, const char *key);
const char *profile_string(const json_t *object, const char *key);

#endif
