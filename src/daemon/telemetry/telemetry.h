#ifndef KITH_DAEMON_TELEMETRY_H
#define KITH_DAEMON_TELEMETRY_H
/*
 * The exporter of logs, metrics and traces. Each sink that is configured has a thread (task.h), so a receiver that
 * hangs delays no other. Without settings there is no thread, descriptor or connection.
 *
 * It keeps the state of each sink, and logs its errors: at most one every TELEMETRY_LOG_US for a sink.
 *
 * The peer's thread owns it. Only telemetry_free() blocks.
 */
#include "core/wire/effect.h"

#define TELEMETRY_LOG_US (5 * KITH_MIN)
#define TELEMETRY_SPANS_BYTES                                                                      \
    (4u << 20) /* of spans that wait; further ones are dropped and counted */
#define TELEMETRY_BATCH_BYTES (128u << 10) /* so many wake their thread */

struct telemetry;

struct telemetry *telemetry_new(const char *data); /* borrowed */
void telemetry_free(struct telemetry *t);

/* EFFECT_TELEMETRY or EFFECT_PUSH_METRICS. A report that still waits is replaced by the newer one. */
void telemetry_give(struct telemetry *t, const struct effect *e);

/* About once a second: replaces the tasks that have stopped. True: the state has changed, and *ret has it, in mem. */
bool telemetry_look(struct telemetry *t, struct telemetry_status *ret, struct arena *mem);

/* ---- from any thread ---- */

/* False: tracing is off. */
bool telemetry_sampling(struct telemetry *t, uint32_t *ret_ppm);
/* HAProxy's log line of a sampled request (core/mesh/requests.h), without its newline. */
void telemetry_give_span(struct telemetry *t, struct bytes line);

#endif
