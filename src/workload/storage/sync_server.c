#include "workload/storage/sync_server.h"

#include "core/pki/keys.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/procfs.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/exec_plan.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/postgres_files.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_probe.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#define READY_TIMEOUT   (1 * KITH_MIN)
#define READY_POLL_US   (100 * KITH_MS)
#define SQL_TIMEOUT     (1 * KITH_MIN)
#define BARRIER_TIMEOUT (1 * KITH_HOUR)
/* The check of the settings during a session. Commits that wait for a dead standby may wait for it too. */
#define RECHECK_TIMEOUT  (2 * KITH_SEC)
#define RECHECK_SOONEST  (1 * KITH_SEC)
#define RECHECK_RETRY    (10 * KITH_SEC)
#define RECHECK_INTERVAL (1 * KITH_MIN)
#define RECHECK_ATTEMPTS 5 /* after a change; each has twice as much time */
#define RELOAD_ATTEMPTS  20
#define WATCH_POLL_MS    200 /* without a pidfd or inotify */
#define SMALL_FILE_MAX   ((size_t)64 << 10)
#define TABLESPACES      "pg_tblspc"
#define SENDER_TITLE     "walsender " POSTGRES_ROLE " "

struct server {
    struct pool_set *set;
    struct backup_job *job;
    struct arena *mem;
    const struct sync_offer *offer;
    struct run_state state;
    struct ulid volume;
    const char *volume_path;
    struct postgres_wal wal;
    int pgdata;
    struct postgres_pid_file pid_file;
};

/* ---- finding the server ---- */

static bool find_volume(struct server *v)
{
    const char *run =
        arena_printf(v->mem, "%s/run/%s", v->job->data, ulid_text(&v->set->order->sync.instance).s);
    struct run_intent intent;

    if (!rundir_read_intent(run, &intent, v->mem) || !rundir_read_state(run, &v->state, v->mem) ||
        procfs_start_time((pid_t)v->state.runner_pid) != v->state.runner_start)
        return backup_job_fail(v->job, "the database is not running");
    for (uint32_t k = 0; k < intent.container.mounts_n; k++) {
        const struct mount_spec *m = &intent.container.mounts[k];

        if (m->kind != MOUNT_KIND_VOLUME || ulid_parse(&v->volume, m->volume) != 0)
            continue;
        v->volume_path = storage_volume_path(v->mem, v->job->data, &v->volume, (struct bytes){0});
        if (postgres_wal_has_layout(v->volume_path, v->mem))
            return postgres_wal_peek(&v->wal, v->volume_path);
    }
    return backup_job_fail(v->job, "it has started before its volume was in the pool: restart it");
}

/* The directory may not exist until initdb has run. */
static bool open_pgdata(struct server *v)
{
    if (v->pgdata < 0)
        v->pgdata = postgres_wal_open_pgdata(v->wal.volume, v->wal.layout.pgdata, v->mem);
    return v->pgdata >= 0;
}

static void read_pid_file(struct server *v)
{
    (void)open_pgdata(v);
    v->pid_file = postgres_read_pid_file(v->pgdata, v->mem);
}

static const char *read_proc(struct server *v, pid_t pid, const char *name)
{
    struct buf text = {0};

    (void)file_read(&text, arena_printf(v->mem, "/proc/%d/%s", (int)pid, name), SMALL_FILE_MAX);
    const char *copy = arena_str(v->mem, buf_bytes(&text));

    buf_deinit(&text);
    return copy;
}

/* The last number of NSpid is the one in the innermost namespace. */
static long read_inner_pid(struct server *v, pid_t pid)
{
    const char *line = strstr(read_proc(v, pid, "status"), "\nNSpid:");
    const char *last = line ? memrchr(line, '\t', 1 + strcspn(line + 1, "\n")) : NULL;

    return last ? strtol(last, NULL, 10) : 0;
}

static bool is_sender(struct server *v, pid_t pid)
{
    return strstr(read_proc(v, pid, "cmdline"), SENDER_TITLE) != NULL;
}

/* Opens the container's process with that pid in its namespace. With 0, it finds a walsender of Kith's. */
static bool open_process(struct server *v, long inner_pid, struct process *ret)
{
    struct procfs_process *all = NULL;
    size_t count = procfs_descendants((pid_t)v->state.runner_pid, &all);
    bool found = false;

    for (size_t i = 0; i < count && !found; i++)
        found =
            (inner_pid ? read_inner_pid(v, all[i].pid) == inner_pid : is_sender(v, all[i].pid)) &&
            process_open(ret, all[i].pid, all[i].start_time);
    mem_free(all);
    return found;
}

/* After a crash, the file may name a process of the entrypoint, which SIGHUP would kill. */
static bool open_postmaster(struct server *v, struct process *ret)
{
    read_pid_file(v);
    long inner_pid = strtol(v->pid_file.pid, NULL, 10);

    if (inner_pid <= 0 || !open_process(v, inner_pid, ret))
        return false;
    if (bytes_starts(bytes_str(read_proc(v, ret->pid, "comm")), bytes_str("post")) &&
        procfs_disposition_of(ret->pid, SIGHUP) != PROCFS_UNHANDLED)
        return true;
    process_close(ret);
    return false;
}

static void reload_config(struct server *v)
{
    struct process postmaster;

    if (!open_postmaster(v, &postmaster))
        return;
    process_signal(&postmaster, SIGHUP, 0);
    process_close(&postmaster);
}

static bool fail_to_edit(struct server *v)
{
    return backup_job_fail(v->job, "cannot edit the server's configuration: %s", strerror(errno));
}

/* The lock keeps kith-run from removing Kith's lines for the last time meanwhile. */
static bool add_line(struct server *v, enum postgres_line line, const char *session)
{
    struct postgres_wal locked = {.data = v->job->data, .mem = v->mem, .why = &v->job->why};
    bool ok = postgres_wal_open(&locked, v->volume_path) &&
              (postgres_wal_is_in_use(&locked) || backup_job_fail(v->job, "it has exited")) &&
              (postgres_config_add(v->pgdata, line, session) || fail_to_edit(v));

    postgres_wal_close(&locked);
    return ok;
}

/* ---- SQL ---- */

/* Takes the socket's directory and the port. The variables are those of the official image. */
static const char psql_script[] =
    "user=${POSTGRES_USER:-$(cat \"${POSTGRES_USER_FILE:-/dev/null}\")}\n"
    "password=${POSTGRES_PASSWORD:-$(cat \"${POSTGRES_PASSWORD_FILE:-/dev/null}\")}\n"
    "PGPASSWORD=${password:-$PGPASSWORD} PGAPPNAME=kith PGCONNECT_TIMEOUT=10 \\\n"
    "PGOPTIONS='-c statement_timeout=0 -c lock_timeout=20s -c log_statement=none "
    "-c log_min_duration_statement=-1 -c default_transaction_read_only=off "
    "-c client_min_messages=error -c search_path=pg_catalog' \\\n"
    "exec psql -XqAtw -v ON_ERROR_STOP=1 -h \"$0\" -p \"$1\" -U \"${user:-postgres}\" -d postgres";

/* Returns the output without its last newline, or NULL. */
static const char *run_sql(struct server *v, const char *sql, kith_time timeout_us)
{
    const char *socket = *v->pid_file.socket_directory ? v->pid_file.socket_directory : "localhost";
    struct bytes argv[] = {bytes_str("sh"), bytes_str("-c"), bytes_str(psql_script),
                           bytes_str(socket), bytes_str(v->pid_file.port)};
    struct exec_plan plan = {.data = v->job->data,
                             .kith_run = v->job->kith_run,
                             .instance = v->set->order->sync.instance};
    struct stat owner = {0};
    char **words, **env;

    (void)fstat(v->pgdata, &owner);
    struct exec_command command = {
        .argv = argv,
        .argv_n = sizeof(argv) / sizeof(*argv),
        .user = bytes_str(arena_printf(v->mem, "%u:%u", owner.st_uid, owner.st_gid))};

    if (!exec_plan_command(&plan, &command, &words, &env, v->mem)) {
        backup_job_fail(v->job, "the database is not running");
        return NULL;
    }
    struct subprocess psql = {.argv = (const char *const *)words,
                              .env = env,
                              .input = spawn_create_memfd(bytes_str(sql)),
                              .timeout_us = timeout_us,
                              .output_max = SMALL_FILE_MAX};
    int status = subprocess_run(&psql, v->mem);

    close(psql.input);
    if (status == 0)
        return arena_str(v->mem, bytes_of(psql.output.data, psql.output.len - !!psql.output.len));
    if (status == SUBPROCESS_TIMED_OUT)
        backup_job_fail(v->job, "the server does not respond");
    else /* the further lines are hints and context */
        backup_job_fail(v->job, "%.*s", (int)strcspn(psql.errors, "\n"),
                        *psql.errors ? psql.errors : subprocess_reason(&psql, v->mem));
    return NULL;
}

/* ---- the steps ---- */

static bool probe_disks(struct pool_set *s)
{
    const char *directories[] = {s->directory, arena_printf(&s->job->mem, "%s/data", s->job->data)};

    for (size_t i = 0; i < sizeof(directories) / sizeof(*directories); i++) {
        int error = pool_probe_write(directories[i]);

        if (error)
            return backup_job_fail(s->job, "cannot write to %s: %s", directories[i],
                                   strerror(error));
    }
    return pool_wal_check(s->job, pool_set_live_path(s, &s->order->generation));
}

/* An earlier attempt may have been killed before its signal. */
static bool remove_gate(struct server *v)
{
    struct process sender;

    if (!open_pgdata(v))
        return errno == ENOENT || fail_to_edit(v);
    if (!postgres_config_remove(v->pgdata, POSTGRES_LINE_GATE) ||
        !postgres_config_remove(v->pgdata, POSTGRES_LINE_HBA))
        return fail_to_edit(v);
    reload_config(v);
    if (open_process(v, /* inner_pid= */ 0, &sender)) {
        process_signal(&sender, SIGTERM, 0);
        process_close(&sender);
    }
    return true;
}

static bool await_ready(struct server *v)
{
    for (kith_time until_us = clock_now_us() + READY_TIMEOUT; clock_now_us() < until_us;
         usleep(READY_POLL_US)) {
        struct process postmaster;

        read_pid_file(v);
        if (bytes_starts(bytes_str(v->pid_file.status), bytes_str("ready")) &&
            *v->pid_file.address && open_postmaster(v, &postmaster)) {
            process_close(&postmaster);
            return true;
        }
    }
    return backup_job_fail(v->job, "no PostgreSQL server accepts TCP connections in its container");
}

static bool check_wal_location(struct server *v)
{
    struct stat st;

    return postgres_wal_is_outside(&v->wal) ||
           (fstatat(v->pgdata, "pg_wal", &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode)) ||
           backup_job_fail(v->job, "its pg_wal is a link to another directory, which data.sync "
                                   "does not support");
}

/* A rename over a file removes any mount on it, also in the container. The server's directory is PGDATA. */
static bool has_mounted_rules(struct server *v)
{
    struct process postmaster;
    struct stat own, seen;

    if (!open_postmaster(v, &postmaster))
        return true;
    bool differs =
        fstatat(v->pgdata, POSTGRES_HBA_FILE, &own, AT_SYMLINK_NOFOLLOW) == 0 &&
        lstat(arena_printf(v->mem, "/proc/%d/cwd/" POSTGRES_HBA_FILE, (int)postmaster.pid),
              &seen) == 0 &&
        (own.st_dev != seen.st_dev || own.st_ino != seen.st_ino);

    process_close(&postmaster);
    return differs;
}

/* An ALTER SYSTEM that overlaps the removal of a gate writes it back. */
static bool remove_stale_gate(struct server *v)
{
    struct buf config = {0};
    bool has_gate = postgres_config_has_gate(v->pgdata, /* session= */ NULL, &config);

    buf_deinit(&config);
    return !has_gate || remove_gate(v);
}

/* Prints the refused settings. */
static const char settings_sql[] =
    "select coalesce(string_agg(name || '=' || setting, ' '), '') as refused from pg_settings\n"
    "where (name, setting) = ('wal_level', 'minimal')\n"
    "   or name = 'server_version' and current_setting('server_version_num')::int < 130000\n"
    "   or :admits and ((name, setting) in (('max_wal_senders', '0'), ('fsync', 'off'))\n"
    "      or name = 'synchronous_commit' and setting not in ('on', 'remote_write')\n"
    "      or name = 'synchronous_standby_names' and (source = 'command line'\n"
    "         or setting <> '' and not starts_with(setting, '" POSTGRES_RECEIVER_PREFIX "')))\n"
    "\\gset\n"
    "select :'refused';\n";

/* Follows settings_sql. Prints whether the server keeps too little WAL. */
static const char check_sql[] =
    "select :'refused' = '' as fits, now() + '5 min' as expiry \\gset\n"
    "\\if :fits\n"
    "select setting::int < :keep_mb from pg_settings where name = 'wal_keep_size';\n"
    "set synchronous_commit = local;\n"
    "drop role if exists " POSTGRES_ROLE ";\n"
    "\\if :admits\n"
    "set password_encryption = 'scram-sha-256';\n"
    "create role " POSTGRES_ROLE " login replication password :'password' valid until :'expiry';\n"
    "\\endif\n"
    "\\endif\n";

static bool refuse_settings(struct server *v, const char *refused)
{
    return backup_job_fail(v->job, "data.sync cannot work with %s", refused);
}

static bool check_server(struct server *v)
{
    bool admits = !ulid_is_zero(&v->offer->session);
    char *password = arena_alloc(v->mem, 33);
    uint8_t random[16];

    if (!await_ready(v) || !remove_stale_gate(v) || !check_wal_location(v))
        return false;
    randombytes_buf(random, sizeof(random));
    sodium_bin2hex(password, 33, random, sizeof(random));
    const char *output =
        run_sql(v,
                arena_printf(v->mem, "\\set admits %s\n\\set password %s\n\\set keep_mb %d\n%s%s",
                             admits ? "true" : "false", password, POSTGRES_WAL_KEEP_MB - 1,
                             settings_sql, check_sql),
                SQL_TIMEOUT);

    if (!output)
        return false;
    if (*output != '\n')
        return refuse_settings(v, output);
    if ((output[1] == 't' && !add_line(v, POSTGRES_LINE_WAL_KEEP, /* session= */ NULL)) ||
        (admits && !has_mounted_rules(v) && !add_line(v, POSTGRES_LINE_HBA, /* session= */ NULL)))
        return false;
    reload_config(v);
    v->set->result.sync.offer =
        (struct sync_offer){.port = (uint16_t)strtoul(v->pid_file.port, NULL, 10),
                            .password = bytes_str(password),
                            .volume = v->volume,
                            .pgdata = v->wal.layout.pgdata};
    return true;
}

/* A connection outlives its role. */
static const char sender_sql[] =
    "select set_config('kith.receiver', :'receiver', false) \\gset\n"
    "do $$ begin for attempt in 1..600 loop\n"
    "  perform pg_stat_clear_snapshot();\n"
    "  exit when exists (select from pg_stat_replication\n"
    "    where application_name = current_setting('kith.receiver') and state = 'streaming');\n"
    "  perform pg_sleep(0.05);\n"
    "end loop; end $$;\n"
    "select pid from pg_stat_replication where application_name = :'receiver'\n"
    "  and state = 'streaming' and usename = '" POSTGRES_ROLE "';\n"
    "set synchronous_commit = local;\n"
    "drop role if exists " POSTGRES_ROLE ";\n";

static const char *run_for_receiver(struct server *v, const char *sql, kith_time timeout_us)
{
    read_pid_file(v);
    return run_sql(v,
                   arena_printf(v->mem, "\\set receiver " POSTGRES_RECEIVER_PREFIX "%s\n%s",
                                ulid_text(&v->offer->session).s, sql),
                   timeout_us);
}

static bool add_gate(struct server *v)
{
    const char *output = run_for_receiver(v, sender_sql, SQL_TIMEOUT);
    long sender = output ? strtol(output, NULL, 10) : 0;

    if (output && sender <= 0)
        return backup_job_fail(v->job, "the standby's receiver has not connected within 30 s");
    if (!output || !add_line(v, POSTGRES_LINE_GATE, ulid_text(&v->offer->session).s) ||
        !(postgres_config_remove(v->pgdata, POSTGRES_LINE_HBA) || fail_to_edit(v)))
        return false;
    reload_config(v);
    v->set->result.sync.offer.sender = (uint32_t)sender;
    return true;
}

/* A new connection sees the setting once the postmaster has signalled its children. Commits wait only after the
 * checkpointer has read it, which it does before it begins a checkpoint. The first one may have begun earlier. */
static const char barrier_sql[] =
    "select current_setting('synchronous_standby_names') = :'receiver' as is_set \\gset\n"
    "\\if :is_set\n"
    "checkpoint;\n"
    "checkpoint;\n"
    "\\endif\n"
    "select :'is_set';\n";

static bool await_barrier(struct server *v)
{
    for (int attempt = 0; attempt < RELOAD_ATTEMPTS; attempt++, usleep(READY_POLL_US)) {
        const char *output = run_for_receiver(v, barrier_sql, BARRIER_TIMEOUT);

        if (!output || *output == 't')
            return output != NULL;
    }
    return backup_job_fail(v->job, "the server does not apply synchronous_standby_names: its log "
                                   "may show an error in its configuration");
}

/* Appends the settings and the tablespaces, and returns whether the gate is there. The WAL does not create the
 * directory of a new tablespace, so the standby needs a snapshot that has it. */
static bool read_config(struct server *v, struct buf *out)
{
    bool has_gate = postgres_config_has_gate(v->pgdata, ulid_text(&v->offer->session).s, out);
    int dir = beneath_open(v->pgdata, TABLESPACES, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
    struct arena mem = {0};

    if (dir < 0)
        return has_gate;
    for (const char **name = postgres_list_names(dir, &mem); name && *name; name++)
        buf_printf(out, "/%s", *name);
    close(dir);
    arena_deinit(&mem);
    return has_gate;
}

static bool is_config_unchanged(struct server *v, const struct buf *original)
{
    struct buf now = {0};
    bool same = read_config(v, &now) && bytes_equal(buf_bytes(&now), buf_bytes(original));

    buf_deinit(&now);
    return same;
}

struct watch {
    struct process sender;
    struct buf config;
    int changes; /* inotify: of the files */
    int reloads; /* inotify: the server reads POSTGRES_AUTO_CONF at each reload, whichever file has changed */
    bool polls;
    bool is_unverified; /* the settings may have changed since the last answer */
    unsigned failures;  /* since then */
    kith_time checked_us, check_us;
};

static bool drain_events(int inotify)
{
    char events[4096];
    bool has_events = false;

    while (read(inotify, events, sizeof(events)) > 0)
        has_events = true;
    return has_events;
}

static bool add_watch(struct server *v, int inotify, const char *name, uint32_t mask)
{
    return inotify_add_watch(inotify, arena_printf(v->mem, "/proc/self/fd/%d/%s", v->pgdata, name),
                             mask | IN_DONT_FOLLOW) >= 0;
}

/* Without a change, a failed check does not end the protection. The arena is its own: a watch runs for months. */
static bool recheck_settings(const struct server *v, struct watch *w)
{
    struct arena mem = {0};
    struct server once = *v;

    once.mem = &mem;
    (void)add_watch(&once, w->reloads, POSTGRES_AUTO_CONF,
                    IN_CLOSE_NOWRITE); /* it may be a new file */
    read_pid_file(&once);
    const char *refused = run_sql(&once, arena_printf(&mem, "\\set admits true\n%s", settings_sql),
                                  RECHECK_TIMEOUT << w->failures);

    w->is_unverified &= !refused;
    w->failures = w->is_unverified ? w->failures + 1 : 0;
    bool ok = refused ? !*refused || refuse_settings(&once, refused)
                      : w->failures < RECHECK_ATTEMPTS ||
                            backup_job_fail(v->job, "cannot check its settings: %s",
                                            arena_str(&mem, buf_bytes(&v->job->why)));

    w->checked_us = clock_now_us();
    w->check_us = w->checked_us + (refused ? RECHECK_INTERVAL : RECHECK_RETRY);
    arena_deinit(&mem);
    return ok;
}

static void await_change(struct watch *w)
{
    struct pollfd fds[] = {{.fd = w->sender.pidfd, .events = POLLIN},
                           {.fd = w->changes, .events = POLLIN},
                           {.fd = w->reloads, .events = POLLIN}};
    kith_time left_us = kith_time_max(w->check_us - clock_now_us(), 0);

    (void)poll(fds, 3, w->polls ? WATCH_POLL_MS : (int)(left_us / KITH_MS) + 1);
    if (drain_events(w->changes) || fds[2].revents) {
        w->is_unverified = true;
        w->check_us = w->checked_us + RECHECK_SOONEST;
    }
}

/* After ALTER SYSTEM, a new admission checks the settings again. It always returns the reason. */
static bool watch_sender(struct server *v)
{
    struct watch w = {.changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK),
                      .reloads = inotify_init1(IN_CLOEXEC | IN_NONBLOCK),
                      .is_unverified = true};
    bool ok = true;

    if (!open_pgdata(v) || !open_process(v, v->offer->sender, &w.sender) ||
        !is_sender(v, w.sender.pid))
        return backup_job_fail(v->job, "the connection to the standby has ended");
    w.polls = w.sender.pidfd < 0 ||
              !add_watch(v, w.changes, ".", IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE) ||
              !add_watch(v, w.changes, TABLESPACES, IN_CREATE);
    (void)read_config(v, &w.config);
    while (ok && !process_has_exited(&w.sender) && is_config_unchanged(v, &w.config)) {
        (void)drain_events(w.reloads); /* of that reading */
        if (clock_now_us() >= w.check_us)
            ok = recheck_settings(v, &w);
        if (ok)
            await_change(&w);
    }
    buf_deinit(&w.config);
    return ok && backup_job_fail(v->job, process_has_exited(&w.sender)
                                             ? "the connection to the standby has ended"
                                             : "its settings or its tablespaces have changed");
}

bool sync_server_run(struct pool_set *s)
{
    static bool (*const steps[])(struct server * v) = {[SYNC_STEP_UNGATE] = remove_gate,
                                                       [SYNC_STEP_CHECK] = check_server,
                                                       [SYNC_STEP_GATE] = add_gate,
                                                       [SYNC_STEP_BARRIER] = await_barrier,
                                                       [SYNC_STEP_WATCH] = watch_sender};
    struct backup_job *job = s->job;
    struct server v = {.set = s,
                       .job = job,
                       .mem = &job->mem,
                       .offer = &s->order->sync.offer,
                       .wal = {.data = job->data, .mem = &job->mem, .why = &job->why},
                       .pgdata = -1};

    if (s->order->sync.step == SYNC_STEP_PROBE)
        return probe_disks(s);
    return find_volume(&v) && steps[s->order->sync.step](&v);
}
