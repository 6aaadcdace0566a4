#ifndef KITH_CMD_BUS_VERBS_H
#define KITH_CMD_BUS_VERBS_H
/*
 * The commands of `kith-bus`, which is `kith` with a client of the message bus. `kith` hands the bus commands over to
 * it (cmd/kith/bus.c), so that all other commands start without loading the encryption library.
 *
 * Functions return the exit status, and have reported any error.
 */
#include "bus/nats/bus_link.h"
#include "cmd/kith/kith.h"

int bus_streams(struct kith *k);
int bus_stream_new(struct kith *k);
int bus_queues(struct kith *k);
int bus_queue_new(struct kith *k);
int bus_remove(struct kith *k);
int bus_send(struct kith *k);
int bus_receive(struct kith *k);
int bus_export(struct kith *k);
int bus_rule_apply(struct kith *k);
int bus_rule_list(struct kith *k);
int bus_rule_show(struct kith *k);
int bus_rule_remove(struct kith *k);

/* Rows of a table, or all there is to say for programs; takes `rows` over. `columns`: names, NULL at the end. */
int bus_show_list(struct kith *k, json_t *rows, const char *const *columns);
int bus_show_one(struct kith *k, json_t *object);

int bus_check_name(struct kith *k, const char *name); /* of a stream or queue; KITH_USAGE: said */
int bus_show_stream(struct bus_link *b, const char *name, bool queue);

/* A queue with priorities has a consumer for each: BUS_WORKERS and bus_rank_end(rank), 0 the highest. */
#define BUS_RANKS 3
const char *bus_rank_end(size_t rank);
const char *bus_rank_priority(size_t rank);
json_t *bus_ranked_subjects(const char *queue);
bool bus_priority_known(const char *text);
bool bus_has_priorities(const json_t *info); /* by what JetStream says of a stream */

#endif
