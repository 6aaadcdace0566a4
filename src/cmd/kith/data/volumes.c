#include "cmd/kith/data/volumes.h"

#include "client/admin/retained_data.h"
#include "client/connection/wait.h"
#include "client/docker/docker_volumes.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "lib/base/volume_names.h"

#include <string.h>
#include <unistd.h>

static struct bytes bytes_or_empty(const char *text)
{
    return bytes_str(text ? text : "");
}

/* A stack can own volumes before its first deploy, so only an empty list needs the stack to exist. */
int kith_volumes(struct kith *k)
{
    const char *stack = kith_word(k, 0);
    int status = KITH_DONE;
    const struct volume_list *list =
        cli_request(k, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = bytes_or_empty(stack)},
                    WIRE_VOLUME_LIST, &status);

    if (!list || (stack && !list->volumes_n && !stacks_require(k, stack, &status)))
        return status;
    struct view_style style = kith_style(k, VIEW_LIST);

    (void)view_response(&k->out, WIRE_VOLUME_LIST, list, style);
    const struct retained_list *retained =
        style.format == VIEW_TABLE || style.format == VIEW_WIDE
            ? retained_data_query(&k->conn, bytes_or_empty(stack))
            : NULL;

    if (retained && retained->retained_n) {
        buf_byte(&k->out, '\n');
        (void)view_response(&k->out, WIRE_RETAINED_LIST, retained, style);
    }
    return kith_print(k);
}

static int check_name(const struct kith *k, const char *name)
{
    return volume_ref_is_valid(bytes_str(name)) ? KITH_DONE
                                                : kith_usage(k, "'%s': " VOLUME_NAME_RULE, name);
}

static int show_volume(struct kith *k, struct bytes name)
{
    return cli_request_show(k, WIRE_GET_VOLUMES,
                            &(struct get_volumes){.name = name, .replica = true}, WIRE_VOLUME_LIST,
                            VIEW_LIST);
}

static struct change_volume make_create_request(const struct kith *k)
{
    return (struct change_volume){.name = bytes_str(kith_word(k, 0)),
                                  .stack = bytes_or_empty(k->args.text[FLAG_STACK]),
                                  .host = bytes_or_empty(k->args.text[FLAG_HOST])};
}

int kith_volume_create(struct kith *k)
{
    struct change_volume request = make_create_request(k);
    int status = check_name(k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = volume_create(&k->conn, request);
    return status == KITH_DONE ? show_volume(k, request.name) : status;
}

int kith_volume_import(struct kith *k)
{
    struct change_volume request = make_create_request(k);
    const char *source = kith_word(k, 1);
    int status = check_name(k, kith_word(k, 0));

    if (status != KITH_DONE)
        return status;
    if (args_has(&k->args, FLAG_FROM_DOCKER))
        status = docker_volumes_import(&k->conn, source ? source : kith_word(k, 0), request);
    else if (source)
        status = docker_volumes_import_files(&k->conn, source, request);
    else
        status = kith_usage(
            k, "name a directory, a tar archive, - for standard input, or --from-docker");
    return status == KITH_DONE ? show_volume(k, request.name) : status;
}

int kith_volume_move(struct kith *k)
{
    struct change_volume request = {.action = args_has(&k->args, FLAG_EMPTY) ? VOLUME_ACTION_REPLACE
                                                                             : VOLUME_ACTION_MOVE,
                                    .name = bytes_str(kith_word(k, 0)),
                                    .host = bytes_or_empty(kith_word(k, 1))};
    int status = cli_refuse_converged(k);

    if (status == KITH_DONE)
        status = check_name(k, kith_word(k, 0));
    if (status == KITH_DONE)
        status = volume_move(&k->conn, request);
    if (status == KITH_DONE && args_has(&k->args, FLAG_WAIT))
        status = volume_await_services(&k->conn, request.name);
    return status == KITH_DONE ? show_volume(k, request.name) : status;
}

int kith_volume_promote(struct kith *k)
{
    struct change_volume request = {.action = VOLUME_ACTION_PROMOTE,
                                    .name = bytes_str(kith_word(k, 0)),
                                    .host = bytes_or_empty(kith_word(k, 1))};
    struct wire_error err;
    int status = cli_refuse_converged(k);

    if (status == KITH_DONE)
        status = check_name(k, kith_word(k, 0));
    if (status == KITH_DONE && wire_check(&change_volume_struct, &request, &err))
        status = kith_usage(k, "%s: %s", err.field, err.why);
    if (status == KITH_DONE)
        status = volume_promote(&k->conn, request, args_has(&k->args, FLAG_FORCE));
    if (status == KITH_DONE && args_has(&k->args, FLAG_WAIT))
        status = volume_await_services(&k->conn, request.name);
    return status == KITH_DONE ? show_volume(k, request.name) : status;
}

int kith_volume_verify(struct kith *k)
{
    struct bytes name = bytes_str(kith_word(k, 0));
    int status = check_name(k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = volume_verify(&k->conn, name);
    /* In a standby cluster, the table would show a volume without a host. */
    if (status == KITH_DONE && kith_style(k, VIEW_LIST).format == VIEW_TABLE &&
        !volume_find(&k->conn, name, &status))
        return status;
    return status == KITH_DONE ? show_volume(k, name) : status;
}

int kith_volume_rm(struct kith *k)
{
    int status = KITH_DONE;

    for (int i = 0; status == KITH_DONE && kith_word(k, i); i++)
        status = check_name(k, kith_word(k, i));
    for (int i = 0; status == KITH_DONE && kith_word(k, i); i++)
        status = volume_remove(&k->conn, bytes_str(kith_word(k, i)));
    return status;
}

int kith_volume_adopt(struct kith *k)
{
    struct manage_data request = {.action = DATA_ACTION_ADOPT, .name = bytes_str(kith_word(k, 0))};
    int status = check_name(k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = retained_data_change(&k->conn, &request);
    if (status == KITH_DONE)
        kith_progress("%s continues with the files that are in its place", kith_word(k, 0));
    return status;
}

static int send_volume_action(struct kith *k, const char *name, struct manage_data request)
{
    struct wire_error err;
    int status = check_name(k, name);

    request.name = bytes_str(name);
    if (status == KITH_DONE && wire_check(&manage_data_struct, &request, &err))
        status = kith_usage(k, "%s: %s", err.field, err.why);
    const struct done *done =
        status == KITH_DONE ? cli_request(k, WIRE_MANAGE_DATA, &request, WIRE_DONE, &status) : NULL;

    if (done)
        kith_progress("%s: " BYTES_FMT, name, BYTES_ARG(done->text));
    return status;
}

int kith_volume_ack(struct kith *k)
{
    int status = KITH_DONE;

    for (int i = 0; status == KITH_DONE && kith_word(k, i); i++)
        status = send_volume_action(k, kith_word(k, i),
                                    (struct manage_data){.action = DATA_ACTION_ACKNOWLEDGE});
    return status;
}

int kith_volume_thaw(struct kith *k)
{
    struct bytes hosts[MANAGE_DATA_HOSTS_MAX_ITEMS];
    struct manage_data request = {
        .action = DATA_ACTION_THAW, .hosts = hosts, .force = args_has(&k->args, FLAG_FORCE)};

    for (int i = 1; kith_word(k, i); i++)
        hosts[request.hosts_n++] = bytes_str(kith_word(k, i));
    return send_volume_action(k, kith_word(k, 0), request);
}

int kith_volume_retained(struct kith *k)
{
    const char *stack = kith_word(k, 0);
    int status = KITH_DONE;

    if (stack && !stacks_require(k, stack, &status))
        return status;
    return cli_request_show(k, WIRE_GET_RETAINED, &(struct get_retained){bytes_or_empty(stack)},
                            WIRE_RETAINED_LIST, VIEW_LIST);
}

static int parse_retained_id(const struct kith *k, struct ulid *ret)
{
    if (ulid_parse(ret, bytes_str(kith_word(k, 0))) == 0)
        return KITH_DONE;
    return kith_usage(k, "'%s' is not the id of retained data: `kith volume retained` lists them",
                      kith_word(k, 0));
}

int kith_volume_export(struct kith *k)
{
    const char *path = k->args.text[FLAG_OUT];
    const char *what = kith_word(k, 0);
    int status = strchr(what, '/') ? KITH_DONE : check_name(k, what);

    if (status == KITH_DONE && !path && isatty(STDOUT_FILENO))
        return kith_usage(k, "an archive is not written to a terminal: use --out or a pipe");
    return status == KITH_DONE ? retained_data_export(&k->conn, what, path) : status;
}

int kith_volume_discard(struct kith *k)
{
    struct manage_data request = {.action = DATA_ACTION_DISCARD};
    int status = parse_retained_id(k, &request.retained);

    if (status == KITH_DONE)
        status = retained_data_change(&k->conn, &request);
    if (status == KITH_DONE)
        kith_progress("%s is deleted", kith_word(k, 0));
    return status;
}
