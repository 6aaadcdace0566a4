/*
 * The host that accepted a command sends its rows to the other members, in parts of one frame each. A member
 * acknowledges each part with `confirmed`, using the part's number as the correlation id.
 */
#include "core/control/common/confirm.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/state/owners.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <assert.h>
#include <string.h>

#define PART_BYTES       60000u /* A part is closed once its records reach this size. */
#define NAMES_LISTED_MAX 8u
#define MAJORITY_TIMEOUT (10 * KITH_SEC) /* A response that has waited longer may be outdated. */

struct member_acks { /* One member's progress. */
    struct ulid node;
    uint64_t acked_parts; /* Bit mask of the confirmed parts. */
    kith_time sent_us;    /* KITH_NEVER if nothing was sent yet. */
};

/* One command whose response waits for acknowledgements from other hosts. */
struct confirmation {
    uint64_t first_id; /* Correlation id of the first part; the others are consecutive. */
    struct ack ack;
    struct envelope envelope;
    struct principal who;
    uint64_t route;
    enum wire_kind kind;
    struct buf payload; /* The response for the client. */
    struct buf parts[CONFIRM_PARTS_MAX];
    uint32_t parts_n;
    struct member_acks *members;
    uint32_t members_n, members_cap;
    uint64_t store_token; /* The rows are not sent before this store batch is on the local disk. */
    kith_time deadline_us;
    const char *refusal; /* Only for a request that has changed nothing. */
};

static void confirm_free(struct confirmation *conf)
{
    for (uint32_t k = 0; k < conf->parts_n; k++)
        buf_deinit(&conf->parts[k]);
    buf_deinit(&conf->payload);
    mem_free(conf->members);
    mem_free(conf);
}

void pending_confirms_deinit(struct pending_confirms *c)
{
    while (c->count)
        confirm_free(c->items[--c->count]);
}

/* ---- rows ---- */

void confirm_rows_deinit(struct confirm_rows *r)
{
    arena_deinit(&r->mem);
    mem_free(r->records);
    *r = (struct confirm_rows){0};
}

static void add_record(struct confirm_rows *r, struct bytes record)
{
    MEM_RESERVE_ONE(r->records, r->records_n, r->cap);
    r->records[r->records_n++] = arena_bytes(&r->mem, record);
}

void confirm_add_row(struct confirm_rows *r, const struct turn *t, enum table_id table,
                     struct bytes key)
{
    owners_sign(t->state);

    const struct row *row = state_get_any(t->state, table, key);

    if (row)
        add_record(r, row->record);
}

void confirm_add_prefix(struct confirm_rows *r, const struct turn *t, enum table_id table,
                        struct bytes prefix)
{
    for (const struct row *row = state_first_any(t->state, table, prefix); row;
         row = state_next_any(t->state, row, prefix))
        add_record(r, row->record);
}

/* An entry of the set that detects records that were already added. */
struct gathered {
    struct bytes record;
    TREE_ENTRY(gathered) by_record;
};

static int compare_gathered(const struct gathered *a, const struct gathered *b)
{
    return bytes_compare(a->record, b->record);
}

TREE_DEFINE(gathered_tree, gathered, by_record, compare_gathered)

void confirm_add_local_writes(struct confirm_rows *r, const struct turn *t)
{
    const struct bytes *records;
    size_t n = state_list_unpushed(t->state, &records);
    struct gathered *all = arena_array(&r->mem, r->records_n, sizeof(*all));
    struct gathered_tree added = {0};

    for (uint32_t i = 0; i < r->records_n; i++) {
        all[i].record = r->records[i];
        TREE_INSERT(gathered_tree, &added, &all[i]);
    }
    for (size_t i = 0; i < n; i++) {
        struct gathered key = {.record = records[i]};

        if (!TREE_FIND(gathered_tree, &added, &key))
            add_record(r, records[i]);
    }
}

/* Encodes the rows into parts. Returns false if they need more than CONFIRM_PARTS_MAX. */
static bool make_parts(struct confirmation *conf, const struct confirm_rows *rows)
{
    assert(conf->parts_n == 0);
    for (uint32_t at = 0; at < rows->records_n;) {
        struct confirm_request part = {.durable = conf->ack.kind != ACK_KIND_CONVERGED,
                                       .records = rows->records + at};
        size_t bytes = 0;

        if (conf->parts_n == CONFIRM_PARTS_MAX)
            return false;
        while (at < rows->records_n && (!part.records_n || bytes < PART_BYTES))
            bytes += rows->records[at++].len, part.records_n++;
        confirm_request_encode(&conf->parts[conf->parts_n++], &part);
    }
    return true;
}

/* ---- counting confirmations ---- */

static bool has_all_parts(const struct confirmation *conf, const struct member_acks *m)
{
    uint64_t all =
        conf->parts_n == CONFIRM_PARTS_MAX ? UINT64_MAX : (UINT64_C(1) << conf->parts_n) - 1;

    return m->acked_parts == all;
}

static struct member_acks *find_member(struct confirmation *conf, const struct ulid *node)
{
    for (uint32_t k = 0; k < conf->members_n; k++) {
        if (ulid_equal(&conf->members[k].node, node))
            return &conf->members[k];
    }
    return NULL;
}

static struct member_acks *find_or_add_member(struct confirmation *conf, const struct ulid *node)
{
    struct member_acks *m = find_member(conf, node);

    if (m)
        return m;
    MEM_RESERVE_ONE(conf->members, conf->members_n, conf->members_cap);
    assert(conf->members_n < conf->members_cap);
    conf->members[conf->members_n] = (struct member_acks){.node = *node, .sent_us = KITH_NEVER};
    return &conf->members[conf->members_n++];
}

/* Confirmations received and required, both including this host. */
struct ack_count {
    uint32_t received, required;
};

static struct ack_count count_confirmations(const struct context *c, struct confirmation *conf)
{
    struct ack_count t = {.received = 1};
    uint32_t live = 1, live_or_dead = 1;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        if (ulid_equal(&m->id, &c->self) || m->forgotten)
            continue;
        const struct member_acks *acks = find_member(conf, &m->id);
        bool alive = m->state == MEMBER_STATE_ALIVE;

        live += alive;
        live_or_dead += alive || m->state == MEMBER_STATE_DEAD;
        t.received +=
            acks && has_all_parts(conf, acks) && (alive || conf->ack.kind != ACK_KIND_CONVERGED);
    }
    t.required = conf->ack.kind == ACK_KIND_COUNT      ? conf->ack.count
                 : conf->ack.kind == ACK_KIND_MAJORITY ? live_or_dead / 2 + 1
                                                       : live;
    return t;
}

/* Whether every live member has confirmed. For `all` and `converged` a count is not enough, because a member may
 * have died after confirming. */
static bool have_all_live_confirmed(const struct context *c, struct confirmation *conf)
{
    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        if (ulid_equal(&m->id, &c->self) || m->forgotten || m->state != MEMBER_STATE_ALIVE)
            continue;
        const struct member_acks *acks = find_member(conf, &m->id);

        if (!acks || !has_all_parts(conf, acks))
            return false;
    }
    return true;
}

/* Whether a majority of the voters has confirmed. Voters that left the cluster still count, because they may be back
 * behind a partition. */
static bool has_voter_majority(const struct context *c, struct confirmation *conf)
{
    uint32_t acked_voters = voters_can_vote(&c->catalog, &c->self);

    for (uint32_t k = 0; k < conf->members_n; k++)
        acked_voters += has_all_parts(conf, &conf->members[k]) &&
                        voters_can_vote(&c->catalog, &conf->members[k].node);
    struct quorum q = quorum_of(&c->catalog);

    return !q.bootstrapping && acked_voters > q.total / 2;
}

static bool is_confirmed(const struct context *c, struct confirmation *conf)
{
    struct ack_count t = count_confirmations(c, conf);

    if (conf->ack.kind == ACK_KIND_ALL || conf->ack.kind == ACK_KIND_CONVERGED)
        return have_all_live_confirmed(c, conf);
    return t.received >= t.required &&
           (conf->ack.kind != ACK_KIND_MAJORITY || has_voter_majority(c, conf));
}

/* ---- sending ---- */

static void send_parts(struct turn *t, struct confirmation *conf, struct member_acks *m,
                       struct bytes uri)
{
    uint64_t previous_token = effects_wait(t->out, conf->store_token);

    for (uint32_t k = 0; k < conf->parts_n; k++) {
        if (!(m->acked_parts & UINT64_C(1) << k))
            post_send(t->post, t->out, uri, WIRE_CONFIRM_REQUEST, buf_bytes(&conf->parts[k]),
                      conf->first_id + k);
    }
    effects_wait(t->out, previous_token);
    m->sent_us = t->now_us;
}

/* Sends the unconfirmed parts to live members that were not contacted within CONFIRM_RETRY, up to the window size. */
static void send_to_members(struct context *c, struct turn *t, struct confirmation *conf)
{
    uint32_t in_flight = 0;

    for (uint32_t k = 0; k < conf->members_n; k++)
        in_flight += !has_all_parts(conf, &conf->members[k]) &&
                     t->now_us - conf->members[k].sent_us < CONFIRM_RETRY &&
                     conf->members[k].sent_us != KITH_NEVER;
    for (const struct member *m = members_first(c->catalog.members);
         m && in_flight < CONFIRM_WINDOW; m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);

        if (ulid_equal(&m->id, &c->self) || m->forgotten || m->state != MEMBER_STATE_ALIVE ||
            !uri.len)
            continue;
        struct member_acks *acks = find_or_add_member(conf, &m->id);

        if (has_all_parts(conf, acks) ||
            (acks->sent_us != KITH_NEVER && t->now_us - acks->sent_us < CONFIRM_RETRY))
            continue;
        send_parts(t, conf, acks, uri);
        in_flight++;
    }
}

/* ---- completion ---- */

static struct incoming client_request(const struct confirmation *conf)
{
    return (struct incoming){.who = conf->who, .envelope = &conf->envelope, .route = conf->route};
}

static void remove_confirmation(struct pending_confirms *c, uint32_t index)
{
    assert(index < c->count);
    confirm_free(c->items[index]);
    c->items[index] = c->items[--c->count];
}

/* Appends the names of the members that have not confirmed, and returns their number. */
static uint32_t print_missing(const struct context *c, struct confirmation *conf, struct buf *out)
{
    uint32_t missing = 0;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        const struct member_acks *acks = find_member(conf, &m->id);

        if (ulid_equal(&m->id, &c->self) || m->forgotten || m->state == MEMBER_STATE_LEFT ||
            (acks && has_all_parts(conf, acks)))
            continue;
        if (missing++ < NAMES_LISTED_MAX)
            buf_printf(out, "%s" BYTES_FMT "%s", missing > 1 ? ", " : "",
                       BYTES_ARG(node_name(&c->catalog, &m->id)),
                       m->state == MEMBER_STATE_ALIVE ? "" : " (dead)");
    }
    if (missing > NAMES_LISTED_MAX)
        buf_printf(out, " and %u more", missing - NAMES_LISTED_MAX);
    if (!missing)
        buf_str(out, "there are no other hosts");
    return missing;
}

/* `all` does not wait for hosts that are considered dead, but such a host may only be partitioned, and keep running
 * without the change. Lists these hosts in a `done` response. */
static void append_missing_hosts(const struct context *c, struct confirmation *conf)
{
    struct buf missing = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct done response;

    if (print_missing(c, conf, &missing) &&
        !done_decode(&response, buf_bytes(&conf->payload), &mem, &err)) {
        const char *text = arena_printf(
            &mem,
            BYTES_FMT
            ", but not yet on %s: a partitioned host continues without this change until the partition heals",
            BYTES_ARG(response.text), buf_cstr(&missing));

        response.text = wire_text_clip(bytes_str(text), DONE_TEXT_MAX);
        buf_reset(&conf->payload);
        done_encode(&conf->payload, &response);
    }
    buf_deinit(&missing);
    arena_deinit(&mem);
}

static void respond_confirmed(const struct context *c, struct turn *t, struct confirmation *conf)
{
    struct incoming in = client_request(conf);

    if (conf->ack.kind == ACK_KIND_ALL && conf->kind == WIRE_DONE)
        append_missing_hosts(c, conf);
    turn_reply(t, &in, conf->kind, buf_bytes(&conf->payload), conf->store_token);
}

static void respond_timed_out(const struct context *c, struct turn *t, struct confirmation *conf)
{
    struct ack_count acks = count_confirmations(c, conf);
    struct incoming in = client_request(conf);
    struct buf missing = {0};
    struct arena mem = {0};

    print_missing(c, conf, &missing);
    if (conf->refusal)
        turn_fail(t, &in, FAIL_CODE_REJECTED, "%s", conf->refusal);
    else if (conf->ack.kind == ACK_KIND_MAJORITY && acks.received >= acks.required)
        turn_fail(
            t, &in, FAIL_CODE_UNCONFIRMED, "%s",
            quorum_describe(&mem, &c->catalog, "done here, but not on most voters' disks: ", ""));
    else
        turn_fail(
            t, &in, FAIL_CODE_UNCONFIRMED,
            "done here, but only %u of %u have %s in time; missing: %s. They receive it when they come back",
            acks.received, acks.required,
            conf->ack.kind == ACK_KIND_CONVERGED ? "applied it" : "stored it on disk",
            buf_cstr(&missing));
    buf_deinit(&missing);
    arena_deinit(&mem);
}

kith_time confirm_reconcile(struct context *c, struct turn *t)
{
    struct pending_confirms *all = &c->confirms;
    kith_time at_us = KITH_NEVER;

    for (uint32_t k = all->count; k-- > 0;) {
        struct confirmation *conf = all->items[k];

        if (is_confirmed(c, conf)) {
            respond_confirmed(c, t, conf);
            remove_confirmation(all, k);
        } else if (t->now_us >= conf->deadline_us) {
            respond_timed_out(c, t, conf);
            remove_confirmation(all, k);
        } else {
            send_to_members(c, t, conf);
            at_us =
                kith_time_min(at_us, kith_time_min(conf->deadline_us, t->now_us + CONFIRM_RETRY));
        }
    }
    return at_us;
}

/* ---- requests ---- */

#define RESPONSE_MARGIN (500 * KITH_MS)

/* Returns a timeout that leaves time for the list of missing hosts to reach the client. */
static kith_time timeout_of(const struct incoming *in)
{
    uint64_t ms = in->envelope->deadline_ms;

    if (ms == 0 || ms > INT32_MAX)
        return CONFIRM_TIMEOUT;
    kith_time timeout_us = (kith_time)ms * KITH_MS;
    kith_time margin_us = kith_time_min(timeout_us / 2, RESPONSE_MARGIN);

    return timeout_us - (timeout_us / 10 > margin_us ? timeout_us / 10 : margin_us);
}

static struct confirmation *new_confirmation(const struct turn *t, const struct incoming *in,
                                             const struct ack *ack, enum wire_kind kind,
                                             struct bytes payload)
{
    struct confirmation *conf = mem_alloc(sizeof(*conf));

    conf->ack = *ack;
    conf->envelope.correlation = in->envelope->correlation;
    conf->who = (struct principal){.kind = in->who.kind, .id = in->who.id};
    conf->route = in->route;
    conf->kind = kind;
    buf_append(&conf->payload, payload.data, payload.len);
    conf->store_token = state_unstored_token(t->state);
    conf->deadline_us = t->now_us + timeout_of(in);
    return conf;
}

void confirm_respond(struct context *c, struct turn *t, const struct incoming *in,
                     const struct ack *ack, const struct confirm_rows *rows, enum wire_kind kind,
                     struct bytes payload)
{
    struct pending_confirms *all = &c->confirms;

    if (ack->kind == ACK_KIND_LOCAL || in->route == 0) {
        turn_reply(t, in, kind, payload, state_unstored_token(t->state));
        return;
    }
    if (all->count == CONFIRMS_MAX) {
        turn_fail(t, in, FAIL_CODE_UNCONFIRMED,
                  "done here, but too many commands are waiting for confirmation from other hosts");
        return;
    }
    struct confirmation *conf = new_confirmation(t, in, ack, kind, payload);

    if (!make_parts(conf, rows)) {
        turn_fail(t, in, FAIL_CODE_UNCONFIRMED,
                  "done here, but it is too large for other hosts to confirm: apply it in parts");
        confirm_free(conf);
        return;
    }
    conf->first_id = all->last_correlation + 1;
    all->last_correlation += CONFIRM_PARTS_MAX;
    assert(all->count < CONFIRMS_MAX);
    all->items[all->count++] = conf;
    c->dirty = true;
}

void confirm_respond_if_majority(struct context *c, struct turn *t, const struct incoming *in,
                                 enum wire_kind kind, struct bytes payload, const char *refusal)
{
    struct confirm_rows rows = {0};
    uint32_t index = c->confirms.count;

    if (index == CONFIRMS_MAX) {
        turn_fail(t, in, FAIL_CODE_BUSY, "too many commands are waiting for other hosts");
        return;
    }
    confirm_add_prefix(&rows, t, TABLE_ID_VOTERS, (struct bytes){0}); /* Any row serves. */
    confirm_respond(c, t, in, &(struct ack){.kind = ACK_KIND_MAJORITY}, &rows, kind, payload);
    confirm_rows_deinit(&rows);
    if (index == c->confirms.count)
        return;
    struct confirmation *conf = c->confirms.items[index];

    conf->refusal = refusal;
    conf->deadline_us = kith_time_min(conf->deadline_us, t->now_us + MAJORITY_TIMEOUT);
}

void confirm_send_unacked(struct context *c, struct turn *t, const struct confirm_rows *rows)
{
    struct confirmation *conf = mem_alloc(sizeof(*conf));

    conf->ack.kind = ACK_KIND_CONVERGED;
    conf->store_token = state_unstored_token(t->state);
    if (make_parts(conf, rows))
        send_to_members(c, t, conf);
    confirm_free(conf);
}

/* ---- between peers ---- */

void confirm_receive(struct turn *t, const struct incoming *in)
{
    struct confirm_request request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;
    bool good = confirm_request_decode(&request, in->payload, &mem, &err) == 0;

    for (uint32_t k = 0; good && k < request.records_n; k++) {
        int r = state_merge(t->state, request.records[k]);

        good = r == STATE_DONE || r == STATE_OLD || r == STATE_IMMUTABLE;
    }
    if (good) { /* On failure send nothing, so that the sender reports this host as missing. */
        confirmed_encode(&out, &(struct confirmed){0});
        turn_reply(t, in, WIRE_CONFIRMED, buf_bytes(&out),
                   request.durable ? state_unstored_token(t->state) : 0);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

void confirm_received(struct context *c, struct turn *t, const struct incoming *in)
{
    uint64_t number = in->envelope->correlation;

    (void)t;
    for (uint32_t k = 0; k < c->confirms.count; k++) {
        struct confirmation *conf = c->confirms.items[k];

        if (number < conf->first_id || number >= conf->first_id + conf->parts_n)
            continue;
        struct member_acks *m = find_member(conf, &in->who.id);

        if (m)
            m->acked_parts |= UINT64_C(1) << (number - conf->first_id);
        c->dirty = true;
    }
}
