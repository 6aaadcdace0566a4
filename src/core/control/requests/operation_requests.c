#include "core/control/requests/operation_requests.h"

#include "core/control/catalog/service_status.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/network/spec_isolation.h"
#include "core/control/operations/clone_operation.h"
#include "core/control/operations/drill_operation.h"
#include "core/control/operations/operation_runner.h"
#include "core/control/operations/operation_status.h"
#include "core/control/operations/reboot_operation.h"
#include "core/control/operations/restore_plan.h"
#include "core/control/operations/stack_drill.h"
#include "core/wire/gen/request_handlers.h"

/* Returns NULL after failing the request. */
static const void *decode_request(struct turn *t, const struct incoming *in, struct arena *mem)
{
    const struct wire_struct *type = frame_kind(in->envelope->kind)->type;
    void *request = arena_alloc(mem, type->size);
    struct wire_error err;

    if (!wire_decode(request, type, in->payload, mem, &err))
        return request;
    reply_malformed(t, in, &err);
    return NULL;
}

/* ---- listing ---- */

static bool is_permitted(const struct incoming *in, enum access_permission permission,
                         const struct operation_row *row)
{
    struct access_object subject = row->service.len
                                       ? authority_object(OBJECT_KIND_SERVICE, row->service)
                                       : authority_object(OBJECT_KIND_STACK, row->stack);

    if (row->kind == OPERATION_KIND_REBOOT)
        subject = authority_object(OBJECT_KIND_CLUSTER, (struct bytes){0});
    return !in->permissions ||
           authority_allows(in->permissions, permission, subject, /* why= */ NULL);
}

/* A stack may also be restored by a caller who has permissions only on its services. */
static bool may_read(const struct incoming *in, const struct operation_row *row)
{
    uint32_t k = 0;

    while (k < row->slots_n &&
           validate_has_permission(in->permissions, ACCESS_PERMISSION_READ, row->slots[k].service))
        k++;
    return is_permitted(in, ACCESS_PERMISSION_READ, row) || (k && k == row->slots_n);
}

/* These texts may quote the output of restic, of a health check or of a migration. */
static void hide_output(struct operation_info *info)
{
    info->services_n = info->log_n = info->log_dropped = 0;
    info->waiting_for = (struct bytes){0};
    if (info->error.len)
        info->error = bytes_str("you lack the permission to read the reason");
}

/* If there are too many, it omits the oldest of those that need no attention. */
static void list_operations(struct buf *out, const struct catalog *c, const struct incoming *in,
                            const struct get_operations *request, struct arena *mem)
{
    const uint32_t max = OPERATION_LIST_OPERATIONS_MAX_ITEMS;
    struct operation_rows all = operation_rows_list(c->state, /* open_only= */ false, mem);
    struct operation_info *first = arena_array(mem, all.count + 1, sizeof(*first));
    bool is_single = !ulid_is_zero(&request->id);
    uint32_t count = 0;

    first += all.count;
    for (uint32_t k = all.count; k-- > 0 && count < max;) {
        const struct operation_row *row = &all.items[k];

        if ((is_single && !ulid_equal(&row->id, &request->id)) ||
            (request->stack.len && !bytes_equal(row->stack, request->stack)) ||
            !is_permitted(in, ACCESS_PERMISSION_SEE, row))
            continue;
        struct operation_info info = operation_status_describe(c, all, row, mem);

        if (count >= max / 4 && !operation_is_open(info.state) && !info.problem.len)
            continue;
        if (!is_single)
            info.services_n = info.log_n = info.log_dropped = 0;
        if (!may_read(in, row))
            hide_output(&info);
        *--first = info;
        count++;
    }
    operation_list_encode(out, &(struct operation_list){first, count});
}

void operation_requests_list(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    const struct get_operations *request = decode_request(t, in, &mem);

    if (request) {
        list_operations(&out, &c->context.catalog, in, request, &mem);
        reply_send(t, in, WIRE_OPERATION_LIST, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

void operation_requests_respond(struct control *c, struct turn *t, const struct incoming *in,
                                const struct operation_row *row)
{
    struct arena mem = {0};
    struct buf out = {0};

    list_operations(&out, &c->context.catalog, in, &(struct get_operations){.id = row->id}, &mem);
    turn_reply(t, in, WIRE_OPERATION_LIST, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- cancelling ---- */

static void cancel_by_id(struct context *c, struct turn *t, const struct incoming *in,
                         const struct ulid *id, struct arena *mem)
{
    const struct operation_row *row = operation_rows_find(t->state, id, mem);
    struct waiter client = waiter_of(in);

    if (!row)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no operation %s", ulid_text(id).s);
    else if (operation_rows_cancel(t, id, in->who.name))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot write now: check its clock");
    else if (reboot_operation_dismiss(c, t, id))
        waiter_respond_done(&client, t, bytes_str("it has ended, and its alert ends too"));
    else if (operation_is_open(row->state) && row->kind == OPERATION_KIND_REBOOT)
        waiter_respond_done(&client, t, bytes_str("no further host reboots"));
    else if (operation_is_open(row->state))
        waiter_respond_done(&client, t,
                            bytes_str("it takes no further step, and removes its temporary data"));
    else
        waiter_respond_done(&client, t,
                            bytes_str("it has ended, and `kith status` no longer reports it"));
}

void operation_requests_cancel(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    const struct cancel_operation *request = decode_request(t, in, &mem);

    if (request)
        cancel_by_id(&c->context, t, in, &request->id, &mem);
    arena_deinit(&mem);
}

/* ---- starting ---- */

static bool has_same_task(const struct operation_row *a, const struct operation_row *b)
{
    bool is_same = operation_rows_are_alike(a, b) && bytes_equal(a->slot, b->slot) &&
                   bytes_equal(a->from, b->from) && bytes_equal(a->snapshot, b->snapshot) &&
                   a->at_ms == b->at_ms && a->clone.volumes_n == b->clone.volumes_n;

    for (uint32_t k = 0; is_same && k < a->clone.volumes_n; k++)
        is_same = bytes_equal(a->clone.volumes[k].name, b->clone.volumes[k].name);
    return is_same;
}

/* Whether a user who repeats the command of this operation wants to see it through. */
static bool is_resumable(const struct operation *op, const struct operation_row *row)
{
    return !operation_rows_find_cancel(op->turn->state, &row->id, op->mem) &&
           (row->state == OPERATION_STATE_RUNNING ||
            operation_status_awaits_deploy(&op->control->context.catalog, row, op->mem));
}

/* Responds with an existing operation that the draft repeats. Returns false if there is none. */
static bool respond_if_repeated(struct operation *op, const struct incoming *in)
{
    const struct state *state = op->turn->state;
    struct operation_rows all = operation_rows_list(state, /* open_only= */ false, op->mem);

    for (uint32_t k = 0; k < all.count && !op->row.error.len; k++) {
        const struct operation_row *row = &all.items[k];

        if (has_same_task(row, &op->row) &&
            (ulid_equal(&row->id, &op->row.id) || is_resumable(op, row))) {
            operation_requests_respond(op->control, op->turn, in, row);
            return true;
        }
    }
    return false;
}

static void start_and_respond(struct operation *op, const struct incoming *in)
{
    if (operation_runner_start(op, in))
        operation_requests_respond(op->control, op->turn, in, &op->row);
}

/* Returns a copy of the serving version, with the service's current name, or NULL after failing the request. */
static const struct service_spec *find_spec(const struct operation *op, const struct incoming *in,
                                            struct bytes name)
{
    const struct catalog *c = &op->control->context.catalog;
    const struct service *s = catalog_find(c, name);
    const struct service_spec *spec = s && service_exists(c, s) ? serving_spec(c, s) : NULL;
    struct service_spec *copy = arena_alloc(op->mem, sizeof(*copy));

    if (!spec) {
        turn_fail(op->turn, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(name));
        return NULL;
    }
    wire_copy(op->mem, &service_spec_struct, copy, spec);
    copy->name = arena_bytes(op->mem, s->row.name);
    return copy;
}

/* Checks the caller's permissions and quotas as if it had sent the apply itself. Returns false after failing `in`. */
static bool authorize_apply(const struct operation *op, struct incoming in,
                            const struct apply *request)
{
    struct envelope envelope = *in.envelope;
    struct buf payload = {0};

    wire_encode_unchecked(&payload, &apply_struct, request); /* decoding checks the bounds */
    envelope.kind = WIRE_APPLY;
    in.envelope = &envelope;
    in.payload = buf_bytes(&payload);
    bool is_allowed = authorizer_check_follow_up(op->control, op->turn, &in);

    keys_wipe(payload.data, payload.len);
    buf_deinit(&payload);
    return is_allowed;
}

/* Only a majority can replace a volume. Otherwise the recovery would wait, and begin whenever one is back. */
static void check_majority(struct operation *op)
{
    const struct catalog *c = &op->control->context.catalog;
    bool replaces_volumes = false;

    for (uint32_t k = 0; k < op->row.slots_n; k++)
        replaces_volumes |= op->row.slots[k].lost_volume.len > 0;
    if (op->row.error.len || !replaces_volumes || quorum_has_majority(quorum_of(c)))
        return;
    op->row.error_code = FAIL_CODE_NO_MAJORITY;
    operation_fail(
        op, "%s",
        quorum_describe(
            op->mem, c,
            "nothing was changed, because new volumes need a majority of the voters: ", ""));
}

static void handle_restore(struct control *c, struct turn *t, const struct incoming *in,
                           const struct start_restore *request, struct arena *mem)
{
    struct operation op = operation_runner_draft(c, t, in, &request->id, mem);

    restore_plan_init(&op, request);
    if (request->service.len) {
        const struct service_spec *spec = find_spec(&op, in, request->service);

        if (!spec)
            return;
        op.row.service = spec->name;
        op.row.stack = spec->stack.name;
    }
    if (respond_if_repeated(&op, in))
        return;
    restore_plan_select(&op);
    check_majority(&op);
    start_and_respond(&op, in);
}

/* The scratch service is applied later, when the caller's roles are not available. */
static bool confine_scratch(struct operation *op, const struct incoming *in)
{
    const struct catalog *c = &op->control->context.catalog;
    struct spec_ownership ownership = {
        .catalog = c, .turn = op->turn, .who = in->permissions, .mem = op->mem};

    if (!authorize_apply(op, *in, &(struct apply){.specs = op->row.scratch, .specs_n = 1}))
        return false;
    op->row.scratch = spec_ownership_record(
        &ownership, spec_isolation_apply(c, op->turn, in, op->row.scratch, 1, op->mem), 1);
    return true;
}

static void handle_drill(struct control *c, struct turn *t, const struct incoming *in,
                         const struct start_drill *request, struct arena *mem)
{
    struct operation op = operation_runner_draft(c, t, in, &request->id, mem);
    const struct service_spec *spec = find_spec(&op, in, request->service);

    if (!spec)
        return;
    drill_operation_plan(&op, request, spec, quorum_has_majority(quorum_of(&c->context.catalog)));
    if (!respond_if_repeated(&op, in) && (op.row.error.len || confine_scratch(&op, in)))
        start_and_respond(&op, in);
}

static void handle_stack_drill(struct control *c, struct turn *t, const struct incoming *in,
                               const struct start_stack_drill *request, struct arena *mem)
{
    struct operation op = operation_runner_draft(c, t, in, &request->id, mem);

    op.row.kind = OPERATION_KIND_DRILL;
    op.row.stack = request->stack;
    if (respond_if_repeated(&op, in))
        return;
    if (stack_drill_start(&op, request->stack, request->timeout_ms))
        operation_requests_respond(c, t, in, &op.row);
    else
        turn_fail(t, in, op.row.error_code ? op.row.error_code : FAIL_CODE_REJECTED,
                  "cannot drill " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(request->stack),
                  BYTES_ARG(op.row.error));
}

static void handle_clone(struct control *c, struct turn *t, const struct incoming *in,
                         const struct start_clone *request, struct arena *mem)
{
    struct operation op = operation_runner_draft(c, t, in, &request->id, mem);

    clone_operation_plan(&op, request);
    if (respond_if_repeated(&op, in))
        return;
    clone_operation_check_names(&op);
    if (!op.row.error.len && !quorum_has_majority(quorum_of(&c->context.catalog)))
        turn_fail(t, in, FAIL_CODE_NO_MAJORITY,
                  "a clone needs a majority of the voters: see `kith members`");
    else
        start_and_respond(&op, in);
}

static bool apply_stack(const struct operation *op, const struct incoming *in,
                        const struct apply *request)
{
    struct command_event_row verdict;

    command_run_apply(op->control, op->turn, in, request, &(struct command_meta){0});
    return cmd_txn_find_verdict(op->turn->state, &request->id, op->mem, &verdict) &&
           verdict.state == COMMAND_STATE_ACCEPTED;
}

/* The hold is written first, so that no host learns of the services without it. */
static bool hold_and_apply(struct operation *op, const struct incoming *in,
                           const struct apply *request)
{
    struct hold_for_restore hold = {.stack = op->row.stack};
    const struct failed *refusal = op->send(op, WIRE_HOLD_FOR_RESTORE, &hold).refusal;

    if (refusal) {
        turn_fail(op->turn, in, refusal->code, BYTES_FMT, BYTES_ARG(refusal->text));
        return false;
    }
    if (apply_stack(op, in, request))
        return true;
    hold.release = true;
    (void)operation_try(op, WIRE_HOLD_FOR_RESTORE, &hold);
    return false;
}

static void handle_deploy(struct control *c, struct turn *t, const struct incoming *in,
                          const struct deploy_restored *request, struct arena *mem)
{
    struct operation op = operation_runner_draft(c, t, in, &request->apply.id, mem);
    struct apply apply = request->apply;

    apply.id = op.row.id;
    if (!apply.deployment) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "only a stack can be deployed from its backups");
        return;
    }
    if (!authorize_apply(&op, *in, &apply))
        return;
    if (state_get(t->state, TABLE_ID_COMMAND, ulid_bytes(&apply.id))) {
        (void)apply_stack(&op, in, &apply); /* it only repeats the response */
        return;
    }
    restore_plan_init(&op, &(struct start_restore){.stack = apply.deployment->stack,
                                                   .lost = true,
                                                   .timeout_ms = request->timeout_ms});
    restore_plan_check_deploy(&op, apply.specs, apply.specs_n);
    if (operation_runner_start(&op, in) && !hold_and_apply(&op, in, &apply))
        operation_rows_delete(t, &op.row.id);
}

void operation_requests_start(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    const void *request = decode_request(t, in, &mem);

    if (request && in->envelope->kind == WIRE_START_RESTORE)
        handle_restore(c, t, in, request, &mem);
    else if (request && in->envelope->kind == WIRE_START_DRILL)
        handle_drill(c, t, in, request, &mem);
    else if (request && in->envelope->kind == WIRE_START_STACK_DRILL)
        handle_stack_drill(c, t, in, request, &mem);
    else if (request && in->envelope->kind == WIRE_START_CLONE)
        handle_clone(c, t, in, request, &mem);
    else if (request && in->envelope->kind == WIRE_DEPLOY_RESTORED)
        handle_deploy(c, t, in, request, &mem);
    else if (request)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this request starts no operation");
    arena_deinit(&mem);
}
