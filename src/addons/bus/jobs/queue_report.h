#ifndef KITH_BUS_QUEUE_REPORT_H
#define KITH_BUS_QUEUE_REPORT_H
/*
 * What the queue keeper (daemon/queue_keeper.h) tells its gateway about the streams of the bus. Pure.
 *
 * A report is JSON. NULL is a report that knows nothing.
 */
#include "addons/bus/jobs/result_id.h"
#include "lib/base/time.h"

#include <jansson.h>

enum queue_status {
    QUEUE_MISSING,
    QUEUE_READY,
    QUEUE_FOREIGN, /* its name or its subject belongs to a stream that no gateway created */
};

struct queue_contents {
    bool is_known;
    uint64_t jobs, first_seq, last_seq;
    uint64_t delayed; /* counted before the others, so a job that falls due is not missed */
};

struct reported_queue {
    const char *name; /* STACK:NAME, BUS_CALLS, or that of a stream of results */
    enum queue_status status;
    bool is_exported;
    int64_t oldest_ms;     /* as in `struct queue_state` */
    int64_t kept_since_ms; /* of a stream of results, as in `struct result_horizon`; otherwise 0 */
    struct queue_contents contents;
};

json_t *queue_report_new(void);
void queue_report_add(json_t *report, const struct reported_queue *q);
/* Declares that it has every queue that existed between these times of the host's monotonic clock. */
void queue_report_set_exhaustive(json_t *report, kith_time began_us, kith_time ended_us);

/* Whether it is exhaustive, and was made between these times. */
bool queue_report_is_from(const json_t *report, kith_time after_us, kith_time before_us);
/* Those of the queue with this result_id_hash_queue(). A missing queue is empty. Unknown if several have the hash. */
struct queue_contents queue_report_contents(json_t *report, uint16_t queue);
enum queue_status queue_report_status(const json_t *report, const char *name);
struct result_horizon queue_report_horizon(json_t *report, struct bytes owner, int64_t now_ms);

#endif
