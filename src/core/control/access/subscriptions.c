#include "core/control/access/subscriptions.h"

#include "lib/base/mem.h"

struct subscription {
    struct ulid client;
    uint64_t id;
    struct key32 token_hash;
    struct buf request;
    kith_time expires_us;
};

void subscriptions_deinit(struct subscriptions *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        buf_deinit(&s->items[i].request);
    mem_free(s->items);
    buf_deinit(&s->payload);
}

/* Returns NULL if the table is full. */
static struct subscription *find_or_add(struct subscriptions *s, const struct ulid *client,
                                        uint64_t id)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].id == id && ulid_equal(&s->items[i].client, client))
            return &s->items[i];
    }
    if (s->count == SUBSCRIPTIONS_MAX)
        return NULL;
    MEM_RESERVE_ONE(s->items, s->count, s->capacity);
    s->items[s->count] = (struct subscription){.client = *client, .id = id};
    return &s->items[s->count++];
}

bool subscriptions_track(struct subscriptions *s, const struct incoming *in,
                         const struct key32 *hash, kith_time now_us)
{
    struct subscribe request;
    struct arena mem = {0};
    struct wire_error err;
    bool malformed = subscribe_decode(&request, in->payload, &mem, &err) != 0;
    struct subscription *sub =
        malformed ? NULL : find_or_add(s, &in->envelope->sender, request.subscription);

    arena_deinit(&mem);
    if (!sub)
        return malformed; /* the handler refuses a malformed request */
    sub->token_hash = *hash;
    sub->expires_us = now_us + SUBSCRIPTIONS_TTL;
    buf_reset(&sub->request);
    buf_append(&sub->request, in->payload.data, in->payload.len);
    return true;
}

void subscriptions_recheck(struct subscriptions *s)
{
    s->unchecked_n = s->count;
}

void subscriptions_expire(struct subscriptions *s, const struct ulid *client)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (ulid_equal(&s->items[i].client, client))
            s->items[i].expires_us = 0;
    }
    subscriptions_recheck(s);
}

static bool is_allowed(const struct subscription *sub, struct rolebook *rolebook, kith_time wall_us)
{
    struct authority_subject who;
    struct subscribe request;
    struct arena mem = {0};

    wire_decode_trusted(&request, &subscribe_struct, buf_bytes(&sub->request), &mem);
    bool allowed =
        rolebook_token_subject(rolebook, &sub->token_hash, wall_us, &who) == BEARER_GOOD &&
        authority_may_subscribe(&who, request.patterns, request.patterns_n);

    arena_deinit(&mem);
    return allowed;
}

bool subscriptions_pop_revoked(struct subscriptions *s, struct rolebook *rolebook,
                               const struct turn *t, struct incoming *ret)
{
    while (s->unchecked_n > 0) {
        struct subscription *sub = &s->items[--s->unchecked_n];

        if (t->now_us < sub->expires_us &&
            (key32_is_zero(&sub->token_hash) || is_allowed(sub, rolebook, t->wall_us)))
            continue;
        s->envelope = (struct envelope){
            .sender = sub->client, .lane = WIRE_LANE_CLIENT, .kind = WIRE_UNSUBSCRIBE};
        buf_reset(&s->payload);
        unsubscribe_encode(&s->payload, &(struct unsubscribe){.subscription = sub->id});
        buf_deinit(&sub->request);
        *sub = s->items[--s->count];
        *ret = (struct incoming){.who = {.kind = PRINCIPAL_KIND_LOCAL},
                                 .envelope = &s->envelope,
                                 .payload = buf_bytes(&s->payload)};
        return true;
    }
    return false;
}
