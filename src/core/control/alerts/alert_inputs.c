#include "core/control/alerts/alert_inputs.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/evaluator.h"
#include "core/control/alerts/heal_rows.h"
#include "core/control/alerts/notifier.h"
#include "core/control/alerts/rule_set.h"
#include "core/control/alerts/shared_user.h"
#include "core/control/audit/audit.h"
#include "core/control/catalog/certificate_rows.h"
#include "core/control/catalog/dns_rows.h"
#include "core/control/catalog/expiring_tokens.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/reboot_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/endpoints/mesh_canaries.h"
#include "core/control/network/path_report.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/data_risks.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/service_health.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "core/control/stacks/drill_schedule.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/state/state.h"
#include "core/wire/fault_text.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/rehearsal_names.h"
#include "lib/base/volume_names.h"

#include <string.h>

#define FIXED_ONE 1000u /* the value 1; metric values are in thousandths */
/* These five are the maximum numbers of derived metrics, for sizing the result array. */
#define METRICS_PER_SERVICE   15u
#define METRICS_PER_DAEMON    12u
#define METRICS_PER_VOLUME    4u
#define METRICS_PER_BUS       (1u + BUS_SERIES_STREAMS)
#define METRICS_OF_UPKEEP     (2u + EXPIRING_TOKENS_MAX)
#define FAILED_REPAIRS_MAX    64u
#define SERIES_WRITE_BACKLOG  "kith/unstored"
#define SERIES_CLOCK_SKEW     "kith/clock_off"
#define SERIES_MESH           "kith/mesh_out"
#define SERIES_NETWORK        "kith/network_out"
#define SERIES_IPV6           "kith/ipv6_out"
#define SERIES_PORT_CONFLICTS "kith/ports_taken"
#define SERIES_PAUSED         "kith/backup_pause"
#define SERIES_MAJORITY       "kith/no_majority"
#define SERIES_AUDIT          "kith/audit_unwritten"
#define SERIES_INGRESS        "kith/ingress_certificate_bad"

#define MISSING_GRACE       (90 * KITH_SEC) /* for a host that has shut down, and probably reboots */
#define FAILED_RELEASE_TIME (60 * KITH_MIN) /* how long it is reported, unless a release follows */

static const char *const shortage_series[SHORTAGE_KINDS] = {
    [SHORTAGE_MEMORY] = "kith/out_of_memory",
    [SHORTAGE_DISK] = "kith/disk_pressure",
    [SHORTAGE_EVICTION] = "kith/evicted",
    [SHORTAGE_VOLUME] = "kith/volume_used",
};

/* The zero id. Its coordinator evaluates the cluster-wide series. */
static const struct ulid cluster_scope;

void alert_inputs_deinit(struct alert_inputs *f)
{
    mem_free(f->samples);
    for (int k = 0; k < SHORTAGE_KINDS; k++)
        buf_deinit(&f->shortages[k]);
    arena_deinit(&f->mem);
    *f = (struct alert_inputs){0};
}

void alert_inputs_add(struct alert_inputs *f, const struct metric_value *metrics, uint32_t n)
{
    if (!n)
        return;
    if (f->samples_n + n > f->capacity) {
        f->capacity = f->samples_n + n;
        f->samples = mem_grow(f->samples, f->capacity, sizeof(*f->samples));
    }
    for (uint32_t i = 0; i < n; i++) {
        f->samples[f->samples_n] = metrics[i];
        f->samples[f->samples_n].why = arena_bytes(&f->mem, metrics[i].why);
        f->samples[f->samples_n++].series = arena_bytes(&f->mem, metrics[i].series);
    }
}

void alert_inputs_replace(struct alert_inputs *f, const struct metric_value *metrics, uint32_t n,
                          kith_time now_us)
{
    arena_reset(&f->mem);
    f->samples_n = 0;
    f->sampled_us = now_us;
    alert_inputs_add(f, metrics, n);
}

static bool is_fresh(const struct alert_inputs *f, const struct turn *t)
{
    return f->sampled_us && t->now_us - f->sampled_us < ALERT_INPUTS_MAX_AGE;
}

struct metric_batch {
    struct metric_value *metrics;
    uint32_t count;
    struct arena *mem;
};

static void add_metric(struct metric_batch *out, const char *series, uint64_t value,
                       enum metric_unit unit)
{
    out->metrics[out->count++] =
        (struct metric_value){.series = bytes_str(series), .value = value, .unit = unit};
}

/* Counts the wanted slots that have no host. */
static uint32_t count_unplaced(const struct catalog *c, const struct service *s)
{
    uint32_t placed = 0, wanted = service_desired_count(c, s);
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    placed += !ulid_is_zero(&p->row.node) && service_wants_slot(c, s, &p->slot);
    return placed < wanted ? wanted - placed : 0;
}

static void collect_service(struct metric_batch *out, const struct catalog *c,
                            const struct service *s)
{
    uint32_t healthy = service_count_healthy(c, s), wanted = service_desired_count(c, s);
    struct bytes name = s->row.name;

    add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/missing", BYTES_ARG(name)),
               (uint64_t)FIXED_ONE * service_count_missing(c, s), METRIC_UNIT_COUNT);
    add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/healthy", BYTES_ARG(name)),
               (uint64_t)FIXED_ONE * healthy, METRIC_UNIT_COUNT);
    add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/wanted", BYTES_ARG(name)),
               (uint64_t)FIXED_ONE * wanted, METRIC_UNIT_COUNT);
    if (s->row.migrates_for && service_count_running(c, s))
        add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/migrating", BYTES_ARG(name)),
                   FIXED_ONE, METRIC_UNIT_COUNT);
    if (s->autoscaled)
        add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/unplaced", BYTES_ARG(name)),
                   (uint64_t)FIXED_ONE * count_unplaced(c, s), METRIC_UNIT_COUNT);
}

static void collect_crash_loop(struct metric_batch *out, const struct catalog *c,
                               const struct service *s)
{
    const struct instance *i = assessment_find_crashing(c, s, BLOCKER_CRASH_LOOP);

    if (!i)
        return;
    add_metric(out,
               arena_printf(out->mem, "service/" BYTES_FMT "/crash_loop", BYTES_ARG(s->row.name)),
               FIXED_ONE, METRIC_UNIT_COUNT);
    out->metrics[out->count - 1].why = bytes_str(assessment_describe_instance(c, i, out->mem));
}

static void collect_job(struct metric_batch *out, const struct catalog *c, const struct service *s)
{
    add_metric(out, arena_printf(out->mem, "service/" BYTES_FMT "/failed", BYTES_ARG(s->row.name)),
               service_health_condition(c, s) == SERVICE_CONDITION_FAILED ? FIXED_ONE : 0,
               METRIC_UNIT_COUNT);
}

/* Reports a canary (a `trial` in series names) that was withdrawn. */
static void collect_canary(struct metric_batch *out, const struct catalog *c,
                           const struct state *state, const struct service *s)
{
    const struct service_spec *spec = serving_spec(c, s);
    struct canary_row row;

    if (spec && mesh_canaries_get_verdict(state, s, spec, &row, out->mem) && row.withdrawn)
        add_metric(
            out,
            arena_printf(out->mem, "service/" BYTES_FMT "/trial_withdrawn", BYTES_ARG(s->row.name)),
            FIXED_ONE, METRIC_UNIT_COUNT);
}

/* Reports the worst certificate among the service's names. */
static void collect_certificates(struct metric_batch *out, const struct catalog *c,
                                 const struct turn *t, const struct service *s)
{
    struct certificate_age age = {0};
    bool served = certificate_find_worst_age(&age, c, t->state, s, t->wall_us / KITH_MS);

    if (age.order_failed)
        add_metric(
            out,
            arena_printf(out->mem, "service/" BYTES_FMT "/https_failed", BYTES_ARG(s->row.name)),
            FIXED_ONE, METRIC_UNIT_COUNT);
    if (!served)
        return;
    add_metric(out,
               arena_printf(out->mem, "service/" BYTES_FMT "/https_left", BYTES_ARG(s->row.name)),
               (uint64_t)age.left_ms * KITH_MS, METRIC_UNIT_MS);
    add_metric(out,
               arena_printf(out->mem, "service/" BYTES_FMT "/https_used", BYTES_ARG(s->row.name)),
               (uint64_t)age.used_permille * (FIXED_ONE / 10), METRIC_UNIT_PERCENT);
}

/* Reports the worst among the service's slots. */
static void collect_backups(struct metric_batch *out, const struct catalog *c, const struct turn *t,
                            const struct service *s)
{
    struct backup_risk risk = data_risks_assess_backup(c, t, s);
    const char *prefix =
        arena_printf(out->mem, "service/" BYTES_FMT "/backup", BYTES_ARG(s->row.name));

    add_metric(out, arena_printf(out->mem, "%s_age", prefix), risk.age_ms * FIXED_ONE,
               METRIC_UNIT_MS);
    add_metric(out, arena_printf(out->mem, "%s_failed", prefix), (uint64_t)risk.failed * FIXED_ONE,
               METRIC_UNIT_COUNT);
    add_metric(out, arena_printf(out->mem, "%s_suspended", prefix),
               risk.expiry_suspended ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(out, arena_printf(out->mem, "%s_unverified", prefix),
               risk.verify_failed ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(out, arena_printf(out->mem, "%s_overdue", prefix), risk.overdue ? FIXED_ONE : 0,
               METRIC_UNIT_COUNT);
}

/* One service reports for its stack. */
static void collect_drill(struct metric_batch *out, const struct catalog *c,
                          const struct service *s)
{
    const struct service_spec *spec = serving_spec(c, s);

    if (!spec || !spec->backup || !spec->backup->drill_ms ||
        drill_schedule_find_service(c, spec->stack.name) != s)
        return;
    struct bytes problem = drill_schedule_find_problem(c, spec->stack.name, out->mem);

    add_metric(out,
               arena_printf(out->mem, "service/" BYTES_FMT "/drill_failed", BYTES_ARG(s->row.name)),
               problem.len ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    out->metrics[out->count - 1].why = problem;
}

static void collect_pinned_slots(struct metric_batch *out, const struct catalog *c,
                                 const struct service *s)
{
    struct placement *p;
    uint64_t count = 0;

    if (!slot_data_may_pin(c, startable_spec(c, s)))
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        count += service_wants_slot(c, s, &p->slot) && slot_data_is_pinned(c, p);
    }
    if (count)
        add_metric(out,
                   arena_printf(out->mem, "service/" BYTES_FMT "/pinned", BYTES_ARG(s->row.name)),
                   count * FIXED_ONE, METRIC_UNIT_COUNT);
}

static void collect_services(struct metric_batch *out, const struct catalog *c,
                             const struct turn *t)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->has_backup && service_exists(c, s) && coordinator_is_self(c, &s->id)) {
            collect_backups(out, c, t, s);
            collect_drill(out, c, s);
        }
        if (!service_is_active(c, s) || !coordinator_is_self(c, &s->id) ||
            rehearsal_name_matches(s->row.name))
            continue;
        if (s->is_job) {
            collect_job(out, c, s);
        } else {
            collect_service(out, c, s);
            collect_crash_loop(out, c, s);
            collect_pinned_slots(out, c, s);
            collect_canary(out, c, t->state, s);
            collect_certificates(out, c, t, s);
        }
    }
}

/* The series belongs to a service, so that the stack's team may see it: the failed one, if that still exists. */
static void collect_failed_releases(struct metric_batch *out, const struct catalog *c,
                                    const struct turn *t)
{
    struct stack_names stacks =
        stack_list_owned(t->state, STACK_ITSELF, (struct bytes){0}, out->mem);

    for (uint32_t k = 0; k < stacks.count; k++) {
        const struct release_row *r = release_read_newest(t->state, stacks.items[k], out->mem);

        if (!r || !r->failed_service.len ||
            r->ended_ms * KITH_MS + FAILED_RELEASE_TIME < t->wall_us)
            continue;
        const struct service *s = catalog_find_current(c, r->failed_service);

        for (uint32_t j = 0; !s && j < r->services_n; j++)
            s = catalog_find_current(c, r->services[j].name);
        if (!s || !coordinator_is_self(c, &s->id))
            continue;
        add_metric(
            out,
            arena_printf(out->mem, "service/" BYTES_FMT "/release_failed", BYTES_ARG(s->row.name)),
            FIXED_ONE, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = bytes_str(arena_printf(
            out->mem, "release %u of " BYTES_FMT ", in which " BYTES_FMT " " BYTES_FMT, r->number,
            BYTES_ARG(r->stack), BYTES_ARG(r->failed_service), BYTES_ARG(r->failure)));
    }
}

/* Health checks rest during the pause, so nothing else shows that the service does not respond. */
static void collect_backup_pause(struct metric_batch *out, const struct context *c)
{
    const struct service *s = catalog_get(&c->catalog, &c->data_lock.service);
    bool paused = s && c->data_lock.mode == DATA_LOCK_CAPTURE;

    add_metric(out, SERIES_PAUSED, paused ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    if (paused)
        out->metrics[out->count - 1].why = s->row.name;
}

static void collect_shortages(struct metric_batch *out, const struct alert_inputs *f)
{
    for (int k = 0; k < SHORTAGE_KINDS; k++) {
        if (k == SHORTAGE_VOLUME)
            add_metric(out, shortage_series[k], f->volume_permille * (FIXED_ONE / 10),
                       METRIC_UNIT_PERCENT);
        else
            add_metric(out, shortage_series[k], f->shortages[k].len ? FIXED_ONE : 0,
                       METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = buf_bytes(&f->shortages[k]);
    }
}

static bool is_shortage(struct bytes series)
{
    for (int k = 0; k < SHORTAGE_KINDS; k++) {
        if (bytes_equal_str(series, shortage_series[k]))
            return true;
    }
    return false;
}

/* An instance that waits for its data says so itself, but a running one may pass its checks without them. */
static void collect_data_fault(struct metric_batch *out, const struct context *c,
                               const struct turn *t)
{
    struct inventory all = inventory_of(t->state, &c->self, out->mem);

    add_metric(out, "kith/data_fault", 0, METRIC_UNIT_COUNT);
    struct metric_value *metric = &out->metrics[out->count - 1];

    for (uint32_t k = 0; k < all.faults_n; k++) {
        const struct data_ref *ref = &all.faults[k];
        struct data_row row = {.service = volume_directory_service(ref->directory),
                               .slot = volume_directory_slot(ref->directory)};

        if (!slot_data_is_live(&c->catalog, &row, &c->self, &ref->id))
            continue;
        metric->value += FIXED_ONE;
        metric->why = bytes_str(arena_printf(out->mem, BYTES_FMT " %s", BYTES_ARG(ref->directory),
                                             data_fault_text(ref->fault)));
    }
}

static const char *make_series_part(const struct volume *v, struct arena *mem)
{
    char *name = arena_str(mem, v->name), *slash = strchr(name, '/');

    if (slash) /* a slash would separate the parts of the series name */
        *slash = ':';
    return arena_printf(mem, "%.*s", VOLUME_NAME_LONGEST, name);
}

static void add_incident(struct metric_batch *out, const struct catalog *c, const char *kind,
                         const struct incident *incident)
{
    add_metric(out,
               arena_printf(out->mem, "%s/%s/%s", kind,
                            make_series_part(incident->volume, out->mem),
                            ulid_text(&incident->loss.generation).s),
               FIXED_ONE, METRIC_UNIT_COUNT);
    out->metrics[out->count - 1].why = bytes_str(incidents_describe(c, incident, out->mem));
}

/* A receiver hears of each series once. So every incident has its own, and a second one when its host has returned
 * with the data and the final time span. */
static void collect_incidents(struct metric_batch *out, const struct catalog *c,
                              const struct incidents *all)
{
    for (uint32_t k = 0; k < all->count; k++) {
        add_incident(out, c, "lost_writes", &all->items[k]);
        if (!ulid_is_zero(&all->items[k].retained))
            add_incident(out, c, "retained_writes", &all->items[k]);
    }
}

static void collect_volumes(struct metric_batch *out, const struct catalog *c, const struct turn *t)
{
    const struct volume_risk *risks;

    if (!coordinator_is_self(c, &cluster_scope))
        return;
    for (uint32_t k = 0, n = data_risks_list_volumes(&risks, c, t, out->mem); k < n; k++) {
        const struct volume_risk *risk = &risks[k];
        const char *prefix =
            arena_printf(out->mem, "volume/%s/", make_series_part(risk->volume, out->mem));

        add_metric(out, arena_printf(out->mem, "%sunavailable", prefix),
                   risk->unavailable ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = risk->why;
        add_metric(out, arena_printf(out->mem, "%sdegraded", prefix),
                   risk->degraded ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = risk->why;
        add_metric(out, arena_printf(out->mem, "%semptied", prefix), risk->emptied ? FIXED_ONE : 0,
                   METRIC_UNIT_COUNT);
        if (risk->has_copy)
            add_metric(out, arena_printf(out->mem, "%scopy_age", prefix),
                       risk->copy_age_ms * FIXED_ONE, METRIC_UNIT_MS);
    }
}

/* Includes stopped services, whose data is just as exposed. */
static void collect_shared_users(struct metric_batch *out, const struct context *c)
{
    struct team_roles teams = shared_user_find_teams(&c->catalog, &c->rolebook, out->mem);
    const struct service *s;

    if (!teams.roles_n)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (service_exists(&c->catalog, s) && coordinator_is_self(&c->catalog, &s->id) &&
            shared_user_is_exposed(&teams, &c->catalog, s))
            add_metric(
                out,
                arena_printf(out->mem, "service/" BYTES_FMT "/shared_user", BYTES_ARG(s->row.name)),
                FIXED_ONE, METRIC_UNIT_COUNT);
    }
}

/* Reports an unfinished `kith bus grow`, which expands the bus from one server to three. */
static void collect_bus_growth(struct metric_batch *out, const struct catalog *c,
                               const struct state *state)
{
    const struct service *s = catalog_find(c, bytes_str(BUS_SERVICE));

    if (s && coordinator_is_self(c, &s->id) &&
        state_get(state, TABLE_ID_KEY, bytes_str(BUS_GROWING_KEY)))
        add_metric(out, "service/" BUS_SERVICE "/growing", FIXED_ONE, METRIC_UNIT_COUNT);
}

/* Reports the services and hosts for which auto-remediation has failed. */
static void collect_failed_repairs(struct metric_batch *out, const struct catalog *c,
                                   const struct state *state)
{
    uint32_t n;
    const struct heal *rows = heal_rows_load(state, out->mem, &n);

    for (uint32_t i = 0; i < n && i < FAILED_REPAIRS_MAX; i++) {
        const struct heal_row *row = &rows[i].row;
        bool host = ulid_is_zero(&row->service);
        const struct service *s = host ? NULL : catalog_get(c, &row->service);

        if (row->state != HEAL_STATE_FAILED || row->resolved_ms || (!host && !s) ||
            !coordinator_is_self(c, host ? &cluster_scope : &s->id))
            continue;
        add_metric(out,
                   arena_printf(out->mem, "%s/" BYTES_FMT "/unmended", host ? "member" : "service",
                                BYTES_ARG(host ? row->subject : s->row.name)),
                   FIXED_ONE, METRIC_UNIT_COUNT);
    }
}

static void add_failed_disk(struct metric_batch *out, const struct catalog *c,
                            const struct ulid *node)
{
    add_metric(
        out,
        arena_printf(out->mem, "member/" BYTES_FMT "/disk_failed", BYTES_ARG(node_name(c, node))),
        FIXED_ONE, METRIC_UNIT_COUNT);
}

/* What this host has seen begins again with each restart. It counts only if the other's clock was ahead, or if that
 * runs a release which does not record the time. */
static bool is_gone(const struct turn *t, const struct member *m)
{
    if (!member_is_missing(m))
        return m->state == MEMBER_STATE_DEAD && !m->restarting && !m->forgotten && m->row;
    return t->wall_us - m->changed_wall_us >= MISSING_GRACE ||
           (m->row->shutdown_ms && t->wall_us - m->row->shutdown_ms * KITH_MS >= MISSING_GRACE);
}

/* Firmware can take minutes. The round has a deadline and an alert of its own. */
static bool is_awaited_by_round(const struct context *c, const struct member *m)
{
    return member_is_missing(m) && c->rebooting.hands_over &&
           ulid_equal(&c->rebooting.node, &m->id);
}

static void collect_members(struct metric_batch *out, const struct context *context,
                            const struct turn *t, bool disk_failed)
{
    const struct catalog *c = &context->catalog;

    if (disk_failed && !stalled_nodes_has(&c->stalled_nodes, c->members, &c->self))
        add_failed_disk(out, c, &c->self);
    if (!coordinator_is_self(c, &cluster_scope))
        return;
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        /* A host that cannot store its state cannot publish an alert either. */
        if (stalled_nodes_has(&c->stalled_nodes, c->members, &m->id))
            add_failed_disk(out, c, &m->id);
        if (!is_gone(t, m) || is_awaited_by_round(context, m))
            continue;
        add_metric(out,
                   arena_printf(out->mem, "member/" BYTES_FMT "/gone", BYTES_ARG(m->row->name)),
                   FIXED_ONE, METRIC_UNIT_COUNT);
        if (member_is_missing(m))
            out->metrics[out->count - 1].why = bytes_str("it has shut down, and has not returned");
    }
}

static void collect_flapping(struct metric_batch *out, const struct context *c,
                             const struct turn *t)
{
    const struct flapping *f = &c->network->flapping;

    for (uint32_t k = 0; k < f->count; k++) {
        if (!flapping_is_active(&f->items[k], t->now_us) ||
            !coordinator_is_self(&c->catalog, &cluster_scope))
            continue;
        add_metric(out,
                   arena_printf(out->mem, "member/" BYTES_FMT "/false_deaths",
                                BYTES_ARG(node_name(&c->catalog, &f->items[k].node))),
                   (uint64_t)FIXED_ONE * f->items[k].deaths, METRIC_UNIT_COUNT);
    }
}

/* Reports the hosts whose audit log was recently found to have lost lines. */
static void collect_audit_breaks(struct metric_batch *out, const struct context *c,
                                 const struct turn *t)
{
    const struct broken_logs *all = &c->audit->broken_logs;

    for (uint32_t i = 0; i < all->count && coordinator_is_self(&c->catalog, &cluster_scope); i++) {
        const struct member *m = members_get(c->catalog.members, &all->items[i].node);

        if (m && m->row && broken_logs_is_recent(&all->items[i], t->wall_us))
            add_metric(out,
                       arena_printf(out->mem, "member/" BYTES_FMT "/audit_broken",
                                    BYTES_ARG(m->row->name)),
                       FIXED_ONE, METRIC_UNIT_COUNT);
    }
}

/* Reports how long the two clusters of each realm (failover group) have been out of sync, and how much the
 * standby lacks. */
static void collect_realms(struct metric_batch *out, const struct context *c, const struct turn *t)
{
    struct row row = {0};
    struct realm realm;

    if (!coordinator_is_self(&c->catalog, &cluster_scope))
        return;
    for (uint32_t n = 0; n < REALMS_MAX && realm_rows_next(t->state, &row, &realm, out->mem); n++) {
        kith_time since_us = t->wall_us - realm.row.since_ms * KITH_MS;

        add_metric(out, arena_printf(out->mem, "realm/" BYTES_FMT "/behind", BYTES_ARG(realm.name)),
                   realm.row.in_sync || since_us < 0 ? 0 : (uint64_t)since_us, METRIC_UNIT_MS);
        struct replica_report report = replicas_read_data(t->state, realm.name, out->mem).report;

        add_metric(out,
                   arena_printf(out->mem, "realm/" BYTES_FMT "/missing", BYTES_ARG(realm.name)),
                   realm.row.active && replicas_is_current(&realm.row, report.epoch)
                       ? (uint64_t)report.missing_n * FIXED_ONE
                       : 0,
                   METRIC_UNIT_COUNT);
    }
}

static void collect_receivers(struct metric_batch *out, const struct catalog *c,
                              const struct turn *t)
{
    struct rule_set set = {0};

    if (!coordinator_is_self(c, &cluster_scope) ||
        !state_first(t->state, TABLE_ID_ALERT, bytes_str(ALERT_PREFIX_SENDER)))
        return;
    rule_set_load(&set, t->state);
    for (uint32_t i = 0; i < set.receivers_n; i++) {
        struct bytes name = set.receivers[i].name, why = notifier_last_error(t, name, out->mem);

        add_metric(out, arena_printf(out->mem, "receiver/" BYTES_FMT "/failing", BYTES_ARG(name)),
                   why.len ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = why;
    }
    rule_set_deinit(&set);
}

/* A token that was made for less than the time of the warning would fire the alert at once. */
static void collect_tokens(struct metric_batch *out, const struct turn *t)
{
    struct expiring_tokens all;
    int64_t now_ms = t->wall_us / KITH_MS;

    expiring_tokens_list(&all, t->state, now_ms, 2 * TOKEN_WARNING_MS, out->mem);
    for (const struct token_row *token = all.items; token < all.items + all.count; token++)
        add_metric(out,
                   arena_printf(out->mem, "token/" BYTES_FMT "/left", BYTES_ARG(token->accessor)),
                   (uint64_t)(token->expires_ms - now_ms) * FIXED_ONE, METRIC_UNIT_MS);
}

static void collect_upkeep(struct metric_batch *out, const struct catalog *c, const struct turn *t)
{
    struct dns_name_settings settings;
    struct reboot_problem stopped;

    if (!coordinator_is_self(c, &cluster_scope))
        return;
    if (dns_rows_read_settings(&settings, t->state, out->mem)) {
        struct dns_status status = dns_rows_read_status(t->state, &settings, out->mem);

        add_metric(out,
                   arena_printf(out->mem, "dns/" BYTES_FMT "/failing",
                                BYTES_ARG(wire_text_clip(settings.name, ALERT_ROW_SUBJECT_MAX))),
                   status.failures ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = status.error;
    }
    if (reboot_rows_read_problem(&stopped, t->state, REBOOT_STOPPED_KEY, out->mem)) {
        add_metric(out, arena_printf(out->mem, "round/%s/stopped", ulid_text(&stopped.operation).s),
                   FIXED_ONE, METRIC_UNIT_COUNT);
        out->metrics[out->count - 1].why = stopped.error;
    }
    collect_tokens(out, t);
}

bool alert_inputs_in_minority(const struct catalog *c)
{
    return c->voters.n && !quorum_has_majority(quorum_of(c));
}

/* True on only one host of each minority side of a partition. */
static bool lacks_majority(const struct catalog *c)
{
    return coordinator_is_self(c, &cluster_scope) && alert_inputs_in_minority(c);
}

/* The servers count the jobs of a stack's queue, but only the catalog knows whether anything will take them. */
static void collect_undeclared_queues(struct metric_batch *out, const struct catalog *c)
{
    uint32_t measured = out->count;

    for (uint32_t i = 0; i < measured && out->count - measured < BUS_SERIES_STREAMS; i++) {
        struct metric_value jobs = out->metrics[i];
        struct bytes queue =
            jobs.value ? bus_series_undeclared_queue(c, jobs.series) : (struct bytes){0};

        if (queue.len)
            add_metric(out,
                       arena_printf(out->mem, "queue/" BYTES_FMT "/undeclared", BYTES_ARG(queue)),
                       jobs.value, METRIC_UNIT_COUNT);
    }
}

static bool is_bus_reporter(const struct context *c)
{
    const struct ulid *host = bus_series_host(&c->catalog);

    return host && ulid_equal(host, &c->self);
}

const struct metric_value *alert_inputs_collect(const struct alert_inputs *f,
                                                const struct context *c, const struct turn *t,
                                                struct arena *mem, uint32_t *ret_n)
{
    uint32_t measured = is_fresh(f, t) ? f->samples_n : 0;
    struct incidents incidents = coordinator_is_self(&c->catalog, &cluster_scope)
                                     ? incidents_list(&c->catalog, mem)
                                     : (struct incidents){0};
    size_t capacity =
        measured + incidents.count + METRICS_PER_DAEMON + METRICS_PER_BUS + FAILED_REPAIRS_MAX +
        (size_t)2 * REALMS_MAX + RECEIVERS_MAX + c->audit->broken_logs.count +
        METRICS_PER_SERVICE * (size_t)c->catalog.with_row_n +
        METRICS_PER_VOLUME * (size_t)c->catalog.volumes.count + members_count(c->catalog.members) +
        c->catalog.stalled_nodes.n + METRICS_OF_UPKEEP + PATH_REPORT_SERIES +
        c->network->flapping.count + SHORTAGE_KINDS;
    struct metric_batch out = {.metrics = arena_array(mem, capacity, sizeof(*out.metrics)),
                               .mem = mem};
    kith_time skew_us = state_clock_skew(t->state);
    bool for_bus = is_bus_reporter(c);

    for (uint32_t i = 0; i < measured; i++) {
        if (for_bus || !bus_series_matches(f->samples[i].series))
            out.metrics[out.count++] = f->samples[i];
    }
    collect_undeclared_queues(&out, &c->catalog);
    add_metric(&out, SERIES_WRITE_BACKLOG, FIXED_ONE * state_store_backlog(t->state),
               METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_CLOCK_SKEW, (uint64_t)(skew_us < 0 ? -skew_us : skew_us),
               METRIC_UNIT_MS);
    add_metric(&out, SERIES_MESH, f->mesh_down ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_NETWORK, f->network_down ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_PORT_CONFLICTS, (uint64_t)FIXED_ONE * f->port_conflicts,
               METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_IPV6, f->ipv6_down ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_INGRESS, f->ingress_cert_bad ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_AUDIT, c->audit->flush_failed ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    add_metric(&out, SERIES_MAJORITY, lacks_majority(&c->catalog) ? FIXED_ONE : 0,
               METRIC_UNIT_COUNT);
    add_metric(&out, "kith/data_hidden", f->data_hidden ? FIXED_ONE : 0, METRIC_UNIT_COUNT);
    out.count += path_report_collect(out.metrics + out.count, c, t, mem);
    collect_flapping(&out, c, t);
    collect_shortages(&out, f);
    collect_data_fault(&out, c, t);
    collect_backup_pause(&out, c);
    collect_audit_breaks(&out, c, t);
    collect_services(&out, &c->catalog, t);
    collect_failed_releases(&out, &c->catalog, t);
    collect_volumes(&out, &c->catalog, t);
    collect_incidents(&out, &c->catalog, &incidents);
    collect_shared_users(&out, c);
    collect_bus_growth(&out, &c->catalog, t->state);
    collect_members(&out, c, t, f->disk_failed);
    collect_failed_repairs(&out, &c->catalog, t->state);
    collect_realms(&out, c, t);
    collect_receivers(&out, &c->catalog, t);
    collect_upkeep(&out, &c->catalog, t);
    *ret_n = out.count;
    return out.metrics;
}

/* Returns the service of a series service/NAME/..., or NULL for another series or a removed service. */
static const struct service *service_of(const struct catalog *c, struct bytes series)
{
    const struct bytes prefix = bytes_str("service/");

    if (!bytes_starts(series, prefix))
        return NULL;
    struct bytes name = bytes_of(series.data + prefix.len, series.len - prefix.len);
    const uint8_t *end = name.len ? memchr(name.data, '/', name.len) : NULL;

    name.len = end ? (size_t)(end - name.data) : name.len;
    return catalog_find(c, name);
}

static bool is_permanently_gone(const struct members *members, const struct ulid *node)
{
    const struct member *m = members_get(members, node);

    return !m || m->forgotten || m->state == MEMBER_STATE_LEFT || m->state == MEMBER_STATE_UNKNOWN;
}

bool alert_inputs_can_evaluate(const struct alert_inputs *f, const struct context *c,
                               const struct turn *t, struct bytes series, const struct ulid *node)
{
    const struct service *s;

    if (bus_series_matches(series) && catalog_find(&c->catalog, bytes_str(BUS_SERVICE)))
        return is_bus_reporter(c) && is_fresh(f, t);
    if (!evaluator_is_per_host(series) && !ulid_is_zero(node) && node_is_alive(&c->catalog, node))
        return ulid_equal(node, &c->self) && is_fresh(f, t); /* only that host has measured it */
    if (!evaluator_is_per_host(series)) {
        s = service_of(&c->catalog, series);
        return coordinator_is_self(&c->catalog, s ? &s->id : &cluster_scope);
    }
    if (!ulid_equal(node, &c->self))
        return is_permanently_gone(c->catalog.members, node) &&
               coordinator_is_self(&c->catalog, &cluster_scope);
    return is_fresh(f, t) || bytes_equal_str(series, SERIES_WRITE_BACKLOG) ||
           bytes_equal_str(series, SERIES_CLOCK_SKEW) || bytes_equal_str(series, SERIES_MESH) ||
           bytes_equal_str(series, SERIES_INGRESS) || bytes_equal_str(series, SERIES_AUDIT) ||
           bytes_equal_str(series, SERIES_NETWORK) ||
           bytes_equal_str(series, SERIES_PORT_CONFLICTS) || bytes_equal_str(series, SERIES_IPV6) ||
           bytes_equal_str(series, SERIES_PAUSED) || bytes_equal_str(series, SERIES_MAJORITY) ||
           path_report_has_series(series) || is_shortage(series);
}
