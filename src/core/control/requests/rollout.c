#include "core/control/requests/rollout.h"

#include "core/control/catalog/versions.h"
#include "core/control/common/reply.h"
#include "core/control/host/dep_order.h"
#include "core/control/placement/assessment.h"
#include "core/control/requests/explain.h"
#include "core/control/services/progress.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/text.h"
#include "lib/base/hlc.h"

#include <string.h>

/* ---- reasons for waiting ---- */

static void print_location(struct buf *out, const struct context *c, const struct instance *i)
{
    struct slot slot = instance_slot(i);

    buf_str(out, "slot ");
    slot_print(out, &slot);
    buf_printf(out, " on " BYTES_FMT, BYTES_ARG(node_name(&c->catalog, instance_node(i))));
}

static void print_needs(struct buf *out, const struct context *c, const struct turn *t,
                        const struct service *s)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);
    kith_time at_us = KITH_NEVER;
    struct arena mem = {0};
    const struct bytes *names;
    uint32_t n = spec ? dep_order_list_unmet(c, spec, t->now_us, &mem, &names, &at_us) : 0;

    for (uint32_t k = 0; k < n; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? ", " : "; it needs ", BYTES_ARG(names[k]));
    const struct start_dependency *unmet = spec ? start_order_find_unmet(&c->catalog, spec) : NULL;

    if (unmet)
        buf_printf(out, "; it waits for " BYTES_FMT " %s", BYTES_ARG(unmet->service),
                   start_order_goal_text(unmet->condition));
    arena_deinit(&mem);
}

/* Prints the status of the last run of the job's current version. */
static void print_run(struct buf *out, const struct service *s)
{
    const struct instance *i, *last = NULL;
    struct arena mem = {0};

    INSTANCES_FOREACH (i, service_instances(s)) /* ordered by slot, then by time */
        last = ulid_equal(instance_spec(i), &s->row.spec) ? i : last;
    buf_str(out, last ? "its run: " : "it has not run yet");
    if (last)
        buf_printf(out, BYTES_FMT, BYTES_ARG(instance_decode(last, &mem)->reason));
    arena_deinit(&mem);
}

static void print_surplus(struct buf *out, const struct context *c, const struct service *s)
{
    const struct instance *i;

    buf_printf(out, "running instances: %u", service_count_running(&c->catalog, s));
    INSTANCES_FOREACH (i, service_instances(s)) {
        struct slot slot = instance_slot(i);
        bool is_wanted = service_is_active(&c->catalog, s) && instance_is_placed(&c->catalog, i) &&
                         service_wants_slot(&c->catalog, s, &slot);

        if (is_wanted || !instance_is_running(&c->catalog, i))
            continue;
        buf_str(out, "; ");
        print_location(out, c, i);
        buf_str(out, " has yet to stop");
        return;
    }
}

/* Returns false unless the service is a migration that is running. */
static bool print_migration(struct buf *out, const struct catalog *c, const struct service *s)
{
    const struct instance *i = start_order_running_migration(c, s, /* slot= */ NULL);

    if (!i || (i->state == INSTANCE_STATE_STARTING && ulid_equal(instance_spec(i), &s->row.spec)))
        return false;
    buf_printf(out, "still running on " BYTES_FMT, BYTES_ARG(node_name(c, instance_node(i))));
    if (!ulid_equal(instance_spec(i), &s->row.spec))
        buf_printf(out, " in its previous version; `kith restart " BYTES_FMT "` interrupts that",
                   BYTES_ARG(s->row.name));
    return true;
}

static void print_instances(struct buf *out, const struct scheduler *scheduler,
                            const struct context *c, const struct turn *t, const struct service *s,
                            const struct progress *p)
{
    if (print_migration(out, &c->catalog, s))
        return;
    struct arena mem = {0};
    struct ranking ranking = {.mem = &mem};
    struct bytes problem = explain_problem(scheduler, c, s, &ranking);

    if (s->is_job) {
        print_run(out, s);
    } else if (problem.len) {
        buf_append(out, problem.data, problem.len);
    } else if (p->unhealthy) {
        print_location(out, c, p->unhealthy);
        if (p->unhealthy->state == INSTANCE_STATE_RUNNING)
            buf_str(out, " has just started, or does not listen yet");
        else
            buf_printf(out, ": %s, " BYTES_FMT,
                       instance_state_name((enum instance_state)p->unhealthy->state),
                       BYTES_ARG(instance_decode(p->unhealthy, &mem)->reason));
    } else if (p->next_to_update) {
        print_location(out, c, p->next_to_update);
        buf_str(out, " is next");
        explain_next_data_host(out, &c->catalog, p->next_to_update);
    } else {
        print_surplus(out, c, s);
    }
    arena_deinit(&mem);
    if (p->next_to_update && p->unhealthy)
        buf_str(out, "; the update waits for it");
    else if (progress_is_last_healthy(p) && !p->next_to_update->being_replaced)
        buf_str(
            out,
            "; the last healthy instance keeps running until another one is healthy, or you scale to 1");
    if (p->next_to_update)
        print_needs(out, c, t, s);
    if (p->unhealthy_new && members_feature_level(c->catalog.members) < FEATURE_VERSIONS)
        buf_str(out, "; automatic rollback is off while a host runs an earlier release");
}

void rollout_print_wait_reason(struct buf *out, const struct scheduler *scheduler,
                               const struct context *c, const struct turn *t,
                               const struct service *s, const struct assessment *a)
{
    if (a->blocker == BLOCKER_CONVERSION)
        buf_str(out, "it restarts once its volumes are converted: see `kith volumes`");
    else if (a->blocker == BLOCKER_FIRST_COPY)
        buf_str(out, "its first standby copy is being made: see `kith volumes`");
    else if (progress_has_converged(&c->catalog, s, &a->counts) ||
             (a->blocker == BLOCKER_REFUSED && !a->counts.unhealthy))
        buf_printf(out, "it %s", a->problem);
    else
        print_instances(out, scheduler, c, t, s, &a->counts);
}

/* ---- versions ---- */

static void fill_version(const struct state *state, const struct service *s, const struct row *row,
                         struct version_info *ret, struct arena *mem)
{
    struct version_row verdict = {0};

    *ret = (struct version_info){.at_ms = hlc_wall_us(row->version.minor) / KITH_MS};
    memcpy(ret->id.b, row->key.data + sizeof(ret->id.b), sizeof(ret->id.b));
    ret->desired = ulid_equal(&ret->id, &s->row.spec);
    const struct service_spec *spec = version_spec(state, &s->id, &ret->id, mem);

    if (spec) {
        ret->image = spec->container.image;
        ret->digest = spec->container.digest;
    }
    if (version_read_verdict(state, &s->id, &ret->id, &verdict, mem)) {
        ret->state = verdict.bad ? VERSION_STATE_BAD : VERSION_STATE_GOOD;
        ret->why = arena_bytes(mem, verdict.why);
    }
}

/* The first version never gets a verdict. It is shown as good while it runs and has settled, and after it is
 * replaced, since it is then the rollback target. */
static void mark_implicitly_good(const struct state *state, const struct service *s,
                                 struct rollout *r, struct version_info *versions)
{
    struct ulid before;

    for (uint32_t k = 0; k < r->versions_n; k++) {
        bool good = versions[k].desired
                        ? r->settled
                        : !version_find_previous(state, &s->id, &versions[k].id, &before);

        if (versions[k].state == VERSION_STATE_UNDECIDED && good)
            versions[k].state = VERSION_STATE_GOOD;
    }
}

/* Lists the most recent versions, newest first. */
static void list_versions(const struct state *state, const struct service *s, struct rollout *ret,
                          struct arena *mem)
{
    struct version_info *items = arena_array(mem, ROLLOUT_VERSIONS_MAX_ITEMS + 1, sizeof(*items));
    struct bytes prefix = ulid_bytes(&s->id);

    for (const struct row *row = state_first(state, TABLE_ID_SPEC, prefix); row;
         row = state_next(state, row, prefix)) {
        struct version_info version;
        uint32_t k = ret->versions_n;

        fill_version(state, s, row, &version, mem);
        for (; k > 0 && items[k - 1].at_ms < version.at_ms; k--)
            items[k] = items[k - 1];
        items[k] = version;
        if (ret->versions_n < ROLLOUT_VERSIONS_MAX_ITEMS)
            ret->versions_n++;
    }
    mark_implicitly_good(state, s, ret, items);
    ret->versions = items;
}

void handle_get_rollout(struct scheduler *scheduler, struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct get_rollout request;
    struct arena mem = {0};
    struct buf out = {0}, wait_reason = {0};
    struct wire_error err;

    if (get_rollout_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    const struct service *s = catalog_find(&c->catalog, request.service);

    if (!s) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request.service));
        arena_deinit(&mem);
        return;
    }
    struct assessment a = assessment_of_target(&c->catalog, t, s, &(struct ranking){.mem = &mem});
    struct rollout response = {.service = s->row.name,
                               .settled = assessment_is_rolled_out(&a),
                               .phase = a.phase,
                               .blocker = a.blocker,
                               .desired = a.counts.desired_count,
                               .healthy = a.counts.healthy_count,
                               .updated = a.counts.updated_count,
                               .supports_version = true,
                               .supports_with_data = true,
                               .rollback_reason = assessment_rollback_reason(t->state, s, &mem)};

    if (!response.settled)
        rollout_print_wait_reason(&wait_reason, scheduler, c, t, s, &a);
    response.waiting_for = wire_text_clip(buf_bytes(&wait_reason), ROLLOUT_WAITING_FOR_MAX);
    list_versions(t->state, s, &response, &mem);
    rollout_encode(&out, &response);
    reply_send(t, in, WIRE_ROLLOUT, &out);
    buf_deinit(&wait_reason);
    buf_deinit(&out);
    arena_deinit(&mem);
}
