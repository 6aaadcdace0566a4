#include "core/control/operations/reboot_checks.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/control_internal.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/reboot_operation.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/placement/data_risks.h"
#include "core/control/placement/service_health.h"
#include "core/control/placement/slot_data.h"
#include "core/control/placement/what_if.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"

#define INGRESS_NAME "the ingress"   /* in `may_stop`, where no service can have it */
#define ABSENCE_MAX  (30 * KITH_SEC) /* covers a restart of a daemon */
#define TTL_MAX_MS   INT64_C(86400000)

static const struct catalog *catalog_of(const struct operation *op)
{
    return &op->control->context.catalog;
}

static bool has_name(const struct bytes *names, uint32_t n, struct bytes name)
{
    for (uint32_t k = 0; k < n; k++) {
        if (bytes_equal(names[k], name))
            return true;
    }
    return false;
}

static void add_name(const struct bytes **names, uint32_t *n, struct bytes name, struct arena *mem)
{
    if (has_name(*names, *n, name))
        return;
    struct bytes *all = arena_array(mem, *n + 1, sizeof(*all));

    for (uint32_t k = 0; k < *n; k++)
        all[k] = (*names)[k];
    all[(*n)++] = arena_bytes(mem, name);
    *names = all;
}

static bool keeps_majority(const struct catalog *c, const struct ulid *host)
{
    struct quorum votes = quorum_of(c);

    votes.alive -= votes.alive && voters_can_vote(c, host);
    return quorum_has_majority(votes);
}

/* ---- DNS ---- */

struct host_records {
    struct dns_status status;
    struct dns_candidates candidates;
    uint32_t published, unpublished; /* of the host's addresses */
    const char *why_kept;            /* why one of its records cannot be removed */
    struct bytes removable;          /* one that can */
};

/* As if the host were withdrawn. */
static struct host_records survey_records(const struct operation *op, const struct member *host)
{
    struct host_records found = {0};
    struct dns_name_settings settings;

    if (!dns_rows_read_settings(&settings, op->turn->state, op->mem))
        return found;
    found.status = dns_rows_read_status(op->turn->state, &settings, op->mem);
    struct dns_candidates all =
        dns_plan_list_candidates(&op->control->context, &settings, &found.status, op->mem);

    for (uint32_t k = 0; k < all.count; k++)
        all.items[k].health = all.items[k].host == host ? DNS_WITHDRAWN : all.items[k].health;
    for (const struct dns_candidate *at = all.items; at < all.items + all.count; at++) {
        if (at->host != host)
            continue;
        bool is_published = dns_rows_find_record(&found.status, at->address);
        const char *why = is_published ? dns_plan_why_kept(all, &found.status, at) : NULL;

        found.published += is_published;
        found.unpublished += !is_published;
        found.why_kept = why ? why : found.why_kept;
        found.removable = is_published && !why ? at->address : found.removable;
    }
    return found;
}

bool reboot_checks_has_record(const struct operation *op, const struct member *host)
{
    return survey_records(op, host).published > 0 &&
           dns_rows_is_serving(op->turn->state, host, op->mem);
}

const char *reboot_checks_find_record(const struct operation *op, const struct member *host,
                                      int64_t *ret_cached_until_ms)
{
    struct host_records found = survey_records(op, host);

    *ret_cached_until_ms = found.status.cached_until_ms;
    if (found.status.cached_until_ms > op->now_ms + TTL_MAX_MS)
        return "resolvers may keep a removed record for more than a day";
    if (!found.removable.len)
        return NULL;
    return arena_printf(
        op->mem, "the record " BYTES_FMT " of " BYTES_FMT " has not been removed%s" BYTES_FMT,
        BYTES_ARG(found.removable), BYTES_ARG(host->row->name), found.status.error.len ? ": " : "",
        BYTES_ARG(found.status.error));
}

/* ---- what can leave ---- */

static bool find_copy(const struct operation *op, const struct volume *v, const struct ulid *host,
                      struct ulid *ret)
{
    return v && volume_is_pooled(v) && ulid_equal(&v->home, host) &&
           copy_status_find_best(catalog_of(op), op->turn, v, ret);
}

/* Without a majority the next home would get no lease. */
static bool find_standby(const struct operation *op, const struct volume *v,
                         const struct ulid *host, struct ulid *ret)
{
    return keeps_majority(catalog_of(op), host) && find_copy(op, v, host, ret);
}

const struct volume *reboot_checks_find_movable(const struct operation *op, const struct ulid *host,
                                                struct ulid *ret_standby)
{
    const struct volumes *all = &catalog_of(op)->volumes;

    for (const struct volume *v = all->items; v < all->items + all->count; v++) {
        if (v->state != VOLUME_STATE_REMOVING && find_standby(op, v, host, ret_standby))
            return v;
    }
    return NULL;
}

struct departure {
    const struct operation *op;
    const struct ulid *host;
    struct what_if loss;
};

static struct departure predict_departure(const struct operation *op, const struct ulid *host)
{
    struct departure d = {op, host, {0}};

    what_if_simulate_loss(&op->control->scheduler, &op->control->context, op->turn, host, 1,
                          &d.loss, op->mem);
    return d;
}

/* Returns why the instance has to stay on the host, or NULL. */
static const char *why_bound(const struct departure *d, const struct service *s,
                             const struct instance *i)
{
    const struct catalog *c = catalog_of(d->op);
    struct ulid standby;

    if (!instance_is_placed(c, i))
        return NULL;
    if (find_copy(d->op, slot_data_find_pinning_volume(c, s), d->host, &standby))
        return keeps_majority(c, d->host) ? NULL : "its standby needs a majority to take over";
    for (const struct what_if_slot *at = d->loss.slots; at < d->loss.slots + d->loss.count; at++) {
        if (at->service != s || !instance_is_in_slot(i, &at->slot))
            continue;
        if (at->outcome == WHAT_IF_MOVES && !spec_is_stateful(startable_spec(c, s)))
            return NULL;
        if (at->outcome == WHAT_IF_MOVES || at->outcome == WHAT_IF_WAITS)
            return "its data have no standby copy that could take over";
    }
    return "no other host can run it";
}

struct service_loss {
    const char *why; /* NULL if no instance is lost */
    bool is_down;
};

static struct service_loss predict_service(const struct departure *d, const struct service *s)
{
    const struct catalog *c = catalog_of(d->op);
    struct service_loss loss = {0};
    const struct instance *i;
    bool has_survivor = false;

    if (s->is_job || !service_must_keep_serving(c, s))
        return loss;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_healthy(c, i))
            continue;
        const char *why = ulid_equal(instance_node(i), d->host) ? why_bound(d, s, i) : NULL;

        loss.why = why ? why : loss.why;
        has_survivor |= !why;
    }
    loss.is_down = loss.why && !has_survivor;
    return loss;
}

const char *reboot_checks_find_resident(const struct operation *op, const struct member *host)
{
    const struct catalog *c = catalog_of(op);
    const struct reboot_round *round = &op->row.reboot;
    struct departure d = predict_departure(op, &host->id);
    const struct instance *i;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (has_name(round->unhealthy, round->unhealthy_n, s->row.name))
            continue;
        INSTANCES_FOREACH (i, service_instances(s)) {
            if (ulid_equal(instance_node(i), &host->id) && instance_is_running(c, i) &&
                (s->is_job || !why_bound(&d, s, i)))
                return arena_printf(op->mem, BYTES_FMT " still runs on " BYTES_FMT,
                                    BYTES_ARG(s->row.name), BYTES_ARG(host->row->name));
        }
    }
    return NULL;
}

/* ---- downtime ---- */

struct downtime_list {
    struct operation *draft;      /* NULL if nothing is logged */
    struct reboot_round *consent; /* NULL if none is given */
    struct buf text;              /* what has no consent */
};

static void add_downtime(struct downtime_list *list, const struct operation *op, struct bytes name,
                         const struct member *host, const char *why)
{
    const struct reboot_round *round = &op->row.reboot;

    if (list->draft)
        operation_log(list->draft, OPERATION_LEVEL_PROGRESS,
                      "down while " BYTES_FMT " reboots: " BYTES_FMT ", because %s",
                      BYTES_ARG(host->row->name), BYTES_ARG(name), why);
    if (list->consent)
        add_name(&list->consent->may_stop, &list->consent->may_stop_n, name, op->mem);
    if (!has_name(round->may_stop, round->may_stop_n, name))
        buf_printf(&list->text, "%s" BYTES_FMT " (on " BYTES_FMT ": %s)",
                   list->text.len ? ", " : "", BYTES_ARG(name), BYTES_ARG(host->row->name), why);
}

static void list_downtime(struct downtime_list *list, const struct operation *op,
                          const struct member *host)
{
    struct departure d = predict_departure(op, &host->id);
    const char *why_kept = survey_records(op, host).why_kept;
    const struct service *s;

    SERVICES_FOREACH(s, catalog_of(op))
    {
        struct service_loss loss = predict_service(&d, s);

        if (loss.is_down)
            add_downtime(list, op, s->row.name, host, loss.why);
        else if (loss.why && list->draft && !service_is_per_host(s))
            operation_log(list->draft, OPERATION_LEVEL_PROGRESS,
                          "note: " BYTES_FMT " has fewer instances while " BYTES_FMT " reboots",
                          BYTES_ARG(s->row.name), BYTES_ARG(host->row->name));
    }
    if (why_kept && dns_rows_is_serving(op->turn->state, host, op->mem))
        add_downtime(list, op, bytes_str(INGRESS_NAME), host,
                     arena_printf(op->mem, "without it %s", why_kept));
}

static const char *finish_list(struct downtime_list *list, struct arena *mem)
{
    const char *text = list->text.len ? arena_str(mem, buf_bytes(&list->text)) : NULL;

    buf_deinit(&list->text);
    return text;
}

const char *reboot_checks_plan_downtime(struct operation *op, bool consent)
{
    static const char majority[] =
        "locks, jobs and services with automatic failover (one or two hosts keep no majority)";
    struct reboot_round *round = &op->row.reboot;
    const struct catalog *c = catalog_of(op);
    struct downtime_list list = {.draft = op, .consent = consent ? round : NULL};
    uint32_t voters = quorum_of(c).total;

    round->may_lose_majority |= voters == 1 || (voters == 2 && consent);
    if (voters == 2)
        operation_log(op, OPERATION_LEVEL_PROGRESS, "down during each reboot: %s", majority);
    if (voters == 2 && !round->may_lose_majority)
        buf_str(&list.text, majority);
    for (uint32_t k = 0; k < round->hosts_n; k++)
        list_downtime(&list, op, members_get(c->members, &round->hosts[k]));
    if (ingress_wants_configured_ports(&op->control->context, op->turn->state) &&
        !state_get(op->turn->state, TABLE_ID_CLUSTER, bytes_str(DNS_SETTINGS_KEY)))
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "note: without `kith ingress dns`, a floating address or a load balancer, "
                      "visitors are still sent to a host while it reboots");
    return finish_list(&list, op->mem);
}

/* ---- obstacles ---- */

static bool is_unhealthy(const struct catalog *c, const struct service *s)
{
    return service_is_active(c, s) && !s->is_job && service_count_missing(c, s) > 0;
}

void reboot_checks_note_unhealthy(struct operation *op)
{
    struct reboot_round *round = &op->row.reboot;
    const struct service *s;

    SERVICES_FOREACH(s, catalog_of(op))
    {
        if (!is_unhealthy(catalog_of(op), s))
            continue;
        add_name(&round->unhealthy, &round->unhealthy_n, s->row.name, op->mem);
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "note: " BYTES_FMT " is unhealthy already, so the round does not wait for it",
                      BYTES_ARG(s->row.name));
    }
}

static const char *find_unhealthy_service(const struct operation *op)
{
    const struct reboot_round *round = &op->row.reboot;
    const struct service *s;

    SERVICES_FOREACH(s, catalog_of(op))
    {
        if (is_unhealthy(catalog_of(op), s) &&
            !has_name(round->unhealthy, round->unhealthy_n, s->row.name))
            return arena_printf(op->mem, BYTES_FMT " lacks healthy instances",
                                BYTES_ARG(s->row.name));
    }
    return NULL;
}

static const char *find_unprotected_volume(const struct operation *op)
{
    const struct catalog *c = catalog_of(op);
    const struct volume_risk *risks;

    for (uint32_t k = 0, n = data_risks_list_volumes(&risks, c, op->turn, op->mem); k < n; k++) {
        const struct volume *v = risks[k].volume;
        const char *why =
            risks[k].degraded || risks[k].unavailable           ? arena_str(op->mem, risks[k].why)
            : volume_is_moving(v)                               ? "it is moving"
            : copy_status_awaits_first(c, op->turn, v, op->mem) ? "its copy is not complete"
            : sync_status_applies(v) ? sync_status_why_unprotected(c, v, op->mem)
                                     : NULL;

        if (why)
            return arena_printf(op->mem, "the volume " BYTES_FMT " is not protected: %s",
                                BYTES_ARG(v->name), why);
    }
    return NULL;
}

static const char *find_absent_host(const struct operation *op)
{
    const struct reboot_round *round = &op->row.reboot;

    for (uint32_t k = 0; k < round->done && k < round->hosts_n; k++) {
        const struct member *m = members_get(catalog_of(op)->members, &round->hosts[k]);

        if (!m || !m->row || m->forgotten)
            continue;
        if (m->state != MEMBER_STATE_ALIVE)
            return arena_printf(op->mem, BYTES_FMT " is down again", BYTES_ARG(m->row->name));
        if (k + 1 == round->done && round->was_in_dns && op->row.step == REBOOT_STEP_CHECK &&
            survey_records(op, m).unpublished)
            return arena_printf(op->mem, BYTES_FMT " is not back in DNS", BYTES_ARG(m->row->name));
    }
    return NULL;
}

static const char *find_restore(const struct operation *op)
{
    const struct catalog *c = catalog_of(op);
    const struct backup_scope *scopes;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        uint32_t n = service_exists(c, s) && spec_is_stateful(startable_spec(c, s))
                         ? backup_list_scopes(&scopes, c, s, op->mem)
                         : 0;

        for (uint32_t k = 0; k < n; k++) {
            if (backup_status_of(c->state, &s->id, &scopes[k].slot, op->mem).activity >=
                BACKUP_ACTIVITY_FETCHING)
                return arena_printf(op->mem, BYTES_FMT " is being restored",
                                    BYTES_ARG(s->row.name));
        }
    }
    return NULL;
}

static const char *find_other_work(const struct operation *op)
{
    const struct state *state = op->turn->state;
    struct operation_rows open = operation_rows_list(state, /* open_only= */ true, op->mem);
    struct stack_names stacks = stack_list_owned(state, STACK_ITSELF, (struct bytes){0}, op->mem);

    for (const struct operation_row *row = open.items; row < open.items + open.count; row++) {
        if (!ulid_equal(&row->id, &op->row.id))
            return arena_printf(op->mem, "%s is under way",
                                operation_describe(row->kind, row->stack, row->service, op->mem));
    }
    for (uint32_t k = 0; k < stacks.count; k++) {
        const struct release_row *newest = release_read_newest(state, stacks.items[k], op->mem);

        if (newest && release_is_open(newest))
            return arena_printf(op->mem, "a release of " BYTES_FMT " is under way",
                                BYTES_ARG(stacks.items[k]));
    }
    return find_restore(op);
}

static bool is_vote_needed(const struct operation *op, const struct member *host)
{
    struct quorum votes = quorum_of(catalog_of(op));

    return !keeps_majority(catalog_of(op), &host->id) &&
           !(op->row.reboot.may_lose_majority && votes.alive == votes.total);
}

const char *reboot_checks_find_emergency(const struct operation *op, const struct member *host)
{
    const struct members *members = catalog_of(op)->members;

    if (!is_vote_needed(op, host))
        return NULL;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m != host && m->row && m->state != MEMBER_STATE_ALIVE &&
            voters_can_vote(catalog_of(op), &m->id) &&
            op->turn->wall_us - m->changed_wall_us > ABSENCE_MAX)
            return arena_printf(
                op->mem, BYTES_FMT " is down, so without " BYTES_FMT " no majority would be left",
                BYTES_ARG(m->row->name), BYTES_ARG(host->row->name));
    }
    return NULL;
}

static const char *why_host_is_needed(const struct operation *op, const struct member *host)
{
    struct downtime_list list = {0};

    if (host->state != MEMBER_STATE_ALIVE)
        return arena_printf(op->mem, BYTES_FMT " is down", BYTES_ARG(host->row->name));
    if (is_vote_needed(op, host))
        return arena_printf(op->mem,
                            "without " BYTES_FMT ", no majority of the voters would be left",
                            BYTES_ARG(host->row->name));
    const char *why = find_other_work(op);

    if (why)
        return why;
    list_downtime(&list, op, host);
    why = finish_list(&list, op->mem);
    return why ? arena_printf(op->mem, "this would be down without consent: %s", why) : NULL;
}

const char *reboot_checks_find_obstacle(const struct operation *op, const struct member *host)
{
    const char *why = find_absent_host(op);

    /* A missing voter is often also the reason why data are not protected. */
    if (!why && !(host && is_vote_needed(op, host)))
        why = find_unprotected_volume(op);
    if (!why && host)
        why = why_host_is_needed(op, host);
    return why ? why : find_unhealthy_service(op);
}
