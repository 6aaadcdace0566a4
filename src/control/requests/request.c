#include "control/requests/request.h"

#include "auth/authority.h"
#include "control/alerts/alert_requests.h"
#include "control/bus/bus_request.h"
#include "control/commands/command.h"
#include "control/commands/deploy.h"
#include "control/commands/drill.h"
#include "control/control_internal.h"
#include "control/endpoints/queries.h"
#include "control/endpoints/registrar.h"
#include "control/federation/bridge_requests.h"
#include "control/federation/bridge_show.h"
#include "control/federation/replication_plan.h"
#include "control/federation/residency.h"
#include "control/federation/standby/ballot.h"
#include "control/federation/standby/realm_requests.h"
#include "control/flags/flag_requests.h"
#include "control/healing/heal_requests.h"
#include "control/host/handing.h"
#include "control/host/yield.h"
#include "control/kv/claiming.h"
#include "control/kv/joining.h"
#include "control/kv/paxos/voters_reset.h"
#include "control/kv/session_list.h"
#include "control/requests/answer.h"
#include "control/requests/audit_requests.h"
#include "control/requests/backup_requests.h"
#include "control/requests/data.h"
#include "control/requests/exec.h"
#include "control/requests/explain.h"
#include "control/requests/graph_requests.h"
#include "control/requests/health_request.h"
#include "control/requests/https_requests.h"
#include "control/requests/ingress_requests.h"
#include "control/requests/jobs.h"
#include "control/requests/metrics_report.h"
#include "control/requests/outlook.h"
#include "control/requests/port_report.h"
#include "control/requests/registry.h"
#include "control/requests/rollout.h"
#include "control/requests/stack_requests.h"
#include "control/requests/telemetry_requests.h"
#include "control/requests/why_not.h"
#include "control/secrets/secret_requests.h"

#include <string.h>

static bool allowed(struct turn *t, const struct incoming *in, enum authority_verb verb,
                    struct bytes object)
{
    (void)object; /* what roles say of it was asked at the door */
    if (authority_sends(in->who.kind, verb))
        return true;
    turn_fail(t, in, FAIL_CODE_NOT_ALLOWED, "a %s may not do this",
              principal_kind_name(in->who.kind));
    return false;
}

/* What a change is about decides who may ask for it. */
static bool change_allowed(struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct change request;
    struct wire_error err;
    bool halts =
        !change_decode(&request, in->payload, &mem, &err) && request.kind == COMMAND_KIND_STOP_ALL;

    arena_deinit(&mem);
    return allowed(t, in, halts ? AUTHORITY_HALT : AUTHORITY_CHANGE, (struct bytes){0});
}

/* What keys and sessions are asked for, by a client or by the peer that it asked. */
static bool receive_keys(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in, uint32_t kind, bool forwarded)
{
    switch (kind) {
    case WIRE_CHANGE_KEYS:
        control_keys_change(store, c, t, in, forwarded);
        return true;
    case WIRE_RENEW_SESSION:
        sessions_renew(store, c, t, in, forwarded);
        return true;
    case WIRE_END_SESSION:
        sessions_end(store, c, t, in, forwarded);
        return true;
    case WIRE_OPEN_SESSION:
        if (!forwarded)
            sessions_open(store, c, t, in);
        return !forwarded;
    default:
        return false;
    }
}

/* Another peer asks for a client of its own; what it asks for is asked about again. */
static void receive_forward(struct control *c, struct turn *t, const struct incoming *in)
{
    struct incoming inner = *in;
    struct forward request;
    struct arena mem = {0};
    struct wire_error err;

    if (forward_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else {
        inner.payload = request.payload;
        inner.who =
            (struct principal){.kind = request.principal_kind, .name = request.principal_name};
        if (!allowed(t, in, AUTHORITY_FORWARD, (struct bytes){0}) ||
            !allowed(t, &inner, authority_verb_of(request.kind), (struct bytes){0}))
            ; /* and it was told so */
        else if (request.kind == WIRE_GET_LOGS)
            logs_get(&c->reads, &c->context, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_LIST_LOGS)
            log_list_ask(&c->log_lists, &c->reads, &c->context, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_EXEC)
            exec_ask(&c->reads, &c->context, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_GET_HISTORY)
            control_metrics_get(&c->figures, &c->reads, &c->context, t, &inner,
                                /* forwarded= */ true);
        else if (request.kind == WIRE_GET_AUDIT || request.kind == WIRE_GET_AUDIT_HEADS)
            audit_requests_forwarded(&c->reads, &c->context, t, &inner, request.kind);
        else if (request.kind == WIRE_GET_HEALTH)
            health_request_answer(c, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_PROBE_BRIDGE)
            probing_ask(&c->bridges, &c->store, &c->context, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_READ_ABROAD)
            reading_ask(&c->bridges, &c->store, &c->context, t, &inner, /* forwarded= */ true);
        else if (request.kind == WIRE_GET_SNAPSHOTS)
            backup_request_receive(&c->reads, &c->context, t, &inner, request.kind);
        else if (request.kind == WIRE_CHECK_NOW)
            check_now_ask(c, t, &inner, /* forwarded= */ true);
        else if (!receive_keys(&c->store, &c->context, t, &inner, request.kind,
                               /* forwarded= */ true))
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this request cannot be forwarded");
    }
    arena_deinit(&mem);
}

/* What is asked about what there is. False: it is something else. */
static bool receive_question(struct control *c, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_GET_SERVICES:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            answer_services(&c->endpoints, &c->place, &c->mesh, &c->context, t, in);
        return true;
    case WIRE_GET_INSTANCES:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            answer_instances(&c->context, t, in);
        return true;
    case WIRE_GET_ENDPOINTS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            answer_endpoints(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_GET_WHY:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            explain_why(c, t, in);
        return true;
    case WIRE_GET_WHY_NOT:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            why_not_answer(&c->endpoints, &c->place, &c->context, t, in);
        return true;
    case WIRE_GET_WHAT_IF:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            outlook_what_if(&c->place, &c->context, t, in);
        return true;
    case WIRE_GET_ROLLOUT:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            rollout_answer(&c->place, &c->context, t, in);
        return true;
    case WIRE_GET_EVENTS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            answer_events(t, in);
        return true;
    case WIRE_GET_DATA:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            data_answer(&c->context, t, in);
        return true;
    case WIRE_GET_PORTS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            port_report_answer(&c->context, t, in);
        return true;
    case WIRE_GET_JOBS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            jobs_answer(&c->context, t, in);
        return true;
    case WIRE_GET_SESSIONS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            session_list_answer(&c->store, &c->context, t, in);
        return true;
    case WIRE_GET_QUERIES:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            queries_answer(t, in);
        return true;
    case WIRE_GET_ALERTS:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            alert_answer(t, in);
        return true;
    case WIRE_GET_SILENCES:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            alert_answer_silences(t, in);
        return true;
    case WIRE_GET_ALERT_RULES:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            alert_answer_rules(t, in);
        return true;
    default:
        return false;
    }
}

/* How services depend on each other, and how well they are. */
static bool receive_graph(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_HEALTH && !graph_is_asked(kind))
        return false;
    if (!allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
        ; /* and it was told so */
    else if (kind == WIRE_GET_HEALTH)
        health_request_answer(c, t, in, /* forwarded= */ false);
    else
        graph_answer(&c->place, &c->context, t, in);
    return true;
}

static bool receive_registry(struct control *c, struct turn *t, const struct incoming *in)
{
    bool is = registry_is_asked(in->envelope->kind);

    if (is && allowed(t, in, authority_verb_of(in->envelope->kind), (struct bytes){0}))
        registry_receive(c, t, in);
    return is;
}

/* A forgotten host deletes its data as soon as it learns of that, so it would neither use nor return a lease or a
 * run. */
static bool may_propose(const struct control *c, struct turn *t, const struct incoming *in)
{
    const struct member *sender = members_get(c->context.catalog.members, &in->who.id);

    return allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}) && !(sender && sender->forgotten);
}

/* What peers ask and tell each other. */
static bool receive_peer(struct control *c, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_SLOT_ASK:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            yield_asked(&c->locals, &c->context, t, in);
        return true;
    case WIRE_TELL_DEMAND:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            demand_receive(&c->scaling.demand, t, in);
        return true;
    case WIRE_SLOT_TOLD:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            yield_told(&c->locals, &c->context, in);
        return true;
    case WIRE_SLOT_HAND:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            handing_asked(&c->locals, &c->context, t, in);
        return true;
    case WIRE_SLOT_HANDED:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            arrivals_handed(&c->arrivals, &c->context, t, in);
        return true;
    case WIRE_CONFIRM_ASK:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            confirm_receive(t, in);
        return true;
    case WIRE_CONFIRMED:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            confirm_received(&c->context, t, in);
        return true;
    case WIRE_KEYS_ASK:
        if (may_propose(c, t, in))
            acceptor_receive(&c->store, &c->context, t, in);
        return true;
    case WIRE_CLAIM_RUN:
        if (may_propose(c, t, in))
            claiming_receive(&c->store, &c->context, t, in);
        return true;
    case WIRE_CLAIM_LEASE:
        if (may_propose(c, t, in))
            claiming_receive_lease(&c->store, &c->context, t, in);
        return true;
    case WIRE_PASS_VOTE:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            ballot_passed(&c->bridges, &c->context, t, in->payload);
        return true;
    case WIRE_PASS_PARCEL:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            replication_passed(&c->bridges, &c->context, t, in->payload);
        return true;
    case WIRE_CLAIM_BRIDGE:
        if (may_propose(c, t, in))
            joining_receive(&c->store, &c->context, t, in);
        return true;
    case WIRE_KEYS_TOLD:
        if (allowed(t, in, AUTHORITY_GOSSIP, (struct bytes){0}))
            proposer_told(&c->store, &c->context, t, in);
        return true;
    default:
        return false;
    }
}

/* Endpoints that Kith does not start. */
static bool receive_registration(struct control *c, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_REGISTER_ENDPOINT:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            registrar_register(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_REGISTER_ENDPOINTS:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            registrar_register_all(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_DEREGISTER_ENDPOINT:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            registrar_deregister(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_REPORT_ENDPOINT:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            registrar_report(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_CHECK_ENDPOINT:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            registrar_check(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_GIVE_FIGURES:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0})) {
            app_metrics_receive(&c->figures.apps, &c->context, &c->locals, t, in);
            control_hurry(c, t);
        }
        return true;
    case WIRE_MAINTAIN:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            maintenance_answer(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_PUT_QUERY:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            queries_put(&c->endpoints, &c->context, t, in);
        return true;
    case WIRE_DROP_QUERY:
        if (allowed(t, in, AUTHORITY_REGISTER, (struct bytes){0}))
            queries_drop(&c->endpoints, &c->context, t, in);
        return true;
    default:
        return false;
    }
}

/* What another cluster stands by for, or this one. */
static bool receive_realms(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_REALMS && kind != WIRE_PUT_REALM && kind != WIRE_DROP_REALM &&
        kind != WIRE_TAKE_REALM)
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* and it was told so */
    else if (kind == WIRE_GET_REALMS)
        realm_answer(t, in);
    else if (kind == WIRE_PUT_REALM)
        realm_put(&c->context, t, in);
    else if (kind == WIRE_DROP_REALM)
        realm_drop(&c->context, t, in);
    else if (!drill_take(c, t, in))
        realm_take(&c->context, t, in);
    return true;
}

/* Other clusters: what leaves this one, and which are believed. */
static bool receive_bridges(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_BRIDGES && kind != WIRE_INVITE_BRIDGE && kind != WIRE_JOIN_BRIDGE &&
        kind != WIRE_END_BRIDGE && kind != WIRE_PROBE_BRIDGE && kind != WIRE_GET_RESIDENCY &&
        kind != WIRE_PUT_RESIDENCY && kind != WIRE_EXPORT_BRIDGE && kind != WIRE_READ_ABROAD &&
        kind != WIRE_PLAN_PARCELS && kind != WIRE_CARRY_PARCEL)
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* and it was told so */
    else if (kind == WIRE_GET_BRIDGES)
        bridge_answer(&c->endpoints, &c->context, t, in);
    else if (kind == WIRE_INVITE_BRIDGE)
        bridge_invite(&c->bridges, &c->context, t, in);
    else if (kind == WIRE_JOIN_BRIDGE)
        bridge_join(&c->bridges, &c->context, t, in);
    else if (kind == WIRE_END_BRIDGE)
        bridge_finish(&c->context, t, in);
    else if (kind == WIRE_PROBE_BRIDGE)
        probing_ask(&c->bridges, &c->store, &c->context, t, in, /* forwarded= */ false);
    else if (kind == WIRE_READ_ABROAD)
        reading_ask(&c->bridges, &c->store, &c->context, t, in, /* forwarded= */ false);
    else if (kind == WIRE_PLAN_PARCELS)
        replication_plan_answer(&c->bridges.parcels, &c->context, t, in);
    else if (kind == WIRE_CARRY_PARCEL)
        replication_carry(&c->bridges, &c->context, t, in);
    else if (kind == WIRE_EXPORT_BRIDGE)
        bridge_export(&c->context, t, in);
    else if (kind == WIRE_GET_RESIDENCY)
        residency_answer(t, in);
    else
        residency_put(&c->context, t, in);
    return true;
}

/* What is mended by itself. */
static bool receive_healing(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_HEALS && kind != WIRE_GET_HEAL_FLOWS && kind != WIRE_PUT_HEAL_FLOWS)
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* and it was told so */
    else if (kind == WIRE_GET_HEALS)
        heal_answer(t, in);
    else if (kind == WIRE_GET_HEAL_FLOWS)
        heal_answer_flows(t, in);
    else
        heal_put_flows(&c->context, t, in);
    return true;
}

static bool receive_flags(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind < WIRE_PUT_FLAGS || kind > WIRE_REPORT_FLAG || kind == WIRE_FLAG_LIST)
        return false;
    if (allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        flag_requests_receive(&c->flag_reports, &c->context, t, in);
    return true;
}

/* The voters, and what they confirm outside of a decision. */
static bool receive_votes(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_RESET_VOTERS && kind != WIRE_CONFIRM_RENEWAL && kind != WIRE_RENEWAL_CONFIRMED)
        return false;
    if (!allowed(t, in, kind == WIRE_RESET_VOTERS ? AUTHORITY_FORGET : AUTHORITY_GOSSIP,
                 (struct bytes){0}))
        return true;
    if (kind == WIRE_RESET_VOTERS)
        voters_reset_receive(&c->context, t, in);
    else if (kind == WIRE_CONFIRM_RENEWAL)
        renewals_receive_question(&c->store, &c->context, t, in);
    else
        renewals_receive_answer(&c->store, &c->context, in);
    return true;
}

static bool receive_ingress(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_INGRESS && kind != WIRE_PUT_INGRESS && !https_is_request(kind))
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* it has been answered */
    else if (https_is_request(kind))
        https_answer(&c->context, t, in);
    else if (kind == WIRE_GET_INGRESS)
        ingress_answer_get(&c->context, t, in);
    else
        ingress_answer_put(&c->context, t, in);
    return true;
}

static bool receive_telemetry(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_TELEMETRY && kind != WIRE_PUT_TELEMETRY && kind != WIRE_GET_METRICS_REPORT)
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* it has been answered */
    else if (kind == WIRE_GET_METRICS_REPORT)
        metrics_report_answer(c, t, in);
    else if (kind == WIRE_GET_TELEMETRY)
        telemetry_answer_get(&c->exporting, &c->context, t, in);
    else
        telemetry_answer_put(&c->context, t, in);
    return true;
}

static bool receive_stacks(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_GET_STACKS && kind != WIRE_GET_PLAN && kind != WIRE_REMOVE_STACK)
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* it has been answered */
    else if (kind == WIRE_GET_STACKS)
        stack_requests_list(&c->place, &c->context, t, in);
    else if (kind == WIRE_GET_PLAN)
        stack_requests_plan(&c->context, t, in);
    else
        deploy_remove(c, t, in);
    return true;
}

static bool receive_storage(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (!storage_handles(kind) && !backup_is_request(kind))
        return false;
    if (!allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
        ; /* it has been answered */
    else if (backup_is_request(kind))
        backup_request_receive(&c->reads, &c->context, t, in, kind);
    else
        storage_receive(&c->storage, &c->store, &c->context, t, in);
    return true;
}

static bool receive_logs(struct control *c, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_GET_LOGS:
        if (allowed(t, in, AUTHORITY_LOGS, (struct bytes){0}))
            logs_get(&c->reads, &c->context, t, in, /* forwarded= */ false);
        return true;
    case WIRE_LIST_LOGS:
        if (allowed(t, in, AUTHORITY_LOGS, (struct bytes){0}))
            log_list_ask(&c->log_lists, &c->reads, &c->context, t, in, /* forwarded= */ false);
        return true;
    default:
        return false;
    }
}

bool request_receive(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (receive_question(c, t, in) || receive_peer(c, t, in) || receive_registration(c, t, in) ||
        receive_bridges(c, t, in) || receive_realms(c, t, in) || receive_healing(c, t, in) ||
        receive_stacks(c, t, in) || receive_flags(c, t, in) || receive_graph(c, t, in) ||
        receive_votes(c, t, in) || receive_registry(c, t, in) || receive_storage(c, t, in) ||
        receive_ingress(c, t, in) || receive_telemetry(c, t, in) || receive_logs(c, t, in))
        return true;
    switch (kind) {
    case WIRE_GET_BUS:
        if (allowed(t, in, AUTHORITY_APPLY, (struct bytes){0}))
            bus_answer(&c->context, t, in);
        return true;
    case WIRE_APPLY:
        if (allowed(t, in, AUTHORITY_APPLY, (struct bytes){0}))
            command_apply(c, t, in);
        return true;
    case WIRE_CHANGE:
        if (change_allowed(t, in))
            command_change(c, t, in);
        return true;
    case WIRE_RUN_JOB:
        if (allowed(t, in, AUTHORITY_CHANGE, (struct bytes){0}))
            jobs_run(&c->place, &c->context, t, in);
        return true;
    case WIRE_MARK_ALERT:
        if (allowed(t, in, AUTHORITY_CHANGE, (struct bytes){0}))
            alert_mark(&c->context, t, in);
        return true;
    case WIRE_PUT_ALERT_RULES:
        if (allowed(t, in, AUTHORITY_APPLY, (struct bytes){0}))
            alert_put_rules(&c->context, t, in);
        return true;
    case WIRE_GET_SECRETS:
    case WIRE_PUT_SECRET:
    case WIRE_DROP_SECRET:
        if (allowed(t, in, authority_verb_of(kind), (struct bytes){0}))
            secret_request(&c->sealing, &c->context, t, in);
        return true;
    case WIRE_BACKUP:
        if (allowed(t, in, AUTHORITY_BACKUP, (struct bytes){0}))
            backup_receive(&c->backups, t, in);
        return true;
    case WIRE_EXEC:
        if (allowed(t, in, AUTHORITY_APPLY, (struct bytes){0}))
            exec_ask(&c->reads, &c->context, t, in, /* forwarded= */ false);
        return true;
    case WIRE_GET_HISTORY:
        if (allowed(t, in, AUTHORITY_READ, (struct bytes){0}))
            control_metrics_get(&c->figures, &c->reads, &c->context, t, in, /* forwarded= */ false);
        return true;
    case WIRE_CHECK_NOW:
        if (allowed(t, in, AUTHORITY_CHANGE, (struct bytes){0}))
            check_now_ask(c, t, in, /* forwarded= */ false);
        return true;
    case WIRE_FORWARD:
        receive_forward(c, t, in);
        return true;
    case WIRE_CHANGE_KEYS:
    case WIRE_OPEN_SESSION:
    case WIRE_RENEW_SESSION:
    case WIRE_END_SESSION:
        if (allowed(t, in, AUTHORITY_KEYS, (struct bytes){0}))
            (void)receive_keys(&c->store, &c->context, t, in, kind, /* forwarded= */ false);
        return true;
    case WIRE_FORWARDED:
        if (!forwarding_receive(&c->store, t, in) && !check_now_forwarded(&c->check_asks, t, in) &&
            !why_output_forwarded(&c->why_waits, t, in) &&
            !log_list_forwarded(&c->log_lists, &c->context, in))
            reads_forwarded(&c->reads, t, in);
        return true;
    default:
        return false;
    }
}
