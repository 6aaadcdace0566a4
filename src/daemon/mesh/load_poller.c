#include "daemon/mesh/load_poller.h"

#include "core/mesh/haproxy_stat.h"
#include "lib/os/clock.h"

#include <stdio.h>

#define IDLE_POLL_US        KITH_SEC
#define PREVIOUS_WORKERS_US (3 * KITH_SEC)
#define WORKERS_MAX         200u /* as mworker-max-reloads allows */
#define POLL_TIME_RATIO     50   /* polling takes at most 1/50 of the time */

/* Adds one replaced worker's open requests to the servers' counts. `per_instance`, the target number of requests per
 * instance, is nonzero for services that scale by requests. Returns false if the worker did not respond. */
static bool count_in_worker(struct mesh *m, struct proxy *p, long worker)
{
    struct buf commands = {0}, response = {0};
    struct mesh_service *s;
    struct haproxy_stat row;
    char prefix[32];
    bool answered = true;

    snprintf(prefix, sizeof prefix, "@!%ld ", worker);
    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->per_instance || !answered)
            continue;
        buf_reset(&commands);
        buf_reset(&response);
        haproxy_stat_query(&commands, s, prefix);
        answered = proxy_query_master(p, buf_bytes(&commands), &response) == 0;
        for (struct bytes table = buf_bytes(&response); haproxy_stat_next(&row, s, &table);)
            row.server->old_workers_open += row.open;
    }
    buf_deinit(&commands);
    buf_deinit(&response);
    return answered;
}

static void count_in_previous_workers(struct mesh *m, struct proxy *p)
{
    long workers[WORKERS_MAX];
    unsigned n = proxy_previous_workers(p, workers, WORKERS_MAX), unanswered = 0;
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services)
        for (uint32_t i = 0; s->per_instance && i < s->servers_n; i++)
            s->servers[i].old_workers_open = 0;
    /* Each timeout blocks this thread for a second. */
    for (unsigned i = 0; i < n && unanswered < 2; i++)
        unanswered += !count_in_worker(m, p, workers[i]);
}

/* Returns true if the service has load. */
static bool sample_service(struct mesh_service *s, struct proxy *p, uint32_t now_ms)
{
    struct concurrency_sample sample = {.at_ms = now_ms, .completed = (uint32_t)s->stats.requests};
    struct buf commands = {0}, response = {0};
    struct haproxy_stat row;

    haproxy_stat_query(&commands, s, "");
    if (proxy_query(p, buf_bytes(&commands), &response) == 0) {
        for (struct bytes table = buf_bytes(&response); haproxy_stat_next(&row, s, &table);) {
            concurrency_count_open(&sample, row.open + row.server->old_workers_open,
                                   s->per_instance);
            sample.endpoints += row.server->wanted;
        }
        concurrency_add_sample(s->concurrency, &sample);
    }
    buf_deinit(&commands);
    buf_deinit(&response);
    return concurrency_load(s->concurrency, s->per_instance, now_ms).load > 0;
}

/* Returns when to repeat the poll that began at `began_us`. A slow poll stretches the interval, up to `max_us`. */
static kith_time next_poll_us(kith_time began_us, kith_time every_us, kith_time max_us)
{
    kith_time affordable_us = kith_time_min((clock_now_us() - began_us) * POLL_TIME_RATIO, max_us);

    return began_us + (affordable_us > every_us ? affordable_us : every_us);
}

void load_poller_sample(struct load_poller *poller, struct mesh *m, struct proxy *p,
                        kith_time now_us)
{
    struct mesh_service *s;
    bool busy = false;

    if (now_us < poller->next_us)
        return;
    poller->has_services = false;
    TREE_FOREACH (s, mesh_services, &m->services)
        poller->has_services = poller->has_services || s->per_instance;
    if (poller->has_services && now_us >= poller->previous_workers_us) {
        count_in_previous_workers(m, p);
        poller->previous_workers_us = next_poll_us(now_us, PREVIOUS_WORKERS_US, 30 * KITH_SEC);
        now_us = clock_now_us();
    }
    TREE_FOREACH (s, mesh_services, &m->services)
        if (s->per_instance && sample_service(s, p, (uint32_t)(now_us / KITH_MS)))
            busy = true;
    poller->next_us =
        next_poll_us(now_us, busy ? CONCURRENCY_EVERY_MS * KITH_MS : IDLE_POLL_US, IDLE_POLL_US);
}

kith_time load_poller_deadline(const struct load_poller *poller)
{
    return poller->has_services ? poller->next_us : KITH_NEVER;
}
