#include "daemon/transfer/move.h"

#include "core/wire/frame.h"
#include "daemon/transfer/data_sender.h"
#include "daemon/transfer/file_check.h"
#include "daemon/transfer/manifest.h"
#include "daemon/transfer/program.h"
#include "daemon/transfer/rsh_call.h"
#include "daemon/transfer/staging_dir.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define DISK_CHECK_US KITH_SEC /* interval of free-space checks during a copy */
/* exit status: source files vanished, which is normal under a running service */
#define RSYNC_VANISHED 24
/* exit status of `kith-run probe` if the host is at fault (CHILD_HOST_ERROR) */
#define PROBE_HOST_FAULT  2
#define PROBE_REFUSED     3
#define SHELL_PROGRAM_MAX (64u << 20)

enum state {
    STATE_QUEUED,
    STATE_LISTING,
    STATE_COPYING,
    STATE_BACKOFF,
    STATE_SYNCING,
    STATE_CLEANING,
    STATE_PREPARING
};

/* The manifest that a staging directory was last brought up to date with. It is not stored, because after a power loss
 * a staged file may have the right size and time but wrong contents. */
struct baseline {
    LIST_ENTRY(baseline) link;
    struct ulid lineage, source;
    struct buf manifest;
};

struct move {
    TAILQ_ENTRY(move) link;
    struct mover *mover;
    struct effect_move_data effect; /* its strings are allocated in `mem` */
    struct arena mem;
    struct staging_dir dir;
    enum state state;
    struct program program; /* rsync, sync, rm, tar or kith-run */
    int shell_fd;           /* Socket to rsync's remote shell, or for the manifest. -1: none. */
    struct pollset_item shell_item;
    struct stream *stream;
    int probe_fd; /* the input of a probe, and then the result of an inspection; -1: none */
    struct buf result;
    struct buf previous, manifest; /* of the previous pass, and of this one */
    bool is_listed;                /* the manifest was requested */
    bool is_tracked;               /* it is complete, so rsync can rely on sizes and times */
    struct buf why;                /* the error of the last stream or step; empty: none */
    struct lineage_found found;    /* describes any data that was already at the destination */
    bool retryable;                /* the stream's failure was transient */
    bool host_fault;               /* the failure is this host's fault */
    bool is_refused;               /* as in event_data_moved */
    uint64_t bytes;
    kith_time progress_us; /* when a stream last closed with data received, or the move started */
    kith_time next_tick_us, backoff_us;
};

TAILQ_HEAD(move_list, move);
LIST_HEAD(baseline_list, baseline);

struct mover {
    const struct mover_config *config;
    struct move_list list;
    struct baseline_list baselines;
    bool has_shell; /* prepare_remote_shell() has copied kith-run */
};

static void start_next(struct mover *mover);

/* ---- baselines ---- */

static void free_baseline(struct baseline *b)
{
    buf_deinit(&b->manifest);
    mem_free(b);
}

/* Only a live pass that succeeds leaves a new one. */
static void take_baseline(struct move *m)
{
    struct baseline *b = LIST_FIRST(&m->mover->baselines);

    while (b && !ulid_equal(&b->lineage, &m->effect.lineage))
        b = LIST_NEXT(b, link);
    if (!b)
        return;
    if (ulid_equal(&b->source, &m->effect.from)) {
        m->previous = b->manifest;
        b->manifest = (struct buf){0};
    }
    LIST_REMOVE(b, link);
    free_baseline(b);
}

static void leave_baseline(struct move *m)
{
    struct buf *manifest = m->is_tracked ? &m->manifest : &m->previous;
    struct baseline *b = mem_alloc(sizeof(*b));

    *b = (struct baseline){
        .lineage = m->effect.lineage, .source = m->effect.from, .manifest = *manifest};
    *manifest = (struct buf){0};
    LIST_INSERT_HEAD(&m->mover->baselines, b, link);
}

/* ---- finishing a move ---- */

static void close_shell(struct move *m)
{
    pollset_remove(&m->shell_item);
    if (m->shell_fd >= 0)
        close(m->shell_fd);
    m->shell_fd = -1;
}

static void stop_transfer(struct move *m)
{
    program_stop(&m->program);
    if (m->stream)
        stream_abort(m->stream, "the move was cancelled");
    close_shell(m);
}

static void free_move(struct move *m)
{
    stop_transfer(m);
    TAILQ_REMOVE(&m->mover->list, m, link);
    if (m->probe_fd >= 0)
        close(m->probe_fd);
    buf_deinit(&m->result);
    buf_deinit(&m->previous);
    buf_deinit(&m->manifest);
    buf_deinit(&m->why);
    arena_deinit(&m->mem);
    mem_free(m);
}

/* Reports the result, frees the move and starts the next one. An empty `why` means success. */
static void finish_move(struct move *m, const char *why)
{
    struct mover *mover = m->mover;
    struct event_data_moved e = {.number = m->effect.number,
                                 .bytes = m->bytes,
                                 .why = bytes_str(why),
                                 .retained_lineage = m->found.retained,
                                 .host_fault = m->host_fault,
                                 .is_refused = m->is_refused,
                                 .result = buf_bytes(&m->result)};

    if (m->effect.pass != DATA_PASS_GIVE_UP && m->effect.number != 0)
        mover->config->on_moved(mover->config->arg, &e);
    free_move(m);
    start_next(mover);
}

/* A removal would find nothing below a disk that is not mounted, and must not pass for done. */
static bool finish_if_unreachable(struct move *m)
{
    struct buf why = {0};
    bool removes_data =
        m->effect.pass == DATA_PASS_REMOVE && !bytes_equal_str(m->effect.service, BLOBS_SERVICE);
    bool is_unreachable = removes_data ? !lineage_check_disk(m->dir.target, &why)
                                       : lineage_is_hidden(m->dir.target, &why);

    if (is_unreachable)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
    return is_unreachable;
}

/* ---- removing staged data ---- */

static void on_cleaned(void *arg, int status, const char *why)
{
    struct move *m = arg;
    struct buf text = {0};

    (void)status, (void)why;
    rmdir(m->dir.incoming); /* rm ran as the owner, who cannot write to the parent directory */
    buf_append(&text, m->why.data, m->why.len);
    finish_move(m, buf_cstr(&text));
    buf_deinit(&text);
}

static void remove_staged(struct move *m)
{
    struct program_plan plan = {.uid = m->dir.uid,
                                .gid = m->dir.gid,
                                .argv = {"rm", "-rf", "--one-file-system", m->dir.incoming, NULL},
                                .on_exit = on_cleaned,
                                .arg = m};
    struct buf why = {0};

    m->state = STATE_CLEANING;
    if (program_start(&m->program, m->mover->config->set, &plan, &why) != 0)
        on_cleaned(m, 1, NULL);
    buf_deinit(&why);
}

/* ---- after the copy ---- */

static void on_synced(void *arg, int status, const char *why)
{
    struct move *m = arg;
    struct buf error = {0};

    if (status != 0)
        buf_str(&error, why);
    else if (m->effect.pass == DATA_PASS_LIVE)
        leave_baseline(m);
    else if (lineage_install(m->dir.incoming, m->dir.target, &m->effect.lineage, &m->found,
                             &error) == 0 &&
             m->effect.checked && m->effect.pass == DATA_PASS_LAST)
        lineage_mark_copied(m->dir.target, &m->effect.lineage);
    finish_move(m, buf_cstr(&error));
    buf_deinit(&error);
}

/* Flushes the staged data to disk, because the other host may delete its copy once the move is reported as complete.
 * After a live pass, it leaves less to flush while the service is down. */
static void sync_staged(struct move *m)
{
    struct program_plan plan = {
        .argv = {"sync", "-f", m->dir.incoming, NULL}, .on_exit = on_synced, .arg = m};
    struct buf why = {0};

    m->state = STATE_SYNCING;
    if (program_start(&m->program, m->mover->config->set, &plan, &why) != 0)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
}

static void schedule_retry(struct move *m)
{
    log_line(LOG_WARN_, "data of " BYTES_FMT "/" BYTES_FMT " from " BYTES_FMT ": %s; retrying",
             BYTES_ARG(m->effect.service), BYTES_ARG(m->effect.slot), BYTES_ARG(m->effect.uri),
             buf_cstr(&m->why));
    m->state = STATE_BACKOFF;
    m->next_tick_us = clock_now_us() + m->backoff_us;
    m->backoff_us = kith_time_min(2 * m->backoff_us, MOVE_BACKOFF_MAX_US);
}

/* True if rsync's error only reports a closed connection. The stream's error then has the cause. */
static bool is_connection_error(const char *why)
{
    return strstr(why, "unexpectedly closed") || strstr(why, "Broken pipe") ||
           strstr(why, "Connection reset");
}

static void on_copied(void *arg, int status, const char *why)
{
    struct move *m = arg;
    bool live = m->effect.pass == DATA_PASS_LIVE;

    if (m->stream)
        stream_abort(m->stream, "rsync has exited");
    close_shell(m);
    if (status == 0 || (status == RSYNC_VANISHED && live)) {
        if (live && !m->effect.checked)
            finish_move(m, "");
        else
            sync_staged(m);
        return;
    }
    if (m->why.len > 0 && is_connection_error(why)) {
        if (m->retryable && clock_now_us() < m->progress_us + MOVE_TIMEOUT_US) {
            schedule_retry(m);
            return;
        }
    } else {
        buf_reset(&m->why);
        buf_str(&m->why, why);
    }
    if (strstr(why, "No space left"))
        remove_staged(m);
    else
        finish_move(m, buf_cstr(&m->why));
}

/* ---- rsync's remote shell ---- */

static void on_stream_ended(void *arg, const struct stream_result *result)
{
    struct move *m = arg;

    m->stream = NULL;
    m->bytes += result->received;
    if (result->received > 0) {
        m->progress_us = clock_now_us();
        m->backoff_us = MOVE_BACKOFF_MIN_US;
    }
    buf_reset(&m->why);
    buf_str(&m->why, result->why ? result->why : "");
    m->retryable = result->retryable;
    close_shell(m);
}

static void open_stream(struct move *m, struct bytes capabilities, const int fds[2],
                        stream_ended *ended)
{
    struct data_stream_header wanted = {.service = m->effect.service,
                                        .slot = m->effect.slot,
                                        .capabilities = capabilities,
                                        .numeric_ids = m->effect.numeric_ids,
                                        .lineage = m->effect.checked ? m->effect.lineage
                                                                     : (struct ulid){{0}},
                                        .last = m->effect.pass == DATA_PASS_LAST,
                                        .manifest = m->state == STATE_LISTING};
    struct stream_user user = {.from_fd = fds[0], .to_fd = fds[1], .ended = ended, .arg = m};
    struct buf header = {0};

    data_stream_header_encode(&header, &wanted);
    struct stream_call c = {.node = m->effect.from,
                            .purpose = bytes_str(STREAM_PURPOSE_DATA),
                            .header = buf_bytes(&header),
                            .rate = m->effect.rate};

    m->stream =
        stream_set_open(m->mover->config->streams, &c, m->effect.uri, &m->effect.cluster, &user);
    if (!m->stream) {
        close(fds[0]);
        close(fds[1]);
        buf_str(&m->why, "this host has too many streams");
        m->retryable = true;
        close_shell(m);
    }
    buf_deinit(&header);
}

/* The remote shell passes its stdin, its stdout and its arguments (src/workload/runner/rsh.h). */
static void on_shell_message(void *arg)
{
    struct move *m = arg;
    char argv[RSH_CALL_MAX + 1];
    int fds[2];
    size_t len = rsh_call_receive(m->shell_fd, argv, fds);

    pollset_want(&m->shell_item, 0); /* the shell sends only one message */
    if (len == 0)
        close_shell(m);
    else
        open_stream(m, rsh_call_capabilities(argv, len), fds, on_stream_ended);
}

/* ---- the manifest ---- */

static void on_manifest_data(void *arg)
{
    struct move *m = arg;
    char chunk[16 << 10];
    ssize_t got;

    while ((got = recv(m->shell_fd, chunk, sizeof(chunk), MSG_DONTWAIT)) > 0) {
        if (m->manifest.len <= MANIFEST_MAX)
            buf_append(&m->manifest, chunk, (size_t)got);
    }
    if (got == 0)
        pollset_want(&m->shell_item, 0);
}

/* The next tick starts the copy, because this also runs while a move is being freed. */
static void on_manifest_ended(void *arg, const struct stream_result *result)
{
    struct move *m = arg;

    m->stream = NULL;
    on_manifest_data(m);
    close_shell(m);
    /* Until the source has shown that its data are intact, an older copy on this host may be the last one. */
    if (!result->why && access(m->dir.target, F_OK) == 0 && rmdir(m->dir.incoming) == 0)
        lineage_reuse(m->dir.target, m->dir.incoming, &m->effect.lineage, /* needs_proof= */ true);
    m->is_tracked =
        !result->why && m->manifest.len == result->received &&
        manifest_outdate_files(m->dir.incoming, buf_bytes(&m->previous), buf_bytes(&m->manifest));
    m->state = STATE_BACKOFF;
    m->next_tick_us = m->progress_us = clock_now_us();
}

/* Returns false if the copy has to do without it. */
static bool request_manifest(struct move *m)
{
    int pair[2];

    m->is_listed = true;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    const int fds[] = {pair[1], fcntl(pair[1], F_DUPFD_CLOEXEC, 0)};

    if (fds[1] < 0) {
        close(pair[0]);
        close(pair[1]);
        return false;
    }
    m->shell_fd = pair[0];
    pollset_add_fd(m->mover->config->set, &m->shell_item, pair[0], on_manifest_data, m);
    m->state = STATE_LISTING;
    open_stream(m, (struct bytes){0}, fds, on_manifest_ended);
    if (!m->stream)
        m->state = STATE_COPYING;
    return m->stream != NULL;
}

/* ---- copying ---- */

/* If free space is below the reserve, aborts the move and returns true. */
static bool abort_if_disk_low(struct move *m)
{
    struct disk_space disk = disk_measure(m->dir.service);

    if (disk_has_space(disk, 0))
        return false;
    stop_transfer(m);
    buf_reset(&m->why);
    buf_printf(
        &m->why,
        "no space left for the data: this host needs its %llu MiB of free space as a reserve",
        (unsigned long long)(disk.free >> 20));
    remove_staged(m);
    return true;
}

/* Returns the path of rsync's remote shell, or NULL with the reason in *why. rsync runs as the service's user, who
 * may have no access to kith-run, for example below /root. So kith-run is copied into the data directory, once per
 * run of the daemon. */
static const char *prepare_remote_shell(struct move *m, struct buf *why)
{
    const struct mover_config *c = m->mover->config;
    char *path = arena_printf(&m->mem, "%s/rsh", c->data);
    struct buf program = {0};

    if (m->dir.uid == geteuid())
        return c->kith_run;
    if (m->mover->has_shell)
        return path;
    int r = file_read(&program, c->kith_run, SHELL_PROGRAM_MAX);

    if (r == 0)
        r = file_write(path, buf_bytes(&program), 0755);
    if (r == 0 && chmod(path, 0755) != 0) /* regardless of the umask */
        r = -errno;
    buf_deinit(&program);
    m->mover->has_shell = r == 0;
    if (r != 0)
        buf_printf(why, "cannot copy %s to %s: %s", c->kith_run, path,
                   r < 0 ? strerror(-r) : "it is missing or too large");
    return r == 0 ? path : NULL;
}

static int start_rsync(struct move *m, int child_fd, struct buf *why)
{
    const char *shell = prepare_remote_shell(m, why);

    if (!shell)
        return 1;
    struct program_plan plan = {
        .uid = m->dir.uid,
        .gid = m->dir.gid,
        .argv = {"rsync", "-aHAXS", "--inplace", "--delete", "-z",
                 "--compress-choice=lz4", /* holes are sent as zeros */
                 /* Compare nanoseconds: a file may change twice in a second. */
                 "--modify-window=-1", "-e", arena_printf(&m->mem, "'%s' rsh", shell)},
        .extra_fd = child_fd,
        .on_exit = on_copied,
        .arg = m};
    const char **next = plan.argv;

    while (*next)
        next++;
    /* A write through mmap to a page that is already dirty changes neither size nor time. */
    if (m->effect.pass == DATA_PASS_LAST && !m->is_tracked)
        *next++ = "--ignore-times";
    if (m->effect.numeric_ids)
        *next++ = "--numeric-ids";
    *next++ = "there:";
    *next = arena_printf(&m->mem, "%s/", m->dir.incoming);
    return program_start(&m->program, m->mover->config->set, &plan, why);
}

static void start_copy(struct move *m)
{
    int pair[2] = {-1, -1};
    struct buf why = {0};

    m->state = STATE_COPYING;
    m->next_tick_us = clock_now_us() + DISK_CHECK_US;
    pool_layout_unlink(m->dir.target); /* such a link points to data from before a failover */
    if (!m->effect.checked)
        lineage_reuse(m->dir.target, m->dir.incoming, &m->effect.lineage, /* needs_proof= */ false);
    int failed = staging_dir_make(&m->dir, &why);

    if (!failed && abort_if_disk_low(m))
        return;
    if (!failed && m->effect.checked && !m->is_listed && request_manifest(m))
        return;
    if (!failed && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        buf_str(&why, "out of file descriptors");
        failed = 1;
    }
    if (!failed) {
        m->shell_fd = pair[0];
        pollset_add_fd(m->mover->config->set, &m->shell_item, pair[0], on_shell_message, m);
        failed = start_rsync(m, pair[1], &why);
        close(pair[1]);
    }
    if (failed)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- a new volume ---- */

/* A failure is harmless: without an index, a sync saves the files that it replaces. */
static void on_indexed(void *arg, int status, const char *why)
{
    (void)status, (void)why;
    sync_staged(arg);
}

static void on_unpacked(void *arg, int status, const char *why)
{
    struct move *m = arg;
    const struct mover_config *c = m->mover->config;
    struct program_plan plan = {
        .argv = {c->kith_run, "index", m->dir.incoming, NULL}, .on_exit = on_indexed, .arg = m};
    bool is_import = m->effect.keep_times; /* it has no local directory to sync with */

    if (status != 0) {
        buf_printf(&m->why, "cannot unpack its seed: %s", why);
        remove_staged(m);
    } else if (is_import || program_start(&m->program, c->set, &plan, &m->why) != 0) {
        sync_staged(m);
    }
}

static void on_emptied(void *arg, int status, const char *why)
{
    struct move *m = arg;
    const char *files = arena_printf(&m->mem, "%s/" STORAGE_VOLUME_FILES, m->dir.incoming);
    struct buf error = {0};

    if (status != 0)
        buf_str(&error, why);
    else if (staging_dir_make(&m->dir, &error) == 0 &&
             (mkdir(files, 0755) != 0 || chmod(files, 0755) != 0))
        buf_printf(&error, "cannot create %s: %s", files, strerror(errno));
    if (!error.len && m->effect.seed.len) {
        struct program_plan plan = {
            .argv = {"tar", "--extract", "--numeric-owner", "--xattrs", "--xattrs-include=*",
                     "--acls", "--force-local", "--directory", files, "--file",
                     storage_blob_path(&m->mem, m->mover->config->data, m->effect.seed),
                     m->effect.keep_times ? NULL : "--touch", NULL},
            .on_exit = on_unpacked,
            .arg = m};

        (void)program_start(&m->program, m->mover->config->set, &plan, &error);
    }
    if (error.len)
        finish_move(m, buf_cstr(&error));
    else if (!m->effect.seed.len)
        sync_staged(m);
    buf_deinit(&error);
}

/* Creates a volume, and unpacks its seed archive, if any. Removes the remains of an interrupted attempt first. A
 * volume that exists at its final path is complete. */
static void create_volume(struct move *m)
{
    struct program_plan plan = {.argv = {"rm", "-rf", "--one-file-system", m->dir.incoming, NULL},
                                .on_exit = on_emptied,
                                .arg = m};
    struct buf why = {0};

    m->state = STATE_PREPARING;
    if (access(m->dir.target, F_OK) == 0)
        finish_move(m, "");
    else if (program_start(&m->program, m->mover->config->set, &plan, &why) != 0)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- files for an existing volume ---- */

static void on_merged(void *arg, int status, const char *why)
{
    finish_move(arg, status == 0 ? "" : why);
}

static void merge_files(struct move *m)
{
    const struct mover_config *c = m->mover->config;
    struct program_plan plan = {.uid = geteuid(),
                                .gid = getegid(),
                                .argv = {c->kith_run, "sync",
                                         storage_blob_path(&m->mem, c->data, m->effect.seed),
                                         m->dir.target, NULL},
                                .on_exit = on_merged,
                                .arg = m};
    struct lineage_want want = {.data = m->effect.lineage, .stateful = true};
    struct buf why = {0};

    m->state = STATE_PREPARING;
    if (lineage_prepare(m->dir.target, &want, &m->found, &why) != 0 ||
        program_start(&m->program, c->set, &plan, &why) != 0)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- whether an instance could start here ---- */

static void on_probed(void *arg, int status, const char *why)
{
    struct move *m = arg;

    m->host_fault = status == PROBE_HOST_FAULT;
    m->is_refused = status == PROBE_REFUSED;
    if (status == 0 && m->effect.pass == DATA_PASS_INSPECT)
        (void)file_read(&m->result, arena_printf(&m->mem, "/proc/self/fd/%d", m->probe_fd),
                        FRAME_MAX_BYTES);
    finish_move(m, status == 0 ? "" : program_strip_name(&m->program, why));
}

static bool is_probe(const struct effect_move_data *e)
{
    return e->pass == DATA_PASS_PROBE || e->pass == DATA_PASS_INSPECT ||
           e->pass == DATA_PASS_CHECK_FILES || e->pass == DATA_PASS_CLOSE_FILES;
}

static void start_probe(struct move *m)
{
    const struct mover_config *c = m->mover->config;
    int fd = memfd_create("probe", MFD_CLOEXEC);
    struct program_plan plan = {.uid = geteuid(),
                                .gid = getegid(),
                                .argv = {c->kith_run, "probe", c->data,
                                         arena_printf(&m->mem, "%" PRIu64, c->image_bytes), NULL},
                                .extra_fd = fd,
                                .on_exit = on_probed,
                                .arg = m};
    struct buf why = {0};

    if (m->effect.pass == DATA_PASS_INSPECT) {
        plan.argv[1] = "inspect";
        plan.argv[2] = m->dir.service;
        plan.argv[3] = c->data;
    }
    m->probe_fd = fd;
    m->state = STATE_PREPARING;
    if (fd < 0 ||
        write(fd, m->effect.probe.data, m->effect.probe.len) != (ssize_t)m->effect.probe.len)
        buf_printf(&why, "cannot run kith-run probe: %s", strerror(errno));
    if (why.len || !m->effect.probe.len || program_start(&m->program, c->set, &plan, &why) != 0)
        finish_move(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* Retires the data stored on this host, and makes remove_staged() delete that instead of the staging directory. */
static void retire_local_data(struct move *m)
{
    struct buf path = {0};

    lineage_retire(&path, m->dir.target, &m->effect.lineage, m->effect.checked);
    m->dir.incoming = arena_str(&m->mem, buf_bytes(&path));
    buf_deinit(&path);
}

/* Removal runs as the directory's owner, because the service, and with it the name of its user, may be gone. */
static void use_dir_owner(struct move *m)
{
    struct stat st;

    if (lstat(m->dir.incoming, &st) == 0) {
        m->dir.uid = st.st_uid;
        m->dir.gid = st.st_gid;
    }
}

/* A service is down, or cannot start, until such a move has finished. */
static bool is_urgent(const struct move *m)
{
    return m->effect.pass == DATA_PASS_LAST || m->effect.pass == DATA_PASS_CREATE ||
           m->effect.pass == DATA_PASS_SYNC;
}

static void start_move(struct move *m)
{
    m->progress_us = clock_now_us();
    m->backoff_us = MOVE_BACKOFF_MIN_US;
    take_baseline(m);
    if (!is_probe(&m->effect) && finish_if_unreachable(m))
        return;
    switch (m->effect.pass) {
    case DATA_PASS_REMOVE:
        retire_local_data(m);
        [[fallthrough]];
    case DATA_PASS_GIVE_UP:
        use_dir_owner(m);
        remove_staged(m);
        break;
    case DATA_PASS_CREATE:
        create_volume(m);
        break;
    case DATA_PASS_SYNC:
        merge_files(m);
        break;
    case DATA_PASS_PROBE:
    case DATA_PASS_INSPECT:
        start_probe(m);
        break;
    case DATA_PASS_CHECK_FILES:
    case DATA_PASS_CLOSE_FILES:
        file_check_run(&m->result, m->dir.target, m->mover->config->data, &m->effect);
        finish_move(m, "");
        break;
    case DATA_PASS_LIVE:
    case DATA_PASS_LAST:
        start_copy(m);
        break;
    }
}

static void start_next(struct mover *mover)
{
    struct move *m, *next[2] = {NULL, NULL}; /* indexed by is_urgent() */
    int active[2] = {0, 0};

    TAILQ_FOREACH(m, &mover->list, link)
    {
        bool urgent = is_urgent(m);

        /* Probes are exempt from the limits, because they may wait long for an image registry. */
        if (m->state == STATE_QUEUED && is_probe(&m->effect)) {
            start_move(m);
            return;
        }
        active[urgent] += m->state != STATE_QUEUED && !is_probe(&m->effect);
        if (!next[urgent] && m->state == STATE_QUEUED)
            next[urgent] = m;
    }
    if (next[true] && active[true] < MOVES_URGENT_MAX)
        start_move(next[true]);
    else if (next[false] && active[false] < MOVES_MAX)
        start_move(next[false]);
}

/* ---- effects ---- */

static struct move *find_superseded(const struct mover *mover, const struct effect_move_data *e)
{
    struct move *m;

    TAILQ_FOREACH(m, &mover->list, link)
    {
        if (bytes_equal(m->effect.service, e->service) && bytes_equal(m->effect.slot, e->slot) &&
            !is_probe(&m->effect) && !is_probe(e) &&
            (m->effect.pass == DATA_PASS_REMOVE) == (e->pass == DATA_PASS_REMOVE) &&
            (e->pass != DATA_PASS_REMOVE || ulid_equal(&m->effect.lineage, &e->lineage)))
            return m;
    }
    return NULL;
}

void mover_on_effect(struct mover *mover, const struct effect_move_data *e)
{
    const char *default_user = mover->config->default_user;
    struct move *m = find_superseded(mover, e);
    struct buf why = {0};

    if (m)
        free_move(m); /* superseded by the new effect */
    m = mem_alloc(sizeof(*m));
    m->mover = mover;
    m->shell_fd = m->probe_fd = -1;
    m->effect = *e;
    m->effect.service = arena_bytes(&m->mem, e->service);
    m->effect.slot = arena_bytes(&m->mem, e->slot);
    m->effect.uri = arena_bytes(&m->mem, e->uri);
    m->effect.seed = arena_bytes(&m->mem, e->seed);
    m->effect.probe = arena_bytes(&m->mem, e->probe);
    m->effect.user = (struct bytes){0}; /* resolved into `dir` below */
    TAILQ_INSERT_TAIL(&mover->list, m, link);
    const char *user = e->user.len > 0 ? arena_str(&m->mem, e->user)
                       : default_user  ? default_user
                                       : "";

    if (staging_dir_init(&m->dir, mover->config->data, e->service, e->slot, user, &m->mem, &why) !=
        0)
        finish_move(m, buf_cstr(&why));
    else
        start_next(mover);
    buf_deinit(&why);
}

/* ---- timers ---- */

void mover_tick(struct mover *mover, kith_time now_us)
{
    struct move *m;

    TAILQ_FOREACH(m, &mover->list, link)
    {
        if (now_us < m->next_tick_us || (m->state != STATE_BACKOFF && m->state != STATE_COPYING))
            continue;
        m->next_tick_us = now_us + DISK_CHECK_US;
        if (m->state == STATE_BACKOFF)
            start_copy(m);
        else
            (void)abort_if_disk_low(m);
        return; /* moves may have been freed; the next call handles others that are due */
    }
}

kith_time mover_deadline(const struct mover *mover)
{
    kith_time at_us = KITH_NEVER;
    const struct move *m;

    TAILQ_FOREACH(m, &mover->list, link)
    {
        if (m->state == STATE_COPYING || m->state == STATE_BACKOFF)
            at_us = kith_time_min(at_us, m->next_tick_us);
    }
    return at_us;
}

struct mover *mover_new(const struct mover_config *c)
{
    struct mover *mover = mem_alloc(sizeof(*mover));

    mover->config = c;
    TAILQ_INIT(&mover->list);
    return mover;
}

void mover_free(struct mover *mover)
{
    struct move *m, *next;

    TAILQ_FOREACH_SAFE(m, &mover->list, link, next)
    free_move(m);
    for (struct baseline *b = LIST_FIRST(&mover->baselines), *after; b; b = after) {
        after = LIST_NEXT(b, link);
        free_baseline(b);
    }
    mem_free(mover);
}
