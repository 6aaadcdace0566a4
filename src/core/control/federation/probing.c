#include "core/control/federation/probing.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "lib/base/mem.h"

#include <string.h>

#define WAYS_MAX (2 * BRIDGE_ROW_GATEWAYS_MAX_ITEMS)
/* Above the numbers of all other checks, which count up from 1 or lie in the range of silence.c. */
#define NUMBERS (UINT64_C(3) << 62)

struct probing_task {
    struct arena mem;
    char bridge[BRIDGE_NAME_MAX + 1];
    uint64_t first;         /* number of the first check */
    struct probe_way *ways; /* Paths tested from this host; in mem, with their strings. */
    const struct probe_way *theirs;
    uint32_t ways_n, answered, theirs_n;
    bool waits;       /* The other side's results are pending. */
    struct ulid node; /* The remote gateway that requested the probe, or zero. */
    uint64_t number;  /* The number of that gateway's request. */
    struct asker who; /* The requesting client, if `node` is zero. */
    kith_time until_us;
};

static void clear(struct probing *p, uint32_t i)
{
    arena_deinit(&p->tasks[i].mem);
    p->tasks[i] = p->tasks[--p->count];
}

void probing_deinit(struct probing *p)
{
    while (p->count)
        clear(p, p->count - 1);
    mem_free(p->tasks);
}

/* ---- probes from this host ---- */

static void knock(struct probing_task *task, const struct context *c, struct turn *t,
                  struct bytes to)
{
    struct effect effect = {.kind = EFFECT_CHECK};
    size_t colon = to.len;
    uint32_t port = 0;

    while (colon > 0 && to.data[colon - 1] != ':')
        colon--;
    for (size_t i = colon; i < to.len; i++)
        port = 10 * port + (uint32_t)(to.data[i] - '0');
    if (!colon || task->ways_n == WAYS_MAX)
        return;
    effect.check = (struct effect_check){.number = task->first + task->ways_n,
                                         .kind = CHECK_KIND_TCP,
                                         .addr = bytes_of(to.data, colon - 1),
                                         .port = (uint16_t)port,
                                         .timeout_ms = (uint32_t)(PROBING_WAIT / KITH_MS)};
    effects_add(t->out, &effect);
    task->ways[task->ways_n++] = (struct probe_way){
        .from = arena_bytes(&task->mem, node_name(&c->catalog, &c->self)), .to = to};
}

/* Probes each remote gateway, and its relay port if this cluster makes calls. Returns NULL if too many probes are
 * running. */
static struct probing_task *begin(struct bridges *b, struct context *c, struct turn *t,
                                  const struct bridge *of)
{
    struct probing *p = &b->probing;
    static const char tcp[] = "tcp://";

    if (p->count == PROBING_MAX)
        return NULL;
    if (!p->tasks)
        p->tasks = mem_alloc(PROBING_MAX * sizeof(*p->tasks));
    struct probing_task *task = &p->tasks[p->count++];

    *task = (struct probing_task){.first = NUMBERS + (p->last += WAYS_MAX),
                                  .until_us = t->now_us + PROBING_TIME};
    memcpy(task->bridge, of->name.data, of->name.len);
    task->ways = arena_array(&task->mem, WAYS_MAX, sizeof(*task->ways));
    for (uint32_t i = 0; i < of->row.gateways_n; i++) {
        struct bytes uri = arena_bytes(&task->mem, of->row.gateways[i]);

        if (!bytes_starts(uri, bytes_str(tcp)))
            continue;
        knock(task, c, t, bytes_of(uri.data + strlen(tcp), uri.len - strlen(tcp)));
        if (relays_calls(&b->relays, c, of->name))
            knock(task, c, t, gateways_relay(uri, &task->mem));
    }
    b->fresh = c->dirty = true;
    return task;
}

bool probing_checked(struct probing *p, const struct event_checked *e)
{
    for (uint32_t i = 0; i < p->count; i++) {
        struct probing_task *task = &p->tasks[i];

        if (e->number < task->first || e->number >= task->first + task->ways_n)
            continue;
        task->ways[e->number - task->first].reached = e->ok;
        task->answered++;
        return true;
    }
    return e->number >= NUMBERS; /* A late result. */
}

/* ---- the other side ---- */

static void ask_there(struct probing_task *task, struct turn *t, const struct bridge_link *k)
{
    struct buf out = {0};

    bridge_probe_encode(&out, &(struct bridge_probe){.number = task->first});
    bridge_link_send(t, k, WIRE_BRIDGE_PROBE, &out);
    buf_deinit(&out);
    task->waits = true;
}

void probing_asked(struct bridges *b, struct context *c, struct turn *t,
                   const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_probe asks;
    struct wire_error err;
    struct bridge of;

    if (!bridge_probe_decode(&asks, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &of, &mem)) {
        struct probing_task *task = begin(b, c, t, &of);

        if (task) {
            task->node = from->node;
            task->number = asks.number;
        }
    }
    arena_deinit(&mem);
}

void probing_told(struct bridges *b, struct turn *t, const struct bridge_link *from,
                  struct bytes payload)
{
    struct probing *p = &b->probing;
    struct bridge_probe_told says;
    struct arena mem = {0};
    struct wire_error err;
    uint32_t i = 0;

    (void)t;
    if (!bridge_probe_told_decode(&says, payload, &mem, &err)) {
        while (i < p->count && !(p->tasks[i].waits && p->tasks[i].first == says.number &&
                                 bytes_equal_str(bytes_str(p->tasks[i].bridge), from->name)))
            i++;
        if (i < p->count) {
            struct probing_task *task = &p->tasks[i];
            struct probe_way *list = arena_array(&task->mem, says.ways_n, sizeof(*list));

            for (uint32_t k = 0; k < says.ways_n; k++) {
                const char *who = arena_printf(&task->mem, "%.63s@%s",
                                               arena_str(&mem, says.ways[k].from), from->name);

                list[k] = (struct probe_way){.from = bytes_str(who),
                                             .to = arena_bytes(&task->mem, says.ways[k].to),
                                             .reached = says.ways[k].reached};
            }
            task->theirs = list;
            task->theirs_n = says.ways_n;
            task->waits = false;
            b->fresh = true;
        }
    }
    arena_deinit(&mem);
}

/* ---- requests and responses ---- */

void probing_ask(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                 const struct incoming *in, bool forwarded)
{
    struct asker who = asker_of(in, forwarded);
    struct arena mem = {0};
    struct probe_bridge asks;
    struct wire_error err;
    struct bridge of;

    if (probe_bridge_decode(&asks, in->payload, &mem, &err)) {
        asker_refuse(t, &who, FAIL_CODE_BAD_REQUEST, err.why);
    } else if (asking_finds(b, store, c, t, in, &who, asks.name, &of, &mem)) {
        struct probing_task *task = begin(b, c, t, &of);
        const struct bridge_link *up = asking_link(b, of.name);

        if (task)
            task->who = who;
        else
            asker_refuse(t, &who, FAIL_CODE_BUSY, "another probe is in progress: try again");
        if (task && up)
            ask_there(task, t, up);
    }
    arena_deinit(&mem);
}

static void tell_person(struct turn *t, struct probing_task *task)
{
    struct probe_way *all = arena_array(&task->mem, task->ways_n + task->theirs_n, sizeof(*all));
    struct buf out = {0};

    if (task->ways_n)
        memcpy(all, task->ways, task->ways_n * sizeof(*all));
    if (task->theirs_n)
        memcpy(all + task->ways_n, task->theirs, task->theirs_n * sizeof(*all));
    bridge_probed_encode(
        &out, &(struct bridge_probed){.ways = all, .ways_n = task->ways_n + task->theirs_n});
    asker_tell(t, &task->who, WIRE_BRIDGE_PROBED, &out);
    buf_deinit(&out);
}

static void tell_there(const struct bridges *b, struct turn *t, const struct probing_task *task)
{
    struct bridge_probe_told says = {
        .number = task->number, .ways = task->ways, .ways_n = task->ways_n};
    struct buf out = {0};
    uint32_t i = 0;

    while (b->links && i < b->links->count && !ulid_equal(&b->links->items[i].node, &task->node))
        i++;
    if (b->links && i < b->links->count) {
        bridge_probe_told_encode(&out, &says);
        bridge_link_send(t, &b->links->items[i], WIRE_BRIDGE_PROBE_TOLD, &out);
    }
    buf_deinit(&out);
}

kith_time probing_settle(struct bridges *b, struct turn *t)
{
    struct probing *p = &b->probing;
    kith_time at_us = KITH_NEVER;

    for (uint32_t i = p->count; i-- > 0;) {
        struct probing_task *task = &p->tasks[i];

        if (t->now_us < task->until_us && (task->answered < task->ways_n || task->waits)) {
            at_us = kith_time_min(at_us, task->until_us);
            continue;
        }
        if (ulid_is_zero(&task->node))
            tell_person(t, task);
        else
            tell_there(b, t, task);
        clear(p, i);
    }
    return at_us;
}
