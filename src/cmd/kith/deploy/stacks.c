/* `kith stacks`, `kith ps` and `kith down`. */
#include "cmd/kith/deploy/stacks.h"

#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/compose.h"
#include "cmd/kith/object.h"
#include "cmd/kith/terminal.h"
#include "compose/origin.h"
#include "connection/suggest.h"
#include "connection/wait.h"
#include "view/stack_fields.h"
#include "view/view_table.h"

#define DOWN_TIMEOUT_MS     300000
#define MAJORITY_TIMEOUT_MS 30000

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
        ask(k, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(choice.name)}, WIRE_STACK_LIST,
            ret_status);

    if (all && !all->stacks_n) {
        *ret_status = kith_failed("there is no stack %s: `kith stacks` lists them", choice.name);
        suggest_stack(&k->conn, choice.name);
        return NULL;
    }
    if (all && !stacks_is_chosen(choice, all->stacks))
        *ret_status = kith_failed("the stack %s was deployed from " BYTES_FMT
                                  ", not from here: if it is meant, add -p %s",
                                  choice.name, BYTES_ARG(all->stacks->origin), choice.name);
    return *ret_status == KITH_DONE && all ? all->stacks : NULL;
}

void stacks_show_services(struct kith *k, const struct stack_info *stack)
{
    struct view_table_style style = {
        .titles = true, .wide = k->args.format == VIEW_WIDE, .colours = terminal_has_colours()};

    if (!object_wanted(k)) {
        view_table_print(&k->out, &stack_service_columns,
                         (struct wire_list){(const uint8_t *)stack->services, stack->services_n},
                         style);
        return;
    }
    json_t *all = json_array();

    for (uint32_t i = 0; i < stack->services_n; i++)
        json_array_append_new(all, columns_object(&stack_service_columns, &stack->services[i]));
    object_show(k, all);
}

int kith_stacks(struct kith *k)
{
    return ask_and_show(k, WIRE_GET_STACKS, &(struct get_stacks){0}, WIRE_STACK_LIST, VIEW_LIST);
}

int kith_ps(struct kith *k)
{
    int status;
    const struct stack_info *stack = stacks_require(k, kith_word(k, 0), &status);

    if (!stack)
        return status;
    stacks_show_services(k, stack);
    return kith_print(k);
}

static int remove_stack(struct kith *k, struct bytes name, bool volumes)
{
    struct remove_stack request = {.id = ask_fresh_id(), .stack = name, .volumes = volumes};

    return ask_and_show(k, WIRE_REMOVE_STACK, &request, WIRE_CHANGED, VIEW_ONE);
}

static int remove_volumes(struct kith *k, struct bytes stack)
{
    struct change_volume request = {
        .id = ask_fresh_id(), .action = VOLUME_ACTION_REMOVE, .stack = stack};
    int status;

    (void)ask_long(k, WIRE_CHANGE_VOLUME, &request, WIRE_DONE, MAJORITY_TIMEOUT_MS, &status);
    return status;
}

/* Names each volume that is kept or deleted. */
static int settle_volumes(struct kith *k, const struct stack_info *stack)
{
    bool removes = args_has(&k->args, FLAG_VOLUMES);
    int status;
    const struct volume_list *list =
        ask(k, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = stack->name}, WIRE_VOLUME_LIST,
            &status);

    if (!list)
        return status;
    if (removes && (stack->volumes_n || list->volumes_n))
        status = remove_volumes(k, stack->name);
    for (uint32_t i = 0; status == KITH_DONE && i < list->volumes_n; i++) {
        const struct volume_info *v = &list->volumes[i];

        if (v->state != VOLUME_STATE_REMOVING)
            kith_tell("%s the volume " BYTES_FMT " on " BYTES_FMT, removes ? "deleting" : "keeping",
                      BYTES_ARG(v->name), BYTES_ARG(v->host));
    }
    return status;
}

/* Data are removed only after everything that writes to them has stopped. */
static int take_down(struct kith *k, const struct stack_info *stack, struct arena *mem)
{
    struct bytes *names = arena_array(mem, stack->services_n, sizeof(*names));
    struct wait wait = {.names = names, .names_n = stack->services_n, .removed = true};
    struct remove_stack request = {.id = ask_fresh_id(), .stack = stack->name};
    int status = KITH_DONE;

    for (uint32_t i = 0; i < stack->services_n; i++)
        names[i] = stack->services[i].service;
    if (stack->services_n && ask(k, WIRE_REMOVE_STACK, &request, WIRE_CHANGED, &status))
        status = wait_for_services(&k->conn, &wait,
                                   ask_now() + ask_timeout_ms(k, DOWN_TIMEOUT_MS) * KITH_MS);
    if (status == KITH_DONE)
        status = settle_volumes(k, stack);
    return status ? status : remove_stack(k, stack->name, args_has(&k->args, FLAG_VOLUMES));
}

int kith_down(struct kith *k)
{
    struct arena mem = {0}; /* waiting resets k->mem */
    struct stack_info copy;
    int status = wait_refuse_converged(k);
    const struct stack_info *stack = status ? NULL : stacks_require(k, kith_word(k, 0), &status);

    if (!stack)
        return status;
    wire_copy(&mem, &stack_info_struct, &copy, stack);
    status = take_down(k, &copy, &mem);
    arena_deinit(&mem);
    return status;
}
