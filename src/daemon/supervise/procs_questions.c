#include "daemon/actor_message.h"
#include "daemon/supervise/log_times.h"
#include "daemon/supervise/procs_internal.h"
#include "os/tcp.h"
#include "runtime/outlog.h"
#include "runtime/rundir.h"

void procs_claim(struct procs *p, const struct effect_claim *e)
{
    struct report *r = report_new(EVENT_CLAIMED);
    struct bound_port *taken = arena_array(&r->mem, e->ports_n, sizeof *taken);
    uint32_t count = 0;
    for (uint32_t i = 0; i < e->ports_n; i++) {
        if (tcp_try_port(e->addr, e->ports[i].port) == 0)
            continue;
        taken[count] = e->ports[i];
        taken[count++].name = arena_bytes(&r->mem, e->ports[i].name);
    }
    r->event.claimed =
        (struct event_claimed){.instance = e->instance, .ports = taken, .ports_n = count};
    mail_send(p->pipe, r);
}

void procs_read_log(struct procs *p, const struct effect_read_log *e)
{
    char dir[RUNDIR_PATH_MAX];
    struct buf out = {0};
    struct report *r = report_new(EVENT_LOG_READ);
    struct event_log_read *a = &r->event.log_read;
    a->request = e->request;
    bool here = procs_dir(p, &e->instance, dir);
    struct outlog_from from = {.offset = e->offset, .tail_bytes = e->tail_bytes};
    if (here && e->since_ms > 0 && e->offset == 0)
        from = (struct outlog_from){.offset = outlog_since(dir, e->since_ms), .exact = true};
    if (!here || outlog_read(dir, &from, &out, &a->offset, &a->next) != 0)
        a->why = bytes_str("this host has no output of that instance");
    if (e->timestamps && out.len > 0) {
        struct buf plain = out;
        out = (struct buf){0};
        a->next = a->offset + log_times_add(&out, dir, a->offset, buf_bytes(&plain));
        a->timestamps = true;
        buf_deinit(&plain);
    }
    a->data = arena_bytes(&r->mem, buf_bytes(&out));
    buf_deinit(&out);
    mail_send(p->pipe, r);
}
