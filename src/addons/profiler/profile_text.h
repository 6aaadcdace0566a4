#ifndef KITH_PROFILER_PROFILE_TEXT_H
#define KITH_PROFILER_PROFILE_TEXT_H
/* A report (profile_sum.h) for a terminal. Names come from the profiled programs, so they are sanitized. */
#include "lib/base/buf.h"

#include <jansson.h>

/* `wide`: with more rows and frames, and flame graphs of waits and memory too. */
void profile_text(struct buf *out, const json_t *report, bool wide);
/* The processor's stacks, one on each line with its microseconds: what other flame graph tools read. */
void profile_text_folded(struct buf *out, const json_t *report);
/* An instance's figures in three sentences, each on a line. */
void profile_text_metrics(struct buf *out, const json_t *instance);

#endif
