/*
 * One step of a peer:
 *
 * 1. The event goes to the part that owns it.
 * 2. The parts are notified of every changed row, and may write more, until nothing changes.
 * 3. Rows written here are broadcast once they are on disk.
 * 4. The step's writes become one store batch.
 * 5. Effects that depend on a batch stay in the outbox, and the rest are returned.
 *
 * In a burst of frames, 3 and 4 wait for the last frame, so that the burst costs one batch and few messages. pacing.h
 * can delay them too.
 */
#include "core/peer/peer.h"

#include "core/auth/authority.h"
#include "core/control/control.h"
#include "core/gossip/gossip.h"
#include "core/peer/info.h"
#include "core/peer/outbox.h"
#include "core/peer/pacing.h"
#include "core/peer/store_watch.h"
#include "core/peer/stream_gate.h"
#include "core/peer/termination.h"
#include "core/state/journal.h"
#include "core/state/loads.h"
#include "core/state/owners.h"
#include "core/state/restore.h"
#include "lib/base/mem.h"
#include "lib/base/rng.h"

#include <assert.h>
#include <string.h>

struct peer {
    bool started;
    struct rng rng;
    struct ulid_source ulids;
    struct post post;
    struct state *state;
    struct members *members;
    struct journal *journal;
    struct loads *loads;
    struct sync *sync;
    struct restore *restore;
    struct gossip *gossip;
    struct control *control;
    struct outbox *outbox;
    struct contents *shared;     /* borrowed; may be NULL */
    struct effects step_effects; /* the current step's effects, before the outbox */
    struct buf name, version;
    struct termination termination;
    struct info_state info;
    struct store_watch disk;
    struct pacing pacing;
    kith_time state_deadline_us; /* next deadline of `state` and `members`, monotonic */
    bool resetting;  /* about to restart with an empty state; handles only disk events */
    bool backing_up; /* the backup before that reset is in progress */
};

/* Rows that the parts write in response to other rows settle in a few rounds. More rounds mean that two parts undo
 * each other's writes. */
#define SETTLE_ROUNDS_MAX 64

/* ---- messages that cross a bridge ---- */

/* Exchanges topic messages between gossip and control, which owns the bridges to other clusters. Call it after the
 * step's rows have settled. */
static void exchange_bridge_topics(struct gossip *g, struct control *c, struct turn *t)
{
    const struct topic_message *message, *tapped;
    const struct bytes *patterns = NULL;
    struct arena mem = {0};
    struct bytes cluster;
    uint32_t n = control_bridged_patterns(c, &patterns, &mem);

    gossip_set_tap(g, t, patterns, n);
    n = gossip_read_tap(g, &tapped);
    if (n) {
        control_forward_topics(c, t, tapped, n);
        gossip_clear_tap(g);
    }
    while (control_take_topic(c, &message, &cluster))
        gossip_inject_topic(g, t, message, cluster);
    arena_deinit(&mem);
}

/* ---- the peer ---- */

struct peer *peer_new(struct contents *shared)
{
    struct peer *p = mem_alloc(sizeof(*p));
    p->shared = shared;
    return p;
}

void peer_free(struct peer *p)
{
    if (p->started) {
        control_free(p->control);
        gossip_free(p->gossip);
        restore_free(p->restore);
        sync_free(p->sync);
        loads_free(p->loads);
        journal_free(p->journal);
        members_free(p->members);
        state_free(p->state);
        outbox_free(p->outbox);
    }
    effects_deinit(&p->step_effects);
    buf_deinit(&p->name);
    buf_deinit(&p->version);
    mem_free(p);
}

const struct state *peer_state(const struct peer *p)
{
    return p->state;
}

const struct loads *peer_loads(const struct peer *p)
{
    return p->loads;
}

const struct journal *peer_journal(const struct peer *p)
{
    return p->journal;
}

const struct members *peer_members(const struct peer *p)
{
    return p->members;
}

/* Builds the context that every part gets for this event. */
static struct turn make_turn(struct peer *p, const struct event *event)
{
    return (struct turn){
        .now_us = event->now_us,
        .wall_us = event->wall_us,
        .boot_us = event->boot_us ? event->boot_us : event->now_us,
        .rng = &p->rng,
        .ulids = &p->ulids,
        .state = p->state,
        .journal = p->journal,
        .loads = p->loads,
        .out = &p->step_effects,
        .post = &p->post,
        .ring = p->gossip ? gossip_ring_keys(p->gossip) : NULL,
        .first_start = p->gossip ? gossip_first_start(p->gossip) : NULL,
    };
}

/* ---- the first step ---- */

static struct bytes find_local_row(const struct event_start *s, const char *name)
{
    for (size_t i = 0; i < s->local_rows_n; i++) {
        if (bytes_equal_str(s->local_rows[i].name, name))
            return s->local_rows[i].value;
    }
    return (struct bytes){0};
}

/* Each start has a higher incarnation than any before, which is stored before it is sent. So this peer's rows never
 * repeat a version, even if the last run lost writes. */
static uint64_t next_incarnation(const struct state *state, const struct event_start *s)
{
    uint64_t last = 0, row = state_major(state, TABLE_ID_MEMBER, ulid_bytes(&s->node));
    struct bytes stored = find_local_row(s, "node/incarnation");
    if (stored.len == sizeof(last))
        memcpy(&last, stored.data, sizeof(last));
    last = row > last ? row : last;
    /* A verdict (another host's statement about a member) that marks this host as forgotten drops this host's rows
     * up to the verdict's incarnation. So skip that incarnation. */
    if (state_major(state, TABLE_ID_VERDICT, ulid_bytes(&s->node)) == last + 1)
        last++;
    return last + 1;
}

static void load_stored_state(struct peer *p, const struct event *event)
{
    const struct event_start *s = &event->start;

    state_begin_step(p->state, event->wall_us, event->now_us);
    for (size_t i = 0; i < s->records_n; i++) {
        if (state_load(p->state, s->records[i]) != 0)
            effect_log(&p->step_effects, LOG_WARN_, "a stored row is unreadable and was skipped");
    }
    for (size_t i = 0; i < s->local_rows_n; i++) {
        state_load_local(p->state, s->local_rows[i].name, s->local_rows[i].value);
        (void)state_load_conflict(p->state, s->local_rows[i].name, s->local_rows[i].value);
    }
    static const enum table_id tables[] = {TABLE_ID_MEMBER, TABLE_ID_VERDICT};
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct member before;
        const struct row *row = state_first(p->state, tables[i], (struct bytes){0});
        for (; row; row = state_next(p->state, row, (struct bytes){0}))
            members_apply_row(p->members, row, event->wall_us, &before);
    }
    members_finish_load(p->members, event->wall_us);
}

/* Handles EVENT_START: creates the parts, loads the stored state, and starts them. */
static void peer_start(struct peer *p, const struct event *event)
{
    const struct event_start *s = &event->start;
    assert(!p->started);
    p->started = true;
    rng_seed(&p->rng, s->seed);
    p->post = (struct post){.cluster = s->cluster, .self = s->node, .boot = s->boot};
    struct state_config config = {.cluster = s->cluster,
                                  .self = s->node,
                                  .shared = p->shared,
                                  .conflicts_us = s->conflict_ttl_us};
    p->state = state_new(&config);
    p->members = members_new();
    p->journal = journal_new();
    p->loads = loads_new();
    p->sync = sync_new(p->members);
    p->restore = restore_new(p->members);
    p->gossip = gossip_new(p->members, p->sync);
    p->control = control_new(p->members);
    p->outbox = outbox_new();
    buf_append(&p->name, s->name.data, s->name.len);
    buf_append(&p->version, s->version.data, s->version.len);
    p->info.name = buf_bytes(&p->name);
    p->info.version = buf_bytes(&p->version);
    p->info.started_us = event->now_us;

    load_stored_state(p, event);
    uint64_t incarnation = next_incarnation(p->state, s);
    state_set_incarnation(p->state, incarnation);
    state_put_local(p->state, bytes_str("node/incarnation"),
                    bytes_of(&incarnation, sizeof(incarnation)));
    if (!s->insecure)
        owners_start(p->state, s->sign_secret);
    struct turn t = make_turn(p, event);
    control_note_previous_run(p->control, &s->node);
    gossip_start(p->gossip, &t, s);
    control_start(p->control, &t, s);
    restore_start(p->restore, &t, s, find_local_row(s, RESTORE_LOCAL));
}

/* ---- later steps ---- */

static bool handle_leave(struct peer *p, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind != WIRE_LEAVE)
        return false;
    if (!authority_may_send(in->who.kind, AUTHORITY_MEMBER)) {
        turn_fail(t, in, FAIL_CODE_NOT_ALLOWED, "this key may not make the host leave");
        return true;
    }
    struct buf payload = {0};
    struct done done = {
        .text = bytes_str(
            "leaving: stopping this host's instances first, dependants before their dependencies")};
    done_encode(&payload, &done);
    turn_reply(t, in, WIRE_DONE, buf_bytes(&payload), 0);
    buf_deinit(&payload);
    gossip_resign_voter(p->gossip, t);
    p->termination.leave = true;
    termination_leave(&p->termination, t->now_us);
    control_leave(p->control, t);
    return true;
}

static bool receive_gossip(struct peer *p, struct turn *t, const struct incoming *in)
{
    struct ack ack;
    struct bytes changed;
    if (in->envelope->kind == WIRE_GET_MEMBERS)
        gossip_set_rebooting(p->gossip, control_rebooting_host(p->control));
    if (!gossip_receive(p->gossip, t, in))
        return false;
    if (in->envelope->kind == WIRE_PROBE && gossip_is_sender_unresponsive(p->gossip, in))
        control_on_one_way_contact(p->control, t, &in->who.id);
    if (gossip_pending_response(p->gossip, &ack, &changed))
        control_respond_after_ack(p->control, t, in, &ack, WIRE_CHANGED, changed);
    return true;
}

static void handle_frame(struct peer *p, struct turn *t, const struct event_frame *e)
{
    struct frame frame;
    struct wire_error err;
    if (e->socket == SOCKET_GATEWAY) {
        control_on_bridge_frame(p->control, t, e);
        return;
    }
    if (frame_unpack(&frame, e->frame, &p->post.cluster, &err) != 0) {
        gossip_refuse_garbage(p->gossip, t, e, err.why);
        return;
    }
    struct incoming in = {.envelope = &frame.envelope,
                          .payload = frame.payload,
                          .socket = e->socket,
                          .route = e->route,
                          .from = e->from};
    if (!gossip_authenticate(p->gossip, t, e, &frame.envelope, &in.who)) {
        control_record_refusal(p->control, t, &in);
        return;
    }
    info_count_frame(&p->info, frame.envelope.lane, e->frame.len);
    if (!control_authorize(p->control, t, &in))
        return;
    bool known = store_watch_refuse_write(&p->disk, t, &in) ||
                 stream_gate_receive(p->members, t, &in, e) || receive_gossip(p, t, &in) ||
                 sync_receive(p->sync, t, &in) || control_receive(p->control, t, &in) ||
                 handle_leave(p, t, &in) || info_receive(&p->info, t, &in);
    gossip_check_signatures(p->gossip, t, e, &in.who);
    if (!known && in.who.kind != PRINCIPAL_KIND_NODE)
        turn_fail(t, &in, FAIL_CODE_BAD_REQUEST, "unknown kind of request: %u",
                  (unsigned)in.envelope->kind);
}

static void handle_stored(struct peer *p, struct turn *t, uint64_t token, struct effects *ret)
{
    state_on_stored(p->state, token);
    outbox_on_stored(p->outbox, token, ret);
    store_watch_on_stored(&p->disk, t);
    termination_on_stored(&p->termination, token, t->now_us);
}

static void handle_store_failed(struct peer *p, struct turn *t, const struct event *e)
{
    state_on_store_failed(p->state, e->token);
    outbox_on_store_failed(p->outbox, e->token, state_token(p->state));
    p->info.store_failures++;
    store_watch_on_failed(&p->disk, t, e->is_io_error);
}

static void handle_stop(struct peer *p, struct turn *t, bool leave, kith_time downtime_us)
{
    control_stop(p->control, t);
    if (!leave && (downtime_us == 0 || members_alive_count(p->members) <= 1)) {
        termination_stop(&p->termination); /* nothing to announce, or no peer to receive it */
        return;
    }
    if (!leave) {
        termination_pause(&p->termination,
                          t->now_us + control_prepare_restart(p->control, downtime_us),
                          downtime_us);
        return;
    }
    p->termination.leave = true;
    termination_leave(&p->termination, t->now_us);
    control_leave(p->control, t);
}

static void run_timers(struct peer *p, struct turn *t)
{
    gossip_on_time(p->gossip, t);
    sync_on_timer(p->sync, t);
    restore_on_timer(p->restore, t, sync_has_caught_up(p->sync));
    control_on_timer(p->control, t);
    state_on_timer(p->state);
}

/* The load report also signals a stalled disk to the other hosts. */
static void handle_sample(struct peer *p, struct turn *t, struct event_sample sample)
{
    store_watch_on_sample(&p->disk, t);
    if (store_watch_is_stalled(&p->disk))
        sample.memory_permille = LOADS_STALLED;
    if (p->disk.has_io_error)
        sample.cpu_permille = LOADS_IO_ERROR;
    gossip_on_sample(p->gossip, t, &sample);
    p->pacing.lag_us = gossip_overload_us(p->gossip);
    control_on_sample(p->control, t);
}

static void handle_link(struct peer *p, struct turn *t, const struct event_link *link)
{
    gossip_on_link(p->gossip, t, link);
    control_on_link(p->control, link);
}

/* Dispatches the results of file operations on this host. */
static void handle_file_result(struct peer *p, struct turn *t, const struct event *event)
{
    if (event->kind == EVENT_LOG_READ)
        control_on_log_read(p->control, t, &event->log_read);
    else if (event->kind == EVENT_DISK_MEASURED)
        control_on_disk_usage(p->control, t, &event->disk_measured);
    else if (event->kind == EVENT_PRESSURE)
        control_on_pressure(p->control, t, &event->pressure);
    else if (event->kind == EVENT_ZONE_READ)
        control_on_timezone(p->control, t, &event->zone_read);
    else if (event->kind == EVENT_HISTORY_READ)
        control_on_history_read(p->control, t, &event->history_read);
    else
        control_on_audit_result(p->control, t, &event->audited);
}

static void handle_check_result(struct peer *p, struct turn *t, const struct event_checked *e)
{
    control_on_check_result(p->control, t, e);
    gossip_on_check_result(p->gossip, t, e);
}

static void handle_instance_event(struct peer *p, struct turn *t, const struct event *e)
{
    if (e->kind == EVENT_PORTS_PROBED)
        control_on_ports_reserved(p->control, t, &e->ports_probed);
    else if (e->kind == EVENT_STARTED)
        control_on_started(p->control, t, &e->started);
    else if (e->kind == EVENT_EXITED)
        control_on_exited(p->control, t, &e->exited);
    else
        handle_check_result(p, t, &e->checked);
}

static void run_event(struct peer *p, struct turn *t, const struct event *e, struct effects *ret)
{
    switch (e->kind) {
    case EVENT_START:
    case EVENT_FLUSH:
        break;
    case EVENT_FRAME:
        handle_frame(p, t, &e->frame);
        break;
    case EVENT_TIME:
        run_timers(p, t);
        break;
    case EVENT_STORED:
        handle_stored(p, t, e->token, ret);
        break;
    case EVENT_STORE_FAILED:
        handle_store_failed(p, t, e);
        break;
    case EVENT_LINK:
        handle_link(p, t, &e->link);
        break;
    case EVENT_PORTS_PROBED:
    case EVENT_STARTED:
    case EVENT_EXITED:
    case EVENT_CHECKED:
        handle_instance_event(p, t, e);
        break;
    case EVENT_SAMPLE:
        handle_sample(p, t, e->sample);
        break;
    case EVENT_MESH:
        control_on_mesh_status(p->control, t, e->mesh);
        break;
    case EVENT_NETWORK:
    case EVENT_PORT_FILTER:
    case EVENT_LISTENERS:
    case EVENT_PORT_LOADS:
    case EVENT_TRAFFIC:
    case EVENT_BRIDGE_STREAM:
        control_on_network_event(p->control, t, e);
        break;
    case EVENT_DISK_MEASURED:
    case EVENT_PRESSURE:
    case EVENT_ZONE_READ:
    case EVENT_LOG_READ:
    case EVENT_HISTORY_READ:
    case EVENT_AUDITED:
        handle_file_result(p, t, e);
        break;
    case EVENT_EXEC_RESPONSE:
        control_on_exec_output(p->control, t, &e->exec_response);
        break;
    case EVENT_MEASURE:
        control_on_measurements(p->control, t, &e->measure);
        break;
    case EVENT_ACME:
    case EVENT_TELEMETRY:
    case EVENT_REMEDIATED:
    case EVENT_NOTIFIED:
    case EVENT_DNS_RESULT:
    case EVENT_REBOOT_FAILED:
        control_on_action_done(p->control, t, e);
        break;
    case EVENT_LOOKUP_FAILED:
        control_on_lookup_failure(p->control, t);
        break;
    case EVENT_COUNTERS_READ:
        info_reply_all(&p->info, p->gossip, p->control, p->members, t, &e->counters_read);
        break;
    case EVENT_BACKED_UP:
        control_on_backup_done(p->control, t, &e->backed_up);
        break;
    case EVENT_DATA_MOVED:
        control_on_data_moved(p->control, t, &e->data_moved);
        break;
    case EVENT_STOP:
        handle_stop(p, t, e->leave, e->return_within_us);
        break;
    }
}

static void pace_row(struct peer *p, struct turn *t, const struct row *row, bool member_changed)
{
    struct paced_row paced = pacing_classify(row);

    paced.own = ulid_equal(&row->origin, &p->post.self);
    paced.member_changed = member_changed;
    pacing_add_row(&p->pacing, paced, members_alive_count(p->members), t->now_us);
    if (!paced.routine)
        gossip_forward_now(p->gossip, t->now_us);
}

static void notify_row(struct peer *p, struct turn *t, const struct row *row,
                       const struct member *before)
{
    pace_row(p, t, row, before != NULL);
    gossip_on_row(p->gossip, t, row, before);
    control_on_row(p->control, t, row, before);
    if (before)
        stream_gate_on_member(p->members, t, before);
}

/* Notifies the parts of restarting members that have not returned in time. */
static bool notify_overdue(struct peer *p, struct turn *t)
{
    struct member before;
    bool any = false;
    for (; members_expire(p->members, t->wall_us, &before); any = true)
        notify_row(p, t, state_get(p->state, TABLE_ID_MEMBER, ulid_bytes(&before.id)), &before);
    return any;
}

/* Notifies the parts of every changed row. Returns false if nothing has changed. Their own writes go into the next
 * list of changes, and replaced rows stay readable for the rest of the step. */
static bool notify_changes(struct peer *p, struct turn *t)
{
    const struct row *const *rows;
    size_t n = state_take_changes(p->state, &rows);
    t->changed_n = n;
    for (size_t i = 0; i < n; i++) {
        struct member before;
        bool member_changed = members_apply_row(p->members, rows[i], t->wall_us, &before);
        notify_row(p, t, rows[i], member_changed ? &before : NULL);
    }
    return notify_overdue(p, t) || n > 0;
}

/* Injects an unsubscribe request for each client that has lost its permission. */
static void end_subscriptions(struct peer *p, struct turn *t)
{
    struct incoming in;
    while (control_take_unsubscribe(p->control, t, &in))
        (void)gossip_receive(p->gossip, t, &in);
}

/* Iterates until no row changes and control has nothing left to decide. */
static void settle_changes(struct peer *p, struct turn *t)
{
    for (int round = 0; round < SETTLE_ROUNDS_MAX; round++) {
        bool changed = notify_changes(p, t);
        if (!control_reconcile(p->control, t) && !changed)
            return;
    }
    effect_log(t->out, LOG_ERROR_, "rows did not settle in %d rounds", SETTLE_ROUNDS_MAX);
}

/* A forgotten host sends none of its rows any more. Its registry is the last copy if two sides of a partition forgot
 * each other, so it writes a backup first. Until then it stores nothing: after a crash it gets the verdict again. */
static void back_up_before_reset(struct peer *p, struct turn *t)
{
    const char *name =
        arena_printf(&t->out->mem, "forgotten-%lld.backup", (long long)(t->wall_us / KITH_SEC));

    p->resetting = p->backing_up = true;
    effects_add(t->out, &(struct effect){.kind = EFFECT_BACKUP, .backup.path = bytes_str(name)});
}

/* Empties the state. The daemon restarts once that is on disk. */
static void reset_and_restart(struct peer *p, struct turn *t, struct bytes backup_error)
{
    uint64_t stamp;

    if (backup_error.len)
        effect_log(t->out, LOG_ERROR_, "cannot back up the registry: " BYTES_FMT,
                   BYTES_ARG(backup_error));
    (void)gossip_must_rejoin(p->gossip, &stamp);
    p->backing_up = false;
    state_start_empty(p->state);
    state_put_local(p->state, bytes_str("node/anew"), bytes_of(&stamp, sizeof(stamp)));
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_EXIT, .restart = true, .wait = state_token(p->state)});
}

static void broadcast_rows(struct peer *p, struct turn *t)
{
    struct buf rows = {0};
    uint64_t before = effects_wait(t->out, state_unstored_token(p->state));
    while (state_take_push(p->state, &rows)) {
        gossip_broadcast(p->gossip, t, buf_bytes(&rows));
        buf_reset(&rows);
    }
    effects_wait(t->out, before);
    buf_deinit(&rows);
}

/* While the disk fails or is far behind, rows are not pushed either, so that the versions sent later are the ones
 * that were stored. */
static void push_and_store(struct peer *p, struct turn *t)
{
    if (p->backing_up || !store_watch_may_store(&p->disk, t)) {
        pacing_suspend(&p->pacing);
        return;
    }
    if (pacing_take_progress(&p->pacing, t->now_us))
        pacing_expect_starts(&p->pacing, control_expects_starts(p->control));
    bool unstored = state_unstored_token(p->state) == state_token(p->state);
    enum pacing_action action = pacing_decide(&p->pacing, unstored, t->now_us);

    if (action == PACING_PUSH_AND_STORE)
        broadcast_rows(p, t);
    if (action != PACING_WAIT)
        state_take_batch(p->state, t->out);
}

/* Returns true if the daemon exits with this step. */
static bool advance_termination(struct peer *p, struct turn *t)
{
    if (control_is_halting(p->control))
        termination_leave(&p->termination, t->now_us);
    if (termination_awaits_instances(&p->termination))
        termination_extend(&p->termination, control_grace_end(p->control));
    switch (termination_advance(&p->termination, t->now_us, control_is_idle(p->control))) {
    case TERMINATION_GOODBYE:
        if (p->termination.leave || p->termination.downtime_us > 0)
            gossip_leave(p->gossip, t, p->termination.leave ? 0 : p->termination.downtime_us);
        termination_await_store(&p->termination, state_unstored_token(p->state), t->now_us);
        return false;
    case TERMINATION_EXIT:
        return true;
    default:
        return false;
    }
}

/* Converts the wall-clock deadlines to monotonic time. This is redone in every step, because the wall clock may
 * jump. */
static kith_time monotonic_state_deadline(const struct peer *p, const struct event *event)
{
    kith_time at_us =
        kith_time_min(state_deadline_wall(p->state), members_deadline_wall(p->members));
    if (at_us == KITH_NEVER)
        return KITH_NEVER;
    if (event->kind == EVENT_TIME && at_us <= event->wall_us)
        return KITH_NEVER; /* blocked on the disk, whose next event wakes the peer */
    kith_time left_us = at_us > event->wall_us ? at_us - event->wall_us : 0;
    return left_us < KITH_NEVER - event->now_us ? event->now_us + left_us : KITH_NEVER;
}

static void propagate_surge(struct peer *p, const struct turn *t)
{
    if (gossip_is_behind(p->gossip))
        pacing_record_backlog(&p->pacing, t->now_us);
    gossip_begin_surge(p->gossip, p->pacing.surge_until_us);
    control_on_report_surge(p->control, p->pacing.surge_until_us);
}

/* Handles an event and all its consequences. Returns true if the daemon exits. */
static bool process_event(struct peer *p, struct turn *t, const struct event *event,
                          struct effects *ret)
{
    uint64_t stamp;

    propagate_surge(p, t);
    run_event(p, t, event, ret);
    if (sync_has_caught_up(p->sync))
        control_on_caught_up(p->control);
    settle_changes(p, t);
    if (gossip_must_rejoin(p->gossip, &stamp)) {
        back_up_before_reset(p, t);
        return false;
    }
    end_subscriptions(p, t);
    bool exits = advance_termination(p, t);
    settle_changes(p, t);
    exchange_bridge_topics(p->gossip, p->control, t);
    return exits;
}

static void wait_for_disk(struct peer *p, struct turn *t, const struct event *event,
                          struct effects *ret)
{
    if (event->kind == EVENT_STORED)
        handle_stored(p, t, event->token, ret);
    else if (event->kind == EVENT_STORE_FAILED)
        handle_store_failed(p, t, event);
    else if (event->kind == EVENT_BACKED_UP && p->backing_up && event->backed_up.number == 0)
        reset_and_restart(p, t, event->backed_up.why);
}

int peer_step(struct peer *p, const struct event *event, struct effects *ret)
{
    assert(p->started || event->kind == EVENT_START);
    p->info.steps++;
    effects_reset(&p->step_effects);
    if (event->kind == EVENT_START)
        peer_start(p, event);
    struct turn t = make_turn(p, event);
    bool exits = false;
    state_begin_step(p->state, event->wall_us, event->now_us);
    if (p->resetting)
        wait_for_disk(p, &t, event, ret);
    else
        exits = process_event(p, &t, event, ret);
    bool flush = exits || p->resetting || event->kind != EVENT_FRAME || !event->frame.more;
    if (flush && !p->resetting)
        control_publish_changes(p->control, &t);
    pacing_check_effects(&p->pacing, &p->step_effects, state_token(p->state));
    if (exits || p->resetting)
        pacing_set_urgent(&p->pacing);
    if (flush)
        push_and_store(p, &t);
    if (exits)
        effects_add(&p->step_effects, &(struct effect){.kind = EFFECT_EXIT});
    outbox_submit(p->outbox, &p->step_effects, ret);
    p->info.outbox_count = outbox_count(p->outbox);
    p->info.outbox_dropped = outbox_dropped(p->outbox);
    p->state_deadline_us = monotonic_state_deadline(p, event);
    return 0;
}

kith_time peer_deadline(const struct peer *p)
{
    if (!p->started || p->backing_up)
        return KITH_NEVER;
    if (p->resetting)
        return store_watch_deadline(&p->disk);
    kith_time at = gossip_deadline(p->gossip);
    at = kith_time_min(at, sync_deadline(p->sync));
    at = kith_time_min(at, restore_deadline(p->restore));
    at = kith_time_min(at, control_deadline(p->control));
    at = kith_time_min(at, termination_deadline(&p->termination));
    at = kith_time_min(at, store_watch_deadline(&p->disk));
    at = kith_time_min(at, pacing_deadline(&p->pacing));
    return kith_time_min(at, p->state_deadline_us);
}
