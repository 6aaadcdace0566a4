#include "core/gossip/common/newcomers.h"

#include "core/state/state.h"

#include <string.h>

static void remove_entry(struct newcomers *nc, uint32_t i)
{
    nc->n--;
    memmove(nc->list + i, nc->list + i + 1, (nc->n - i) * sizeof(nc->list[0]));
}

void newcomers_add(struct newcomers *nc, kith_time now_us, uint64_t route, uint64_t token)
{
    for (uint32_t i = 0; i < nc->n; i++) {
        if (nc->list[i].route == route) {
            remove_entry(nc, i); /* a repeated hello */
            break;
        }
    }
    if (nc->n == NEWCOMERS_MAX)
        remove_entry(nc, 0);
    nc->list[nc->n].route = route;
    nc->list[nc->n].token = token;
    nc->list[nc->n++].until_us = now_us + NEWCOMERS_TTL;
}

bool newcomers_has(const struct newcomers *nc, uint64_t route, kith_time since_us)
{
    for (uint32_t i = 0; i < nc->n; i++) {
        if (nc->list[i].route == route)
            return nc->list[i].until_us - NEWCOMERS_TTL > since_us;
    }
    return false;
}

bool newcomers_has_any(struct newcomers *nc, kith_time now_us)
{
    while (nc->n > 0 && nc->list[0].until_us <= now_us)
        remove_entry(nc, 0);
    return nc->n > 0;
}

void newcomers_send(const struct newcomers *nc, struct turn *t, struct bytes news,
                    struct bytes seed_uri)
{
    uint64_t unstored = state_unstored_token(t->state);
    uint64_t saved_wait = effects_wait(t->out, unstored);
    if (seed_uri.len > 0)
        post_send(t->post, t->out, seed_uri, WIRE_MEMBER_GOSSIP, news, /* correlation= */ 0);
    for (uint32_t i = 0; i < nc->n; i++) {
        uint64_t token = nc->list[i].token > unstored ? nc->list[i].token : unstored;
        effects_wait(t->out, token);
        post_reply(t->post, t->out, nc->list[i].route, WIRE_MEMBER_GOSSIP, news,
                   /* correlation= */ 0);
    }
    effects_wait(t->out, saved_wait);
}
