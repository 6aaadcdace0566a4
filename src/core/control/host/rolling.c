#include "core/control/host/rolling.h"
#include "core/control/stacks/start_order.h"

#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/checking.h"
#include "core/control/host/host_order.h"
#include "core/control/host/local.h"
#include "core/control/host/rebind.h"
#include "core/control/placement/hold.h"
#include "core/control/services/progress.h"
#include "lib/base/plant.h"

/* Applies a new specification to the running process. A changed check must pass here before other instances adopt
 * it. */
static void take_spec(struct context *c, struct turn *t, struct local *i, bool other_check)
{
    uint64_t stamp = i->restart_stamp;

    (void)local_take_spec(c, t, i);
    i->restart_stamp = stamp;
    checking_renew(i, other_check, t->now_us);
    local_write(c, t, i);
}

/* Returns how many slots without a host are no longer waited for. After ROLLING_TIMEOUT it is assumed that no host
 * can take them. */
static uint32_t without_host(const struct turn *t, struct behind *b, const struct progress *p,
                             kith_time *at_us)
{
    if (!p->lost) {
        b->lost_us = 0;
        return 0;
    }
    if (!b->lost_us)
        b->lost_us = t->now_us;
    if (t->now_us >= b->lost_us + ROLLING_TIMEOUT)
        return p->lost;
    *at_us = kith_time_min(*at_us, b->lost_us + ROLLING_TIMEOUT);
    return 0;
}

/* Whether as many slots are healthy as before the rollout. */
static bool all_are_back(const struct turn *t, const struct service *s, struct behind *b,
                         const struct progress *p, kith_time *at_us)
{
    uint32_t before = s->row.served ? s->row.served - 1 : 0;

    if (before > b->most)
        b->most = before;
    if (p->well > b->most)
        b->most = p->well;
    before = b->most < p->wanted ? b->most : p->wanted;
    return p->well + without_host(t, b, p, at_us) >= before;
}

/* Whether no instance is unhealthy, or the unhealthy ones have had ROLLING_TIMEOUT to recover. */
static bool is_calm(const struct turn *t, struct behind *b, const struct progress *p,
                    kith_time *at_us)
{
    if (!p->sick) {
        b->sick_us = 0;
        return true;
    }
    if (!b->sick_us)
        b->sick_us = t->now_us;
    if (t->now_us >= b->sick_us + ROLLING_TIMEOUT)
        return true;
    *at_us = kith_time_min(*at_us, b->sick_us + ROLLING_TIMEOUT);
    return false;
}

static bool needs_are_there(const struct context *c, const struct turn *t, const struct service *s,
                            kith_time *at_us)
{
    struct arena mem = {0};
    const struct bytes *names;
    uint32_t missing =
        host_order_waits(c, service_spec(&c->catalog, s), t->now_us, &mem, &names, at_us);

    arena_deinit(&mem);
    return missing == 0 && (!start_order_unmet(&c->catalog, service_spec(&c->catalog, s)) ||
                            start_order_has_begun(s, &s->row.spec, /* self= */ NULL));
}

/* Whether the new version added this stateful slot. The previous version would initialise its data for a group of
 * the wrong size. */
static bool is_added(const struct context *c, const struct turn *t, const struct service *s,
                     const struct local *i, const struct ulid *before)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    uint32_t number = slot_number(&i->slot);
    struct arena mem = {0};

    if (!spec || spec->data != DATA_KIND_STATE || number >= spec->count)
        return false;
    const struct service_spec *former = version_spec(t->state, &s->id, before, &mem);
    bool added = former && number >= former->count;

    arena_deinit(&mem);
    return added;
}

/* Whether the instance replaces one of the previous version that still serves. */
static bool has_predecessor(const struct catalog *c, const struct service *s, const struct local *i)
{
    const struct instance *first = slot_first(c, s, &i->slot);

    return first && first->renews;
}

bool rolling_proven(const struct context *c, const struct turn *t, const struct local *i,
                    struct ulid *ret)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct progress p;

    if (!s || s->decided || !s->row.served || i->started_ms ||
        !version_before(t->state, &s->id, &s->row.spec, ret) || is_added(c, t, s, i, ret) ||
        has_predecessor(&c->catalog, s, i))
        return false;
    progress_look(&c->catalog, s, &p);
    return p.tries && !p.changed && !ulid_equal(instance_id(p.tries), &i->id);
}

static uint32_t parallelism(const struct context *c, const struct service *s)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);

    return spec && spec->parallelism ? spec->parallelism : 1;
}

/* Slots that are unhealthy count as being replaced. The last healthy one stops only when a replacement is healthy. */
static bool is_in_batch(const struct context *c, const struct service *s, const struct local *i,
                        const struct progress *p, bool starts_first)
{
    uint32_t most = parallelism(c, s), down = p->wanted > p->well ? p->wanted - p->well : 0;
    uint32_t rank = most > 1 ? progress_rank(&c->catalog, s, &i->id) : PROGRESS_NO_RANK;

    return rank != PROGRESS_NO_RANK && rank + down < most &&
           (starts_first || p->changed || rank + 1 < p->well);
}

/* Whether this is the only healthy instance of several, and no instance has been healthy with the new version. */
static bool is_last_one(const struct context *c, const struct service *s, const struct local *i)
{
    struct progress p;

    if (i->state != INSTANCE_STATE_RUNNING || ulid_equal(&i->spec_id, &s->row.spec))
        return false;
    progress_look(&c->catalog, s, &p);
    return progress_hangs_on_one(&p) && ulid_equal(instance_id(p.next), &i->id);
}

/* For an instance whose replacement fits on no host. The rest of its batch may be stopping for the same reason, so
 * the last healthy instance must wait. */
static bool ends_the_batch(const struct context *c, const struct service *s, const struct local *i)
{
    struct progress p;

    progress_look(&c->catalog, s, &p);
    return p.wanted > 1 && !p.changed && progress_rank(&c->catalog, s, &i->id) + 1 == p.well;
}

static bool its_turn(const struct context *c, const struct turn *t, const struct service *s,
                     struct local *i, bool starts_first, kith_time *at_us)
{
    struct progress p;

    if (PLANTED(PLANT_ALL_CHANGE) || (i->state != INSTANCE_STATE_RUNNING && !i->proven))
        return true;
    progress_look(&c->catalog, s, &p);
    if (i->state != INSTANCE_STATE_RUNNING)
        return p.changed > 0;
    /* Also updates the peak of healthy slots. */
    bool back = all_are_back(t, s, &i->behind, &p, at_us);

    bool next = back && p.next && ulid_equal(instance_id(p.next), &i->id) &&
                is_calm(t, &i->behind, &p, at_us);

    return (next || is_in_batch(c, s, i, &p, starts_first)) && needs_are_there(c, t, s, at_us);
}

/* How an instance differs from its desired state. */
enum difference {
    DIFFERS_NOT,
    DIFFERS_SOON, /* a change that has not settled yet */
    DIFFERS_VALUES,
    /* Only the check has changed. That needs no restart, but a wrong check would fail on all instances together. */
    DIFFERS_CHECK,
    DIFFERS,
};

/* Compares the specifications, and immediately applies a change that needs no rollout. */
static enum difference follow_spec(struct context *c, struct turn *t, struct local *i,
                                   const struct service *s)
{
    const struct service_spec *spec;

    if (ulid_equal(&i->spec_id, &s->row.spec)) /* fast path: decoding a specification is slow */
        return DIFFERS_NOT;
    spec = service_spec(&c->catalog, s);
    if (!spec || !spec_same_process(i->spec, spec))
        return DIFFERS;
    if (i->state == INSTANCE_STATE_RUNNING &&
        (spec->check.kind != CHECK_KIND_NONE || spec->liveness) && !spec_same_check(i->spec, spec))
        return DIFFERS_CHECK;
    take_spec(c, t, i, /* other_check= */ false);
    return DIFFERS_NOT;
}

/* Whether a restart of this specific process was requested. */
static bool is_asked(const struct context *c, const struct local *i)
{
    const struct placement *p = local_named(c, i);

    return p && p->row.again_ms && p->row.again_ms == i->started_ms;
}

static enum difference difference(struct context *c, struct turn *t, struct local *i,
                                  const struct service *s, const char **ret_why, kith_time *at_us)
{
    bool values, moved;
    enum difference spec = follow_spec(c, t, i, s);

    *ret_why = "restarts with a new specification";
    if (spec != DIFFERS_NOT)
        return spec;
    if (i->restart_stamp != s->row.restart_stamp || is_asked(c, i)) {
        *ret_why = "restarts by a command";
        return DIFFERS;
    }
    values = i->spec->on_change != ON_CHANGE_IGNORE &&
             i->values_hash != values_hash(&c->catalog, i->spec);
    if (values && values_settled(&c->catalog, i->spec, t->now_us, at_us)) {
        *ret_why = "restarts with new endpoints";
        return DIFFERS_VALUES;
    }
    moved = i->spec->on_change == ON_CHANGE_RESTART && i->rebind == REBIND_BEHIND;
    if (moved && rebind_is_behind(c, t, i, at_us)) {
        *ret_why = "restarts at the new address of its host";
        return DIFFERS;
    }
    return values || moved ? DIFFERS_SOON : DIFFERS_NOT;
}

/* The number of healthy slots must be recorded before the first instance restarts. */
static void look_around(const struct context *c, const struct service *s, struct behind *b)
{
    uint32_t well = progress_healthy(&c->catalog, s);

    if (well > b->most)
        b->most = well;
}

/* An instance without ports on the host's network may listen on a port that Kith does not know, or be a singleton. */
static bool takes_any_port(const struct service_spec *spec, enum update_order order)
{
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (spec->ports[k].port)
            return false;
    }
    return spec->ports_n || spec->network.mode == NETWORK_MODE_PRIVATE ||
           order == UPDATE_ORDER_START_FIRST;
}

/* Whether dependents were started with the service's endpoints. A restart in place keeps the address, while a
 * replacement would make them all restart. */
static bool is_known_by_address(const struct catalog *c, const struct service *s)
{
    struct service *user;

    SERVICES_FOREACH(user, c)
    {
        if (user != s && service_needs(c, user, s) && service_active(c, user) &&
            spec_uses(service_spec(c, user), "endpoint"))
            return true;
    }
    return false;
}

/* Whether a writable mount needs a single writer: two database servers in separate namespaces do not see each
 * other's lock. Replicas that share a named volume are designed for sharing, but each may expect exclusive use of a
 * host path. */
static bool writes_alone(const struct service_spec *spec, bool several)
{
    const struct container_spec *box = &spec->container;

    for (uint32_t k = 0; k < box->mounts_n; k++) {
        const struct mount_spec *m = &box->mounts[k];

        if (!m->read_only && (m->kind == MOUNT_KIND_HOST || m->kind == MOUNT_KIND_DEVICE ||
                              (m->kind == MOUNT_KIND_VOLUME && !several)))
            return true;
    }
    for (uint32_t k = 0; k < box->volumes_n; k++) {
        if (!box->volumes[k].read_only)
            return true;
    }
    return false;
}

/* With several replicas, the others serve during a restart. An instance that uses ${slot} may treat it as a unique
 * identity. */
static bool may_start_first(const struct context *c, const struct service *s, const struct local *i,
                            const struct service_spec *next)
{
    bool several = service_wanted(&c->catalog, s) > 1;
    bool shares = several && (i->spec->count > 1 || i->spec->scale.max > 1);

    if (next->order != UPDATE_ORDER_DEFAULT)
        return next->order == UPDATE_ORDER_START_FIRST;
    if (several && (ulid_equal(&i->spec_id, &s->row.spec) || spec_uses(next, "slot")))
        return false;
    return !writes_alone(i->spec, shares) && !writes_alone(next, shares);
}

/* Whether two instances of the slot can briefly run side by side. */
static bool may_overlap(const struct context *c, const struct service *s, const struct local *i)
{
    const struct service_spec *next = service_spec(&c->catalog, s);

    return i->state == INSTANCE_STATE_RUNNING && !i->former && !service_every_host(s) &&
           takes_any_port(i->spec, next->order) && takes_any_port(next, next->order) &&
           may_start_first(c, s, i, next) && !next->apart && !hold_counts(i->spec) &&
           !hold_counts(next) && i->spec->partition == PARTITION_AVAILABLE &&
           next->partition == PARTITION_AVAILABLE && !is_known_by_address(&c->catalog, s);
}

/* Whether there is still time for a replacement to be placed. */
static bool renews_in_time(const struct turn *t, const struct local *i, kith_time *at_us)
{
    kith_time until_us = i->renews_us + ROLLING_ROOM;

    if (t->now_us < until_us)
        *at_us = kith_time_min(*at_us, until_us);
    return t->now_us < until_us;
}

bool rolling_has_news(const struct context *c, const struct service *s, const struct local *i)
{
    return !ulid_equal(&i->spec_id, &s->row.spec) || i->restart_stamp != s->row.restart_stamp ||
           is_asked(c, i);
}

enum rolling rolling_turn(struct context *c, struct turn *t, struct local *i, const char **ret_why,
                          kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (!s || !service_has_spec(s))
        return ROLLING_CURRENT;
    if (rebind_is_lost(i)) {
        *ret_why = "restarts at the new address of its host, which no longer has the previous one";
        return ROLLING_RESTART;
    }
    enum difference differs = difference(c, t, i, s, ret_why, at_us);

    if (is_asked(c, i)) /* a restart of one instance does not wait for its turn */
        return ROLLING_RESTART;

    switch (differs) {
    case DIFFERS_NOT:
        i->behind = (struct behind){0};
        return ROLLING_CURRENT;
    case DIFFERS_SOON:
        look_around(c, s, &i->behind);
        return ROLLING_CURRENT;
    case DIFFERS_VALUES:
        if (i->spec->on_change == ON_CHANGE_SIGNAL)
            return ROLLING_SIGNAL;
        break;
    case DIFFERS_CHECK:
        if (!its_turn(c, t, s, i, /* starts_first= */ false, at_us) || is_last_one(c, s, i))
            return ROLLING_WAITS;
        take_spec(c, t, i, /* other_check= */ true);
        return ROLLING_CURRENT;
    case DIFFERS:
        break;
    }
    bool starts_first = !i->renews && differs == DIFFERS && may_overlap(c, s, i);

    if (i->renews ? renews_in_time(t, i, at_us) : !its_turn(c, t, s, i, starts_first, at_us))
        return ROLLING_WAITS;
    if (starts_first)
        return ROLLING_RENEW;
    return is_last_one(c, s, i) || (i->renews && ends_the_batch(c, s, i)) ? ROLLING_WAITS
                                                                          : ROLLING_RESTART;
}

bool rolling_is_current(struct context *c, struct turn *t, struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    kith_time at_us = KITH_NEVER;
    const char *why;

    return !s || !service_has_spec(s) || difference(c, t, i, s, &why, &at_us) == DIFFERS_NOT;
}

/* Whether another instance of the service became unhealthy after this one left the lookups. */
static bool is_missed(const struct context *c, const struct turn *t, const struct service *s,
                      struct local *i)
{
    struct progress p;
    kith_time at_us = KITH_NEVER;

    if (rebind_is_lost(i) || is_asked(c, i))
        return false;
    progress_look(&c->catalog, s, &p);
    if (!p.well && p.wanted > 1 && !ulid_equal(&i->spec_id, &s->row.spec))
        return true;
    p.well++; /* count this instance */
    /* Otherwise the others are just part of the same batch. */
    return !all_are_back(t, s, &i->behind, &p, &at_us) && p.well + parallelism(c, s) <= p.wanted;
}

const char *rolling_is_off(struct context *c, struct turn *t, struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (rolling_is_current(c, t, i))
        return "the restart is no longer needed";
    return is_missed(c, t, s, i) ? "another instance became unhealthy, and restarts first" : NULL;
}
