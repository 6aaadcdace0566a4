#include "addons/bus/jobs/daemon/gateway_jobs.h"

#include "addons/bus/jobs/daemon/call_run.h"
#include "addons/bus/jobs/daemon/job_run.h"
#include "lib/base/mem.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#define TICK      (100 * KITH_MS)
#define READ_SIZE 65536u
#define PULL_MAX  32u /* A server drops a client that is 64 MB behind. */
/* Beyond its running jobs, a queue may have this many whose results are being stored. */
#define STORING_MAX 256u

struct puller {
    struct consumer consumer; /* first, for gateway_jobs_on_room() */
    struct bus_pull pull;
    struct gateway_request status; /* ends a pull that got fewer jobs than it asked for */
    struct gateway_timer soon;
    struct puller *next;
};

struct gateway_jobs {
    int keeper_fd;
    struct buf unread; /* of the keeper's next report */
    json_t *report;
    struct puller *pullers;
    struct gateway_timer tick;
};

/* ---- the keeper's reports ---- */

json_t *gateway_jobs_report(const struct gateway *g)
{
    return g->jobs->report;
}

static void read_reports(struct gateway *g, struct gateway_jobs *all)
{
    struct buf *in = &all->unread;
    const uint8_t *end;

    buf_reserve(in, READ_SIZE);
    ssize_t got = read(all->keeper_fd, in->data + in->len, READ_SIZE);

    if (got == 0 && !g->stopping)
        raise(SIGTERM);
    in->len += got > 0 ? (size_t)got : 0;
    while ((end = memchr(in->data, '\n', in->len)) != NULL) {
        size_t len = (size_t)(end - in->data) + 1;

        json_decref(all->report);
        all->report = json_loadb((const char *)in->data, len, 0, NULL);
        in->len -= len;
        memmove(in->data, in->data + len, in->len);
    }
}

/* ---- pulling ---- */

static bool is_for_calls(const struct consumer *c)
{
    return strcmp(c->name, BUS_CALLS) == 0;
}

static unsigned count_room(const struct gateway *g, const struct consumer *c)
{
    unsigned idle = 0, running = c->early_n;

    if (g->stopping || !g->directory ||
        queue_report_status(g->jobs->report, c->name) != QUEUE_READY)
        return 0;
    if (is_for_calls(c))
        return c->held_n < CALL_RUN_MAX ? CALL_RUN_MAX - c->held_n : 0;
    for (const struct endpoint *e = gateway_endpoints(g); e; e = e->next) {
        idle += job_run_room(e, c->name);
        running += job_run_serves(e, c->name) ? e->running_n : 0;
    }
    return idle > c->early_n && c->held_n < running + STORING_MAX ? idle - c->early_n : 0;
}

static void pull_jobs(struct gateway *g, void *user)
{
    struct puller *p = user;
    struct nats *n = gateway_bus_nats(g);
    unsigned room = n && !p->status.token ? count_room(g, &p->consumer) : 0;

    if (room)
        bus_pull_send(
            &p->pull, n, p->consumer.name, room < PULL_MAX ? room : PULL_MAX,
            gateway_bus_expect(g, &p->status, clock_now_us() + (BUS_PULL_S + 1) * KITH_SEC));
}

/* The next tick pulls again, so that a refusal causes no busy loop. */
static void on_pull_ended(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct puller *p = user;

    (void)g;
    (void)f;
    p->pull = (struct bus_pull){0};
}

/* The timer lets the jobs that end in one turn of the loop share a pull. */
void gateway_jobs_on_room(struct gateway *g, struct consumer *c)
{
    struct puller *p = (struct puller *)c;

    gateway_timer_set(g, &p->soon, clock_now_us(), pull_jobs, p);
}

static struct puller *find_or_add_puller(struct gateway_jobs *all, struct bytes name)
{
    struct puller *p = all->pullers;

    while (p && !bytes_equal_str(name, p->consumer.name))
        p = p->next;
    if (p)
        return p;
    p = mem_alloc(sizeof(*p));
    *p = (struct puller){.consumer.name = bytes_to_str(name),
                         .status = {.on_reply = on_pull_ended, .user = p},
                         .next = all->pullers};
    return all->pullers = p;
}

bool gateway_jobs_on_message(struct gateway *g, const struct nats_frame *f)
{
    struct nats_delivery delivery;

    if (!nats_delivery_read(&delivery, f->reply))
        return false;
    bool is_call = bytes_equal_str(f->subject, BUS_CALL);
    struct puller *p = find_or_add_puller(g->jobs, is_call ? bytes_str(BUS_CALLS) : f->subject);

    if (bus_pull_on_message(&p->pull) && !p->pull.token) {
        gateway_bus_cancel(g, &p->status);
        gateway_jobs_on_room(g, &p->consumer);
    }
    if (g->stopping)
        held_job_refuse(g, f, /* delay_ms= */ 0);
    else if (is_call)
        call_run_start(g, &p->consumer, f, &delivery);
    else
        job_run_start(g, &p->consumer, f, &delivery);
    return true;
}

static void on_tick(struct gateway *g, void *user)
{
    struct gateway_jobs *all = user;

    read_reports(g, all);
    find_or_add_puller(all, bytes_str(BUS_CALLS));
    for (const struct endpoint *e = gateway_endpoints(g); e; e = e->next) {
        if (e->is_ready && e->handler->spec->kind == HANDLER_KIND_QUEUE)
            find_or_add_puller(all, e->handler->function->spec.name);
    }
    for (struct puller **link = &all->pullers, *p; (p = *link) != NULL;) {
        pull_jobs(g, p);
        if (p->status.token || p->consumer.held_n) {
            link = &p->next;
            continue;
        }
        *link = p->next;
        gateway_timer_cancel(g, &p->soon);
        mem_free(p->consumer.name);
        mem_free(p);
    }
    gateway_timer_set(g, &all->tick, clock_now_us() + TICK, on_tick, all);
}

void gateway_jobs_start(struct gateway *g, int keeper_fd)
{
    g->jobs = mem_alloc(sizeof(*g->jobs));
    g->jobs->keeper_fd = keeper_fd;
    gateway_timer_set(g, &g->jobs->tick, clock_now_us(), on_tick, g->jobs);
}
