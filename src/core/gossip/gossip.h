#ifndef KITH_GOSSIP_GOSSIP_H
#define KITH_GOSSIP_GOSSIP_H
/*
 * The gossip layer of a peer, comparable to Serf in Nomad: joining (joiner.h), failure detection (detect.h), broadcast
 * (overlay.h), admission of keys (admit.h), pub/sub (topics.h) and load reports (loadcast.h). This header is the facade
 * that src/core/peer calls.
 *
 * A frame is one network message, and a row is one record of the replicated state. The layer does no I/O: each call
 * gets the current turn (the clock, state and output queue for one event), and queues effects for the daemon to
 * execute. gossip_new() borrows its arguments.
 */
#include "core/state/members.h"
#include "core/state/sync.h"
#include "core/state/turn.h"

struct gossip;

struct gossip *gossip_new(struct members *members, struct sync *sync);
void gossip_free(struct gossip *g);

/* Handles EVENT_START: loads the keys, token and seeds. The incarnation must already be set in the state. An
 * existing member becomes active only at the next event, which is due immediately, so that a slow load does not make
 * its timers late. */
void gossip_start(struct gossip *g, struct turn *t, const struct event_start *start);

/* Authenticates a frame: checks its key, socket, boot and sender against the admissions. Returns false if the frame
 * must be dropped; this is counted, and logged once an hour per address and reason. A hello from a key that is not
 * admitted yields the principal `NOBODY`. */
bool gossip_authenticate(struct gossip *g, struct turn *t, const struct event_frame *frame,
                         const struct envelope *envelope, struct principal *ret);

/* Records a frame without a valid envelope for this cluster and version. `why` comes from frame_unpack(). */
void gossip_refuse_garbage(struct gossip *g, struct turn *t, const struct event_frame *frame,
                           const char *why);

/* Names the host whose absence is planned, for the list of members. Zero: none. */
void gossip_set_rebooting(struct gossip *g, struct ulid node);
/* Returns false if the message kind is not handled here. */
bool gossip_receive(struct gossip *g, struct turn *t, const struct incoming *in);
/* Call after every frame, whichever part handled it. Deals with received rows that lack their owner's signature. */
void gossip_check_signatures(struct gossip *g, struct turn *t, const struct event_frame *frame,
                             const struct principal *who);
/* Returns true if the last frame was a command that has been executed and still needs a response. Control sends that
 * response, because it can wait for replication. *ret_changed is its `changed` payload, borrowed until the next
 * frame. */
bool gossip_pending_response(const struct gossip *g, struct ack *ret_ack,
                             struct bytes *ret_changed);
void gossip_on_link(struct gossip *g, struct turn *t, const struct event_link *link);
/* Called for every changed row, after members_apply_row(); `before` is NULL when no member changed. */
void gossip_on_row(struct gossip *g, struct turn *t, const struct row *row,
                   const struct member *before);
/* The current ring keys: the CURVE key pair that all members share. */
const struct ring_keys *gossip_ring_keys(const struct gossip *g);
/* Valid until gossip_free(). */
const struct first_start *gossip_first_start(const struct gossip *g);
/* Asks the voters to remove this host from their set. */
void gossip_resign_voter(struct gossip *g, struct turn *t);
/* Broadcasts a `rows` payload to all peers. */
void gossip_broadcast(struct gossip *g, struct turn *t, struct bytes rows_payload);
/* Signals a surge: until `until_us`, many hosts broadcast non-urgent rows. Meanwhile broadcasts are forwarded in
 * batches (broadcast.h), and a digest mismatch causes no immediate repair. */
void gossip_begin_surge(struct gossip *g, kith_time until_us);
/* Whether many announced broadcasts have not reached this peer yet. */
bool gossip_is_behind(const struct gossip *g);
/* How long this host's threads wait for a CPU if it is overloaded, else 0. */
kith_time gossip_overload_us(const struct gossip *g);
/* Whether the daemon that sent this frame is suspected here, or was declared dead. */
bool gossip_is_sender_unresponsive(const struct gossip *g, const struct incoming *in);
/* Flushes the batched broadcasts, because an urgent row has arrived. */
void gossip_forward_now(struct gossip *g, kith_time now_us);
/* Feed a host sample, or the check result of a local instance, to the load reports. Samples also go to the failure
 * detector. */
void gossip_on_sample(struct gossip *g, struct turn *t, const struct event_sample *sample);
void gossip_on_check_result(struct gossip *g, struct turn *t, const struct event_checked *checked);
/* Whether this peer was forgotten (removed from the cluster's member list) and has exported its own writes. The
 * caller must then drop all rows (state_start_empty()), store *ret_stamp as the local row REJOIN_LOCAL, and restart
 * the daemon. */
bool gossip_must_rejoin(const struct gossip *g, uint64_t *ret_stamp);
/* Announces in this peer's member row that it leaves. `back_us` is the expected absence, or 0 to leave permanently. */
void gossip_leave(struct gossip *g, struct turn *t, kith_time back_us);
/* Pub/sub across bridges (links to other clusters). The tap captures this cluster's messages for export
 * (topics/topics.h). In order: set the tap's patterns, borrow the captured messages, clear them, and inject a
 * message from another cluster. */
void gossip_set_tap(struct gossip *g, struct turn *t, const struct bytes *patterns, size_t n);
uint32_t gossip_read_tap(const struct gossip *g, const struct topic_message **ret);
void gossip_clear_tap(struct gossip *g);
void gossip_inject_topic(struct gossip *g, struct turn *t, const struct topic_message *message,
                         struct bytes cluster);
void gossip_on_time(struct gossip *g, struct turn *t);
kith_time gossip_deadline(const struct gossip *g);

/* Adds the gossip counters for `kith host info`. */
void gossip_add_counters(const struct gossip *g, struct info *ret, struct arena *mem);

#endif
