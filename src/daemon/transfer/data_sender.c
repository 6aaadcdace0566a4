#include "daemon/transfer/data_sender.h"

#include "daemon/transfer/manifest.h"
#include "daemon/transfer/program.h"
#include "lib/base/mem.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/procenv.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct data_sender {
    struct pollset *set;
    const char *data;
};

struct transfer {
    struct program program;
    struct stream *stream;
};

struct data_sender *data_sender_new(struct pollset *set, const char *data)
{
    struct data_sender *sender = mem_alloc(sizeof(*sender));

    *sender = (struct data_sender){.set = set, .data = data};
    return sender;
}

void data_sender_free(struct data_sender *sender)
{
    mem_free(sender);
}

/* The stream stays open until all of rsync's output is sent. Then on_stream_ended() is called. */
static void on_program_ended(void *arg, int status, const char *why)
{
    struct transfer *transfer = arg;

    stream_finish(transfer->stream, status == 0 ? NULL : why);
}

static void on_stream_ended(void *arg, const struct stream_result *result)
{
    struct transfer *transfer = arg;

    (void)result;
    program_stop(&transfer->program);
    mem_free(transfer);
}

/* Accepts only letters, because rsync's capability flags become part of its command line. */
static bool is_capability_list(struct bytes b)
{
    for (size_t i = 0; i < b.len; i++) {
        if (!isalpha(b.data[i]))
            return false;
    }
    return true;
}

/* Starts rsync on a view of `dir` in which no symbolic link is followed, where supported (beneath_open_view()).
 * Otherwise a running container could replace a directory by a link to the host's files while rsync reads it. */
static int start_as_root(struct transfer *transfer, struct pollset *set, struct program_plan *plan,
                         const char *dir, struct buf *why)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc = 1;

    plan->extra_fd = fd >= 0 ? beneath_open_view(fd) : -1;
    if (plan->extra_fd < 0) {
        buf_printf(why, "cannot open %s: %s", dir, strerror(errno));
    } else {
        rc = program_start(&transfer->program, set, plan, why);
        close(plan->extra_fd);
    }
    if (fd >= 0)
        close(fd);
    return rc;
}

static int start_sender(struct transfer *transfer, struct pollset *set, const char *dir,
                        const struct stat *st, const struct data_stream_header *wanted,
                        struct stream_user *ret, struct arena *mem, struct buf *why)
{
    /* The arguments that the rsync client in move.c would pass to a remote rsync. */
    struct program_plan plan = {
        .uid = st->st_uid,
        .gid = st->st_gid,
        .argv = {"rsync", "--server", "--sender",
                 arena_printf(mem, "-lHogDtpAXrSze." BYTES_FMT, BYTES_ARG(wanted->capabilities)),
                 "--compress-choice=lz4", "--inplace"},
        .piped = true,
        .on_exit = on_program_ended,
        .arg = transfer};
    const char **next = plan.argv;

    while (*next)
        next++;
    if (wanted->numeric_ids)
        *next++ = "--numeric-ids";
    *next++ = ".";
    *next = st->st_uid == 0 ? arena_printf(mem, "/proc/self/fd/%d/", PROGRAM_FD)
                            : arena_printf(mem, "%s/", dir);
    if (wanted->manifest)
        manifest_set_command(&plan, *next, /* flush= */ !wanted->last, mem);
    else if (wanted->last && !ulid_is_zero(&wanted->lineage))
        lineage_mark_copied(dir, &wanted->lineage);
    buf_str(why, "on the other host: ");
    if (st->st_uid == 0 ? start_as_root(transfer, set, &plan, dir, why)
                        : program_start(&transfer->program, set, &plan, why))
        return 1;
    *ret = (struct stream_user){
        .from_fd = plan.from_fd, .to_fd = plan.to_fd, .ended = on_stream_ended, .arg = transfer};
    return 0;
}

int data_sender_accept(void *arg, struct stream *s, const struct stream_call *call,
                       struct stream_user *ret, struct buf *why)
{
    struct data_sender *sender = arg;
    struct arena mem = {0};
    struct data_stream_header wanted;
    struct wire_error err;
    struct stat st;
    char *dir = NULL;
    int failed = data_stream_header_decode(&wanted, call->header, &mem, &err);

    if (!failed)
        dir = procenv_data_dir(&mem, sender->data, wanted.service, wanted.slot);
    if (dir)
        lineage_create_unused(dir);
    if (failed || !dir || !is_capability_list(wanted.capabilities)) {
        buf_str(why, "the request does not specify which data");
        failed = 1;
    } else if (lineage_is_hidden(dir, why)) {
        failed = 1;
    } else if (lstat(dir, &st) != 0 || !S_ISDIR(st.st_mode)) {
        buf_printf(why, "that host has no data of " BYTES_FMT "/" BYTES_FMT,
                   BYTES_ARG(wanted.service), BYTES_ARG(wanted.slot));
        failed = 1;
    } else if (wanted.manifest && !manifest_is_reliable(dir)) {
        buf_str(why, "its file system does not record all changes");
        failed = 1;
    } else if (!ulid_is_zero(&wanted.lineage)) {
        failed = !lineage_verify(dir, &wanted.lineage, why);
    }
    if (!failed) {
        struct transfer *transfer = mem_alloc(sizeof(*transfer));

        transfer->stream = s;
        failed = start_sender(transfer, sender->set, dir, &st, &wanted, ret, &mem, why);
        if (failed)
            mem_free(transfer);
    }
    arena_deinit(&mem);
    return failed;
}
