#include "core/control/control.h"
#include "core/control/endpoints/orphaned_registrations.h"
#include "core/control/host/file_watch.h"
#include "core/control/host/legacy_state.h"
#include "core/control/host/request_drain.h"

#include "core/control/access/access_requests.h"
#include "core/control/access/orphan_tokens.h"
#include "core/control/audit/audit.h"
#include "core/control/catalog/ingress_claims.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/commands/relocation.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/mesh_canaries.h"
#include "core/control/endpoints/queries.h"
#include "core/control/endpoints/registrar.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/control/federation/bridges.h"
#include "core/control/flags/flag_rollouts.h"
#include "core/control/host/adopt.h"
#include "core/control/host/app_token.h"
#include "core/control/host/disk_limit.h"
#include "core/control/host/disk_pressure.h"
#include "core/control/host/eviction_setting.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/host.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/memory_pressure.h"
#include "core/control/host/mesh_use.h"
#include "core/control/host/preflight.h"
#include "core/control/host/pressure_metrics.h"
#include "core/control/host/rebind.h"
#include "core/control/network/inbound_ports.h"
#include "core/control/network/path_report.h"
#include "core/control/network/silent_hosts.h"
#include "core/control/network/traffic_meter.h"
#include "core/control/operations/operation_runner.h"
#include "core/control/operations/rehearsal.h"
#include "core/control/placement/ranking.h"
#include "core/control/placement/version_check.h"
#include "core/control/requests/audit_requests.h"
#include "core/control/requests/backup_requests.h"
#include "core/control/requests/metrics_report.h"
#include "core/control/requests/mount_requests.h"
#include "core/control/requests/request.h"
#include "core/control/requests/retained_requests.h"
#include "core/control/stacks/serving.h"
#include "core/control/storage/volume_home.h"
#include "core/state/cluster_time.h"
#include "core/state/table_schema.h"
#include "core/wire/gen/run.h"
#include "core/wire/task_flags.h"
#include "lib/base/mem.h"

struct control *control_new(const struct members *members)
{
    struct control *c = mem_alloc(sizeof(*c));

    catalog_init(&c->context.catalog, members, &c->scheduler.lost_hosts,
                 &c->endpoints.discovery.changes);
    c->context.mesh_addrs = mesh_addresses_new();
    c->context.network = &c->network;
    c->traffic_meter = traffic_meter_new();
    c->operations = operation_runner_new();
    c->context.audit = audit_new(members);
    c->context.disk_pressure = disk_pressure_new();
    c->context.memory_pressure = memory_pressure_new();
    c->context.deadline_us = c->context.kv_deadline_us = KITH_NEVER;
    return c;
}

void control_free(struct control *c)
{
    if (!c)
        return;
    authorizer_deinit(&c->authorizer);
    audit_free(c->context.audit);
    disk_pressure_free(c->context.disk_pressure);
    memory_pressure_free(c->context.memory_pressure);
    local_instances_deinit(&c->local_instances);
    scheduler_deinit(&c->scheduler);
    traffic_moves_drop_plan(&c->rebalancer.traffic);
    traffic_meter_free(c->traffic_meter);
    slot_migration_deinit(&c->inbound_moves);
    operation_runner_free(c->operations);
    storage_deinit(&c->storage);
    cmd_tracker_deinit(&c->cmd_tracker);
    release_watch_deinit(&c->release_watch);
    registrations_deinit(&c->endpoints.registrations);
    check_ttl_deinit(&c->endpoints.check_ttl);
    checkrun_deinit(&c->endpoints.check_runner);
    maintenance_deinit(&c->endpoints.maintenance);
    kv_forwards_deinit(&c->kv.forwards);
    check_requests_deinit(&c->check_waiters);
    why_output_deinit(&c->why_requests);
    path_survey_deinit(&c->path_surveys);
    log_searches_deinit(&c->log_lists);
    service_listings_deinit(&c->service_listings);
    kv_server_deinit(&c->kv.server);
    keyfeed_deinit(&c->kv.keyfeed);
    proposer_deinit(&c->kv.proposer);
    acceptor_deinit(&c->kv.acceptor);
    sessions_deinit(&c->kv.sessions);
    renewals_deinit(&c->kv.renewals);
    state_backups_deinit(&c->backup_requests);
    alerts_deinit(&c->alerts);
    bridges_deinit(&c->bridges);
    autoscaler_deinit(&c->autoscaler);
    flag_reports_deinit(&c->flag_reports);
    healing_deinit(&c->remediation);
    failover_deinit(&c->endpoints.failover);
    remote_mesh_deinit(&c->endpoints.remote_mesh);
    app_metrics_deinit(&c->metrics.apps);
    mesh_report_deinit(&c->mesh_report);
    mesh_trust_deinit(&c->mesh_trust);
    https_deinit(&c->https);
    dns_writer_deinit(&c->dns_writer);
    telemetry_agent_deinit(&c->telemetry);
    network_deinit(&c->network);
    port_guard_deinit(&c->port_guard);
    discovery_deinit(&c->endpoints.discovery);
    context_deinit(&c->context);
    mem_free(c);
}

/* A service row from a host that is considered dead means that a partition is healing. The other side's remaining
 * decisions have yet to arrive. */
static void detect_partition_heal(struct control *c, const struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_SERVICE && !ulid_is_zero(&row->origin) &&
        !node_is_alive(&c->context.catalog, &row->origin))
        slot_eval_on_member_joined(&c->scheduler, t);
}

/* Applies the current version of a row, whichever host wrote it. */
static void apply_row(struct control *c, struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_CLUSTER) {
        relocation_on_row(c, t, row);
        queries_on_row(&c->endpoints.discovery.changes, row);
    } else {
        detect_partition_heal(c, t, row);
    }
    if (row->table == TABLE_ID_VOTERS)
        acceptor_on_row(&c->kv, t);
    context_on_row(&c->context, t, row);
    if (row->table == TABLE_ID_INSTANCE)
        adopt_delete_stale_row(&c->local_instances, &c->context, t, row);
}

static void load_rows(struct control *c, struct turn *t)
{
    /* Specifications and counts are loaded through the row of their service. */
    static const enum table_id tables[] = {TABLE_ID_NAME,     TABLE_ID_SERVICE, TABLE_ID_PLACEMENT,
                                           TABLE_ID_INSTANCE, TABLE_ID_LEASE,   TABLE_ID_VOTERS};

    for (size_t k = 0; k < sizeof(tables) / sizeof(tables[0]); k++) {
        struct row row = {0};

        while (state_walk(t->state, tables[k], &row))
            catalog_apply_row(&c->context.catalog, t->state, &row, t->now_us);
    }
    struct row row = {0};

    while (state_walk(t->state, TABLE_ID_REGISTRATION, &row))
        registrations_on_row(&c->endpoints, &c->context, t, &row);
    row = (struct row){0};
    while (state_walk(t->state, TABLE_ID_CLUSTER, &row))
        relocation_on_row(c, t, &row);
    row = (struct row){0};
    while (state_walk(t->state, TABLE_ID_MAINTENANCE, &row))
        maintenance_on_row(&c->endpoints, &c->context, &row);
    row = (struct row){0};
    while (state_walk(t->state, TABLE_ID_ALERT, &row))
        quarantines_on_row(&c->context.quarantines, t->state, row.key);
}

static void update_ingress(struct control *c, struct turn *t)
{
    ingress_tick(&c->ingress, &c->endpoints, &c->context, t, &c->mesh_report.status,
                 path_report_is_cut_off(&c->context, t),
                 inbound_ports_is_ingress_closed(c->alerts.inputs.samples,
                                                 c->alerts.inputs.samples_n, t->state));
}

static void update_mesh(struct control *c, struct turn *t)
{
    update_ingress(c, t);
    https_set_listening(&c->https, &c->context, t, c->endpoints.discovery.ingress_listening);
    mesh_use_update(&c->endpoints, &c->context, &c->local_instances, t->now_us);
    mesh_trust_tick(&c->mesh_trust, &c->context, t, c->endpoints.discovery.mesh_used,
                    mesh_report_state(&c->mesh_report));
}

void control_note_previous_run(struct control *c, const struct ulid *self)
{
    const struct member *m = members_get(c->context.catalog.members, self);

    c->ingress.upgraded = m && m->row && m->row->feature_level < FEATURE_INGRESS;
}

void control_start(struct control *c, struct turn *t, const struct event_start *start)
{
    struct context *ctx = &c->context;
    ctx->self = start->node;
    ctx->catalog.self = start->node;
    ctx->catalog.state = t->state;
    ctx->catalog.voters.first_start = t->first_start;
    hostaddr_init(&ctx->host, start);
    ctx->cluster_name = bytes_of(mem_copy(start->cluster_name.data, start->cluster_name.len),
                                 start->cluster_name.len);
    ctx->capacity = start->capacity;
    ctx->allocatable = ranking_allocatable(&start->capacity, &start->allocatable);
    ctx->started_us = t->now_us;
    ctx->started_ms = t->wall_us / KITH_MS;
    ctx->kernel_boot = start->kernel_boot;
    scheduler_start(&c->scheduler, ctx->catalog.members, t);
    ports_init(&c->local_instances.ports, start->port_low, start->port_high);
    c->endpoints.discovery.changes.enabled = start->lookups;
    c->kv.keyfeed.enabled = start->keys;
    c->metrics.enabled = start->history;
    c->endpoints.check_runner.allow_scripts = start->check_scripts;
    c->endpoints.check_runner.allow_other_hosts = start->check_other_hosts;
    mesh_addresses_load(ctx->mesh_addrs, start);
    mesh_trust_start(&c->mesh_trust, start);
    sealing_start(&c->secret_sealer, ctx, t, start);
    bridges_start(&c->bridges, start);
    authorizer_start(c, t);
    audit_start(ctx->audit, t, start);
    app_token_init_key(ctx, start);
    context_update_token_origin(ctx, t);
    load_rows(c, t);
    ingress_start(&c->ingress, ctx, start->ingress);
    network_start(&c->network, ctx, t, start);
    /* In the first step, because the daemon removes a filter for which that has no plan. */
    (void)port_guard_reconcile(&c->port_guard, ctx, t);
    telemetry_agent_start(&c->telemetry, ctx, t, start->version);
    storage_load_volumes(ctx, t);
    (void)serving_advance(&ctx->catalog, /* poll= */ true);
    registrar_update_addresses(&c->endpoints, ctx, t);
    discovery_schedule_full(&c->endpoints, ctx, t, t->now_us);
    c->kv.reconfig.down_limit_us = start->voter_timeout_us;
    acceptor_start(&c->kv, t, start);
    sessions_start(&c->kv, ctx, t);
    kv_server_start(&c->kv, t);
    legacy_state_find(&c->storage.legacy_services, ctx, t->state);
    adopt_instances(&c->local_instances, ctx, t, start);
    backup_runs_start(&c->storage.backups, &c->local_instances, ctx, t);
    cmd_tracker_take_over(&c->cmd_tracker, ctx, t, &ctx->self);
    /* Update the mesh before lookups are published, so that an HAProxy that kept running gets its endpoints
     * immediately. */
    update_mesh(c, t);
    ctx->dirty = true;
}

bool control_receive(struct control *c, struct turn *t, const struct incoming *in)
{
    return request_receive(c, t, in) || access_receive(&c->context, t, in);
}

void control_respond_after_ack(struct control *c, struct turn *t, const struct incoming *in,
                               const struct ack *ack, enum wire_kind kind, struct bytes payload)
{
    struct confirm_rows rows = {0};

    if (ack->kind != ACK_KIND_LOCAL)
        confirm_add_local_writes(&rows, t);
    confirm_respond(&c->context, t, in, ack, &rows, kind, payload);
    confirm_rows_deinit(&rows);
}

static void propagate_member_change(struct control *c, struct turn *t, const struct ulid *id)
{
    catalog_on_member_changed(&c->context.catalog, t->state, id, t->now_us);
    registrations_republish_node(&c->endpoints, &c->context, id);
    kv_server_on_member(&c->kv, t, id);
    kv_forward_on_member(&c->kv, &c->context, t, id);
    lookup_changes_add_member(&c->endpoints.discovery.changes, id);
    rebalancer_on_member(&c->rebalancer);
    network_mark_dirty(&c->network, &c->context);
    c->context.dirty = true;
}

/* Returns whether a host that was lost has returned with a new daemon, so that its instances may be gone. False if
 * only the daemon restarted and the host stayed reachable. */
static bool is_new_daemon_after_loss(const struct context *c, const struct member *m,
                                     const struct member *before)
{
    return !ulid_equal(&m->id, &c->self) && before->state == MEMBER_STATE_DEAD && before->row &&
           m->row && before->row->started_ms != m->row->started_ms &&
           (!before->restarting || lost_hosts_is_unreachable(c->catalog.lost_hosts, &m->id));
}

static void apply_member_row(struct control *c, struct turn *t, const struct row *row,
                             const struct member *before)
{
    struct ulid id;

    if (row->key.len != sizeof(id.b))
        return;
    for (size_t k = 0; k < sizeof(id.b); k++)
        id.b[k] = row->key.data[k];
    const struct member *m = members_get(c->context.catalog.members, &id);

    if (m && m->state == MEMBER_STATE_ALIVE && before->state != MEMBER_STATE_ALIVE)
        slot_eval_on_member_joined(&c->scheduler, t);
    if (m && m->state == MEMBER_STATE_ALIVE && is_new_daemon_after_loss(&c->context, m, before)) {
        catalog_set_unconfirmed(&c->context.catalog, t->state, &id, /* on= */ true);
        lost_hosts_on_return(&c->scheduler.lost_hosts, &id, t->now_us);
    }
    if (m && m->state != MEMBER_STATE_ALIVE && before->state == MEMBER_STATE_ALIVE)
        cmd_tracker_take_over(&c->cmd_tracker, &c->context, t, &id);
    if (m)
        network_on_member(&c->network, t, before, m);
    lost_hosts_on_member(&c->scheduler.lost_hosts, c->context.catalog.members, &id, t->now_us);
    c->endpoints.orphan_probe_us = t->now_us;
    propagate_member_change(c, t, &id);
}

kith_time control_watch_lost_hosts(struct control *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;
    struct ulid id;

    while (lost_hosts_poll_changes(&c->scheduler.lost_hosts, t, c->context.catalog.members, &at_us,
                                   &id))
        propagate_member_change(c, t, &id);
    while (lost_hosts_pop_returned(&c->scheduler.lost_hosts, t->now_us, &at_us, &id)) {
        catalog_set_unconfirmed(&c->context.catalog, t->state, &id, /* on= */ false);
        propagate_member_change(c, t, &id);
    }
    orphaned_reconcile(&c->endpoints, &c->context, &c->scheduler.lost_hosts, t, &at_us);
    bool mesh_used = c->endpoints.discovery.mesh_used;

    if ((mesh_used || c->context.catalog.uses_networks || c->context.catalog.volumes.pooled_n) &&
        silent_hosts_watch(&c->scheduler.lost_hosts, &c->context, t, mesh_used, &at_us)) {
        network_mark_dirty(&c->network, &c->context);
        c->context.dirty |= c->context.catalog.volumes.pooled_n > 0; /* a failover may be due */
    }
    return at_us;
}

static void apply_alert_row(struct control *c, struct turn *t, const struct row *row)
{
    alerts_on_row(&c->alerts, t, row);
    healing_on_row(&c->remediation, &c->context, t, row);
}

/* A released hold no longer names its stack. */
static void apply_stack_hold(struct control *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->context.catalog)
    ingress_claims_republish(&c->context.catalog, s);
    network_mark_dirty(&c->network, &c->context);
}

void control_on_row(struct control *c, struct turn *t, const struct row *row,
                    const struct member *before)
{
    if (mesh_trust_on_row(&c->mesh_trust, row))
        c->context.mesh_check_due = c->context.dirty = true;
    sealing_on_row(&c->secret_sealer, &c->context, t, row);
    storage_on_row(&c->storage, &c->context, t, row);
    operation_runner_on_row(c, t, row);
    auto_update_on_row(&c->auto_update, &c->context, row);
    if (row->table == TABLE_ID_SERVICE || row->table == TABLE_ID_SPEC)
        c->endpoints.failover.items_valid = false;
    if (row->table == TABLE_ID_ADMISSION || row->table == TABLE_ID_ROTATION)
        authorizer_on_key_row(c, row);
    if (bridges_on_row(&c->bridges, row, t->now_us))
        c->context.deadline_us = t->now_us;
    if (before)
        apply_member_row(c, t, row, before);
    else if (rolebook_has_table(row->table))
        authorizer_on_row(c, t, row);
    else if (row->table == TABLE_ID_BUS_HOLDER)
        bus_tokens_on_row(&c->authorizer.bus_tokens, &c->context, t, row);
    else if (row->table == TABLE_ID_AUDIT || row->table == TABLE_ID_AUDIT_HEAD)
        audit_on_row(c->context.audit, t, row);
    else if (row->table == TABLE_ID_REGISTRATION)
        /* A registration never causes an instance to be scheduled or started. */
        registrations_on_row(&c->endpoints, &c->context, t, row);
    else if (row->table == TABLE_ID_MAINTENANCE)
        maintenance_on_row(&c->endpoints, &c->context, row);
    else if (row->table == TABLE_ID_KEY || row->table == TABLE_ID_LOCK)
        kv_server_on_row(&c->kv, &c->context, t, row);
    else if (row->table == TABLE_ID_SESSION)
        sessions_on_row(&c->kv, &c->context, t, row);
    else if (row->table == TABLE_ID_REMOTE || row->table == TABLE_ID_BRIDGE)
        remote_lookup_on_row(&c->endpoints.discovery.changes, row);
    else if (row->table == TABLE_ID_CANARY)
        mesh_canaries_on_row(&c->endpoints.discovery.changes, &c->context, t, row);
    else if (row->table == TABLE_ID_FLAG)
        flag_rollouts_on_row(&c->flag_reports, &c->endpoints.discovery.changes, &c->context, t,
                             row);
    else if (row->table == TABLE_ID_COMMAND_EVENT)
        cmd_tracker_on_event_row(&c->cmd_tracker, &c->context, t, row);
    else if (row->table == TABLE_ID_BATCH || row->table == TABLE_ID_DECISION)
        executor_on_row(c, t, row);
    else if (row->table == TABLE_ID_ALERT)
        apply_alert_row(c, t, row);
    else if (stack_holds_is_row(row))
        apply_stack_hold(c);
    else if (table_feeds(row->table, FEEDS_CATALOG))
        apply_row(c, t, row);
    network_on_row(&c->network, &c->context, row);
    port_guard_on_row(&c->port_guard, &c->context, t, row);
    https_on_row(&c->https, &c->context, t, row);
    telemetry_agent_on_row(&c->telemetry, row);
    adopt_correct_rows(&c->local_instances, &c->context, t, row);
}

void control_on_ports_reserved(struct control *c, struct turn *t,
                               const struct event_ports_probed *e)
{
    struct local_instance *inst = local_instance_find(&c->local_instances, &e->instance);

    /* The instance is about to start, and HAProxy should be up as soon as it is. */
    mesh_use_update(&c->endpoints, &c->context, &c->local_instances, t->now_us);
    if (inst && !rebind_on_ports_checked(&c->context, t, inst, e))
        lifecycle_on_ports_checked(&c->local_instances, &c->context, t, inst, e);
    c->context.dirty = true;
}

void control_on_started(struct control *c, struct turn *t, const struct event_started *e)
{
    struct local_instance *inst = local_instance_find(&c->local_instances, &e->instance);

    if (inst)
        lifecycle_on_started(&c->local_instances, &c->context, t, inst, e);
    c->context.dirty = true;
}

void control_on_exited(struct control *c, struct turn *t, const struct event_exited *e)
{
    struct local_instance *inst = local_instance_find(&c->local_instances, &e->instance);

    if (inst && inst->phase != PHASE_IDLE && inst->phase != PHASE_CHECKING_PORTS)
        lifecycle_on_exited(&c->local_instances, &c->context, t, inst, e);
    else
        lifecycle_clean(t, &e->instance); /* No local instance owns this process; see adopt.h. */
    c->context.dirty = true;
}

/* Several modules start probes, so the result is offered to each until one recognizes it. */
void control_on_check_result(struct control *c, struct turn *t, const struct event_checked *e)
{
    struct local_instance *inst = local_instance_find(&c->local_instances, &e->instance);

    struct context *ctx = &c->context;
    struct ulid changed_node;

    if (network_on_check_result(&c->network, ctx, t, e))
        return;
    if (bridges_on_check_result(&c->bridges, e) ||
        reachability_on_check_result(&c->remediation.reachability, &c->local_instances, ctx, t,
                                     e)) {
        ctx->dirty = true;
        return;
    }
    if (lost_hosts_on_probe_result(&c->scheduler.lost_hosts, e, &changed_node)) {
        ctx->dirty = true;
        if (!ulid_is_zero(&changed_node)) {
            c->scheduler.recheck_us = t->now_us;
            registrations_republish_node(&c->endpoints, &c->context, &changed_node);
        }
        return;
    }
    struct event_checked redacted = *e;

    if (inst) {
        redacted.text = health_probes_redact(inst, e, &t->out->mem);
        listen_wait_on_check_result(&c->local_instances, ctx, t, inst, e);
        route_wait_on_check_result(ctx, t, inst, e);
    }
    if (!inst) {
        ctx->dirty = true;
        if (checkrun_on_result(&c->endpoints, ctx, t, e))
            return;
    } else if (request_drain_on_count(ctx, t, inst, e) ||
               health_probes_on_result(ctx, t, inst, &redacted)) {
        ctx->dirty = true;
    } else { /* the common case: the result changes no decision */
        inst->deadline_us = kith_time_min(inst->deadline_us, lifecycle_deadline(inst));
        c->local_instances.deadline_us =
            kith_time_min(c->local_instances.deadline_us, inst->deadline_us);
        ctx->deadline_us = kith_time_min(ctx->deadline_us, c->local_instances.deadline_us);
    }
    if (c->check_waiters.count > 0)
        ctx->dirty = true;
    check_now_on_result(&c->local_instances, &c->check_waiters, t, &redacted);
}

void control_on_disk_usage(struct control *c, struct turn *t, const struct event_disk_measured *e)
{
    struct local_instance *inst = local_instance_find(&c->local_instances, &e->instance);

    if (e->scope != MEASURE_SCOPE_ROUTINE) {
        disk_pressure_on_measured(&c->local_instances, &c->context, t, e);
        return;
    }
    if (inst)
        disk_limit_on_measured(&c->context, t, inst, e->bytes);
    /* A data directory that is a volume has the id of the first instance that ran on it. */
    volume_home_on_size(&c->storage.tasks, &c->local_instances, &c->context, t, e);
    c->context.dirty = true;
}

void control_on_pressure(struct control *c, struct turn *t, const struct event_pressure *e)
{
    rehearsal_on_pressure(c, t, e);
    memory_pressure_on_event(&c->local_instances, &c->context, t, e);
    disk_pressure_on_event(&c->local_instances, &c->context, t, e);
}

void control_on_timezone(struct control *c, struct turn *t, const struct event_zone_read *e)
{
    tz_cache_on_read(&c->context.time_zones, t, e);
    c->scheduler.job_check_us = t->now_us;
    c->context.dirty = true;
}

void control_on_measurements(struct control *c, struct turn *t, const struct event_measure *e)
{
    metrics_report_add_usage(c, e);
    alert_inputs_replace(&c->alerts.inputs, e->metrics, e->metrics_n, t->now_us);
    control_metrics_measure(&c->metrics, &c->mesh_report, &c->context, &c->local_instances,
                            &c->alerts, &c->autoscaler, t);
}

/* Moves decisions away from hosts whose disk writes have stalled. */
static void check_stalled_disks(struct control *c, struct turn *t)
{
    struct catalog *catalog = &c->context.catalog;
    struct ulid id;

    while (
        stalled_nodes_update(&catalog->stalled_nodes, catalog->members, t->loads, t->now_us, &id)) {
        catalog_reset_coordinators(catalog);
        kv_server_on_member(&c->kv, t, &id);
        c->context.dirty = true;
    }
}

void control_on_sample(struct control *c, struct turn *t)
{
    /* Otherwise a wrong clock makes every backup and certificate look old. */
    struct turn corrected = *t;

    corrected.wall_us = cluster_time_now(t->state);
    c->alerts.inputs.network_down = c->network.problem.len > 0;
    c->alerts.inputs.ipv6_down = c->network.status.ipv6_problem.len > 0;
    c->alerts.inputs.port_conflicts = c->network.status.ports_in_use_n;
    c->alerts.inputs.disk_failed =
        disk_watch_tick(&c->storage.disk, &c->local_instances, &c->context, t,
                        inventory_has_data(&c->storage.inventory));
    c->alerts.inputs.data_hidden = c->storage.disk.hides_data;
    network_tick(&c->network, &c->context, t, c->endpoints.discovery.mesh_used);
    eviction_setting_apply_default(&c->context, t);
    memory_pressure_tick(&c->local_instances, &c->context, t);
    pressure_metrics_update(&c->alerts.inputs, &c->local_instances, &c->context, t->now_us);
    alerts_tick(&c->alerts, &c->context, &corrected);
    update_mesh(c, t);
    dns_writer_tick(&c->dns_writer, &c->kv, &c->context, t);
    dns_client_check_tick(&c->dns_client_check, &c->context, t);
    operation_runner_start_scheduled(c, t);
    mesh_canaries_tick(&c->context, t, &c->mesh_report.status);
    version_check_on_mesh_status(&c->scheduler, &c->context, t, &c->mesh_report.status);
    flag_reports_flush(&c->flag_reports, &c->context, t);
    flag_rollouts_tick(&c->context, t);
    check_stalled_disks(c, t);
    backup_runs_tick(&c->storage.backups, &c->local_instances, &c->context, t);
    inventory_tick(&c->storage.inventory, &c->context, t);
    app_token_sweep(&c->local_instances, &c->context, t);
    orphan_tokens_update(c, t);
    subscriptions_recheck(&c->authorizer.subscriptions);
    /* The mesh reports a request that waits for an instance only once. */
    control_check_demand(c, t);
    autoscaler_evaluate(&c->autoscaler, c, &c->context, &c->alerts.inputs, t);
    healing_tick(&c->remediation,
                 &(struct healing_deps){.control = c,
                                        .context = &c->context,
                                        .locals = &c->local_instances,
                                        .host_backoffs = &c->scheduler.host_backoffs,
                                        .alert_inputs = &c->alerts.inputs},
                 &corrected);
    bus_start_tick(&c->bus_start, c, &c->context, &c->bridges, t);
    if (telemetry_agent_tick(&c->telemetry, &c->context, t))
        metrics_report_push(c, t);
}

void control_on_data_moved(struct control *c, struct turn *t, const struct event_data_moved *e)
{
    if (e->number & TASK_FLAG(EXPORT_STEP)) {
        retained_requests_on_export_step(&c->storage.inventory, &c->pending_reads,
                                         &c->local_instances, &c->context, t, e);
        return;
    }
    bool is_inventory = retained_requests_on_result(&c->pending_reads, &c->context, t, e);

    inventory_on_result(&c->storage.inventory, &c->local_instances, &c->context, t, e);
    if (disk_watch_on_result(&c->storage.disk, t, e) || is_inventory ||
        backup_request_complete(&c->pending_reads, &c->context, t, e) ||
        mount_requests_on_result(&c->pending_reads, t, e) || path_survey_on_result(c, t, e) ||
        file_watch_on_result(&c->local_instances, &c->context, t, e))
        return;
    slot_migration_on_pass_done(&c->inbound_moves, &c->local_instances, &c->context, t, e);
    preflight_on_result(&c->local_instances, &c->context, t, e);
    if (!storage_on_result(&c->storage, &c->context, t, e))
        return;
    auto_update_on_result(c, t, e);
    c->context.dirty = true;
}

void control_on_lookup_failure(struct control *c, const struct turn *t)
{
    discovery_schedule_full(&c->endpoints, &c->context, t, t->now_us + DISCOVERY_RETRY);
}

void control_on_report_surge(struct control *c, kith_time until_us)
{
    c->scheduler.surge_until_us = until_us;
}

bool control_expects_starts(const struct control *c)
{
    return host_has_starting(&c->local_instances) || scheduler_has_unplaced(&c->context.catalog);
}

void control_on_caught_up(struct control *c)
{
    if (!c->context.caught_up)
        c->context.caught_up = c->context.dirty = true;
}

void control_publish_changes(struct control *c, struct turn *t)
{
    if (remote_mesh_republish_new(&c->endpoints, &c->context))
        /* The route to the remote cluster must be published. */
        c->bridges.dirty = c->context.dirty = true;
    discovery_publish(&c->endpoints, &c->context, t);
    mesh_addresses_save(c->context.mesh_addrs, t->state);
    keyfeed_flush(&c->kv, &c->context, t);
}

void control_leave(struct control *c, struct turn *t)
{
    if (!c->context.leaving)
        c->context.leaving_since_us = t->now_us;
    c->context.leaving = true;
    update_ingress(c, t);
    c->context.dirty = true;
}

kith_time control_prepare_restart(struct control *c, kith_time downtime_us)
{
    if (!c->context.pool_access.lease_until_us)
        return 0;
    c->storage.lease.downtime_us = downtime_us;
    c->context.dirty = true;
    return WRITE_LEASE_RESTART_WAIT;
}

bool control_is_idle(const struct control *c)
{
    struct service *s;

    if (c->storage.lease.downtime_us && !c->context.leaving)
        return !c->storage.lease.delays_restart;
    if (!host_is_idle(&c->local_instances) || c->kv.reconfig.resigning ||
        c->storage.delays_shutdown)
        return false;
    if (!c->context.halting)
        return true;
    SERVICES_FOREACH(s, &c->context.catalog)
    {
        if (service_count_running(&c->context.catalog, s))
            return false;
    }
    return true;
}

kith_time control_grace_end(const struct control *c)
{
    return host_grace_end(&c->local_instances);
}

struct ulid control_rebooting_host(const struct control *c)
{
    return c->context.rebooting.hands_over ? c->context.rebooting.node : (struct ulid){0};
}

bool control_is_halting(const struct control *c)
{
    return c->context.halting;
}
