/* The subcommands for stacks and Compose files. */
#include "client/connection/wait.h"
#include "client/docker/docker_export.h"
#include "client/docker/docker_import.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "core/control/services/bus.h"
#include "formats/compose/key_table.h"
#include "formats/compose/model_json.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define DOWN_TIMEOUT_MS     300000
#define MAJORITY_TIMEOUT_MS 30000

static int kith_stacks(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_STACKS, &(struct get_stacks){0}, WIRE_STACK_LIST,
                            VIEW_LIST);
}

static int kith_ps(struct kith *k)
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
    struct remove_stack request = {.id = connection_new_id(), .stack = name, .volumes = volumes};

    return cli_request_show(k, WIRE_REMOVE_STACK, &request, WIRE_CHANGED, VIEW_ONE);
}

static int remove_volumes(struct kith *k, struct bytes stack)
{
    struct change_volume request = {
        .id = connection_new_id(), .action = VOLUME_ACTION_REMOVE, .stack = stack};
    int status;

    (void)cli_request_long(k, WIRE_CHANGE_VOLUME, &request, WIRE_DONE, MAJORITY_TIMEOUT_MS,
                           &status);
    return status;
}

/* Deletes the stack's volumes if --volumes is given, and prints each volume that is kept or deleted. */
static int keep_or_remove_volumes(struct kith *k, const struct stack_info *stack)
{
    bool removes = args_has(&k->args, FLAG_VOLUMES);
    int status;
    const struct volume_list *list =
        cli_request(k, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = stack->name},
                    WIRE_VOLUME_LIST, &status);

    if (!list)
        return status;
    if (removes && (stack->volumes_n || list->volumes_n))
        status = remove_volumes(k, stack->name);
    for (uint32_t i = 0; status == KITH_DONE && i < list->volumes_n; i++) {
        const struct volume_info *v = &list->volumes[i];

        if (v->state != VOLUME_STATE_REMOVING)
            kith_progress("%s the volume " BYTES_FMT " on " BYTES_FMT,
                          removes ? "deleting" : "keeping", BYTES_ARG(v->name), BYTES_ARG(v->host));
    }
    return status;
}

static int keep_or_remove_queues(struct kith *k, struct bytes stack, bool *ret_found)
{
    bool removes = args_has(&k->args, FLAG_VOLUMES);

    return k->add_ons.bus ? k->add_ons.take_down_queues(&k->conn, stack, removes, ret_found)
                          : KITH_DONE;
}

/* Data are removed only after everything that writes to them has stopped. */
static int tear_down_stack(struct kith *k, const struct stack_info *stack, struct arena *mem)
{
    struct bytes *names = arena_array(mem, stack->services_n, sizeof(*names));
    struct wait wait = {.names = names, .names_n = stack->services_n, .until_removed = true};
    struct remove_stack request = {.id = connection_new_id(), .stack = stack->name};
    int status = KITH_DONE;

    for (uint32_t i = 0; i < stack->services_n; i++)
        names[i] = stack->services[i].service;
    if (stack->services_n && cli_request(k, WIRE_REMOVE_STACK, &request, WIRE_CHANGED, &status))
        status = wait_for_services(&k->conn, &wait,
                                   clock_now_us() + cli_timeout_ms(k, DOWN_TIMEOUT_MS) * KITH_MS);
    if (status == KITH_DONE)
        status = keep_or_remove_volumes(k, stack);
    if (status == KITH_DONE)
        status = keep_or_remove_queues(k, stack->name, &(bool){false});
    return status ? status : remove_stack(k, stack->name, args_has(&k->args, FLAG_VOLUMES));
}

/* Deletes the data of a stack that does not exist: volumes after an interrupted clone, or queues after `kith down`.
 * Returns false if there are none. */
static bool remove_leftovers(struct kith *k, struct bytes name, int *ret_status)
{
    bool had_queues = false;

    if (!stack_name_is_valid(name))
        return false;
    const struct stack_list *stacks = connection_query(
        &k->conn, WIRE_GET_STACKS, &(struct get_stacks){name}, WIRE_STACK_LIST, CONN_TIMEOUT_MS);

    if (!stacks || stacks->stacks_n)
        return false;
    *ret_status = keep_or_remove_queues(k, name, &had_queues);
    const struct volume_list *volumes =
        connection_query(&k->conn, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = name},
                         WIRE_VOLUME_LIST, CONN_TIMEOUT_MS);

    for (uint32_t i = 0; !*ret_status && volumes && i < volumes->volumes_n; i++) {
        if (volumes->volumes[i].state != VOLUME_STATE_REMOVING) {
            *ret_status = keep_or_remove_volumes(k, &(struct stack_info){.name = name});
            return true;
        }
    }
    return had_queues || *ret_status;
}

static int kith_down(struct kith *k)
{
    struct arena mem = {0}; /* waiting resets k->mem */
    struct stack_info copy;
    int status = cli_refuse_converged(k);
    const char *name = kith_word(k, 0) ? kith_word(k, 0) : k->args.text[FLAG_STACK];

    /* Only kith-bus can reach the stack's queues. It runs this function again. */
    if (!status && !k->add_ons.bus &&
        connection_query(&k->conn, WIRE_GET_SERVICES,
                         &(struct get_services){.service = bytes_str(BUS_SERVICE)}, WIRE_SERVICES,
                         CONN_TIMEOUT_MS))
        return kith_bus(k);
    if (!status && name && args_has(&k->args, FLAG_VOLUMES) &&
        remove_leftovers(k, bytes_str(name), &status))
        return status;
    const struct stack_info *stack = status ? NULL : stacks_require(k, kith_word(k, 0), &status);

    if (!stack)
        return status;
    wire_copy(&mem, &stack_info_struct, &copy, stack);
    status = tear_down_stack(k, &copy, &mem);
    arena_deinit(&mem);
    return status;
}

static int kith_compose_config(struct kith *k)
{
    struct compose_options options = compose_options_of(k, &k->mem);
    struct compose_context c = {.mem = &k->mem};
    struct compose_project project;

    (void)compose_load(&project, &c, &options);
    if (local_project_report(&c, "the Compose project is invalid"))
        return KITH_FAILED;
    if (!object_is_requested(k))
        k->args.format = VIEW_YAML;
    object_show(k, compose_model_json(&project, &k->mem));
    return kith_print(k);
}

static int kith_compose_keys(struct kith *k)
{
    compose_keys_print(&k->out);
    return kith_print(k);
}

static int kith_import_cancel(struct kith *k)
{
    int status;

    return stacks_run_beside_docker(k, &status) ? status
                                                : docker_import_cancel(&k->conn, kith_word(k, 0));
}

static int kith_export_docker(struct kith *k)
{
    struct docker_export_request request = {.stack = kith_word(k, 0),
                                            .directory = kith_word(k, 1),
                                            .force = args_has(&k->args, FLAG_FORCE),
                                            .cancel = strcmp(k->verb->name, "export cancel") == 0};
    int status;

    return stacks_run_beside_docker(k, &status) ? status : docker_export_run(&k->conn, &request);
}

#define ENV_FLAGS (COMPOSE_FLAGS | F(STAGE) | F(DETACH) | F(FORCE) | F(SKIP_REHEARSAL))

static const struct verb verbs[] = {
    {"deploy", "[SERVICE...]", 0, CHANGE_NAMES_MAX,
     COMPOSE_FLAGS | F(DRY_RUN) | F(IGNORE) | F(PUBLISH) | F(DEPLOY_ONLY) | F(ENV) | F(BY) |
         F(SIZE) | F(PULL) | F(BUILDER) | F(DETACH) | F(FORCE) | F(RESTORE) | F(EMPTY) | F(ACK) |
         F(WAIT) | F(SKIP_REHEARSAL) | F(UPGRADE_DATA),
     "deploy a Compose project as a stack",
     "Prints the plan, applies all of it or nothing, and waits until every service is healthy. If one\n"
     "fails, it prints the reason and the last log lines, and exits with 1. The default of --timeout is\n"
     "10m. It needs skopeo to resolve images. As in Docker Compose, --wait overrides --detach. Services\n"
     "with `build` are built with the local docker, podman or buildah, and pushed to the hosts.\n"
     "With names, it deploys only those services and their dependencies. A release that fails is reverted.\n"
     "With --clone-from, --force lets the clone write to the same host paths as its source.\n"
     "With `--builder host`, the project is sent over ssh, and a host builds and deploys it. With that or\n"
     "--archive, --env sets variables of the project, and --size limits its files, by default to 2GiB.\n",
     "kith deploy -f compose.prod.yaml -p shop", kith_deploy},
    {"import docker", "PROJECT", 1, 1,
     COMPOSE_FLAGS | F(DRY_RUN) | F(IGNORE) | F(PUBLISH) | F(FORCE),
     "move a running Compose project from Docker into Kith",
     "It runs as root on the host that has the engine, through ssh if necessary. It takes the files and the\n"
     "images that the containers have, copies the data while Docker serves, and then switches. The stack\n"
     "gets clients and runs scheduled jobs only once it is healthy. Until then, any failure returns to\n"
     "Docker, whose volumes are never changed. After a kill or a reboot, repeat the command.\n"
     "--dry-run prints what becomes of each mount. --rehearse runs an isolated copy, and removes it again.\n",
     "kith import docker wiki", kith_import_docker},
    {"import cancel", "STACK", 1, 1, 0, "return to Docker after an import was killed", NULL,
     "kith import cancel wiki", kith_import_cancel},
    {"export docker", "STACK [DIRECTORY]", 1, 2, F(FORCE),
     "move a stack to Docker Compose on its host",
     "It writes a project with the stack's variables and files into a new directory of the host, by default\n"
     "STACK-docker, and loads the images. It copies the data while the stack serves, and then switches.\n"
     "The stack's volumes stay. After a kill or a reboot, repeat the command.\n",
     "kith export docker wiki /srv/wiki", kith_export_docker},
    {"export cancel", "STACK", 1, 1, F(FORCE),
     "return to Kith after an export has failed or was killed",
     "Once Docker's containers were started it needs --force, because their writes are not carried back.\n",
     "kith export cancel wiki", kith_export_docker},
    {"releases", "[STACK]", 0, 1, COMPOSE_FLAGS, "list the releases of a stack",
     "Each deploy, rollback and undo is a release. DRIFT names the services that differ from the live one.\n",
     "kith releases shop", kith_releases},
    {"release show", "[RELEASE]", 0, 1, COMPOSE_FLAGS,
     "show a release with its services and images", "The default is the newest release.\n",
     "kith release show -p shop 7", kith_release_show},
    {"release rollback", "[RELEASE]", 0, 1,
     COMPOSE_FLAGS | F(KEEP) | F(DOWNGRADE) | F(WITH_DATA) | F(DETACH),
     "take a whole stack back to an earlier release",
     "It makes a new release from the versions of that one, and waits as `kith deploy` does. The default is\n"
     "the last successful release before the newest change. Migrations do not run, and data stay as they\n"
     "are without --with-data. Services that were added since are removed, and keep their volumes.\n",
     "kith release rollback -p shop 6", kith_release_rollback},
    {"release cancel", "", 0, 0, COMPOSE_FLAGS, "end the release that is in progress",
     "The stack returns to the live release. A running migration is stopped, and may be left half done.\n",
     "kith release cancel -p shop", kith_release_cancel},
    {"redeploy", "", 0, 0,
     COMPOSE_FLAGS | F(PULL) | F(DRY_RUN) | F(DETACH) | F(FORCE) | F(SKIP_REHEARSAL),
     "deploy a stack's stored source with its stored variables",
     "It needs no project, and builds and uploads nothing. Images keep their digests without --pull.\n"
     "It needs --force to undo a rollback or another change since the release.\n",
     "kith redeploy -p shop --pull", kith_redeploy},
    {"env set", "NAME=VALUE... | NAME", 1, ARGS_WORDS_MAX, ENV_FLAGS | F(PLAIN),
     "store variables of a stack, and redeploy it",
     "A value is secret, unless the variable is plain already or --plain is given. A single NAME reads its\n"
     "value from a prompt or standard input, which keeps it out of the shell's history.\n",
     "kith env set -p shop --plain LOG_LEVEL=debug", kith_env_set},
    {"env import", "FILE [NAME...]", 1, ARGS_WORDS_MAX, ENV_FLAGS | F(PLAIN),
     "store the variables of a .env file, and redeploy the stack",
     "With names, it stores only those. Other stored variables stay. FILE may be - for standard input.\n",
     "kith env import -p shop .env", kith_env_import},
    {"env copy", "FROM", 1, 1, ENV_FLAGS,
     "copy the stored variables of another stack, and redeploy the stack",
     "Variables that the stack has already keep their values. It needs `run` on both stacks.\n",
     "kith env copy shop -p staging", kith_env_copy},
    {"env list", "", 0, 0, COMPOSE_FLAGS, "list the stored variables of a stack", NULL,
     "kith env ls -p shop", kith_env_list},
    {"env rm", "NAME...", 1, ARGS_WORDS_MAX, ENV_FLAGS,
     "remove stored variables, and redeploy the stack", NULL, "kith env rm -p shop LOG_LEVEL",
     kith_env_rm},
    {"auto-update on", "SCHEDULE [SERVICE...]", 1, ARGS_WORDS_MAX, COMPOSE_FLAGS,
     "release the new images of a stack's tags on a schedule",
     "SCHEDULE is an interval, or a crontab line in UTC. With services, only their images are updated.\n"
     "A failed update is rolled back, and its digest is skipped. `kith status` shows the last result.\n",
     "kith release auto-update on -p shop 6h", kith_auto_update},
    {"auto-update off", "", 0, 0, COMPOSE_FLAGS, "end the scheduled image updates of a stack", NULL,
     "kith release auto-update off -p shop", kith_auto_update},
    {"push", "IMAGE", 1, 1, F(STACK) | F(SERVICE) | F(AS) | F(BUILDER) | F(UNTAG),
     "send a local image to the cluster, without a registry",
     "IMAGE is an image of docker, podman or buildah, oci:PATH[:NAME], or docker-archive:PATH[:NAME]. Only\n"
     "missing layers are sent. Services that name the image get it with their next deploy or apply. With\n"
     "-p it belongs to that stack, with --service to that service, and otherwise to the whole cluster.\n",
     "kith images push -p shop shop-web:latest", kith_push},
    {"stacks", "", 0, 0, 0, "list the stacks", NULL, "kith stacks", kith_stacks},
    {"ps", "[STACK]", 0, 1, COMPOSE_FLAGS,
     "list a stack's services with image, state, hosts and ports",
     "The default is the stack of the Compose project in the working directory.\n", "kith ps shop",
     kith_ps},
    {"down", "[STACK]", 0, 1, COMPOSE_FLAGS | F(VOLUMES) | F(WAIT),
     "stop and remove a stack's services",
     "Its volumes and queues stay for the next deploy, unless --volumes is given. The default is the\n"
     "stack of the Compose project in the working directory. It always waits until the services are gone.\n",
     "kith down shop", kith_down},
    {"compose config", "", 0, 0, COMPOSE_FLAGS, "print a Compose project with everything resolved",
     "Merges the files, substitutes variables and expands short syntax, like `docker compose config`. The\n"
     "output contains the passwords of .env. It needs no cluster.\n",
     "kith compose config -f compose.prod.yaml", kith_compose_config},
    {"compose keys", "", 0, 0, 0, "list the Compose keys and what `kith deploy` does with each",
     NULL, "kith compose keys", kith_compose_keys},
};

const struct verb_table verbs_of_stacks = {verbs, sizeof(verbs) / sizeof(*verbs)};
