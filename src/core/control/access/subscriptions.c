#include "core/control/access/subscriptions.h"

#include "lib/base/mem.h"

struct subscription {
    struct ulid client;
    uint64_t number;
    struct key32 hash;
    struct buf request;
    kith_time until_us;
};

void subscriptions_deinit(struct subscriptions *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        buf_deinit(&s->items[i].request);
    mem_free(s->items);
    buf_deinit(&s->payload);
}

/* Returns NULL if the table is full. */
static struct subscription *place_of(struct subscriptions *s, const struct ulid *client,
                                     uint64_t number)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].number == number && ulid_equal(&s->items[i].client, client))
            return &s->items[i];
    }
    if (s->count == SUBSCRIPTIONS_MAX)
        return NULL;
    if (s->count == s->room) {
        s->room = s->room ? 2 * s->room : 4;
        s->items = mem_grow(s->items, s->room, sizeof(*s->items));
    }
    s->items[s->count] = (struct subscription){.client = *client, .number = number};
    return &s->items[s->count++];
}

bool subscriptions_note(struct subscriptions *s, const struct incoming *in,
                        const struct key32 *hash, kith_time now_us)
{
    struct subscribe request;
    struct arena mem = {0};
    struct wire_error err;
    bool unread = subscribe_decode(&request, in->payload, &mem, &err) != 0;
    struct subscription *one =
        unread ? NULL : place_of(s, &in->envelope->sender, request.subscription);

    arena_deinit(&mem);
    if (!one)
        return unread; /* the handler refuses a malformed request */
    one->hash = *hash;
    one->until_us = now_us + SUBSCRIPTIONS_LAST;
    buf_reset(&one->request);
    buf_append(&one->request, in->payload.data, in->payload.len);
    return true;
}

void subscriptions_doubt(struct subscriptions *s)
{
    s->doubted = s->count;
}

static bool is_allowed(const struct subscription *one, struct rolebook *rolebook, kith_time wall_us)
{
    struct authority_subject who;
    struct subscribe request;
    struct arena mem = {0};

    wire_decode_again(&request, &subscribe_struct, buf_bytes(&one->request), &mem);
    bool allowed = rolebook_holder(rolebook, &one->hash, wall_us, &who) == BEARER_GOOD &&
                   authority_hears(&who, request.patterns, request.patterns_n);

    arena_deinit(&mem);
    return allowed;
}

bool subscriptions_take_end(struct subscriptions *s, struct rolebook *rolebook,
                            const struct turn *t, struct incoming *ret)
{
    while (s->doubted > 0) {
        struct subscription *one = &s->items[--s->doubted];

        if (t->now_us < one->until_us && is_allowed(one, rolebook, t->wall_us))
            continue;
        s->envelope = (struct envelope){
            .sender = one->client, .lane = WIRE_LANE_CLIENT, .kind = WIRE_UNSUBSCRIBE};
        buf_reset(&s->payload);
        unsubscribe_encode(&s->payload, &(struct unsubscribe){.subscription = one->number});
        buf_deinit(&one->request);
        *one = s->items[--s->count];
        *ret = (struct incoming){.who = {.kind = PRINCIPAL_KIND_LOCAL},
                                 .envelope = &s->envelope,
                                 .payload = buf_bytes(&s->payload)};
        return true;
    }
    return false;
}
