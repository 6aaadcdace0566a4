#include "core/control/host/rebind.h"

#include "core/control/host/host.h"
#include "core/control/host/local.h"
#include "core/control/services/values.h"
#include "lib/base/mem.h"

static bool is_present(const struct context *c, const struct instance_row *says)
{
    if (says->bound.len)
        return bytes_equal_str(says->bound, c->host.bind);
    return !says->addr.len || bytes_equal_str(says->addr, c->host.reach) ||
           bytes_equal_str(says->addr, c->host.bind);
}

static void ask(struct context *c, struct turn *t, struct local *i)
{
    i->rebind = REBIND_ASKS;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CLAIM,
                            .claim = {.instance = i->id,
                                      .addr = hostaddr_here(&c->host),
                                      .ports = i->ports,
                                      .ports_n = i->ports_n},
                        });
}

void rebind_take_up(struct context *c, struct turn *t, struct local *i,
                    const struct instance_row *says)
{
    if (i->network.address || i->spec->network.mode == NETWORK_MODE_NONE || is_present(c, says) ||
        !values_name_address(i->spec))
        return;
    i->former = bytes_to_str(says->bound.len ? says->bound : says->addr);
    i->rebind = REBIND_BEHIND;
    if (i->ports_n)
        ask(c, t, i);
}

bool rebind_claimed(struct context *c, struct turn *t, struct local *i,
                    const struct event_claimed *e)
{
    if (i->rebind != REBIND_ASKS)
        return false;
    i->rebind = i->former ? REBIND_BEHIND : REBIND_NONE;
    if (!i->former || i->phase != PHASE_UP) /* the process has stopped meanwhile */
        return true;
    if (e->ports_n == i->ports_n) {
        rebind_begin(i);
        local_say(i, "keeps running, at its host's new address %s", c->host.reach);
    } else if (hostaddr_has(&c->host, bytes_str(i->former))) {
        local_say(i, "listens at %s, its host's previous address", i->former);
    } else {
        i->rebind = REBIND_LOST;
        i->state = INSTANCE_STATE_UNHEALTHY;
        i->health.healthy = false;
        local_say(i, "listens at %s, which this host no longer has", i->former);
    }
    local_write(c, t, i);
    return true;
}

void rebind_begin(struct local *i)
{
    mem_free(i->former);
    i->former = NULL;
    if (i->rebind != REBIND_ASKS) /* a pending port test must still be recognised */
        i->rebind = REBIND_NONE;
}

struct bytes rebind_given(const struct context *c, const struct local *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    if (i->spec && i->spec->network.mode == NETWORK_MODE_NONE)
        return bytes_str("127.0.0.1");
    return bytes_str(i->former ? i->former : c->host.bind);
}

struct bytes rebind_here(const struct context *c, const struct local *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    return i->former ? bytes_str(i->former) : hostaddr_here(&c->host);
}

struct bytes rebind_told(const struct context *c, const struct local *i)
{
    if (i->network.address)
        return bytes_str(i->address.s);
    return bytes_str(i->former ? i->former : c->host.reach);
}

bool rebind_is_lost(const struct local *i)
{
    return i->rebind == REBIND_LOST;
}

bool rebind_is_behind(const struct context *c, const struct turn *t, const struct local *i,
                      kith_time *at_us)
{
    kith_time from_us = c->started_us + HOST_HOLD;

    if (i->rebind != REBIND_BEHIND)
        return false;
    if (t->now_us < from_us)
        *at_us = kith_time_min(*at_us, from_us);
    return t->now_us >= from_us;
}
