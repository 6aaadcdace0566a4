#ifndef KITH_CONTROL_CONTROL_H
#define KITH_CONTROL_CONTROL_H
/*
 * Services as one part of the state machine: the desired state (catalog.h), commands (command.h), placement (place.h),
 * the instances on this host (host.h), health (health.h), and requests about them (request.h). This header is all that
 * src/core/peer needs; the others describe what each part decides.
 */
#include "core/state/members.h"
#include "core/state/turn.h"

struct control;

struct control *control_new(const struct members *members);
void control_free(struct control *c);

/* EVENT_START: after the state is loaded; adopts found instances, starts what this host last ran. */
void control_start(struct control *c, struct turn *t, const struct event_start *start);
/* Before that, while the stored member row of this host still describes its previous run. */
void control_remember(struct control *c, const struct ulid *self);
/* The door (access/authorize.h), before any part sees a frame. False: it is refused, and answered. Else *in is the
 * request that is to be done, and says who asks; it borrows from control until the next call. */
bool control_admit(struct control *c, struct turn *t, struct incoming *in);
/* A frame did not get as far as the door. */
void control_turned_away(struct control *c, struct turn *t, const struct incoming *in);
/* The end of a subscription whose token allows it no more, as its client would send it; false: there is none. */
bool control_take_unsubscribe(struct control *c, struct turn *t, struct incoming *ret);
bool control_receive(struct control *c, struct turn *t,
                     const struct incoming *in); /* false: not its kind */
/* A frame by SOCKET_GATEWAY: whoever sent it is of another cluster. */
void control_from_remote(struct control *c, struct turn *t, const struct event_frame *e);
/* Topics across bridges (federation/crossing.h): the patterns that this peer is to hear for other clusters, in mem;
 * what was heard; and what came from others, which stays readable for the step. False: no more. */
uint32_t control_listens(struct control *c, const struct bytes **ret, struct arena *mem);
void control_topics(struct control *c, struct turn *t, const struct topic_message *messages,
                    uint32_t n);
bool control_take_topic(struct control *c, const struct topic_message **ret,
                        struct bytes *ret_cluster);
/* A connection of this peer came up or went down. */
void control_link(struct control *c, const struct event_link *link);
/* Answers a command that another part has carried out in this step, once others have what it wrote, as `ack` says. */
void control_confirm(struct control *c, struct turn *t, const struct incoming *in,
                     const struct ack *ack, enum wire_kind kind, struct bytes payload);
void control_changed(struct control *c, struct turn *t, const struct row *row,
                     const struct member *before);
void control_claimed(struct control *c, struct turn *t, const struct event_claimed *e);
void control_started(struct control *c, struct turn *t, const struct event_started *e);
void control_exited(struct control *c, struct turn *t, const struct event_exited *e);
void control_checked(struct control *c, struct turn *t, const struct event_checked *e);
void control_sized(struct control *c, struct turn *t, const struct event_sized *e);
void control_zone_read(struct control *c, struct turn *t, const struct event_zone_read *e);
void control_exec_said(struct control *c, struct turn *t, const struct event_exec_said *e);
void control_log_read(struct control *c, struct turn *t, const struct event_log_read *e);
void control_measure(struct control *c, struct turn *t, const struct event_measure *e);
/* EVENT_SAMPLE, about once a second: what has no deadline of its own is done then. */
void control_sample(struct control *c, struct turn *t);
/* EVENT_NOTIFIED, EVENT_REMEDIATED: what was to be done about an alert. */
void control_acted(struct control *c, struct turn *t, const struct event *e);
void control_history_read(struct control *c, struct turn *t, const struct event_history_read *e);
void control_audited(struct control *c, struct turn *t, const struct event_audited *e);
/* The daemon was told to end. */
void control_stop(struct control *c, struct turn *t);
void control_backed_up(struct control *c, struct turn *t, const struct event_backed_up *e);
void control_data_moved(struct control *c, struct turn *t, const struct event_data_moved *e);
/* EVENT_MESH: what it says is struct mesh_status. */
void control_mesh(struct control *c, struct turn *t, struct bytes status);
/* EVENT_NETWORK, EVENT_LISTENERS. */
void control_network(struct control *c, struct turn *t, const struct event *e);
void control_lookup_failed(struct control *c, const struct turn *t);
/* Until then, other hosts' reports about their instances may be late because of their number. */
void control_surge(struct control *c, kith_time until_us);
/* This host has received the rows that it missed while its daemon was down. Further calls do nothing. */
void control_caught_up(struct control *c);
/* Decides, once all rows that changed in this step are told; writes more rows. src/core/peer calls
 * control_changed() and this in turn until nothing changes any more. True: there may be more changes.
 * (Where it is not called, control_deadline() is due at once and control_time() does the same.) */
bool control_settle(struct control *c, struct turn *t);
/* Once all is settled: tells the applications of this host what has changed (lookups.h). */
void control_tell(struct control *c, struct turn *t);
/* The host leaves: no new instances, those here stop, dependants first. */
void control_leave(struct control *c, struct turn *t);
/* True: nothing runs here any more (leave), or all is stopped everywhere (halt). */
bool control_idle(const struct control *c);
/* When the last grace period of the instances that are stopping here ends; 0: there is none. */
kith_time control_grace_end(const struct control *c);
/* A halt row younger than this start asks the daemon to end once nothing runs. */
bool control_halted(const struct control *c);
void control_time(struct control *c, struct turn *t);
kith_time control_deadline(const struct control *c);
void control_counters(const struct control *c, const struct turn *t, struct info *ret,
                      struct arena *mem);

#endif
