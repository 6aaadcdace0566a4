#include "daemon/metrics/pressure_watch.h"

#include "daemon/actor_message.h"
#include "daemon/metrics/disk_gauge.h"
#include "daemon/metrics/oom_ranking.h"
#include "lib/os/clock.h"

#include <sys/stat.h>

#define POLL_INTERVAL (1 * KITH_SEC)

struct pressure_watch {
    zsock_t *pipe;
    const char *data;
    struct oom_ranking *ranking;
    struct disk_gauge gauges[2];
    bool is_calm; /* the last report said that nothing is short */
};

static bool is_other_disk(const char *path, const char *other)
{
    struct stat a, b;

    return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev != b.st_dev;
}

static void poll_host(struct pressure_watch *w, kith_time now_us)
{
    struct report *r = report_new(EVENT_PRESSURE);
    struct event_pressure *e = &r->event.pressure;
    const char *paths[] = {w->data, arena_printf(&r->mem, "%s/data", w->data)};
    bool is_short = oom_ranking_poll(w->ranking, now_us, e, &r->mem) || e->memory_short;
    uint32_t disks_n = is_other_disk(paths[0], paths[1]) ? 2 : 1;
    struct disk_level *disks = arena_array(&r->mem, disks_n, sizeof(*disks));

    for (uint32_t k = 0; k < disks_n; k++) {
        disks[k] = disk_gauge_update(&w->gauges[k], disk_measure(paths[k]), now_us);
        is_short |= disks[k].low || disks[k].tight;
    }
    e->disks = disks;
    e->disks_n = disks_n;
    e->window_s = DISK_GAUGE_MINUTES * 60;
    if (is_short || !w->is_calm)
        actor_msg_send(w->pipe, r);
    else
        report_free(r);
    w->is_calm = !is_short;
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct pressure_watch w = {.pipe = pipe, .data = arg};
    kith_time next_us = 0;
    bool end = false;

    zsock_signal(pipe, 0);
    w.ranking = oom_ranking_new();
    while (!end) {
        zmq_pollitem_t item = {.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN};
        kith_time now_us = clock_now_us();

        if (now_us >= next_us) {
            poll_host(&w, now_us);
            next_us = now_us + POLL_INTERVAL;
        }
        zmq_poll(&item, 1, (next_us - now_us) / KITH_MS + 1);
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL;) {
            oom_ranking_set_instances(w.ranking, &j->effects.items[0].rank_memory);
            job_free(j);
        }
    }
    oom_ranking_free(w.ranking);
    actor_msg_send_exit(pipe);
}

zactor_t *pressure_watch_new(const char *data)
{
    return zactor_new(run_actor, (void *)(uintptr_t)data);
}
