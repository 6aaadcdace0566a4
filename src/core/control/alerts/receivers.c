#include "core/control/alerts/receivers.h"

#include "core/control/alerts/alert_list.h"
#include "core/control/alerts/evaluator.h"
#include "core/control/alerts/facts.h"
#include "core/control/alerts/rules.h"
#include "core/control/common/context.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void drop_list(struct notification_list *l)
{
    mem_free(l->items);
    *l = (struct notification_list){0};
}

static void reset_receiver(struct receiver *r)
{
    drop_list(&r->seen);
    drop_list(&r->sent);
    drop_list(&r->recorded);
    mem_free((void *)(uintptr_t)r->name.data);
    *r = (struct receiver){0};
}

void receivers_deinit(struct receivers *rs)
{
    for (uint32_t i = 0; i < RECEIVERS_MAX; i++)
        reset_receiver(&rs->items[i]);
}

/* ---- choosing the sender ---- */

static struct bytes sender_key(struct bytes receiver, struct arena *mem)
{
    return bytes_str(arena_printf(mem, "%s" BYTES_FMT, ALERT_PREFIX_SENDER, BYTES_ARG(receiver)));
}

/* In the row, `turn` selects the sender among the live hosts, and `failed` counts consecutive failures. */
static struct alert_turn_row read_sender_row(const struct turn *t, struct bytes receiver,
                                             struct arena *mem)
{
    struct alert_turn_row row;

    if (!alert_row_get(t->state, sender_key(receiver, mem), &alert_turn_row_struct, &row, mem))
        row = (struct alert_turn_row){0};
    return row;
}

struct bytes receivers_last_error(const struct turn *t, struct bytes receiver, struct arena *mem)
{
    struct alert_turn_row row = read_sender_row(t, receiver, mem);

    /* Earlier versions record no reason. */
    return row.failed && !row.why.len ? bytes_str("the last notification failed") : row.why;
}

static bool is_backing_off(const struct turn *t, const struct alert_turn_row *row, uint32_t hosts)
{
    kith_time pause_us = RECEIVERS_RETRY_MIN;

    for (uint32_t i = hosts; i < row->failed && pause_us < RECEIVERS_RETRY_MAX; i++)
        pause_us = kith_time_min(2 * pause_us, RECEIVERS_RETRY_MAX);
    return row->failed >= hosts && t->wall_us / KITH_MS - pause_us / KITH_MS < row->at_ms;
}

static bool is_sender(const struct context *c, const struct turn *t, struct bytes receiver,
                      const struct alert_turn_row *row)
{
    const struct members *members = c->catalog.members;
    uint64_t own_score = hash64_pair(receiver, ulid_bytes(&c->self));
    uint32_t alive = 0, rank = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE && !ulid_equal(&m->id, &c->self))
            continue;
        alive++;
        rank += hash64_pair(receiver, ulid_bytes(&m->id)) > own_score;
    }
    return alive && row->turn % alive == rank && !is_backing_off(t, row, alive);
}

/* ---- pending notifications ---- */

/* An alert_told records a delivery to one receiver. Its `over` is set if the resolution was delivered. */
static const struct alert_told *find_delivery(const struct alert_told_row *row,
                                              struct bytes receiver)
{
    for (uint32_t i = 0; i < row->told_n; i++) {
        if (bytes_equal(row->told[i].receiver, receiver))
            return &row->told[i];
    }
    return NULL;
}

enum due {
    DUE_NOTHING,
    DUE_SEND,   /* send the alert, and record the delivery */
    DUE_REPEAT, /* Alertmanager has the alert, and needs it repeated periodically */
};

/* An acknowledged alert is not announced. A resolution goes to the receivers that got the alert. */
static enum due classify_alert(const struct turn *t, const struct alert_receiver *to,
                               const struct alert *alert, const struct alert_info *info,
                               struct arena *mem)
{
    struct bytes key = alert_key(ALERT_PREFIX_NOTIFIED, alert->id, mem);
    struct alert_told_row row = {0};

    if (info->severity < to->severity)
        return DUE_NOTHING;
    (void)alert_row_get(t->state, key, &alert_told_row_struct, &row, mem);
    const struct alert_told *delivery = find_delivery(&row, to->name);

    if (!delivery || delivery->over)
        return info->over_ms || info->silenced_ms || info->acked_by.len ? DUE_NOTHING : DUE_SEND;
    if (!to->alertmanager.len)
        return info->over_ms && !info->silenced_ms ? DUE_SEND : DUE_NOTHING;
    /* Renew the record before it expires, or an acknowledged alert would no longer be repeated. */
    int64_t left_ms = state_get(t->state, TABLE_ID_ALERT, key)->expires_ms - t->wall_us / KITH_MS;

    return info->over_ms || left_ms < ALERT_ROW_TTL / KITH_MS / 2 ? DUE_SEND : DUE_REPEAT;
}

struct pending_alerts {
    struct alert_info *infos; /* one for each item of `list` */
    struct notification_list list;
    struct alert_info *repeats;
    uint32_t repeats_n;
    struct arena mem;
};

static void collect_pending(struct pending_alerts *ret, const struct turn *t,
                            const struct alert_receiver *to, bool repeat)
{
    uint32_t n, silences_n;
    const struct alert *rows = alert_rows_load(t->state, &ret->mem, &n);
    const struct silence_info *silences = alert_list_silences(t, &ret->mem, &silences_n);

    ret->infos = arena_array(&ret->mem, n, sizeof(*ret->infos));
    ret->repeats = arena_array(&ret->mem, repeat ? n : 0, sizeof(*ret->repeats));
    ret->list.items = n ? mem_alloc(n * sizeof(*ret->list.items)) : NULL;
    for (uint32_t i = 0; i < n && ret->list.count + ret->repeats_n < ALERT_LIST_ALERTS_MAX_ITEMS;
         i++) {
        struct alert_info info = alert_list_describe(t, &rows[i], silences, silences_n, &ret->mem);
        enum due due = classify_alert(t, to, &rows[i], &info, &ret->mem);

        if (due == DUE_REPEAT && repeat)
            ret->repeats[ret->repeats_n++] = info;
        if (due != DUE_SEND)
            continue;
        ret->infos[ret->list.count] = info;
        ret->list.items[ret->list.count++] =
            (struct notification){.id = rows[i].id, .resolved = info.over_ms != 0};
    }
}

static int compare_ids(const void *a, const void *b)
{
    const struct notification *x = a, *y = b;

    return x->id < y->id ? -1 : x->id > y->id;
}

static bool was_seen(const struct notification_list *seen, const struct notification *item)
{
    assert(item);
    const struct notification *found =
        seen->items ? bsearch(item, seen->items, seen->count, sizeof(*item), compare_ids) : NULL;

    return found && found->resolved == item->resolved;
}

/* ---- delivery records ---- */

static bool is_receiver(const struct rule_set *rules, struct bytes name)
{
    for (uint32_t i = 0; i < rules->receivers_n; i++) {
        if (bytes_equal(rules->receivers[i].name, name))
            return true;
    }
    return false;
}

static void record_delivery(const struct rule_set *rules, struct turn *t, struct bytes receiver,
                            const struct notification *item)
{
    struct alert_told deliveries[RECEIVERS_MAX];
    struct alert_told_row before = {0}, now = {.told = deliveries};
    struct arena mem = {0};
    struct bytes key = alert_key(ALERT_PREFIX_NOTIFIED, item->id, &mem);

    (void)alert_row_get(t->state, key, &alert_told_row_struct, &before, &mem);
    deliveries[now.told_n++] = (struct alert_told){.receiver = receiver, .over = item->resolved};
    for (uint32_t i = 0; i < before.told_n && now.told_n < RECEIVERS_MAX; i++) {
        if (!bytes_equal(before.told[i].receiver, receiver) &&
            is_receiver(rules, before.told[i].receiver))
            deliveries[now.told_n++] = before.told[i];
    }
    (void)alert_row_put(t, key, &alert_told_row_struct, &now, ALERT_ROW_TTL);
    arena_deinit(&mem);
}

static bool is_recorded(const struct turn *t, struct bytes receiver,
                        const struct notification *item)
{
    struct alert_told_row row = {0};
    struct arena mem = {0};

    (void)alert_row_get(t->state, alert_key(ALERT_PREFIX_NOTIFIED, item->id, &mem),
                        &alert_told_row_struct, &row, &mem);
    const struct alert_told *delivery = find_delivery(&row, receiver);
    bool recorded = delivery && delivery->over == item->resolved;

    arena_deinit(&mem);
    return recorded;
}

/* Rewrites the delivery records that a concurrent write by another sender has overwritten. */
static void restore_records(struct receiver *r, const struct rule_set *rules, struct turn *t)
{
    for (uint32_t i = 0; i < r->recorded.count; i++) {
        if (!is_recorded(t, r->name, &r->recorded.items[i]))
            record_delivery(rules, t, r->name, &r->recorded.items[i]);
    }
}

/* ---- sending ---- */

static bool is_host_alert(const struct alert_info *info)
{
    return !info->over_ms && evaluator_is_per_host(info->series);
}

static bool has_host_alert(const struct pending_alerts *pending)
{
    uint32_t i = 0;

    while (i < pending->list.count && !is_host_alert(&pending->infos[i]))
        i++;
    return i < pending->list.count;
}

/* Returns whether this new alert or resolution must wait for a later pass. */
static bool must_wait(const struct receivers *rs, const struct receiver *r,
                      const struct pending_alerts *pending, uint32_t index, kith_time now_us)
{
    const struct notification *item = &pending->list.items[index];

    if (!was_seen(&r->seen, item))
        return true;
    return !item->resolved && (now_us < rs->delay_until_us ||
                               (r->host_alerts_only && !is_host_alert(&pending->infos[index])));
}

static void send_notifications(struct receivers *rs, struct receiver *r,
                               const struct alert_receiver *to,
                               const struct pending_alerts *pending, struct turn *t)
{
    struct arena mem = {0};
    struct alert_info *infos =
        arena_array(&mem, pending->list.count + pending->repeats_n, sizeof(*infos));
    struct alert_list list = {.alerts = infos, .more = alert_rows_count_overflow(t->state, &mem)};
    struct buf out = {0};

    r->sent.items =
        pending->list.count ? mem_alloc(pending->list.count * sizeof(*r->sent.items)) : NULL;
    for (uint32_t i = 0; i < pending->list.count; i++) {
        if (must_wait(rs, r, pending, i, t->now_us))
            continue;
        infos[list.alerts_n++] = pending->infos[i];
        r->sent.items[r->sent.count++] = pending->list.items[i];
    }
    for (uint32_t i = 0; i < pending->repeats_n; i++)
        infos[list.alerts_n++] = pending->repeats[i];
    if (pending->repeats_n)
        r->resend_us = t->now_us + RECEIVERS_RESEND;
    if (list.alerts_n) {
        alert_list_encode(&out, &list);
        r->request_id = ++rs->last_request_id;
        r->deadline_us = t->now_us + RECEIVERS_TIMEOUT;
        effects_add(t->out, &(struct effect){.kind = EFFECT_NOTIFY,
                                             .notify = {.number = r->request_id,
                                                        .webhook = to->webhook,
                                                        .mail = to->mail,
                                                        .alertmanager = to->alertmanager,
                                                        .cluster = t->post->cluster,
                                                        .alerts = buf_bytes(&out)}});
    } else {
        drop_list(&r->sent);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void step_receiver(struct receivers *rs, const struct rule_set *rules, uint32_t index,
                          struct context *c, struct turn *t)
{
    const struct alert_receiver *to = &rules->receivers[index];
    struct receiver *r = &rs->items[index];
    struct pending_alerts pending = {0};
    struct alert_turn_row row = read_sender_row(t, to->name, &pending.mem);

    if (!bytes_equal(r->name, to->name)) { /* the list of receivers has changed */
        reset_receiver(r);
        r->name = bytes_of(mem_copy(to->name.data, to->name.len), to->name.len);
    }
    if (r->request_id && t->now_us >= r->deadline_us) {
        r->request_id = 0;
        drop_list(&r->sent);
    }
    bool sends = is_sender(c, t, to->name, &row);

    if (!sends || t->now_us >= r->recheck_us) /* the next sender's records are newer */
        drop_list(&r->recorded);
    restore_records(r, rules, t);
    if (!r->request_id && sends) {
        collect_pending(&pending, t, to,
                        to->alertmanager.len && (row.failed || t->now_us >= r->resend_us));
        r->host_alerts_only = facts_is_minority(&c->catalog) && has_host_alert(&pending);
        if (pending.list.count || pending.repeats_n)
            send_notifications(rs, r, to, &pending, t);
    }
    drop_list(&r->seen);
    r->seen = pending.list;
    arena_deinit(&pending.mem);
}

void receivers_step(struct receivers *rs, const struct rule_set *rules, struct context *c,
                    struct turn *t)
{
    size_t dead = members_dead_count(c->catalog.members);

    if (dead < rs->dead &&
        (!rs->returned_us || t->now_us >= rs->returned_us + RECEIVERS_DELAY_GAP)) {
        rs->returned_us = t->now_us;
        rs->delay_until_us = t->now_us + RECEIVERS_DELAY;
    }
    rs->dead = dead;
    for (uint32_t i = 0; i < rules->receivers_n && i < RECEIVERS_MAX; i++)
        step_receiver(rs, rules, i, c, t);
}

/* ---- delivery results ---- */

static void record_outcome(struct turn *t, struct bytes receiver, struct bytes why)
{
    bool failed = why.len > 0;
    struct arena mem = {0};
    struct alert_turn_row row = read_sender_row(t, receiver, &mem);

    if (failed || row.failed) {
        row.turn += failed;
        row.failed = failed ? row.failed + 1 : 0;
        row.at_ms = t->wall_us / KITH_MS;
        row.why = wire_text_sanitize(&mem, why, ALERT_TURN_ROW_WHY_MAX);
        (void)alert_row_put(t, sender_key(receiver, &mem), &alert_turn_row_struct, &row,
                            /* keep_us= */ 0);
    }
    arena_deinit(&mem);
}

void receivers_handle_result(struct receivers *rs, const struct rule_set *rules, struct context *c,
                             struct turn *t, const struct event_notified *e)
{
    struct receiver *r = rs->items;

    while (r < rs->items + RECEIVERS_MAX && r->request_id != e->number)
        r++;
    if (r == rs->items + RECEIVERS_MAX || !e->number)
        return;
    if (e->why.len)
        effect_log(t->out, LOG_WARN_, "cannot notify the receiver " BYTES_FMT ": " BYTES_FMT,
                   BYTES_ARG(r->name), BYTES_ARG(e->why));
    for (uint32_t i = 0; i < r->sent.count && !e->why.len; i++)
        record_delivery(rules, t, r->name, &r->sent.items[i]);
    if (!e->why.len && r->sent.count) {
        drop_list(&r->recorded);
        r->recorded = r->sent;
        r->sent = (struct notification_list){0};
        r->recheck_us = t->now_us + RECEIVERS_RECHECK;
    }
    if (!e->why.len && r->host_alerts_only)
        rs->delay_until_us = t->now_us + RECEIVERS_DELAY;
    record_outcome(t, r->name, e->why);
    r->request_id = 0;
    drop_list(&r->sent);
    c->counts.alerts_sent += !e->why.len;
}
