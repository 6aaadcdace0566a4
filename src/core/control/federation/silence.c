#include "core/control/federation/silence.h"

#include "core/control/common/context.h"
#include "core/control/federation/imports.h"
#include "lib/base/mem.h"

#include <string.h>

/* Numbers of other checks count up from 1. */
#define NUMBERS (UINT64_C(1) << 62)

struct silence_knock {
    struct ulid instance;
    uint16_t port;
    bool ok;
};

void silence_deinit(struct silence *s)
{
    mem_free(s->knocks);
    s->knocks = NULL;
    s->count = 0;
}

static void knock(struct silence *s, struct turn *t, const struct remote_endpoint *e)
{
    if (s->count == SILENCE_KNOCKS || !e->port || !e->addr.len)
        return;
    struct effect effect = {.kind = EFFECT_CHECK};

    effect.check = (struct effect_check){.number = s->first + s->count,
                                         .kind = CHECK_KIND_TCP,
                                         .addr = e->addr,
                                         .port = e->port,
                                         .timeout_ms = (uint32_t)(SILENCE_WAIT / KITH_MS) - 500};
    effects_add(t->out, &effect);
    s->knocks[s->count++] = (struct silence_knock){.instance = e->instance, .port = e->port};
}

/* Called for each imported endpoint. Returns true if it changed the endpoint, whose row is then written. */
typedef bool row_visitor(struct silence *s, struct turn *t, struct remote_endpoint *e);

static void visit(struct silence *s, struct context *c, struct turn *t, struct bytes bridge,
                  row_visitor *each)
{
    struct arena mem = {0};
    struct bytes prefix = bytes_str(arena_printf(&mem, BYTES_FMT "/", BYTES_ARG(bridge)));
    struct remote_service says;
    struct wire_error err;

    for (const struct row *row = state_first(t->state, TABLE_ID_REMOTE, prefix); row;
         row = state_next(t->state, row, prefix)) {
        bool changed = false;

        if (remote_service_decode(&says, arena_bytes(&mem, row->value), &mem, &err))
            continue;
        for (uint32_t i = 0; i < says.endpoints_n; i++)
            changed |= each(s, t, (struct remote_endpoint *)(uintptr_t)&says.endpoints[i]);
        struct buf value = {0};

        if (changed) {
            remote_service_encode(&value, &says);
            context_put(c, t, TABLE_ID_REMOTE, arena_bytes(&mem, row->key), buf_bytes(&value),
                        /* major= */ 0);
        }
        buf_deinit(&value);
    }
    arena_deinit(&mem);
}

static bool ask(struct silence *s, struct turn *t, struct remote_endpoint *e)
{
    knock(s, t, e);
    return false;
}

static bool judge(struct silence *s, struct turn *t, struct remote_endpoint *e)
{
    enum endpoint_health was = e->health;
    uint32_t i = 0;

    (void)t;
    while (i < s->count &&
           !(s->knocks[i].port == e->port && ulid_equal(&s->knocks[i].instance, &e->instance)))
        i++;
    if (i == s->count)
        return false;
    if (!s->knocks[i].ok)
        e->health = ENDPOINT_HEALTH_CRITICAL;
    else if (was == ENDPOINT_HEALTH_CRITICAL)
        e->health = ENDPOINT_HEALTH_PASSING;
    return e->health != was;
}

kith_time silence_settle(struct silence *s, struct context *c, struct turn *t, struct bytes bridge,
                         kith_time since_us)
{
    if (t->now_us < since_us + SILENCE_TIMEOUT)
        return since_us + SILENCE_TIMEOUT;
    if (t->now_us >= since_us + SILENCE_GONE) {
        imports_drop(c, t, bridge);
        return KITH_NEVER;
    }
    if (s->asked_us && (s->answered == s->count || t->now_us >= s->asked_us + SILENCE_WAIT)) {
        visit(s, c, t, bridge, judge);
        silence_deinit(s);
        s->next_us = s->asked_us + SILENCE_AGAIN;
        s->asked_us = 0;
    }
    if (s->asked_us)
        return s->asked_us + SILENCE_WAIT;
    if (t->now_us < s->next_us)
        return s->next_us;
    s->first = NUMBERS + rng_below(t->rng, NUMBERS >> 1);
    s->answered = 0;
    s->asked_us = t->now_us;
    s->knocks = mem_alloc(SILENCE_KNOCKS * sizeof(*s->knocks));
    visit(s, c, t, bridge, ask);
    return s->asked_us + SILENCE_WAIT;
}

bool silence_checked(struct silence *s, const struct event_checked *e)
{
    if (!s->asked_us || e->number < s->first || e->number >= s->first + s->count)
        return false;
    s->knocks[e->number - s->first].ok = e->ok;
    s->answered++;
    return true;
}
