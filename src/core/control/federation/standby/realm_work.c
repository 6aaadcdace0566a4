#include "core/control/federation/standby/realm_work.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_links.h"
#include "lib/base/mem.h"

#include <string.h>

/* ---- replication lag ---- */

/* Records the current local digest. */
static void record_digest(struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return;
    a->recent[a->next].digest = a->digest;
    a->recent[a->next].replaced_us = now_us;
    a->next = (a->next + 1) % AGREEMENT_RECENT;
    a->digest = digest;
}

bool agreement_has(const struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return true;
    for (unsigned i = 0; i < AGREEMENT_RECENT; i++) {
        if (a->recent[i].replaced_us && a->recent[i].digest == digest &&
            now_us < a->recent[i].replaced_us + AGREEMENT_LAG)
            return true;
    }
    return false;
}

bool agreement_update(struct agreement *a, bool agree, bool reported, kith_time since_us,
                      kith_time now_us, kith_time *ret_at_us)
{
    *ret_at_us = KITH_NEVER;
    if (agree)
        a->diverged_us = 0;
    else if (!a->diverged_us)
        a->diverged_us = since_us;
    if (agree == reported)
        return false;
    if (agree || now_us >= a->diverged_us + AGREEMENT_LAG)
        return true;
    *ret_at_us = a->diverged_us + AGREEMENT_LAG;
    return false;
}

/* ---- replication ---- */

static void drop_wants(struct realm_work *w)
{
    mem_free(w->want);
    w->want = NULL;
    w->want_n = 0;
}

void realm_work_deinit(struct realm_work *w)
{
    copies_deinit(&w->copies);
    drop_wants(w);
    mem_free((void *)(uintptr_t)w->name.data);
}

kith_time realm_work_scan_at(const struct realm_work *w)
{
    return w->scanned_us ? w->scanned_us + REALM_WORK_SCAN_GAP +
                               (kith_time)w->copies.count * REALM_WORK_GAP_PER_ROW
                         : 0;
}

bool realm_work_is_follower(const struct realm_work *w, const struct realm_row *r)
{
    return w->received && w->epoch == r->epoch && r->epoch &&
           (r->active ? r->waits && !w->active : w->active && !w->fetching);
}

static void request_difference(struct realm_work *w, struct turn *t, const struct bridge_link *to)
{
    struct bridge_copy_ask msg = {.realm = w->name};
    struct buf out = {0};

    if (w->want_n) {
        msg.want = w->want;
        msg.want_n = w->want_n;
    } else {
        msg.sums = w->copies.part_digests;
        msg.sums_n = COPIES_PARTS;
    }
    bridge_copy_ask_encode(&out, &msg);
    bridge_link_send(t, to, WIRE_BRIDGE_COPY_ASK, &out);
    buf_deinit(&out);
    w->pulled_us = t->now_us;
}

/* Names the service, key or role that a row belongs to, for the audit log. */
static struct outflow_item describe_item(const struct context *c, const struct copy_item *item)
{
    struct outflow_item ret = {.kind = "service", .name = item->key, .bytes = item->value.len};
    struct ulid id;

    if (item->table == TABLE_ID_KEY || item->table == TABLE_ID_ROLE) {
        ret.kind = item->table == TABLE_ID_KEY ? "key" : "role";
    } else if (item->table != TABLE_ID_NAME) {
        memcpy(id.b, item->key.data, sizeof(id.b));
        ret.name = catalog_get(&c->catalog, &id)->row.name;
    }
    return ret;
}

static void send_rows(const struct context *c, struct turn *t, const struct bridge *bridge,
                      const struct bridge_link *to, const struct bridge_copy_told *msg)
{
    struct buf out = {0};

    buf_printf(&out, "realm " BYTES_FMT, BYTES_ARG(msg->realm));
    for (uint32_t i = 0; i < msg->items_n && egress_audit_is_on(c); i++) {
        struct outflow_item item = describe_item(c, &msg->items[i]);

        item.rule = buf_bytes(&out);
        egress_audit_record(c, t, bridge, item);
    }
    buf_reset(&out);
    bridge_copy_told_encode(&out, msg);
    bridge_link_send(t, to, WIRE_BRIDGE_COPY_TOLD, &out);
    buf_deinit(&out);
}

void realm_work_scan(struct realm_work *w, const struct context *c, struct turn *t,
                     const struct realm *realm, const struct bridge *bridge,
                     const struct bridge_link *push)
{
    struct copies before = w->copies;
    struct bridge_copy_told msg = {.realm = realm->name};
    struct arena mem = {0};

    w->copies = (struct copies){0};
    copies_collect(&w->copies, c, t, realm, bridge);
    if (push && w->scanned_us && copies_diff(&before, &w->copies, &msg, &mem))
        send_rows(c, t, bridge, push, &msg);
    if (push && egress_audit_is_due(&w->withheld_audit, c, t, w->copies.withheld_digest) &&
        w->copies.withheld)
        copies_audit_withheld(c, t, realm, bridge);
    copies_deinit(&before);
    arena_deinit(&mem);
    record_digest(&w->agreement, w->copies.digest, t->now_us);
    w->stale = false;
    w->scanned_us = t->now_us;
}

void realm_work_on_request(struct context *c, struct turn *t, const struct bridge_link *from,
                           struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_copy_ask request;
    struct wire_error err;
    struct bridge bridge;
    struct realm realm;

    if (!bridge_copy_ask_decode(&request, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &bridge, &mem) &&
        realm_rows_find(t->state, request.realm, &realm, &mem) &&
        bytes_equal(realm.row.bridge, bridge.name)) {
        struct bridge_copy_told msg = {.realm = realm.name};
        struct copies now = {0}; /* rebuilt, since its rows are valid for one turn only */

        copies_collect(&now, c, t, &realm, &bridge);
        copies_respond(&now, &request, &msg, &mem);
        send_rows(c, t, &bridge, from, &msg);
        copies_deinit(&now);
    }
    arena_deinit(&mem);
}

/* Updates the ids of the rows to fetch. A bucket listing replaces all ids; otherwise the ids of the received rows
 * are removed. */
static void update_wants(struct realm_work *w, const struct bridge_copy_told *msg, uint64_t *want,
                         uint32_t want_n)
{
    if (msg->parts_n) {
        drop_wants(w);
        if (want_n)
            w->want = mem_copy(want, want_n * sizeof(*want));
        w->want_n = want_n;
        return;
    }
    for (uint32_t i = 0; i < msg->items_n; i++) {
        uint64_t id = copied_row_id((enum table_id)msg->items[i].table, msg->items[i].key);
        uint32_t k = 0;

        while (k < w->want_n && w->want[k] != id)
            k++;
        if (k < w->want_n)
            w->want[k] = w->want[--w->want_n];
    }
}

void realm_work_on_rows(struct realm_work *w, struct context *c, struct turn *t,
                        const struct realm *realm, const struct bridge *bridge,
                        const struct bridge_copy_told *msg)
{
    struct arena mem = {0};
    uint64_t *want;

    if (msg->parts_n)
        copies_collect(&w->copies, c, t, realm, bridge);
    uint32_t n = copies_apply(&w->copies, c, t, realm, msg, &want, &mem);

    update_wants(w, msg, want, n);
    if (!msg->items_n && !msg->parts_n) /* the requested rows no longer exist */
        drop_wants(w);
    else
        w->pulled_us = 0;
    w->stale = true;
    arena_deinit(&mem);
}

kith_time realm_work_catch_up(struct realm_work *w, struct turn *t, struct realm *realm,
                              const struct bridge_link *up)
{
    if (w->digest == w->copies.digest) {
        w->differs_since_us = w->pulled_us = 0;
        drop_wants(w);
        if (realm->row.waits)
            effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": this cluster is the active one",
                       BYTES_ARG(realm->name));
        realm->row.waits = false;
        realm->row.as_of_ms = 0;
        return KITH_NEVER;
    }
    if (!w->differs_since_us)
        w->differs_since_us = t->now_us;
    kith_time at_us =
        w->pulled_us ? w->pulled_us + REALM_WORK_RETRY : w->differs_since_us + REALM_WORK_DELAY;

    if (t->now_us < at_us)
        return at_us;
    request_difference(w, t, up);
    return t->now_us + REALM_WORK_RETRY;
}
