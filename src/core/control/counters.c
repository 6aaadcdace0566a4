#include "core/control/audit/audit.h"
#include "core/control/control_internal.h"
#include "core/control/operations/operation_runner.h"
#include "core/control/placement/data_risks.h"

/* The most entries that control_add_counters() (control.h) adds. Checked by the static assertion below. */
#define COUNTERS_MAX 39

/* Appends one of the control plane's counters and gauges to the response of `kith host info`. */
static void add_counter(struct info *info, struct counter *counters, const char *name,
                        int64_t value)
{
    counters[info->counters_n++] = (struct counter){.name = bytes_str(name), .value = value};
}

static int64_t count_local_instances(const struct control *c)
{
    struct local_instance *inst;
    int64_t n = 0;

    TREE_FOREACH_FROM(inst, local_tree, local_instances_first(&c->local_instances))
    n += inst->phase != PHASE_IDLE;
    return n;
}

static uint32_t count_missing_hosts(const struct members *members)
{
    uint32_t count = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m))
        count += member_is_missing(m);
    return count;
}

static void add_storage_counters(struct info *info, struct counter *counters,
                                 const struct catalog *c, const struct turn *t, struct arena *mem)
{
    int64_t replicated = 0, degraded = 0, unavailable = 0, failed = 0, overdue = 0;
    const struct volume_risk *volumes;
    const struct service *s;

    for (uint32_t k = 0, n = data_risks_list_volumes(&volumes, c, t, mem); k < n; k++) {
        replicated += volumes[k].replicated;
        degraded += volumes[k].degraded;
        unavailable += volumes[k].unavailable;
    }
    if (c->with_backup_n) {
        SERVICES_FOREACH(s, c)
        {
            struct backup_risk risk = s->has_backup && service_exists(c, s)
                                          ? data_risks_assess_backup(c, t, s)
                                          : (struct backup_risk){0};

            failed += risk.failed > 0;
            overdue += risk.overdue;
        }
    }
    add_counter(info, counters, "volumes.replicated", replicated);
    add_counter(info, counters, "volumes.degraded", degraded);
    add_counter(info, counters, "volumes.unavailable", unavailable);
    add_counter(info, counters, "backups.services", c->with_backup_n);
    add_counter(info, counters, "backups.failed", failed);
    add_counter(info, counters, "backups.overdue", overdue);
}

void control_add_counters(const struct control *c, const struct turn *t, struct info *ret,
                          struct arena *mem)
{
    struct counter *counters = arena_array(mem, ret->counters_n + COUNTERS_MAX, sizeof(*counters));

    for (uint32_t k = 0; k < ret->counters_n; k++)
        counters[k] = ret->counters[k];
    ret->counters = counters;
    add_counter(ret, counters, "services", c->context.catalog.with_row_n);
    add_counter(ret, counters, "hosts.missing", count_missing_hosts(c->context.catalog.members));
    add_counter(ret, counters, "instances_here", count_local_instances(c));
    /* Dependencies that are excluded from the graph. */
    add_counter(ret, counters, "needs_held_out",
                (int64_t)graph_held_count(c->context.catalog.graph));
    add_counter(ret, counters, "logs_under_way", c->pending_reads.count);
    add_counter(ret, counters, "registrations_here", c->endpoints.registrations.local_n);
    add_counter(ret, counters, "audit.waiting_bytes", (int64_t)c->context.audit->unflushed.len);
    add_counter(ret, counters, "keys.decisions", (int64_t)c->kv.proposer.decisions);
    add_counter(ret, counters, "keys.refusals", (int64_t)c->kv.proposer.failed_requests);
    add_counter(ret, counters, "keys.adoptions", (int64_t)c->kv.proposer.recovered_values);
    struct quorum votes = quorum_of(&c->context.catalog);

    add_counter(ret, counters, "keys.voters", votes.total);
    add_counter(ret, counters, "keys.voters_there", votes.bootstrapping ? 0 : votes.alive);
    add_storage_counters(ret, counters, &c->context.catalog, t, mem);
    if (c->https.has_certificates) {
        add_counter(ret, counters, "https.certificates", c->https.totals.valid);
        add_counter(ret, counters, "https.failing", c->https.totals.failing);
        add_counter(ret, counters, "https.first_expiry_seconds",
                    c->https.totals.first_expiry_ms / 1000);
    }
    uint32_t open;

    if (operation_runner_count_open(c->context.catalog.state, &open))
        add_counter(ret, counters, "operations.open", open);
    if (c->auto_update.deadline_us != KITH_NEVER)
        add_counter(ret, counters, "updates.resolving", c->auto_update.task_id != 0);
    if (c->port_guard.active)
        add_counter(ret, counters, "firewall.enabled", 1);
    if (c->telemetry.enabled)
        add_counter(ret, counters, "telemetry.sinks", c->telemetry.status.exports_n);
#define CONTROL_COUNT_SHOWN(field, name)                                                           \
    add_counter(ret, counters, name, (int64_t)c->context.counters.field);
    CONTROL_COUNTS(CONTROL_COUNT_SHOWN)
#undef CONTROL_COUNT_SHOWN
#define CONTROL_COUNT_ONE(field, name) +1
    static_assert(24 + (0 CONTROL_COUNTS(CONTROL_COUNT_ONE)) <= COUNTERS_MAX, "room for all");
#undef CONTROL_COUNT_ONE
}
