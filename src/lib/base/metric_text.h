#ifndef KITH_BASE_METRIC_TEXT_H
#define KITH_BASE_METRIC_TEXT_H
/* Prometheus's text format. */
#include "lib/base/buf.h"

#include <inttypes.h>

/* Appends a family that has one sample, without labels. `type` is counter or gauge. */
static inline void metric_text_write(struct buf *out, const char *name, const char *type,
                                     const char *help, uint64_t value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n%s %" PRIu64 "\n", name, help, name, type, name,
               value);
}

#endif
