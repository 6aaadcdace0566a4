/* Handles start_rehearsal: checks the release as a deploy would, plans its scratch stack, and stores that together with
 * the operation (operations/rehearsal.h). Nothing of production is written. */
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/operation_runner.h"
#include "core/control/operations/rehearsal.h"
#include "core/control/operations/rehearsal_data.h"
#include "core/control/operations/rehearsal_spec.h"
#include "core/control/requests/operation_requests.h"
#include "core/wire/gen/request_handlers.h"
#include "lib/base/rehearsal_names.h"

#define SERVICES_MAX 128u /* so that the report fits into a row */

struct rehearsal_draft {
    struct operation op;
    struct context *c;
    const struct incoming *in;
    struct deploy release; /* as production would get it */
    struct rehearsal_members members;
    struct bundle bundles[SERVICES_MAX]; /* one for each member */
    uint32_t released_n;                 /* the first members, which the request has */
    struct ulid ids[SERVICES_MAX];       /* of the copies */
    struct deployment deployment;        /* of `scratch` */
    struct deploy scratch;
    struct validate_error why;
};

static void fail_validation(struct rehearsal_draft *d)
{
    operation_fail(&d->op, BYTES_FMT "%s%s", BYTES_ARG(d->why.service),
                   d->why.service.len ? ": " : "", buf_cstr(&d->why.text));
}

/* Returns the place for its bundle, or NULL if the service takes no part. */
static struct bundle *add_member(struct rehearsal_draft *d, const struct service_spec *spec)
{
    const char *why = rehearsal_spec_refuse(spec, d->op.mem);

    if (spec->job.kind != JOB_KIND_NONE && spec->job.kind != JOB_KIND_ONCE) {
        operation_log(&d->op, OPERATION_LEVEL_PROGRESS, "note: the job " BYTES_FMT " does not run",
                      BYTES_ARG(spec->stack.service));
    } else if (why) {
        operation_fail(&d->op, BYTES_FMT " %s", BYTES_ARG(spec->stack.service), why);
    } else if (d->members.count == SERVICES_MAX) {
        operation_fail(&d->op, "it has more than %u services", SERVICES_MAX);
    } else {
        d->members.specs[d->members.count] = *spec;
        return &d->bundles[d->members.count++];
    }
    return NULL;
}

/* Whether the release leaves the service running, although it does not list it. */
static bool keeps_running(const struct rehearsal_draft *d, const struct service *s)
{
    const struct catalog *c = &d->c->catalog;
    const struct deploy *release = &d->release;

    for (uint32_t k = 0; release->request.deployment->remove_orphans && k < release->orphans.count;
         k++) {
        if (bytes_equal(release->orphans.items[k], s->row.name))
            return false;
    }
    return !spec_ownership_find_spec(&release->request, s->row.name) && !s->is_job &&
           service_count_running(c, s) && !name_refs_is_migration(c, s) &&
           !target_spec(c, s)->container.attached && !restore_drill_origin(target_spec(c, s)).len;
}

static void list_members(struct rehearsal_draft *d, struct stack_names deployed)
{
    const struct apply *request = &d->release.request;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        struct bundle *bundle = add_member(d, &request->specs[k]);

        if (bundle) {
            *bundle = request->deployment->bundles[k];
            bundle->passwords_n = 0;
        }
    }
    d->released_n = d->members.count;
    for (uint32_t k = 0; k < deployed.count; k++) {
        const struct service *s = catalog_find_current(&d->c->catalog, deployed.items[k]);
        const struct service_spec *spec = target_spec(&d->c->catalog, s);
        struct bundle *bundle = keeps_running(d, s) ? add_member(d, spec) : NULL;
        const char *why = bundle ? bundles_open_part(bundle, d->c, d->op.turn->state,
                                                     spec->stack.name, &spec->sealed, d->op.mem)
                                 : NULL;

        if (why)
            operation_fail(&d->op, BYTES_FMT ": %s", BYTES_ARG(spec->stack.service), why);
    }
    if (!d->members.count)
        operation_fail(&d->op, "it has only jobs");
}

/* `home` is NULL if any host will do. */
static bool take_memory(struct ranking *ranking, const struct ulid *home, uint64_t bytes)
{
    for (size_t k = 0; k < ranking->count; k++) {
        struct ranked_host *h = &ranking->hosts[k];

        if ((!home || ulid_equal(home, &h->node)) &&
            (!h->allocatable.memory_bytes ||
             h->used.memory_bytes + bytes <= h->allocatable.memory_bytes)) {
            h->used.memory_bytes += bytes;
            return true;
        }
    }
    return false;
}

/* The copies reserve nothing, but production's reservations say what they are going to use. */
static void check_memory(struct rehearsal_draft *d, const struct service *any)
{
    const struct catalog *c = &d->c->catalog;
    struct ranking ranking = {.mem = d->op.mem};

    ranking_select_service(&ranking, c, any);
    for (uint32_t k = 0; k < d->members.count; k++) {
        const struct service_spec *spec = &d->members.specs[k];
        const struct volume *v = volumes_find_pinning(c, spec);
        uint64_t bytes = spec->resources.memory_bytes;

        if (v && !node_is_alive(c, &v->home))
            operation_fail(&d->op, "the host of the volume " BYTES_FMT " is down",
                           BYTES_ARG(v->name));
        else if (bytes && !take_memory(&ranking, v ? &v->home : NULL, bytes))
            operation_fail(&d->op,
                           "there is not enough unreserved memory for a copy of " BYTES_FMT
                           ", which needs %llu MiB",
                           BYTES_ARG(spec->stack.service), (unsigned long long)(bytes >> 20));
    }
}

static void plan_copies(struct rehearsal_draft *d)
{
    struct operation *op = &d->op;
    uint32_t count = d->members.count;
    struct service_spec *copies = arena_array(op->mem, count, sizeof(*copies));
    struct rehearsed_service *entries = arena_array(op->mem, count, sizeof(*entries));
    struct apply request = {.specs = copies, .specs_n = count, .deployment = &d->deployment};
    struct wire_error err;

    for (uint32_t k = 0; k < count; k++) {
        const struct service_spec *from = &d->members.specs[k];
        bool is_migration = rehearsal_spec_is_migration(&d->members, from);

        copies[k] = rehearsal_spec_make(op, &d->members, from);
        rehearsal_data_plan(op, &copies[k], from, is_migration);
        entries[k] = (struct rehearsed_service){
            .name = from->stack.service, .service = copies[k].name, .migration = is_migration};
        d->ids[k] = cmd_txn_derive_id(&op->row.id, DERIVED_SERVICE, k);
    }
    op->row.rehearsal.services = entries;
    op->row.rehearsal.services_n = count;
    d->deployment =
        (struct deployment){.stack = d->members.scratch, .bundles = d->bundles, .bundles_n = count};
    if (wire_check(&apply_struct, &request, &err) ||
        wire_check(&clone_plan_struct, &op->row.clone, &err))
        operation_fail(op, "the copy exceeds a limit: %s: %s", err.field, err.why);
    if (!op->row.error.len && !deploy_prepare(&d->scratch, d->c, op->turn, /* who= */ NULL,
                                              &request, d->ids, op->mem, &d->why))
        fail_validation(d);
}

static void plan_rehearsal(struct rehearsal_draft *d, const struct apply *request)
{
    struct operation *op = &d->op;
    const struct state *state = op->turn->state;
    struct stack_names deployed =
        deploy_list_services(d->c, op->turn, op->row.stack, /* request= */ NULL, op->mem);
    const char *read_only = realm_why_stack_is_read_only(state, op->row.stack, op->mem);

    if (members_feature_level(d->c->catalog.members) < FEATURE_REHEARSALS)
        operation_fail(op, "some hosts run a version without rehearsals: upgrade them first");
    else if (read_only || !deployed.count)
        operation_fail(op, "%s", read_only ? read_only : "it is not deployed");
    else if (stack_owner(state, STACK_ITSELF, d->members.scratch, op->mem).len)
        operation_fail(op, "the stack " BYTES_FMT " exists: use another id",
                       BYTES_ARG(d->members.scratch));
    else if (!deploy_preview(&d->release, d->c, op->turn, d->in, request, op->mem, &d->why))
        fail_validation(d);
    else
        list_members(d, deployed);
    if (op->row.error.len)
        return;
    check_memory(d, catalog_find_current(&d->c->catalog, deployed.items[0]));
    plan_copies(d);
    operation_log(
        op, OPERATION_LEVEL_PROGRESS,
        "note: connections to anything outside the stack, such as an external database, are blocked");
}

/* If the key cannot be stored, the procedure finds no services, and fails. */
static void write_copies(struct rehearsal_draft *d)
{
    struct cmd_txn cmd = {
        .control = d->op.control, .turn = d->op.turn, .in = d->in, .id = d->op.row.id};
    bool has_stack = deploy_write_stacks(&cmd, &d->scratch, &d->why);

    for (uint32_t k = 0; has_stack && k < d->members.count; k++) {
        const struct service_spec *from = &d->members.specs[k];
        struct service_spec copy = d->scratch.request.specs[k];
        struct ulid version = cmd_txn_derive_id(&cmd.id, DERIVED_SPEC, k);

        /* Unlike a new service, it keeps the defaults that production was created with. */
        copy.stack.docker_defaults = from->stack.docker_defaults;
        copy.container.hardened_default = from->container.hardened_default;
        desired_state_add_service(&cmd, &copy, &d->ids[k], &version, DESIRED_STOPPED);
    }
    cmd_txn_deinit(&cmd);
}

/* A pipeline that was interrupted repeats its deploy. */
static const struct operation_row *find_running_twin(const struct operation *op)
{
    const struct state *state = op->turn->state;
    struct operation_rows open = operation_rows_list(state, /* open_only= */ true, op->mem);

    for (const struct operation_row *row = open.items; row < open.items + open.count; row++) {
        if (row->state == OPERATION_STATE_RUNNING && operation_rows_are_alike(row, &op->row) &&
            keys_equal(&row->rehearsal.fingerprint, &op->row.rehearsal.fingerprint) &&
            !operation_rows_find_cancel(state, &row->id, op->mem))
            return row;
    }
    return NULL;
}

static void begin_rehearsal(struct rehearsal_draft *d, const struct start_rehearsal *request)
{
    struct apply release = {
        .specs = request->specs, .specs_n = request->specs_n, .deployment = &request->deployment};
    struct operation *op = &d->op;

    op->row.kind = OPERATION_KIND_REHEARSAL;
    op->row.stack = request->deployment.stack;
    op->row.timeout_ms = request->timeout_ms ? request->timeout_ms : REHEARSAL_TIMEOUT_MS;
    op->row.clone.stack = rehearsal_name_make(op->row.stack, &op->row.id, op->mem);
    op->row.rehearsal.fingerprint = rehearsal_gate_fingerprint(op->turn, &release, op->mem);
    const struct operation_row *twin = find_running_twin(op);

    if (twin) {
        operation_requests_respond(op->control, op->turn, d->in, twin);
        return;
    }
    d->members = (struct rehearsal_members){
        .specs = arena_array(op->mem, SERVICES_MAX, sizeof(*d->members.specs)),
        .scratch = op->row.clone.stack,
        .mem = op->mem};
    plan_rehearsal(d, &release);
    if (op->row.error.len) {
        turn_fail(op->turn, d->in, FAIL_CODE_REJECTED, "cannot rehearse " BYTES_FMT ": " BYTES_FMT,
                  BYTES_ARG(op->row.stack), BYTES_ARG(op->row.error));
    } else if (operation_runner_start(op, d->in)) {
        write_copies(d);
        operation_requests_respond(op->control, op->turn, d->in, &op->row);
    }
    for (uint32_t k = d->released_n; k < d->members.count; k++)
        bundles_wipe(&d->bundles[k]);
    deploy_deinit(&d->release);
    deploy_deinit(&d->scratch);
    buf_deinit(&d->why.text);
}

void rehearsal_request_start(struct control *c, struct turn *t, const struct incoming *in)
{
    struct start_rehearsal request;
    struct arena mem = {0};
    struct wire_error err;

    if (start_rehearsal_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    const struct operation_row *known = operation_rows_find(t->state, &request.id, &mem);

    if (!known)
        begin_rehearsal(
            &(struct rehearsal_draft){.op = operation_runner_draft(c, t, in, &request.id, &mem),
                                      .c = &c->context,
                                      .in = in},
            &request);
    else if (known->kind == OPERATION_KIND_REHEARSAL &&
             bytes_equal(known->stack, request.deployment.stack))
        operation_requests_respond(c, t, in, known);
    else
        turn_fail(t, in, FAIL_CODE_REJECTED, "this id belongs to another operation: use a new one");
    arena_deinit(&mem);
}
