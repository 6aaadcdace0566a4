#ifndef KITH_DAEMON_OTLP_SENDER_H
#define KITH_DAEMON_OTLP_SENDER_H
/*
 * Sends the requests of one task (task.h) to its OTLP/HTTP endpoint, in protobuf, one at a time. It records each
 * outcome in the state of the task's sink. A caller that gives up on a request counts its items with
 * telemetry_on_dropped().
 */
#include "daemon/telemetry/otlp_response.h"
#include "daemon/telemetry/task.h"

#define OTLP_TIMEOUT       (10 * KITH_SEC)
#define OTLP_FLUSH_TIMEOUT (300 * KITH_MS)
/* doubles with each failure; jitter subtracts up to half */
#define OTLP_BACKOFF_MIN (500 * KITH_MS)
#define OTLP_BACKOFF_MAX (15 * KITH_SEC)

struct otlp_sender;

struct otlp_sender *otlp_sender_new(struct telemetry_task *task); /* borrows `task` */
void otlp_sender_free(struct otlp_sender *s);

/* Makes one attempt to send `items` records, points or spans. Blocks for at most OTLP_TIMEOUT, and returns
 * immediately when the task is asked to stop. With OTLP_RETRY, `retry_us` is the longer of the backoff and the
 * receiver's Retry-After. */
struct otlp_outcome otlp_sender_post(struct otlp_sender *s, struct bytes body, uint64_t items);
/* Makes the last attempt of a stopping task. Blocks for at most OTLP_FLUSH_TIMEOUT. */
struct otlp_outcome otlp_sender_flush(struct otlp_sender *s, struct bytes body, uint64_t items);

#endif
