#include "cmd/kith/deploy/stacks.h"

#include "client/admin/log_feed.h"
#include "client/connection/suggest.h"
#include "client/docker/docker_session.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/terminal.h"
#include "formats/compose/deployment.h"
#include "formats/compose/origin.h"
#include "formats/view/stack_fields.h"
#include "formats/view/view_table.h"

#define LOG_LINES 20 /* shown for a failed service */

static struct compose_list list_flag(const struct kith *k, enum flag_id id)
{
    return (struct compose_list){k->args.list[id], k->args.list_n[id]};
}

struct compose_options compose_options_of(const struct kith *k, struct arena *mem)
{
    struct compose_options options = local_project_options(mem);

    options.paths = list_flag(k, FLAG_COMPOSE_FILE);
    options.env_files = list_flag(k, FLAG_ENV_FILE);
    options.profiles = list_flag(k, FLAG_PROFILE);
    options.name = k->args.text[FLAG_STACK];
    return options;
}

struct translate_options compose_translate_options_of(const struct kith *k)
{
    return (struct translate_options){.ignore = list_flag(k, FLAG_IGNORE),
                                      .publish = list_flag(k, FLAG_PUBLISH)};
}

struct stack_choice stacks_choose(const struct kith *k, struct arena *mem)
{
    struct compose_options options = compose_options_of(k, mem);
    struct compose_context c = {.mem = mem};
    struct compose_project project;

    if (options.name)
        return (struct stack_choice){.name = options.name};
    /* The name is known before most errors, such as a required variable that only a deploy needs. */
    (void)compose_load(&project, &c, &options);
    compose_context_deinit(&c);
    return (struct stack_choice){
        .name = project.name,
        .origin = project.name && !project.named ? compose_origin(&project, mem) : NULL};
}

bool stacks_is_chosen(struct stack_choice choice, const struct stack_info *stack)
{
    return choice.name && bytes_equal_str(stack->name, choice.name) &&
           (!choice.origin || !stack->origin.len || bytes_equal_str(stack->origin, choice.origin));
}

int stacks_check_origin(struct stack_choice choice, const struct stack_info *stack)
{
    if (stacks_is_chosen(choice, stack))
        return KITH_DONE;
    return kith_failed("the stack %s was deployed from " BYTES_FMT
                       ", not from here: if it is meant, add -p %s",
                       choice.name, BYTES_ARG(stack->origin), choice.name);
}

const struct stack_info *stacks_require(struct kith *k, const char *name, int *ret_status)
{
    struct stack_choice choice = {.name = name};

    if (!name)
        choice = stacks_choose(k, &k->mem);
    if (!choice.name) {
        *ret_status =
            kith_usage(k, "name a stack with -p, or run it in a directory with a Compose file");
        return NULL;
    }
    const struct stack_list *all =
        cli_request(k, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(choice.name)},
                    WIRE_STACK_LIST, ret_status);

    if (all && !all->stacks_n) {
        *ret_status = kith_failed("there is no stack %s: `kith stacks` lists them", choice.name);
        suggest_stack(&k->conn, choice.name);
        return NULL;
    }
    if (all)
        *ret_status = stacks_check_origin(choice, all->stacks);
    return *ret_status == KITH_DONE && all ? all->stacks : NULL;
}

void stacks_show_services(struct kith *k, const struct stack_info *stack)
{
    struct view_table_style style = {
        .titles = true, .wide = k->args.format == VIEW_WIDE, .colours = terminal_has_colours()};

    if (!object_is_requested(k)) {
        view_table_print(&k->out, &stack_service_columns,
                         (struct wire_list){(const uint8_t *)stack->services, stack->services_n},
                         style);
        return;
    }
    json_t *all = json_array();

    for (uint32_t i = 0; i < stack->services_n; i++)
        json_array_append_new(all, columns_to_json(&stack_service_columns, &stack->services[i]));
    object_show(k, all);
}

static void show_output(void *conn, const struct ulid *instance, struct bytes label,
                        int64_t since_ms)
{
    log_feed_report_last(conn, instance, label, LOG_LINES, since_ms);
}

int stacks_await_release(struct kith *k, struct deploy_watch watch)
{
    watch.show_output = show_output;
    watch.user = &k->conn;
    const struct stack_info *stack = deploy_wait(&k->conn, &watch);

    if (!stack)
        return KITH_FAILED;
    stacks_show_services(k, stack);
    int status = kith_print(k);

    if (ulid_equal(&stack->release_id, &watch.command))
        kith_progress("release %u of " BYTES_FMT " is live", stack->release,
                      BYTES_ARG(stack->name));
    return status;
}

bool stacks_run_beside_docker(struct kith *k, int *ret_status)
{
    return docker_session_forward(&k->conn, args_format_for_host(&k->args, k->verb->name, &k->mem),
                                  ret_status);
}
