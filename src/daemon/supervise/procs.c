#include "daemon/supervise/procs.h"

#include "core/wire/mount_traits.h"
#include "daemon/actor_message.h"
#include "daemon/logs/log_retention.h"
#include "daemon/pollset.h"
#include "daemon/supervise/discards.h"
#include "daemon/supervise/execs.h"
#include "daemon/supervise/launcher.h"
#include "daemon/supervise/shell_adopt.h"
#include "daemon/supervise/sizes.h"
#include "daemon/zoneinfo.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/log.h"
#include "lib/os/procfs.h"
#include "lib/os/tcp.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/container.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/runsecrets.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/writable_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define EXIT_UNKNOWN INT64_MIN

struct instance {
    struct ulid id;
    char *dir;
    int report_fd; /* -1 once kith-run has reported the result of the start */
    /* The report of a failed start. Held back until kith-run has cleaned up and exited, so that a retry is possible. */
    struct report *failure_report;
    struct lineage_found data; /* the persistent data at the start; zero if stateless */
    struct process runner;     /* its kith-run */
    kith_time kill_at_us;      /* KITH_NEVER, or when kith-run itself is killed */
    struct pollset_item exit_item, report_item; /* for the pidfd, if any, and for report_fd */
    TREE_ENTRY(instance) by_id;
};

static inline int compare_instance(const struct instance *a, const struct instance *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(instance_tree, instance);
TREE_FUNCTIONS(instance_tree, instance, by_id, compare_instance)

enum { MEASURE_SCOPES = MEASURE_SCOPE_VOLUME + 1 };

struct procs {
    zsock_t *pipe;
    struct pollset set;
    struct pollset_item jobs;
    char *data, *run_dir, *kith_run, *default_user;
    uint64_t open_files, image_bytes;
    struct instance_tree instances;
    struct execs *execs; /* NULL until first used */
    /* Created on demand. Each scope has a queue, so that a layer never waits for a large volume. */
    struct sizes *sizes[MEASURE_SCOPES];
    struct discards discards;
    kith_time next_sweep_us; /* when log retention next runs for exited instances */
};

/* ---- setup and the table of instances ---- */

struct procs *procs_new(const struct procs_config *c)
{
    char run[RUNDIR_PATH_MAX];
    struct procs *p = mem_alloc(sizeof *p);
    p->data = mem_str(c->data);
    p->kith_run = mem_str(c->kith_run);
    p->default_user = mem_str(c->default_user != NULL ? c->default_user : "");
    p->open_files = c->open_files;
    p->image_bytes = c->image_bytes;
    p->run_dir = mem_str(rundir_path(run, c->data, "run", NULL) ? run : c->data);
    p->next_sweep_us = clock_now_us() + PROCS_SWEEP_US;
    pollset_init(&p->set);
    return p;
}

static void close_report_fd(struct instance *i)
{
    pollset_remove(&i->report_item);
    if (i->report_fd >= 0)
        close(i->report_fd);
    i->report_fd = -1;
}

static void remove_instance(struct procs *p, struct instance *i)
{
    TREE_REMOVE(instance_tree, &p->instances, i);
    close_report_fd(i);
    pollset_remove(&i->exit_item);
    process_close(&i->runner);
    if (i->failure_report != NULL)
        report_free(i->failure_report);
    mem_free(i->dir);
    mem_free(i);
}

void procs_free(struct procs *p)
{
    if (p == NULL)
        return;
    struct instance *i, *next;
    TREE_FOREACH_SAFE(i, instance_tree, &p->instances, next)
    remove_instance(p, i);
    execs_free(p->execs);
    for (int scope = 0; scope < MEASURE_SCOPES; scope++)
        sizes_free(p->sizes[scope]);
    discards_deinit(&p->discards);
    pollset_remove(&p->jobs);
    pollset_deinit(&p->set);
    mem_free(p->data);
    mem_free(p->run_dir);
    mem_free(p->kith_run);
    mem_free(p->default_user);
    mem_free(p);
}

/* Returns NULL if the instance is not running. */
static struct instance *find_running(struct procs *p, const struct ulid *id)
{
    struct instance key = {.id = *id};
    return TREE_FIND(instance_tree, &p->instances, &key);
}

/* Adds an instance, and watches for its exit and its reports. `report_fd` is -1 for an adopted instance. */
static void watch_instance(struct procs *p, const struct ulid *id, const char *dir,
                           const struct process *runner, int report_fd)
{
    struct instance *i = mem_alloc(sizeof *i);
    *i = (struct instance){
        .id = *id, .dir = mem_str(dir), .runner = *runner, .report_fd = report_fd};
    i->kill_at_us = KITH_NEVER;
    TREE_INSERT(instance_tree, &p->instances, i);
    if (runner->pidfd >= 0)
        pollset_add_fd(&p->set, &i->exit_item, runner->pidfd, /* on_ready= */ NULL,
                       /* arg= */ NULL);
    if (report_fd >= 0)
        pollset_add_fd(&p->set, &i->report_item, report_fd, /* on_ready= */ NULL, /* arg= */ NULL);
}

static bool instance_dir(const struct procs *p, const struct ulid *id, char out[RUNDIR_PATH_MAX])
{
    return rundir_path(out, p->run_dir, ulid_text(id).s, NULL);
}

/* ---- reports ---- */

static struct report *new_started_report(const struct ulid *id, const struct lineage_found *data,
                                         const struct event_started *started)
{
    struct report *r = report_new(EVENT_STARTED);
    r->event.started = *started;
    r->event.started.instance = *id;
    r->event.started.lineage = data->data;
    r->event.started.retained_lineage = data->retained;
    r->event.started.data_fault = data->fault;
    r->event.started.why = arena_bytes(&r->mem, started->why);
    return r;
}

static void send_started(struct procs *p, const struct ulid *id, const struct lineage_found *data,
                         const struct event_started *started)
{
    actor_msg_send(p->pipe, new_started_report(id, data, started));
}

static void send_exited(struct procs *p, const struct ulid *id, const struct run_exit *e)
{
    struct report *r = report_new(EVENT_EXITED);
    if (p->execs != NULL)
        execs_on_instance_exit(p->execs, id);
    r->event.exited = (struct event_exited){.instance = *id,
                                            .exit_status = e->status,
                                            .oom_killed = e->oom_killed,
                                            .host_oom = e->host_oom,
                                            .disk_full = !disk_has_space(disk_measure(p->data), 0),
                                            .lease_expired = e->lease_expired};
    actor_msg_send(p->pipe, r);
}

/* ---- the directory of an instance ---- */

/* Rewrites a running instance's files, and notifies kith-run only if their content has changed. */
static void update_files(struct procs *p, const struct effect_files *e)
{
    struct instance *i = find_running(p, &e->instance);
    struct arena mem = {0};
    struct run_intent intent;
    bool changed = false;
    const char *why = NULL;
    if (i != NULL && rundir_read_intent(i->dir, &intent, &mem)) {
        struct procenv_directories directories = procenv_directories(&mem, p->data, &intent);
        why = runfiles_put(i->dir, e->files, e->files_n, &directories, &changed, &mem);
    }
    if (why != NULL)
        log_line(LOG_WARN_, "instance %s keeps its previous files: %s", ulid_text(&e->instance).s,
                 why);
    else if (changed)
        process_signal(&i->runner, SIGRTMIN, RUNFILES_CHANGED);
    arena_deinit(&mem);
}

/* Writes the file `source`, unless it is up to date. Returns true if the content differed. */
static bool write_log_source(const char *dir, const struct run_source *source)
{
    struct arena mem = {0};
    struct buf out = {0};
    run_source_encode(&out, source);
    bool changed =
        source->service.len > 0 && !bytes_equal(rundir_read(dir, "source", &mem), buf_bytes(&out));
    if (changed && rundir_write(dir, "source", buf_bytes(&out), /* sync= */ false) != 0)
        log_line(LOG_WARN_, "cannot write %s/source: %s", dir, strerror(errno));
    buf_deinit(&out);
    arena_deinit(&mem);
    return changed;
}

static void update_log_source(struct procs *p, const struct effect_log_source *e)
{
    struct instance *i = find_running(p, &e->instance);
    struct arena mem = {0};
    struct run_intent intent;
    if (i != NULL && write_log_source(i->dir, &e->source) &&
        rundir_read_intent(i->dir, &intent, &mem) && intent.log_files == 0)
        process_signal(&i->runner, SIGRTMIN, RUNFILES_CHANGED);
    arena_deinit(&mem);
}

/* The WAL that is kept beside a database's files shrinks with each backup, which must not pass for a deletion. */
static const char *find_measured(const char *volume, bool is_directory, struct arena *mem)
{
    const char *path = pool_layout_follow(volume, mem);

    return !is_directory && postgres_wal_has_layout(path, mem)
               ? arena_printf(mem, "%s/" STORAGE_VOLUME_FILES, path)
               : path;
}

/* Measures an instance's disk usage: its data directory, its container's writable layer, or both. The id may also be
 * a volume's. */
static void measure_disk_usage(struct procs *p, const struct effect_measure_disk *e)
{
    /* A data directory may have the same id as the first instance that used it. */
    struct instance *i = e->directory.len ? NULL : find_running(p, &e->id);
    struct arena mem = {0};
    struct run_intent intent;
    const char *dirs[4] = {0}, **next = dirs;
    const char *volume = storage_volume_path(&mem, p->data, &e->id, e->directory);

    if (e->scope == MEASURE_SCOPE_LAYER || (i != NULL && e->scope == MEASURE_SCOPE_ROUTINE)) {
        *next++ = arena_printf(&mem, "%s/boxes/%s/upper", p->data, ulid_text(&e->id).s);
        *next++ =
            arena_printf(&mem, "%s/" CONTAINER_WRITABLE "/%s/upper", p->data, ulid_text(&e->id).s);
    }
    if (e->scope != MEASURE_SCOPE_LAYER && i != NULL && rundir_read_intent(i->dir, &intent, &mem))
        *next = pool_layout_follow(arena_str(&mem, intent.data_dir), &mem);
    else if (e->scope != MEASURE_SCOPE_LAYER && volume && access(volume, F_OK) == 0)
        *next = find_measured(volume, e->directory.len > 0, &mem);
    if (p->sizes[e->scope] == NULL)
        p->sizes[e->scope] = sizes_new(&p->set, p->pipe, p->kith_run);
    if (dirs[0] != NULL || e->scope != MEASURE_SCOPE_ROUTINE)
        sizes_request(p->sizes[e->scope], e, dirs);
    arena_deinit(&mem);
}

/* ---- start ---- */

static struct run_secrets secrets_of(const struct effect_start *e)
{
    return (struct run_secrets){e->instance, e->secrets, e->secrets_n};
}

/* Builds the intent, kith-run's description of the instance, from the effect. Returns false and sets *why if it is
 * invalid. */
static bool make_intent(struct procs *p, const struct effect_start *e, struct run_intent *ret,
                        struct arena *mem, const char **why)
{
    struct wire_error err;
    char *dir = procenv_data_dir(mem, p->data, e->service, e->slot);
    if (dir == NULL) {
        *why = "its service or slot name is not a valid directory name";
        return false;
    }
    *ret = (struct run_intent){.instance = e->instance, .service = e->service, .slot = e->slot};
    ret->data_dir = bytes_str(dir);
    ret->container = e->container;
    ret->network = e->network;
    ret->image_bytes = p->image_bytes;
    ret->user =
        e->user.len > 0 || e->container.image.len > 0 ? e->user : bytes_str(p->default_user);
    if (e->container.image.len == 0 && ret->user.len > 0)
        ret->ids = launcher_resolve_user(mem, ret->user);
    ret->ports = e->ports;
    ret->ports_n = e->ports_n;
    ret->stop = e->stop;
    ret->limits = e->limits;
    ret->lease_us = e->lease_us;
    ret->lease_freezes = e->lease_freezes;
    ret->postgres = e->postgres;
    ret->upgrade = e->upgrade;
    ret->oom_score = e->oom_score;
    ret->lease_grace_ms = e->lease_grace_ms;
    ret->open_files = p->open_files;
    /* kith-run is to report the started process directly to this daemon. */
    ret->notify_parent = true;
    ret->artifact = e->artifact;
    ret->version = e->version;
    ret->secrets = e->secrets_n > 0;
    struct procenv_directories directories = procenv_directories(mem, p->data, ret);
    procenv_fill(ret, mem, &directories, e->argv, e->argv_n, e->env, e->env_n);
    ret->before_start = procenv_resolve_hook(mem, &e->before_start, &directories);
    ret->before_stop = procenv_resolve_hook(mem, &e->before_stop, &directories);
    if (wire_check(&run_intent_struct, ret, &err) != 0) {
        *why = arena_printf(mem, "%s: %s", err.field, err.why);
        return false;
    }
    struct run_secrets secrets = secrets_of(e);
    *why = runsecrets_validate(&secrets, mem);
    return *why == NULL;
}

/* Writes the intent and starts kith-run under the directory's lock. Returns NULL, or an error message. On failure,
 * *ret_host_fault is true if the host is at fault. */
static const char *launch_runner(struct procs *p, const struct effect_start *e,
                                 const struct run_intent *intent, const char *dir,
                                 const struct lineage_found *data, bool *ret_host_fault,
                                 struct arena *mem)
{
    *ret_host_fault = true;
    if (!rundir_make(p->run_dir, 0700) || !rundir_make(dir, 0700))
        return arena_printf(mem, "cannot create %s: %s", dir, strerror(errno));
    int lock = rundir_lock(dir);
    *ret_host_fault = lock >= 0 || errno != EWOULDBLOCK;
    if (lock < 0)
        return errno == EWOULDBLOCK ? "it is already running"
                                    : arena_printf(mem, "cannot lock %s: %s", dir, strerror(errno));
    rundir_clean(dir);
    struct procenv_directories directories = procenv_directories(mem, p->data, intent);
    const char *files_error =
        runfiles_put(dir, e->files, e->files_n, &directories, ret_host_fault, mem);
    if (files_error != NULL) {
        close(lock);
        return files_error;
    }
    *ret_host_fault = true;
    (void)write_log_source(dir, &e->source);
    struct buf out = {0};
    run_intent_encode(&out, intent);
    int rc = rundir_write(dir, "intent", buf_bytes(&out), /* sync= */ true);
    const char *step = rc == 0 ? arena_printf(mem, "start %s", p->kith_run)
                               : arena_printf(mem, "write %s/intent", dir);
    buf_deinit(&out);
    struct launched child;
    struct run_secrets secrets = secrets_of(e);
    if (rc == 0)
        rc = launcher_start_runner(&child, p->kith_run, dir, lock, &secrets);
    int saved_errno = errno;
    close(lock);
    if (rc != 0) {
        rundir_clean(dir);
        return arena_printf(mem, "cannot %s: %s", step, strerror(saved_errno));
    }
    watch_instance(p, &intent->instance, dir, &child.process, child.report_fd);
    find_running(p, &intent->instance)->data = *data;
    return NULL;
}

/* Returns as lineage_prepare() does. *ret is set only for a volume that is refused. */
static int prepare_volumes(const char *data, const struct container_spec *container,
                           struct lineage_found *ret, struct buf *why, struct arena *mem)
{
    int rc = 0;
    for (uint32_t k = 0; rc == 0 && k < container->mounts_n; k++) {
        const struct mount_spec *m = &container->mounts[k];
        struct lineage_want want = {.stateful = true};
        struct lineage_found found;
        if (m->kind != MOUNT_KIND_VOLUME || ulid_parse(&want.data, m->volume) != 0)
            continue;
        rc = lineage_prepare(storage_volume_path(mem, data, &want.data, (struct bytes){0}), &want,
                             &found, why);
        if (rc == LINEAGE_ABSENT)
            *ret = found;
    }
    return rc;
}

/* Checks the stamps of the instance's volumes, and then prepares its data directory if that has a lineage. Returns
 * NULL, or an error message. */
static const char *prepare_data(const char *data, const struct effect_start *e,
                                const struct run_intent *intent, struct lineage_found *ret,
                                bool *ret_host_fault, struct arena *mem)
{
    struct lineage_want want = {.instance = e->instance,
                                .data = e->lineage,
                                .stateful = e->require_lineage,
                                .already_created = e->lineage_created,
                                .start_empty = e->start_empty};
    struct buf why = {0};
    const char *text = NULL;
    int rc = prepare_volumes(data, &e->container, ret, &why, mem);
    if (rc == 0 && e->has_lineage)
        rc = lineage_prepare(arena_str(mem, intent->data_dir), &want, ret, &why);
    if (rc != 0)
        text = arena_str(mem, buf_bytes(&why));
    *ret_host_fault = rc == LINEAGE_IO_ERROR;
    buf_deinit(&why);
    return text;
}

static void start_instance(struct procs *p, const struct effect_start *e)
{
    char dir[RUNDIR_PATH_MAX];
    struct arena mem = {0};
    struct run_intent intent;
    struct lineage_found data = {0};
    const char *why = NULL;
    bool host_fault = false;
    if (find_running(p, &e->instance) != NULL)
        why = "it is already running";
    else if (!instance_dir(p, &e->instance, dir))
        why = "the path of the data directory is too long";
    else if (make_intent(p, e, &intent, &mem, &why) &&
             (why = prepare_data(p->data, e, &intent, &data, &host_fault, &mem)) == NULL)
        why = launch_runner(p, e, &intent, dir, &data, &host_fault, &mem);
    if (why != NULL)
        send_started(p, &e->instance, &data,
                     &(struct event_started){.why = bytes_str(why), .host_fault = host_fault});
    arena_deinit(&mem);
}

/* Parses a success report, which begins with "+". An older kith-run puts the pid and the start time only into its
 * state file. Returns false for any other report. */
static bool parse_started_report(const struct instance *i, const char *text,
                                 struct event_started *ret)
{
    struct arena mem = {0};
    struct run_state state = {0};
    bool ok = text[0] == '+' &&
              (sscanf(text + 1, RUNDIR_STARTED_FORMAT, &state.pid, &state.started_ms) == 2 ||
               rundir_read_state(i->dir, &state, &mem));
    *ret = (struct event_started){.pid = state.pid, .started_ms = state.started_ms};
    arena_deinit(&mem);
    return ok;
}

/* Handles a report from kith-run about the start, or EOF if kith-run exited without one. */
static void on_report(struct procs *p, struct instance *i)
{
    char text[RUNDIR_REPORT_MAX + 1];
    struct event_started started;
    ssize_t got = read(i->report_fd, text, sizeof text - 1);
    text[got > 0 ? got : 0] = '\0';
    if (text[0] == RUNDIR_PROGRESS) {
        send_started(p, &i->id, &i->data,
                     &(struct event_started){.why = bytes_str(text + 1), .pulling = true});
        return;
    }
    close_report_fd(i);
    if (parse_started_report(i, text, &started)) {
        send_started(p, &i->id, &i->data, &started);
    } else {
        const char *why = text[0] == '-' || text[0] == RUNDIR_HOOK_FAILED
                              ? text + 1
                              : "kith-run exited immediately";
        bool host_fault = got > 1 && text[got - 1] == '\0';
        struct run_exit e;
        started = (struct event_started){.why = bytes_str(why), .host_fault = host_fault};
        if (text[0] == RUNDIR_HOOK_FAILED && rundir_read_exit(i->dir, &e))
            started.hook_status = e.status;
        i->failure_report = new_started_report(&i->id, &i->data, &started);
        rundir_clean(i->dir);
    }
}

/* ---- signals, exits and cleanup ---- */

/* Handles kith-run's exit. Normally it has written the exit status and killed the instance's processes. If there is
 * no status, they are killed here. */
static void on_runner_exit(struct procs *p, struct instance *i)
{
    struct run_exit e;
    struct stat st;
    char intent[RUNDIR_PATH_MAX];
    if (i->report_fd >= 0)
        on_report(p, i);
    bool known = rundir_read_exit(i->dir, &e);
    if (!known) {
        e = (struct run_exit){.status = EXIT_UNKNOWN};
        /* While kith-run is a zombie, its pid, which is also the session id, cannot be reused. */
        char marker[64];
        snprintf(marker, sizeof marker, "%s=%s", RUNDIR_MARKER, ulid_text(&i->id).s);
        procfs_kill_instance(i->runner.pid, marker);
        confine_sweep("", ulid_text(&i->id).s);
    }
    process_reap(&i->runner); /* no effect on an adopted process, which is not our child */
    if (i->failure_report != NULL)
        actor_msg_send(p->pipe, i->failure_report);
    i->failure_report = NULL;
    /* After a failed start there is no intent file, and EVENT_STARTED has reported the failure. */
    if (rundir_path(intent, i->dir, "intent", NULL) && stat(intent, &st) == 0)
        send_exited(p, &i->id, &e);
    remove_instance(p, i);
}

static void forward_signal(struct procs *p, const struct effect_signal *e)
{
    struct instance *i = find_running(p, &e->instance);
    if (i == NULL)
        return;
    /* The file `told` records a stop request. SIGHUP only announces a change. */
    if (e->signal != SIGHUP)
        (void)rundir_write(i->dir, "told", (struct bytes){0}, /* sync= */ false);
    process_signal(&i->runner, SIGRTMIN, e->signal);
    if (e->signal == SIGKILL && i->kill_at_us == KITH_NEVER)
        i->kill_at_us = clock_now_us() + PROCS_KILL_WAIT_US;
}

/* Writes the new lease. kith-run reads the file when its current lease expires. */
static void extend_lease(struct procs *p, const struct effect_lease *e)
{
    struct instance *i = find_running(p, &e->instance);
    struct run_lease lease = {.until_us = e->until_us};
    struct buf out = {0};
    run_lease_encode(&out, &lease);
    if (i != NULL && rundir_swap(i->dir, "lease", buf_bytes(&out)) != 0)
        log_line(LOG_WARN_, "cannot write %s/lease: %s", i->dir, strerror(errno));
    buf_deinit(&out);
}

/* Kills kith-run and all processes of each instance whose kith-run did not carry out a SIGKILL in time. */
static void kill_overdue(struct procs *p, kith_time now_us)
{
    struct instance *i;
    TREE_FOREACH (i, instance_tree, &p->instances) {
        char marker[64];
        if (now_us < i->kill_at_us)
            continue;
        snprintf(marker, sizeof marker, "%s=%s", RUNDIR_MARKER, ulid_text(&i->id).s);
        log_line(LOG_WARN_, "instance %s: kith-run does not answer, killing it", marker);
        procfs_kill_instance(i->runner.pid, marker);
        i->kill_at_us = now_us + PROCS_KILL_WAIT_US;
    }
}

static void clean_instance(struct procs *p, const struct ulid *id)
{
    char dir[RUNDIR_PATH_MAX];
    if (find_running(p, id) != NULL || !instance_dir(p, id, dir))
        return;
    rundir_clean(dir);
    runsecrets_remove(id); /* left behind if kith-run was killed */
    p->next_sweep_us = kith_time_min(p->next_sweep_us, clock_now_us() + PROCS_SWEEP_US);
}

/* Applies log retention and schedules the next pass. The delay is capped at an hour, because the wall clock may be
 * set meanwhile, or an access log created. */
static void sweep_logs(struct procs *p)
{
    int64_t wall_ms = clock_wall_us() / KITH_MS, due_ms = log_retention_sweep(p->run_dir, wall_ms);
    kith_time left_us = kith_time_min(due_ms - wall_ms, KITH_HOUR / KITH_MS) * KITH_MS;
    p->next_sweep_us = clock_now_us() + kith_time_max(left_us, PROCS_SWEEP_US);
}

/* ---- the actor ---- */

/* Reports which of the ports are in use. */
static void check_ports(struct procs *p, const struct effect_probe_ports *e)
{
    struct report *r = report_new(EVENT_PORTS_PROBED);
    struct bound_port *in_use = arena_array(&r->mem, e->ports_n, sizeof *in_use);
    uint32_t count = 0;
    for (uint32_t i = 0; i < e->ports_n; i++) {
        if (tcp_try_port(e->addr, e->ports[i].port) == 0)
            continue;
        in_use[count] = e->ports[i];
        in_use[count++].name = arena_bytes(&r->mem, e->ports[i].name);
    }
    r->event.ports_probed =
        (struct event_ports_probed){.instance = e->instance, .ports = in_use, .ports_n = count};
    actor_msg_send(p->pipe, r);
}

static void on_job(struct procs *p, const struct effect *e)
{
    switch (e->kind) {
    case EFFECT_START:
        start_instance(p, &e->start);
        break;
    case EFFECT_FILES:
        update_files(p, &e->files);
        break;
    case EFFECT_MEASURE_DISK:
        measure_disk_usage(p, &e->measure_disk);
        break;
    case EFFECT_SIGNAL:
        forward_signal(p, &e->signal);
        break;
    case EFFECT_LEASE:
        extend_lease(p, &e->lease);
        break;
    case EFFECT_CLEAN:
        clean_instance(p, &e->clean);
        break;
    case EFFECT_DISCARD:
        discards_add(&p->discards, &p->set, p->data, &e->clean);
        break;
    case EFFECT_PROBE_PORTS:
        check_ports(p, &e->probe_ports);
        break;
    case EFFECT_READ_ZONE:
        actor_msg_send(p->pipe, zoneinfo_read(e->read_zone));
        break;
    case EFFECT_LOG_SOURCE:
        update_log_source(p, &e->log_source);
        break;
    case EFFECT_EXEC:
        if (p->execs == NULL)
            p->execs = execs_new(&(struct execs_config){.set = &p->set,
                                                        .pipe = p->pipe,
                                                        .data = p->data,
                                                        .kith_run = p->kith_run,
                                                        .open_files = p->open_files});
        execs_handle_request(p->execs, &e->exec);
        break;
    default:
        break;
    }
}

static void receive_jobs(struct procs *p, bool *ret_end)
{
    for (struct job *j; (j = actor_msg_receive(p->pipe, ret_end)) != NULL;) {
        on_job(p, &j->effects.items[0]);
        job_free(j);
    }
}

static kith_time next_deadline(const struct procs *p)
{
    kith_time until_us = p->execs != NULL ? execs_deadline(p->execs) : KITH_NEVER;
    until_us = kith_time_min(until_us, p->next_sweep_us);
    struct instance *i;
    TREE_FOREACH (i, instance_tree, (struct instance_tree *)&p->instances) {
        if (i->runner.pidfd < 0)
            until_us = kith_time_min(until_us, clock_now_us() + PROCFS_POLL_US);
        until_us = kith_time_min(until_us, i->kill_at_us);
    }
    return until_us;
}

static void poll_once(struct procs *p, bool *ret_end)
{
    struct instance *i, *next;
    pollset_wait(&p->set, next_deadline(p));
    TREE_FOREACH_SAFE(i, instance_tree, &p->instances, next)
    {
        if (pollset_ready(&i->report_item) != 0)
            on_report(p, i);
        if (i->runner.pidfd < 0 ? process_has_exited(&i->runner)
                                : pollset_ready(&i->exit_item) != 0)
            on_runner_exit(p, i);
    }
    kill_overdue(p, clock_now_us());
    for (int scope = 0; scope < MEASURE_SCOPES; scope++)
        if (p->sizes[scope] != NULL)
            sizes_poll(p->sizes[scope]);
    if (p->execs != NULL)
        execs_tick(p->execs, clock_now_us());
    receive_jobs(p, ret_end);
    if (clock_now_us() >= p->next_sweep_us)
        sweep_logs(p);
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct procs *p = arg;
    bool end = false;
    p->pipe = pipe;
    pollset_add_pipe(&p->set, &p->jobs, zsock_resolve(pipe));
    zsock_signal(pipe, 0);
    while (!end)
        poll_once(p, &end);
    actor_msg_send_exit(pipe);
    procs_free(p);
}

zactor_t *procs_start(struct procs *p)
{
    return zactor_new(run_actor, p);
}

/* ---- adopting instances at startup ---- */

struct adoption_scan {
    struct procs *procs;
    struct arena *mem;
    kith_time until_us;
    struct procs_found found;
    uint32_t cap;
};

static struct found_instance *add_found(struct adoption_scan *scan)
{
    struct procs_found *all = &scan->found;
    if (all->count == scan->cap) {
        scan->cap = 2 * scan->cap + 16;
        struct found_instance *more = arena_array(scan->mem, scan->cap, sizeof *more);
        if (all->count > 0)
            memcpy(more, all->items, all->count * sizeof *more);
        all->items = more;
    }
    return &all->items[all->count++];
}

static void adopt_writable_files(const struct adoption_scan *scan, const struct run_intent *intent)
{
    lineage_make_parents(arena_str(scan->mem, intent->data_dir));
    if (writable_files_adopt(scan->procs->data, intent) != 0)
        log_line(
            LOG_WARN_,
            "instance %s: its next update discards the writes to a mounted file: save it with `kith cp`",
            ulid_text(&intent->instance).s);
}

static void adopt_instance(struct adoption_scan *scan, const char *name)
{
    struct adopted a;
    struct run_exit e;
    char stop_marker[RUNDIR_PATH_MAX];
    if (!shell_adopt(&a, scan->procs->data, name, scan->mem, scan->until_us))
        return;
    if (mount_has_writable_file(&(struct service_spec){.container = a.intent.container}))
        adopt_writable_files(scan, &a.intent);
    struct found_instance *i = add_found(scan);
    *i = (struct found_instance){.instance = a.intent.instance, .running = a.running};
    i->started_ms = a.state.started_ms;
    i->lease_freezes = a.intent.lease_freezes;
    i->ports = a.intent.ports;
    i->ports_n = a.intent.ports_n;
    i->exit_status = EXIT_UNKNOWN;
    i->stop_requested =
        rundir_path(stop_marker, a.dir, "told", NULL) && access(stop_marker, F_OK) == 0;
    if (i->running) {
        i->pid = a.state.pid;
        watch_instance(scan->procs, &i->instance, a.dir, &a.runner, /* report_fd= */ -1);
    } else if (rundir_read_exit(a.dir, &e)) {
        i->exit_status = e.status;
        i->oom_killed = e.oom_killed;
        i->host_oom = e.host_oom;
        i->lease_expired = e.lease_expired;
    } else {
        confine_sweep("", name);
    }
}

struct procs_found procs_adopt_all(struct procs *p, struct arena *mem)
{
    struct adoption_scan scan = {.procs = p, .mem = mem};
    scan.until_us = clock_now_us() + PROCS_ADOPT_MS * KITH_MS;
    struct dirent **names;
    int count = scandir(p->run_dir, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        adopt_instance(&scan, names[i]->d_name);
        free(names[i]);
    }
    if (count >= 0)
        free(names);
    return scan.found;
}
