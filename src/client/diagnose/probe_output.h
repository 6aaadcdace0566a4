#ifndef KITH_DIAGNOSE_PROBE_OUTPUT_H
#define KITH_DIAGNOSE_PROBE_OUTPUT_H
/* Renders the report of `kith host probe`. */
#include "client/diagnose/peer_probe.h"
#include "lib/base/buf.h"

#include <jansson.h>

/* A paragraph for each address, with the remedy for a failure, and then the differences. */
void probe_output_print(struct buf *out, const struct probe_report *r);
json_t *probe_output_json(const struct probe_report *r);

#endif
