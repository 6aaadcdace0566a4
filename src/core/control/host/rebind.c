#include "core/control/host/rebind.h"

#include "core/control/host/host.h"
#include "core/control/host/local_instance.h"
#include "core/control/services/spec_vars.h"
#include "lib/base/mem.h"

static bool has_current_addr(const struct context *c, const struct instance_row *row)
{
    if (row->bind_addr.len)
        return bytes_equal_str(row->bind_addr, c->host.bind);
    return !row->addr.len || bytes_equal_str(row->addr, c->host.advertised) ||
           bytes_equal_str(row->addr, c->host.bind);
}

static void probe_ports(struct context *c, struct turn *t, struct local_instance *i)
{
    i->rebind = REBIND_PROBING;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_PROBE_PORTS,
                            .probe_ports = {.instance = i->id,
                                            .addr = hostaddr_local(&c->host),
                                            .ports = i->ports,
                                            .ports_n = i->ports_n},
                        });
}

void rebind_adopt(struct context *c, struct turn *t, struct local_instance *i,
                  const struct instance_row *row)
{
    if (i->network.address || i->spec->network.mode == NETWORK_MODE_NONE ||
        has_current_addr(c, row) || !spec_vars_uses_address(i->spec))
        return;
    i->previous_addr = bytes_to_str(row->bind_addr.len ? row->bind_addr : row->addr);
    i->rebind = REBIND_STALE;
    if (i->ports_n)
        probe_ports(c, t, i);
}

bool rebind_on_ports_checked(struct context *c, struct turn *t, struct local_instance *i,
                             const struct event_ports_probed *e)
{
    if (i->rebind != REBIND_PROBING)
        return false;
    i->rebind = i->previous_addr ? REBIND_STALE : REBIND_NONE;
    if (!i->previous_addr || i->phase != PHASE_UP) /* the process has stopped meanwhile */
        return true;
    if (e->ports_n == i->ports_n) {
        rebind_use_current_addr(i);
        local_instance_set_reason(i, "keeps running, at its host's new address %s",
                                  c->host.advertised);
    } else if (hostaddr_has(&c->host, bytes_str(i->previous_addr))) {
        local_instance_set_reason(i, "listens at %s, its host's previous address",
                                  i->previous_addr);
    } else {
        i->rebind = REBIND_LOST;
        i->state = INSTANCE_STATE_UNHEALTHY;
        i->health.healthy = false;
        local_instance_set_reason(i, "listens at %s, which this host no longer has",
                                  i->previous_addr);
    }
    local_instance_publish(c, t, i);
    return true;
}

void rebind_use_current_addr(struct local_instance *i)
{
    mem_free(i->previous_addr);
    i->previous_addr = NULL;
    if (i->rebind != REBIND_PROBING) /* a pending port test must still be recognised */
        i->rebind = REBIND_NONE;
}

struct bytes rebind_bound_addr(const struct context *c, const struct local_instance *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    if (i->spec && i->spec->network.mode == NETWORK_MODE_NONE)
        return bytes_str("127.0.0.1");
    return bytes_str(i->previous_addr ? i->previous_addr : c->host.bind);
}

struct bytes rebind_local_addr(const struct context *c, const struct local_instance *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    return i->previous_addr ? bytes_str(i->previous_addr) : hostaddr_local(&c->host);
}

struct bytes rebind_advertised_addr(const struct context *c, const struct local_instance *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    return bytes_str(i->previous_addr ? i->previous_addr : c->host.advertised);
}

bool rebind_is_lost(const struct local_instance *i)
{
    return i->rebind == REBIND_LOST;
}

bool rebind_is_stale(const struct context *c, const struct turn *t, const struct local_instance *i,
                     kith_time *at_us)
{
    kith_time earliest_us = c->started_us + HOST_RESTART_DELAY;

    if (i->rebind != REBIND_STALE)
        return false;
    if (t->now_us < earliest_us)
        *at_us = kith_time_min(*at_us, earliest_us);
    return t->now_us >= earliest_us;
}
