#include "client/diagnose/cluster_checks.h"

#include "core/control/operations/operation.h"
#include "core/wire/gen/alert.h"
#include "core/wire/gen/backup.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/firewall.h"
#include "core/wire/gen/https.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/telemetry.h"
#include "core/wire/gen/volume.h"
#include "lib/base/duration.h"
#include "lib/base/rehearsal_names.h"

#define EXPORT_GRACE_MS 60000 /* longer than a restart of the receiver */
#define REALM_GRACE_MS  15000 /* the clusters differ for a moment after every change */

static void check_host(struct findings *f, const struct member_info *m)
{
    if (m->state == MEMBER_STATE_DEAD && m->return_by_ms)
        findings_add(f, FINDING_WARNING, "hosts",
                     "Its daemon is expected back. Its instances keep running.",
                     BYTES_FMT " is restarting", BYTES_ARG(m->name));
    else if (m->rebooting)
        findings_add(f, FINDING_WARNING, "hosts", "The round of reboots waits for it.",
                     BYTES_FMT " is rebooting", BYTES_ARG(m->name));
    else if (m->missing)
        findings_add(f, FINDING_FAILED, "hosts",
                     FINDINGS_ADVICE(f,
                                     "If it is not rebooting, start it. If it will not return, run "
                                     "`kith host rm " BYTES_FMT "`.",
                                     BYTES_ARG(m->name)),
                     BYTES_FMT " has shut down, and is missing", BYTES_ARG(m->name));
    else if (m->state != MEMBER_STATE_ALIVE)
        findings_add(f, m->state == MEMBER_STATE_DEAD ? FINDING_FAILED : FINDING_WARNING, "hosts",
                     FINDINGS_ADVICE(f,
                                     "Check it with `kith host probe " BYTES_FMT
                                     "`. If it is permanently lost, run `kith host rm " BYTES_FMT
                                     "`.",
                                     BYTES_ARG(m->addr), BYTES_ARG(m->name)),
                     BYTES_FMT " is %s", BYTES_ARG(m->name), member_state_name(m->state));
    else if (m->clock_offset_ms)
        findings_add(f, FINDING_FAILED, "hosts", "Run `kith doctor` there, and turn NTP on.",
                     "the clock of " BYTES_FMT " differs by %lld s", BYTES_ARG(m->name),
                     (long long)(m->clock_offset_ms / 1000));
    else if (m->drained)
        findings_add(f, FINDING_WARNING, "hosts",
                     FINDINGS_ADVICE(f, "`kith host undrain " BYTES_FMT "` uses it again.",
                                     BYTES_ARG(m->name)),
                     BYTES_FMT " is drained", BYTES_ARG(m->name));
    else if (m->quarantine_until_ms)
        findings_add(f, FINDING_WARNING, "hosts",
                     FINDINGS_ADVICE(f,
                                     "It had too many failures. `kith host undrain " BYTES_FMT
                                     "` uses it again.",
                                     BYTES_ARG(m->name)),
                     BYTES_FMT " is quarantined", BYTES_ARG(m->name));
    else
        return;
    findings_set_subject(f, m->name,
                         m->state == MEMBER_STATE_DEAD || m->missing ? "host-gone" : NULL);
}

static void check_hosts(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct member_list *all = response;
    uint32_t alive = 0, known = 0, voters = 0, live_voters = 0;

    for (const struct member_info *m = all->members; m < all->members + all->members_n; m++) {
        voters += m->is_voter;
        live_voters += m->is_voter && m->state == MEMBER_STATE_ALIVE;
        if (m->state == MEMBER_STATE_LEFT && !m->missing)
            continue;
        known++;
        alive += m->state == MEMBER_STATE_ALIVE;
        check_host(f, m);
    }
    if (all->filtered) {
        findings_add(f, FINDING_SKIPPED, "quorum", NULL,
                     "you lack the permission to see all hosts");
        return;
    }
    if (all->members_n == 0) {
        findings_add(f, FINDING_FAILED, "hosts",
                     "Check its token and seeds. The log of kithd names the cause.",
                     "this host has not joined a cluster");
        return;
    }
    if (alive == known)
        findings_add(f, FINDING_OK, "hosts", NULL, "%u of %u alive", alive, known);
    if (2 * live_voters > voters)
        findings_add(f, FINDING_OK, "quorum", NULL, "%u of %u voters alive", live_voters, voters);
    else if (voters)
        findings_add(
            f, FINDING_FAILED, "quorum",
            "Bring the missing hosts back. If they are permanently lost, see `kith cluster voters reset`.",
            "only %u of %u voters are alive, so locks, jobs and failovers are blocked", live_voters,
            voters);
    else
        findings_add(f, FINDING_WARNING, "quorum", "Try again in a few seconds.",
                     "no voters are known yet");
    findings_set_subject(f, (struct bytes){0}, "no-majority");
}

static bool is_failing(const struct service_info *s)
{
    switch (s->condition) {
    case SERVICE_CONDITION_DEGRADED:
    case SERVICE_CONDITION_DOWN:
    case SERVICE_CONDITION_MISPLACED:
    case SERVICE_CONDITION_BLOCKED:
        return true;
    default: /* a daemon of another release may only describe the problem */
        return s->problem.len && s->desired != DESIRED_STOPPED;
    }
}

static void check_service(struct findings *f, const struct service_info *s)
{
    const char *name = arena_str(&f->mem, s->name), *rule = NULL;

    if (ulid_is_zero(&s->id)) {
        findings_add(f, FINDING_WARNING, "services",
                     "Kith does not run this service. Check its processes and their health checks.",
                     "%s has %u of %u registered endpoints healthy", name, s->healthy,
                     s->registered);
    } else if (s->condition == SERVICE_CONDITION_REMOVING) {
        findings_add(f, FINDING_WARNING, "services",
                     FINDINGS_ADVICE(f, "If this lasts, see `kith why %s`.", name),
                     "%s is being removed", name);
    } else if (s->condition == SERVICE_CONDITION_SCALED_TO_ZERO) {
        findings_add(f, FINDING_WARNING, "services",
                     FINDINGS_ADVICE(f, "`kith scale %s 1` starts it.", name),
                     "%s is scaled to 0, but other services need it", name);
    } else if (s->condition == SERVICE_CONDITION_FAILED) {
        findings_add(f, FINDING_WARNING, "services",
                     FINDINGS_ADVICE(f, "See `kith jobs %s`.", name), "%s: its last run failed",
                     name);
        rule = "job-failed";
    } else if (s->condition == SERVICE_CONDITION_DEGRADED && s->healthy >= s->count) {
        findings_add(f, FINDING_FAILED, "services",
                     FINDINGS_ADVICE(f, "See `kith why %s` and `kith logs %s`.", name, name),
                     "%s: " BYTES_FMT, name, BYTES_ARG(s->problem));
        rule = "crash-loop";
    } else if (is_failing(s)) {
        findings_add(f, FINDING_FAILED, "services",
                     FINDINGS_ADVICE(f, "See `kith why %s` and `kith logs %s`.", name, name),
                     "%s has %u of %u healthy: " BYTES_FMT, name, s->healthy, s->count,
                     BYTES_ARG(s->problem));
        rule = s->condition == SERVICE_CONDITION_BLOCKED ? "job-failed" : "service-short";
    } else {
        return;
    }
    findings_set_subject(f, s->name, rule);
}

static void check_services(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct services *all = response;
    uint32_t before = f->count, stopped = 0;

    for (uint32_t i = 0; i < all->services_n; i++) {
        const struct service_info *s = &all->services[i];

        stopped += s->desired == DESIRED_STOPPED;
        if (!rehearsal_name_matches(s->name)) /* its failure is the result of its operation */
            check_service(f, s);
    }
    if (f->count == before)
        findings_add(f, FINDING_OK, "services", NULL, "%u without problems, %u stopped",
                     all->services_n - stopped, stopped);
}

static void check_lost_writes(struct findings *f, const struct volume_info *v)
{
    for (uint32_t i = 0; i < v->lost_writes_n; i++) {
        const struct incident_info *loss = &v->lost_writes[i];
        const char *recovery =
            ulid_is_zero(&loss->retained)
                ? ""
                : FINDINGS_ADVICE(f, "`kith volume export %s --out %s.tar` downloads them. ",
                                  ulid_text(&loss->retained).s, ulid_text(&loss->retained).s);

        findings_add(f, FINDING_WARNING, "volumes",
                     FINDINGS_ADVICE(f, "%s`kith volume ack " BYTES_FMT "` ends this warning.",
                                     recovery, BYTES_ARG(v->name)),
                     BYTES_FMT ": " BYTES_FMT, BYTES_ARG(v->name), BYTES_ARG(loss->text));
        findings_set_subject(f, v->name, "writes-lost");
    }
}

static void report_lost_volume(struct findings *f, const struct volume_info *v)
{
    const char *advice =
        v->backup_ms
            ? FINDINGS_ADVICE(
                  f,
                  "Bring the host back. If it is lost, run `kith restore %s" BYTES_FMT " --lost`.",
                  v->stack.len ? "-p " : "", BYTES_ARG(v->stack.len ? v->stack : v->services[0]))
            : "Bring the host back, or see `kith volume move --help`.";

    if (v->host_state == MEMBER_STATE_UNKNOWN)
        findings_add(f, FINDING_FAILED, "volumes", advice,
                     BYTES_FMT " is on a host that is not in the cluster", BYTES_ARG(v->name));
    else
        findings_add(f, FINDING_FAILED, "volumes", advice,
                     BYTES_FMT " is on " BYTES_FMT ", which is %s", BYTES_ARG(v->name),
                     BYTES_ARG(v->host), member_state_name(v->host_state));
}

static void check_volumes(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct volume_list *all = response;
    uint32_t before = f->count, unprotected = 0;

    for (uint32_t i = 0; i < all->volumes_n; i++) {
        const struct volume_info *v = &all->volumes[i];

        check_lost_writes(f, v);
        if (!v->services_n || rehearsal_name_matches(v->name))
            continue;
        unprotected += !v->copies_wanted && !v->backup_ms;
        if (v->emptied) {
            findings_add(f, FINDING_FAILED, "volumes",
                         FINDINGS_ADVICE(f,
                                         "If that was intended, run `kith backups accept " BYTES_FMT
                                         "`. Otherwise restore a snapshot or a backup.",
                                         BYTES_ARG(v->services[0])),
                         BYTES_FMT " has suddenly lost most of its data", BYTES_ARG(v->name));
            findings_set_subject(f, v->name, "volume-emptied");
        }
        if (v->pool_was_full) {
            findings_add(
                f, FINDING_WARNING, "volumes",
                FINDINGS_ADVICE(f, "`kith logs " BYTES_FMT "` shows whether writes have failed.",
                                BYTES_ARG(v->services[0])),
                BYTES_FMT ": its pool recently ran out of space", BYTES_ARG(v->name));
            findings_set_subject(f, v->name, "volume-degraded");
        }
        if (v->problem.len)
            findings_add(f, FINDING_FAILED, "volumes", "See `kith volumes`.",
                         BYTES_FMT ": " BYTES_FMT, BYTES_ARG(v->name), BYTES_ARG(v->problem));
        else if (v->host_state != MEMBER_STATE_ALIVE)
            report_lost_volume(f, v);
        else
            continue;
        findings_set_subject(f, v->name,
                             v->host_state == MEMBER_STATE_ALIVE ? "volume-degraded"
                                                                 : "volume-unavailable");
    }
    if (unprotected)
        findings_add(
            f, FINDING_WARNING, "volumes",
            "`kith debug exposure` lists them. Add `backup` or `data: {copies: 1}` to their services.",
            "%u without a backup or a standby copy", unprotected);
    else if (all->volumes_n && f->count == before)
        findings_add(f, FINDING_OK, "volumes", NULL, "%u without problems", all->volumes_n);
}

/* Returns false after reporting a problem that successful backups do not rule out. */
static bool check_repository(struct findings *f, const struct backup_info *b)
{
    if (b->verify_error.len) {
        findings_add(f, FINDING_FAILED, "backups",
                     FINDINGS_ADVICE(
                         f,
                         "Repair the repository with restic and run `kith backups verify " BYTES_FMT
                         "`, or change `backup.to`.",
                         BYTES_ARG(b->service)),
                     BYTES_FMT ": the verification has failed: " BYTES_FMT, BYTES_ARG(b->service),
                     BYTES_ARG(b->verify_error));
        findings_set_subject(f, b->service, "backup-unverified");
    }
    if (b->expiry_suspended) {
        findings_add(f, FINDING_FAILED, "backups",
                     FINDINGS_ADVICE(f, "See `kith backups " BYTES_FMT "`.", BYTES_ARG(b->service)),
                     BYTES_FMT "/" BYTES_FMT
                               ": the data have emptied or gone back in time, so no backup expires",
                     BYTES_ARG(b->service), BYTES_ARG(b->slot));
        findings_set_subject(f, b->service, "backup-expiry-suspended");
    }
    return !b->verify_error.len && !b->expiry_suspended;
}

static void check_backups(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct backup_list *all = response;
    uint32_t current = 0;

    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *b = &all->backups[i];
        bool failed = b->state == BACKUP_STATE_FAILED || b->state == BACKUP_STATE_OVERDUE ||
                      b->state == BACKUP_STATE_UNAVAILABLE;

        current += check_repository(f, b) && !failed && b->saved_ms;
        /* check_repository() has reported a failed verification. */
        if ((!failed && b->saved_ms) || (b->state == BACKUP_STATE_FAILED && b->verify_error.len &&
                                         bytes_equal(b->message, b->verify_error)))
            continue;
        findings_add(
            f, failed ? FINDING_FAILED : FINDING_WARNING, "backups",
            FINDINGS_ADVICE(f, "See `kith backups " BYTES_FMT " -o wide`.", BYTES_ARG(b->service)),
            BYTES_FMT "/" BYTES_FMT ": %s%s" BYTES_FMT, BYTES_ARG(b->service), BYTES_ARG(b->slot),
            failed ? backup_state_name(b->state) : "no backup yet", b->message.len ? ": " : "",
            BYTES_ARG(b->message));
        findings_set_subject(f, b->service,
                             b->state == BACKUP_STATE_FAILED ? "backup-failed" : "backup-overdue");
    }
    if (current && current == all->backups_n)
        findings_add(f, FINDING_OK, "backups", NULL, "%u up to date", current);
}

static void check_operations(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct operation_list *all = response;

    for (uint32_t i = 0; i < all->operations_n; i++) {
        const struct operation_info *op = &all->operations[i];

        if (op->problem.len)
            findings_add(f,
                         op->state == OPERATION_STATE_SUCCEEDED ? FINDING_WARNING : FINDING_FAILED,
                         "operations", FINDINGS_ADVICE(f, BYTES_FMT, BYTES_ARG(op->remedy)),
                         BYTES_FMT, BYTES_ARG(op->problem));
        else if (operation_is_open(op->state))
            findings_add(
                f, FINDING_WARNING, "operations",
                FINDINGS_ADVICE(f, "See `kith cluster operations %s`.", ulid_text(&op->id).s),
                "%s is under way", operation_describe(op->kind, op->stack, op->service, &f->mem));
    }
}

static void check_ingress(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct ingress_info *ingress = response;

    for (uint32_t i = 0; i < ingress->problems_n; i++)
        findings_add(f, FINDING_FAILED, "ingress",
                     "Run `kith doctor` there, and see `kith ingress`.", BYTES_FMT,
                     BYTES_ARG(ingress->problems[i]));
}

static void check_firewall(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct firewall_info *firewall = response;

    for (uint32_t i = 0; i < firewall->problems_n; i++)
        findings_add(f, FINDING_FAILED, "firewall", "See `kith cluster firewall`.", BYTES_FMT,
                     BYTES_ARG(firewall->problems[i]));
}

static void check_certificates(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct certificate_list *all = response;
    uint32_t valid = 0;

    for (uint32_t i = 0; i < all->certificates_n; i++) {
        const struct certificate_info *c = &all->certificates[i];
        bool failed = bytes_equal_str(c->state, "failing") || bytes_equal_str(c->state, "expired");

        if (bytes_equal_str(c->state, "valid"))
            valid++;
        else
            findings_add(f, failed ? FINDING_FAILED : FINDING_WARNING, "certificates",
                         "See `kith certs`.", BYTES_FMT ": " BYTES_FMT "%s" BYTES_FMT,
                         BYTES_ARG(c->name), BYTES_ARG(c->state), c->message.len ? ": " : "",
                         BYTES_ARG(c->message));
    }
    if (valid && valid == all->certificates_n)
        findings_add(f, FINDING_OK, "certificates", NULL, "%u valid", valid);
}

static void check_telemetry(struct findings *f, const void *response, int64_t now_ms)
{
    const struct telemetry_info *all = response;
    uint32_t before = f->failures + f->warnings;

    for (uint32_t i = 0; i < all->exports_n; i++) {
        const struct export_info *e = &all->exports[i];

        if (e->failing_ms)
            findings_add(
                f, now_ms - e->failing_ms > EXPORT_GRACE_MS ? FINDING_FAILED : FINDING_WARNING,
                "telemetry", "Check the receiver, and see `kith cluster telemetry`.",
                "%s fails on " BYTES_FMT ": " BYTES_FMT, telemetry_sink_name(e->sink),
                BYTES_ARG(e->host), BYTES_ARG(e->error));
        else if (!e->reported_ms)
            findings_add(f, FINDING_WARNING, "telemetry",
                         "A host with an older version exports nothing until it is upgraded.",
                         BYTES_FMT " has not reported on %s", BYTES_ARG(e->host),
                         telemetry_sink_name(e->sink));
    }
    if (all->exports_n && f->failures + f->warnings == before)
        findings_add(f, FINDING_OK, "telemetry", NULL, "no export is failing");
}

static void check_updates(struct findings *f, const void *response, int64_t now_ms)
{
    const struct stack_list *all = response;
    struct buf left = {0};

    for (uint32_t i = 0; i < all->stacks_n; i++) {
        const struct update_status *u = all->stacks[i].updates;
        const char *name = arena_str(&f->mem, all->stacks[i].name);

        if (!u)
            continue;
        buf_reset(&left);
        buf_str(&left, !u->next_ms ? "never" : u->next_ms > now_ms ? "in " : "due");
        if (u->next_ms > now_ms)
            duration_print_ms(&left, (uint64_t)(u->next_ms - now_ms + 999) / 1000 * 1000);
        if (u->problem.len)
            findings_add(
                f, FINDING_WARNING, "updates",
                arena_printf(
                    &f->mem,
                    "See `kith releases %s`. `kith redeploy -p %s --pull` updates by hand.", name,
                    name),
                "%s: " BYTES_FMT, name, BYTES_ARG(u->problem));
        else
            findings_add(f, FINDING_OK, "updates", NULL, "%s: the next check for new images is %s",
                         name, buf_cstr(&left));
    }
    buf_deinit(&left);
}

static void check_bridges(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct bridge_list *all = response;

    for (uint32_t i = 0; i < all->bridges_n; i++) {
        const struct bridge_info *b = &all->bridges[i];
        bool is_ok = b->phase == BRIDGE_PHASE_UP || b->phase == BRIDGE_PHASE_INVITED;

        findings_add(f, is_ok ? FINDING_OK : FINDING_WARNING, "bridges",
                     is_ok ? NULL : "See `kith bridge ls`.", BYTES_FMT ": %s", BYTES_ARG(b->name),
                     bridge_phase_name(b->phase));
    }
}

static struct bytes find_realm_problem(const struct realm_info *r, int64_t now_ms)
{
    if (r->phase == REALM_PHASE_NO_QUORUM || (!r->in_sync && now_ms - r->since_ms > REALM_GRACE_MS))
        return r->why.len ? r->why : bytes_str("the two clusters differ");
    return r->missing_n ? r->missing[0] : (struct bytes){0};
}

static void check_realms(struct findings *f, const void *response, int64_t now_ms)
{
    const struct realm_list *all = response;

    for (uint32_t i = 0; i < all->realms_n; i++) {
        const struct realm_info *r = &all->realms[i];
        struct bytes problem = find_realm_problem(r, now_ms);

        if (!problem.len) {
            findings_add(f, FINDING_OK, "realms", NULL, BYTES_FMT ": %s", BYTES_ARG(r->name),
                         realm_phase_name(r->phase));
            continue;
        }
        findings_add(
            f, r->phase == REALM_PHASE_NO_QUORUM ? FINDING_FAILED : FINDING_WARNING, "realms",
            FINDINGS_ADVICE(f, "See `kith realm verify " BYTES_FMT "`.", BYTES_ARG(r->name)),
            BYTES_FMT ": " BYTES_FMT, BYTES_ARG(r->name), BYTES_ARG(problem));
        findings_set_subject(f, r->name, r->in_sync ? "standby-incomplete" : "standby-behind");
    }
}

static void check_notices(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct notice_list *all = response;

    for (const struct notice *n = all->notices; n < all->notices + all->notices_n; n++) {
        findings_add(f, n->advice.len ? FINDING_WARNING : FINDING_OK, arena_str(&f->mem, n->check),
                     arena_str(&f->mem, n->advice), BYTES_FMT, BYTES_ARG(n->text));
        findings_set_subject(f, n->subject, n->rule.len ? arena_str(&f->mem, n->rule) : NULL);
    }
}

static void check_alerts(struct findings *f, const void *response, int64_t now_ms)
{
    (void)now_ms;
    const struct alert_list *all = response;

    for (uint32_t i = 0; i < all->alerts_n; i++) {
        const struct alert_info *a = &all->alerts[i];
        bool critical = a->severity == ALERT_SEVERITY_CRITICAL && !a->silenced_until_ms;

        findings_add(f, critical ? FINDING_FAILED : FINDING_WARNING, "alerts",
                     arena_str(&f->mem, a->advice), BYTES_FMT "%s: " BYTES_FMT, BYTES_ARG(a->rule),
                     a->silenced_until_ms ? " (silenced)" : "", BYTES_ARG(a->text));
        /* One finding covers both alerts of an incident. */
        findings_match_alert(f, a->subject,
                             bytes_equal_str(a->rule, "writes-retained") ? bytes_str("writes-lost")
                                                                         : a->rule);
    }
    if (all->omitted)
        findings_add(f, FINDING_WARNING, "alerts", NULL, "%u more are firing", all->omitted);
    else if (!all->alerts_n)
        findings_add(f, FINDING_OK, "alerts", NULL, "none firing");
}

static const struct get_members members_request = {.all = true};
static const struct get_services services_request = {.failing_registered = true};
static const struct get_volumes volumes_request;
static const struct get_backups backups_request;
static const struct get_operations operations_request;
static const struct get_ingress ingress_request;
static const struct get_firewall firewall_request;
static const struct get_certificates certificates_request;
static const struct get_telemetry telemetry_request;
static const struct get_stacks stacks_request;
static const struct get_bridges bridges_request;
static const struct get_realms realms_request;
static const struct get_notices notices_request;
static const struct get_alerts alerts_request;

const struct cluster_check cluster_checks[] = {
    {"hosts", WIRE_GET_MEMBERS, WIRE_MEMBER_LIST, &members_request, check_hosts, NULL},
    {"services", WIRE_GET_SERVICES, WIRE_SERVICES, &services_request, check_services, NULL},
    {"volumes", WIRE_GET_VOLUMES, WIRE_VOLUME_LIST, &volumes_request, check_volumes, NULL},
    {"backups", WIRE_GET_BACKUPS, WIRE_BACKUP_LIST, &backups_request, check_backups, NULL},
    {"operations", WIRE_GET_OPERATIONS, WIRE_OPERATION_LIST, &operations_request, check_operations,
     "operations.open"},
    {"ingress", WIRE_GET_INGRESS, WIRE_INGRESS_INFO, &ingress_request, check_ingress, NULL},
    {"firewall", WIRE_GET_FIREWALL, WIRE_FIREWALL_INFO, &firewall_request, check_firewall,
     "firewall.enabled"},
    {"certificates", WIRE_GET_CERTIFICATES, WIRE_CERTIFICATE_LIST, &certificates_request,
     check_certificates, NULL},
    {"telemetry", WIRE_GET_TELEMETRY, WIRE_TELEMETRY_INFO, &telemetry_request, check_telemetry,
     "telemetry.sinks"},
    {"updates", WIRE_GET_STACKS, WIRE_STACK_LIST, &stacks_request, check_updates,
     "updates.resolving"},
    {"bridges", WIRE_GET_BRIDGES, WIRE_BRIDGE_LIST, &bridges_request, check_bridges, NULL},
    {"realms", WIRE_GET_REALMS, WIRE_REALM_LIST, &realms_request, check_realms, NULL},
    {"upkeep", WIRE_GET_NOTICES, WIRE_NOTICE_LIST, &notices_request, check_notices,
     "hosts.missing"},
    {"alerts", WIRE_GET_ALERTS, WIRE_ALERT_LIST, &alerts_request, check_alerts, NULL},
};
const size_t cluster_checks_n = sizeof(cluster_checks) / sizeof(*cluster_checks);

bool cluster_check_is_supported(const struct cluster_check *check, const struct info *daemon)
{
    for (uint32_t i = 0; check->required_counter && i < daemon->counters_n; i++) {
        if (bytes_equal_str(daemon->counters[i].name, check->required_counter))
            return true;
    }
    return !check->required_counter;
}

void cluster_check_add_failure(struct findings *f, const struct cluster_check *check,
                               const struct failed *refusal)
{
    if (refusal && refusal->code == FAIL_CODE_NOT_ALLOWED)
        findings_add(f, FINDING_SKIPPED, check->name, NULL,
                     "you lack the permission to check this");
    else
        findings_add(f, FINDING_FAILED, check->name,
                     "Try another host with -a. A host with an older version may need an upgrade.",
                     "could not be checked: " BYTES_FMT,
                     BYTES_ARG(refusal ? refusal->text : bytes_str("the host has not responded")));
}
