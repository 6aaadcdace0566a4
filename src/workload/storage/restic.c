#include "workload/storage/restic.h"

#include "formats/view/rfc3339.h"
#include "lib/base/ascii.h"
#include "lib/os/clock.h"
#include "lib/os/outbound_proxy.h"
#include "workload/runtime/procenv.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define ENV_MAX      12
#define LIST_TRIES   2
#define LOCK_TRIES   10u
#define LOCK_WAIT_US 2000000u /* the random delay is at most this times the attempt's number */
#define REAP_POLL_US 50000u
#define UNLOCK_US    (30 * KITH_SEC)

/* ---- how restic is called ---- */

/* The path uses this process's pid, because ssh closes the descriptors that it inherits. Returns NULL after setting
 * the job's error. */
static const char *create_memory_file(struct backup_job *job, struct bytes content)
{
    int fd = spawn_create_memfd(content);

    if (fd >= 0)
        return arena_printf(&job->mem, "/proc/%d/fd/%d", (int)getpid(), fd);
    backup_job_fail(job, "cannot create a file in memory: %s", strerror(errno));
    return NULL;
}

/* restic splits the command at spaces; backup_target_parse() allows none in its parts. */
static bool set_ssh_command(struct restic *r, const struct backup_target *target,
                            const struct backup_credentials *keys)
{
    struct backup_job *job = r->job;
    const char *key =
        keys->private_key ? create_memory_file(job, bytes_str(keys->private_key)) : "";
    const char *hosts =
        keys->known_hosts ? create_memory_file(job, bytes_str(keys->known_hosts)) : "";
    struct buf text = {0};

    if (!key || !hosts)
        return false;
    buf_str(&text, "sftp.command=ssh -o BatchMode=yes -o StrictHostKeyChecking=yes "
                   "-o UpdateHostKeys=no -o ConnectTimeout=20 -o ServerAliveInterval=15");
    if (*key)
        buf_printf(&text, " -o IdentitiesOnly=yes -i %s", key);
    if (*hosts)
        buf_printf(&text, " -o UserKnownHostsFile=%s", hosts);
    if (target->port.len)
        buf_printf(&text, " -p " BYTES_FMT, BYTES_ARG(target->port));
    if (target->user.len)
        buf_printf(&text, " -l " BYTES_FMT, BYTES_ARG(target->user));
    buf_printf(&text, " -s " BYTES_FMT " sftp", BYTES_ARG(target->host));
    r->sftp_option = arena_str(&job->mem, buf_bytes(&text));
    buf_deinit(&text);
    return true;
}

/* A drill gets an empty cache. The host's may have intact copies of damaged files, which a recovery would lack. */
static const char *get_cache_path(struct backup_job *job)
{
    return arena_printf(&job->mem, "%s/" BACKUP_CACHE,
                        job->order.discard ? job->workspace : job->root);
}

static void set_env(struct restic *r, const struct backup_credentials *keys)
{
    struct backup_job *job = r->job;
    const char *const variables[][2] = {
        {"PATH", ROOT_ENV_PATH},
        {"RESTIC_REPOSITORY", r->repository},
        {"RESTIC_CACHE_DIR", get_cache_path(job)},
        {"TMPDIR", job->workspace},
        {"TZ", "UTC"},
        {"AWS_ACCESS_KEY_ID", keys->access_key},
        {"AWS_SECRET_ACCESS_KEY", keys->secret_key},
        {"AWS_SESSION_TOKEN", keys->session_token},
        {"AWS_DEFAULT_REGION", keys->region},
    };
    size_t n = 0;

    r->env = arena_array(&job->mem, ENV_MAX + OUTBOUND_PROXY_VARIABLES_MAX, sizeof(*r->env));
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++) {
        assert(n + 1 < ENV_MAX);
        if (variables[i][1])
            r->env[n++] = arena_printf(&job->mem, "%s=%s", variables[i][0], variables[i][1]);
    }
    if (!outbound_proxy_is_configured())
        return;
    for (char **proxy = outbound_proxy_get_env(&job->mem); *proxy; proxy++)
        r->env[n++] = *proxy;
}

bool restic_open(struct restic *ret, struct backup_job *job)
{
    struct backup_credentials keys;
    struct backup_target target;
    const char *error = backup_target_parse(&target, job->order.repository);

    *ret = (struct restic){
        .job = job, .kind = target.kind, .repository = arena_str(&job->mem, job->order.repository)};
    if (error)
        return backup_job_fail(job, "the repository %s", error);
    error = backup_credentials_parse(&keys, target.kind, job->order.credentials, &job->mem);
    if (error)
        return backup_job_fail(job, "the secret under `credentials` %s", error);
    if (job->order.next_password.len) {
        ret->next_password_file = create_memory_file(job, job->order.next_password);
        if (!ret->next_password_file)
            return false;
    }
    ret->password_file = create_memory_file(job, job->order.password);
    set_env(ret, &keys);
    return ret->password_file &&
           (target.kind != BACKUP_TARGET_SFTP || set_ssh_command(ret, &target, &keys));
}

/* The rest of the last line that has `start`; NULL: there is none. */
static const char *find_last_line(const char *text, const char *start, struct arena *mem)
{
    const char *at = NULL;

    for (const char *next = text; (next = strstr(next, start)) != NULL; next++)
        at = next;

    return at ? arena_printf(mem, "%.*s", (int)strcspn(at + strlen(start), "\r\n"),
                             at + strlen(start))
              : NULL;
}

/* restic's output ends with advice or a stack trace. The cause is in ssh's line, or in the "Fatal:" line. */
static bool fail_restic(struct restic *r, const struct subprocess *p)
{
    struct arena *mem = &r->job->mem;
    const char *ssh = find_last_line(p->errors, "subprocess ssh: ", mem);
    const char *fatal = find_last_line(p->errors, "Fatal: ", mem);
    const char *retried = find_last_line(p->errors, "returned error, ", mem);

    /* Newer versions retry even a wrong signature for 15 minutes. */
    if (p->status == SUBPROCESS_TIMED_OUT && retried)
        return backup_job_fail(r->job, "%s; it was %s", subprocess_reason(p, mem), retried);
    if (p->status < 0 || p->status == SUBPROCESS_ABSENT)
        return backup_job_fail(r->job, "%s", subprocess_reason(p, mem));
    if (fatal && strstr(fatal, "wrong password"))
        return backup_job_fail(r->job,
                               "the password does not open %s: set the secret to the one that "
                               "the repository was created with",
                               r->repository);
    if (strstr(p->errors, "is already locked"))
        return backup_job_fail(r->job,
                               "the repository is already locked by another restic. The lock of a "
                               "host that has failed expires after 30 minutes");
    /* restic may exit before it has passed on more of ssh's warning than the frame around it. */
    if (strstr(p->errors, "subprocess ssh: @@@") && !strstr(p->errors, "UNPROTECTED PRIVATE KEY"))
        return backup_job_fail(r->job, "restic: Host key verification failed.");
    /* After errors in single files, the last line only counts them. */
    const char *first = find_last_line(p->errors, "ignoring error for ", mem);

    if (first && fatal && !ssh)
        return backup_job_fail(r->job,
                               "restic: %s; `kith backups verify` finds damage in the repository. "
                               "The first error: %s",
                               fatal, first);
    return backup_job_fail(r->job, "restic: %s",
                           ssh     ? ssh
                           : fatal ? fatal
                                   : subprocess_reason(p, mem));
}

/* With --json, restic 0.18 prints its last error as JSON, and may put a stack trace into it. */
static void decode_exit_error(struct subprocess *call, struct arena *mem)
{
    const char *at = strstr(call->errors, "{\"message_type\":\"exit_error\"");
    json_t *error = at ? json_loads(at, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const char *message = json_string_value(json_object_get(error, "message"));

    if (message)
        call->errors =
            arena_printf(mem, "%.*sFatal: %s", (int)(at - call->errors), call->errors, message);
    json_decref(error);
}

static int run_once(struct restic *r, struct subprocess *call, const char *const *arguments)
{
    size_t n = 0, at = 0;

    while (arguments[n])
        n++;
    const char **argv = arena_array(&r->job->mem, n + 6, sizeof(*argv));

    argv[at++] = "restic";
    argv[at++] = "--cleanup-cache";
    argv[at++] = arena_printf(&r->job->mem, "--password-file=%s", r->password_file);
    if (r->sftp_option) {
        argv[at++] = "--option";
        argv[at++] = r->sftp_option;
    }
    memcpy(argv + at, arguments, n * sizeof(*argv));
    call->argv = argv;
    call->env = r->env;
    call->is_expendable = true;
    if (call->input)
        lseek(call->input, 0, SEEK_SET);
    if (subprocess_run(call, &r->job->mem) != 0)
        decode_exit_error(call, &r->job->mem);
    return call->status;
}

static int run_with_either_password(struct restic *r, struct subprocess *call,
                                    const char *const *arguments)
{
    if (run_once(r, call, arguments) == 0 || !r->next_password_file ||
        r->password_file == r->next_password_file || !strstr(call->errors, "wrong password"))
        return call->status;
    r->password_file = r->next_password_file;
    return run_once(r, call, arguments);
}

/* ---- locks ---- */

/* `restic unlock` removes only the locks of processes that have ended. Other replicas use the repository too. */
static bool run_when_unlocked(struct restic *r, struct subprocess *call)
{
    const char *const *arguments = call->argv;
    struct subprocess unlock = {.timeout_us = RESTIC_QUICK_US};

    for (unsigned tries = 1; run_with_either_password(r, call, arguments) != 0 &&
                             tries < LOCK_TRIES && strstr(call->errors, "is already locked");
         tries++) {
        (void)run_once(r, &unlock, (const char *[]){"unlock", NULL});
        usleep(randombytes_uniform(tries * LOCK_WAIT_US));
    }
    return call->status == 0 || fail_restic(r, call);
}

static bool takes_lock(const char *const *arguments)
{
    while (*arguments && strcmp(*arguments, "--no-lock") != 0)
        arguments++;
    return !*arguments;
}

/* Unlocks the repository once the socket closes. It keeps none of the task's locks and pipes, for which others wait. */
static void run_lock_guard(struct backup_job *job, int from)
{
    int null = open("/dev/null", O_WRONLY);
    struct restic r;
    pid_t pid = 0;

    if (null < 0 || dup2(from, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0 ||
        dup2(null, STDERR_FILENO) < 0)
        return;
    closefrom(STDERR_FILENO + 1);
    while (recv(STDIN_FILENO, &pid, sizeof(pid), 0) > 0)
        continue;
    if (!pid || !restic_open(&r, job))
        return;
    /* To restic, a process that has not been reaped is alive. */
    for (kith_time until_us = clock_now_us() + UNLOCK_US;
         kill(pid, 0) == 0 && clock_now_us() < until_us;)
        usleep(REAP_POLL_US);
    (void)run_with_either_password(&r, &(struct subprocess){.timeout_us = UNLOCK_US},
                                   (const char *[]){"unlock", "--no-cache", NULL});
}

/* A restic that is killed, alone or with this task, leaves its lock behind. Only this host can tell that it has
 * ended. Any other would wait for 30 minutes, and so fail the backups after a move, a reboot or a takeover. */
bool restic_run(struct restic *r, struct subprocess *call)
{
    int ends[2];

    if (!takes_lock(call->argv) || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return run_when_unlocked(r, call);
    pid_t guard = spawn_fork(/* death_signal= */ 0);

    if (guard == 0) {
        run_lock_guard(r->job, ends[0]);
        _exit(0);
    }
    close(ends[0]);
    if (guard > 0)
        setpgid(guard, guard); /* kithd kills the task's process group */
    call->pid_socket = ends[1];
    bool ok = run_when_unlocked(r, call), was_killed = call->status < 0 || call->status > 128;

    if (guard > 0 && !was_killed && kill(guard, SIGKILL) == 0)
        waitpid(guard, NULL, 0);
    close(ends[1]);
    call->pid_socket = 0;
    return ok;
}

/* ---- snapshots ---- */

static void read_tags(struct restic_snapshot *ret, const json_t *tags, struct arena *mem)
{
    struct backup_part *parts = arena_array(mem, json_array_size(tags), sizeof(*parts));
    const char **texts = arena_array(mem, json_array_size(tags) + 1, sizeof(*texts));

    ret->parts = parts;
    ret->tags = texts;
    for (size_t i = 0; i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));
        const char *equals = tag ? strchr(tag, '=') : NULL;

        texts[i] = arena_printf(mem, "%s", tag ? tag : "");
        if (equals && ret->parts_n < SNAPSHOT_INFO_PARTS_MAX_ITEMS &&
            ulid_parse(&parts[ret->parts_n].id, bytes_str(equals + 1)) == 0)
            parts[ret->parts_n++].name = arena_bytes(mem, bytes_of(tag, (size_t)(equals - tag)));
    }
}

static bool read_snapshot(struct restic_snapshot *ret, const json_t *object, struct arena *mem)
{
    const char *id = json_string_value(json_object_get(object, "id"));
    const char *host = json_string_value(json_object_get(object, "hostname"));
    const char *time = json_string_value(json_object_get(object, "time"));

    if (!id || strlen(id) > SNAPSHOT_INFO_ID_MAX || !*id || id[strspn(id, "0123456789abcdef")] ||
        !time || !rfc3339_read(time, &ret->time_ms))
        return false;
    ret->id = arena_printf(mem, "%s", id);
    ret->host = arena_printf(mem, "%s", host ? host : "");
    read_tags(ret, json_object_get(object, "tags"), mem);
    return true;
}

static int compare_by_time(const void *a, const void *b)
{
    const struct restic_snapshot *x = a, *y = b;

    return x->time_ms != y->time_ms ? (x->time_ms < y->time_ms ? -1 : 1) : strcmp(x->id, y->id);
}

/* restic exits with 0 after these warnings. One about a single file starts with "could not" in version 0.14, and with
 * "failed to" in 0.18. */
static bool read_warnings(struct backup_job *job, struct restic_snapshots *ret, const char *errors)
{
    static const char skipped[] = " load snapshot ";
    const char *unlisted = find_last_line(errors, "could not load snapshots: ", &job->mem);
    const char **ids = arena_array(&job->mem, strlen(errors) / strlen(skipped), sizeof(*ids));

    for (const char *at = errors; (at = strstr(at, skipped)) != NULL; at += strcspn(at, "\n"))
        ids[ret->unreadable_n++] =
            arena_printf(&job->mem, "%.*s", RESTIC_SHORT_ID, at + strlen(skipped));
    ret->unreadable = ids;
    return !unlisted || backup_job_fail(job, "restic cannot list the snapshots: %s", unlisted);
}

/* Without a lock, so that a full or read-only target can be read. */
static bool list_once(struct restic *r, struct restic_snapshots *ret, bool uses_cache)
{
    struct subprocess call = {.argv = (const char *[]){"snapshots", "--no-lock", "--json",
                                                       uses_cache ? NULL : "--no-cache", NULL},
                              .timeout_us = RESTIC_QUICK_US};

    *ret = (struct restic_snapshots){0};
    if (!restic_run(r, &call)) {
        ret->absent = strstr(call.errors, "Is there a repository at") ||
                      strstr(call.errors, "bucket does not exist");
        return false;
    }
    if (!read_warnings(r->job, ret, call.errors))
        return false;
    /* With --cleanup-cache a line about that may come first. */
    const uint8_t *line =
        call.output.len ? memrchr(call.output.data, '\n', call.output.len - 1) : NULL;
    size_t skip = line ? (size_t)(line - call.output.data) : 0;
    json_t *list = call.output.len ? json_loadb((const char *)call.output.data + skip,
                                                call.output.len - skip, JSON_DECODE_ANY, NULL)
                                   : NULL;
    struct restic_snapshot *items =
        arena_array(&r->job->mem, json_array_size(list), sizeof(*items));
    bool ok = json_is_array(list) || json_is_null(list);

    for (; ok && ret->count < json_array_size(list); ret->count++)
        ok = read_snapshot(&items[ret->count], json_array_get(list, ret->count), &r->job->mem);
    json_decref(list);
    if (ok && ret->count)
        qsort(items, ret->count, sizeof(*items), compare_by_time);
    ret->items = items;
    return ok || backup_job_fail(r->job, "cannot read restic's list of snapshots");
}

/* restic 0.14 caches a file that it has read wrongly, and then never reads the intact one. */
static void evict_snapshot(struct backup_job *job, const char *id)
{
    struct backup_entries caches = backup_job_list(job, get_cache_path(job));

    for (size_t i = 0; i < caches.count; i++) {
        struct backup_entries files = backup_job_list(
            job, arena_printf(&job->mem, "%s/snapshots/%.2s", caches.items[i].path, id));

        for (size_t k = 0; k < files.count; k++) {
            if (strncmp(files.items[k].name, id, RESTIC_SHORT_ID) == 0)
                unlink(files.items[k].path);
        }
    }
}

/* The expiry of another replica can remove a snapshot while restic lists them. */
bool restic_list(struct restic *r, struct restic_snapshots *ret)
{
    for (int tries = 1; list_once(r, ret, /* uses_cache= */ true); tries++) {
        for (size_t i = 0; i < ret->unreadable_n; i++)
            evict_snapshot(r->job, ret->unreadable[i]);
        if (!ret->unreadable_n || tries == LIST_TRIES)
            return true;
    }
    return false;
}

bool restic_check_complete(struct backup_job *job, const struct restic_snapshots *all)
{
    return !all->unreadable_n ||
           backup_job_fail(
               job,
               "the snapshot %s is unreadable, and may be the newest. `kith restore --snapshot` takes another one. "
               "If it is damaged, move the file snapshots/%s* out of the repository",
               all->unreadable[0], all->unreadable[0]);
}

bool restic_check_snapshot_files(struct restic *r)
{
    struct restic_snapshots all;

    return list_once(r, &all, /* uses_cache= */ false) && restic_check_complete(r->job, &all);
}

static bool read_serial(uint64_t *ret, const struct restic_snapshot *s)
{
    struct bytes text = restic_find_label(
        s, strcmp(s->host, RESTIC_SECRETS) == 0 ? RESTIC_SECRETS_SERIAL : "serial");

    return text.len && ascii_read_number(text, INT64_MAX, ret) && *ret;
}

/* Whether `s` was made before `other`, although its date is later. Older versions wrote no serials. */
static bool is_postdated(const struct restic_snapshot *s, const struct restic_snapshot *other)
{
    int64_t future_ms = (clock_wall_us() + KITH_MIN) / KITH_MS;
    uint64_t serial, other_serial;

    if (!read_serial(&other_serial, other))
        return false;
    return read_serial(&serial, s) ? serial < other_serial : s->time_ms > future_ms;
}

const struct restic_snapshot *restic_find_newest(const struct restic_snapshots *all,
                                                 const char *host, int64_t until_ms)
{
    const struct restic_snapshot *newest = NULL;

    for (size_t i = 0; i < all->count; i++) {
        const struct restic_snapshot *s = &all->items[i];

        if (strcmp(s->host, host) == 0 &&
            (until_ms ? s->time_ms <= until_ms : !newest || !is_postdated(s, newest)))
            newest = s;
    }
    return newest;
}

const struct backup_part *restic_find_part(const struct restic_snapshot *s, struct bytes name)
{
    for (uint32_t i = 0; i < s->parts_n; i++) {
        if (bytes_equal(s->parts[i].name, name))
            return &s->parts[i];
    }
    return NULL;
}

struct bytes restic_find_label(const struct restic_snapshot *s, const char *key)
{
    size_t len = strlen(key);

    for (const char *const *tag = s->tags; *tag; tag++) {
        if (strncmp(*tag, key, len) == 0 && (*tag)[len] == ':')
            return bytes_str(*tag + len + 1);
    }
    return bytes_str("");
}

const char *restic_host(struct backup_job *job)
{
    return arena_printf(&job->mem, RESTIC_SLOT_PREFIX BYTES_FMT, BYTES_ARG(job->order.slot));
}
