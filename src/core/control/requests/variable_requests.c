/* The requests of `kith env`. No response contains a secret value. */
#include "core/control/commands/release_drift.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/sources.h"
#include "core/control/stacks/stack_variables.h"
#include "core/wire/gen/request_handlers.h"
#include "lib/base/name_syntax.h"

static struct bytes revision_of(struct stack_variables all, struct arena *mem)
{
    uint64_t sum = 0;

    for (uint32_t k = 0; k < all.count; k++)
        sum ^= all.items[k].stamp;
    return bytes_str(arena_printf(mem, "%016llx", (unsigned long long)sum));
}

static void list_variables(const struct context *c, struct turn *t, const struct incoming *in,
                           struct bytes stack, struct arena *mem)
{
    struct stack_variables all = stack_variables_list(t->state, stack, mem);
    const struct release_row *target = release_read_target(t->state, stack, mem);
    struct stack_row source = {0};
    struct buf out = {0};

    if (target)
        (void)sources_get(&source, t->state, stack, &target->id, mem);
    release_drift_mark_variables(all, t->state, &source, mem);
    for (uint32_t k = 0; k < all.count; k++) {
        struct variable_info *v = &all.items[k];
        struct variable_value opened;
        const char *why = stack_variables_open(&opened, c, t->state, stack, v->name, mem);

        if (why) {
            turn_fail(t, in, FAIL_CODE_NOT_READY, "%s", why);
            return;
        }
        v->name = opened.name;
        v->plain = opened.plain;
        v->empty = !opened.value.len;
        v->pending = !sources_has_variable(&source, v->stamp);
        if (opened.plain)
            v->value = opened.value;
        else
            stack_variables_wipe(&opened);
    }
    variable_list_encode(&out, &(struct variable_list){.variables = all.items,
                                                       .variables_n = all.count,
                                                       .revision = revision_of(all, mem)});
    reply_send(t, in, WIRE_VARIABLE_LIST, &out);
    buf_deinit(&out);
}

void variable_requests_list(struct control *c, struct turn *t, const struct incoming *in)
{
    struct get_variables request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_variables_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!stack_name_is_valid(request.stack))
        turn_fail(t, in, FAIL_CODE_REJECTED, STACK_NAME_RULE);
    else
        list_variables(&c->context, t, in, request.stack, &mem);
    arena_deinit(&mem);
}

/* ---- changes ---- */

static bool is_valid_name(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        uint8_t ch = name.data[k];

        if (!(ch >= 'a' && ch <= 'z') && !(ch >= 'A' && ch <= 'Z') && !(ch >= '0' && ch <= '9') &&
            ch != '_' && ch != '.' && ch != '-')
            return false;
    }
    return name.len > 0;
}

static uint32_t count_mentions(const struct change_variables *request, struct bytes name)
{
    uint32_t count = 0;

    for (uint32_t k = 0; k < request->set_n; k++)
        count += bytes_equal(request->set[k].name, name);
    for (uint32_t k = 0; k < request->remove_n; k++)
        count += bytes_equal(request->remove[k], name);
    return count;
}

static const char *check_limits(const struct context *c, const struct turn *t,
                                const struct change_variables *request, struct stack_variables all,
                                struct arena *mem)
{
    size_t count = request->set_n, bytes = 0;
    struct variable_value opened;

    for (uint32_t k = 0; k < request->set_n; k++)
        bytes += request->set[k].value.len;
    for (uint32_t k = 0; request->set_n && k < all.count; k++) {
        (void)stack_variables_open(&opened, c, t->state, request->stack, all.items[k].name, mem);
        if (!count_mentions(request, opened.name)) {
            count++;
            bytes += opened.value.len;
        }
        stack_variables_wipe(&opened);
    }
    if (count <= VARIABLES_MAX && bytes <= VARIABLES_BYTES_MAX)
        return NULL;
    return arena_printf(mem, "a stack has at most %u variables, with %u KiB together",
                        VARIABLES_MAX, VARIABLES_BYTES_MAX >> 10);
}

/* An invalid name is not quoted, because it may be a mistyped value. */
static const char *check_change(const struct context *c, const struct turn *t,
                                const struct change_variables *request, struct arena *mem)
{
    struct stack_variables all = stack_variables_list(t->state, request->stack, mem);
    const char *read_only = realm_why_stack_is_read_only(t->state, request->stack, mem);

    if (!stack_name_is_valid(request->stack))
        return STACK_NAME_RULE;
    if (read_only)
        return read_only;
    if (members_feature_level(c->catalog.members) < FEATURE_RELEASES)
        return "some hosts run a version without stored variables: upgrade them first";
    if (request->revision.len && !bytes_equal(request->revision, revision_of(all, mem)))
        return "somebody else has changed the variables meanwhile: review them, and try again";
    for (uint32_t k = 0; k < request->set_n; k++) {
        const struct variable_value *v = &request->set[k];

        if (!is_valid_name(v->name))
            return "a variable's name consists of letters, digits, `_`, `.` and `-`";
        if (v->name.len + v->value.len > VARIABLE_BYTES_MAX)
            return arena_printf(mem, BYTES_FMT " and its value exceed 32 KiB", BYTES_ARG(v->name));
        if (count_mentions(request, v->name) > 1)
            return arena_printf(mem, BYTES_FMT " is given twice", BYTES_ARG(v->name));
    }
    return check_limits(c, t, request, all, mem);
}

static void change_variables(const struct context *c, struct turn *t, const struct incoming *in,
                             const struct change_variables *request, struct arena *mem)
{
    struct waiter client = waiter_of(in);
    bool written = true;

    for (uint32_t k = 0; written && k < request->set_n; k++)
        written = stack_variables_put(c, t, request->stack, &request->set[k], in->who.name);
    for (uint32_t k = 0; written && k < request->remove_n; k++)
        written = stack_variables_delete(t, request->stack, request->remove[k]);
    if (written)
        waiter_respond_done(
            &client, t,
            bytes_str(arena_printf(mem, "variables of " BYTES_FMT ": %u set, %u removed",
                                   BYTES_ARG(request->stack), request->set_n, request->remove_n)));
    else
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "this host cannot write now: check its clock, or use another host");
}

static bool has_variable(struct stack_variables all, struct bytes name)
{
    for (uint32_t k = 0; k < all.count; k++) {
        if (bytes_equal(all.items[k].name, name))
            return true;
    }
    return false;
}

/* Extends request->set with the variables of request->from. Returns an error message, or NULL. */
static const char *add_copies(const struct context *c, const struct turn *t,
                              struct change_variables *request, struct arena *mem)
{
    if (!stack_name_is_valid(request->stack) || !stack_name_is_valid(request->from))
        return STACK_NAME_RULE;
    struct stack_variables own = stack_variables_list(t->state, request->stack, mem),
                           theirs = stack_variables_list(t->state, request->from, mem);
    struct variable_value *set = arena_array(mem, request->set_n + theirs.count, sizeof(*set));
    const char *why = NULL;

    if (!theirs.count)
        return arena_printf(mem, "the stack " BYTES_FMT " has no stored variables",
                            BYTES_ARG(request->from));
    for (uint32_t k = 0; k < request->set_n; k++)
        set[k] = request->set[k];
    request->set = set;
    for (uint32_t k = 0; !why && k < theirs.count; k++) {
        struct variable_value *copy = &set[request->set_n];

        if (has_variable(own, theirs.items[k].name))
            continue;
        why = stack_variables_open(copy, c, t->state, request->from, theirs.items[k].name, mem);
        if (!why && count_mentions(request, copy->name))
            stack_variables_wipe(copy);
        else if (!why)
            request->set_n++;
    }
    return why;
}

void variable_requests_change(struct control *c, struct turn *t, const struct incoming *in)
{
    struct change_variables request;
    struct arena mem = {0};
    struct wire_error err;

    if (change_variables_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    uint32_t given = request.set_n;
    const char *why = request.from.len ? add_copies(&c->context, t, &request, &mem) : NULL;

    if (why || (why = check_change(&c->context, t, &request, &mem)) != NULL)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    else
        change_variables(&c->context, t, in, &request, &mem);
    for (uint32_t k = given; k < request.set_n; k++)
        stack_variables_wipe(&request.set[k]);
    arena_deinit(&mem);
}
