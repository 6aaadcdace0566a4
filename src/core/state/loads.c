#include "core/state/loads.h"

#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <string.h>

#define TENTHS_BITS    27
#define STALLED_MARKER 255 /* in the memory byte, whose normal range is 0 to 250 */

/* The key has 48 bits. It is split so that an entry needs no padding. */
struct entry {
    uint32_t host;
    uint16_t endpoint;
    uint16_t value;
    uint32_t tenths : TENTHS_BITS; /* when measured; wraps after 155 days */
    uint32_t source : 4;
    uint32_t pending : 1;
};

struct list {
    struct entry *entries; /* sorted by key */
    size_t n, capacity;
};

struct loads {
    struct list broadcast, direct;
    size_t pending;       /* entries of `broadcast` that await forwarding */
    kith_time stalled_us; /* time of the last report of a stalled host; 0: never */
};

struct loads *loads_new(void)
{
    return mem_alloc(sizeof(struct loads));
}

void loads_free(struct loads *l)
{
    if (!l)
        return;
    mem_free(l->broadcast.entries);
    mem_free(l->direct.entries);
    mem_free(l);
}

uint64_t loads_host_key(const struct ulid *node)
{
    return (hash64(ulid_bytes(node)) & UINT32_MAX) << 16;
}

uint16_t loads_endpoint_key(const struct ulid *instance)
{
    uint16_t key = (uint16_t)hash64(ulid_bytes(instance));
    return key ? key : 1;
}

uint16_t loads_host_value(uint32_t cpu_permille, uint32_t memory_permille)
{
    uint32_t cpu = cpu_permille < 1000 ? cpu_permille / 4 : 250;
    uint32_t memory = memory_permille < 1000 ? memory_permille / 4 : 250;
    if (memory_permille == LOADS_STALLED)
        memory = STALLED_MARKER;
    if (memory_permille == LOADS_STALLED && cpu_permille == LOADS_IO_ERROR)
        cpu = STALLED_MARKER;
    return (uint16_t)(cpu << 8 | memory);
}

static uint32_t tenths_of(kith_time us)
{
    return (uint32_t)(us / LOADS_TENTH) & ((1u << TENTHS_BITS) - 1);
}

/* Returns 0 for an entry from the future. */
static kith_time age_us(const struct entry *e, kith_time now_us)
{
    uint32_t passed = (tenths_of(now_us) - e->tenths) & ((1u << TENTHS_BITS) - 1);
    return passed >> (TENTHS_BITS - 1) ? 0 : passed * LOADS_TENTH;
}

static uint64_t key_of(const struct entry *e)
{
    return (uint64_t)e->host << 16 | e->endpoint;
}

static size_t lower_bound(const struct list *l, uint64_t key)
{
    size_t low = 0, high = l->n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (key_of(&l->entries[middle]) < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct entry *find_entry(const struct list *l, uint64_t key)
{
    size_t at = lower_bound(l, key);
    return at < l->n && key_of(&l->entries[at]) == key ? &l->entries[at] : NULL;
}

static struct entry *insert_entry(struct list *l, uint64_t key)
{
    size_t at = lower_bound(l, key);
    if (l->n == l->capacity) {
        l->capacity += l->capacity / 4 + 64;
        l->entries = mem_grow(l->entries, l->capacity, sizeof(*l->entries));
    }
    memmove(l->entries + at + 1, l->entries + at, (l->n - at) * sizeof(*l->entries));
    l->entries[at] = (struct entry){.host = (uint32_t)(key >> 16), .endpoint = (uint16_t)key};
    l->n++;
    return &l->entries[at];
}

/* Returns NULL if the report is not at least `min_gap_us` newer than the stored one, or if the list is full. */
static struct entry *put_if_newer(struct list *l, uint64_t key, const struct load_value *load,
                                  kith_time min_gap_us, kith_time now_us)
{
    struct entry *e = find_entry(l, key);
    if (!e && l->n == LOADS_MAX)
        return NULL;
    if (e && age_us(e, now_us) - (now_us - load->measured_us) < min_gap_us)
        return NULL;
    if (!e)
        e = insert_entry(l, key);
    e->tenths = tenths_of(load->measured_us) & ((1u << TENTHS_BITS) - 1);
    e->value = load->value;
    return e;
}

/* Only broadcast reports carry the stalled marker. */
bool loads_host_is_stalled(const struct loads *l, const struct ulid *node, kith_time now_us)
{
    const struct entry *e = l ? find_entry(&l->broadcast, loads_host_key(node)) : NULL;
    return e && (e->value & 0xff) == STALLED_MARKER && age_us(e, now_us) < LOADS_TTL;
}

bool loads_host_has_io_error(const struct loads *l, const struct ulid *node, kith_time now_us)
{
    return loads_host_is_stalled(l, node, now_us) &&
           find_entry(&l->broadcast, loads_host_key(node))->value >> 8 == STALLED_MARKER;
}

bool loads_any_stalled(const struct loads *l, kith_time now_us)
{
    return l && l->stalled_us && now_us < l->stalled_us + LOADS_TTL;
}

bool loads_put(struct loads *l, uint64_t key, const struct load_value *load, uint8_t source,
               kith_time now_us)
{
    if ((key & UINT16_MAX) == 0 && (load->value & 0xff) == STALLED_MARKER)
        l->stalled_us = now_us;
    struct entry *e = put_if_newer(&l->broadcast, key, load, LOADS_MIN_GAP, now_us);
    if (!e)
        return false;
    l->pending += !e->pending;
    e->pending = 1;
    e->source = source & 15u;
    return true;
}

void loads_put_direct(struct loads *l, uint64_t key, const struct load_value *load,
                      kith_time now_us)
{
    (void)put_if_newer(&l->direct, key, load, /* min_gap_us= */ 1, now_us);
}

static struct load_value load_of(const struct entry *e, kith_time now_us)
{
    return (struct load_value){.value = e->value, .measured_us = now_us - age_us(e, now_us)};
}

static bool get_newest(const struct loads *l, uint64_t key, kith_time now_us,
                       struct load_value *ret)
{
    if (!l)
        return false;
    const struct entry *a = find_entry(&l->broadcast, key), *b = find_entry(&l->direct, key);
    if (!a || (b && age_us(b, now_us) <= age_us(a, now_us)))
        a = b;
    if (!a || age_us(a, now_us) >= LOADS_TTL)
        return false;
    *ret = load_of(a, now_us);
    return true;
}

bool loads_get_host(const struct loads *l, const struct ulid *node, kith_time now_us,
                    struct load_value *ret)
{
    return get_newest(l, loads_host_key(node), now_us, ret);
}

bool loads_get_endpoint(const struct loads *l, const struct ulid *node, const struct ulid *instance,
                        kith_time now_us, struct load_value *ret)
{
    return get_newest(l, loads_host_key(node) | loads_endpoint_key(instance), now_us, ret);
}

bool loads_next(const struct loads *l, size_t *at, kith_time now_us, struct load_update *ret)
{
    if (*at >= l->broadcast.n)
        return false;
    const struct entry *e = &l->broadcast.entries[(*at)++];
    *ret = (struct load_update){
        .key = key_of(e), .load = load_of(e, now_us), .source = (uint8_t)e->source};
    return true;
}

bool loads_next_pending(const struct loads *l, size_t *at, kith_time now_us,
                        struct load_update *ret)
{
    while (l->pending > 0 && *at < l->broadcast.n && !l->broadcast.entries[*at].pending)
        (*at)++;
    return l->pending > 0 && loads_next(l, at, now_us, ret);
}

void loads_mark_forwarded(struct loads *l)
{
    for (size_t i = 0; l->pending > 0 && i < l->broadcast.n; i++) {
        l->pending -= l->broadcast.entries[i].pending;
        l->broadcast.entries[i].pending = 0;
    }
}

/* Returns how many of the removed entries were pending. */
static size_t remove_expired(struct list *l, kith_time now_us)
{
    size_t n = 0, pending = 0;
    for (size_t i = 0; i < l->n; i++) {
        if (age_us(&l->entries[i], now_us) < LOADS_TTL)
            l->entries[n++] = l->entries[i];
        else
            pending += l->entries[i].pending;
    }
    l->n = n;
    return pending;
}

void loads_expire(struct loads *l, kith_time now_us)
{
    l->pending -= remove_expired(&l->broadcast, now_us);
    (void)remove_expired(&l->direct, now_us);
}

size_t loads_count(const struct loads *l)
{
    return l->broadcast.n;
}
