#include "daemon/transfer/move.h"

#include "daemon/lineage.h"
#include "daemon/transfer/lend.h"
#include "daemon/transfer/program.h"
#include "daemon/transfer/rsh_call.h"
#include "daemon/transfer/staging_dir.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "workload/runtime/storage_layout.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOOK_US KITH_SEC /* interval of free-space checks during a copy */
#define VANISHED                                                                                   \
    24 /* exit status: source files vanished, which is normal under a running service */
#define PROBE_BY_HOST     2 /* exit status of `kith-run probe` if the host is at fault (CHILD_HOST) */
#define SHELL_PROGRAM_MAX (64u << 20)

enum state { STATE_WAITS, STATE_COPIES, STATE_PAUSES, STATE_SYNCS, STATE_CLEANS, STATE_PREPARES };

struct move {
    TAILQ_ENTRY(move) others;
    struct mover *all;
    struct effect_move_data what; /* its strings are allocated in `mem` */
    struct arena mem;
    struct operator_dir folder;
    enum state state;
    struct program program; /* rsync, sync, rm, tar or kith-run */
    int shell_fd; /* Socket to rsync's remote shell, which exits when it is closed. -1: none. */
    struct pollset_item shell_item;
    struct stream *stream;
    struct buf why;             /* the error of the last stream or step; empty: none */
    struct lineage_found found; /* describes any data that was already at the destination */
    bool again;                 /* the stream's failure was transient */
    bool by_host;               /* the failure is this host's fault */
    uint64_t bytes;
    kith_time got_us; /* when a stream last closed with data received, or the move started */
    kith_time next_us, pause_us;
};

TAILQ_HEAD(move_list, move);

struct mover {
    const struct mover_config *config;
    struct move_list list;
    bool has_shell; /* remote_shell() has copied kith-run */
};

static void start_next(struct mover *all);

/* ---- finishing a move ---- */

static void close_shell(struct move *m)
{
    pollset_remove(&m->shell_item);
    if (m->shell_fd >= 0)
        close(m->shell_fd);
    m->shell_fd = -1;
}

static void stop(struct move *m)
{
    program_stop(&m->program);
    if (m->stream)
        stream_cut(m->stream, "the move was cancelled");
    close_shell(m);
}

static void drop(struct move *m)
{
    stop(m);
    TAILQ_REMOVE(&m->all->list, m, others);
    buf_deinit(&m->why);
    arena_deinit(&m->mem);
    mem_free(m);
}

/* Reports the result, frees the move and starts the next one. An empty `why` means success. */
static void finish(struct move *m, const char *why)
{
    struct mover *all = m->all;
    struct event_data_moved e = {.number = m->what.number,
                                 .bytes = m->bytes,
                                 .why = bytes_str(why),
                                 .aside = m->found.aside,
                                 .by_host = m->by_host};

    if (m->what.pass != DATA_PASS_GIVE_UP && m->what.number != 0)
        all->config->moved(all->config->arg, &e);
    drop(m);
    start_next(all);
}

/* ---- removing staged data ---- */

static void on_cleaned(void *arg, int status, const char *why)
{
    struct move *m = arg;
    struct buf text = {0};

    (void)status, (void)why;
    rmdir(m->folder.incoming); /* rm ran as the owner, who cannot write to the parent directory */
    buf_append(&text, m->why.data, m->why.len);
    finish(m, buf_cstr(&text));
    buf_deinit(&text);
}

static void clean(struct move *m)
{
    struct program_plan plan = {
        .uid = m->folder.uid,
        .gid = m->folder.gid,
        .argv = {"rm", "-rf", "--one-file-system", m->folder.incoming, NULL},
        .ended = on_cleaned,
        .arg = m};
    struct buf why = {0};

    m->state = STATE_CLEANS;
    if (program_start(&m->program, m->all->config->set, &plan, &why) != 0)
        on_cleaned(m, 1, NULL);
    buf_deinit(&why);
}

/* ---- after the copy ---- */

static void on_synced(void *arg, int status, const char *why)
{
    struct move *m = arg;
    struct buf bad = {0};

    if (status != 0)
        buf_str(&bad, why);
    else
        (void)lineage_settle(m->folder.incoming, m->folder.place, &m->what.data, &m->found, &bad);
    finish(m, buf_cstr(&bad));
    buf_deinit(&bad);
}

/* Flushes the staged data to disk, because the other host may delete its copy once the move is reported as complete. */
static void sync_all(struct move *m)
{
    struct program_plan plan = {
        .argv = {"sync", "-f", m->folder.incoming, NULL}, .ended = on_synced, .arg = m};
    struct buf why = {0};

    m->state = STATE_SYNCS;
    if (program_start(&m->program, m->all->config->set, &plan, &why) != 0)
        finish(m, buf_cstr(&why));
    buf_deinit(&why);
}

static void try_later(struct move *m)
{
    log_line(LOG_WARN_, "data of " BYTES_FMT "/" BYTES_FMT " from " BYTES_FMT ": %s; retrying",
             BYTES_ARG(m->what.service), BYTES_ARG(m->what.slot), BYTES_ARG(m->what.uri),
             buf_cstr(&m->why));
    m->state = STATE_PAUSES;
    m->next_us = clock_now_us() + m->pause_us;
    m->pause_us = kith_time_min(2 * m->pause_us, MOVE_AGAIN_MAX_US);
}

/* True if rsync's error only reports a closed connection. The stream's error then has the cause. */
static bool blames_the_way(const char *why)
{
    return strstr(why, "unexpectedly closed") || strstr(why, "Broken pipe") ||
           strstr(why, "Connection reset");
}

static void on_copied(void *arg, int status, const char *why)
{
    struct move *m = arg;
    bool live = m->what.pass == DATA_PASS_LIVE;

    if (m->stream)
        stream_cut(m->stream, "rsync has exited");
    close_shell(m);
    if (status == 0 || (status == VANISHED && live)) {
        if (live)
            finish(m, "");
        else
            sync_all(m);
        return;
    }
    if (m->why.len > 0 && blames_the_way(why)) {
        if (m->again && clock_now_us() < m->got_us + MOVE_TIMEOUT_US) {
            try_later(m);
            return;
        }
    } else {
        buf_reset(&m->why);
        buf_str(&m->why, why);
    }
    if (strstr(why, "No space left"))
        clean(m);
    else
        finish(m, buf_cstr(&m->why));
}

/* ---- rsync's remote shell ---- */

static void on_stream_ended(void *arg, const struct stream_result *result)
{
    struct move *m = arg;

    m->stream = NULL;
    m->bytes += result->got;
    if (result->got > 0) {
        m->got_us = clock_now_us();
        m->pause_us = MOVE_AGAIN_US;
    }
    buf_reset(&m->why);
    buf_str(&m->why, result->why ? result->why : "");
    m->again = result->again;
    close_shell(m);
}

static void call(struct move *m, const char *argv, size_t len, const int fds[2])
{
    struct data_wanted wanted = {.service = m->what.service,
                                 .slot = m->what.slot,
                                 .abilities = rsh_call_abilities(argv, len),
                                 .numeric_ids = m->what.numeric_ids};
    struct stream_user user = {
        .from_fd = fds[0], .to_fd = fds[1], .ended = on_stream_ended, .arg = m};
    struct buf header = {0};

    data_wanted_encode(&header, &wanted);
    struct stream_call c = {.node = m->what.from,
                            .purpose = bytes_str(LEND_PURPOSE),
                            .header = buf_bytes(&header),
                            .rate = m->what.rate};

    m->stream = stream_set_open(m->all->config->streams, &c, m->what.uri, &m->what.cluster, &user);
    if (!m->stream) {
        close(fds[0]);
        close(fds[1]);
        buf_str(&m->why, "this host has too many streams");
        m->again = true;
        close_shell(m);
    }
    buf_deinit(&header);
}

/* The remote shell passes its stdin, its stdout and its arguments (src/workload/runner/rsh.h). */
static void on_shell(void *arg)
{
    struct move *m = arg;
    char argv[RSH_CALL_MAX + 1];
    int fds[2];
    size_t len = rsh_call_receive(m->shell_fd, argv, fds);

    pollset_want(&m->shell_item, 0); /* the shell sends only one message */
    if (len == 0)
        close_shell(m);
    else
        call(m, argv, len, fds);
}

/* ---- copying ---- */

/* If free space is below the reserve, aborts the move and returns true. */
static bool is_too_much(struct move *m)
{
    uint64_t left;

    if (!staging_dir_is_tight(&m->folder, MOVE_RESERVE_SHARE, MOVE_RESERVE_MAX, &left))
        return false;
    stop(m);
    buf_reset(&m->why);
    buf_printf(
        &m->why,
        "no space left for the data: this host needs its %llu MiB of free space as a reserve",
        (unsigned long long)(left >> 20));
    clean(m);
    return true;
}

/* Returns the path of rsync's remote shell, or NULL with the reason in *why. rsync runs as the service's user, who
 * may have no access to kith-run, for example below /root. So kith-run is copied into the data directory, once per
 * run of the daemon. */
static const char *remote_shell(struct move *m, struct buf *why)
{
    const struct mover_config *c = m->all->config;
    char *path = arena_printf(&m->mem, "%s/rsh", c->data);
    struct buf program = {0};

    if (m->folder.uid == geteuid())
        return c->kith_run;
    if (m->all->has_shell)
        return path;
    int r = file_read(&program, c->kith_run, SHELL_PROGRAM_MAX);

    if (r == 0)
        r = file_write(path, buf_bytes(&program), 0755);
    if (r == 0 && chmod(path, 0755) != 0) /* regardless of the umask */
        r = -errno;
    buf_deinit(&program);
    m->all->has_shell = r == 0;
    if (r != 0)
        buf_printf(why, "cannot copy %s to %s: %s", c->kith_run, path,
                   r < 0 ? strerror(-r) : "it is missing or too large");
    return r == 0 ? path : NULL;
}

static int start_rsync(struct move *m, int theirs, struct buf *why)
{
    const char *shell = remote_shell(m, why);

    if (!shell)
        return 1;
    struct program_plan plan = {
        .uid = m->folder.uid,
        .gid = m->folder.gid,
        .argv = {"rsync", "-aHAXS", "--inplace", "--delete", "-z",
                 "--compress-choice=lz4", /* holes are sent as zeros */
                 /* Compare nanoseconds: a file may change twice in a second. */
                 "--modify-window=-1", "-e", arena_printf(&m->mem, "'%s' rsh", shell)},
        .hand_fd = theirs,
        .ended = on_copied,
        .arg = m};
    const char **next = plan.argv;

    while (*next)
        next++;
    /* A write through mmap to a page that is already dirty changes neither size nor time. */
    if (m->what.pass == DATA_PASS_LAST)
        *next++ = "--ignore-times";
    if (m->what.numeric_ids)
        *next++ = "--numeric-ids";
    *next++ = "there:";
    *next = arena_printf(&m->mem, "%s/", m->folder.incoming);
    return program_start(&m->program, m->all->config->set, &plan, why);
}

static void copy(struct move *m)
{
    int pair[2] = {-1, -1};
    struct buf why = {0};

    m->state = STATE_COPIES;
    m->next_us = clock_now_us() + LOOK_US;
    pool_layout_unlink(m->folder.place); /* such a link points to data from before a failover */
    lineage_reuse(m->folder.place, m->folder.incoming, &m->what.data);
    int bad = staging_dir_make(&m->folder, &why);

    if (!bad && is_too_much(m))
        return;
    if (!bad && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        buf_str(&why, "out of file descriptors");
        bad = 1;
    }
    if (!bad) {
        m->shell_fd = pair[0];
        pollset_add_fd(m->all->config->set, &m->shell_item, pair[0], on_shell, m);
        bad = start_rsync(m, pair[1], &why);
        close(pair[1]);
    }
    if (bad)
        finish(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- a new volume ---- */

static void on_unpacked(void *arg, int status, const char *why)
{
    struct move *m = arg;

    if (status == 0) {
        sync_all(m);
        return;
    }
    buf_printf(&m->why, "cannot unpack its seed: %s", why);
    clean(m);
}

static void on_emptied(void *arg, int status, const char *why)
{
    struct move *m = arg;
    const char *files = arena_printf(&m->mem, "%s/" STORAGE_VOLUME_FILES, m->folder.incoming);
    struct buf bad = {0};

    if (status != 0)
        buf_str(&bad, why);
    else if (staging_dir_make(&m->folder, &bad) == 0 &&
             (mkdir(files, 0755) != 0 || chmod(files, 0755) != 0))
        buf_printf(&bad, "cannot create %s: %s", files, strerror(errno));
    if (!bad.len && m->what.seed.len) {
        struct program_plan plan = {
            .argv = {"tar", "--extract", "--numeric-owner", "--xattrs", "--xattrs-include=*",
                     "--acls", "--force-local", "--directory", files, "--file",
                     storage_blob_path(&m->mem, m->all->config->data, m->what.seed),
                     m->what.keep_times ? NULL : "--touch", NULL},
            .ended = on_unpacked,
            .arg = m};

        (void)program_start(&m->program, m->all->config->set, &plan, &bad);
    }
    if (bad.len)
        finish(m, buf_cstr(&bad));
    else if (!m->what.seed.len)
        sync_all(m);
    buf_deinit(&bad);
}

/* Removes the remains of an interrupted attempt first. A volume that exists at its final path is complete. */
static void create(struct move *m)
{
    struct program_plan plan = {
        .argv = {"rm", "-rf", "--one-file-system", m->folder.incoming, NULL},
        .ended = on_emptied,
        .arg = m};
    struct buf why = {0};

    m->state = STATE_PREPARES;
    if (access(m->folder.place, F_OK) == 0)
        finish(m, "");
    else if (program_start(&m->program, m->all->config->set, &plan, &why) != 0)
        finish(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- files for an existing volume ---- */

static void on_merged(void *arg, int status, const char *why)
{
    finish(arg, status == 0 ? "" : why);
}

static void merge(struct move *m)
{
    const struct mover_config *c = m->all->config;
    struct program_plan plan = {.uid = geteuid(),
                                .gid = getegid(),
                                .argv = {c->kith_run, "sync",
                                         storage_blob_path(&m->mem, c->data, m->what.seed),
                                         m->folder.place, NULL},
                                .ended = on_merged,
                                .arg = m};
    struct buf why = {0};

    m->state = STATE_PREPARES;
    if (program_start(&m->program, c->set, &plan, &why) != 0)
        finish(m, buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- whether an instance could start here ---- */

static void on_probed(void *arg, int status, const char *why)
{
    struct move *m = arg;

    m->by_host = status == PROBE_BY_HOST;
    finish(m, status == 0 ? "" : program_words(&m->program, why));
}

static void probe(struct move *m)
{
    const struct mover_config *c = m->all->config;
    int fd = memfd_create("probe", MFD_CLOEXEC);
    struct program_plan plan = {.uid = geteuid(),
                                .gid = getegid(),
                                .argv = {c->kith_run, "probe", c->data,
                                         arena_printf(&m->mem, "%" PRIu64, c->image_bytes), NULL},
                                .hand_fd = fd,
                                .ended = on_probed,
                                .arg = m};
    struct buf why = {0};

    m->state = STATE_PREPARES;
    if (fd < 0 || write(fd, m->what.probe.data, m->what.probe.len) != (ssize_t)m->what.probe.len)
        buf_printf(&why, "cannot run kith-run probe: %s", strerror(errno));
    if (why.len || !m->what.probe.len || program_start(&m->program, c->set, &plan, &why) != 0)
        finish(m, buf_cstr(&why));
    if (fd >= 0)
        close(fd);
    buf_deinit(&why);
}

/* Retires the data stored on this host, and makes remove_staged() delete that instead of the staging directory. */
static void take_former(struct move *m)
{
    struct buf path = {0};

    lineage_retire(&path, m->folder.place, &m->what.data);
    m->folder.incoming = arena_str(&m->mem, buf_bytes(&path));
    buf_deinit(&path);
}

/* Removal runs as the directory's owner, because the service, and with it the name of its user, may be gone. */
static void take_owner(struct move *m)
{
    struct stat st;

    if (lstat(m->folder.incoming, &st) == 0) {
        m->folder.uid = st.st_uid;
        m->folder.gid = st.st_gid;
    }
}

/* A service is down, or cannot start, until such a move has finished. */
static bool is_urgent(const struct move *m)
{
    return m->what.pass == DATA_PASS_LAST || m->what.pass == DATA_PASS_CREATE ||
           m->what.pass == DATA_PASS_SYNC;
}

static void start(struct move *m)
{
    m->got_us = clock_now_us();
    m->pause_us = MOVE_AGAIN_US;
    switch (m->what.pass) {
    case DATA_PASS_REMOVE:
        take_former(m);
        /* fall through */
    case DATA_PASS_GIVE_UP:
        take_owner(m);
        clean(m);
        break;
    case DATA_PASS_CREATE:
        create(m);
        break;
    case DATA_PASS_SYNC:
        merge(m);
        break;
    case DATA_PASS_PROBE:
        probe(m);
        break;
    case DATA_PASS_LIVE:
    case DATA_PASS_LAST:
        copy(m);
        break;
    }
}

static void start_next(struct mover *all)
{
    struct move *m, *next[2] = {NULL, NULL}; /* indexed by is_urgent() */
    int active[2] = {0, 0};

    TAILQ_FOREACH(m, &all->list, others)
    {
        bool urgent = is_urgent(m);

        /* Probes are exempt from the limits, because they may wait long for an image registry. */
        if (m->state == STATE_WAITS && m->what.pass == DATA_PASS_PROBE) {
            start(m);
            return;
        }
        active[urgent] += m->state != STATE_WAITS && m->what.pass != DATA_PASS_PROBE;
        if (!next[urgent] && m->state == STATE_WAITS)
            next[urgent] = m;
    }
    if (next[true] && active[true] < MOVES_URGENT_AT_ONCE)
        start(next[true]);
    else if (next[false] && active[false] < MOVES_AT_ONCE)
        start(next[false]);
}

/* ---- effects ---- */

static struct move *find(const struct mover *all, const struct effect_move_data *e)
{
    struct move *m;

    TAILQ_FOREACH(m, &all->list, others)
    {
        if (bytes_equal(m->what.service, e->service) && bytes_equal(m->what.slot, e->slot) &&
            m->what.pass != DATA_PASS_PROBE && e->pass != DATA_PASS_PROBE &&
            (m->what.pass == DATA_PASS_REMOVE) == (e->pass == DATA_PASS_REMOVE) &&
            (e->pass != DATA_PASS_REMOVE || ulid_equal(&m->what.data, &e->data)))
            return m;
    }
    return NULL;
}

void mover_effect(struct mover *all, const struct effect_move_data *e)
{
    const char *otherwise = all->config->default_user;
    struct move *m = find(all, e);
    struct buf why = {0};

    if (m)
        drop(m); /* superseded by the new effect */
    m = mem_alloc(sizeof(*m));
    m->all = all;
    m->shell_fd = -1;
    m->what = *e;
    m->what.service = arena_bytes(&m->mem, e->service);
    m->what.slot = arena_bytes(&m->mem, e->slot);
    m->what.uri = arena_bytes(&m->mem, e->uri);
    m->what.seed = arena_bytes(&m->mem, e->seed);
    m->what.probe = arena_bytes(&m->mem, e->probe);
    m->what.user = (struct bytes){0}; /* resolved into `dir` below */
    TAILQ_INSERT_TAIL(&all->list, m, others);
    const char *user = e->user.len > 0 ? arena_str(&m->mem, e->user) : otherwise ? otherwise : "";

    if (staging_dir_init(&m->folder, all->config->data, e->service, e->slot, user, &m->mem, &why) !=
        0)
        finish(m, buf_cstr(&why));
    else
        start_next(all);
    buf_deinit(&why);
}

/* ---- timers ---- */

void mover_time(struct mover *all, kith_time now_us)
{
    struct move *m;

    TAILQ_FOREACH(m, &all->list, others)
    {
        if (now_us < m->next_us || (m->state != STATE_PAUSES && m->state != STATE_COPIES))
            continue;
        m->next_us = now_us + LOOK_US;
        if (m->state == STATE_PAUSES)
            copy(m);
        else
            (void)is_too_much(m);
        return; /* moves may have been freed; the next call handles others that are due */
    }
}

kith_time mover_deadline(const struct mover *all)
{
    kith_time at_us = KITH_NEVER;
    const struct move *m;

    TAILQ_FOREACH(m, &all->list, others)
    {
        if (m->state == STATE_COPIES || m->state == STATE_PAUSES)
            at_us = kith_time_min(at_us, m->next_us);
    }
    return at_us;
}

struct mover *mover_new(const struct mover_config *c)
{
    struct mover *all = mem_alloc(sizeof(*all));

    all->config = c;
    TAILQ_INIT(&all->list);
    return all;
}

void mover_free(struct mover *all)
{
    struct move *m, *next;

    TAILQ_FOREACH_SAFE(m, &all->list, others, next)
    drop(m);
    mem_free(all);
}
