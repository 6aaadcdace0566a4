#include "workload/runner/output.h"

#include "lib/os/clock.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define CHUNK_BYTES  (64 << 10)
#define DRAIN_CHUNKS 256 /* a process outside of the instance may keep writing to a pipe */
/* the retention for a process of the daemon itself, such as HAProxy */
#define BUILTIN_LOG_BYTES (4 << 20)
#define STDIO_BYTES       1024 /* the smallest output buffer of a C library */
/* Waking up for every line would cost more than printing it. So after a burst of small reads, pause to let the pipes
 * fill. The pause is too short for a program to fill a pipe line by line. */
#define SMALL_READ  (8 << 10)
#define BURST_READS 16
#define BURST_US    (2 * KITH_MS)
#define PAUSE_US    250

static int64_t wall_ms(void)
{
    return clock_wall_us() / KITH_MS;
}

static struct logs_spec read_retention(const char *dir)
{
    struct arena mem = {0};
    struct run_source source;

    if (!rundir_read_source(dir, &source, &mem))
        source.logs.size_bytes = BUILTIN_LOG_BYTES;
    arena_deinit(&mem);
    return source.logs;
}

bool output_open(struct output *o, const char *dir)
{
    struct logs_spec retention = read_retention(dir);

    *o = (struct output){.dir = dir, .epoll_fd = epoll_create1(EPOLL_CLOEXEC)};
    if (o->epoll_fd >= 0)
        o->log = outlog_open(dir, &retention, wall_ms());
    return o->log != NULL;
}

void output_reload_retention(struct output *o)
{
    struct logs_spec retention = read_retention(o->dir);

    outlog_set_retention(o->log, &retention, wall_ms());
}

/* ---- pipes ---- */

static void flush_partial(struct output *o, struct output_pipe *p)
{
    outlog_write(o->log, p->stream, buf_bytes(&p->partial), wall_ms());
    buf_reset(&p->partial);
}

/* EPOLLONESHOT, because a level-triggered descriptor would keep its old position in the ready list. */
static void watch_pipe(const struct output *o, struct output_pipe *p, int operation)
{
    epoll_ctl(o->epoll_fd, operation, p->fd,
              &(struct epoll_event){.events = EPOLLIN | EPOLLONESHOT, .data.ptr = p});
}

static void close_pipe(struct output *o, struct output_pipe *p)
{
    flush_partial(o, p);
    buf_deinit(&p->partial);
    epoll_ctl(o->epoll_fd, EPOLL_CTL_DEL, p->fd, NULL);
    close(p->fd);
    p->open = false;
}

static void handle_chunk(struct output *o, struct output_pipe *p, struct bytes chunk)
{
    const uint8_t *newline = memrchr(chunk.data, '\n', chunk.len);
    size_t lines = newline ? (size_t)(newline - chunk.data) + 1 : 0;

    if (lines > 0 || p->partial.len + chunk.len > CHUNK_BYTES) {
        flush_partial(o, p);
        outlog_write(o->log, p->stream, bytes_of(chunk.data, lines), wall_ms());
    }
    if (chunk.len >= STDIO_BYTES)
        p->flush_at_us = KITH_NEVER;
    else if (p->partial.len == 0 || p->flush_at_us == KITH_NEVER)
        p->flush_at_us = clock_now_us() + OUTPUT_HOLD_US;
    buf_append(&p->partial, chunk.data + lines, chunk.len - lines);
}

/* Returns how many bytes it read. */
static size_t read_pipe(struct output *o, struct output_pipe *p)
{
    uint8_t chunk[CHUNK_BYTES];
    ssize_t got = read(p->fd, chunk, sizeof(chunk));

    if (got > 0)
        handle_chunk(o, p, bytes_of(chunk, (size_t)got));
    else if (got == 0 || (errno != EAGAIN && errno != EINTR))
        close_pipe(o, p);
    return got > 0 ? (size_t)got : 0;
}

static void add_pipe(struct output *o, int fd, enum log_stream stream)
{
    struct output_pipe *p = o->pipes;

    if (fd < 0)
        return;
    while (p->open && p < o->pipes + OUTPUT_PIPES - 1)
        p++;
    if (p->open) { /* all slots are in use: evict the pipe of an earlier hook's leftover process */
        (void)read_pipe(o, p);
        output_write_note(o, "warning",
                          "too many hooks have left processes behind: closing the output of one");
    }
    if (p->open)
        close_pipe(o, p);
    *p = (struct output_pipe){.open = true, .fd = fd, .stream = stream};
    watch_pipe(o, p, EPOLL_CTL_ADD);
}

void output_add(struct output *o, struct output_pipes *pipes)
{
    add_pipe(o, pipes->out, LOG_STREAM_STDOUT);
    add_pipe(o, pipes->err, LOG_STREAM_STDERR);
    *pipes = (struct output_pipes){-1, -1};
}

/* ---- event loop ---- */

int output_fd(const struct output *o)
{
    return o->paused_until_us ? -1 : o->epoll_fd;
}

kith_time output_deadline(const struct output *o)
{
    kith_time at_us = o->paused_until_us ? o->paused_until_us : KITH_NEVER;
    int64_t due_ms = outlog_due_ms(o->log);

    if (due_ms != INT64_MAX)
        at_us = kith_time_min(at_us,
                              clock_now_us() +
                                  kith_time_min(due_ms - wall_ms(), KITH_HOUR / KITH_MS) * KITH_MS);
    for (const struct output_pipe *p = o->pipes; p < o->pipes + OUTPUT_PIPES; p++) {
        if (p->partial.len > 0)
            at_us = kith_time_min(at_us, p->flush_at_us);
    }
    return at_us;
}

static size_t read_ready(struct output *o)
{
    struct epoll_event ready[OUTPUT_PIPES];
    int count = epoll_wait(o->epoll_fd, ready, OUTPUT_PIPES, /* timeout= */ 0);
    size_t got = 0;

    for (int i = 0; i < count; i++) {
        struct output_pipe *p = ready[i].data.ptr;

        got += read_pipe(o, p);
        if (p->open)
            watch_pipe(o, p, EPOLL_CTL_MOD);
    }
    return got;
}

static void throttle_reads(struct output *o, size_t got, kith_time now_us)
{
    o->paused_until_us = 0;
    if (got == 0 || got >= SMALL_READ)
        return;
    if (now_us - o->burst_us > BURST_US && o->small_reads < BURST_READS) {
        o->burst_us = now_us;
        o->small_reads = 0;
    }
    if (++o->small_reads >= BURST_READS)
        o->paused_until_us = now_us + PAUSE_US;
}

void output_process(struct output *o)
{
    size_t got = read_ready(o);
    kith_time now_us = clock_now_us();

    if (got == 0)
        o->small_reads = 0;
    throttle_reads(o, got, now_us);
    for (struct output_pipe *p = o->pipes; p < o->pipes + OUTPUT_PIPES; p++) {
        if (p->partial.len > 0 && now_us >= p->flush_at_us)
            flush_partial(o, p);
    }
    if (wall_ms() >= outlog_due_ms(o->log))
        outlog_expire(o->log, wall_ms());
}

void output_drain(struct output *o)
{
    for (int i = 0; i < DRAIN_CHUNKS && read_ready(o) > 0; i++)
        ;
    for (struct output_pipe *p = o->pipes; p < o->pipes + OUTPUT_PIPES; p++)
        flush_partial(o, p);
}

void output_write_note(struct output *o, const char *what, const char *why)
{
    char line[RUNDIR_REPORT_MAX];
    int len = snprintf(line, sizeof(line), "kith-run: %s: %s\n", what, why);

    outlog_write(o->log, LOG_STREAM_KITH,
                 bytes_of(line, (size_t)len < sizeof(line) ? (size_t)len : sizeof(line) - 1),
                 wall_ms());
}

void output_close(struct output *o)
{
    for (struct output_pipe *p = o->pipes; p < o->pipes + OUTPUT_PIPES; p++) {
        if (p->open)
            close_pipe(o, p);
    }
    if (o->dir && o->epoll_fd >= 0)
        close(o->epoll_fd);
    outlog_close(o->log);
}
