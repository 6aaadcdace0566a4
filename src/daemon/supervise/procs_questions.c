#include "daemon/actor_message.h"
#include "daemon/supervise/procs_internal.h"
#include "os/tcp.h"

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
