#include "cmd/kith/data/volumes.h"

#include "client/admin/retained_data.h"
#include "client/connection/wait.h"
#include "client/deploy/docker_volumes.h"
#include "client/deploy/local_program.h"
#include "client/deploy/upload.h"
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

static int import_volume(struct kith *k, const char *source, struct change_volume request)
{
    int status = KITH_DONE;

    if (volume_find(&k->conn, request.name, &status))
        return kith_failed(
            "the volume " BYTES_FMT
            " exists, and an import never overwrites one: `kith volume rm` removes it",
            BYTES_ARG(request.name));
    if (status == KITH_DONE)
        status = upload_import(&k->uploads, source, request.stack, &request.seed);
    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);
    return status == KITH_DONE ? volume_create(&k->conn, request) : status;
}

/* Only root on the engine's machine can read the directory. */
static int import_docker_volume(struct kith *k, struct image_work *work, const char *docker_volume,
                                const char *directory, struct change_volume request)
{
    if (access(directory, R_OK | X_OK) == 0)
        return import_volume(k, directory, request);
    kith_progress("note: reading %s through Docker, which omits ACLs and most extended attributes",
                  docker_volume);
    const char *archive = docker_volumes_export(work, docker_volume);

    return archive ? import_volume(k, archive, request)
                   : kith_failed("cannot read Docker's volume %s: %s", docker_volume,
                                 buf_cstr(&work->why));
}

int volume_import_from_docker(struct kith *k, struct image_work *work, const char *docker_volume,
                              struct bytes name, struct bytes stack, struct bytes host)
{
    const char *filter = arena_printf(&k->mem, "--filter=volume=%s", docker_volume);
    struct buf found = {0}, users = {0};
    int status = local_program_capture(
        &found, (const char *[]){"docker", "volume", "inspect",
                                 "--format={{.Driver}} {{len .Options}} {{.Mountpoint}}", "--",
                                 docker_volume, NULL});
    static const char plain[] = "local 0 ";

    if (status == KITH_DONE)
        status = local_program_capture(
            &users, (const char *[]){"docker", "ps", "--format={{.Names}}", filter, NULL});
    if (status == KITH_DONE && users.len)
        status = kith_failed(
            "the Docker container %.*s is using %s: stop it first, so that the copy is consistent",
            (int)strcspn(buf_cstr(&users), "\n"), buf_cstr(&users), docker_volume);
    else if (status == KITH_DONE && !bytes_starts(buf_bytes(&found), bytes_str(plain)))
        status = kith_failed(
            "Docker's volume %s has a driver or options of its own: mount it, and import that directory",
            docker_volume);
    else if (status == KITH_DONE)
        status = import_docker_volume(
            k, work, docker_volume, buf_cstr(&found) + strlen(plain),
            (struct change_volume){.name = name, .stack = stack, .host = host});
    buf_deinit(&found);
    buf_deinit(&users);
    return status;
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
    struct image_work work = {0};
    int status = check_name(k, kith_word(k, 0));

    if (status != KITH_DONE)
        return status;
    if (args_has(&k->args, FLAG_FROM_DOCKER))
        status = volume_import_from_docker(k, &work, source ? source : kith_word(k, 0),
                                           request.name, request.stack, request.host);
    else if (source)
        status = import_volume(k, source, request);
    else
        status = kith_usage(
            k, "name a directory, a tar archive, - for standard input, or --from-docker");
    image_work_deinit(&work);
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
    struct ulid id;
    int status = parse_retained_id(k, &id);

    if (status == KITH_DONE && !path && isatty(STDOUT_FILENO))
        return kith_usage(k, "an archive is not written to a terminal: use --out or a pipe");
    return status == KITH_DONE ? retained_data_export(&k->conn, &id, path) : status;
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
