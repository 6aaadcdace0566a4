/* `kith env set|import|copy|list|rm`. */
#include "cmd/kith/access/secrets.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/object.h"
#include "core/control/stacks/stack_variables.h"
#include "core/wire/gen/source.h"
#include "core/wire/text.h"
#include "formats/compose/dotenv.h"
#include "formats/view/stack_fields.h"
#include "formats/view/view_table.h"

#include <string.h>

#define NOT_STORED "no variable was changed"

/* In k->mem. The stack need not exist yet. */
struct env_target {
    struct bytes stack;
    bool is_deployed;
    const struct variable_list *stored;
};

static int find_target(struct kith *k, struct env_target *ret)
{
    struct stack_choice choice = stacks_choose(k, &k->mem);
    int status;

    *ret = (struct env_target){.stack = bytes_str(choice.name ? choice.name : "")};
    const struct stack_list *found =
        choice.name ? cli_request(k, WIRE_GET_STACKS, &(struct get_stacks){ret->stack},
                                  WIRE_STACK_LIST, &status)
                    : NULL;

    if (choice.name && !found)
        return status;
    if ((!found || found->stacks_n) && !stacks_require(k, /* name= */ NULL, &status))
        return status;
    ret->is_deployed = found && found->stacks_n && found->stacks->services_n;
    ret->stored = cli_request(k, WIRE_GET_VARIABLES, &(struct get_variables){ret->stack},
                              WIRE_VARIABLE_LIST, &status);
    return status;
}

static const struct variable_info *find_stored(const struct env_target *target, struct bytes name)
{
    for (uint32_t i = 0; i < target->stored->variables_n; i++) {
        if (bytes_equal(target->stored->variables[i].name, name))
            return &target->stored->variables[i];
    }
    return NULL;
}

static int change_and_release(struct kith *k, const struct env_target *target,
                              struct change_variables request)
{
    int status;

    request.stack = target->stack;
    if (args_has(&k->args, FLAG_STAGE) || !target->is_deployed) {
        status = cli_request_show(k, WIRE_CHANGE_VARIABLES, &request, WIRE_DONE, VIEW_ONE);
        if (status == KITH_DONE)
            kith_progress(target->is_deployed
                              ? "the next `kith deploy` or `kith redeploy` releases the change"
                              : "the stack is not deployed yet, and `kith deploy` will use them");
        return status;
    }
    const struct done *done = cli_request(k, WIRE_CHANGE_VARIABLES, &request, WIRE_DONE, &status);

    if (!done)
        return status;
    kith_progress(BYTES_FMT, BYTES_ARG(done->text));
    status = kith_redeploy(k);
    if (status != KITH_DONE)
        kith_progress(
            "the change stays stored: `kith env ls` shows what is pending, and the next release includes it");
    return status;
}

/* Errors do not quote a name, because it may be a mistyped value. */
static int set_variables(struct kith *k, struct variable_value *values, uint32_t count)
{
    struct env_target target;

    if (count > VARIABLES_MAX)
        return kith_failed("a stack has at most %u variables, and these are %u; " NOT_STORED,
                           VARIABLES_MAX, count);
    for (uint32_t i = 0; i < count; i++) {
        if (!wire_text_ok(values[i].value) || values[i].value.len > VARIABLE_VALUE_VALUE_MAX)
            return kith_failed("value number %u is not UTF-8 text of less than 32 KiB; " NOT_STORED,
                               i + 1);
    }
    int status = find_target(k, &target);

    if (!target.stored)
        return status;
    for (uint32_t i = 0; i < count; i++) {
        const struct variable_info *stored = find_stored(&target, values[i].name);

        values[i].plain = args_has(&k->args, FLAG_PLAIN) || (stored && stored->plain) ||
                          bytes_starts(values[i].name, bytes_str("COMPOSE_"));
        if (values[i].plain && !args_has(&k->args, FLAG_PLAIN))
            kith_progress("note: " BYTES_FMT " is a plain variable", BYTES_ARG(values[i].name));
    }
    return change_and_release(k, &target, (struct change_variables){.set = values, .set_n = count});
}

int kith_env_set(struct kith *k)
{
    uint32_t count = (uint32_t)k->args.words_n;
    struct variable_value *values = arena_array(&k->mem, count, sizeof(*values));

    for (uint32_t i = 0; i < count; i++) {
        const char *word = k->args.words[i], *equals = strchr(word, '=');

        values[i].name = bytes_of(word, strcspn(word, "="));
        if (equals)
            values[i].value = bytes_str(equals + 1);
        else if (count > 1)
            return kith_usage(
                k, "write NAME=VALUE, or a single NAME to read its value from standard input");
        else if (secrets_read_text(k, &values[i].value))
            return KITH_FAILED;
    }
    return set_variables(k, values, count);
}

static const struct tree *read_env_file(struct compose_context *c, const char *path)
{
    struct compose_at nowhere = {0};
    struct tree *values = tree_new(c, TREE_MAP, nowhere);
    struct bytes text;

    if (compose_read(c, &local_project_files, path, /* as_text= */ true, nowhere, &text))
        dotenv_read_alone(c, path, text, values);
    if (!c->errors_n && !values->count)
        compose_error(c, nowhere, "%s has no variables", path);
    return values;
}

int kith_env_import(struct kith *k)
{
    struct compose_context c = {.mem = &k->mem};
    const struct tree *all = read_env_file(&c, k->args.words[0]);
    uint32_t named = (uint32_t)k->args.words_n - 1, count = named ? named : all->count;
    struct variable_value *values = arena_array(&k->mem, count, sizeof(*values));

    if (local_project_report(&c, NOT_STORED))
        return KITH_FAILED;
    for (uint32_t i = 0; i < count; i++) {
        const struct tree *item = named ? tree_get(all, k->args.words[i + 1]) : all->items[i];

        if (!item)
            return kith_failed("the file does not set %s; " NOT_STORED, k->args.words[i + 1]);
        values[i] =
            (struct variable_value){.name = bytes_str(item->key), .value = bytes_str(item->text)};
    }
    return set_variables(k, values, count);
}

int kith_env_copy(struct kith *k)
{
    struct change_variables request = {.from = bytes_str(k->args.words[0])};
    struct env_target target;
    int status = find_target(k, &target);

    return target.stored ? change_and_release(k, &target, request) : status;
}

int kith_env_rm(struct kith *k)
{
    uint32_t count = (uint32_t)k->args.words_n;
    struct bytes *names = arena_array(&k->mem, count, sizeof(*names));
    struct env_target target;
    int status = find_target(k, &target);

    if (!target.stored)
        return status;
    for (uint32_t i = 0; i < count; i++) {
        names[i] = bytes_str(k->args.words[i]);
        if (!find_stored(&target, names[i]))
            return kith_failed("there is no stored variable %s; " NOT_STORED, k->args.words[i]);
    }
    return change_and_release(k, &target,
                              (struct change_variables){.remove = names, .remove_n = count});
}

int kith_env_list(struct kith *k)
{
    struct env_target target;
    int status = find_target(k, &target);

    if (!target.stored)
        return status;
    if (object_is_requested(k))
        object_show(k, columns_to_json(&variable_list_columns, target.stored));
    else
        view_table_print(
            &k->out, &variable_columns,
            (struct wire_list){(const uint8_t *)target.stored->variables,
                               target.stored->variables_n},
            (struct view_table_style){.titles = true, .wide = k->args.format == VIEW_WIDE});
    return kith_print(k);
}
