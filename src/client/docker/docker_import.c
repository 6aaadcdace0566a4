#include "client/docker/docker_import.h"

#include "client/admin/volume_changes.h"
#include "client/connection/wait.h"
#include "client/deploy/local_project.h"
#include "client/diagnose/tcp_probe.h"
#include "client/docker/data_copy.h"
#include "client/docker/docker_mounts.h"
#include "client/docker/docker_rehearsal.h"
#include "client/docker/docker_return.h"
#include "client/docker/listeners.h"
#include "core/control/catalog/service_data.h"
#include "core/wire/gen/source.h"
#include "lib/base/name_syntax.h"
#include "lib/base/volume_names.h"
#include "lib/os/disk_usage.h"
#include "lib/os/spawn.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_US      20000
#define COPY_TRIES   3
#define POOL_WAIT_US (60 * KITH_SEC)
#define COPY_WAIT_MS 120000

static bool is_rehearsal(const struct docker_import *i)
{
    return i->project->intent == DOCKER_REHEARSAL;
}

/* ---- beginning and end ---- */

/* The container that was created last has the newest list of files. */
static const struct docker_container *find_newest(const struct docker_project *p)
{
    const struct docker_container *newest = NULL;

    DOCKER_MEMBERS_FOREACH (c, p) {
        if (!newest || c->created_ms > newest->created_ms)
            newest = c;
    }
    return newest;
}

static int fail_no_project(const struct docker_project *p)
{
    struct docker_texts known = {
        .items = arena_array(p->engine.mem, p->survey.count + 1, sizeof(char *))};
    const char *names = "";

    DOCKER_CONTAINERS_FOREACH (c, &p->survey) {
        if (!*c->project || docker_texts_have(known, c->project))
            continue;
        names = arena_printf(p->engine.mem, "%s%s%s", names, known.count ? ", " : ". It has ",
                             c->project);
        known.items[known.count++] = c->project;
    }
    return kith_failed_with("not_found", "Docker on this host has no container of the project %s%s",
                            p->name, names);
}

static int survey_engine(struct docker_import *i)
{
    struct docker_project *p = i->project;
    char rsync[PATH_MAX];

    p->is_surveyed = docker_survey_read(&p->survey, &p->engine);
    if (!p->is_surveyed)
        return docker_session_fail_no_engine(&i->session, p->engine.why);
    if (!p->survey.is_local)
        return kith_failed("`docker` uses the engine of another machine: run this command there");
    if (!spawn_find_program(rsync, sizeof(rsync), "rsync"))
        return kith_failed("the data are copied with rsync: install it");
    return find_newest(p) ? KITH_DONE : fail_no_project(p);
}

static bool runs_in_docker(const struct docker_project *p)
{
    DOCKER_MEMBERS_FOREACH (c, p) {
        if (c->is_running)
            return true;
    }
    return false;
}

static int recover_attempt(struct docker_import *i, enum docker_return_result *ret)
{
    enum stack_hold hold;

    *ret = DOCKER_NOT_BEGUN;
    if (docker_session_get_hold(&i->session, &hold) != KITH_DONE)
        return KITH_FAILED;
    if (hold && i->project->dry_run)
        return kith_failed("an earlier move of %s has not finished: repeat it, or cancel it",
                           i->session.stack);
    if ((hold == STACK_HOLD_IMPORTING || hold == STACK_HOLD_VERIFYING) &&
        !json_object_get(i->session.journal, "committed"))
        kith_progress("an earlier import has not finished: returning to Docker first");
    return i->project->dry_run ? KITH_DONE : docker_return_run(&i->session, ret);
}

/* *ret_is_done: an earlier command has committed, and was perhaps killed before it could say so. */
static int check_stack(struct docker_import *i, bool *ret_is_done)
{
    struct docker_session *s = &i->session;
    enum docker_return_result earlier;
    struct stack_info stack;

    if (recover_attempt(i, &earlier) || docker_session_get_stack(s, &stack) || survey_engine(i))
        return KITH_FAILED;
    *ret_is_done = stack.services_n && earlier == DOCKER_COMMITTED && !runs_in_docker(i->project);
    if (*ret_is_done)
        kith_progress("%s is imported already: see `kith ps %s`", i->project->name, s->stack);
    else if (stack.services_n)
        return kith_failed(
            "the stack %s is deployed already: remove it with `kith down %s`, or choose "
            "another name with -p",
            s->stack, s->stack);
    return KITH_DONE;
}

static int conclude_attempt(struct docker_import *i, int status)
{
    struct docker_session *s = &i->session;
    enum docker_return_result result;

    if (status == KITH_DONE && !is_rehearsal(i))
        return status;
    if (docker_return_run(s, &result) != KITH_DONE)
        return kith_failed(
            "the return to Docker is incomplete: repeat the command, or run `kith import cancel %s`",
            s->stack);
    if (status == KITH_DONE)
        kith_progress("the rehearsal of %s has passed, and its copy is removed", i->project->name);
    else if (result == DOCKER_RETURNED)
        (void)kith_failed("%s stays in Docker, and its volumes are unchanged", i->project->name);
    else if (result == DOCKER_COMMITTED)
        (void)kith_failed(
            "the import has committed, so %s stays in Kith: see `kith ps %s`, or go back with "
            "`kith export docker %s`",
            i->project->name, s->stack, s->stack);
    return status;
}

bool docker_import_begin(struct docker_import *ret, struct docker_project *p, const char *stack,
                         int *ret_status)
{
    bool is_done = false;

    *ret = (struct docker_import){.project = p, .began_ms = clock_wall_us() / KITH_MS};
    stack = arena_printf(p->engine.mem, "%s%s", stack ? stack : p->name,
                         is_rehearsal(ret) ? DOCKER_REHEARSAL_SUFFIX : "");
    *ret_status =
        docker_session_open(&ret->session, p->conn, stack, "import", !p->dry_run, p->engine.mem);
    if (*ret_status == KITH_DONE)
        *ret_status = check_stack(ret, &is_done);
    if (*ret_status != KITH_DONE || is_done)
        return false;
    if (p->dry_run)
        return true;
    *ret_status = docker_session_delete_journal(&ret->session);
    if (*ret_status != KITH_DONE)
        return false;
    if (docker_session_fork(&ret->session, ret_status))
        return true;
    *ret_status = conclude_attempt(ret, *ret_status);
    return false;
}

static int cancel_stack(struct connection *conn, const char *stack, enum docker_return_result *ret,
                        struct arena *mem)
{
    struct docker_session s;
    int status = docker_session_open(&s, conn, stack, "import", /* lock= */ true, mem);

    if (status == KITH_DONE)
        status = docker_return_run(&s, ret);
    docker_session_close(&s);
    return status;
}

int docker_import_cancel(struct connection *conn, const char *stack)
{
    struct arena mem = {0};
    const char *scratch = arena_printf(&mem, "%s" DOCKER_REHEARSAL_SUFFIX, stack);
    enum docker_return_result result, rehearsal = DOCKER_NOT_BEGUN;
    int status = cancel_stack(conn, stack, &result, &mem);

    if (status == KITH_DONE && stack_name_is_valid(bytes_str(scratch)))
        status = cancel_stack(conn, scratch, &rehearsal, &mem);
    arena_deinit(&mem);
    if (status != KITH_DONE)
        return status;
    if (result == DOCKER_COMMITTED && rehearsal != DOCKER_RETURNED)
        return kith_failed(
            "the import of %s has committed: `kith export docker %s` returns to Docker", stack,
            stack);
    kith_progress(result == DOCKER_RETURNED || rehearsal == DOCKER_RETURNED
                      ? "the import of %s is cancelled"
                      : "no import of %s is in progress",
                  stack);
    return KITH_DONE;
}

/* ---- the project's files ---- */

static bool has_changed_since(const char *path, int64_t since_ms)
{
    struct stat st;

    return stat(path, &st) != 0 ||
           st.st_ctim.tv_sec * INT64_C(1000) + st.st_ctim.tv_nsec / 1000000 >= since_ms;
}

/* A shipped file has the contents of the time of the deploy, which is before the switch. So a file that may have been
 * written to by a container becomes a volume, as a database does. */
static bool describe_file(void *arg, const char *path, struct compose_file_info *ret)
{
    const struct docker_project *p = arg;

    if (!local_project_files.describe(NULL, path, ret))
        return false;
    DOCKER_MEMBERS_FOREACH (c, p) {
        for (const struct docker_mount *m = c->mounts; m < c->mounts + c->mounts_n; m++)
            ret->is_database |= m->is_writable && strcmp(m->source, path) == 0 &&
                                has_changed_since(path, c->created_ms);
    }
    return true;
}

void docker_import_set_options(const struct docker_import *i, struct compose_options *options)
{
    const struct docker_container *c = find_newest(i->project);

    options->name = i->session.stack;
    options->files.describe = describe_file;
    options->files.arg = i->project;
    if (options->paths.count)
        return;
    if (*c->directory == '/')
        options->working_directory = c->directory;
    options->paths = (struct compose_list){c->files.items, c->files.count};
    if (!options->env_files.count)
        options->env_files = (struct compose_list){c->env_files.items, c->env_files.count};
}

/* ---- checking and preparing ---- */

static void note_unheld_clients(struct docker_import *i, const struct service_spec *spec)
{
    if (spec->network.mode == NETWORK_MODE_HOST) {
        kith_progress(
            "warning: " BYTES_FMT " uses the host's network, where clients cannot be held. So the "
            "import commits before the services start, and a failure does not return to Docker",
            BYTES_ARG(spec->stack.service));
        i->commits_early = true;
    }
    SERVICE_DATA_FOREACH (item, spec, DATA_SET(HOST_PATH))
        kith_progress("note: " BYTES_FMT ": " BYTES_FMT
                      " is used in place, so it has no copies and no backups, "
                      "and a return to Docker does not undo writes to it",
                      BYTES_ARG(spec->stack.service), BYTES_ARG(item.source));
}

int docker_import_check(struct docker_import *i, const struct translated *services)
{
    struct docker_project *p = i->project;
    struct disk_space disk = disk_measure(arena_printf(p->engine.mem, "%s/data", i->session.data));
    uint64_t bytes = p->image_bytes;

    if (disk.error)
        disk = disk_measure(i->session.data);
    for (const struct docker_data *d = p->data; d; d = d->next) {
        if (access(d->path, R_OK) != 0)
            return kith_failed("cannot read %s, so nothing was changed", d->path);
        bytes += d->bytes;
    }
    for (uint32_t k = 0; k < services->count; k++)
        note_unheld_clients(i, &services->specs[k]);
    if (!disk_has_space(disk, bytes))
        failed_checks_add(
            &p->refusals,
            "the data and images need %s, and %s has %s beyond its reserve: free some space",
            docker_mounts_print_size(bytes, p->engine.mem), i->session.data,
            docker_mounts_print_size(disk.usable, p->engine.mem));
    return docker_project_conclude(p);
}

static int begin_journal(struct docker_import *i, const struct translated *services)
{
    struct docker_project *p = i->project;
    json_t *volumes = json_array();
    int status;
    const struct variable_list *stored = connection_request(
        p->conn, WIRE_GET_VARIABLES, &(struct get_variables){bytes_str(i->session.stack)},
        WIRE_VARIABLE_LIST, &status);

    json_object_set_new(i->session.journal, "project", json_string(p->name));
    json_object_set_new(i->session.journal, "volumes", volumes);
    if (!stored)
        return status;
    for (const struct docker_data *d = p->data; d; d = d->next)
        json_array_append_new(volumes, json_stringn((const char *)d->volume.data, d->volume.len));
    for (uint32_t k = 0; k < services->count; k++) {
        SERVICE_DATA_FOREACH (item, &services->specs[k], DATA_VOLUMES) {
            if (!docker_project_fills(p, item.mount) && !docker_project_find_volume(p, item.source))
                json_array_append_new(
                    volumes, json_stringn((const char *)item.source.data, item.source.len));
        }
    }
    json_object_set_new(i->session.journal, "is_new",
                        json_boolean(!p->stack.name.len && !stored->variables_n));
    return docker_session_write_journal(&i->session);
}

int docker_import_prepare(struct docker_import *i, const struct translated *services)
{
    struct docker_session *s = &i->session;

    if (begin_journal(i, services) || docker_session_set_hold(s, STACK_HOLD_IMPORTING))
        return KITH_FAILED;
    for (const struct docker_data *d = i->project->data; d; d = d->next) {
        struct change_volume request = {
            .name = d->volume,
            .stack = bytes_str(d->is_external ? "" : s->stack),
            .host = bytes_str(arena_printf(s->engine.mem, "%s", ulid_text(&s->node).s))};

        if ((d->replaces && volume_remove(s->conn, d->volume)) || volume_create(s->conn, request))
            return KITH_FAILED;
    }
    return KITH_DONE;
}

/* ---- copying ---- */

static bool wants_pool(const struct translated *services, struct bytes volume)
{
    for (uint32_t k = 0; k < services->count; k++) {
        SERVICE_DATA_FOREACH (item, &services->specs[k], DATA_WRITABLE_VOLUMES) {
            if (services->specs[k].copies && bytes_equal(item.source, volume))
                return true;
        }
    }
    return false;
}

/* It is cheap to convert a volume while it is empty. If that fails, its services start without the pool. */
static int await_pool(struct docker_session *s, struct bytes name)
{
    kith_time until_us = clock_now_us() + POOL_WAIT_US;
    const struct volume_info *v;
    int status;

    while ((v = volume_find(s->conn, name, &status)) && ulid_is_zero(&v->set) && !v->note.len &&
           clock_now_us() < until_us)
        connection_pause();
    return status;
}

/* A volume that has entered the pool during a pass may lack a part of it. */
static int copy_data(struct docker_session *s, const struct docker_data *d, struct data_copy *copy,
                     bool live)
{
    const char *before, *after;

    for (int tries = 0; tries < COPY_TRIES; tries++) {
        if (docker_session_locate_volume(s, d->volume, &before))
            return KITH_FAILED;
        const char *to =
            d->is_file ? arena_printf(s->engine.mem, "%s/" BLOB_SINGLE_FILE, before) : before;

        if (data_copy_run(copy, d->path, to, live, s->engine.mem) ||
            docker_session_locate_volume(s, d->volume, &after))
            return KITH_FAILED;
        if (strcmp(before, after) == 0)
            return KITH_DONE;
    }
    return kith_failed("the volume " BYTES_FMT " keeps moving: see `kith volumes`",
                       BYTES_ARG(d->volume));
}

static int copy_all(struct docker_import *i, struct data_copy *copies, bool live)
{
    for (const struct docker_data *d = i->project->data; d; d = d->next) {
        if (copy_data(&i->session, d, copies++, live) != KITH_DONE)
            return KITH_FAILED;
    }
    return KITH_DONE;
}

static int copy_live(struct docker_import *i, const struct translated *services,
                     struct data_copy **ret)
{
    struct arena *mem = i->session.engine.mem;
    uint64_t bytes = 0;
    size_t count = 0;

    for (const struct docker_data *d = i->project->data; d; d = d->next, count++) {
        if (wants_pool(services, d->volume) && await_pool(&i->session, d->volume) != KITH_DONE)
            return KITH_FAILED;
        bytes += d->bytes;
    }
    *ret = arena_array(mem, count + 1, sizeof(**ret));
    kith_progress("copying %s while Docker serves", docker_mounts_print_size(bytes, mem));
    for (int pass = 0; pass < DATA_COPY_LIVE_PASSES; pass++) {
        if (copy_all(i, *ret, /* live= */ true) != KITH_DONE)
            return KITH_FAILED;
    }
    return KITH_DONE;
}

/* ---- the switch ---- */

/* The copy takes long, and an updater may have replaced a container meanwhile. */
static int survey_again(struct docker_project *p, bool must_be_stopped)
{
    struct docker_survey before = p->survey;

    if (!docker_survey_read(&p->survey, &p->engine))
        return kith_failed("Docker does not respond: %s", p->engine.why);
    DOCKER_MEMBERS_FOREACH (c, p) {
        if (!docker_survey_find(&before, c->id) || (must_be_stopped && c->is_running))
            return kith_failed("something has started Docker's container %s during the import",
                               c->name);
    }
    return KITH_DONE;
}

static struct docker_ports select_ports(const struct docker_container *c,
                                        bool (*has)(int, uint16_t), struct arena *mem)
{
    struct docker_ports found = {.items =
                                     arena_array(mem, c->exposed.count + 1, sizeof(*found.items))};

    for (uint32_t k = 0; c->pid && k < c->exposed.count; k++) {
        if (has(c->pid, c->exposed.items[k]))
            found.items[found.count++] = c->exposed.items[k];
    }
    return found;
}

static void record_listeners(struct docker_import *i)
{
    const struct docker_project *p = i->project;

    i->switched = p->survey;
    i->listening = arena_array(p->engine.mem, p->survey.count + 1, sizeof(*i->listening));
    i->open = arena_array(p->engine.mem, p->survey.count + 1, sizeof(*i->open));
    DOCKER_MEMBERS_FOREACH (c, p) {
        i->listening[c - p->survey.containers] = select_ports(c, listeners_have, p->engine.mem);
        i->open[c - p->survey.containers] = select_ports(c, listeners_are_open, p->engine.mem);
    }
}

static int run_on_containers(struct docker_session *s, const char *const *argv,
                             const char *const *ids)
{
    return !*ids || docker_engine_run(&s->engine, 0, argv, ids)
               ? KITH_DONE
               : kith_failed("`docker %s` has failed: %s", argv[1], s->engine.why);
}

static bool is_needed(const struct docker_project *p, const struct docker_container *c,
                      const bool *is_stopped)
{
    const struct tree *models = tree_get(p->project->model, "services");

    DOCKER_MEMBERS_FOREACH (other, p) {
        if (other->is_running && !is_stopped[other - p->survey.containers] &&
            tree_get(tree_get(tree_get(models, other->service), "depends_on"), c->service))
            return true;
    }
    return false;
}

/* As Compose does it, because an application may still write to its database while it stops. */
static int stop_in_order(struct docker_import *i)
{
    const struct docker_project *p = i->project;
    bool *is_stopped = arena_array(p->engine.mem, p->survey.count + 1, sizeof(bool));

    for (;;) {
        struct docker_texts wave = {
            .items = arena_array(p->engine.mem, p->survey.count + 1, sizeof(char *))};

        DOCKER_MEMBERS_FOREACH (c, p) {
            if (c->is_running && !is_stopped[c - p->survey.containers] &&
                !is_needed(p, c, is_stopped))
                wave.items[wave.count++] = c->id;
        }
        if (!wave.count)
            return KITH_DONE;
        if (run_on_containers(&i->session, DOCKER_COMMAND("stop"), wave.items) != KITH_DONE)
            return KITH_FAILED;
        DOCKER_MEMBERS_FOREACH (c, p) {
            is_stopped[c - p->survey.containers] |= docker_texts_have(wave, c->id);
        }
    }
}

/* The restart policies go first, so that a reboot cannot start a second writer. */
static int stop_containers(struct docker_import *i)
{
    struct docker_project *p = i->project;
    struct docker_session *s = &i->session;
    const char **restarting = arena_array(p->engine.mem, p->survey.count + 1, sizeof(char *)),
               **next = restarting;
    json_t *stopped = json_array(), *policies = json_object();

    DOCKER_MEMBERS_FOREACH (c, p) {
        if (c->is_running)
            json_array_append_new(stopped, json_string(c->id));
        if (strcmp(c->restart, "no") == 0)
            continue;
        json_object_set_new(policies, c->id, json_string(c->restart));
        *next++ = c->id;
    }
    json_object_set_new(s->journal, "stopped", stopped);
    json_object_set_new(s->journal, "policies", policies);
    if (docker_session_write_journal(s) ||
        run_on_containers(s, DOCKER_COMMAND("update", "--restart=no"), restarting))
        return KITH_FAILED;
    kith_progress("stopping Docker's containers");
    i->stopped_us = clock_now_us();
    return stop_in_order(i);
}

static int pause_containers(struct docker_import *i)
{
    struct docker_session *s = &i->session;
    json_t *paused = json_array();

    DOCKER_MEMBERS_FOREACH (c, i->project) {
        if (c->pid && !c->is_paused && c->mounts_n)
            json_array_append_new(paused, json_string(c->id));
    }
    json_object_set_new(s->journal, "paused", paused);
    kith_progress("pausing Docker's containers, so that the copy is of one instant");
    return docker_session_write_journal(s)
               ? KITH_FAILED
               : run_on_containers(s, DOCKER_COMMAND("pause"), docker_session_list(s, "paused"));
}

static int unpause_containers(struct docker_session *s)
{
    if (run_on_containers(s, DOCKER_COMMAND("unpause"), docker_session_list(s, "paused")) !=
        KITH_DONE)
        return KITH_FAILED;
    json_object_del(s->journal, "paused");
    return KITH_DONE;
}

static int check_shipped_files(const struct docker_import *i)
{
    struct docker_texts files = i->project->shipped_files;

    for (uint32_t k = 0; k < files.count; k++) {
        if (has_changed_since(files.items[k], i->began_ms))
            return kith_failed(
                "%s has changed since it was uploaded: repeat the command, which then makes it a volume",
                files.items[k]);
    }
    return KITH_DONE;
}

static int admit_clients(struct docker_session *s)
{
    json_object_set_new(s->journal, "committed", json_true());
    return docker_session_write_journal(s) ? KITH_FAILED
                                           : docker_session_set_hold(s, STACK_HOLD_NONE);
}

int docker_import_switch(struct docker_import *i, const struct translated *services)
{
    struct docker_session *s = &i->session;
    struct data_copy *copies;

    if (copy_live(i, services, &copies) || survey_again(i->project, /* must_be_stopped= */ false))
        return KITH_FAILED;
    record_listeners(i);
    if (is_rehearsal(i) ? pause_containers(i) : stop_containers(i))
        return KITH_FAILED;
    kith_progress("copying the last changes");
    if (copy_all(i, copies, /* live= */ false))
        return KITH_FAILED;
    if (is_rehearsal(i)
            ? unpause_containers(s)
            : check_shipped_files(i) || survey_again(i->project, /* must_be_stopped= */ true))
        return KITH_FAILED;
    json_object_set_new(s->journal, "verifying", json_true());
    if (docker_session_write_journal(s))
        return KITH_FAILED;
    kith_progress("starting the services%s", i->commits_early ? "" : " without clients");
    return i->commits_early ? admit_clients(s) : docker_session_set_hold(s, STACK_HOLD_VERIFYING);
}

/* ---- the commit ---- */

/* Stores a port that Docker's container listened on and an instance does not, or 0. The sockets of another host are
 * not visible, so its instances get a connection to the ports in `open`. */
static int find_silent_port(struct docker_session *s, const struct service_spec *spec,
                            struct docker_ports wanted, struct docker_ports open, uint16_t *ret)
{
    int status;
    const struct instances *all =
        connection_request(s->conn, WIRE_GET_INSTANCES,
                           &(struct get_instances){.service = spec->name}, WIRE_INSTANCES, &status);

    *ret = all && !all->instances_n ? wanted.items[0] : 0;
    for (uint32_t n = 0; all && n < all->instances_n; n++) {
        const struct instance_info *instance = &all->instances[n];
        bool is_local = ulid_equal(&instance->node, &s->node);

        for (uint32_t k = 0; is_local && k < wanted.count; k++) {
            if (!instance->pid || !listeners_have((int)instance->pid, wanted.items[k]))
                *ret = wanted.items[k];
        }
        for (uint32_t k = 0;
             !is_local && spec->network.mode == NETWORK_MODE_PRIVATE && k < open.count; k++) {
            if (!tcp_probe_accepts(bytes_str(arena_printf(
                    s->conn->mem, BYTES_FMT ":%u", BYTES_ARG(instance->addr), open.items[k]))))
                *ret = open.items[k];
        }
    }
    return status;
}

/* A service without a health check counts as healthy long before a database has found that it cannot open its data. */
static int await_listeners(struct docker_import *i, const struct service_spec *spec,
                           kith_time until_us)
{
    DOCKER_CONTAINERS_FOREACH (c, &i->switched) {
        struct docker_ports wanted = i->listening[c - i->switched.containers];
        uint16_t silent;

        if (!wanted.count || !spec->count || !bytes_equal_str(spec->stack.service, c->service))
            continue;
        for (;; usleep(POLL_US), arena_reset(i->session.conn->mem)) {
            if (find_silent_port(&i->session, spec, wanted, i->open[c - i->switched.containers],
                                 &silent) != KITH_DONE)
                return KITH_FAILED;
            if (!silent)
                break;
            if (clock_now_us() >= until_us)
                return kith_failed(
                    "%s does not listen on port %u, as it did in Docker: see `kith logs " BYTES_FMT
                    "`, or raise --timeout",
                    c->service, silent, BYTES_ARG(spec->name));
        }
    }
    return KITH_DONE;
}

static bool is_being_copied(const struct volume_info *v)
{
    for (uint32_t k = 0; v->problem.len && k < v->copies_n; k++) {
        if (v->copies[k].up && !v->copies[k].error.len)
            return true;
    }
    return false;
}

/* The import has committed, so a missing copy is only a warning. */
static void await_protection(struct docker_import *i)
{
    struct connection *conn = i->session.conn;
    kith_time until_us = clock_now_us() + connection_timeout_ms(conn, COPY_WAIT_MS) * KITH_MS;
    bool has_waited = false;

    for (const struct docker_data *d = i->project->data; d; d = d->next) {
        const struct volume_info *v;
        int status;

        while ((v = volume_find(conn, d->volume, &status)) && is_being_copied(v) &&
               clock_now_us() < until_us) {
            if (!has_waited)
                kith_progress("waiting until a standby has the imported data");
            has_waited = true;
            connection_pause();
            arena_reset(conn->mem);
        }
        if (v && v->copies_wanted && v->problem.len)
            kith_progress("warning: the volume " BYTES_FMT " is not protected yet: " BYTES_FMT,
                          BYTES_ARG(v->name), BYTES_ARG(v->problem));
    }
}

/* Writing the hold again needs a majority. Returning to Docker does not. */
int docker_import_check_majority(void *import)
{
    struct docker_import *i = import;

    return i->commits_early || is_rehearsal(i)
               ? KITH_DONE
               : docker_session_set_hold(&i->session, STACK_HOLD_VERIFYING);
}

int docker_import_commit(struct docker_import *i, const struct translated *services)
{
    struct docker_session *s = &i->session;
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(s->conn, DOCKER_LISTEN_TIMEOUT_MS) * KITH_MS;

    for (uint32_t k = 0; k < services->count; k++) {
        if (await_listeners(i, &services->specs[k], until_us) != KITH_DONE)
            return KITH_FAILED;
    }
    if (is_rehearsal(i))
        return KITH_DONE;
    if (docker_import_check_majority(i) || admit_clients(s))
        return KITH_FAILED;
    kith_progress("%s now runs in Kith, after %.1f s without clients", i->project->name,
                  (double)(clock_now_us() - i->stopped_us) / KITH_SEC);
    await_protection(i);
    kith_progress(
        "note: Docker's containers and volumes remain, with the data of before the switch. Do not start them: "
        "`kith export docker %s` returns with the present data",
        s->stack);
    return KITH_DONE;
}
