#include "workload/storage/saving.h"

#include "core/wire/text.h"
#include "formats/view/rfc3339.h"
#include "lib/os/clock.h"
#include "workload/runtime/exec_plan.h"
#include "workload/storage/backup_history.h"
#include "workload/storage/backup_snapshot.h"
#include "workload/storage/expiry.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pausing.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/restic.h"
#include "workload/storage/secrets_file.h"
#include "workload/storage/wal_saving.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BEFORE_OUTPUT_MAX ((size_t)1 << 20)
#define SLOW_PASS_US      (2 * KITH_SEC) /* after a slower pass much may have changed, so run another */

/* ---- prepare ---- */

/* restic would create missing parent directories, even on the underlying disk of an unmounted file system. */
static bool has_parent(struct restic *r)
{
    const char *parent = arena_printf(
        &r->job->mem, "%.*s", (int)(strrchr(r->repository, '/') - r->repository), r->repository);
    struct stat st;

    if (stat(parent, &st) == 0 && S_ISDIR(st.st_mode))
        return true;
    return backup_job_fail(r->job, "this host has no directory %s: create it, or mount it", parent);
}

/* `restic init` refuses to touch an existing repository. */
static bool open_or_create(struct restic *r, struct restic_snapshots *ret)
{
    struct backup_job *job = r->job;
    struct subprocess init = {.argv = (const char *[]){"init", NULL},
                              .timeout_us = RESTIC_QUICK_US};

    if (r->kind == BACKUP_TARGET_DIRECTORY && !has_parent(r))
        return false;
    if (restic_list(r, ret) || !ret->absent)
        return !job->why.len;
    if (!job->order.may_create)
        return backup_job_fail(
            job,
            "the repository with the earlier backups cannot be found (%s). If it is "
            "lost, `kith backups run --force` creates a new one",
            buf_cstr(&job->why));
    buf_reset(&job->why);
    if (r->next_password_file) /* the rotation may not know this repository */
        r->password_file = r->next_password_file;
    return restic_run(r, &init);
}

static bool run_before_hook(struct backup_job *job)
{
    const struct hook_spec *hook = &job->order.pre_hook;
    struct exec_plan plan = {.data = job->data,
                             .kith_run = job->kith_run,
                             .instance = job->order.instances[0],
                             .argv = hook->argv,
                             .argv_n = hook->argv_n,
                             .timeout_ms = hook->timeout_ms};
    char **argv, **env;

    if (!exec_plan_build(&plan, &argv, &env, &job->mem))
        return backup_job_fail(job, "the instance has ended before its command could run");
    struct subprocess command = {.argv = (const char *const *)argv,
                                 .env = env,
                                 .timeout_us = hook->timeout_ms * KITH_MS,
                                 .output_max = BEFORE_OUTPUT_MAX};
    int status = subprocess_run(&command, &job->mem);

    if (status == SUBPROCESS_OVERFLOW)
        return backup_job_fail(job,
                               "the command under `before` has printed more than 1 MiB, which is "
                               "not saved: have it write to a file in a volume");
    if (status == SUBPROCESS_TIMED_OUT)
        return backup_job_fail(job, "the command under `before` has not finished within %u ms",
                               hook->timeout_ms);
    return status == 0 || backup_job_fail(job, "the command under `before` has failed: %s",
                                          subprocess_reason(&command, &job->mem));
}

static bool copy_running(struct backup_job *job)
{
    return local_copy_update(job, /* strict= */ true);
}

bool saving_prepare(struct backup_job *job)
{
    struct restic_snapshots all;
    struct restic r;

    if (!backup_snapshot_delete(job, job->order.workspace) || !restic_open(&r, job) ||
        !open_or_create(&r, &all) || !backup_history_plan(job, &all) || !expiry_prepare(job, &all))
        return false;
    if (!backup_job_remove(job, backup_job_path(job, BACKUP_RESTORE)) ||
        !backup_job_remove(job, backup_job_path(job, BACKUP_WAL)) ||
        (job->order.instances_n && !run_before_hook(job)))
        return false;
    job->result.plan.from_pool = backup_snapshot_is_possible(job);
    wal_saving_plan(job, &all);
    if (job->result.plan.from_pool)
        return local_copy_remove(job) && backup_snapshot_take(job);
    kith_time began_us = clock_now_us();

    if (!job->order.pause_ms)
        return pool_wal_copy_parts(job, copy_running);
    return local_copy_update(job, /* strict= */ false) &&
           (clock_now_us() - began_us < SLOW_PASS_US ||
            local_copy_update(job, /* strict= */ false));
}

static bool copy_paused(struct backup_job *job)
{
    struct pausing pause;
    bool copied = pausing_begin(&pause, job) && local_copy_complete(job);

    return pausing_end(&pause, job) && copied;
}

bool saving_capture(struct backup_job *job)
{
    return pool_wal_copy_parts(job, copy_paused);
}

/* ---- upload ---- */

/* The last line of `restic backup --json` is its summary. */
static bool read_snapshot_id(struct backup_job *job, struct bytes output)
{
    const uint8_t *line = output.len ? memrchr(output.data, '\n', output.len - 1) : NULL;
    size_t skip = line ? (size_t)(line - output.data) : 0;
    json_t *summary = output.len
                          ? json_loadb((const char *)output.data + skip, output.len - skip, 0, NULL)
                          : NULL;
    const char *id = json_string_value(json_object_get(summary, "snapshot_id"));

    if (id)
        job->result.snapshot = wire_text_sanitize(
            &job->mem, bytes_of(id, strnlen(id, RESTIC_SHORT_ID)), BACKUP_RESULT_SNAPSHOT_MAX);
    json_decref(summary);
    return job->result.snapshot.len || backup_job_fail(job, "restic has reported no snapshot");
}

/* In restic's time zone, which is UTC. Go also reads a fraction after the seconds. */
static const char *format_time_flag(struct backup_job *job)
{
    struct rfc3339 time = rfc3339_text(job->order.at_ms);

    return arena_printf(&job->mem, "--time=%.10s %.12s", time.s, time.s + strlen("2026-12-24T"));
}

static bool save_data(struct restic *r)
{
    struct backup_job *job = r->job;
    const char **argv = arena_array(&job->mem, 9 + 2 * job->order.parts_n, sizeof(*argv));
    struct subprocess call = {.argv = argv,
                              .cwd = job->order.plan.from_pool ? backup_snapshot_parts_path(job)
                                                               : backup_job_path(job, BACKUP_COPY)};
    const char *wal_labels = wal_saving_describe(job, call.cwd);
    size_t n = 0;

    argv[n++] = "backup";
    argv[n++] = "--json";
    argv[n++] = "--quiet";
    argv[n++] = arena_printf(&job->mem, "--host=%s", restic_host(job));
    argv[n++] = format_time_flag(job);
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];

        if (access(arena_printf(&job->mem, "%s/" BYTES_FMT, call.cwd, BYTES_ARG(part->name)),
                   F_OK) != 0)
            return backup_job_fail(job, "the local copy in %s was removed meanwhile", call.cwd);
        argv[n++] = arena_printf(&job->mem, "--tag=" BYTES_FMT "=%s", BYTES_ARG(part->name),
                                 ulid_text(&part->id).s);
    }
    if (wal_labels)
        argv[n++] = arena_printf(&job->mem, "--tag=%s", wal_labels);
    argv[n++] = arena_printf(&job->mem, "--tag=%s", backup_history_make_labels(job, call.cwd));
    argv[n] = ".";
    return restic_run(r, &call) && read_snapshot_id(job, call.output);
}

static bool save_secrets(struct restic *r)
{
    struct backup_job *job = r->job;
    const char *label =
        arena_printf(&job->mem, "--tag=" RESTIC_SECRETS_SERIAL ":%" PRIu64, job->order.plan.serial);
    struct subprocess call = {
        .argv = (const char *[]){"backup", "--quiet", "--stdin", "--host=" RESTIC_SECRETS,
                                 "--stdin-filename=" RESTIC_SECRETS_FILE, format_time_flag(job),
                                 label, NULL},
        .cwd = "/",
        .input = spawn_create_memfd(
            secrets_file_write(job->order.secrets, job->order.secrets_n, &job->mem))};

    if (call.input < 0)
        return backup_job_fail(job, "cannot create a file in memory: %s", strerror(errno));
    return restic_run(r, &call);
}

bool saving_upload(struct backup_job *job)
{
    struct restic r;
    bool saved =
        restic_open(&r, job) && (!job->order.secrets_n || save_secrets(&r)) && save_data(&r);
    const char *why = arena_str(&job->mem, buf_bytes(&job->why));

    (void)backup_snapshot_delete(job, job->order.workspace); /* the next backup tries again */
    if (!saved)
        return backup_job_fail(job, "%s", why);
    if (!job->result.suspension.snapshot.len && !expiry_run(&r))
        job->result.text =
            wire_text_sanitize(&job->mem,
                               bytes_str(arena_printf(&job->mem, "old backups were not removed: %s",
                                                      buf_cstr(&job->why))),
                               BACKUP_RESULT_TEXT_MAX);
    wal_saving_finish(&r);
    return true;
}
