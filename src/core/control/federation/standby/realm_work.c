#include "core/control/federation/standby/realm_work.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_links.h"
#include "lib/base/mem.h"

#include <string.h>

/* ---- agreement ---- */

/* Records the current local digest. */
static void agreement_note(struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return;
    a->recent[a->next].digest = a->digest;
    a->recent[a->next].gone_us = now_us;
    a->next = (a->next + 1) % AGREEMENT_RECENT;
    a->digest = digest;
}

bool agreement_has(const struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return true;
    for (unsigned i = 0; i < AGREEMENT_RECENT; i++) {
        if (a->recent[i].gone_us && a->recent[i].digest == digest &&
            now_us < a->recent[i].gone_us + AGREEMENT_LAG)
            return true;
    }
    return false;
}

bool agreement_changes(struct agreement *a, bool agree, bool told, kith_time since_us,
                       kith_time now_us, kith_time *ret_at_us)
{
    *ret_at_us = KITH_NEVER;
    if (agree)
        a->broken_us = 0;
    else if (!a->broken_us)
        a->broken_us = since_us;
    if (agree == told)
        return false;
    if (agree || now_us >= a->broken_us + AGREEMENT_LAG)
        return true;
    *ret_at_us = a->broken_us + AGREEMENT_LAG;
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

kith_time realm_work_look_at(const struct realm_work *w)
{
    return w->made_us
               ? w->made_us + REALM_WORK_GATHER + (kith_time)w->copies.count * REALM_WORK_EACH
               : 0;
}

bool realm_work_takes(const struct realm_work *w, const struct realm_row *r)
{
    return w->heard && w->epoch == r->epoch && r->epoch &&
           (r->active ? r->waits && !w->active : w->active && !w->waits);
}

static void ask(struct realm_work *w, struct turn *t, const struct bridge_link *to)
{
    struct bridge_copy_ask says = {.realm = w->name};
    struct buf out = {0};

    if (w->want_n) {
        says.want = w->want;
        says.want_n = w->want_n;
    } else {
        says.sums = w->copies.sums;
        says.sums_n = COPIES_PARTS;
    }
    bridge_copy_ask_encode(&out, &says);
    bridge_link_send(t, to, WIRE_BRIDGE_COPY_ASK, &out);
    buf_deinit(&out);
    w->asked_us = t->now_us;
}

/* Names the service, key or role that a row belongs to, for the audit log. */
static struct outflow_item thing_of(const struct context *c, const struct copy_item *item)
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

static void tell(const struct context *c, struct turn *t, const struct bridge *with,
                 const struct bridge_link *to, const struct bridge_copy_told *says)
{
    struct buf out = {0};

    buf_printf(&out, "realm " BYTES_FMT, BYTES_ARG(says->realm));
    for (uint32_t i = 0; i < says->items_n && egress_audit_is_on(c); i++) {
        struct outflow_item item = thing_of(c, &says->items[i]);

        item.rule = buf_bytes(&out);
        egress_audit_tell(c, t, with, item);
    }
    buf_reset(&out);
    bridge_copy_told_encode(&out, says);
    bridge_link_send(t, to, WIRE_BRIDGE_COPY_TOLD, &out);
    buf_deinit(&out);
}

void realm_work_look(struct realm_work *w, const struct context *c, struct turn *t,
                     const struct realm *of, const struct bridge *with,
                     const struct bridge_link *push)
{
    struct copies before = w->copies;
    struct bridge_copy_told says = {.realm = of->name};
    struct arena mem = {0};

    w->copies = (struct copies){0};
    copies_make(&w->copies, c, t, of, with);
    if (push && w->made_us && copies_news(&before, &w->copies, &says, &mem))
        tell(c, t, with, push, &says);
    if (push && egress_audit_is_due(&w->held, c, t, w->copies.kept_digest) && w->copies.kept)
        copies_tell_kept(c, t, of, with);
    copies_deinit(&before);
    arena_deinit(&mem);
    agreement_note(&w->agreement, w->copies.digest, t->now_us);
    w->stale = false;
    w->made_us = t->now_us;
}

void realm_work_asked(struct context *c, struct turn *t, const struct bridge_link *from,
                      struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_copy_ask asks;
    struct wire_error err;
    struct bridge with;
    struct realm of;

    if (!bridge_copy_ask_decode(&asks, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &with, &mem) &&
        realm_rows_find(t->state, asks.realm, &of, &mem) && bytes_equal(of.row.bridge, with.name)) {
        struct bridge_copy_told says = {.realm = of.name};
        struct copies now = {0}; /* rebuilt, since its rows are valid for one turn only */

        copies_make(&now, c, t, &of, &with);
        copies_answer(&now, &asks, &says, &mem);
        tell(c, t, &with, from, &says);
        copies_deinit(&now);
    }
    arena_deinit(&mem);
}

/* Updates the list of rows to fetch: a listing of parts replaces it, and received rows leave it. */
static void note_wants(struct realm_work *w, const struct bridge_copy_told *told, uint64_t *want,
                       uint32_t want_n)
{
    if (told->parts_n) {
        drop_wants(w);
        if (want_n)
            w->want = mem_copy(want, want_n * sizeof(*want));
        w->want_n = want_n;
        return;
    }
    for (uint32_t i = 0; i < told->items_n; i++) {
        uint64_t name = copied_name((enum table_id)told->items[i].table, told->items[i].key);
        uint32_t k = 0;

        while (k < w->want_n && w->want[k] != name)
            k++;
        if (k < w->want_n)
            w->want[k] = w->want[--w->want_n];
    }
}

void realm_work_told(struct realm_work *w, struct context *c, struct turn *t,
                     const struct realm *of, const struct bridge *with,
                     const struct bridge_copy_told *says)
{
    struct arena mem = {0};
    uint64_t *want;

    if (says->parts_n)
        copies_make(&w->copies, c, t, of, with);
    uint32_t n = copies_take(&w->copies, c, t, of, says, &want, &mem);

    note_wants(w, says, want, n);
    if (!says->items_n && !says->parts_n) /* the requested rows no longer exist */
        drop_wants(w);
    else
        w->asked_us = 0;
    w->stale = true;
    arena_deinit(&mem);
}

kith_time realm_work_follow(struct realm_work *w, struct turn *t, struct realm *of,
                            const struct bridge_link *up)
{
    if (w->digest == w->copies.digest) {
        w->differs_us = w->asked_us = 0;
        drop_wants(w);
        if (of->row.waits)
            effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": this cluster is the active one",
                       BYTES_ARG(of->name));
        of->row.waits = false;
        of->row.as_of_ms = 0;
        return KITH_NEVER;
    }
    if (!w->differs_us)
        w->differs_us = t->now_us;
    kith_time at_us =
        w->asked_us ? w->asked_us + REALM_WORK_AGAIN : w->differs_us + REALM_WORK_DELAY;

    if (t->now_us < at_us)
        return at_us;
    ask(w, t, up);
    return t->now_us + REALM_WORK_AGAIN;
}
