/* `kith releases`, `kith release show|rollback|cancel` and `kith release auto-update`. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/object.h"
#include "core/wire/gen/release.h"
#include "core/wire/gen/source.h"
#include "formats/spec/units.h"
#include "formats/view/stack_fields.h"
#include "formats/view/view_table.h"

/* A host of version 0.3.0 does not know the requests about releases. */
static const struct stack_info *require_releases(struct kith *k, const char *name, int *ret_status)
{
    const struct stack_info *stack = stacks_require(k, name, ret_status);

    if (!stack || stack->release)
        return stack;
    *ret_status = kith_failed(
        "the stack " BYTES_FMT
        " has no releases: the next `kith deploy` makes one, if all hosts are newer than 0.3.0",
        BYTES_ARG(stack->name));
    return NULL;
}

int kith_releases(struct kith *k)
{
    int status;
    const struct stack_info *stack = require_releases(k, kith_word(k, 0), &status);

    return stack ? cli_request_show(k, WIRE_GET_RELEASES,
                                    &(struct get_releases){.stack = stack->name}, WIRE_RELEASE_LIST,
                                    VIEW_LIST)
                 : status;
}

int kith_release_show(struct kith *k)
{
    int status;
    const struct stack_info *stack = require_releases(k, /* name= */ NULL, &status);

    if (!stack)
        return status;
    struct ulid_text newest = ulid_text(&stack->release_id);
    struct get_releases request = {stack->name,
                                   bytes_str(kith_word(k, 0) ? kith_word(k, 0) : newest.s)};
    const struct release_list *found =
        cli_request(k, WIRE_GET_RELEASES, &request, WIRE_RELEASE_LIST, &status);

    if (!found || !found->releases_n)
        return status;
    if (object_is_requested(k)) {
        object_show(k, columns_to_json(&release_columns, found->releases));
        return kith_print(k);
    }
    (void)view_response(&k->out, WIRE_RELEASE_LIST, found, kith_style(k, VIEW_LIST));
    buf_byte(&k->out, '\n');
    view_table_print(
        &k->out, &release_service_columns,
        (struct wire_list){(const uint8_t *)found->releases->services, found->releases->services_n},
        (struct view_table_style){.titles = true, .wide = k->args.format == VIEW_WIDE});
    return kith_print(k);
}

/* The host has chosen the services, so they are read from the release. A rollback that changes nothing has none. */
static int await_rollback(struct kith *k, const struct roll_back_release *request,
                          struct arena *mem)
{
    struct deploy_watch watch = {.stack = arena_bytes(mem, request->stack), .command = request->id};
    struct ulid_text id = ulid_text(&request->id);
    struct conn_result res =
        cli_request_once(k, WIRE_GET_RELEASES, &(struct get_releases){watch.stack, bytes_str(id.s)},
                         CONN_TIMEOUT_MS);
    const struct release_list *found = res.response;

    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_RELEASE_LIST && found->releases_n) {
        const struct release_info *r = found->releases;
        struct awaited_service *awaited = arena_array(mem, r->services_n, sizeof(*awaited));

        for (uint32_t i = 0; i < r->services_n; i++) {
            if (r->services[i].role != RELEASE_ROLE_REMOVED &&
                r->services[i].role != RELEASE_ROLE_UNTOUCHED)
                awaited[watch.count++].name = arena_bytes(mem, r->services[i].service);
        }
        watch.services = awaited;
    }
    return stacks_await_release(k, watch);
}

int kith_release_rollback(struct kith *k)
{
    int status;
    const struct stack_info *stack = require_releases(k, /* name= */ NULL, &status);

    if (!stack)
        return status;
    struct bytes *keep = arena_array(&k->mem, k->args.list_n[FLAG_KEEP], sizeof(*keep));
    struct roll_back_release request = {.id = connection_new_id(),
                                        .stack = stack->name,
                                        .release =
                                            bytes_str(kith_word(k, 0) ? kith_word(k, 0) : ""),
                                        .keep = keep,
                                        .keep_n = k->args.list_n[FLAG_KEEP],
                                        .downgrade = args_has(&k->args, FLAG_DOWNGRADE),
                                        .with_data = args_has(&k->args, FLAG_WITH_DATA)};

    request.user = kith_login_name(&k->mem, ROLL_BACK_RELEASE_USER_MAX);
    for (uint32_t i = 0; i < request.keep_n; i++)
        keep[i] = bytes_str(k->args.list[FLAG_KEEP][i]);
    if (args_has(&k->args, FLAG_DETACH))
        return cli_request_show(k, WIRE_ROLL_BACK_RELEASE, &request, WIRE_CHANGED, VIEW_ONE);
    const struct changed *accepted =
        cli_request(k, WIRE_ROLL_BACK_RELEASE, &request, WIRE_CHANGED, &status);
    struct arena mem = {0}; /* waiting resets k->mem */

    if (!accepted)
        return status;
    kith_progress(BYTES_FMT " (command %s)", BYTES_ARG(accepted->text), ulid_text(&request.id).s);
    status = await_rollback(k, &request, &mem);
    arena_deinit(&mem);
    return status;
}

int kith_release_cancel(struct kith *k)
{
    int status;
    const struct stack_info *stack = require_releases(k, /* name= */ NULL, &status);

    return stack ? cli_request_show(k, WIRE_CANCEL_RELEASE,
                                    &(struct cancel_release){connection_new_id(), stack->name},
                                    WIRE_CHANGED, VIEW_ONE)
                 : status;
}

/* Without a schedule, it turns the updates off. */
int kith_auto_update(struct kith *k)
{
    struct bytes *services = arena_array(&k->mem, (size_t)k->args.words_n, sizeof(*services));
    struct update_schedule schedule = {.services = services};
    const char *when = kith_word(k, 0);
    int64_t every_us;
    int status;

    if (when && units_parse_duration_us(bytes_str(when), &every_us) == 0)
        schedule.every_ms = (uint64_t)(every_us / KITH_MS);
    else if (when)
        schedule.cron = bytes_str(when);
    if (when && !schedule.every_ms && !schedule.cron.len)
        return kith_usage(
            k, "a schedule is an interval such as 6h, or a crontab line such as '0 4 * * *'");
    for (; schedule.services_n + 1 < (uint32_t)k->args.words_n; schedule.services_n++)
        services[schedule.services_n] = bytes_str(k->args.words[schedule.services_n + 1]);
    const struct stack_info *stack = require_releases(k, /* name= */ NULL, &status);

    return stack ? cli_request_show(k, WIRE_PUT_UPDATE_SCHEDULE,
                                    &(struct put_update_schedule){stack->name, schedule}, WIRE_DONE,
                                    VIEW_ONE)
                 : status;
}
