#include "daemon/supervise/sizes.h"

#include "daemon/actor_message.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/mem.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <sys/wait.h>
#include <unistd.h>

struct measurement {
    struct ulid instance;
    uint8_t scope;
    char **argv; /* allocated in `mem` */
    struct arena mem;
    STAILQ_ENTRY(measurement) by_age;
};

STAILQ_HEAD(measurement_list, measurement);

struct sizes {
    struct pollset *set;
    zsock_t *pipe;
    char *kith_run;
    struct measurement_list queue; /* the first is being measured, if `fd` is open */
    struct pollset_item item;
    struct process walker;
    int fd;
};

struct sizes *sizes_new(struct pollset *set, zsock_t *pipe, const char *kith_run)
{
    struct sizes *s = mem_alloc(sizeof *s);
    s->set = set;
    s->pipe = pipe;
    s->kith_run = mem_str(kith_run);
    s->fd = -1;
    STAILQ_INIT(&s->queue);
    return s;
}

static void stop_walker(struct sizes *s)
{
    if (s->fd < 0)
        return;
    pollset_remove(&s->item);
    close(s->fd);
    s->fd = -1;
    process_signal(&s->walker, SIGKILL, 0); /* already exited, or no longer needed */
    process_reap(&s->walker);
    process_close(&s->walker);
}

static void drop_first(struct sizes *s)
{
    struct measurement *m = STAILQ_FIRST(&s->queue);
    STAILQ_REMOVE_HEAD(&s->queue, by_age);
    arena_deinit(&m->mem);
    mem_free(m);
}

void sizes_free(struct sizes *s)
{
    if (s == NULL)
        return;
    stop_walker(s);
    while (!STAILQ_EMPTY(&s->queue))
        drop_first(s);
    mem_free(s->kith_run);
    mem_free(s);
}

/* Starts the next measurement, unless one is running. Drops requests whose process cannot be started. */
static void start_next(struct sizes *s)
{
    char *env[] = {NULL};
    int output[2];
    while (s->fd < 0 && !STAILQ_EMPTY(&s->queue)) {
        struct launched launched;
        int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        if (pipe2(output, O_CLOEXEC) != 0) {
            close(null);
            return; /* retried at the next request */
        }
        int rc = launcher_start_with_stdio(&launched, STAILQ_FIRST(&s->queue)->argv, env,
                                           (int[]){null, output[1], null});
        close(null);
        close(output[1]);
        if (rc != 0) {
            close(output[0]);
            drop_first(s);
            continue;
        }
        s->walker = launched.process;
        s->fd = output[0];
        /* Prefer the pidfd: the output arrives before the exit, and only an exited process can be reaped. */
        pollset_add_fd(s->set, &s->item, s->walker.pidfd >= 0 ? s->walker.pidfd : s->fd,
                       /* on_ready= */ NULL, /* arg= */ NULL);
    }
}

void sizes_request(struct sizes *s, const struct effect_measure_disk *e, const char *const *dirs)
{
    struct measurement *m = NULL;
    uint32_t n = 0;
    STAILQ_FOREACH(m, &s->queue, by_age)
    {
        if (ulid_equal(&m->instance, &e->id))
            return;
    }
    while (dirs[n] != NULL)
        n++;
    m = mem_alloc(sizeof *m);
    m->instance = e->id;
    m->scope = e->scope;
    m->argv = arena_array(&m->mem, n + 5, sizeof *m->argv);
    m->argv[0] = s->kith_run;
    m->argv[1] = arena_str(&m->mem, bytes_str("measure"));
    char **rest = m->argv + 2;
    if (e->recent_s) {
        *rest++ = arena_str(&m->mem, bytes_str("--recent"));
        *rest++ = arena_printf(&m->mem, "%u", e->recent_s);
    }
    for (uint32_t i = 0; i < n; i++)
        rest[i] = arena_str(&m->mem, bytes_str(dirs[i]));
    STAILQ_INSERT_TAIL(&s->queue, m, by_age);
    start_next(s);
}

void sizes_poll(struct sizes *s)
{
    char text[48], *rest;
    if (s->fd < 0 || pollset_ready(&s->item) == 0)
        return;
    ssize_t got = read(s->fd, text, sizeof text - 1); /* the walker writes once, before it exits */
    text[got > 0 ? got : 0] = '\0';
    struct report *r = report_new(EVENT_DISK_MEASURED);
    r->event.disk_measured =
        (struct event_disk_measured){.instance = STAILQ_FIRST(&s->queue)->instance,
                                     .scope = STAILQ_FIRST(&s->queue)->scope,
                                     .bytes = strtoull(text, &rest, 10)};
    r->event.disk_measured.recent_bytes = strtoull(rest, /* end= */ NULL, 10);
    actor_msg_send(s->pipe, r);
    /* Without a pidfd, the walker may not have exited yet. */
    (void)waitid(P_PID, (id_t)s->walker.pid, &(siginfo_t){0}, WEXITED | WNOWAIT);
    stop_walker(s);
    drop_first(s);
    start_next(s);
}
