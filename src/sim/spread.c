#include "sim/spread.h"

#include "lib/base/mem.h"
#include "lib/base/name_index.h"

struct spread_host {
    uint32_t keys_n;
    uint64_t pending_token; /* the batch with its latest key, until that is on disk */
    kith_time stored_us;
};

struct spread_key {
    uint8_t *writers; /* a bit for each host */
};

struct spread {
    struct arena mem;
    struct name_index keys; /* of struct spread_key */
    uint32_t keys_n, hosts_n;
    struct spread_host hosts[];
};

struct spread *spread_new(uint32_t hosts)
{
    struct spread *s = mem_alloc(sizeof(*s) + hosts * sizeof(s->hosts[0]));

    s->hosts_n = hosts;
    return s;
}

void spread_free(struct spread *s)
{
    if (s)
        arena_deinit(&s->mem);
    mem_free(s);
}

static uint8_t *writers_of(struct spread *s, struct bytes key)
{
    const struct spread_key *known = name_index_find(&s->keys, key);

    if (known)
        return known->writers;
    struct spread_key *added = arena_alloc(&s->mem, sizeof(*added));

    added->writers = arena_alloc(&s->mem, s->hosts_n / 8 + 1);
    name_index_add(&s->keys, arena_bytes(&s->mem, key), added, &s->mem);
    s->keys_n++;
    return added->writers;
}

void spread_on_write(struct spread *s, uint32_t host, struct bytes key, uint64_t token)
{
    uint8_t *bits = &writers_of(s, key)[host / 8], mask = (uint8_t)(1u << host % 8);

    if (*bits & mask)
        return;
    *bits |= mask;
    s->hosts[host].keys_n++;
    s->hosts[host].pending_token = token;
}

void spread_on_stored(struct spread *s, uint32_t host, uint64_t token, kith_time now_us)
{
    struct spread_host *h = &s->hosts[host];

    if (h->pending_token && token >= h->pending_token) {
        h->stored_us = now_us;
        h->pending_token = 0;
    }
}

uint32_t spread_key_count(const struct spread *s)
{
    return s->keys_n;
}

bool spread_is_complete(const struct spread *s, uint32_t host, kith_time *ret_since_us)
{
    const struct spread_host *h = &s->hosts[host];

    if (!s->keys_n || h->keys_n < s->keys_n || h->pending_token)
        return false;
    *ret_since_us = h->stored_us;
    return true;
}
