/* `kith deploy`: load and translate the project, build and resolve its images, print the plan, apply it, and wait.
 * `kith redeploy` does the same with the stored source, and `kith import docker` with a running project. */
#include "client/admin/recovery.h"
#include "client/admin/stack_clone.h"
#include "client/admin/volume_changes.h"
#include "client/deploy/deploy_images.h"
#include "client/deploy/deploy_report.h"
#include "client/deploy/deploy_wait.h"
#include "client/deploy/digests.h"
#include "client/deploy/mount_survey.h"
#include "client/deploy/upload.h"
#include "client/docker/docker_images.h"
#include "client/docker/docker_import.h"
#include "client/docker/docker_volumes.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/archive.h"
#include "cmd/kith/deploy/rehearse.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/object.h"
#include "core/wire/text.h"
#include "formats/compose/deployment.h"
#include "formats/compose/origin.h"
#include "formats/compose/replay.h"
#include "lib/base/name_syntax.h"

#define NOT_DEPLOYED "nothing was deployed"

struct deploy_state {
    struct arena mem; /* k->mem is reset between requests */
    struct compose_context c;
    struct compose_project project;
    struct translate_options options;
    struct translated services;
    struct deploy_images images;
    struct get_plan request;
    struct archive_deploy *archive; /* NULL without --archive */
    struct recording *recording;
    struct replay *replay; /* NULL unless it is a redeploy */
    struct docker_project docker;
    struct docker_import *import; /* NULL unless it is `kith import docker` */
    bool rehearses;
    bool lacks_routes; /* of the files, some stay with the source of a clone */
};

/* A failed request is no error here, because an old host refuses it. No host accepts a deploy that has missed its
 * stack's variables. */
static int reload_with_variables(struct kith *k, struct deploy_state *d)
{
    struct get_variables request = {bytes_str(d->project.name ? d->project.name : "")};
    int status = KITH_DONE;

    if (!stack_name_is_valid(request.stack) ||
        (d->c.errors_n && !recording_needs_variables(d->recording)))
        return KITH_DONE;
    struct conn_result res =
        cli_request_once(k, WIRE_GET_VARIABLES, &request, cli_timeout_ms(k, CONN_TIMEOUT_MS));
    const struct variable_list *stored =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_VARIABLE_LIST ? res.response : NULL;

    if (conn_result_is_busy(&res))
        stored = cli_request(k, WIRE_GET_VARIABLES, &request, WIRE_VARIABLE_LIST, &status);
    else if (res.result != KITH_CLIENT_OK)
        cli_disconnect(k);
    if (stored && stored->variables_n) {
        deploy_report_variables(stored);
        recording_use_variables(d->recording, stored);
        (void)recording_load(d->recording, &d->project, &d->services, &d->options);
    }
    return status;
}

static int check_rehearsal_flags(struct kith *k)
{
    static const enum flag_id excluded[] = {FLAG_DRY_RUN,    FLAG_SKIP_REHEARSAL, FLAG_SYNC,
                                            FLAG_CLONE_FROM, FLAG_IMPORT_VOLUMES, FLAG_RESTORE};

    for (size_t i = 0; i < sizeof(excluded) / sizeof(*excluded); i++) {
        if (args_has(&k->args, FLAG_REHEARSE) && args_has(&k->args, excluded[i]))
            return kith_usage(k, "--rehearse excludes --%s", args_flags[excluded[i]].name);
    }
    return KITH_DONE;
}

/* Everything that needs neither a registry nor a cluster comes first, so that errors in the files are reported
 * quickly. */
static int load_project(struct kith *k, struct deploy_state *d)
{
    struct compose_options options = compose_options_of(k, &d->mem);

    if (args_has(&k->args, FLAG_BUILD) && args_has(&k->args, FLAG_NO_BUILD))
        return kith_usage(k, "--build and --no-build exclude each other");
    if (args_has(&k->args, FLAG_CLONE_FROM) && args_has(&k->args, FLAG_IMPORT_VOLUMES))
        return kith_usage(k, "--clone-from and --import-volumes exclude each other");
    if (args_has(&k->args, FLAG_RESTORE) &&
        (args_has(&k->args, FLAG_CLONE_FROM) || args_has(&k->args, FLAG_IMPORT_VOLUMES) ||
         args_has(&k->args, FLAG_EMPTY)))
        return kith_usage(k, "--restore excludes --clone-from, --import-volumes and --empty");
    if (check_rehearsal_flags(k))
        return KITH_USAGE;
    if (d->archive)
        sent_project_set_options(&d->archive->project, &options);
    if (d->import)
        docker_import_set_options(d->import, &options);
    else
        options.services = (struct compose_list){k->args.words, (uint32_t)k->args.words_n};
    d->options = compose_translate_options_of(k);
    d->options.building = args_has(&k->args, FLAG_BUILD)      ? BUILDING_ALWAYS
                          : args_has(&k->args, FLAG_NO_BUILD) ? BUILDING_NEVER
                                                              : BUILDING_BY_POLICY;
    d->recording = recording_new(&d->c, &options);
    (void)recording_load(d->recording, &d->project, &d->services, &d->options);
    int status = reload_with_variables(k, d);

    if (d->images.clone_source && d->project.name)
        deploy_report_uncopied_variables(&k->conn, d->images.clone_source, d->project.name);
    return local_project_report(&d->c, NOT_DEPLOYED) ? KITH_FAILED : status;
}

static int load_stored_project(struct kith *k, struct deploy_state *d)
{
    int status;
    const struct stack_info *stack = stacks_require(k, /* name= */ NULL, &status);
    const struct release_source *release =
        stack ? cli_request(k, WIRE_GET_SOURCE,
                            &(struct get_source){stack->name,
                                                 .needs_majority = !args_has(&k->args, FLAG_FORCE)},
                            WIRE_RELEASE_SOURCE, &status)
              : NULL;
    const struct variable_list *stored =
        release ? cli_request(k, WIRE_GET_VARIABLES, &(struct get_variables){stack->name},
                              WIRE_VARIABLE_LIST, &status)
                : NULL;

    if (!stored)
        return status;
    if (release->drift.len && !args_has(&k->args, FLAG_FORCE))
        return kith_failed(BYTES_FMT ". A redeploy would undo that: correct it, or use --force",
                           BYTES_ARG(release->drift));
    kith_progress("using the source of release %u", release->release);
    deploy_report_variables(stored);
    if (replay_open(d->replay, &d->c, release))
        (void)replay_load(d->replay, arena_str(&d->mem, stack->name), stored, &d->project,
                          &d->services, &d->options);
    return local_project_report(&d->c, NOT_DEPLOYED);
}

static int prepare_host_builds(struct deploy_state *d)
{
    struct archive_deploy *a = d->archive;

    d->images.builder = image_builder_name(BUILDER_BUILDAH);
    d->images.sandbox = &a->sandbox;
    sent_project_report_unset(&a->project, &d->project);
    if ((!d->images.dry_run && build_sandbox_lock_stack(&a->sandbox, d->project.name)) ||
        sent_project_fetch_builds(&a->project, d->services.builds))
        return KITH_FAILED;
    return d->services.builds ? build_sandbox_acquire_builder(&a->sandbox, d->project.name)
                              : KITH_DONE;
}

static int pack_local_files(struct kith *k, struct deploy_state *d)
{
    if (d->archive)
        sent_project_fetch_mounts(&d->archive->project, d->services.local);
    for (const struct local_mount *m = d->services.local; m; m = m->next) {
        if (!docker_project_fills(&d->docker, m->mount) &&
            upload_mount(&k->uploads, m->mount, m->path, m->owner))
            return KITH_FAILED;
    }
    for (uint32_t i = 0; i < k->args.list_n[FLAG_SYNC]; i++) {
        const char *path = k->args.list[FLAG_SYNC][i];

        if (upload_mark_sync(&k->uploads,
                             d->archive ? sent_project_locate(&d->archive->project, path) : path))
            return KITH_FAILED;
    }
    k->uploads.clone_source = d->images.clone_source;
    k->uploads.has_old_hosts = d->options.mounts.has_old_hosts;
    if (upload_keep_seeds(&k->uploads, &k->conn))
        return KITH_FAILED;
    return mount_survey_run(&k->conn, &d->options.mounts, &k->uploads, &d->services, &d->mem);
}

static void describe_source(const struct kith *k, struct deploy_state *d)
{
    struct deployment *deployment = &d->request.deployment;
    const char *origin = k->args.text[FLAG_ORIGIN], *commit = k->args.text[FLAG_COMMIT];
    const char *user = k->args.text[FLAG_BY];

    if (!user && d->archive)
        user = d->archive->project.user;
    deployment->origin = wire_text_sanitize(
        &d->mem, bytes_str(origin ? origin : compose_origin(&d->project, &d->mem)),
        DEPLOYMENT_ORIGIN_MAX);
    deployment->commit = wire_text_sanitize(
        &d->mem, bytes_str(commit ? commit : compose_commit(&d->project, &d->mem)),
        DEPLOYMENT_COMMIT_MAX);
    deployment->user = user ? wire_text_sanitize(&d->mem, bytes_str(user), DEPLOYMENT_USER_MAX)
                            : kith_login_name(&d->mem, DEPLOYMENT_USER_MAX);
}

static int prepare_deployment(struct kith *k, struct deploy_state *d)
{
    struct deployment *deployment = &d->request.deployment;
    int status;
    const struct stack_list *found =
        cli_request(k, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(d->project.name)},
                    WIRE_STACK_LIST, &status);

    if (!found)
        return status;
    struct compose_resolver resolver = {
        .run = digests_resolve,
        .arg = &(struct digests_context){&k->conn, bytes_str(d->project.name)},
        .deployed = found->stacks_n ? found->stacks : NULL,
        .pushed = d->images.pushed,
        .now_ms = clock_wall_us() / KITH_MS,
        .pull = args_has(&k->args, FLAG_PULL)};

    if (mount_survey_read_deployed(&k->conn, resolver.deployed, &d->services, &d->options.mounts,
                                   &d->mem))
        return KITH_FAILED;
    if (d->replay) {
        (void)replay_build_request(d->replay, &d->request, &d->project, &d->services, &d->options,
                                   resolver);
        deployment->user = kith_login_name(&d->mem, DEPLOYMENT_USER_MAX);
        return local_project_report(&d->c, NOT_DEPLOYED);
    }
    docker_project_adjust(&d->docker, &d->services, &d->options.mounts, &resolver);
    (void)compose_resolve(&d->services, &d->c, &d->project, &d->options, &resolver);
    if (local_project_report(&d->c, NOT_DEPLOYED) ||
        docker_project_plan(&d->docker, &d->services) || pack_local_files(k, d))
        return KITH_FAILED;
    /* Before describe_source() reads git's configuration, which may hold a password. */
    if (compose_build_request(&d->request, &d->c, &d->project, &d->services, &d->options))
        recording_finish(d->recording, &d->project, &d->services, &d->options, &d->request);
    describe_source(k, d);
    docker_project_list_ports(&d->docker, deployment);
    deployment->adopt = d->project.named || args_has(&k->args, FLAG_ADOPT);
    if (d->images.clone_source)
        deployment->clone_of =
            wire_text_sanitize(&d->mem, bytes_str(d->images.clone_source), DEPLOYMENT_CLONE_OF_MAX);
    deployment->remove_orphans = args_has(&k->args, FLAG_REMOVE_ORPHANS);
    return local_project_report(&d->c, NOT_DEPLOYED);
}

/* With -o json, a real deploy prints only its result. */
static int show_plan(struct kith *k, struct deploy_state *d)
{
    const struct tree *note;
    int status;

    d->request.deployment.skip_rehearsal = d->import || args_has(&k->args, FLAG_SKIP_REHEARSAL);
    k->conn.positions = d->services.ingress_positions;
    k->conn.positions_n = d->services.count;
    const struct deploy_plan *plan =
        cli_request(k, WIRE_GET_PLAN, &d->request, WIRE_DEPLOY_PLAN, &status);

    k->conn.positions_n = 0;
    if (!plan)
        return status;
    d->rehearses = !d->import && (plan->needs_rehearsal || args_has(&k->args, FLAG_REHEARSE));
    if (!plan->can_rehearse && !d->request.deployment.skip_rehearsal &&
        (d->rehearses || d->request.deployment.requires_rehearsal))
        return kith_failed("some hosts run a version without rehearsals: upgrade them first");
    if (plan->needs_rehearsal)
        kith_progress("note: this release must pass a rehearsal first");
    if (!object_is_requested(k) || args_has(&k->args, FLAG_DRY_RUN))
        (void)view_response(&k->out, WIRE_DEPLOY_PLAN, plan, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    TREE_EACH (note, d->services.notes)
        kith_progress("note: %s", note->key);
    deploy_report_plan(plan);
    for (uint32_t i = 0; i < plan->steps_n; i++)
        d->lacks_routes |= plan->steps[i].lacks_routes;
    return status;
}

static int sync_volume(void *conn, struct bytes volume, struct bytes digest)
{
    return volume_sync(conn, volume, digest);
}

static int clone_volumes(struct kith *k, const struct deploy_state *d)
{
    struct start_clone request = {.id = connection_new_id(),
                                  .stack = bytes_str(d->project.name),
                                  .from = bytes_str(k->args.text[FLAG_CLONE_FROM]),
                                  .specs = d->services.specs,
                                  .specs_n = d->services.count,
                                  .force = args_has(&k->args, FLAG_FORCE)};

    return stack_clone(&k->conn, &request, args_has(&k->args, FLAG_DRY_RUN));
}

static int commit_deployment(struct kith *k, struct deploy_state *d)
{
    struct apply request = {.id = connection_new_id(),
                            .specs = d->services.specs,
                            .specs_n = d->services.count,
                            .deployment = &d->request.deployment};
    int status = cli_parse_ack(k, &request.ack);

    if (status == KITH_DONE)
        status = cli_parse_upgrades(k, &request);
    if (status == KITH_DONE)
        status = deploy_images_push(&k->conn, &d->images);
    if (d->archive)
        build_sandbox_release_builder(&d->archive->sandbox);
    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);
    if (status == KITH_DONE && d->rehearses)
        status = rehearse_release(k, &d->request);
    if (args_has(&k->args, FLAG_REHEARSE) && !d->import)
        return status;
    if (status == KITH_DONE && d->import)
        status = docker_import_prepare(d->import, &d->services);
    if (status == KITH_DONE && d->docker.intent == DOCKER_IMPORT_VOLUMES)
        status = docker_volumes_import_all(&d->docker, &d->images.work);
    if (status == KITH_DONE)
        status = upload_sync(&k->uploads, sync_volume, &k->conn);
    /* from here on, the deploy continues without this process */
    d->images.work.interrupt_message = NULL;
    if (status)
        return status;
    const struct changed *accepted =
        args_has(&k->args, FLAG_RESTORE)
            ? recovery_deploy(&k->conn, &request, &status)
            : cli_request(k, WIRE_APPLY, &request, WIRE_CHANGED, &status);

    if (!accepted)
        return status;
    deploy_report_warnings(accepted, &d->mem);
    kith_progress("deploying the stack %s (command %s)", d->project.name, ulid_text(&request.id).s);
    if (args_has(&k->args, FLAG_RESTORE) && recovery_await_deploy(&k->conn, &request))
        return KITH_FAILED;
    if (d->import && docker_import_switch(d->import, &d->services))
        return KITH_FAILED;
    if (args_has(&k->args, FLAG_DETACH) && !args_has(&k->args, FLAG_WAIT))
        return KITH_DONE;
    struct awaited_service *awaited = arena_array(&d->mem, request.specs_n, sizeof(*awaited));

    for (uint32_t i = 0; i < request.specs_n; i++)
        awaited[i] =
            (struct awaited_service){request.specs[i].name, request.specs[i].depends_on_n > 0};
    status = stacks_await_release(
        k, (struct deploy_watch){.stack = d->request.deployment.stack,
                                 .command = request.id,
                                 .services = awaited,
                                 .count = request.specs_n,
                                 .check = d->import ? docker_import_check_majority : NULL,
                                 .check_arg = d->import});
    if ((status == KITH_DONE || status == KITH_BROKEN_PIPE) && d->import) /* ssh may be gone */
        status = docker_import_commit(d->import, &d->services);
    if (status != KITH_DONE)
        return status;
    if (!d->lacks_routes)
        deploy_report_urls(&k->conn, request.specs, request.specs_n);
    deploy_report_unprotected(&k->conn, &request);
    return status;
}

/* The plan is refused for another origin too, but only after the builds, which take minutes. */
static int check_origin(struct kith *k, struct deploy_state *d)
{
    struct compose_project unrecorded = d->project; /* git's configuration may hold a password */
    int status;

    if (!d->services.builds || d->project.named || d->replay || d->archive || d->import ||
        args_has(&k->args, FLAG_ADOPT) || args_has(&k->args, FLAG_ORIGIN))
        return KITH_DONE;
    unrecorded.files = local_project_files;
    struct stack_choice choice = {d->project.name, compose_origin(&unrecorded, &d->mem)};
    const struct stack_list *found = cli_request(
        k, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(choice.name)}, WIRE_STACK_LIST, &status);

    return found && found->stacks_n ? stacks_check_origin(choice, found->stacks) : status;
}

static int run_deploy(struct kith *k, struct deploy_state *d)
{
    int status = d->replay ? load_stored_project(k, d) : load_project(k, d);

    k->uploads.can_sync = true;
    if (status == KITH_DONE)
        status = check_origin(k, d);
    if (status == KITH_DONE)
        status = docker_project_survey(&d->docker, &d->project, &d->services);
    if (status == KITH_DONE)
        status = docker_images_choose(&d->docker, &d->images, &d->services);
    if (status == KITH_DONE && d->archive)
        status = prepare_host_builds(d);
    if (status == KITH_DONE)
        status =
            deploy_images_build(&k->conn, &d->images, bytes_str(d->project.name), &d->services);
    if (status == KITH_DONE)
        status = prepare_deployment(k, d);
    if (status == KITH_DONE)
        status = show_plan(k, d);
    if (status == KITH_DONE && args_has(&k->args, FLAG_CLONE_FROM))
        status = clone_volumes(k, d);
    else if (status == KITH_DONE && args_has(&k->args, FLAG_RESTORE))
        status = recovery_check_deploy(&k->conn, bytes_str(d->project.name), d->services.specs,
                                       d->services.count);
    else if (status == KITH_DONE && d->import)
        status = docker_import_check(d->import, &d->services);
    if (status == KITH_DONE && !args_has(&k->args, FLAG_DRY_RUN))
        status = commit_deployment(k, d);
    if (status != KITH_DONE && !object_is_requested(k))
        upload_report_synced(&k->uploads);
    return status;
}

static void init_deploy(struct deploy_state *d, struct kith *k, enum docker_intent intent)
{
    bool dry_run = args_has(&k->args, FLAG_DRY_RUN);

    *d = (struct deploy_state){.c.mem = &d->mem,
                               .images = {.builder = k->args.text[FLAG_BUILDER],
                                          .dry_run = dry_run,
                                          .clone_source = k->args.text[FLAG_CLONE_FROM]},
                               .docker = {.conn = &k->conn,
                                          .engine.mem = &d->mem,
                                          .intent = intent,
                                          .force = args_has(&k->args, FLAG_FORCE),
                                          .dry_run = dry_run}};
}

int kith_deploy(struct kith *k)
{
    const struct args *a = &k->args;
    struct deploy_state d;
    int status;

    init_deploy(&d, k,
                args_has(a, FLAG_CLONE_FROM) || args_has(a, FLAG_RESTORE) ? DOCKER_IGNORED
                : args_has(a, FLAG_EMPTY)                                 ? DOCKER_DATA_UNWANTED
                : args_has(a, FLAG_IMPORT_VOLUMES)                        ? DOCKER_IMPORT_VOLUMES
                                                                          : DOCKER_UNDECIDED);
    d.images.may_use_host = true;
    if (archive_begin_deploy(k, &d.c, &d.archive, &status))
        status = run_deploy(k, &d);
    image_work_deinit(&d.images.work);
    arena_deinit(&d.mem);
    return d.images.needs_host ? archive_deploy_on_host(k) : status;
}

int kith_import_docker(struct kith *k)
{
    struct docker_import import = {0};
    struct deploy_state d;
    int status = check_rehearsal_flags(k);

    init_deploy(&d, k, args_has(&k->args, FLAG_REHEARSE) ? DOCKER_REHEARSAL : DOCKER_IMPORT);
    d.docker.name = kith_word(k, 0);
    d.import = &import;
    if (status == KITH_DONE && !stacks_run_beside_docker(k, &status) &&
        docker_import_begin(&import, &d.docker, k->args.text[FLAG_STACK], &status))
        status = run_deploy(k, &d);
    docker_session_close(&import.session);
    image_work_deinit(&d.images.work);
    arena_deinit(&d.mem);
    return status;
}

int kith_redeploy(struct kith *k)
{
    struct deploy_state d = {.c.mem = &d.mem, .replay = &(struct replay){0}};
    int status = run_deploy(k, &d);

    image_work_deinit(&d.images.work);
    arena_deinit(&d.mem);
    return status;
}
