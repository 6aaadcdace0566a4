#include "cmd/kith/data/volumes.h"

#include "base/volume_names.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/stacks.h"
#include "connection/wait.h"
#include "deploy/local_program.h"
#include "deploy/upload.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#define CHANGE_TIMEOUT_MS 12000 /* longer than the peer waits for a majority */
#define LOOK_US           100000

static struct bytes optional(const char *text)
{
    return bytes_str(text ? text : "");
}

/* A stack can own volumes before its first deploy, so only an empty list needs the stack to exist. */
int kith_volumes(struct kith *k)
{
    const char *stack = kith_word(k, 0);
    int status = KITH_DONE;
    const struct volume_list *list =
        ask(k, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = optional(stack)}, WIRE_VOLUME_LIST,
            &status);

    if (!list || (stack && !list->volumes_n && !stacks_require(k, stack, &status)))
        return status;
    (void)view_answer(&k->out, WIRE_VOLUME_LIST, list, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

static int check_name(const struct kith *k, const char *name)
{
    return volume_reference_ok(bytes_str(name)) ? KITH_DONE
                                                : kith_usage(k, "'%s': " VOLUME_NAME_RULE, name);
}

static int change(struct kith *k, struct change_volume request)
{
    int status = KITH_DONE;

    request.id = ask_fresh_id();
    const struct done *done =
        ask_long(k, WIRE_CHANGE_VOLUME, &request, WIRE_DONE, CHANGE_TIMEOUT_MS, &status);

    if (done)
        kith_tell(BYTES_FMT, BYTES_ARG(done->text));
    return status;
}

/* NULL with KITH_DONE: there is none. */
static const struct volume_info *look(struct kith *k, struct bytes name, int *ret_status)
{
    const struct volume_list *list =
        ask(k, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name}, WIRE_VOLUME_LIST, ret_status);

    return list && list->volumes_n ? list->volumes : NULL;
}

static int show(struct kith *k, struct bytes name)
{
    return ask_and_show(k, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name}, WIRE_VOLUME_LIST,
                        VIEW_LIST);
}

static bool host_is_up(const struct volume_info *v)
{
    return v->host_state == MEMBER_STATE_ALIVE || v->host_state == MEMBER_STATE_SUSPECT;
}

static const char *activity(const struct volume_info *v)
{
    return v->syncing ? "being synced" : volume_state_name(v->state);
}

/* Until the volume is ready or has a note. A copy takes as long as it takes, so only --timeout ends the wait
 * otherwise. */
static int await_ready(struct kith *k, struct bytes name, struct buf *ret_note)
{
    kith_time until_us = ask_now() + ask_timeout_ms(k, INT_MAX) * KITH_MS;
    enum volume_state told = VOLUME_STATE_CREATING;
    struct arena kept = k->mem;
    int status = KITH_DONE;

    for (k->mem = (struct arena){0}; status == KITH_DONE; arena_reset(&k->mem), usleep(LOOK_US)) {
        const struct volume_info *v = look(k, name, &status);

        if (!v) {
            status =
                status ? status : kith_failed(BYTES_FMT " was removed meanwhile", BYTES_ARG(name));
        } else if ((v->state == VOLUME_STATE_READY && !v->syncing) ||
                   (v->state == VOLUME_STATE_CREATING && v->note.len)) {
            buf_append(ret_note, v->note.data, v->note.len);
            break;
        } else if (!host_is_up(v)) {
            status = kith_failed(BYTES_FMT " is %s on " BYTES_FMT
                                           ", which is down; it continues when that host is back",
                                 BYTES_ARG(name), activity(v), BYTES_ARG(v->host));
        } else if (ask_now() >= until_us) {
            status = kith_failed_with("wait_timeout",
                                      BYTES_FMT
                                      " is still %s; that continues, and `kith volumes` shows it",
                                      BYTES_ARG(name), activity(v));
        } else if (v->state != told && !v->syncing) {
            told = v->state;
            kith_tell(BYTES_FMT ": %s", BYTES_ARG(name), volume_state_name(told));
        }
    }
    arena_deinit(&k->mem);
    k->mem = kept;
    return status;
}

/* A volume that could not be filled is removed, so that no service waits for it and the command can be repeated. */
int volume_create(struct kith *k, struct change_volume request)
{
    struct buf note = {0};
    int status = change(k, request);

    if (status == KITH_DONE)
        status = await_ready(k, request.name, &note);
    if (note.len) {
        status = kith_failed("cannot create " BYTES_FMT ": %s", BYTES_ARG(request.name),
                             buf_cstr(&note));
        (void)change(k,
                     (struct change_volume){.action = VOLUME_ACTION_REMOVE, .name = request.name});
    }
    buf_deinit(&note);
    return status;
}

int volume_remove(struct kith *k, struct bytes name)
{
    return change(k, (struct change_volume){.action = VOLUME_ACTION_REMOVE, .name = name});
}

int volume_sync(struct kith *k, struct bytes name, struct bytes blob)
{
    struct buf note = {0};
    int status =
        change(k, (struct change_volume){.action = VOLUME_ACTION_SYNC, .name = name, .seed = blob});

    if (status == KITH_DONE)
        status = await_ready(k, name, &note);
    if (note.len)
        status = kith_failed(BYTES_FMT ": %s", BYTES_ARG(name), buf_cstr(&note));
    buf_deinit(&note);
    return status;
}

static int import(struct kith *k, const char *source, struct change_volume request)
{
    int status = KITH_DONE;

    if (look(k, request.name, &status))
        return kith_failed(
            "the volume " BYTES_FMT
            " exists, and an import never overwrites one: `kith volume rm` removes it",
            BYTES_ARG(request.name));
    if (status == KITH_DONE)
        status = upload_import(&k->uploads, source, request.stack, &request.seed);
    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);
    return status == KITH_DONE ? volume_create(k, request) : status;
}

int volume_import_from_docker(struct kith *k, const char *docker_volume, struct bytes name,
                              struct bytes stack, struct bytes host)
{
    const char *filter = arena_printf(&k->mem, "--filter=volume=%s", docker_volume);
    struct buf found = {0}, users = {0};
    int status = local_program_output(
        &found, (const char *[]){"docker", "volume", "inspect",
                                 "--format={{.Driver}} {{len .Options}} {{.Mountpoint}}", "--",
                                 docker_volume, NULL});
    static const char plain[] = "local 0 ";

    if (status == KITH_DONE)
        status = local_program_output(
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
        status = import(k, buf_cstr(&found) + strlen(plain),
                        (struct change_volume){.name = name, .stack = stack, .host = host});
    buf_deinit(&found);
    buf_deinit(&users);
    return status;
}

static struct change_volume new_volume(const struct kith *k)
{
    return (struct change_volume){.name = bytes_str(kith_word(k, 0)),
                                  .stack = optional(k->args.text[FLAG_STACK]),
                                  .host = optional(k->args.text[FLAG_HOST])};
}

int kith_volume_create(struct kith *k)
{
    struct change_volume request = new_volume(k);
    int status = check_name(k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = volume_create(k, request);
    return status == KITH_DONE ? show(k, request.name) : status;
}

int kith_volume_import(struct kith *k)
{
    struct change_volume request = new_volume(k);
    const char *source = kith_word(k, 1);
    int status = check_name(k, kith_word(k, 0));

    if (status != KITH_DONE)
        return status;
    if (args_has(&k->args, FLAG_FROM_DOCKER))
        status = volume_import_from_docker(k, source ? source : kith_word(k, 0), request.name,
                                           request.stack, request.host);
    else if (source)
        status = import(k, source, request);
    else
        status = kith_usage(
            k, "name a directory, a tar archive, - for standard input, or --from-docker");
    return status == KITH_DONE ? show(k, request.name) : status;
}

/* A volume that was replaced or promoted is ready before its services are. */
static int await_services(struct kith *k, struct bytes name)
{
    int status = KITH_DONE;
    const struct volume_info *v = look(k, name, &status);

    if (!v)
        return status;
    struct arena kept = k->mem; /* waiting resets k->mem */

    k->mem = (struct arena){0};
    status =
        wait_for_services(&k->conn, &(struct wait){.names = v->services, .names_n = v->services_n},
                          ask_now() + ask_timeout_ms(k, WAIT_MOVE_TIMEOUT_MS) * KITH_MS);
    arena_deinit(&k->mem);
    k->mem = kept;
    return status;
}

int kith_volume_move(struct kith *k)
{
    struct change_volume request = {.action = args_has(&k->args, FLAG_EMPTY) ? VOLUME_ACTION_REPLACE
                                                                             : VOLUME_ACTION_MOVE,
                                    .name = bytes_str(kith_word(k, 0)),
                                    .host = optional(kith_word(k, 1))};
    struct buf note = {0};
    int status = wait_refuse_converged(k);

    if (status == KITH_DONE)
        status = check_name(k, kith_word(k, 0));
    if (status == KITH_DONE)
        status = change(k, request);
    const struct volume_info *now = status == KITH_DONE ? look(k, request.name, &status) : NULL;
    bool stays = now && request.action == VOLUME_ACTION_MOVE &&
                 now->state != VOLUME_STATE_STARTING && bytes_equal(now->host, request.host);

    if (status == KITH_DONE && !stays)
        status = await_ready(k, request.name, &note);
    if (note.len)
        status = kith_failed(BYTES_FMT ": %s", BYTES_ARG(request.name), buf_cstr(&note));
    buf_deinit(&note);
    if (status == KITH_DONE && args_has(&k->args, FLAG_WAIT))
        status = await_services(k, request.name);
    return status == KITH_DONE ? show(k, request.name) : status;
}

/* The voters are reset only if nothing else keeps the promotion from being decided. */
static int change_by_force(struct kith *k, struct change_volume request)
{
    int status = KITH_DONE;

    request.id = ask_fresh_id();
    struct ask a = ask_once(k, WIRE_CHANGE_VOLUME, &request, ask_timeout_ms(k, CHANGE_TIMEOUT_MS));

    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_DONE) {
        kith_tell(BYTES_FMT, BYTES_ARG(((const struct done *)a.answer)->text));
        return KITH_DONE;
    }
    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED &&
        ((const struct failed *)a.answer)->code == FAIL_CODE_NO_MAJORITY) {
        const struct done *done =
            ask(k, WIRE_RESET_VOTERS, &(struct reset_voters){.force = true}, WIRE_DONE, &status);

        if (!done)
            return status;
        kith_tell(BYTES_FMT, BYTES_ARG(done->text));
    }
    return change(k, request);
}

/* With automatic failover the standby first waits for the lease of the former host to expire. */
static int await_promotion(struct kith *k, struct bytes name, struct ulid former)
{
    kith_time until_us = ask_now() + ask_timeout_ms(k, WAIT_MOVE_TIMEOUT_MS) * KITH_MS;
    int status = KITH_DONE;

    for (;; ask_pause()) {
        arena_reset(&k->mem);
        const struct volume_info *v = look(k, name, &status);

        if (!v)
            return status ? status
                          : kith_failed(BYTES_FMT " was removed meanwhile", BYTES_ARG(name));
        if (!ulid_equal(&v->home, &former)) {
            kith_tell(BYTES_FMT " is on " BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(name),
                      BYTES_ARG(v->host), v->note.len ? ": " : "", BYTES_ARG(v->note));
            return KITH_DONE;
        }
        if (host_is_up(v))
            return kith_failed(BYTES_FMT " is up again and keeps " BYTES_FMT
                                         ": no copy was promoted",
                               BYTES_ARG(v->host), BYTES_ARG(name));
        if (ask_now() >= until_us)
            return kith_failed_with(
                "wait_timeout",
                "no standby has taken " BYTES_FMT
                " over yet; the request stands, and `kith volumes` shows its result",
                BYTES_ARG(name));
    }
}

int kith_volume_promote(struct kith *k)
{
    struct change_volume request = {.action = VOLUME_ACTION_PROMOTE,
                                    .name = bytes_str(kith_word(k, 0)),
                                    .host = optional(kith_word(k, 1))};
    struct wire_error err;
    int status = wait_refuse_converged(k);

    if (status == KITH_DONE)
        status = check_name(k, kith_word(k, 0));
    if (status == KITH_DONE && wire_check(&change_volume_struct, &request, &err))
        status = kith_usage(k, "%s: %s", err.field, err.why);
    const struct volume_info *before = status == KITH_DONE ? look(k, request.name, &status) : NULL;
    struct ulid former = before ? before->home : (struct ulid){0};

    if (status == KITH_DONE)
        status = args_has(&k->args, FLAG_FORCE) ? change_by_force(k, request) : change(k, request);
    if (status == KITH_DONE)
        status = await_promotion(k, request.name, former);
    if (status == KITH_DONE && args_has(&k->args, FLAG_WAIT))
        status = await_services(k, request.name);
    return status == KITH_DONE ? show(k, request.name) : status;
}

int kith_volume_rm(struct kith *k)
{
    int status = KITH_DONE;

    for (int i = 0; status == KITH_DONE && kith_word(k, i); i++)
        status = check_name(k, kith_word(k, i));
    for (int i = 0; status == KITH_DONE && kith_word(k, i); i++)
        status = change(k, (struct change_volume){.action = VOLUME_ACTION_REMOVE,
                                                  .name = bytes_str(kith_word(k, i))});
    return status;
}
