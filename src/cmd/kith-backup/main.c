/*
 * kith-backup DATA KITH_RUN: one task of a backup or a restore, for kithd (src/core/control/storage/backup_runs.h).
 *
 * Descriptor 3 is a file with a backup_order, which is replaced with the result. After a failure the exit status is 1,
 * and the standard error has one line with the reason.
 */
#include "core/pki/keys.h"
#include "core/wire/text.h"
#include "lib/base/version.h"
#include "lib/os/file.h"
#include "workload/runtime/program_fd.h"
#include "workload/storage/backup_task.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define ORDER_MAX ((size_t)32 << 20)

static bool read_order(struct backup_job *job)
{
    struct buf encoded = {0};
    struct wire_error err;
    bool ok = fcntl(PROGRAM_FD, F_SETFD, FD_CLOEXEC) == 0 &&
              file_read(&encoded, arena_printf(&job->mem, "/proc/self/fd/%d", PROGRAM_FD),
                        ORDER_MAX) == 0 &&
              backup_order_decode(&job->order, arena_bytes(&job->mem, buf_bytes(&encoded)),
                                  &job->mem, &err) == 0;

    buf_deinit(&encoded);
    return ok || backup_job_fail(job, "kith-backup cannot read its request: restart kithd");
}

static bool write_result(struct backup_job *job, const struct buf *result)
{
    return (ftruncate(PROGRAM_FD, 0) == 0 &&
            (!result->len ||
             pwrite(PROGRAM_FD, result->data, result->len, 0) == (ssize_t)result->len)) ||
           backup_job_fail(job, "cannot write the result: %s", strerror(errno));
}

int main(int argc, char **argv)
{
    struct buf result = {0};

    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("kith-backup %s\n", kith_version) < 0;
    bool plain_pool = argc == 4 && strcmp(argv[3], "--plain-pool") == 0;

    if (argc != 3 && !plain_pool) {
        fputs(
            "usage: kith-backup DATA KITH_RUN [--plain-pool]\nkithd runs it; use `kith backups` and `kith restore`.\n",
            stderr);
        return argc == 2 && strcmp(argv[1], "--help") == 0 ? 0 : 2;
    }
    struct backup_job job = {.data = argv[1], .kith_run = argv[2], .plain_pool = plain_pool};

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    keys_init();
    bool ok = read_order(&job) && backup_task_run(&job, &result) && write_result(&job, &result);

    if (!ok)
        fprintf(stderr, BYTES_FMT "\n",
                BYTES_ARG(wire_text_sanitize(&job.mem, buf_bytes(&job.why),
                                             BACKUP_STATUS_ROW_MESSAGE_MAX)));
    buf_deinit(&result);
    buf_deinit(&job.why);
    arena_deinit(&job.mem);
    return !ok;
}
