#include "core/peer/outbox.h"

#include "lib/base/mem.h"

#include <assert.h>

/* The effects that wait for one store token, in a list sorted by token. They are released and freed together. */
struct wait_group {
    uint64_t token;
    struct effects effects;
    struct wait_group *next;
};

struct outbox {
    struct wait_group *first;
    struct wait_group *last;
    uint64_t stored_token;
    size_t count;
    uint64_t dropped;
};

struct outbox *outbox_new(void)
{
    return mem_alloc(sizeof(struct outbox));
}

static void free_group(struct wait_group *w)
{
    effects_deinit(&w->effects);
    mem_free(w);
}

void outbox_free(struct outbox *o)
{
    while (o->first) {
        struct wait_group *w = o->first;
        o->first = w->next;
        free_group(w);
    }
    mem_free(o);
}

static bool may_be_dropped(enum effect_kind kind)
{
    return kind == EFFECT_PUBLISH || kind == EFFECT_REPLY || kind == EFFECT_SEND ||
           kind == EFFECT_LOG;
}

/* Finds or inserts the entry for this token. */
static struct wait_group *find_or_add_group(struct outbox *o, uint64_t token)
{
    struct wait_group **at = &o->first;
    while (*at && (*at)->token < token)
        at = &(*at)->next;
    if (!*at || (*at)->token != token) {
        struct wait_group *w = mem_alloc(sizeof(*w));
        w->token = token;
        w->next = *at;
        *at = w;
        if (!w->next)
            o->last = w;
    }
    return *at;
}

static void hold_effect(struct outbox *o, const struct effect *effect)
{
    if (o->count >= OUTBOX_MAX && may_be_dropped(effect->kind)) {
        o->dropped++;
        return;
    }
    struct wait_group *w =
        o->last && o->last->token == effect->wait ? o->last : find_or_add_group(o, effect->wait);
    effects_add(&w->effects, effect);
    o->count++;
}

void outbox_submit(struct outbox *o, struct effects *from, struct effects *ret)
{
    size_t due = 0;
    for (size_t i = 0; i < from->count; i++) {
        const struct effect *effect = &from->items[i];
        if (effect->wait <= o->stored_token)
            from->items[due++] = *effect;
        else
            hold_effect(o, effect);
    }
    from->count = due;
    if (ret->count == 0) /* the common case */
        effects_swap(from, ret);
    else
        effects_move(ret, from);
}

void outbox_on_stored(struct outbox *o, uint64_t token, struct effects *ret)
{
    assert(token >= o->stored_token);
    o->stored_token = token;
    while (o->first && o->first->token <= token) {
        struct wait_group *w = o->first;
        o->count -= w->effects.count;
        effects_move(ret, &w->effects);
        o->first = w->next;
        if (!o->first)
            o->last = NULL;
        free_group(w);
    }
}

void outbox_on_store_failed(struct outbox *o, uint64_t token, uint64_t retry_token)
{
    struct wait_group **at = &o->first;
    struct wait_group *before = NULL;
    while (*at && (*at)->token < token) {
        before = *at;
        at = &(*at)->next;
    }
    struct wait_group *failed = *at;
    *at = NULL;
    o->last = before;
    while (failed) {
        struct wait_group *w = failed;
        failed = w->next;
        for (size_t i = 0; i < w->effects.count; i++) {
            struct effect deferred = w->effects.items[i];
            deferred.wait = retry_token;
            effects_add(&find_or_add_group(o, retry_token)->effects, &deferred);
        }
        free_group(w);
    }
}

size_t outbox_count(const struct outbox *o)
{
    return o->count;
}

uint64_t outbox_dropped(const struct outbox *o)
{
    return o->dropped;
}
