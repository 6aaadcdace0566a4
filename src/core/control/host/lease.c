#include "core/control/host/lease.h"

#include "core/control/catalog/graceful_stop.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/host/exit_policy.h"
#include "core/control/host/fencing.h"
#include "core/control/host/launch.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "lib/base/plant.h"

bool lease_is_needed(const struct local_instance *i)
{
    return i->spec && i->spec->partition == PARTITION_QUORUM;
}

/* ---- the lease row ---- */

struct lease_view { /* the row as known on this host; number 0: there is none */
    struct lease_row row;
    kith_time expired_us; /* by then the holder has certainly stopped */
    bool held_by_self;    /* the row names this instance, and is not released */
};

static struct lease_view read_lease(const struct context *c, const struct local_instance *i,
                                    const struct ulid *id)
{
    const struct observed_lease *lease = leases_find(&c->catalog.leases, id, &i->slot);
    struct lease_view ret = {.expired_us = lease_expiry_us(lease)};

    if (!lease)
        return ret;
    ret.row = lease->row;
    ret.held_by_self = !ret.row.ended && ulid_equal(&ret.row.node, &c->self) &&
                       ulid_equal(&ret.row.instance, &i->id);
    return ret;
}

static bool has_name_leases(const struct context *c)
{
    return members_feature_level(c->catalog.members) >= FEATURE_NAME_LEASES &&
           !PLANTED(PLANT_NO_NAME_LEASE);
}

/* Reads the second row, which is keyed by the service's name and outlasts the removal of the service. */
static struct lease_view read_name_lease(const struct context *c, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (s && s->has_row)
        i->lease.name_id = leases_name_id(s->row.name);
    else if (ulid_is_zero(&i->lease.name_id))
        i->lease.name_id = leases_name_id(i->spec->name);
    return has_name_leases(c) ? read_lease(c, i, &i->lease.name_id) : (struct lease_view){0};
}

static uint64_t next_name_lease_number(const struct context *c, const struct lease_view *by_name)
{
    return has_name_leases(c) ? by_name->row.number + 1 : 0;
}

/* Whether another instance may still be running under this lease. */
static bool is_held_by_other(const struct turn *t, const struct lease_view *current)
{
    return !current->held_by_self && t->now_us < current->expired_us && !PLANTED(PLANT_LEASE_TAKEN);
}

/* An unanswered request is repeated unchanged, so that its timestamp identifies the grant whichever copy succeeds.
 * After LEASE_REQUEST_MAX_AGE the request gets a new timestamp. */
static void request_lease(struct local_instances *locals, const struct turn *t,
                          struct local_instance *i, enum lease_step step,
                          const struct lease_row *row, uint64_t name_number, kith_time *at_us)
{
    struct lease *l = &i->lease;

    if (l->step != step || l->request.number != row->number || l->name_number != name_number ||
        t->boot_us >= l->request.requested_us + LEASE_REQUEST_MAX_AGE) {
        if (l->step != step)
            l->since_us = t->now_us;
        l->step = step;
        l->request = *row;
        l->name_number = name_number;
        l->request.requested_us = t->boot_us;
        l->retry_us = t->now_us;
    }
    if (t->now_us >= l->retry_us) {
        l->retry_us = t->now_us + LEASE_RETRY;
        l->send_due = locals->has_requests = true;
    }
    kith_time stale_at_us =
        t->now_us + l->request.requested_us + LEASE_REQUEST_MAX_AGE - t->boot_us;

    *at_us = kith_time_min(*at_us, kith_time_min(l->retry_us, stale_at_us));
}

/* ---- start ---- */

static bool is_granted(const struct turn *t, const struct lease *l,
                       const struct lease_view *current)
{
    return l->step == LEASE_ACQUIRING && current->held_by_self &&
           current->row.number == l->request.number &&
           current->row.requested_us == l->request.requested_us &&
           current->row.fence == l->request.fence &&
           t->boot_us < l->request.requested_us + LEASE_REQUEST_MAX_AGE;
}

static void set_quorum_reason(const struct context *c, struct local_instance *i)
{
    struct arena mem = {0};

    local_instance_set_reason(
        i, "%s",
        quorum_describe(&mem, &c->catalog,
                        "waits for its lease, which a majority of the voters must grant: ", ""));
    arena_deinit(&mem);
}

static void report_wait(struct context *c, struct turn *t, struct local_instance *i,
                        const struct lease_view *current)
{
    if (i->lease.awaits_previous)
        local_instance_set_reason(i,
                                  "waits until the previous instance of its slot on " BYTES_FMT
                                  " has exited, or its lease has expired",
                                  BYTES_ARG(node_name(&c->catalog, &current->row.node)));
    else if (t->now_us >= i->lease.since_us + LEASE_REPORT_DELAY)
        set_quorum_reason(c, i);
    else
        return; /* a grant usually takes milliseconds, which is not worth a row write */
    local_instance_publish(c, t, i);
}

/* Higher than any earlier fencing number, including those of a removed service of the same name. */
static uint64_t next_fence(const struct turn *t, const struct local_instance *i,
                           const struct lease_view *current, const struct lease_view *by_name)
{
    uint64_t now_ms = t->wall_us > 0 ? (uint64_t)(t->wall_us / KITH_MS) : 0;
    uint64_t clock_fence = now_ms + realm_fence_offset(t->state, i->spec->name);
    uint64_t last =
        current->row.fence > by_name->row.fence ? current->row.fence : by_name->row.fence;

    return last >= clock_fence ? last + 1 : clock_fence;
}

/* The time from a request until all processes of the instance have certainly been killed. */
static uint32_t max_lifetime_ms(const struct service_spec *spec)
{
    uint64_t ms =
        (uint64_t)(LEASE_TERM + LEASE_KILL_MARGIN) / KITH_MS + graceful_stop_policy(spec).grace_ms;

    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

bool lease_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i, kith_time *at_us)
{
    struct lease *l = &i->lease;
    struct lease_view current = read_lease(c, i, &i->service), by_name = read_name_lease(c, i);
    const struct lease_view *awaited = is_held_by_other(t, &current) ? &current : &by_name;

    if (is_granted(t, l, &current)) {
        l->step = LEASE_IDLE; /* a grant is good for one start */
        l->awaits_previous = l->lapsed = false;
        l->until_us = current.row.requested_us + LEASE_TERM;
        l->fence = current.row.fence;
        return true;
    }
    /* This instance has no process, so only another holder must be waited for. */
    l->awaits_previous = is_held_by_other(t, awaited);
    if (l->awaits_previous) {
        *at_us = kith_time_min(*at_us, awaited->expired_us);
    } else {
        struct lease_row proposal = {.node = c->self,
                                     .instance = i->id,
                                     .number = current.row.number + 1,
                                     .fence = next_fence(t, i, &current, &by_name),
                                     .ttl_ms = max_lifetime_ms(i->spec)};

        request_lease(locals, t, i, LEASE_ACQUIRING, &proposal, next_name_lease_number(c, &by_name),
                      at_us);
    }
    report_wait(c, t, i, awaited);
    return false;
}

/* ---- renewal ---- */

static void extend_term(const struct context *c, struct turn *t, struct local_instance *i,
                        const struct lease_row *row)
{
    kith_time until_us = row->requested_us + LEASE_TERM;

    /* From an earlier boot, or already applied. */
    if (row->requested_us > t->boot_us || until_us <= i->lease.until_us)
        return;
    i->lease.until_us = until_us;
    i->lease.fence = row->fence;
    if (fencing_applies(c, i)) /* fencing_reconcile() sends the earliest of all expiries */
        return;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_LEASE,
                            .lease = {.instance = i->id, .until_us = until_us},
                        });
}

static void renew_lease(struct local_instances *locals, const struct context *c, struct turn *t,
                        struct local_instance *i, const struct lease_row *row, kith_time *at_us)
{
    kith_time left_us = row->requested_us + LEASE_RENEW_INTERVAL - t->boot_us;
    struct lease_row proposal = *row;

    extend_term(c, t, i, row);
    if (left_us > 0 && left_us <= LEASE_RENEW_INTERVAL) {
        *at_us = kith_time_min(*at_us, t->now_us + left_us);
        return;
    }
    struct lease_view by_name = read_name_lease(c, i);

    proposal.number++;
    if (is_held_by_other(t, &by_name))
        *at_us = kith_time_min(*at_us, by_name.expired_us);
    else
        request_lease(locals, t, i, LEASE_RENEWING, &proposal, next_name_lease_number(c, &by_name),
                      at_us);
}

/* A run of a job that is stopped for its lease has failed. */
static void stop_for_lease(struct context *c, struct turn *t, struct local_instance *i,
                           const char *why)
{
    lifecycle_stop(c, t, i, /* restart= */ i->scheduled_run_ms != 0, why);
    if (i->scheduled_run_ms)
        i->abort_reason = EXIT_REASON_LEASE_LOST;
}

static void maintain_lease(struct local_instances *locals, struct context *c, struct turn *t,
                           struct local_instance *i, kith_time *at_us)
{
    struct lease *l = &i->lease;
    struct lease_view current = read_lease(c, i, &i->service);

    if (l->lapsed) /* final, since kith-run may be stopping the process too */
        return;
    if (current.row.number && !current.held_by_self) {
        if (i->phase == PHASE_UP)
            stop_for_lease(c, t, i, "another instance holds the lease of its slot");
        return;
    }
    if (current.held_by_self)
        renew_lease(locals, c, t, i, &current.row, at_us);
    if (i->phase != PHASE_UP || !l->until_us)
        return;
    kith_time left_us = l->until_us - LEASE_STOP_MARGIN - t->boot_us;

    if (left_us > 0)
        *at_us = kith_time_min(*at_us, t->now_us + left_us);
    if (left_us > 0)
        return;
    l->lapsed = true;
    stop_for_lease(c, t, i, "its lease has expired: a majority of the voters must renew it");
}
/* ---- release ---- */

static void release_lease(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, kith_time *at_us)
{
    struct lease *l = &i->lease;
    struct lease_view current = read_lease(c, i, &i->service), by_name = read_name_lease(c, i);
    struct lease_row proposal = current.held_by_self ? current.row : by_name.row;

    if (!current.held_by_self && !by_name.held_by_self) {
        l->step = LEASE_IDLE;
        l->releasing = false;
        return;
    }
    /* The row keyed by service id may have been deleted with its service. */
    proposal.number = current.held_by_self ? proposal.number + 1 : 0;
    proposal.ended = true;
    request_lease(locals, t, i, LEASE_RELEASING, &proposal,
                  by_name.held_by_self ? by_name.row.number + 1 : 0, at_us);
    l->releasing = t->now_us < l->since_us + LEASE_RELEASE_TIMEOUT;
}

void lease_reconcile(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i, kith_time *at_us)
{
    if (!lease_is_needed(i))
        return;
    if (i->phase != PHASE_IDLE) {
        maintain_lease(locals, c, t, i, at_us);
    } else if (i->state != INSTANCE_STATE_PENDING) {
        i->lease.awaits_previous = false;
        i->lease.until_us = 0;
        release_lease(locals, c, t, i, at_us);
    }
}
