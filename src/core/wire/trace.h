#ifndef KITH_WIRE_TRACE_H
#define KITH_WIRE_TRACE_H
/* Events and effects in the simulator's traces, and in the output of failed tests. */
#include "core/wire/effect.h"
#include "core/wire/event.h"

/* Appends one line, without a newline. Secrets are omitted. */
void event_print(struct buf *out, const struct event *event);
void effect_print(struct buf *out, const struct effect *effect);

/* The input of trace hashes: equal values give equal bytes, and different ones different bytes. */
void effect_encode(struct buf *out, const struct effect *effect);

#endif
