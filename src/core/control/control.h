#ifndef KITH_CONTROL_CONTROL_H
#define KITH_CONTROL_CONTROL_H
/*
 * The control plane, which runs on every host and combines the roles of the API server, scheduler and kubelet of
 * Kubernetes: the desired state (catalog.h), commands (command.h), scheduling (scheduler.h), the instances on this host
 * (host.h), health (health.h), and requests about them (request.h). This header is all that src/core/peer needs.
 *
 * A row is a record of a replicated table. A turn holds the time, the state and the output for handling one event. The
 * event handlers mostly record what changed, and control_reconcile() then makes the decisions.
 */
#include "core/state/members.h"
#include "core/state/turn.h"

struct control;

struct control *control_new(const struct members *members);
void control_free(struct control *c);

/* Handles EVENT_START, after the state is loaded. Adopts running instances, and starts those that this host last
 * ran. */
void control_start(struct control *c, struct turn *t, const struct event_start *start);
/* Call before control_start(), while this host's stored member row still describes its previous run. */
void control_note_previous_run(struct control *c, const struct ulid *self);
/* Authorizes a frame before any part sees it (access/authorize.h). Returns false if the frame needs no further
 * handling, as when it was refused with an error response. Otherwise *in is the request to execute and identifies
 * the caller; it borrows from `c` until the next call. */
bool control_authorize(struct control *c, struct turn *t, struct incoming *in);
/* Records a frame that was refused before it reached control_authorize(). */
void control_record_refusal(struct control *c, struct turn *t, const struct incoming *in);
/* Produces an unsubscribe request, as the client would send it, for a subscription that its token no longer permits.
 * Returns false if there is none. */
bool control_take_unsubscribe(struct control *c, struct turn *t, struct incoming *ret);
/* Returns false if control does not handle this kind of frame. */
bool control_receive(struct control *c, struct turn *t, const struct incoming *in);
/* Handles a frame from another cluster, received on SOCKET_GATEWAY. */
void control_on_bridge_frame(struct control *c, struct turn *t, const struct event_frame *e);
/* Pub/sub across bridges (federation/topic_bridge.h). control_bridged_patterns() returns, in `mem`, the patterns that
 * this peer subscribes to for other clusters. control_forward_topics() forwards the matching messages.
 * control_take_topic() dequeues a message from another cluster, valid for this step, or returns false. */
uint32_t control_bridged_patterns(struct control *c, const struct bytes **ret, struct arena *mem);
void control_forward_topics(struct control *c, struct turn *t, const struct topic_message *messages,
                            uint32_t n);
bool control_take_topic(struct control *c, const struct topic_message **ret,
                        struct bytes *ret_cluster);
/* A member that does not respond to this peer has sent it a probe. */
void control_on_one_way_contact(struct control *c, const struct turn *t, const struct ulid *node);
/* A connection of this peer came up or went down. */
void control_on_link(struct control *c, const struct event_link *link);
/* Responds to a command that another part executed in this step, once its writes are replicated as `ack` requires. */
void control_respond_after_ack(struct control *c, struct turn *t, const struct incoming *in,
                               const struct ack *ack, enum wire_kind kind, struct bytes payload);
/* Handles a changed row. `before` is the member's previous state for a member row, and otherwise NULL. */
void control_on_row(struct control *c, struct turn *t, const struct row *row,
                    const struct member *before);
void control_on_ports_reserved(struct control *c, struct turn *t,
                               const struct event_ports_probed *e);
void control_on_started(struct control *c, struct turn *t, const struct event_started *e);
void control_on_exited(struct control *c, struct turn *t, const struct event_exited *e);
void control_on_check_result(struct control *c, struct turn *t, const struct event_checked *e);
void control_on_disk_usage(struct control *c, struct turn *t, const struct event_disk_measured *e);
void control_on_timezone(struct control *c, struct turn *t, const struct event_zone_read *e);
void control_on_exec_output(struct control *c, struct turn *t, const struct event_exec_response *e);
void control_on_log_read(struct control *c, struct turn *t, const struct event_log_read *e);
void control_on_measurements(struct control *c, struct turn *t, const struct event_measure *e);
void control_on_pressure(struct control *c, struct turn *t, const struct event_pressure *e);
/* Handles EVENT_SAMPLE, about once a second. Runs the periodic work that has no deadline of its own. */
void control_on_sample(struct control *c, struct turn *t);
/* Handles the result of an external action: EVENT_NOTIFIED, EVENT_REMEDIATED, EVENT_ACME or EVENT_TELEMETRY. */
void control_on_action_done(struct control *c, struct turn *t, const struct event *e);
void control_on_history_read(struct control *c, struct turn *t, const struct event_history_read *e);
void control_on_audit_result(struct control *c, struct turn *t, const struct event_audited *e);
/* The daemon is shutting down. */
void control_stop(struct control *c, struct turn *t);
void control_on_backup_done(struct control *c, struct turn *t, const struct event_backed_up *e);
void control_on_data_moved(struct control *c, struct turn *t, const struct event_data_moved *e);
/* Handles EVENT_MESH. `status` is an encoded struct mesh_status. */
void control_on_mesh_status(struct control *c, struct turn *t, struct bytes status);
/* EVENT_NETWORK, EVENT_LISTENERS, EVENT_PORT_FILTER, EVENT_PORT_LOADS, EVENT_TRAFFIC, EVENT_BRIDGE_STREAM. */
void control_on_network_event(struct control *c, struct turn *t, const struct event *e);
/* The file from which local applications read service endpoints could not be written. Schedules a new attempt. */
void control_on_lookup_failure(struct control *c, const struct turn *t);
/* Until `until_us`, other hosts' instance reports may be delayed because there are so many. */
void control_on_report_surge(struct control *c, kith_time until_us);
/* Whether a local instance is starting, or a slot may still be placed here. It may visit every placement. */
bool control_expects_starts(const struct control *c);
/* This host has received the rows that it missed while its daemon was down. Further calls do nothing. */
void control_on_caught_up(struct control *c);
/* Makes decisions after all row changes of this step were reported, and may write more rows. src/core/peer
 * alternates between control_on_row() and this function until nothing changes. Returns true if there may be more
 * changes. If the call is skipped, control_deadline() is due immediately and control_on_timer() does the work. */
bool control_reconcile(struct control *c, struct turn *t);
/* Publishes changes to this host's applications (discovery.h). Call after control_reconcile(). */
void control_publish_changes(struct control *c, struct turn *t);
/* Starts leaving the cluster: accepts no new instances, and stops the local ones, dependants first. */
void control_leave(struct control *c, struct turn *t);
/* Requests a write lease for the downtime of this daemon. Returns how long to wait for control_is_idle(). */
kith_time control_prepare_restart(struct control *c, kith_time downtime_us);
/* Returns true once no instance runs on this host (leave) or on any host (halt), or the restart is prepared. */
bool control_is_idle(const struct control *c);
/* Returns when the last grace period of the stopping local instances expires, or 0 if there is none. */
kith_time control_grace_end(const struct control *c);
/* Returns whether `kith stop --all` was run after this daemon started, so that the daemon must exit once nothing
 * runs. */
bool control_is_halting(const struct control *c);
/* The host that a round of reboots takes down and waits for, or zero. */
struct ulid control_rebooting_host(const struct control *c);
void control_on_timer(struct control *c, struct turn *t);
kith_time control_deadline(const struct control *c);
void control_add_counters(const struct control *c, const struct turn *t, struct info *ret,
                          struct arena *mem);

#endif
