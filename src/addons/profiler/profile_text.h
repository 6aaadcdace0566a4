#ifndef KITH_PROFILER_PROFILE_TEXT_H
#define KITH_PROFILER_PROFILE_TEXT_H
/* A report (profile_sum.h) for a terminal. Names come from the profiled programs, so they are sanitized. */
#include "lib/base/buf.h"

#include <jansson.h>

/* `wide`: with more rows and frames, and flame graphs of waits and memory too. */
void profile_text_render(struct buf *out, const json_t *report, bool wide);
/* Writes the CPU stacks in the folded format of other flame graph tools: one stack per line, with its microseconds. */
void profile_text_folded(struct buf *out, const json_t *report);
/* Writes an instance's CPU, memory and I/O metrics, one line each. */
void profile_text_metrics(struct buf *out, const json_t *instance);

#endif
