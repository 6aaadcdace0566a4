/* What `kith import docker` and `kith export docker` request of their host's daemon. Only the owner of its socket may
 * send these requests. */
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/secrets/sealing.h"
#include "core/control/stacks/stack_variables.h"
#include "core/wire/gen/request_handlers.h"
#include "lib/base/name_syntax.h"

/* ---- holds ---- */

static void confirm_hold(const struct context *c, struct turn *t, const struct incoming *in,
                         struct bytes stack)
{
    struct stack_hold_row row = stack_holds_get(t->state, stack);
    struct stack_held response = {.hold = row.hold};
    struct waiter client = waiter_of(in);
    struct buf out = {0};

    if (row.hold && !ulid_equal(&row.node, &c->self) && members_get(c->catalog.members, &row.node))
        response.other_host = node_display_name(&c->catalog, &row.node);
    stack_held_encode(&out, &response);
    waiter_respond_stored(&client, t, WIRE_STACK_HELD, buf_bytes(&out));
    buf_deinit(&out);
}

void transfer_requests_hold(struct control *c, struct turn *t, const struct incoming *in)
{
    struct hold_stack r;
    struct wire_error err;

    if (hold_stack_decode(&r, in->payload, /* mem= */ NULL, &err))
        reply_malformed(t, in, &err);
    else if (!stack_name_is_valid(r.stack))
        turn_fail(t, in, FAIL_CODE_REJECTED, STACK_NAME_RULE);
    else if (!(r.replace && r.hold == STACK_HOLD_NONE) &&
             members_feature_level(c->context.catalog.members) < FEATURE_UNATTENDED)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run a version that cannot hold a stack: upgrade them first");
    else if (r.replace &&
             stack_holds_put(t->state, &(struct stack_hold_row){r.stack, r.hold, c->context.self}))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot write now: check its clock");
    else
        confirm_hold(&c->context, t, in, r.stack);
}

/* ---- secrets ---- */

struct revealing {
    const struct context *c;
    const struct state *state;
    struct revealed_value *variables, *secrets;
    struct stack_secrets response;
    struct arena mem;
};

/* These return an error message, or NULL. */
static const char *reveal_variables(struct revealing *r, struct bytes stack)
{
    struct stack_variables all = stack_variables_list(r->state, stack, &r->mem);

    if (all.count > STACK_SECRETS_VARIABLES_MAX_ITEMS)
        return "the stack has too many variables";
    r->response.variables = r->variables = arena_array(&r->mem, all.count, sizeof(*r->variables));
    for (uint32_t k = 0; k < all.count; k++) {
        struct variable_value opened;
        const char *why =
            stack_variables_open(&opened, r->c, r->state, stack, all.items[k].name, &r->mem);

        if (why)
            return why;
        r->variables[r->response.variables_n++] =
            (struct revealed_value){opened.name, opened.value};
    }
    return NULL;
}

static const char *reveal_secret(struct revealing *r, struct bytes name)
{
    struct bytes value;

    for (uint32_t k = 0; k < r->response.secrets_n; k++) {
        if (bytes_equal(r->secrets[k].name, name))
            return NULL;
    }
    if (r->response.secrets_n == STACK_SECRETS_SECRETS_MAX_ITEMS)
        return "the stack uses too many secrets";
    const char *why = sealing_open(&value, r->c, r->state, name, &r->mem);

    if (why)
        return arena_printf(&r->mem, "the secret " BYTES_FMT " %s", BYTES_ARG(name), why);
    r->secrets[r->response.secrets_n++] = (struct revealed_value){name, value};
    return NULL;
}

static const char *reveal_secrets_of(struct revealing *r, const struct service_spec *spec)
{
    const char *why = NULL;

    for (uint32_t k = 0; !why && k < spec->secrets_n; k++)
        why = reveal_secret(r, spec->secrets[k].name);
    for (uint32_t k = 0; !why && k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (m->kind == MOUNT_KIND_SECRET && !bytes_starts(m->secret, bytes_str(SEALED_FILE_PREFIX)))
            why = reveal_secret(r, m->secret);
    }
    return why;
}

static const char *reveal_stack(struct revealing *r, struct bytes stack)
{
    const struct catalog *catalog = &r->c->catalog;
    const char *why = reveal_variables(r, stack);
    const struct service *s;

    r->response.secrets = r->secrets =
        arena_array(&r->mem, STACK_SECRETS_SECRETS_MAX_ITEMS, sizeof(*r->secrets));
    SERVICES_FOREACH(s, catalog)
    {
        const struct service_spec *spec =
            service_exists(catalog, s) ? target_spec(catalog, s) : NULL;

        if (!why && spec && bytes_equal(spec->stack.name, stack))
            why = reveal_secrets_of(r, spec);
    }
    return why;
}

static void wipe_values(const struct revealed_value *all, uint32_t count)
{
    for (uint32_t k = 0; k < count; k++)
        stack_variables_wipe(&(struct variable_value){.value = all[k].value});
}

void transfer_requests_reveal(struct control *c, struct turn *t, const struct incoming *in)
{
    struct revealing r = {.c = &c->context, .state = t->state};
    struct get_stack_secrets request;
    struct wire_error err;
    struct buf out = {0};

    if (get_stack_secrets_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    const char *why =
        stack_name_is_valid(request.stack) ? reveal_stack(&r, request.stack) : STACK_NAME_RULE;

    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    } else {
        stack_secrets_encode(&out, &r.response);
        reply_send(t, in, WIRE_STACK_SECRETS, &out);
        keys_wipe(out.data, out.len);
    }
    wipe_values(r.variables, r.response.variables_n);
    wipe_values(r.secrets, r.response.secrets_n);
    buf_deinit(&out);
    arena_deinit(&r.mem);
}
