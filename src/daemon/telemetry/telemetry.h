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
/* limit of queued spans; further ones are dropped and counted */
#define TELEMETRY_SPANS_BYTES (4u << 20)
#define TELEMETRY_BATCH_BYTES (128u << 10) /* this many bytes of queued spans wake the task */

struct telemetry;

struct telemetry *telemetry_new(const char *data); /* borrows `data` */
void telemetry_free(struct telemetry *t);

/* Handles EFFECT_TELEMETRY or EFFECT_PUSH_METRICS. A newer report replaces one that is still queued. */
void telemetry_handle_effect(struct telemetry *t, const struct effect *e);

/* Replaces the tasks that have stopped; call it about once a second. Returns true if the status has changed, and
 * then fills *ret, allocated in `mem`. */
bool telemetry_poll(struct telemetry *t, struct telemetry_status *ret, struct arena *mem);

/* ---- from any thread ---- */

/* Gets the sampling rate in parts per million. Returns false if tracing is off. */
bool telemetry_get_sample_rate(struct telemetry *t, uint32_t *ret_ppm);
/* Queues HAProxy's log line for a sampled request (core/mesh/requests.h). `line` has no newline. */
void telemetry_queue_span(struct telemetry *t, struct bytes line);

#endif
