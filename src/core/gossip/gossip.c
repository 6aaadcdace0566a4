/*
 * Wires the gossip parts together. A frame is first authenticated (admit.h). A member's frame then counts as a sign of
 * life (detect.h), before its payload is processed. A changed row is passed to each part that tracks it.
 */
#include "core/gossip/gossip.h"

#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/broadcast/overlay.h"
#include "core/gossip/common/core.h"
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
#include "core/gossip/membership/self.h"
#include "core/gossip/membership/tombstone_gc.h"
#include "core/gossip/topics/topics.h"
#include "core/state/merge.h"
#include "lib/base/mem.h"

#include <string.h>

struct gossip {
    struct core core;
    struct self *self;
    struct admit *admit;
    struct rekey *rekey;
    struct forgery *forgery;
    struct joiner *joiner;
    struct detect *detect;
    struct overlay *overlay;
    struct topics *topics;
    struct loadcast *load;
    struct member_events notes;
    struct reaper reaper;
    struct tombstone_gc confirm;
    struct request_done done; /* result of the latest frame's command */
    bool entered;             /* enter_cluster() has run */
};

static bool suspected(void *arg, const struct ulid *id)
{
    const struct gossip *g = arg;
    return detect_suspects(g->detect, id);
}

struct gossip *gossip_new(struct members *members, struct sync *sync)
{
    struct gossip *g = mem_alloc(sizeof(*g));
    g->core.members = members;
    g->core.sync = sync;
    g->core.boots = clone_check_new();
    g->core.atlas = coordinates_new(&g->core.self);
    g->core.ways = transports_new(members);
    g->self = self_new(&g->core);
    g->forgery = forgery_new(&g->core, g->self);
    g->rekey = rekey_new(&g->core);
    g->admit = admit_new(&g->core, rekey_known(g->rekey));
    g->joiner = joiner_new(&g->core, g->admit, g->rekey, g->self);
    g->detect = detect_new(&g->core);
    g->overlay = overlay_new(&g->core, g->detect);
    g->topics = topics_new(&g->core, g->overlay, suspected, g);
    g->load = loadcast_new(&g->core, g->overlay, g->topics);
    return g;
}

void gossip_free(struct gossip *g)
{
    loadcast_free(g->load);
    topics_free(g->topics);
    member_events_deinit(&g->notes);
    overlay_free(g->overlay);
    detect_free(g->detect);
    joiner_free(g->joiner);
    admit_free(g->admit);
    rekey_free(g->rekey);
    forgery_free(g->forgery);
    self_free(g->self);
    transports_free(g->core.ways);
    coordinates_free(g->core.atlas);
    clone_check_free(g->core.boots);
    buf_deinit(&g->core.host);
    buf_deinit(&g->core.first_start.silent);
    buf_deinit(&g->done.changed);
    mem_free(g);
}

const struct ring_keys *gossip_ring(const struct gossip *g)
{
    return admit_ring_keys(g->admit);
}

const struct first_start *gossip_first_start(const struct gossip *g)
{
    return &g->core.first_start;
}

static void member_moved(struct gossip *g, struct turn *t, const struct ulid *id)
{
    detect_member(g->detect, t, id);
    if (g->core.member)
        overlay_member(g->overlay, t, id);
    topics_members_changed(g->topics, t->now_us);
    loadcast_members_changed(g->load);
}

/* Resubscribes to the members whose transport has changed. */
static void follow_ways(struct gossip *g, struct turn *t)
{
    struct ulid id;
    while (transports_take_moved(g->core.ways, &id))
        member_moved(g, t, &id);
}

/* Runs once, when this peer becomes a member. After a restart it runs at the event after EVENT_START: loading a
 * large state takes seconds, so timers set during that event would already be late. */
static void enter(struct gossip *g, struct turn *t)
{
    if (g->entered || !g->core.member)
        return;
    g->entered = true;
    g->core.heard_us = t->now_us;
    self_enter(g->self, t);
    detect_enter(g->detect, t);
    const struct member *m = members_first(g->core.members);
    for (; m; m = members_next(g->core.members, m))
        member_moved(g, t, &m->id);
    topics_enter(g->topics, t);
}

/* Only changes of the boot id are recorded, so most nodes need no entry. Every peer logs a detected clone, because
 * the clone often exits before it sends a frame that could be refused. */
static void keep_boot(struct gossip *g, struct turn *t, const struct member *before)
{
    const struct member *now = members_get(g->core.members, &before->id);
    if (!before->row || !now->row || ulid_equal(&before->row->boot, &now->row->boot))
        return;
    clone_check_row(g->core.boots, &before->id, before->incarnation, &before->row->boot);
    if (!clone_check_row(g->core.boots, &now->id, now->incarnation, &now->row->boot))
        return;
    struct ulid_text id = ulid_text(&now->id);
    refusal_log_name(&g->core.refusal_log, t, REFUSAL_CLONE, now->row->name,
                     "two live hosts have the id %s, and the one that started later is refused: "
                     "was a data directory copied?",
                     id.s);
}

/* Loads the rows that the previous run stored. */
static void load(struct gossip *g, struct turn *t)
{
    const struct row *row = state_first(t->state, TABLE_ID_ADMISSION, (struct bytes){0});
    for (; row; row = state_next(t->state, row, (struct bytes){0}))
        admit_row(g->admit, t, row);
    row = state_first(t->state, TABLE_ID_INTEREST, (struct bytes){0});
    for (; row; row = state_next(t->state, row, (struct bytes){0}))
        topics_row(g->topics, row);
}

void gossip_start(struct gossip *g, struct turn *t, const struct event_start *start)
{
    g->core.self = start->node;
    g->core.boot = start->boot;
    g->core.wan = start->wan;
    g->core.insecure = start->insecure;
    g->reaper.dead_us = start->horizon_us;
    rejoin_start(&g->core, t, start);
    load(g, t);
    tombstone_gc_start(&g->confirm, &g->core, t, start->tombstones_us);
    self_start(g->self, t, start);
    rekey_start(g->rekey, start);
    joiner_start(g->joiner, t, start);
}

/* Checks for a local pause, and resets the flags that describe the source of this step's rows. */
static void begin_step(struct gossip *g, struct turn *t)
{
    detect_wake(g->detect, t);
    g->core.directed = g->core.pushed = g->core.fresh = g->core.by_host = false;
}

bool gossip_identify(struct gossip *g, struct turn *t, const struct event_frame *frame,
                     const struct envelope *envelope, struct principal *ret)
{
    const struct ulid *publisher =
        frame->socket == SOCKET_SUB ? overlay_whose(g->overlay, frame->from) : NULL;
    begin_step(g, t);
    if (!admit_identify(g->admit, t, frame, envelope, publisher, ret)) {
        if (ulid_equal(&envelope->boot, &g->core.boot))
            joiner_met(g->joiner, t, envelope);
        return false;
    }
    g->core.directed = frame->socket != SOCKET_SUB;
    if (ret->kind == PRINCIPAL_KIND_NODE) {
        members_heard(g->core.members, &ret->id, &envelope->boot, t->wall_us);
        overlay_heard(g->overlay, t, &ret->id);
        detect_heard(g->detect, t, &ret->id, envelope->kind == WIRE_PROBE ? frame->route : 0);
        overlay_hush(g->overlay, false);
    }
    return true;
}

void gossip_garbage(struct gossip *g, struct turn *t, const struct event_frame *frame,
                    const char *why)
{
    refusal_log_refuse(&g->core.refusal_log, t, REFUSAL_GARBAGE, frame->from,
                       "sends an invalid frame: %s", why);
}

/* Handles the frames that only members may send. A hello and its responses are accepted from any sender, elsewhere. */
static bool from_member(struct gossip *g, struct turn *t, const struct incoming *in)
{
    if (in->who.kind != PRINCIPAL_KIND_NODE || !g->core.member)
        return false;
    g->core.fresh = true;
    return self_receive(g->self, t, in) || detect_receive(g->detect, t, in) ||
           overlay_receive(g->overlay, t, in) || topics_receive(g->topics, t, in) ||
           loadcast_receive(g->load, t, in);
}

bool gossip_receive(struct gossip *g, struct turn *t, const struct incoming *in)
{
    const struct request request = {.core = &g->core,
                                    .admit = g->admit,
                                    .joiner = g->joiner,
                                    .detect = g->detect,
                                    .done = &g->done};
    buf_reset(&g->done.changed);
    bool taken = admit_receive(g->admit, t, in) || joiner_receive(g->joiner, t, in) ||
                 from_member(g, t, in) || gossip_request(&request, t, in) ||
                 topics_request(g->topics, t, in) || rekey_receive(g->rekey, t, in);
    loadcast_take(g->load, t);
    enter(g, t);
    follow_ways(g, t);
    return taken;
}

void gossip_check_signatures(struct gossip *g, struct turn *t, const struct event_frame *frame,
                             const struct principal *who)
{
    forgery_evaluate(g->forgery, t, frame, &who->id);
}

bool gossip_done(const struct gossip *g, struct ack *ret_ack, struct bytes *ret_changed)
{
    *ret_ack = g->done.ack;
    *ret_changed = buf_bytes(&g->done.changed);
    return ret_changed->len > 0;
}

void gossip_link(struct gossip *g, struct turn *t, const struct event_link *link)
{
    begin_step(g, t);
    detect_link(g->detect, t, link);
    overlay_link(g->overlay, t, link);
    if (g->core.member && !g->core.leaving)
        transports_link(g->core.ways, t, link);
}

/* A dead member is back, and this peer learned so directly. Starts anti-entropy, because the two sides of a
 * partition may have diverged further. */
static void reunite(struct gossip *g, struct turn *t, const struct member *before,
                    const struct member *now)
{
    if (before->state == MEMBER_STATE_DEAD && now->state == MEMBER_STATE_ALIVE &&
        g->core.directed && !ulid_equal(&now->id, &g->core.self))
        sync_with(g->core.sync, t, member_uri(now, ADDR_ROLE_BULK));
}

/* Records the row's propagation delay. Skips tables with RULE_OWN, whose versions are not timestamps. */
static void time_it(struct gossip *g, struct turn *t, const struct row *row)
{
    kith_time took_us = t->wall_us - hlc_wall_us(row->version.minor);

    if (!g->core.fresh || table_rule(row->table) == RULE_OWN ||
        ulid_equal(&row->origin, &g->core.self))
        return;
    histogram_add(&g->core.convergence, took_us);
    g->core.counts.convergence_late += took_us > CORE_LATE;
}

/* Whether a dead member is alive again with the same boot id, so that it never stopped. */
static bool refuted(const struct member *before, const struct member *now)
{
    return before->state == MEMBER_STATE_DEAD && now->state == MEMBER_STATE_ALIVE && before->row &&
           now->row && ulid_equal(&before->row->boot, &now->row->boot);
}

void gossip_changed(struct gossip *g, struct turn *t, const struct row *row,
                    const struct member *before)
{
    if (row->table == TABLE_ID_ADMISSION)
        admit_row(g->admit, t, row);
    if (row->table == TABLE_ID_MEMBER && before)
        keep_boot(g, t, before);
    if (row->table == TABLE_ID_INTEREST)
        topics_row(g->topics, row);
    if (row->table == TABLE_ID_VOTERS || before)
        joiner_changed(g->joiner, t, before ? &before->id : NULL);
    rekey_row(g->rekey, t, row);
    loadcast_row(g->load, row);
    overlay_changed(g->overlay, t, row, before != NULL);
    time_it(g, t, row);
    if (row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_VERDICT) {
        if (bytes_equal(row->key, ulid_bytes(&g->core.self)))
            self_changed(g->self, t, row);
    }
    if (!before)
        return;
    struct ulid id = before->id;
    const struct member *now = members_get(g->core.members, &id);
    if (now) {
        member_events_member(&g->notes, &g->core, t, before, now);
        g->core.counts.verdicts_refuted += refuted(before, now);
        reunite(g, t, before, now);
    }
    member_moved(g, t, &id);
}

void gossip_broadcast(struct gossip *g, struct turn *t, struct bytes rows_payload)
{
    overlay_broadcast(g->overlay, t, rows_payload);
}

void gossip_surge(struct gossip *g, kith_time until_us)
{
    g->core.surge_until_us = until_us;
}

bool gossip_is_behind(const struct gossip *g)
{
    return broadcast_is_behind(overlay_broadcasts(g->overlay));
}

kith_time gossip_overload(const struct gossip *g)
{
    return detect_overload(g->detect);
}

void gossip_forward_now(struct gossip *g, kith_time now_us)
{
    broadcast_forward_now(overlay_broadcasts(g->overlay), now_us);
}

void gossip_sample(struct gossip *g, struct turn *t, const struct event_sample *sample)
{
    detect_sample(g->detect, sample);
    loadcast_sample(g->load, t, sample);
}

/* Ignores results without an instance: they are for remote ports (core/control/catalog/lost.h). */
void gossip_checked(struct gossip *g, struct turn *t, const struct event_checked *checked)
{
    if (!ulid_is_zero(&checked->instance))
        loadcast_checked(g->load, t, checked);
}

bool gossip_starts_empty(const struct gossip *g, uint64_t *ret_stamp)
{
    *ret_stamp = g->core.anew;
    return g->core.begins_anew;
}

void gossip_resign(struct gossip *g, struct turn *t)
{
    self_resign(g->self, t);
}

void gossip_leave(struct gossip *g, struct turn *t, kith_time back_us)
{
    self_leave(g->self, t, back_us);
    detect_member(g->detect, t, &g->core.self);
}

void gossip_listen(struct gossip *g, struct turn *t, const struct bytes *patterns, size_t n)
{
    topics_listen(g->topics, t, patterns, n);
}

uint32_t gossip_heard(const struct gossip *g, const struct topic_message **ret)
{
    return topics_heard(g->topics, ret);
}

void gossip_forget_heard(struct gossip *g)
{
    topics_forget(g->topics);
}

void gossip_topic(struct gossip *g, struct turn *t, const struct topic_message *message,
                  struct bytes cluster)
{
    topics_arrive(g->topics, t, message, cluster);
}

void gossip_time(struct gossip *g, struct turn *t)
{
    begin_step(g, t);
    enter(g, t);
    admit_time(g->admit, t);
    rekey_time(g->rekey, t);
    forgery_time(g->forgery, t);
    joiner_time(g->joiner, t);
    self_time(g->self, t);
    detect_time(g->detect, t);
    if (g->core.member && !g->core.leaving)
        coordinates_time(g->core.atlas, t, members_alive(g->core.members),
                         core_sees_loss(&g->core));
    transports_time(g->core.ways, t, g->core.wan);
    overlay_hush(g->overlay, detect_is_alone(g->detect));
    overlay_time(g->overlay, t);
    loadcast_time(g->load, t);
    topics_time(g->topics, t);
    member_events_time(&g->notes, &g->core, t);
    reap_time(&g->reaper, &g->core, t);
    tombstone_gc_time(&g->confirm, t);
}

kith_time gossip_deadline(const struct gossip *g)
{
    if (g->core.member && !g->entered)
        return 0;
    kith_time at_us = kith_time_min(joiner_deadline(g->joiner), self_deadline(g->self));
    at_us = kith_time_min(at_us, admit_deadline(g->admit));
    at_us = kith_time_min(at_us, rekey_deadline(g->rekey));
    at_us = kith_time_min(at_us, forgery_deadline(g->forgery));
    at_us = kith_time_min(at_us, detect_deadline(g->detect));
    at_us = kith_time_min(at_us, member_events_deadline(&g->notes));
    at_us = kith_time_min(at_us, reap_deadline(&g->reaper));
    at_us = kith_time_min(at_us, tombstone_gc_deadline(&g->confirm));
    if (g->core.member && !g->core.leaving)
        at_us = kith_time_min(at_us, coordinates_deadline(g->core.atlas));
    at_us = kith_time_min(at_us, transports_deadline(g->core.ways, g->core.wan));
    at_us = kith_time_min(at_us, topics_deadline(g->topics));
    at_us = kith_time_min(at_us, loadcast_deadline(g->load));
    return kith_time_min(at_us, overlay_deadline(g->overlay));
}

static void add(struct info *ret, struct counter *counters, struct arena *mem, const char *name,
                uint64_t value)
{
    counters[ret->counters_n++] = (struct counter){
        .name = bytes_str(arena_printf(mem, "gossip.%s", name)), .value = (int64_t)value};
}

void gossip_counters(const struct gossip *g, struct info *ret, struct arena *mem)
{
    const struct core_counts *c = &g->core.counts;
    size_t fields = sizeof(*c) / sizeof(uint64_t);
    struct counter *counters =
        arena_array(mem, ret->counters_n + fields + REFUSALS + 4, sizeof(*counters));
    for (uint32_t i = 0; i < ret->counters_n; i++)
        counters[i] = ret->counters[i];
#define CORE_COUNT_ADD(field) add(ret, counters, mem, #field, c->field);
    CORE_COUNTS(CORE_COUNT_ADD)
#undef CORE_COUNT_ADD
    for (int i = 0; i < REFUSALS; i++)
        add(ret, counters, mem, arena_printf(mem, "refused_%s", refusal_name((enum refusal)i)),
            g->core.refusal_log.refused[i]);
    add(ret, counters, mem, "refused_unnamed", g->core.refusal_log.unnamed);
    add(ret, counters, mem, "convergence_rows", g->core.convergence.count);
    add(ret, counters, mem, "convergence_p50_us",
        (uint64_t)histogram_quantile(&g->core.convergence, 500));
    add(ret, counters, mem, "convergence_p99_us",
        (uint64_t)histogram_quantile(&g->core.convergence, 990));
    ret->counters = counters;
    topics_info(g->topics, ret, mem);
    loadcast_info(g->load, ret, mem);
}
