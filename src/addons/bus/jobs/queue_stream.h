#ifndef KITH_BUS_QUEUE_STREAM_H
#define KITH_BUS_QUEUE_STREAM_H
/*
 * The JetStream streams and consumers of declared queues, of asynchronous calls and of results. Pure.
 *
 * A consumer has the same settings whatever its declaration says, because the gateways apply deadlines, tries and
 * backoff themselves (job_policy.h). They renew their hold on a job while they work on it, so the jobs of a lost host
 * return after JOB_LEASE. The declared settings are only recorded in the consumer's description, for `kith bus queue`.
 *
 * A json_t that is returned is a new reference. `info` is JetStream's description of a stream or consumer.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#include <jansson.h>

#define JOB_LEASE        (6 * KITH_SEC)
#define RESULT_RETENTION (24 * KITH_HOUR)

json_t *queue_stream_config(const char *name, const char *subject, int replicas);
/* `queue` is NULL for asynchronous calls. */
json_t *queue_stream_consumer_config(const struct handler_spec *queue);

/* Each owner (result_record.h) has a stream of results with its own limits, so that it can evict only its own. */
const char *queue_stream_results_name(struct bytes owner, struct arena *mem);
json_t *queue_stream_results_config(struct bytes owner, int replicas);

/* Whether a gateway created the stream. No other stream is used or removed. */
bool queue_stream_is_own(const json_t *info);
/* The fields deadline_ms, tries and backoff_ms of a declared queue's consumer; NULL for any other consumer. */
json_t *queue_stream_declared_settings(const json_t *info);

struct queue_state {
    uint64_t jobs, first_seq, last_seq;
    int64_t oldest_ms; /* when its first message was stored, since 1970; 0 if it is empty */
};
struct queue_state queue_stream_read_state(const json_t *info);

/* The time since which the stream of results has removed nothing. A full stream removes results early. */
int64_t queue_stream_results_kept_since_ms(const json_t *info, int64_t now_ms);

/* Whether to delete a stream of results that got none for `quiet_us`, which frees the storage that it reserves. */
bool queue_stream_results_are_obsolete(const char *name, uint64_t results, kith_time quiet_us);

/* Whether to delete a queue that no service has declared for `undeclared_us`, and that got no job meanwhile. A queue
 * with jobs, which may be delayed or dead, is kept, unless it is of a scratch stack. */
bool queue_stream_is_obsolete(const char *name, uint64_t jobs, kith_time undeclared_us);

#endif
