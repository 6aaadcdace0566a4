#ifndef KITH_BUS_QUEUES_BUS_STREAMS_H
#define KITH_BUS_QUEUES_BUS_STREAMS_H
/*
 * Configures, describes and removes the queues and streams of the message bus, and names the priorities of a queue.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "addons/bus/nats/bus_link.h"

/* KITH_USAGE unless it is a valid name for a stream or queue. */
int bus_check_name(const char *name);

/* On success *ret is a new object, or a new array of such objects, with the fields that `kith bus queue -o json`
 * prints. The list omits the streams that Kith itself uses, except that of dead letters. */
int bus_stream_describe(struct bus_link *b, const char *name, bool queue, json_t **ret);
int bus_stream_describe_all(struct bus_link *b, bool queues, json_t **ret);

/* Fails with the name of a stream that has one of these subjects, because the server's error does not name it. */
int bus_check_overlap(struct bus_link *b, const json_t *subjects);

/* Creates or updates a queue's consumers. `timeouts` has the acknowledgement timeout of each delivery in ns, and loses
 * those that `tries` leaves unused. */
int bus_queue_set_workers(struct bus_link *b, const char *name, int64_t tries, json_t *timeouts,
                          bool prioritized);

/* Returns a new object with the number of the stream's messages for each subject that matches `filter`, or NULL if
 * that is unknown. A missing stream has none. */
json_t *bus_stream_count_by_subject(struct bus_link *b, const char *stream, const char *filter);
/* Adds their sum to *count. Returns false if it is unknown. */
bool bus_stream_add_count(struct bus_link *b, const char *stream, const char *filter,
                          uint64_t *count);

/* Fails if `queue` does not match the stream's kind. A stack's queue also loses its delayed jobs and dead letters. */
int bus_stream_remove(struct bus_link *b, const char *name, bool queue);

/* Requeues the dead letters of a queue. *ret_count is the number requeued, also after a failure. */
int bus_queue_retry(struct bus_link *b, const char *name, uint64_t *ret_count);
/* Deletes them instead. */
int bus_queue_discard(struct bus_link *b, const char *name, uint64_t *ret_count);

/* A queue with priorities has a consumer for each, named BUS_WORKERS followed by bus_rank_suffix(). Rank 0 is the
 * highest. */
#define BUS_RANKS 3
const char *bus_rank_suffix(size_t rank);
json_t *bus_ranked_subjects(const char *queue);
bool bus_priority_is_valid(const char *text);
bool bus_has_priorities(const json_t *info); /* `info` is JetStream's description of a stream */

#endif
