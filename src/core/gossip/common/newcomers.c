#include "core/gossip/common/newcomers.h"

#include "core/state/state.h"

#include <string.h>

static void remove_entry(struct newcomers *g, uint32_t i)
{
    g->n--;
    memmove(g->list + i, g->list + i + 1, (g->n - i) * sizeof(g->list[0]));
}

void newcomers_add(struct newcomers *g, kith_time now_us, uint64_t route, uint64_t token)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->list[i].route == route) {
            remove_entry(g, i); /* a repeated hello */
            break;
        }
    }
    if (g->n == NEWCOMERS_MAX)
        remove_entry(g, 0);
    g->list[g->n].route = route;
    g->list[g->n].token = token;
    g->list[g->n++].until_us = now_us + NEWCOMERS_TTL;
}

bool newcomers_has(const struct newcomers *g, uint64_t route, kith_time since_us)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->list[i].route == route)
            return g->list[i].until_us - NEWCOMERS_TTL > since_us;
    }
    return false;
}

bool newcomers_any(struct newcomers *g, kith_time now_us)
{
    while (g->n > 0 && g->list[0].until_us <= now_us)
        remove_entry(g, 0);
    return g->n > 0;
}

void newcomers_send(const struct newcomers *g, struct turn *t, struct bytes news,
                    struct bytes seed_uri)
{
    uint64_t unstored = state_unstored(t->state);
    uint64_t saved_wait = effects_wait(t->out, unstored);
    if (seed_uri.len > 0)
        post_send(t->post, t->out, seed_uri, WIRE_NEWS, news, /* correlation= */ 0);
    for (uint32_t i = 0; i < g->n; i++) {
        uint64_t token = g->list[i].token > unstored ? g->list[i].token : unstored;
        effects_wait(t->out, token);
        post_reply(t->post, t->out, g->list[i].route, WIRE_NEWS, news, /* correlation= */ 0);
    }
    effects_wait(t->out, saved_wait);
}
