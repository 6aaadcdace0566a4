#include "core/control/requests/request.h"

#include "core/auth/authority.h"
#include "core/control/alerts/alert_requests.h"
#include "core/control/bus/bus_request.h"
#include "core/control/bus/gateway_plan.h"
#include "core/control/commands/batches.h"
#include "core/control/commands/command.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/drill.h"
#include "core/control/commands/write_conflicts.h"
#include "core/control/control_internal.h"
#include "core/control/dns_records/dns_requests.h"
#include "core/control/endpoints/queries.h"
#include "core/control/endpoints/registrar.h"
#include "core/control/federation/bridge_requests.h"
#include "core/control/federation/bridge_show.h"
#include "core/control/federation/replication_plan.h"
#include "core/control/federation/residency.h"
#include "core/control/federation/standby/bridge_streams.h"
#include "core/control/federation/standby/realm_requests.h"
#include "core/control/federation/standby/realm_vote.h"
#include "core/control/flags/flag_requests.h"
#include "core/control/healing/heal_requests.h"
#include "core/control/host/eviction_setting.h"
#include "core/control/host/slot_handover.h"
#include "core/control/host/step_down.h"
#include "core/control/kv/bridge_grant.h"
#include "core/control/kv/grant_request.h"
#include "core/control/kv/paxos/voters_reset.h"
#include "core/control/kv/session_list.h"
#include "core/control/requests/audit_requests.h"
#include "core/control/requests/backup_requests.h"
#include "core/control/requests/blame.h"
#include "core/control/requests/data_request.h"
#include "core/control/requests/exec.h"
#include "core/control/requests/explain.h"
#include "core/control/requests/firewall_requests.h"
#include "core/control/requests/graph_requests.h"
#include "core/control/requests/health_request.h"
#include "core/control/requests/https_requests.h"
#include "core/control/requests/ingress_requests.h"
#include "core/control/requests/jobs.h"
#include "core/control/requests/list_requests.h"
#include "core/control/requests/metrics_report.h"
#include "core/control/requests/mount_requests.h"
#include "core/control/requests/port_report.h"
#include "core/control/requests/receiver_test.h"
#include "core/control/requests/retained_requests.h"
#include "core/control/requests/rollout.h"
#include "core/control/requests/stack_requests.h"
#include "core/control/requests/telemetry_requests.h"
#include "core/control/requests/what_if_requests.h"
#include "core/control/requests/why_not.h"
#include "core/control/secrets/secret_requests.h"
#include "core/control/storage/volume_list.h"
#include "core/wire/gen/request_handlers.h"

/* How a message is dispatched. proto/ declares it. */
struct handler {
    void (*call)(struct control *c, struct turn *t, const struct incoming *in, bool forwarded);
    bool forwardable;
    bool ignore_forgotten;
};

/* `call` is NULL if the message is not handled in src/core/control. */
static struct handler handler_of(uint32_t kind);

/* Checks the sender's kind, and fails the request if it is not allowed. control_authorize() has already checked its
 * roles. */
static bool authorize_sender(struct turn *t, const struct incoming *in, enum authority_verb verb)
{
    if (authority_may_send(in->who.kind, verb))
        return true;
    turn_fail(t, in, FAIL_CODE_NOT_ALLOWED, "a %s may not do this",
              principal_kind_name(in->who.kind));
    return false;
}

/* ---- handlers that combine several modules ---- */

static void receive_change(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct change request;
    struct wire_error err;
    bool halts =
        !change_decode(&request, in->payload, &mem, &err) && request.kind == COMMAND_KIND_STOP_ALL;

    arena_deinit(&mem);
    if (!halts || authorize_sender(t, in, AUTHORITY_HALT))
        command_change(c, t, in);
}

static void receive_app_metrics(struct control *c, struct turn *t, const struct incoming *in)
{
    app_metrics_receive(&c->metrics.apps, &c->context, &c->local_instances, t, in);
    control_check_demand(c, t);
}

static void receive_volume_change(struct control *c, struct turn *t, const struct incoming *in)
{
    volume_requests_receive(&c->storage.requests, &c->context, t, in);
    c->context.dirty = true;
}

static void take_realm_or_drill(struct control *c, struct turn *t, const struct incoming *in)
{
    if (!drill_handle_request(c, t, in))
        realm_take_over(&c->context, t, in);
}

/* Handles a request that another host sends on behalf of its client. That client must be allowed to send the inner
 * request. */
static void receive_forward(struct control *c, struct turn *t, const struct incoming *in)
{
    struct forward request;
    struct arena mem = {0};
    struct wire_error err;

    if (forward_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else {
        struct handler handler = handler_of(request.kind);
        struct incoming inner = *in;

        inner.payload = request.payload;
        inner.who =
            (struct principal){.kind = request.principal_kind, .name = request.principal_name};
        if (!authorize_sender(t, &inner, authority_verb_of(request.kind)))
            ; /* the refusal has been sent */
        else if (exec_is_unchecked(&request, &mem))
            exec_refuse_unchecked(&c->pending_reads, t, &inner);
        else if (handler.forwardable)
            handler.call(c, t, &inner, /* forwarded= */ true);
        else
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this request cannot be forwarded");
    }
    arena_deinit(&mem);
}

/* Passes the response to a `forward` to the module that waits for it. */
static void receive_forwarded(struct control *c, struct turn *t, const struct incoming *in)
{
    if (!kv_forward_on_response(&c->kv, t, in) &&
        !check_now_on_response(&c->check_waiters, t, in) &&
        !why_output_on_response(&c->why_requests, t, in) && !path_survey_on_response(c, t, in) &&
        !log_list_on_response(&c->log_lists, &c->context, in))
        host_query_relay_response(&c->pending_reads, t, in);
}

/* ---- dispatch ---- */

#include "core/wire/gen/dispatch.inc"

/* Whether the sender was removed with `kith host rm`. Such a host deletes its data as soon as it learns of the
 * removal, so it would neither use nor return a lease or a run. */
static bool is_from_forgotten_host(const struct control *c, const struct incoming *in)
{
    const struct member *sender = members_get(c->context.catalog.members, &in->who.id);

    return sender && sender->forgotten;
}

bool request_receive(struct control *c, struct turn *t, const struct incoming *in)
{
    struct handler handler = handler_of(in->envelope->kind);

    if (!handler.call)
        return false;
    if (authorize_sender(t, in, authority_verb_of(in->envelope->kind)) &&
        !(handler.ignore_forgotten && is_from_forgotten_host(c, in)))
        handler.call(c, t, in, /* forwarded= */ false);
    return true;
}
