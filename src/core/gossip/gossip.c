/*
 * Wires the gossip parts together. A frame is first authenticated (admit.h). A member's frame then counts as a sign of
 * life (detect.h), before its payload is processed. A changed row is passed to each part that tracks it.
 */
#include "core/gossip/gossip.h"

#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/broadcast/overlay.h"
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/detector/detect.h"
#include "core/gossip/load/loadcast.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/forgery.h"
#include "core/gossip/membership/gossip_request.h"
#include "core/gossip/membership/joiner.h"
#include "core/gossip/membership/member_events.h"
#include "core/gossip/membership/reap.h"
#include "core/gossip/membership/rejoin.h"
#include "core/gossip/membership/rekey.h"
#include "core/gossip/membership/self_member.h"
#include "core/gossip/membership/tombstone_gc.h"
#include "core/gossip/topics/topics.h"
#include "core/state/merge.h"
#include "lib/base/mem.h"

#include <string.h>

struct gossip {
    struct gossip_ctx core;
    struct self_member *self;
    struct admit *admit;
    struct rekey *rekey;
    struct forgery *forgery;
    struct joiner *joiner;
    struct detect *detect;
    struct overlay *overlay;
    struct topics *topics;
    struct loadcast *load;
    struct member_events member_events;
    struct reaper reaper;
    struct tombstone_gc tombstone_gc;
    struct deferred_response deferred; /* result of the latest frame's command */
    struct ulid rebooting;
    bool has_entered_cluster; /* enter_cluster() has run */
};

static bool is_suspected(void *arg, const struct ulid *id)
{
    const struct gossip *g = arg;
    return detect_is_suspected(g->detect, id);
}

struct gossip *gossip_new(struct members *members, struct sync *sync)
{
    struct gossip *g = mem_alloc(sizeof(*g));
    g->core.members = members;
    g->core.sync = sync;
    g->core.clone_check = clone_check_new();
    g->core.coordinates = coordinates_new(&g->core.self);
    g->core.transports = transports_new(members);
    g->self = self_member_new(&g->core);
    g->forgery = forgery_new(&g->core, g->self);
    g->rekey = rekey_new(&g->core);
    g->admit = admit_new(&g->core, rekey_keyring(g->rekey));
    g->joiner = joiner_new(&g->core, g->admit, g->rekey, g->self);
    g->detect = detect_new(&g->core);
    g->overlay = overlay_new(&g->core, g->detect);
    g->topics = topics_new(&g->core, g->overlay, is_suspected, g);
    g->load = loadcast_new(&g->core, g->overlay, g->topics);
    return g;
}

void gossip_free(struct gossip *g)
{
    loadcast_free(g->load);
    topics_free(g->topics);
    member_events_deinit(&g->member_events);
    overlay_free(g->overlay);
    detect_free(g->detect);
    joiner_free(g->joiner);
    admit_free(g->admit);
    rekey_free(g->rekey);
    forgery_free(g->forgery);
    self_member_free(g->self);
    transports_free(g->core.transports);
    coordinates_free(g->core.coordinates);
    clone_check_free(g->core.clone_check);
    buf_deinit(&g->core.seed_uri);
    buf_deinit(&g->core.first_start.awaited_seeds);
    buf_deinit(&g->deferred.changed);
    mem_free(g);
}

const struct ring_keys *gossip_ring_keys(const struct gossip *g)
{
    return admit_ring_keys(g->admit);
}

const struct first_start *gossip_first_start(const struct gossip *g)
{
    return &g->core.first_start;
}

static void on_member_changed(struct gossip *g, struct turn *t, const struct ulid *id)
{
    detect_on_member(g->detect, t, id);
    if (g->core.is_member)
        overlay_on_member(g->overlay, t, id);
    topics_on_members_changed(g->topics, t->now_us);
    loadcast_on_members_changed(g->load);
}

/* Resubscribes to the members whose transport has changed. */
static void apply_transport_changes(struct gossip *g, struct turn *t)
{
    struct ulid id;
    while (transports_pop_changed(g->core.transports, &id))
        on_member_changed(g, t, &id);
}

/* Runs once, when this peer becomes a member. After a restart it runs at the event after EVENT_START: loading a
 * large state takes seconds, so timers set during that event would already be late. */
static void enter_cluster(struct gossip *g, struct turn *t)
{
    if (g->has_entered_cluster || !g->core.is_member)
        return;
    g->has_entered_cluster = true;
    g->core.last_contact_us = t->now_us;
    self_member_join(g->self, t);
    detect_on_join(g->detect, t);
    const struct member *m = members_first(g->core.members);
    for (; m; m = members_next(g->core.members, m))
        on_member_changed(g, t, &m->id);
    topics_start(g->topics, t);
}

/* Only changes of the boot id are recorded, so most nodes need no entry. Every peer logs a detected clone, because
 * the clone often exits before it sends a frame that could be refused. */
static void check_for_clone(struct gossip *g, struct turn *t, const struct member *before)
{
    const struct member *now = members_get(g->core.members, &before->id);
    if (!before->row || !now->row || ulid_equal(&before->row->boot, &now->row->boot))
        return;
    clone_check_on_row(g->core.clone_check, &before->id, before->incarnation, &before->row->boot);
    if (!clone_check_on_row(g->core.clone_check, &now->id, now->incarnation, &now->row->boot))
        return;
    if (clone_check_is_banned(g->core.clone_check, &now->id, &g->core.boot_id))
        return; /* self_member.c decides about this process */
    struct ulid_text id = ulid_text(&now->id);
    refusal_log_write(&g->core.refusal_log, t, REFUSAL_CLONE, now->row->name,
                      "two live hosts have the id %s, and the one that started later is refused: "
                      "was a data directory copied?",
                      id.s);
}

/* Loads the rows that the previous run stored. */
static void load_stored_rows(struct gossip *g, struct turn *t)
{
    const struct row *row = state_first(t->state, TABLE_ID_ADMISSION, (struct bytes){0});
    for (; row; row = state_next(t->state, row, (struct bytes){0}))
        admit_apply_row(g->admit, t, row);
    row = state_first(t->state, TABLE_ID_INTEREST, (struct bytes){0});
    for (; row; row = state_next(t->state, row, (struct bytes){0}))
        topics_apply_row(g->topics, row);
}

void gossip_start(struct gossip *g, struct turn *t, const struct event_start *start)
{
    g->core.self = start->node;
    g->core.boot_id = start->boot;
    g->core.wan = start->wan;
    g->core.insecure = start->insecure;
    g->reaper.horizon_us = start->forget_after_us;
    rejoin_start(&g->core, t, start);
    load_stored_rows(g, t);
    tombstone_gc_start(&g->tombstone_gc, &g->core, t, start->tombstone_gc_us);
    self_member_start(g->self, t, start);
    rekey_start(g->rekey, start);
    joiner_start(g->joiner, t, start);
}

/* Checks for a local pause, and resets the flags that describe the source of this step's rows. */
static void begin_step(struct gossip *g, struct turn *t)
{
    detect_check_pause(g->detect, t);
    g->core.frame_is_unicast = g->core.frame_is_push = g->core.live_changes =
        g->core.frame_from_seed = false;
}

bool gossip_authenticate(struct gossip *g, struct turn *t, const struct event_frame *frame,
                         const struct envelope *envelope, struct principal *ret)
{
    const struct ulid *publisher =
        frame->socket == SOCKET_SUB ? overlay_find_publisher(g->overlay, frame->from) : NULL;
    begin_step(g, t);
    if (!admit_authenticate(g->admit, t, frame, envelope, publisher, ret)) {
        if (ulid_equal(&envelope->boot, &g->core.boot_id))
            joiner_receive_own(g->joiner, t, envelope);
        return false;
    }
    g->core.frame_is_unicast = frame->socket != SOCKET_SUB;
    if (ret->kind == PRINCIPAL_KIND_NODE) {
        members_on_frame(g->core.members, &ret->id, &envelope->boot, t->wall_us);
        overlay_on_frame(g->overlay, t, &ret->id);
        detect_on_frame(g->detect, t, &ret->id, envelope->kind == WIRE_PROBE ? frame->route : 0);
        overlay_set_muted(g->overlay, false);
    }
    return true;
}

void gossip_refuse_garbage(struct gossip *g, struct turn *t, const struct event_frame *frame,
                           const char *why)
{
    refusal_log_record(&g->core.refusal_log, t, REFUSAL_GARBAGE, frame->from,
                       "sends an invalid frame: %s", why);
}

/* Handles the frames that only members may send. A hello and its responses are accepted from any sender, elsewhere. */
static bool receive_from_member(struct gossip *g, struct turn *t, const struct incoming *in)
{
    if (in->who.kind != PRINCIPAL_KIND_NODE || !g->core.is_member)
        return false;
    g->core.live_changes = true;
    return self_member_receive(g->self, t, in) || detect_receive(g->detect, t, in) ||
           overlay_receive(g->overlay, t, in) || topics_receive(g->topics, t, in) ||
           loadcast_receive(g->load, t, in);
}

void gossip_set_rebooting(struct gossip *g, struct ulid node)
{
    g->rebooting = node;
}

bool gossip_receive(struct gossip *g, struct turn *t, const struct incoming *in)
{
    const struct gossip_request request = {.core = &g->core,
                                           .admit = g->admit,
                                           .joiner = g->joiner,
                                           .detect = g->detect,
                                           .rebooting = &g->rebooting,
                                           .deferred = &g->deferred};
    buf_reset(&g->deferred.changed);
    bool handled = admit_receive(g->admit, t, in) || joiner_receive(g->joiner, t, in) ||
                   receive_from_member(g, t, in) || gossip_request_handle(&request, t, in) ||
                   topics_on_request(g->topics, t, in) || rekey_receive(g->rekey, t, in);
    loadcast_drain_topics(g->load, t);
    enter_cluster(g, t);
    apply_transport_changes(g, t);
    return handled;
}

void gossip_check_signatures(struct gossip *g, struct turn *t, const struct event_frame *frame,
                             const struct principal *who)
{
    forgery_process_refused(g->forgery, t, frame, &who->id);
}

bool gossip_pending_response(const struct gossip *g, struct ack *ret_ack, struct bytes *ret_changed)
{
    *ret_ack = g->deferred.ack;
    *ret_changed = buf_bytes(&g->deferred.changed);
    return ret_changed->len > 0;
}

void gossip_on_link(struct gossip *g, struct turn *t, const struct event_link *link)
{
    begin_step(g, t);
    detect_on_link(g->detect, t, link);
    overlay_on_link(g->overlay, t, link);
    if (g->core.is_member && !g->core.leaving)
        transports_on_link(g->core.transports, t, link);
}

/* A dead member is back, and this peer learned so directly. Starts anti-entropy, because the two sides of a
 * partition may have diverged further. */
static void sync_if_revived(struct gossip *g, struct turn *t, const struct member *before,
                            const struct member *now)
{
    if (before->state == MEMBER_STATE_DEAD && now->state == MEMBER_STATE_ALIVE &&
        g->core.frame_is_unicast && !ulid_equal(&now->id, &g->core.self))
        sync_with(g->core.sync, t, member_uri(now, ADDR_ROLE_BULK));
}

/* Records the row's propagation delay. Skips tables with RULE_OWN, whose versions are not timestamps. */
static void record_convergence(struct gossip *g, struct turn *t, const struct row *row)
{
    kith_time took_us = t->wall_us - hlc_wall_us(row->version.minor);

    if (!g->core.live_changes || table_rule(row->table) == RULE_OWN ||
        ulid_equal(&row->origin, &g->core.self))
        return;
    histogram_add(&g->core.convergence, took_us);
    g->core.counts.convergence_late += took_us > GOSSIP_SLOW_CONVERGENCE;
}

/* Whether a dead member is alive again with the same boot id, so that it never stopped. */
static bool is_verdict_refuted(const struct member *before, const struct member *now)
{
    return before->state == MEMBER_STATE_DEAD && now->state == MEMBER_STATE_ALIVE && before->row &&
           now->row && ulid_equal(&before->row->boot, &now->row->boot);
}

void gossip_on_row(struct gossip *g, struct turn *t, const struct row *row,
                   const struct member *before)
{
    if (row->table == TABLE_ID_ADMISSION)
        admit_apply_row(g->admit, t, row);
    if (row->table == TABLE_ID_MEMBER && before)
        check_for_clone(g, t, before);
    if (row->table == TABLE_ID_INTEREST)
        topics_apply_row(g->topics, row);
    if (row->table == TABLE_ID_VOTERS || before)
        joiner_on_change(g->joiner, t, before ? &before->id : NULL);
    rekey_on_row(g->rekey, t, row);
    loadcast_on_row(g->load, row);
    overlay_on_row(g->overlay, t, row, before != NULL);
    record_convergence(g, t, row);
    if (row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_VERDICT) {
        if (bytes_equal(row->key, ulid_bytes(&g->core.self)))
            self_member_on_row(g->self, t, row);
    }
    if (!before)
        return;
    struct ulid id = before->id;
    const struct member *now = members_get(g->core.members, &id);
    if (now) {
        member_events_record(&g->member_events, &g->core, t, before, now);
        g->core.counts.verdicts_refuted += is_verdict_refuted(before, now);
        sync_if_revived(g, t, before, now);
    }
    on_member_changed(g, t, &id);
}

void gossip_broadcast(struct gossip *g, struct turn *t, struct bytes rows_payload)
{
    overlay_broadcast(g->overlay, t, rows_payload);
}

void gossip_begin_surge(struct gossip *g, kith_time until_us)
{
    g->core.surge_until_us = until_us;
}

bool gossip_is_behind(const struct gossip *g)
{
    return broadcast_is_behind(overlay_get_broadcaster(g->overlay));
}

bool gossip_is_sender_unresponsive(const struct gossip *g, const struct incoming *in)
{
    if (detect_is_suspected(g->detect, &in->who.id))
        return true;
    const struct members *members = g->core.members;
    const struct member *m = members_dead_count(members) ? members_get(members, &in->who.id) : NULL;

    return m && m->state == MEMBER_STATE_DEAD && !m->restarting && m->row &&
           ulid_equal(&m->row->boot, &in->envelope->boot);
}

kith_time gossip_overload_us(const struct gossip *g)
{
    return detect_overload_us(g->detect);
}

void gossip_forward_now(struct gossip *g, kith_time now_us)
{
    broadcast_forward_now(overlay_get_broadcaster(g->overlay), now_us);
}

void gossip_on_sample(struct gossip *g, struct turn *t, const struct event_sample *sample)
{
    detect_on_sample(g->detect, sample);
    loadcast_on_sample(g->load, t, sample);
    self_member_on_sample(g->self, t, sample);
}

/* Ignores results without an instance: they are for remote ports (core/control/catalog/lost_hosts.h). */
void gossip_on_check_result(struct gossip *g, struct turn *t, const struct event_checked *checked)
{
    if (!ulid_is_zero(&checked->instance))
        loadcast_on_check_result(g->load, t, checked);
}

bool gossip_must_rejoin(const struct gossip *g, uint64_t *ret_stamp)
{
    *ret_stamp = g->core.forgotten_stamp;
    return g->core.must_rejoin;
}

void gossip_resign_voter(struct gossip *g, struct turn *t)
{
    self_member_resign(g->self, t);
}

void gossip_leave(struct gossip *g, struct turn *t, kith_time back_us)
{
    self_member_leave(g->self, t, back_us);
    detect_on_member(g->detect, t, &g->core.self);
}

void gossip_set_tap(struct gossip *g, struct turn *t, const struct bytes *patterns, size_t n)
{
    topics_set_tap(g->topics, t, patterns, n);
}

uint32_t gossip_read_tap(const struct gossip *g, const struct topic_message **ret)
{
    return topics_read_tap(g->topics, ret);
}

void gossip_clear_tap(struct gossip *g)
{
    topics_clear_tap(g->topics);
}

void gossip_inject_topic(struct gossip *g, struct turn *t, const struct topic_message *message,
                         struct bytes cluster)
{
    topics_import(g->topics, t, message, cluster);
}

void gossip_on_time(struct gossip *g, struct turn *t)
{
    begin_step(g, t);
    enter_cluster(g, t);
    admit_on_time(g->admit, t);
    rekey_on_time(g->rekey, t);
    forgery_on_time(g->forgery, t);
    joiner_on_time(g->joiner, t);
    self_member_on_time(g->self, t);
    detect_on_time(g->detect, t);
    if (g->core.is_member && !g->core.leaving)
        coordinates_on_time(g->core.coordinates, t, members_alive_count(g->core.members),
                            gossip_ctx_has_packet_loss(&g->core));
    transports_on_time(g->core.transports, t, g->core.wan);
    overlay_set_muted(g->overlay, detect_is_isolated(g->detect));
    overlay_on_time(g->overlay, t);
    loadcast_on_time(g->load, t);
    topics_on_time(g->topics, t);
    member_events_on_time(&g->member_events, &g->core, t);
    reap_on_time(&g->reaper, &g->core, t);
    tombstone_gc_on_time(&g->tombstone_gc, t);
}

kith_time gossip_deadline(const struct gossip *g)
{
    if (g->core.is_member && !g->has_entered_cluster)
        return 0;
    kith_time at_us = kith_time_min(joiner_deadline(g->joiner), self_member_deadline(g->self));
    at_us = kith_time_min(at_us, admit_deadline(g->admit));
    at_us = kith_time_min(at_us, rekey_deadline(g->rekey));
    at_us = kith_time_min(at_us, forgery_deadline(g->forgery));
    at_us = kith_time_min(at_us, detect_deadline(g->detect));
    at_us = kith_time_min(at_us, member_events_deadline(&g->member_events));
    at_us = kith_time_min(at_us, reap_deadline(&g->reaper));
    at_us = kith_time_min(at_us, tombstone_gc_deadline(&g->tombstone_gc));
    if (g->core.is_member && !g->core.leaving)
        at_us = kith_time_min(at_us, coordinates_deadline(g->core.coordinates));
    at_us = kith_time_min(at_us, transports_deadline(g->core.transports, g->core.wan));
    at_us = kith_time_min(at_us, topics_deadline(g->topics));
    at_us = kith_time_min(at_us, loadcast_deadline(g->load));
    return kith_time_min(at_us, overlay_deadline(g->overlay));
}

static void add_counter(struct info *ret, struct counter *counters, struct arena *mem,
                        const char *name, uint64_t value)
{
    counters[ret->counters_n++] = (struct counter){
        .name = bytes_str(arena_printf(mem, "gossip.%s", name)), .value = (int64_t)value};
}

void gossip_add_counters(const struct gossip *g, struct info *ret, struct arena *mem)
{
    const struct gossip_counts *c = &g->core.counts;
    size_t fields = sizeof(*c) / sizeof(uint64_t);
    struct counter *counters =
        arena_array(mem, ret->counters_n + fields + REFUSAL_COUNT + 4, sizeof(*counters));
    for (uint32_t i = 0; i < ret->counters_n; i++)
        counters[i] = ret->counters[i];
#define CORE_COUNT_ADD(field) add_counter(ret, counters, mem, #field, c->field);
    GOSSIP_COUNTS(CORE_COUNT_ADD)
#undef CORE_COUNT_ADD
    for (int i = 0; i < REFUSAL_COUNT; i++)
        add_counter(ret, counters, mem,
                    arena_printf(mem, "refused_%s", refusal_name((enum refusal)i)),
                    g->core.refusal_log.refused[i]);
    add_counter(ret, counters, mem, "refused_unnamed", g->core.refusal_log.unlogged);
    add_counter(ret, counters, mem, "convergence_rows", g->core.convergence.count);
    add_counter(ret, counters, mem, "convergence_p50_us",
                (uint64_t)histogram_quantile(&g->core.convergence, 500));
    add_counter(ret, counters, mem, "convergence_p99_us",
                (uint64_t)histogram_quantile(&g->core.convergence, 990));
    ret->counters = counters;
    topics_add_counters(g->topics, ret, mem);
    loadcast_add_counters(g->load, ret, mem);
}
