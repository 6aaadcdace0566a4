#ifndef KITH_GOSSIP_GOSSIP_H
#define KITH_GOSSIP_GOSSIP_H
/*
 * The membership part of the state machine: joining (joiner.h), failure detection (detect.h), subscriptions and
 * broadcast (overlay.h), and admission of keys (admit.h). src/core/peer needs only this header. The others describe
 * what each part decides.
 */
#include "core/state/members.h"
#include "core/state/sync.h"
#include "core/state/turn.h"

struct gossip;

struct gossip *gossip_new(struct members *members, struct sync *sync);
void gossip_free(struct gossip *g);

/* EVENT_START: keys, token, seeds (its own incarnation is already set in the state). A peer that is a member already
 * becomes active at the next event, which is due at once: however long loading took, nothing is late by that. */
void gossip_start(struct gossip *g, struct turn *t, const struct event_start *start);

/* Who is behind a frame with this envelope? Checks key, socket, boot and sender against admissions.
 * False: the frame is not to be read any further (counted, and named in the log once an hour per
 * address and reason). A hello of a key that is not admitted comes out as principal NOBODY. */
bool gossip_identify(struct gossip *g, struct turn *t, const struct event_frame *frame,
                     const struct envelope *envelope, struct principal *ret);

/* Frames that did not even have an envelope of this cluster and version: why as given by frame_unpack. */
void gossip_garbage(struct gossip *g, struct turn *t, const struct event_frame *frame,
                    const char *why);

bool gossip_receive(struct gossip *g, struct turn *t,
                    const struct incoming *in); /* false: not its kind */
/* After every frame, whichever part took it: deals with its rows that their owners have not signed. */
void gossip_check_signatures(struct gossip *g, struct turn *t, const struct event_frame *frame,
                             const struct principal *who);
/* The frame was a command, done now, that control answers with this payload of a `changed`: it knows how to wait until
 * others have it, too. False: there is nothing to answer. Borrowed until the next frame. */
bool gossip_done(const struct gossip *g, struct ack *ret_ack, struct bytes *ret_changed);
void gossip_link(struct gossip *g, struct turn *t, const struct event_link *link);
/* Called for every changed row, after members_changed(); `before` is NULL when no member changed. */
void gossip_changed(struct gossip *g, struct turn *t, const struct row *row,
                    const struct member *before);
/* Always the present ones. */
const struct ring_keys *gossip_ring(const struct gossip *g);
/* Valid until gossip_free(). */
const struct first_start *gossip_first_start(const struct gossip *g);
/* Asks the voters to remove this host from their set. */
void gossip_resign(struct gossip *g, struct turn *t);
/* Tell everybody: a `rows` payload. */
void gossip_broadcast(struct gossip *g, struct turn *t, struct bytes rows_payload);
/* Many hosts broadcast rows that may wait, until then. Broadcasts are forwarded together (broadcast.h), and digests
 * that differ cause no immediate repair. */
void gossip_surge(struct gossip *g, kith_time until_us);
/* Many broadcasts are on their way to this peer. */
bool gossip_is_behind(const struct gossip *g);
/* How long this host's threads wait for a CPU if it is overloaded, else 0. */
kith_time gossip_overload(const struct gossip *g);
/* A row that may not wait has arrived. */
void gossip_forward_now(struct gossip *g, kith_time now_us);
/* The host was measured; a check of an own instance ended. For the load channel. */
void gossip_sample(struct gossip *g, struct turn *t, const struct event_sample *sample);
void gossip_checked(struct gossip *g, struct turn *t, const struct event_checked *checked);
/* This peer was forgotten and has exported what it wrote: its rows are to be dropped (state_start_empty()), the stamp
 * to be kept as the local row REJOIN_LOCAL, and the daemon to start once more. */
bool gossip_starts_empty(const struct gossip *g, uint64_t *ret_stamp);
/* Says goodbye: writes its own member row with `left`, or for how long it goes; 0: for good. */
void gossip_leave(struct gossip *g, struct turn *t, kith_time back_us);
/* Topics across bridges (topics/topics.h): what this peer itself wants to hear, what it heard until that is
 * forgotten, and a message that came from another cluster. */
void gossip_listen(struct gossip *g, struct turn *t, const struct bytes *patterns, size_t n);
uint32_t gossip_heard(const struct gossip *g, const struct topic_message **ret);
void gossip_forget_heard(struct gossip *g);
void gossip_topic(struct gossip *g, struct turn *t, const struct topic_message *message,
                  struct bytes cluster);
void gossip_time(struct gossip *g, struct turn *t);
kith_time gossip_deadline(const struct gossip *g);

/* Adds what `kith info` shows of it. */
void gossip_counters(const struct gossip *g, struct info *ret, struct arena *mem);

#endif
