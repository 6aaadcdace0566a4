#include "workload/storage/restore_probe.h"

#include "core/wire/gen/run.h"
#include "lib/os/spawn.h"
#include "workload/runtime/program_fd.h"

#include <fts.h>
#include <signal.h>
#include <sodium.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Other backups are spared the probe, which may have to fetch the image. */
static bool has_database(char *download)
{
    FTS *walk = fts_open((char *[]){download, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT,
                         /* compar= */ NULL);
    bool found = false;

    for (const FTSENT *entry; walk && !found && (entry = fts_read(walk));)
        found = strcmp(entry->fts_name, "PG_VERSION") == 0;
    if (walk)
        fts_close(walk);
    return found;
}

static struct bytes locate_part(struct backup_job *job, const char *download, struct bytes name)
{
    return bytes_str(arena_printf(&job->mem, "%s/" BYTES_FMT, download, BYTES_ARG(name)));
}

static void mount_download(struct run_intent *intent, struct backup_job *job, const char *download)
{
    struct container_spec *container = &intent->container;
    struct mount_spec *mounts = arena_array(&job->mem, container->mounts_n + 1, sizeof(*mounts));

    for (uint32_t i = 0; i < container->mounts_n; i++) {
        mounts[i] = container->mounts[i];
        if (mounts[i].kind != MOUNT_KIND_VOLUME)
            continue;
        mounts[i].kind = MOUNT_KIND_HOST;
        mounts[i].host = locate_part(job, download, mounts[i].host);
        mounts[i].must_exist = false; /* a read-only volume is not in the backup */
    }
    container->mounts = mounts;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        if (job->order.parts[i].directory.len)
            intent->data_dir = locate_part(job, download, job->order.parts[i].name);
    }
}

/* Returns a file in memory with the run_intent, or -1. */
static int create_intent(struct backup_job *job, const char *download)
{
    struct buf encoded = {0};
    struct run_intent intent;
    struct wire_error err;

    if (run_intent_decode(&intent, job->order.probe, &job->mem, &err) != 0)
        return -1;
    mount_download(&intent, job, download);
    if (wire_check(&run_intent_struct, &intent, &err) != 0)
        return -1;
    run_intent_encode(&encoded, &intent);
    int fd = spawn_create_memfd(buf_bytes(&encoded));

    sodium_memzero(encoded.data, encoded.len);
    buf_deinit(&encoded);
    return fd;
}

/* The refusal is the probe's last line. Its second sentence is advice for a deploy. */
static const char *extract_cause(struct bytes errors, struct arena *mem)
{
    while (errors.len && errors.data[errors.len - 1] == '\n')
        errors.len--;
    char *text = arena_str(mem, errors), *newline = strrchr(text, '\n');
    char *cause = newline ? newline + 1 : text, *end = strstr(cause, ". ");

    if (end)
        *end = '\0';
    return cause;
}

bool restore_probe_check(struct backup_job *job, const char *download)
{
    int intent = job->order.probe.len && has_database(arena_printf(&job->mem, "%s", download))
                     ? create_intent(job, download)
                     : -1;
    struct buf errors = {0};

    if (intent < 0)
        return true;
    struct spawn_plan plan = {.argv =
                                  (const char *[]){job->kith_run, "probe", job->data, "0", NULL},
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_ERROR_PIPE, intent},
                              .fds_n = PROGRAM_FD + 1,
                              .death_signal = SIGTERM};
    struct spawn_result result =
        spawn_run_monitored(&plan, &(struct spawn_monitor){.errors = &errors});
    bool is_refused = !result.error && WIFEXITED(result.status) &&
                      WEXITSTATUS(result.status) == PROGRAM_PROBE_REFUSED;

    if (is_refused)
        backup_job_fail(
            job, "the snapshot " BYTES_FMT " does not fit the service's image: %s. %s",
            BYTES_ARG(job->result.snapshot), extract_cause(buf_bytes(&errors), &job->mem),
            job->order.discard
                ? "Test a backup that this image has written"
                : "Its data are unchanged. Choose another backup, or stop the service to "
                  "restore this one anyway, and then deploy its image or use --upgrade-data");
    close(intent);
    buf_deinit(&errors);
    return !is_refused;
}
