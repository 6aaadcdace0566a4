/* Event entry points of the control plane (control.h). Each function passes an event, such as the result of a helper
 * process or a frame from another cluster, to the module that handles it. */
#include "core/control/audit/audit.h"
#include "core/control/control_internal.h"
#include "core/control/dns_records/dns_requests.h"
#include "core/control/federation/dispatch.h"
#include "core/control/federation/standby/bridge_streams.h"
#include "core/control/network/traffic_meter.h"
#include "core/control/operations/reboot_host.h"
#include "core/control/requests/audit_requests.h"
#include "core/control/requests/receiver_test.h"

void control_on_exec_output(struct control *c, struct turn *t, const struct event_exec_response *e)
{
    exec_relay_output(&c->pending_reads, t, e);
}

void control_on_log_read(struct control *c, struct turn *t, const struct event_log_read *e)
{
    if (!log_list_on_read(&c->log_lists, &c->context, e))
        logs_on_read(&c->pending_reads, &c->context, t, e);
}

static void handle_dns_result(struct control *c, struct turn *t, const struct dns_result *result)
{
    dns_client_check_on_result(&c->dns_client_check, &c->context, t, result);
    if (!dns_requests_on_result(&c->dns_writer, &c->context, t, result))
        dns_writer_on_result(&c->dns_writer, &c->kv, &c->context, t, result);
}

void control_on_action_done(struct control *c, struct turn *t, const struct event *e)
{
    if (e->kind == EVENT_ACME)
        https_on_result(&c->https, &c->context, t, &e->acme);
    else if (e->kind == EVENT_TELEMETRY)
        telemetry_agent_on_status(&c->telemetry, &e->telemetry);
    else if (e->kind == EVENT_REMEDIATED)
        healing_on_step_done(&c->remediation, t, &e->remediated);
    else if (e->kind == EVENT_DNS_RESULT)
        handle_dns_result(c, t, &e->dns_result);
    else if (e->kind == EVENT_REBOOT_FAILED)
        reboot_host_on_failure(&c->context, t, e->reboot_failed.why);
    else if (!receiver_test_on_result(&c->pending_reads, t, &e->notified) &&
             !rule_changes_on_result(&c->alerts.change, &c->context, t, &e->notified))
        notifier_handle_result(&c->alerts.notifier, &c->alerts.rules, &c->context, t, &e->notified);
}

void control_on_history_read(struct control *c, struct turn *t, const struct event_history_read *e)
{
    control_metrics_on_read(&c->pending_reads, t, e);
}

void control_on_audit_result(struct control *c, struct turn *t, const struct event_audited *e)
{
    audit_requests_complete(&c->pending_reads, &c->context, t, e);
}

void control_stop(struct control *c, struct turn *t)
{
    audit_stop(c->context.audit, t);
}

void control_on_backup_done(struct control *c, struct turn *t, const struct event_backed_up *e)
{
    state_backup_on_done(&c->backup_requests, t, e);
}

void control_check_demand(struct control *c, struct turn *t)
{
    struct arena mem = {0};

    if (!c->context.catalog.autoscaled_n)
        return;
    struct metric_value *metrics = arena_array(
        &mem, MESH_REPORT_SERVICES * MESH_REPORT_SERIES + APP_METRICS_MAX * APP_METRICS_SERIES,
        sizeof(*metrics));
    struct alert_inputs facts = {.samples = metrics};

    facts.samples_n = mesh_report_sample_recent(&c->mesh_report, t->now_us, metrics, &mem);
    facts.samples_n +=
        app_metrics_collect(&c->metrics.apps, t->now_us, metrics + facts.samples_n, &mem);
    if (facts.samples_n || c->mesh_report.status.services_n || c->network.loads.items_n ||
        c->autoscaler.demand.queues.count)
        demand_report_spikes(&c->autoscaler.demand, &c->context, &facts, &c->mesh_report.status, t);
    arena_deinit(&mem);
}

void control_on_mesh_status(struct control *c, struct turn *t, struct bytes status)
{
    mesh_report_update(&c->mesh_report, status, t);
    c->context.mesh_stale_reload = c->mesh_report.status.stale_reload;
    c->alerts.inputs.mesh_down = mesh_report_state(&c->mesh_report) == MESH_TRUST_FAILS;
    c->alerts.inputs.ingress_cert_bad = c->mesh_report.status.cert_problem.len > 0;
    mesh_trust_sync(&c->mesh_trust, &c->context, t, c->endpoints.discovery.mesh_used,
                    mesh_report_state(&c->mesh_report));
    control_check_demand(c, t);
    if (mesh_addresses_on_status(c->context.mesh_addrs, &c->mesh_report.status))
        c->context.dirty = true; /* an instance may be waiting for its mesh addresses */
    network_mark_dirty(&c->network, &c->context);
}

void control_on_network_event(struct control *c, struct turn *t, const struct event *e)
{
    if (e->kind == EVENT_LISTENERS) {
        network_on_listeners(&c->network, &c->context, t, &e->listeners);
    } else if (e->kind == EVENT_TRAFFIC) {
        traffic_meter_on_sample(c->traffic_meter, &c->context, t, &e->traffic);
    } else if (e->kind == EVENT_PORT_LOADS) {
        network_on_port_loads(&c->network, &e->port_loads);
        control_check_demand(c, t);
    } else if (e->kind == EVENT_PORT_FILTER) {
        port_guard_on_status(&c->port_guard, &c->context, t, &e->port_filter);
    } else if (e->kind == EVENT_BRIDGE_STREAM) {
        bridge_streams_send(&c->bridges, &c->context, t, e->bridge_stream.message);
    } else {
        network_on_applied(&c->network, &c->context, &e->network);
    }
}

void control_on_bridge_frame(struct control *c, struct turn *t, const struct event_frame *e)
{
    dispatch_bridge_frame(&c->bridges, &c->endpoints, &c->kv, &c->context, t, e);
}

uint32_t control_bridged_patterns(struct control *c, const struct bytes **ret, struct arena *mem)
{
    return c->bridges.links ? topic_bridge_list_patterns(&c->bridges, ret, mem) : 0;
}

void control_forward_topics(struct control *c, struct turn *t, const struct topic_message *messages,
                            uint32_t n)
{
    topic_bridge_forward(&c->bridges, &c->context, t, messages, n);
}

bool control_take_topic(struct control *c, const struct topic_message **ret,
                        struct bytes *ret_cluster)
{
    return topic_inbox_pop(&c->bridges.topic_inbox, ret, ret_cluster);
}

void control_on_one_way_contact(struct control *c, const struct turn *t, const struct ulid *node)
{
    tunnel_fallback_on_sign_of_life(&c->network.fallback, node, t->now_us);
}

void control_on_link(struct control *c, const struct event_link *link)
{
    bridges_on_link(&c->bridges, link);
    c->context.dirty = c->context.dirty || c->bridges.dirty;
}
