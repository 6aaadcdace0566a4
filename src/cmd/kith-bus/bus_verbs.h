#ifndef KITH_CMD_KITH_BUS_BUS_VERBS_H
#define KITH_CMD_KITH_BUS_BUS_VERBS_H
/*
 * The commands of `kith-bus`, which is `kith` with a client of the message bus. `kith` executes it for the bus
 * commands, so that all other commands start without loading the TLS library.
 *
 * Functions print any error, and return the exit status.
 */
#include "addons/bus/queues/bus_streams.h"
#include "cmd/kith/kith.h"

int bus_cmd_show(struct kith *k);
int bus_cmd_stream_new(struct kith *k);
int bus_cmd_queue_new(struct kith *k);
int bus_cmd_queue_retry(struct kith *k);
int bus_cmd_queue_discard(struct kith *k);
int bus_cmd_remove(struct kith *k);
int bus_cmd_send(struct kith *k);
int bus_cmd_receive(struct kith *k);
int bus_cmd_export(struct kith *k);
int bus_cmd_rule_apply(struct kith *k);
int bus_cmd_rule_list(struct kith *k);
int bus_cmd_rule_show(struct kith *k);
int bus_cmd_rule_remove(struct kith *k);
int bus_cmd_rule_test(struct kith *k);
int bus_cmd_call(struct kith *k);
int bus_cmd_call_many(struct kith *k);
int bus_cmd_functions(struct kith *k);
int bus_cmd_openapi(struct kith *k);

#endif
