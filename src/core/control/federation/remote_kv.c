#include "core/control/federation/remote_kv.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"
#include "core/control/kv/keyops.h"
#include "lib/base/mem.h"

#include <string.h>

#define SILENT       "that cluster does not respond"
#define ANSWER_BYTES (512u << 10) /* A gateway accepts frames of 1 MiB. */

struct reading_task {
    struct asker who;
    uint64_t number;
    char bridge[BRIDGE_NAME_MAX + 1];
    kith_time until_us;
};

void reading_deinit(struct reading *r)
{
    mem_free(r->tasks);
}

/* ---- serving the other side ---- */

static void add(struct turn *t, struct bytes key, struct bridge_read_told *says,
                struct key_info *list, size_t *bytes, struct arena *mem)
{
    struct key_view view = key_view_read(t, key, mem);

    if (!view.there)
        return;
    size_t size = key.len + view.row.value.len + 64;

    says->more = says->keys_n == BRIDGE_READ_TOLD_KEYS_MAX_ITEMS ||
                 (says->keys_n && *bytes + size > ANSWER_BYTES);
    if (says->more)
        return;
    *bytes += size;
    list[says->keys_n++] = key_view_info(&view, /* value= */ true);
    /* Sessions are meaningless in another cluster. */
    list[says->keys_n - 1].session = (struct ulid){{0}};
}

/* Whether the requested key, or any key with that prefix in a tree read, may be exported. */
static bool is_open(const struct bridge *to, const struct bridge_read *asks,
                    const struct residency_row *rules)
{
    if (may_leave_key(asks->key, to, rules))
        return true;
    for (uint32_t i = 0; i < to->row.keys_n && asks->tree; i++) {
        if (bytes_starts(to->row.keys[i], asks->key) && may_leave_key(to->row.keys[i], to, rules))
            return true;
    }
    return false;
}

static bool may_read(const struct context *c, const struct bridge *to, struct bytes key)
{
    return bridge_may(&c->rolebook, to->name, ACCESS_RIGHT_READ, OBJECT_KIND_KEY, key);
}

/* Audits only existing keys, because the other side can request arbitrary names. */
static void tell_customs(const struct context *c, const struct turn *t, const struct bridge *to,
                         const struct residency_row *rules, const struct bridge_read *asks,
                         const struct bridge_read_told *says)
{
    const struct row *row = asks->tree ? state_first(t->state, TABLE_ID_KEY, asks->key)
                                       : state_get(t->state, TABLE_ID_KEY, asks->key);

    for (uint32_t i = 0; i < says->keys_n; i++)
        egress_audit_tell(c, t, to,
                          (struct outflow_item){.kind = "key",
                                                .name = says->keys[i].key,
                                                .rule = bytes_str("export"),
                                                .bytes = says->keys[i].value.len});
    for (uint32_t n = 0; row && n < BRIDGE_READ_TOLD_KEYS_MAX_ITEMS; n++) {
        struct outflow_item item = {.kind = "key", .name = row->key, .held = true};
        bool leaves = may_leave_key(row->key, to, rules);

        item.rule = leaves ? bytes_str(EGRESS_AUDIT_ROLE)
                           : may_leave_copy_rule(bytes_str(""), row->key, to, rules);
        if (!leaves || !may_read(c, to, row->key))
            egress_audit_tell(c, t, to, item);
        row = asks->tree ? state_next(t->state, row, asks->key) : NULL;
    }
}

void reading_asked(const struct context *c, struct turn *t, const struct bridge_link *from,
                   struct bytes payload)
{
    struct arena mem = {0};
    struct residency_row rules;
    struct bridge_read asks;
    struct wire_error err;
    struct buf out = {0};
    struct bridge to;
    size_t bytes = 0;

    if (!bridge_read_decode(&asks, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &to, &mem)) {
        struct key_info *list = arena_array(&mem, BRIDGE_READ_TOLD_KEYS_MAX_ITEMS, sizeof(*list));
        struct bridge_read_told says = {.number = asks.number, .keys = list};

        residency_read(t, &rules, &mem);
        says.refused = !is_open(&to, &asks, &rules) || (!asks.tree && !may_read(c, &to, asks.key));
        if (!says.refused && !asks.tree)
            add(t, asks.key, &says, list, &bytes, &mem);
        const struct row *row =
            says.refused || !asks.tree ? NULL : state_first(t->state, TABLE_ID_KEY, asks.key);

        for (; row && !says.more; row = state_next(t->state, row, asks.key)) {
            if (may_leave_key(row->key, &to, &rules) && may_read(c, &to, row->key))
                add(t, row->key, &says, list, &bytes, &mem);
        }
        if (egress_audit_is_on(c))
            tell_customs(c, t, &to, &rules, &asks, &says);
        bridge_read_told_encode(&out, &says);
        bridge_link_send(t, from, WIRE_BRIDGE_READ_TOLD, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- requests of clients ---- */

static void ask_there(struct bridges *b, struct turn *t, const struct bridge_link *k,
                      const struct read_abroad *asks, const struct asker *who)
{
    struct reading *r = &b->reading;
    struct buf out = {0};

    if (r->count == READING_MAX) {
        asker_refuse(t, who, FAIL_CODE_BUSY,
                     "too many requests to that cluster are in flight: try again");
        return;
    }
    if (!r->tasks)
        r->tasks = mem_alloc(READING_MAX * sizeof(*r->tasks));
    struct reading_task *task = &r->tasks[r->count++];

    *task = (struct reading_task){
        .who = *who, .number = ++r->last, .until_us = t->now_us + READING_TIME};
    memcpy(task->bridge, k->name, sizeof(task->bridge));
    bridge_read_encode(
        &out, &(struct bridge_read){.number = task->number, .key = asks->key, .tree = asks->tree});
    bridge_link_send(t, k, WIRE_BRIDGE_READ, &out);
    buf_deinit(&out);
    b->fresh = true;
}

void reading_ask(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                 const struct incoming *in, bool forwarded)
{
    struct asker who = asker_of(in, forwarded);
    struct arena mem = {0};
    struct read_abroad asks;
    struct wire_error err;
    struct bridge of;

    if (read_abroad_decode(&asks, in->payload, &mem, &err)) {
        asker_refuse(t, &who, FAIL_CODE_BAD_REQUEST, err.why);
    } else if (asking_finds(b, store, c, t, in, &who, asks.name, &of, &mem)) {
        const struct bridge_link *up = asking_link(b, of.name);

        if (up)
            ask_there(b, t, up, &asks, &who);
        else
            asker_refuse(t, &who, FAIL_CODE_NOT_READY, SILENT);
    }
    arena_deinit(&mem);
}

static void answer(struct turn *t, const struct asker *who, const struct bridge_read_told *says)
{
    struct keys_changed changed = {.done = true, .results = says->keys, .results_n = says->keys_n};
    struct buf out = {0};

    if (says->refused) {
        asker_refuse(t, who, FAIL_CODE_NOT_ALLOWED,
                     "that cluster does not let this one read such keys");
    } else if (says->more) {
        asker_refuse(t, who, FAIL_CODE_REJECTED,
                     "the result is too large for one response: request fewer keys");
    } else {
        keys_changed_encode(&out, &changed);
        asker_tell(t, who, WIRE_KEYS_CHANGED, &out);
    }
    buf_deinit(&out);
}

void reading_told(struct bridges *b, struct turn *t, const struct bridge_link *from,
                  struct bytes payload)
{
    struct reading *r = &b->reading;
    struct bridge_read_told says;
    struct arena mem = {0};
    struct wire_error err;
    uint32_t i = 0;

    if (!bridge_read_told_decode(&says, payload, &mem, &err)) {
        while (i < r->count && !(r->tasks[i].number == says.number &&
                                 bytes_equal_str(bytes_str(from->name), r->tasks[i].bridge)))
            i++;
        if (i < r->count) {
            answer(t, &r->tasks[i].who, &says);
            r->tasks[i] = r->tasks[--r->count];
        }
    }
    arena_deinit(&mem);
}

kith_time reading_settle(struct bridges *b, struct turn *t)
{
    struct reading *r = &b->reading;
    kith_time at_us = KITH_NEVER;

    for (uint32_t i = r->count; i-- > 0;) {
        if (t->now_us < r->tasks[i].until_us) {
            at_us = kith_time_min(at_us, r->tasks[i].until_us);
            continue;
        }
        asker_refuse(t, &r->tasks[i].who, FAIL_CODE_NOT_READY, SILENT);
        r->tasks[i] = r->tasks[--r->count];
    }
    return at_us;
}
