#include "core/control/placement/version_check.h"

#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/context.h"
#include "core/control/placement/vacancy.h"
#include "core/control/services/progress.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <string.h>

/* While partitioned, or while a member lacks the version table. */
#define TRIAL_AGAIN (10 * KITH_SEC)

void canaries_deinit(struct canaries *all)
{
    mem_free(all->items);
}

static struct trial *find(const struct canaries *all, const struct service *s)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (ulid_equal(&all->items[k].service, &s->id))
            return &all->items[k];
    }
    return NULL;
}

/* No instance is trying the version. Drops the timer if `final`; otherwise only marks it idle, since the slot may be
 * moving. */
static void rest(struct canaries *all, const struct service *s, bool for_good, kith_time now_us)
{
    struct trial *trial = find(all, s);

    if (trial && for_good)
        *trial = all->items[--all->count];
    else if (trial && !trial->gone_us)
        trial->gone_us = now_us;
}

/* Finds or starts the timer of the service's current version. Returns NULL if the table is full. */
static struct trial *need(struct canaries *all, const struct service *s, kith_time now_us)
{
    struct trial *trial = find(all, s);

    if (!trial) {
        if (all->count == CANARIES_MAX)
            return NULL;
        all->items = mem_grow(all->items, all->count + 1, sizeof(*all->items));
        trial = &all->items[all->count++];
        *trial = (struct trial){.service = s->id};
    }
    if (!ulid_equal(&trial->spec, &s->row.spec) ||
        (trial->gone_us && now_us > trial->gone_us + TRIAL_PAUSE))
        *trial = (struct trial){.service = s->id, .spec = s->row.spec, .since_us = now_us};
    trial->gone_us = 0;
    return trial;
}

static void decide(struct context *c, struct turn *t, const struct service *s,
                   struct version_row row)
{
    struct buf key = {0}, value = {0};

    row.why = wire_text_clip(row.why, VERSION_ROW_WHY_MAX);
    row.at_ms = t->wall_us / KITH_MS;
    version_key(&key, &s->id, &s->row.spec);
    version_row_encode(&value, &row);
    (void)context_put(c, t, TABLE_ID_VERSION, buf_bytes(&key), buf_bytes(&value), /* major= */ 0);
    buf_deinit(&key);
    buf_deinit(&value);
}

static void go_back(struct context *c, struct turn *t, const struct service *s,
                    const struct instance *i)
{
    struct arena mem = {0};
    char *why = arena_printf(&mem, "on " BYTES_FMT ": " BYTES_FMT,
                             BYTES_ARG(node_name(&c->catalog, instance_node(i))),
                             BYTES_ARG(instance_says(i, &mem)->reason));
    char *restart = strstr(why, VERSION_CHECK_RESTART_TEXT);

    if (restart)
        *restart = '\0';
    decide(c, t, s,
           (struct version_row){.bad = true,
                                .why = bytes_str(why),
                                .instance = *instance_id(i),
                                .node = *instance_node(i)});
    arena_deinit(&mem);
}

/* Whether as many slots are healthy with this version as with the previous one. */
static bool is_good(const struct service *s, const struct progress *p)
{
    uint32_t before = s->row.served - 1;

    return p->changed && !p->next &&
           p->changed + p->lost >= (before < p->wanted ? before : p->wanted);
}

/* The program or user does not exist, or the instance has exited and will not restart. Waiting cannot help. */
static bool is_impossible(const struct instance *i)
{
    struct arena mem = {0};
    bool ret = instance_says(i, &mem)->impossible || i->done;

    arena_deinit(&mem);
    return ret;
}

/* In a stack the old instance may already be stopped, so a crash loop does not wait for the full rollback timeout. */
static bool is_crash_looping(const struct service_spec *spec, struct trial *trial,
                             const struct instance *i)
{
    struct arena mem = {0};
    uint32_t ends = instance_says(i, &mem)->ends;

    arena_deinit(&mem);
    if (!ulid_equal(&trial->instance, instance_id(i)) || ends < trial->ends) {
        trial->instance = *instance_id(i);
        trial->ends = ends;
    }
    return spec->stack.name.len && ends - trial->ends >= VERSION_CHECK_EXITS;
}

static kith_time rollback_us(const struct service_spec *spec)
{
    return spec->rollback_ms ? spec->rollback_ms * KITH_MS : VERSION_CHECK_ROLLBACK;
}

static kith_time rollback_at(const struct service_spec *spec, struct trial *trial,
                             const struct instance *tries)
{
    if (spec->rollback_ms == UINT32_MAX)
        return KITH_NEVER;
    if (!trial->changed && (is_impossible(tries) || is_crash_looping(spec, trial, tries)))
        return trial->since_us;
    return trial->since_us + rollback_us(spec);
}

/* Whether the version needs a verdict: it has none, it has a predecessor, and the applying host recorded the healthy
 * count. */
static bool is_on_trial(const struct turn *t, const struct service *s)
{
    struct ulid before;

    return s->row.served && !s->decided && version_before(t->state, &s->id, &s->row.spec, &before);
}

/* Whether the process and checks equal those of a good version, or of the first one. A rollback would then fix
 * nothing. */
static bool is_known(const struct turn *t, const struct service *s)
{
    struct ulid first = version_first_alike(t->state, &s->id, &s->row.spec, /* checks= */ true);
    struct arena mem = {0};
    struct version_row says;
    struct ulid before;
    bool is = !ulid_equal(&first, &s->row.spec) &&
              (version_verdict(t->state, &s->id, &first, &says, &mem) ||
               !version_before(t->state, &s->id, &first, &before));

    arena_deinit(&mem);
    return is;
}

/* When the version was applied, on this host's monotonic clock. */
static kith_time applied_at(const struct turn *t, const struct service *s,
                            const struct ulid *version)
{
    return t->now_us - (t->wall_us - version_applied_us(t->state, &s->id, version));
}

static bool is_cut_off(const struct place *place, const struct context *c, const struct turn *t,
                       const struct service *s)
{
    return lost_since(&place->lost, applied_at(t, s, &s->row.spec)) >
           members_alive(c->catalog.members);
}

void version_check_settle(struct place *place, struct context *c, struct turn *t,
                          const struct service *s, kith_time *at_us)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    struct canaries *all = &place->trials;
    struct trial *trial = NULL;
    struct progress p = {0};
    bool on_trial = spec && is_on_trial(t, s);

    if (on_trial)
        progress_look(&c->catalog, s, &p);
    bool good = is_good(s, &p) || (on_trial && is_known(t, s));
    bool cut_off = !good && p.tries && is_cut_off(place, c, t, s);

    if (cut_off) /* the timer restarts after the partition */
        *at_us = kith_time_min(*at_us, t->now_us + TRIAL_AGAIN);
    if (!good && p.tries && !cut_off)
        trial = need(all, s, t->now_us);
    else
        rest(all, s, good || cut_off || p.changed >= p.wanted, t->now_us);
    if (trial && p.changed > trial->changed) {
        trial->changed = p.changed;
        trial->since_us = t->now_us;
    }
    kith_time back_us = trial ? rollback_at(spec, trial, p.tries) : 0;

    if (trial && t->now_us < back_us)
        *at_us = kith_time_min(*at_us, back_us);
    else if ((good || trial) && members_feature(c->catalog.members) < FEATURE_VERSIONS)
        *at_us = kith_time_min(*at_us, t->now_us + TRIAL_AGAIN);
    else if (good)
        decide(c, t, s, (struct version_row){.bad = false});
    else if (trial)
        go_back(c, t, s, p.tries);
}

/* ---- failures seen by the mesh ---- */

/* Whether the process changed within the rollback window, and an earlier version exists. Otherwise the update is not
 * to blame. */
static bool is_new(const struct turn *t, const struct service *s, const struct service_spec *spec)
{
    struct ulid first = version_first_alike(t->state, &s->id, &s->row.spec, /* checks= */ false);
    struct ulid before;

    return spec->rollback_ms != UINT32_MAX &&
           t->wall_us < version_applied_us(t->state, &s->id, &first) + rollback_us(spec) &&
           version_before(t->state, &s->id, &first, &before);
}

/* Whether no healthy instance of the service has been running since `since_ms`. A service that has completed
 * successfully is not down. */
static bool was_down(const struct catalog *c, struct bytes name, int64_t since_ms)
{
    const struct service *s = catalog_find(c, name);
    const struct instance *i;
    struct arena mem = {0};
    bool stayed = !s;

    INSTANCES_FOREACH (i, service_instances(s))
        stayed = stayed || i->succeeded ||
                 (instance_healthy(c, i) && instance_says(i, &mem)->started_ms <= since_ms);
    arena_deinit(&mem);
    return !stayed;
}

static bool was_disturbed(const struct lost *lost, const struct catalog *c, const struct turn *t,
                          const struct service *s, const struct service_spec *spec)
{
    kith_time since_us = applied_at(t, s, &s->row.spec);
    int64_t since_ms = version_applied_us(t->state, &s->id, &s->row.spec) / KITH_MS;
    bool was = lost_since(lost, since_us) || (lost->found_us && lost->found_us > since_us);

    for (uint32_t k = 0; !was && k < spec->needs_n; k++)
        was = was_down(c, spec->needs[k], since_ms);
    for (uint32_t k = 0; !was && k < spec->depends_on_n; k++)
        was = was_down(c, spec->depends_on[k].service, since_ms);
    return was;
}

static void hear(const struct place *place, struct context *c, struct turn *t,
                 const struct mesh_info *info)
{
    const struct service *s = catalog_find(&c->catalog, info->service);
    const struct service_spec *spec = s ? service_spec(&c->catalog, s) : NULL;
    struct arena mem = {0};

    if (!spec || !ulid_equal(&s->row.spec, &info->bad_version) || !is_new(t, s, spec) ||
        was_disturbed(&place->lost, &c->catalog, t, s, spec))
        return;
    const char *why = arena_printf(
        &mem,
        "%u of %u calls to it failed, many more than with the previous version (seen by " BYTES_FMT
        ")",
        (unsigned)info->bad_errors, (unsigned)info->bad_requests,
        BYTES_ARG(node_name(&c->catalog, &c->self)));

    decide(c, t, s, (struct version_row){.bad = true, .why = bytes_str(why)});
    arena_deinit(&mem);
}

void version_check_called(const struct place *place, struct context *c, struct turn *t,
                          const struct mesh_status *status)
{
    if (members_feature(c->catalog.members) < FEATURE_VERSIONS)
        return;
    for (uint32_t i = 0; i < status->services_n; i++) {
        if (!ulid_is_zero(&status->services[i].bad_version))
            hear(place, c, t, &status->services[i]);
    }
}
