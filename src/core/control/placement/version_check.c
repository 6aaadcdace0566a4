#include "core/control/placement/version_check.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/transition.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/context.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/slot_eval.h"
#include "core/control/services/check_timing.h"
#include "core/control/services/progress.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

/* While partitioned, or while a member lacks the version table. */
#define RECHECK_INTERVAL (10 * KITH_SEC)

void rollback_timers_deinit(struct rollback_timers *timers)
{
    mem_free(timers->items);
}

static struct rollback_timer *find_timer(const struct rollback_timers *timers,
                                         const struct service *s)
{
    for (uint32_t k = 0; k < timers->count; k++) {
        if (ulid_equal(&timers->items[k].service, &s->id))
            return &timers->items[k];
    }
    return NULL;
}

/* No instance is trying the version. Drops the timer if `final`; otherwise only marks it idle, since the slot may be
 * moving. */
static void suspend_timer(struct rollback_timers *timers, const struct service *s, bool final,
                          kith_time now_us)
{
    struct rollback_timer *timer = find_timer(timers, s);

    if (timer && final)
        *timer = timers->items[--timers->count];
    else if (timer && !timer->idle_since_us)
        timer->idle_since_us = now_us;
}

/* Finds or starts the timer of the service's current version. Returns NULL if the table is full. */
static struct rollback_timer *ensure_timer(struct rollback_timers *timers, const struct service *s,
                                           kith_time now_us)
{
    struct rollback_timer *timer = find_timer(timers, s);

    if (!timer) {
        if (timers->count == ROLLBACK_TIMERS_MAX)
            return NULL;
        timers->items = mem_grow(timers->items, timers->count + 1, sizeof(*timers->items));
        timer = &timers->items[timers->count++];
        *timer = (struct rollback_timer){.service = s->id};
    }
    if (!ulid_equal(&timer->spec, &s->row.spec) ||
        (timer->idle_since_us && now_us > timer->idle_since_us + ROLLBACK_IDLE_RESET))
        *timer = (struct rollback_timer){.service = s->id, .spec = s->row.spec, .since_us = now_us};
    timer->idle_since_us = 0;
    return timer;
}

bool version_check_put_verdict(struct context *c, struct turn *t, const struct service *s,
                               struct version_row row)
{
    struct buf key = {0}, value = {0};

    row.why = wire_text_clip(row.why, VERSION_ROW_WHY_MAX);
    row.at_ms = t->wall_us / KITH_MS;
    version_append_key(&key, &s->id, &s->row.spec);
    version_row_encode(&value, &row);
    int error =
        context_put(c, t, TABLE_ID_VERSION, buf_bytes(&key), buf_bytes(&value), /* major= */ 0);

    buf_deinit(&key);
    buf_deinit(&value);
    return !error;
}

void version_check_roll_back(struct context *c, struct turn *t, const struct service *s,
                             const struct instance *i)
{
    struct arena mem = {0};
    const char *why = assessment_describe_instance(&c->catalog, i, &mem);

    (void)version_check_put_verdict(c, t, s,
                                    (struct version_row){.bad = true,
                                                         .why = bytes_str(why),
                                                         .instance = *instance_id(i),
                                                         .node = *instance_node(i)});
    arena_deinit(&mem);
}

/* Whether as many slots are healthy with this version as with the previous one. */
static bool is_good(const struct service *s, const struct progress *p)
{
    /* `healthy_baseline` is 1 + the number of slots that were healthy when the version was applied. */
    uint32_t before = s->row.healthy_baseline - 1;

    return p->updated_count && !p->next_to_update &&
           p->updated_count + p->lost_count >=
               (before < p->desired_count ? before : p->desired_count);
}

/* In a stack the old instance may already be stopped, so a crash loop does not wait for the full rollback timeout. */
static bool is_hopeless(const struct catalog *c, const struct service_spec *spec,
                        const struct instance *i)
{
    enum blocker blocker = assessment_of_instance(c, i);

    return i->done || blocker == BLOCKER_START_ERROR ||
           (spec->stack.name.len && (blocker == BLOCKER_CRASH_LOOP || blocker == BLOCKER_EXITED));
}

kith_time version_check_timeout_us(const struct service_spec *spec)
{
    return spec->rollback_ms && spec->rollback_ms != UINT32_MAX ? spec->rollback_ms * KITH_MS
                                                                : ROLLBACK_DEFAULT_TIMEOUT;
}

static kith_time rollback_deadline_us(const struct catalog *c, const struct service_spec *spec,
                                      const struct rollback_timer *timer,
                                      const struct instance *candidate)
{
    if (spec->rollback_ms == UINT32_MAX)
        return KITH_NEVER;
    if (!timer->max_healthy && is_hopeless(c, spec, candidate))
        return timer->since_us;
    return timer->since_us + check_timing_delay_us(spec, /* uptime_us= */ 0) +
           version_check_timeout_us(spec);
}

/* Whether the process and checks equal those of a good version, or of the first one. A rollback would then fix
 * nothing, unless the version also changes the data. */
static bool is_known_good(const struct turn *t, const struct service *s)
{
    struct ulid first =
        version_oldest_equivalent(t->state, &s->id, &s->row.spec, /* checks= */ true);
    struct arena mem = {0};
    struct version_row verdict;
    struct ulid before;
    bool known = !ulid_equal(&first, &s->row.spec) &&
                 !data_upgrade_of(t->state, &s->id, &s->row.spec) &&
                 (version_read_verdict(t->state, &s->id, &first, &verdict, &mem) ||
                  !version_find_previous(t->state, &s->id, &first, &before));

    arena_deinit(&mem);
    return known;
}

/* When the version was applied, on this host's monotonic clock. */
static kith_time applied_at(const struct turn *t, const struct service *s,
                            const struct ulid *version)
{
    return t->now_us - (t->wall_us - version_applied_us(t->state, &s->id, version));
}

static bool is_in_minority(const struct scheduler *scheduler, const struct context *c,
                           const struct turn *t, const struct service *s)
{
    return lost_hosts_count_since(&scheduler->lost_hosts, applied_at(t, s, &s->row.spec)) >
           members_alive_count(c->catalog.members);
}

void version_check_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                             const struct service *s, kith_time *at_us)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);
    struct rollback_timers *timers = &scheduler->rollback_timers;
    struct rollback_timer *timer = NULL;
    struct progress p = {0};
    bool undecided = spec && assessment_awaits_verdict(t->state, s);

    if (undecided)
        progress_compute(&c->catalog, s, &p);
    bool good = is_good(s, &p) || (undecided && !service_is_held(s) && is_known_good(t, s));
    bool is_excused =
        !good && p.unhealthy_new &&
        (is_in_minority(scheduler, c, t, s) || data_upgrade_is_running(&c->catalog, s));

    if (is_excused) /* the timer restarts afterwards */
        *at_us = kith_time_min(*at_us, t->now_us + RECHECK_INTERVAL);
    if (!good && p.unhealthy_new && !is_excused)
        timer = ensure_timer(timers, s, t->now_us);
    else
        suspend_timer(timers, s, good || is_excused || p.updated_count >= p.desired_count,
                      t->now_us);
    if (timer && p.updated_count > timer->max_healthy) {
        timer->max_healthy = p.updated_count;
        timer->since_us = t->now_us;
    }
    kith_time deadline_us =
        timer ? rollback_deadline_us(&c->catalog, spec, timer, p.unhealthy_new) : 0;

    if (timer && t->now_us < deadline_us)
        *at_us = kith_time_min(*at_us, deadline_us);
    else if ((good || timer) && members_feature_level(c->catalog.members) < FEATURE_VERSIONS)
        *at_us = kith_time_min(*at_us, t->now_us + RECHECK_INTERVAL);
    else if (good)
        (void)version_check_put_verdict(c, t, s, (struct version_row){.bad = false});
    else if (timer)
        version_check_roll_back(c, t, s, p.unhealthy_new);
}

bool version_check_reject(struct context *c, struct turn *t, const struct service *s,
                          const char *why)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);

    if (!spec || spec->rollback_ms == UINT32_MAX || !assessment_awaits_verdict(t->state, s))
        return false;
    (void)version_check_put_verdict(c, t, s,
                                    (struct version_row){.bad = true, .why = bytes_str(why)});
    return true;
}

/* ---- failures seen by the mesh ---- */

/* Whether the process changed within the rollback window, and an earlier version exists. Otherwise the update is not
 * to blame. */
static bool is_in_rollback_window(const struct turn *t, const struct service *s,
                                  const struct service_spec *spec)
{
    struct ulid first =
        version_oldest_equivalent(t->state, &s->id, &s->row.spec, /* checks= */ false);
    struct ulid before;

    return spec->rollback_ms != UINT32_MAX &&
           t->wall_us <
               version_applied_us(t->state, &s->id, &first) + version_check_timeout_us(spec) &&
           version_find_previous(t->state, &s->id, &first, &before);
}

/* Whether no healthy instance of the service has been running since `since_ms`. A service that has completed
 * successfully is not down. */
static bool was_down(const struct catalog *c, struct bytes name, int64_t since_ms)
{
    const struct service *s = catalog_find(c, name);
    const struct instance *i;
    struct arena mem = {0};
    bool stayed_up = !s;

    INSTANCES_FOREACH (i, service_instances(s))
        stayed_up = stayed_up || i->succeeded ||
                    (instance_is_healthy(c, i) && instance_decode(i, &mem)->started_ms <= since_ms);
    arena_deinit(&mem);
    return !stayed_up;
}

bool version_check_had_outage(const struct scheduler *scheduler, const struct catalog *c,
                              const struct turn *t, const struct service_spec *spec,
                              kith_time since_wall_us)
{
    const struct lost_hosts *lost = &scheduler->lost_hosts;
    kith_time since_us = t->now_us - (t->wall_us - since_wall_us);
    int64_t since_ms = since_wall_us / KITH_MS;
    bool disturbed = lost_hosts_count_since(lost, since_us) ||
                     (lost->last_return_us && lost->last_return_us > since_us);

    for (uint32_t k = 0; !disturbed && k < spec->needs_n; k++)
        disturbed = was_down(c, spec->needs[k], since_ms);
    for (uint32_t k = 0; !disturbed && k < spec->depends_on_n; k++)
        disturbed = was_down(c, spec->depends_on[k].service, since_ms);
    return disturbed;
}

static void handle_bad_version(const struct scheduler *scheduler, struct context *c, struct turn *t,
                               const struct mesh_info *info)
{
    const struct service *s = catalog_find(&c->catalog, info->service);
    const struct service_spec *spec = s ? target_spec(&c->catalog, s) : NULL;
    struct arena mem = {0};

    if (!spec || !ulid_equal(&s->row.spec, &info->bad_version) ||
        !is_in_rollback_window(t, s, spec) ||
        version_check_had_outage(scheduler, &c->catalog, t, spec,
                                 version_applied_us(t->state, &s->id, &s->row.spec)))
        return;
    const char *why = arena_printf(
        &mem,
        "%u of %u calls to it failed, many more than with the previous version (seen by " BYTES_FMT
        ")",
        (unsigned)info->bad_errors, (unsigned)info->bad_requests,
        BYTES_ARG(node_name(&c->catalog, &c->self)));

    (void)version_check_put_verdict(c, t, s,
                                    (struct version_row){.bad = true, .why = bytes_str(why)});
    arena_deinit(&mem);
}

void version_check_on_mesh_status(const struct scheduler *scheduler, struct context *c,
                                  struct turn *t, const struct mesh_status *status)
{
    if (members_feature_level(c->catalog.members) < FEATURE_VERSIONS)
        return;
    for (uint32_t i = 0; i < status->services_n; i++) {
        if (!ulid_is_zero(&status->services[i].bad_version))
            handle_bad_version(scheduler, c, t, &status->services[i]);
    }
}
