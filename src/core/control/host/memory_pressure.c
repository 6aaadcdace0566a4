#include "core/control/host/memory_pressure.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/eviction.h"
#include "core/control/host/top_users.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/wire/oom_scores.h"
#include "lib/base/mem.h"
#include "lib/base/rehearsal_names.h"

/* A kill frees memory before it is noticed, so the highest sample of this period names the users. */
#define PEAK_TICKS     5
#define USERS_TICKS    30
#define EVENT_INTERVAL (30 * KITH_SEC)

struct memory_pressure {
    uint64_t order_hash; /* of the last EFFECT_RANK_MEMORY */
    struct top_users users;
    uint64_t instances_bytes; /* their sum without the rest of the host */
    /* Their age. It is not a time, because the shortage can stall this host before the kill. */
    uint64_t users_ticks;
    /* The last kill: */
    kith_time report_until_us, next_event_us;
    struct buf victim, culprits;
    struct ulid culprit; /* the service that used the most; zero: not known */
};

struct memory_pressure *memory_pressure_new(void)
{
    return mem_alloc(sizeof(struct memory_pressure));
}

void memory_pressure_free(struct memory_pressure *m)
{
    top_users_deinit(&m->users);
    buf_deinit(&m->victim);
    buf_deinit(&m->culprits);
    mem_free(m);
}

/* ---- the order ---- */

static bool holds_floating_address(const struct service_spec *spec)
{
    return !spec->container.image.len && spec->argv_n && bytes_equal_str(spec->argv[0], "kith-run");
}

static struct ranked_process rank_instance(const struct context *c, const struct local_instance *i)
{
    uint64_t reserved = i->spec->resources.memory_bytes, limit = i->spec->limits.memory_bytes;
    struct ranked_process p = {
        .instance = i->id, .pid = i->pid, .reserved_bytes = reserved, .has_limit = limit > 0};

    if (i->spec->container.oom_score_adj)
        return p;
    if (rehearsal_name_matches(i->spec->name))
        p.score_beyond = OOM_SCORE_MAX;
    else if ((limit && limit <= reserved) || holds_floating_address(i->spec))
        p.score_beyond = OOM_SCORE_RESERVED;
    else
        p.score_beyond = eviction_has_data(c, i) ? OOM_SCORE_DATA : OOM_SCORE_OTHER;
    p.is_evictable = eviction_is_allowed(c, i);
    p.score_within = reserved ? OOM_SCORE_RESERVED : p.score_beyond;
    return p;
}

uint16_t memory_pressure_first_score(const struct context *c, const struct local_instance *i)
{
    return rank_instance(c, i).score_within;
}

void memory_pressure_tick(const struct local_instances *locals, struct context *c, struct turn *t)
{
    struct ranked_process *all = NULL;
    size_t count = 0, capacity = 0;
    struct local_instance *i;
    uint64_t hash = 0;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (!i->pid || !i->spec)
            continue;
        struct ranked_process p = rank_instance(c, i);
        const uint64_t words[] = {hash, p.pid, p.reserved_bytes, p.score_beyond, p.is_evictable};

        hash = hash64(bytes_of(words, sizeof(words)));
        MEM_RESERVE_ONE(all, count, capacity);
        all[count++] = p;
    }
    if (hash != c->memory_pressure->order_hash)
        effects_add(t->out, &(struct effect){.kind = EFFECT_RANK_MEMORY,
                                             .rank_memory = {all, (uint32_t)count}});
    c->memory_pressure->order_hash = hash;
    c->memory_pressure->users_ticks++;
    mem_free(all);
}

/* ---- reports ---- */

static void record_users(struct memory_pressure *m, const struct local_instances *locals,
                         const struct event_pressure *e)
{
    struct top_users users = {0};

    top_users_add(&users, "", bytes_str("the rest of the host"), e->other_bytes);
    for (uint32_t k = 0; k < e->usages_n; k++) {
        const struct local_instance *i = local_instance_find(locals, &e->usages[k].instance);

        if (i && i->spec)
            top_users_add(&users, "", i->spec->name, e->usages[k].memory_bytes);
    }
    uint64_t instances_bytes = users.total_bytes - e->other_bytes;
    bool is_below_peak = users.total_bytes < m->users.total_bytes && m->users_ticks < PEAK_TICKS;
    /* A killed process no longer counts for its instance while the kernel is still freeing its memory. */
    bool is_distorted =
        e->host_oom && instances_bytes < m->instances_bytes && m->users_ticks < USERS_TICKS;

    if (is_below_peak || is_distorted) {
        top_users_deinit(&users);
        return;
    }
    top_users_deinit(&m->users);
    m->users = users;
    m->instances_bytes = instances_bytes;
    m->users_ticks = 0;
}

void memory_pressure_on_event(const struct local_instances *locals, struct context *c,
                              struct turn *t, const struct event_pressure *e)
{
    if (e->usages_n)
        record_users(c->memory_pressure, locals, e);
    if (e->host_oom)
        memory_pressure_on_kill(
            c, t, e->oom_victims_n ? local_instance_find(locals, e->oom_victims) : NULL);
}

void memory_pressure_on_kill(struct context *c, struct turn *t, const struct local_instance *victim)
{
    struct memory_pressure *m = c->memory_pressure;
    bool is_repeated = t->now_us < m->next_event_us;
    struct buf text = {0};

    if (!victim && is_repeated) /* the exit of a process without a cgroup has said more */
        return;
    m->report_until_us = t->now_us + MEMORY_PRESSURE_REPORT_TIME;
    m->culprit = victim ? victim->service : (struct ulid){0};
    buf_reset(&m->victim);
    if (victim && victim->spec)
        buf_printf(&m->victim, " of " BYTES_FMT, BYTES_ARG(victim->spec->name));
    buf_reset(&m->culprits);
    memory_pressure_print_users(&m->culprits, c);
    for (size_t k = m->culprits.len ? m->users.count : 0; k-- > 0;) {
        const struct service *s = catalog_find(&c->catalog, bytes_str(m->users.items[k].name));

        if (s)
            m->culprit = s->id;
    }
    memory_pressure_print_kill(&text, c, t->now_us);
    if (text.len && !is_repeated) {
        m->next_event_us = t->now_us + EVENT_INTERVAL;
        journal_add(t->journal, t->wall_us / KITH_MS, "out-of-memory",
                    node_name(&c->catalog, &c->self), "%s", buf_cstr(&text));
        effect_log(t->out, LOG_WARN_, "this host ran out of memory: %s", buf_cstr(&text));
    }
    buf_deinit(&text);
}

void memory_pressure_print_users(struct buf *out, const struct context *c)
{
    if (c->memory_pressure->users_ticks < USERS_TICKS)
        top_users_print(out, &c->memory_pressure->users);
}

void memory_pressure_print_kill(struct buf *out, const struct context *c, kith_time now_us)
{
    struct memory_pressure *m = c->memory_pressure;
    const struct service *s = catalog_get(&c->catalog, &m->culprit);

    if (now_us < m->report_until_us &&
        (ulid_is_zero(&m->culprit) || (s && service_exists(&c->catalog, s))))
        buf_printf(out, "a process%s was killed%s", buf_cstr(&m->victim), buf_cstr(&m->culprits));
}
