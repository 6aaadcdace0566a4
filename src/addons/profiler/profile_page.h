#ifndef KITH_PROFILER_PROFILE_PAGE_H
#define KITH_PROFILER_PROFILE_PAGE_H
/* A report (profile_sum.h) as one self-contained HTML page: metrics, flame graphs and tables. */
#include "lib/base/buf.h"

#include <jansson.h>

void profile_page_render(struct buf *out, const json_t *report);

#endif
