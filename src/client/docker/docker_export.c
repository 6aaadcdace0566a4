#include "client/docker/docker_export.h"

#include "client/connection/wait.h"
#include "client/docker/docker_images.h"
#include "client/docker/docker_mounts.h"
#include "client/docker/exported_project.h"
#include "core/control/catalog/instances.h"
#include "formats/compose/scalars.h"
#include "lib/os/disk_usage.h"
#include "lib/os/spawn.h"
#include "workload/runtime/postgres_wal.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_US 20000

/* ---- Docker Compose ---- */

static const char *get_directory(const struct docker_session *s)
{
    const char *directory = json_string_value(json_object_get(s->journal, "directory"));

    return directory ? arena_str(s->engine.mem, bytes_str(directory)) : NULL;
}

static bool is_committed(const struct docker_session *s)
{
    return json_is_true(json_object_get(s->journal, "committed"));
}

static bool may_lack_services(const struct docker_session *s)
{
    return json_is_true(json_object_get(s->journal, "removing"));
}

/* Returns the command without its arguments, or NULL. */
static const char *const *find_compose(struct docker_engine *e)
{
    static const char *const plugin[] = {"docker", "compose", NULL}, *const program[] = {
                                                                         "docker-compose", NULL};
    static const char *const version[] = {"version", NULL};

    if (docker_engine_run(e, DOCKER_QUERY_US, plugin, version))
        return plugin;
    if (docker_engine_run(e, DOCKER_QUERY_US, program, version))
        return program;
    (void)kith_failed(
        "this host has neither `docker compose` nor docker-compose: install one of them");
    return NULL;
}

static int run_compose(struct docker_session *s, const char *const *compose, const char *verb,
                       const char *flag)
{
    const char *file = arena_printf(s->engine.mem, "%s/" EXPORTED_COMPOSE_FILE, get_directory(s));
    const char *arguments[] = {"--project-name", s->stack, "--file", file, verb, flag, NULL};

    if (!compose)
        return KITH_FAILED;
    return docker_engine_run(&s->engine, 0, compose, arguments)
               ? KITH_DONE
               : kith_failed("`docker compose %s` has failed: %s", verb, s->engine.why);
}

static int survey_engine(struct docker_session *s, struct docker_survey *ret)
{
    return docker_survey_read(ret, &s->engine) ? KITH_DONE
                                               : docker_session_fail_no_engine(s, s->engine.why);
}

/* ---- after the commit ---- */

static int check_containers(struct docker_session *s)
{
    const char *directory = get_directory(s);
    struct docker_survey survey;

    if (survey_engine(s, &survey) != KITH_DONE)
        return KITH_FAILED;
    DOCKER_CONTAINERS_FOREACH (c, &survey) {
        if (strcmp(c->project, s->stack) == 0 && strcmp(c->directory, directory) == 0 &&
            c->has_failed)
            return kith_failed("Docker's container %s has failed: see `docker logs %s`", c->name,
                               c->name);
    }
    return KITH_DONE;
}

/* A host that is cut off keeps the hold, which the others might otherwise lose before they hear of the removal. */
static int complete_export(struct docker_session *s, const char *const *compose)
{
    kith_progress("starting Docker's containers");
    if (run_compose(s, compose, "up", "--detach") || check_containers(s))
        return KITH_FAILED;
    json_object_set_new(s->journal, "removing", json_true());
    if (docker_session_write_journal(s) || docker_session_remove_services(s, /* purge= */ false) ||
        docker_session_set_hold(s, STACK_HOLD_EXPORTED) ||
        docker_session_set_hold(s, STACK_HOLD_NONE))
        return KITH_FAILED;
    kith_progress("%s now runs in Docker, from %s", s->stack, get_directory(s));
    kith_progress(
        "note: the stack's volumes remain, with the data of before the switch: `kith down %s --volumes` "
        "deletes them",
        s->stack);
    return KITH_DONE;
}

/* ---- back to Kith ---- */

static int remove_containers(struct docker_session *s)
{
    const char *directory = get_directory(s);

    return directory && access(arena_printf(s->engine.mem, "%s/" EXPORTED_COMPOSE_FILE, directory),
                               F_OK) == 0
               ? run_compose(s, find_compose(&s->engine), "down", /* flag= */ NULL)
               : KITH_DONE;
}

/* No container has started, so the stack can serve again at once. */
static int undo_export(struct docker_session *s, enum stack_hold hold)
{
    const char *directory = get_directory(s);
    const char *const *volumes = docker_session_list(s, "volumes");

    if ((hold && docker_session_set_hold(s, STACK_HOLD_NONE)) || remove_containers(s))
        return KITH_FAILED;
    if ((*volumes &&
         !docker_engine_run(&s->engine, 0, DOCKER_COMMAND("volume", "rm", "--force", "--"),
                            volumes)) ||
        (directory &&
         !docker_engine_run(
             &s->engine, 0,
             (const char *[]){"rm", "-rf", "--one-file-system", "--", directory, NULL}, NULL)))
        return kith_failed("cannot remove what the export has created: %s", s->engine.why);
    return docker_session_delete_journal(s);
}

/* The directory and the volumes stay, because they may have writes that exist nowhere else. */
static int abandon_docker(struct docker_session *s, bool force)
{
    if (may_lack_services(s))
        return kith_failed(
            "Docker runs %s, and the stack's services are being removed: repeat the export to finish it. "
            "`kith import docker %s` then returns to Kith",
            s->stack, s->stack);
    if (!force)
        return kith_failed(
            "Docker's containers may have accepted writes, which the stack lacks: repeat the export, "
            "or accept that with --force");
    if (remove_containers(s) || docker_session_set_hold(s, STACK_HOLD_NONE))
        return KITH_FAILED;
    if (get_directory(s))
        kith_progress("note: %s and its volumes remain", get_directory(s));
    return docker_session_delete_journal(s);
}

/* The hold precedes the commit, so it decides only if the journal is gone. */
static bool may_have_started(const struct docker_session *s, enum stack_hold hold)
{
    return is_committed(s) || (hold == STACK_HOLD_EXPORTED && !get_directory(s));
}

static int read_hold(struct docker_session *s, enum stack_hold *ret)
{
    if (docker_session_get_hold(s, ret) != KITH_DONE)
        return KITH_FAILED;
    return *ret == STACK_HOLD_IMPORTING || *ret == STACK_HOLD_VERIFYING
               ? kith_failed(
                     "an import of %s has not finished: repeat it, or run `kith import cancel %s`",
                     s->stack, s->stack)
               : KITH_DONE;
}

static int cancel_export(struct docker_session *s, bool force)
{
    enum stack_hold hold;

    if (read_hold(s, &hold) != KITH_DONE)
        return KITH_FAILED;
    if (!hold && (is_committed(s) || !get_directory(s))) {
        kith_progress("no export of %s is in progress", s->stack);
        return KITH_DONE;
    }
    if (may_have_started(s, hold) ? abandon_docker(s, force) : undo_export(s, hold))
        return KITH_FAILED;
    kith_progress("%s stays in Kith", s->stack);
    return KITH_DONE;
}

/* ---- before the commit ---- */

static int check_engine(struct docker_session *s, const struct docker_survey *survey)
{
    char rsync[PATH_MAX];

    if (!survey->is_local)
        return kith_failed("`docker` uses the engine of another machine: run this command there");
    if (!spawn_find_program(rsync, sizeof(rsync), "rsync"))
        return kith_failed("the data are copied with rsync: install it");
    DOCKER_CONTAINERS_FOREACH (c, survey) {
        if (c->is_running && strcmp(c->project, s->stack) == 0)
            return kith_failed(
                "Docker runs a project %s already, with the container %s: stop it first", s->stack,
                c->name);
    }
    return KITH_DONE;
}

static int check_space(struct exported_project *p)
{
    struct docker_engine *e = &p->session->engine;
    const char *root = docker_engine_run(
        e, DOCKER_QUERY_US, DOCKER_COMMAND("info", "--format={{.DockerRootDir}}"), NULL);
    const char *places[] = {arena_printf(e->mem, "%.*s/",
                                         (int)(strrchr(p->directory, '/') - p->directory),
                                         p->directory),
                            root ? root : ""};
    uint64_t bytes[2] = {0};
    struct stat st[2];

    for (const struct exported_data *d = p->data; d; d = d->next) {
        const char *from;

        if (exported_project_locate(p, d, &from) != KITH_DONE)
            return KITH_FAILED;
        bytes[d->docker_volume != NULL] += from ? disk_measure_tree(from).allocated : 0;
    }
    if (stat(places[0], &st[0]) != 0)
        return kith_failed("cannot create %s: %s", p->directory, strerror(errno));
    if (stat(places[1], &st[1]) == 0 && st[0].st_dev == st[1].st_dev)
        bytes[0] += bytes[1];
    for (int k = 0; k < 2; k++) {
        if (!p->force && !disk_has_space(disk_measure(places[k]), bytes[k]))
            return kith_failed(
                "the data need %s, and %s has %s beyond its reserve: free some space, or use --force",
                docker_mounts_print_size(bytes[k], e->mem), places[k],
                docker_mounts_print_size(disk_measure(places[k]).usable, e->mem));
    }
    return KITH_DONE;
}

static int begin_journal(struct exported_project *p)
{
    struct docker_session *s = p->session;
    json_t *volumes = json_array();

    for (const struct exported_data *d = p->data; d; d = d->next) {
        if (d->docker_volume)
            json_array_append_new(volumes, json_string(d->docker_volume));
    }
    json_object_set_new(s->journal, "volumes", volumes);
    if (json_object_set_new(s->journal, "directory", json_string(p->directory)) != 0)
        return kith_failed("the directory's name is not UTF-8");
    return docker_session_write_journal(s);
}

/* The containers are created after the first passes, because Docker would create a missing file as a directory. */
static int create_project(struct exported_project *p)
{
    struct docker_session *s = p->session;

    if (begin_journal(p) || exported_project_write(p))
        return KITH_FAILED;
    for (const struct exported_image *i = p->images; i; i = i->next) {
        kith_progress("loading the image %s", i->name);
        if (docker_images_load(&s->engine, i->layout, i->name) != KITH_DONE)
            return KITH_FAILED;
    }
    for (struct exported_data *d = p->data; d; d = d->next) {
        struct docker_volume v;

        if (!d->docker_volume)
            continue;
        const char *labels[] = {
            arena_printf(s->engine.mem, "--label=com.docker.compose.project=%s", s->stack),
            arena_printf(s->engine.mem, "--label=com.docker.compose.volume=%s", d->docker_volume),
            "--", d->docker_volume, NULL};

        if (!docker_engine_run(&s->engine, 0, DOCKER_COMMAND("volume", "create"), labels) ||
            !docker_survey_inspect_volume(&v, &s->engine, d->docker_volume))
            return kith_failed("cannot create Docker's volume %s: %s", d->docker_volume,
                               s->engine.why);
        d->path = v.path;
    }
    return KITH_DONE;
}

/* kith-run moves the WAL back when the server exits, but not after a power loss. */
static int check_wal(struct exported_project *p, const struct exported_data *d, const char *files)
{
    struct buf why = {0};
    struct postgres_wal wal = {.data = p->session->data, .mem = p->c.mem, .why = &why};
    bool is_outside = postgres_wal_peek(&wal, arena_printf(p->c.mem, "%s/..", files)) &&
                      wal.has_layout && postgres_wal_is_outside(&wal);

    postgres_wal_close(&wal);
    buf_deinit(&why);
    return is_outside ? kith_failed("the WAL of " BYTES_FMT
                                    " is not in its volume: let the database start, and try again",
                                    BYTES_ARG(d->spec->name))
                      : KITH_DONE;
}

static int copy_all(struct exported_project *p, bool live)
{
    for (struct exported_data *d = p->data; d; d = d->next) {
        const char *from;

        if (exported_project_locate(p, d, &from) ||
            (!live && d->mount->kind == MOUNT_KIND_VOLUME && check_wal(p, d, from)) ||
            (from && data_copy_run(&d->copy, from, d->path, live, p->c.mem)))
            return KITH_FAILED;
    }
    return KITH_DONE;
}

static int find_running(struct docker_session *s, const struct stack_info *stack, struct bytes *ret)
{
    int status = KITH_DONE;

    *ret = (struct bytes){0};
    for (uint32_t i = 0; !ret->len && status == KITH_DONE && i < stack->services_n; i++) {
        const struct instances *all =
            connection_request(s->conn, WIRE_GET_INSTANCES,
                               &(struct get_instances){.service = stack->services[i].service},
                               WIRE_INSTANCES, &status);

        for (uint32_t k = 0; all && k < all->instances_n; k++) {
            const struct instance_info *instance = &all->instances[k];

            if (!instance_state_has_process(instance->state))
                continue;
            *ret = stack->services[i].service;
            if (instance->node_state == MEMBER_STATE_DEAD)
                return kith_failed(BYTES_FMT " may still run on " BYTES_FMT
                                             ", which is unreachable",
                                   BYTES_ARG(*ret), BYTES_ARG(instance->node_name));
        }
    }
    return status;
}

static int stop_stack(struct docker_session *s, const struct stack_info *stack)
{
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(s->conn, WAIT_MOVE_TIMEOUT_MS) * KITH_MS;
    struct bytes running;

    kith_progress("stopping the services");
    if (docker_session_set_hold(s, STACK_HOLD_EXPORTING) != KITH_DONE)
        return KITH_FAILED;
    for (;; usleep(POLL_US), arena_reset(s->conn->mem)) {
        if (find_running(s, stack, &running) != KITH_DONE)
            return KITH_FAILED;
        if (!running.len)
            return KITH_DONE;
        if (clock_now_us() >= until_us)
            return kith_failed(BYTES_FMT " has not stopped in time", BYTES_ARG(running));
    }
}

static int check_same_release(struct docker_session *s, const struct stack_info *before)
{
    struct stack_info now;

    if (docker_session_get_stack(s, &now) != KITH_DONE)
        return KITH_FAILED;
    return ulid_equal(&now.release_id, &before->release_id)
               ? KITH_DONE
               : kith_failed("%s was deployed again during the export", s->stack);
}

static int move_stack(struct exported_project *p, const struct stack_info *stack,
                      const char *const *compose)
{
    struct docker_session *s = p->session;

    if (create_project(p) != KITH_DONE)
        return KITH_FAILED;
    kith_progress("copying the data while Kith serves");
    if (copy_all(p, /* live= */ true) || run_compose(s, compose, "create", /* flag= */ NULL) ||
        copy_all(p, /* live= */ true) || stop_stack(s, stack) || check_same_release(s, stack))
        return KITH_FAILED;
    kith_progress("copying the last changes");
    if (copy_all(p, /* live= */ false) || docker_session_set_hold(s, STACK_HOLD_EXPORTED))
        return KITH_FAILED;
    json_object_set_new(s->journal, "committed", json_true());
    return docker_session_write_journal(s) ? KITH_FAILED : complete_export(s, compose);
}

static int export_stack(struct docker_session *s, const struct docker_export_request *r,
                        const struct stack_info *stack)
{
    struct docker_survey survey;
    struct exported_project p = {.session = s, .survey = &survey, .force = r->force};
    char here[PATH_MAX];
    struct stat st;

    p.directory = scalars_join_path(
        s->engine.mem, getcwd(here, sizeof(here)) ? here : "/",
        r->directory ? r->directory : arena_printf(s->engine.mem, "%s-docker", s->stack));
    if (lstat(p.directory, &st) == 0)
        return kith_failed("%s exists: name a new directory", p.directory);
    if (survey_engine(s, &survey) || check_engine(s, &survey))
        return KITH_FAILED;
    const char *const *compose = find_compose(&s->engine);
    int status = !compose || exported_project_plan(&p, stack) || check_space(&p)
                     ? KITH_FAILED
                     : move_stack(&p, stack, compose);

    exported_project_deinit(&p);
    return status;
}

/* ---- the command ---- */

static int conclude_attempt(struct docker_session *s, int status)
{
    enum stack_hold hold;

    if (status == KITH_DONE || !get_directory(s))
        return status;
    if (may_lack_services(s))
        (void)kith_failed(
            "Docker runs %s, but the cluster has not confirmed the removal of its services: repeat the command",
            s->stack);
    else if (is_committed(s))
        (void)kith_failed(
            "the data are in Docker, and the stack stays stopped. Repeat the command, or return with "
            "`kith export cancel %s --force`",
            s->stack);
    else if (read_hold(s, &hold) || undo_export(s, hold))
        (void)kith_failed("the return to Kith is incomplete: run `kith export cancel %s`",
                          s->stack);
    else
        (void)kith_failed("%s stays in Kith", s->stack);
    return status;
}

static int resume_or_export(struct docker_session *s, const struct docker_export_request *r)
{
    struct stack_info stack;
    enum stack_hold hold;
    int status;

    if (read_hold(s, &hold) || docker_session_get_stack(s, &stack))
        return KITH_FAILED;
    if (is_committed(s) && hold)
        return conclude_attempt(s, complete_export(s, find_compose(&s->engine)));
    if (is_committed(s) && !stack.services_n) {
        kith_progress("%s is exported already, to %s", s->stack, get_directory(s));
        return KITH_DONE;
    }
    if (hold && may_have_started(s, hold))
        return abandon_docker(s, /* force= */ false);
    if (is_committed(s) ? docker_session_delete_journal(s) : undo_export(s, hold))
        return KITH_FAILED;
    if (!stack.services_n)
        return kith_failed_with(
            "not_found", "there is no deployed stack %s: `kith stacks` lists them", s->stack);
    return docker_session_fork(s, &status) ? export_stack(s, r, &stack)
                                           : conclude_attempt(s, status);
}

int docker_export_run(struct connection *conn, const struct docker_export_request *request)
{
    struct arena mem = {0};
    struct docker_session s;
    int status = docker_session_open(&s, conn, request->stack, "export", /* lock= */ true, &mem);

    if (status == KITH_DONE)
        status =
            request->cancel ? cancel_export(&s, request->force) : resume_or_export(&s, request);
    docker_session_close(&s);
    arena_deinit(&mem);
    return status;
}
