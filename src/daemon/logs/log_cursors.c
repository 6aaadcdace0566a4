#include "daemon/logs/log_cursors.h"

#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "workload/runtime/outlog_reader.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

/* A watch fires once, so a program that prints without pause causes one event for each batch. */
#define WATCH_MASK (IN_MODIFY | IN_CREATE | IN_MOVED_TO | IN_DELETE_SELF | IN_ONESHOT | IN_ONLYDIR)

struct cursor {
    struct ulid instance; /* must be first: it is the sort key */
    int watch;            /* inotify watch; -1 if the directory must be rescanned */
    bool positioned;
    bool gone; /* the directory was removed */
    /* Offsets in the output: the three stages (see the header), the end of the current batch, and the end of the
     * output. */
    uint64_t saved, settling, sent, read, end;
    struct run_source source;
    struct arena source_mem;
};

struct log_cursors {
    const char *run, *file;
    int64_t since_ms;
    int inotify_fd, run_watch;
    struct cursor *items; /* by instance */
    size_t count;
    size_t next_index; /* the index at which the next batch begins */
    struct arena mem;
};

struct log_cursors *log_cursors_new(const char *run, const char *sink, int64_t since_ms)
{
    struct log_cursors *c = mem_alloc(sizeof(*c));

    c->run = arena_printf(&c->mem, "%s", run);
    c->file = arena_printf(&c->mem, "shipped-%s", sink);
    c->since_ms = since_ms;
    c->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    c->run_watch = -1;
    return c;
}

void log_cursors_free(struct log_cursors *c)
{
    for (size_t i = 0; i < c->count; i++)
        arena_deinit(&c->items[i].source_mem);
    if (c->inotify_fd >= 0)
        close(c->inotify_fd);
    mem_free(c->items);
    arena_deinit(&c->mem);
    mem_free(c);
}

/* ---- the saved position ---- */

static int open_position(const struct log_cursors *c, const struct cursor *cur, int flags)
{
    char path[RUNDIR_PATH_MAX];

    if (!rundir_path(path, c->run, ulid_text(&cur->instance).s, c->file))
        return -1;
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static uint64_t load_position(const struct log_cursors *c, const struct cursor *cur)
{
    uint64_t offset = 0;
    int fd = open_position(c, cur, O_RDONLY);

    if (fd < 0)
        return 0;
    if (read(fd, &offset, sizeof(offset)) != sizeof(offset))
        offset = 0;
    close(fd);
    return offset;
}

/* Overwrites the file in place, which works on a full disk, and does not sync. A lost write only repeats lines. */
static void save_position(const struct log_cursors *c, struct cursor *cur, uint64_t offset)
{
    int fd = offset == cur->saved ? -1 : open_position(c, cur, O_WRONLY | O_CREAT);

    cur->saved = offset;
    if (fd < 0)
        return;
    (void)!write(fd, &offset, sizeof(offset));
    close(fd);
}

static void skip_to(const struct log_cursors *c, struct cursor *cur, uint64_t offset)
{
    cur->settling = cur->sent = cur->read = offset;
    save_position(c, cur, offset);
}

/* ---- changes ---- */

static int compare_watches(const void *a, const void *b)
{
    return (*(const int *)a > *(const int *)b) - (*(const int *)a < *(const int *)b);
}

static bool has_fired(const struct buf *fired, int watch)
{
    return bsearch(&watch, fired->data, fired->len / sizeof(int), sizeof(int), compare_watches);
}

static void read_inotify_events(struct log_cursors *c)
{
    alignas(struct inotify_event) char events[4096];
    struct buf fired = {0};
    bool overflow = false;

    for (ssize_t len; (len = read(c->inotify_fd, events, sizeof(events))) > 0;) {
        for (size_t at = 0; at < (size_t)len;) {
            const struct inotify_event *e = (const void *)(events + at);

            overflow |= (e->mask & IN_Q_OVERFLOW) != 0;
            buf_append(&fired, &e->wd, sizeof(e->wd));
            at += sizeof(*e) + e->len;
        }
    }
    if (fired.len == 0)
        return;
    qsort(fired.data, fired.len / sizeof(int), sizeof(int), compare_watches);
    if (overflow || has_fired(&fired, c->run_watch))
        c->run_watch = -1;
    for (size_t i = 0; i < c->count; i++) {
        if (overflow || has_fired(&fired, c->items[i].watch))
            c->items[i].watch = -1;
    }
    buf_deinit(&fired);
}

static int compare_cursors(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

static void find_directories(struct log_cursors *c)
{
    size_t known = c->count, capacity = known;
    struct cursor found = {.watch = -1};

    c->run_watch = inotify_add_watch(c->inotify_fd, c->run, WATCH_MASK);
    DIR *dir = opendir(c->run);

    if (!dir) {
        c->run_watch = -1;
        return;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (ulid_parse(&found.instance, bytes_str(e->d_name)) != 0 ||
            (known && bsearch(&found, c->items, known, sizeof(found), compare_cursors)))
            continue;
        MEM_RESERVE_ONE(c->items, c->count, capacity);
        c->items[c->count++] = found;
    }
    closedir(dir);
    if (c->count > known)
        qsort(c->items, c->count, sizeof(found), compare_cursors);
}

static void position_cursor(const struct log_cursors *c, struct cursor *cur,
                            const struct outlog_reader *r)
{
    uint64_t since = outlog_reader_since(r, c->since_ms);
    uint64_t saved = load_position(c, cur);

    cur->saved = cur->settling = cur->sent = cur->read = saved > since ? saved : since;
    cur->positioned = true;
}

static void load_source(struct cursor *cur, const char *dir)
{
    struct run_source source;
    struct arena mem = {0};

    if (!rundir_read_source(dir, &source, &mem)) {
        arena_deinit(&mem);
        return;
    }
    arena_deinit(&cur->source_mem);
    cur->source_mem = mem;
    cur->source = source;
}

/* Output is not shipped until its source is known, since its service may have opted out. */
static void refresh_cursor(const struct log_cursors *c, struct cursor *cur)
{
    char dir[RUNDIR_PATH_MAX];
    struct outlog_reader r;

    if (!rundir_path(dir, c->run, ulid_text(&cur->instance).s, NULL))
        return;
    cur->watch = inotify_add_watch(c->inotify_fd, dir, WATCH_MASK);
    cur->gone = cur->watch < 0 && access(dir, F_OK) != 0 && errno == ENOENT;
    load_source(cur, dir);
    if (!cur->source.service.len || !outlog_reader_open(&r, dir))
        return;
    if (!cur->positioned)
        position_cursor(c, cur, &r);
    cur->end = r.end;
    if (cur->source.logs.local || cur->sent > cur->end) /* a power loss can shorten the output */
        skip_to(c, cur, cur->end);
    outlog_reader_close(&r);
}

static void refresh_cursors(struct log_cursors *c)
{
    size_t kept = 0;

    read_inotify_events(c);
    if (c->run_watch < 0)
        find_directories(c);
    for (struct cursor *cur = c->items; cur < c->items + c->count; cur++) {
        cur->read = cur->sent;
        if (cur->watch < 0)
            refresh_cursor(c, cur);
        if (cur->gone && cur->saved >= cur->end)
            arena_deinit(&cur->source_mem);
        else
            c->items[kept++] = *cur;
    }
    c->count = kept;
}

int log_cursors_fd(const struct log_cursors *c)
{
    for (size_t i = 0; i < c->count; i++) {
        if (c->items[i].watch < 0 || c->items[i].sent < c->items[i].end)
            return -1;
    }
    return c->run_watch < 0 ? -1 : c->inotify_fd;
}

/* ---- batches ---- */

struct batch_builder {
    struct log_batch *batch;
    struct buf records;
    size_t bytes, max_bytes;
};

static void add_record(struct batch_builder *builder, struct log_record r)
{
    struct log_batch *b = builder->batch;

    r.text = arena_bytes(&b->mem, r.text);
    buf_append(&builder->records, &r, sizeof(r));
    builder->bytes += r.text.len;
    b->records++;
    b->gaps += r.gap != LOG_GAP_NONE;
    b->full = b->records == LOG_BATCH_RECORDS || builder->bytes >= builder->max_bytes;
}

/* 0, or -errno. */
static int read_records(const struct log_cursors *c, struct cursor *cur,
                        struct batch_builder *builder)
{
    char dir[RUNDIR_PATH_MAX];
    struct outlog_reader r;
    struct log_record record;
    int rc = 0;

    if (cur->gone) {
        add_record(builder, (struct log_record){.offset = cur->sent,
                                                .time_ms = clock_wall_us() / KITH_MS,
                                                .stream = LOG_STREAM_KITH,
                                                .gap = LOG_GAP_EXPIRED,
                                                .gap_bytes = cur->end - cur->sent});
        cur->read = cur->end;
        return 0;
    }
    if (!rundir_path(dir, c->run, ulid_text(&cur->instance).s, NULL) ||
        !outlog_reader_open(&r, dir))
        return 0; /* the directory is being removed; the next scan detects that */
    r.now_ms = clock_wall_us() / KITH_MS;
    outlog_reader_seek(&r, cur->sent, UINT64_MAX);
    while (!builder->batch->full && (rc = outlog_reader_next(&r, &record)) > 0)
        add_record(builder, record);
    cur->read = r.next;
    cur->end = r.end;
    outlog_reader_close(&r);
    return rc < 0 ? rc : 0;
}

static void add_group(struct batch_builder *builder, const struct cursor *cur)
{
    struct log_batch *b = builder->batch;
    void *records = arena_alloc(&b->mem, builder->records.len);

    b->groups[b->count++] =
        (struct log_group){.instance = cur->instance,
                           .source = cur->source,
                           .records = memcpy(records, builder->records.data, builder->records.len),
                           .count = (uint32_t)(builder->records.len / sizeof(struct log_record))};
    buf_reset(&builder->records);
}

const char *log_cursors_read(struct log_cursors *c, struct log_batch *batch, size_t bytes)
{
    struct batch_builder builder = {.batch = batch, .max_bytes = bytes};
    const char *why = NULL;

    refresh_cursors(c);
    arena_deinit(&batch->mem);
    *batch = (struct log_batch){0};
    batch->groups = arena_array(&batch->mem, c->count + 1, sizeof(*batch->groups));
    for (size_t i = 0; i < c->count && !batch->full; i++) {
        struct cursor *cur = &c->items[(c->next_index + i) % c->count];
        int rc = cur->sent < cur->end ? read_records(c, cur, &builder) : 0;

        if (rc < 0)
            why = arena_printf(&batch->mem, "cannot read the output of %s: %s",
                               ulid_text(&cur->instance).s, strerror(-rc));
        if (builder.records.len)
            add_group(&builder, cur);
    }
    buf_deinit(&builder.records);
    return why;
}

void log_cursors_mark_sent(struct log_cursors *c)
{
    size_t first = c->next_index;

    for (size_t i = 0; i < c->count; i++) {
        struct cursor *cur = &c->items[(first + i) % c->count];

        if (cur->read > cur->sent)
            c->next_index = (first + i + 1) % c->count;
        cur->sent = cur->read;
    }
}

void log_cursors_settle(struct log_cursors *c)
{
    for (struct cursor *cur = c->items; cur < c->items + c->count; cur++) {
        save_position(c, cur, cur->settling);
        cur->settling = cur->sent;
    }
}

void log_cursors_save(struct log_cursors *c)
{
    for (struct cursor *cur = c->items; cur < c->items + c->count; cur++) {
        save_position(c, cur, cur->sent);
        cur->settling = cur->sent;
    }
}

void log_cursors_rewind(struct log_cursors *c)
{
    for (struct cursor *cur = c->items; cur < c->items + c->count; cur++)
        cur->settling = cur->sent = cur->read = cur->saved;
}
