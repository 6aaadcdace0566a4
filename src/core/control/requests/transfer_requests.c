/* What `kith import docker` and `kith export docker` request of their host's daemon. Only the owner of its socket may
 * send these requests. */
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/host/fencing.h"
#include "core/control/secrets/sealing.h"
#include "core/control/stacks/stack_variables.h"
#include "core/wire/gen/request_handlers.h"
#include "lib/base/name_syntax.h"

/* ---- holds ---- */

/* A host that is taken for dead may only be cut off, and would go on running the stack or start it. */
static struct ack ask_all_hosts(const struct catalog *c)
{
    struct ack ack = {.kind = ACK_KIND_COUNT};

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m))
        ack.count += !m->forgotten && m->state != MEMBER_STATE_LEFT;
    return ack;
}

/* A step back needs no other host, because one that misses it only keeps the stack held. */
static struct ack choose_ack(const struct catalog *c, enum stack_hold before, enum stack_hold after)
{
    if (after == STACK_HOLD_NONE ||
        (before == STACK_HOLD_VERIFYING && after == STACK_HOLD_IMPORTING))
        return (struct ack){.kind = ACK_KIND_LOCAL};
    return after == STACK_HOLD_EXPORTING ? ask_all_hosts(c)
                                         : (struct ack){.kind = ACK_KIND_MAJORITY};
}

static const char *explain_dead_host(const struct catalog *c, struct arena *mem)
{
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (!m->forgotten && m->state == MEMBER_STATE_DEAD)
            return arena_printf(mem,
                                BYTES_FMT " is unreachable, and could run the stack beside Docker: "
                                          "wait for that host, or `kith host rm` it if it is lost",
                                BYTES_ARG(node_display_name(c, &m->id)));
    }
    return NULL;
}

/* All hosts know the hold by now, so no failover can begin. The lease shows that none has happened before. */
static const char *explain_lost_volume(const struct context *c, const struct turn *t,
                                       struct bytes stack, struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec =
            service_is_active(&c->catalog, s) ? serving_spec(&c->catalog, s) : NULL;

        if (!spec || !bytes_equal(spec->stack.name, stack))
            continue;
        VOLUME_USES_FOREACH (m, &c->catalog.volumes, spec) {
            const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

            if (v && fencing_may_have_lost(c, t, v))
                return arena_printf(
                    mem, "the volume " BYTES_FMT " may have failed over: see `kith volumes`",
                    BYTES_ARG(v->name));
        }
    }
    return NULL;
}

static const char *check_hold(const struct context *c, const struct turn *t,
                              const struct hold_stack *r, struct arena *mem)
{
    if (!stack_name_is_valid(r->stack))
        return STACK_NAME_RULE;
    if (!(r->replace && r->hold == STACK_HOLD_NONE) &&
        members_feature_level(c->catalog.members) < FEATURE_UNATTENDED)
        return "some hosts run a version that cannot hold a stack: upgrade them first";
    if (r->replace && r->hold == STACK_HOLD_EXPORTING)
        return explain_dead_host(&c->catalog, mem);
    return r->replace && r->hold == STACK_HOLD_EXPORTED &&
                   stack_holds_get(t->state, r->stack).hold != STACK_HOLD_EXPORTED
               ? explain_lost_volume(c, t, r->stack, mem)
               : NULL;
}

static void confirm_hold(struct context *c, struct turn *t, const struct incoming *in,
                         struct bytes stack, struct ack ack)
{
    struct stack_hold_row row = stack_holds_get(t->state, stack);
    struct backup_key key = stack_holds_key(stack);
    struct stack_held response = {.hold = row.hold};
    struct confirm_rows rows = {0};
    struct buf out = {0};

    if (row.hold && !ulid_equal(&row.node, &c->self) && members_get(c->catalog.members, &row.node))
        response.other_host = node_display_name(&c->catalog, &row.node);
    stack_held_encode(&out, &response);
    confirm_add_row(&rows, t, TABLE_ID_BACKUP, bytes_of(key.b, key.len));
    confirm_respond(c, t, in, &ack, &rows, WIRE_STACK_HELD, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void replace_hold(struct context *c, struct turn *t, const struct incoming *in,
                         const struct hold_stack *r)
{
    struct ack ack = choose_ack(&c->catalog, stack_holds_get(t->state, r->stack).hold, r->hold);

    if (stack_holds_put(t->state, &(struct stack_hold_row){r->stack, r->hold, c->self}))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot write now: check its clock");
    else
        confirm_hold(c, t, in, r->stack, ack);
}

void transfer_requests_hold(struct control *c, struct turn *t, const struct incoming *in)
{
    struct hold_stack r;
    struct wire_error err;
    struct arena mem = {0};

    if (hold_stack_decode(&r, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    const char *refusal = check_hold(&c->context, t, &r, &mem);

    if (refusal)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", refusal);
    else if (r.replace)
        replace_hold(&c->context, t, in, &r);
    else
        confirm_hold(&c->context, t, in, r.stack, (struct ack){.kind = ACK_KIND_LOCAL});
    arena_deinit(&mem);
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
