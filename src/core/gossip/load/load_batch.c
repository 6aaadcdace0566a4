#include "core/gossip/load/load_batch.h"

/* A batch has three packed lists: hosts by hash, hosts by delta-encoded index (host_map.h), and endpoints. Hosts are
 * numbered across the first two lists, and each endpoint starts with the delta-encoded number of its host. */
#define HOST_BYTES     7u
#define ENDPOINT_BYTES 4u                   /* without the reference to its host */
#define STAGED_BYTES   (2 + ENDPOINT_BYTES) /* prefixed with its host's number */
#define ID_BYTES       4u                   /* the host's hash, within HOST_BYTES */
#define VALUE_BYTES    3u                   /* the rest: age, CPU, memory */
#define HOSTS_MAX      (LOAD_BATCH_HOSTS_MAX / HOST_BYTES)
#define AGE_MAX_TENTHS 255 /* in tenths of a second; older entries are not forwarded */
#define DELTA_CONTINUE 255 /* in a delta: add 255 and read another byte */
/* Limits each of the two lists so that both fit into the message. An endpoint takes five bytes, and the deltas take
 * one more byte per 255 hosts. */
#define DELTA_BYTES_MAX (2 * HOSTS_MAX / DELTA_CONTINUE)
#define ENDPOINTS_MAX   ((LOAD_BATCH_ENDPOINTS_MAX - DELTA_BYTES_MAX) / (2 * (ENDPOINT_BYTES + 1)))

/* The hosts in one of the two encodings: by hash, or by index in the host map. */
struct host_list {
    struct buf hosts; /* in wire format */
    size_t hosts_n;
    size_t next_index;    /* host map index after the last added host */
    struct buf endpoints; /* STAGED_BYTES each */
};

/* `order` is the host order that both sides share, or NULL if all hosts are identified by hash. */
struct host_lists {
    const struct host_map_order *order;
    struct host_list by_hash, by_index;
};

static_assert(HOSTS_MAX <= UINT16_MAX, "a host's number has two bytes while a batch is made");

/* A key is the host's hash, followed by 16 bits that identify an endpoint, or are 0 for the host itself. */
static uint32_t host_of(uint64_t key)
{
    return (uint32_t)(key >> 16);
}

static bool should_send(const struct load_update *u, uint8_t skip_source)
{
    return skip_source == LOAD_BATCH_OWN ? u->source == 0 : u->source != skip_source;
}

static void add_hash(struct host_list *l, uint32_t host)
{
    for (int k = ID_BYTES - 1; k >= 0; k--)
        buf_byte(&l->hosts, (uint8_t)(host >> (8 * k)));
}

static void put_delta(struct buf *out, size_t gap)
{
    for (; gap >= DELTA_CONTINUE; gap -= DELTA_CONTINUE)
        buf_byte(out, DELTA_CONTINUE);
    buf_byte(out, (uint8_t)gap);
}

static void add_index(struct host_list *l, size_t position)
{
    put_delta(&l->hosts, position - l->next_index);
    l->next_index = position + 1;
}

/* Returns the list that the host was added to, or NULL if that list is full. */
static struct host_list *add_host(struct host_lists *ls, const struct load_update *u,
                                  uint8_t age_tenths)
{
    uint32_t host = host_of(u->key);
    size_t position = ls->order ? host_map_index(ls->order, host) : 0;
    bool indexed = ls->order && position < ls->order->n && position >= ls->by_index.next_index;
    struct host_list *l = indexed ? &ls->by_index : &ls->by_hash;
    /* The limit also suits indexes: they take a byte per host, plus a byte per 255 of at most 65,536 positions. */
    if (l->hosts_n == HOSTS_MAX)
        return NULL;
    if (indexed)
        add_index(l, position);
    else
        add_hash(l, host);
    const uint8_t value[VALUE_BYTES] = {age_tenths, (uint8_t)(u->load.value >> 8),
                                        (uint8_t)u->load.value};
    buf_append(&l->hosts, value, sizeof(value));
    l->hosts_n++;
    return l;
}

/* Adds an endpoint of the most recently added host. */
static void add_endpoint(struct host_list *l, const struct load_update *u)
{
    size_t host = l->hosts_n - 1;
    const uint8_t at[STAGED_BYTES] = {(uint8_t)(host >> 8),          (uint8_t)host,
                                      (uint8_t)(u->key >> 8),        (uint8_t)u->key,
                                      (uint8_t)(u->load.value >> 8), (uint8_t)u->load.value};
    if (l->endpoints.len < ENDPOINTS_MAX * STAGED_BYTES)
        buf_append(&l->endpoints, at, sizeof(at));
}

static void fill_lists(struct host_lists *ls, const struct loads *loads,
                       const struct load_target *target, kith_time now_us)
{
    struct load_update u;
    size_t at = 0;
    struct host_list *last = NULL; /* list of the previous host, whose endpoints may follow */
    uint64_t host = 0;
    while (target->include_unchanged ? loads_next(loads, &at, now_us, &u)
                                     : loads_next_pending(loads, &at, now_us, &u)) {
        kith_time age_tenths = (now_us - u.load.measured_us) / LOADS_TENTH;
        bool is_host = (u.key & 0xffff) == 0;
        if (!should_send(&u, target->skip_source) || age_tenths > AGE_MAX_TENTHS)
            continue;
        if (is_host) {
            last = add_host(ls, &u, (uint8_t)age_tenths);
            host = u.key;
        } else if (last && host == (u.key & ~UINT64_C(0xffff))) {
            add_endpoint(last, &u);
        }
    }
}

static uint16_t read_be16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

/* Writes the endpoints in wire format. `before` is the number of hosts in earlier lists, and *host is the previous
 * endpoint's host number. */
static void put_endpoints(struct buf *out, const struct host_list *l, size_t before, size_t *host)
{
    for (size_t i = 0; i < l->endpoints.len; i += STAGED_BYTES) {
        const uint8_t *at = l->endpoints.data + i;
        size_t next = before + read_be16(at);
        put_delta(out, next - *host);
        buf_append(out, at + 2, ENDPOINT_BYTES);
        *host = next;
    }
}

static void list_deinit(struct host_list *l)
{
    buf_deinit(&l->hosts);
    buf_deinit(&l->endpoints);
}

bool load_batch_write(struct buf *out, const struct loads *loads, const struct load_target *target,
                      kith_time now_us)
{
    const struct host_map_order *own = &target->host_map->current;
    struct host_lists ls = {
        .order = own->digest != 0 && target->remote_digest == own->digest ? own : NULL};
    struct host_list *a = &ls.by_hash, *b = &ls.by_index;
    struct buf endpoints = {0};
    size_t host = 0;
    fill_lists(&ls, loads, target, now_us);
    put_endpoints(&endpoints, a, /* before= */ 0, &host);
    put_endpoints(&endpoints, b, a->hosts_n, &host);
    bool any = a->hosts_n + b->hosts_n > 0;
    if (any)
        load_batch_encode(out, &(struct load_batch){.hosts = buf_bytes(&a->hosts),
                                                    .roster = own->digest,
                                                    .indexed_hosts = buf_bytes(&b->hosts),
                                                    .endpoints = buf_bytes(&endpoints)});
    buf_deinit(&endpoints);
    list_deinit(a);
    list_deinit(b);
    return any;
}

/* ---- decoding ---- */

struct reader {
    struct load_read_result *ret;
    struct loads *loads;
    uint8_t source;
    kith_time now_us;
    size_t host;            /* number of the next host in the message */
    struct bytes endpoints; /* in wire format */
    size_t at;              /* offset of the next endpoint, after its delta */
    size_t endpoint_host;   /* that endpoint's host number; SIZE_MAX at the end */
};

/* Reads the delta at *at, adds it to *position, and advances *at. Returns false if the list is exhausted or
 * truncated. */
static bool read_delta(struct bytes list, size_t *at, size_t *position)
{
    for (; *at < list.len && list.data[*at] == DELTA_CONTINUE; (*at)++)
        *position += DELTA_CONTINUE;
    if (*at == list.len)
        return false;
    *position += list.data[(*at)++];
    return true;
}

/* Counts the hosts in the list by index. Returns false if the list is truncated. */
static bool count_indexed(struct bytes indexed_hosts, size_t *ret)
{
    size_t at = 0, position = 0;
    for (*ret = 0; at < indexed_hosts.len; (*ret)++) {
        if (!read_delta(indexed_hosts, &at, &position) || indexed_hosts.len - at < VALUE_BYTES)
            return false;
        at += VALUE_BYTES;
    }
    return true;
}

/* Whether each endpoint is complete and has a host number below `hosts`. */
static bool are_endpoints_valid(struct bytes endpoints, size_t hosts)
{
    size_t at = 0, host = 0;
    while (at < endpoints.len) {
        if (!read_delta(endpoints, &at, &host) || host >= hosts ||
            endpoints.len - at < ENDPOINT_BYTES)
            return false;
        at += ENDPOINT_BYTES;
    }
    return true;
}

static bool is_batch_valid(const struct load_batch *b)
{
    size_t indexed_count;
    return b->hosts.len % HOST_BYTES == 0 && count_indexed(b->indexed_hosts, &indexed_count) &&
           are_endpoints_valid(b->endpoints, b->hosts.len / HOST_BYTES + indexed_count);
}

static void apply_entry(struct reader *r, uint64_t key, const struct load_value *value)
{
    if (loads_put(r->loads, key, value, r->source, r->now_us))
        r->ret->updated++;
    else
        r->ret->outdated++;
}

/* Reads the host number of the next endpoint. */
static void read_endpoint_host(struct reader *r)
{
    if (!read_delta(r->endpoints, &r->at, &r->endpoint_host))
        r->endpoint_host = SIZE_MAX;
}

/* Reads the next host, whose value is at `at`, and its endpoints. */
static void read_host(struct reader *r, bool known, uint32_t host, const uint8_t *at)
{
    uint64_t key = (uint64_t)host << 16;
    struct load_value v = {.value = read_be16(at + 1),
                           .measured_us = r->now_us - at[0] * LOADS_TENTH};
    if (known)
        apply_entry(r, key, &v);
    else
        r->ret->unknown_hosts++;
    for (; r->endpoint_host == r->host; read_endpoint_host(r)) {
        const uint8_t *endpoint = r->endpoints.data + r->at;
        r->at += ENDPOINT_BYTES;
        v.value = read_be16(endpoint + 2);
        if (known)
            apply_entry(r, key | read_be16(endpoint), &v);
    }
    r->host++;
}

static void read_hashes(struct reader *r, struct bytes hosts)
{
    for (size_t i = 0; i < hosts.len; i += HOST_BYTES) {
        const uint8_t *at = hosts.data + i;
        uint32_t host = 0;
        for (uint32_t k = 0; k < ID_BYTES; k++)
            host = host << 8 | at[k];
        read_host(r, /* known= */ true, host, at + ID_BYTES);
    }
}

static void read_indexed(struct reader *r, struct bytes indexed_hosts,
                         const struct host_map_order *order)
{
    size_t position = 0, i = 0;
    for (; read_delta(indexed_hosts, &i, &position); i += VALUE_BYTES, position++) {
        bool known = order && position < order->n;
        read_host(r, known, known ? order->keys[position] : 0, indexed_hosts.data + i);
    }
}

int load_batch_read(struct load_read_result *ret, struct loads *loads,
                    const struct host_map *host_map, struct bytes payload, uint8_t source,
                    kith_time now_us, struct wire_error *err)
{
    struct load_batch b;
    struct arena mem = {0};
    int bad = load_batch_decode(&b, payload, &mem, err);
    *ret = (struct load_read_result){0};
    if (bad == 0 && !is_batch_valid(&b)) {
        *err = (struct wire_error){"load_batch", "has lists of different lengths"};
        bad = WIRE_BAD;
    }
    if (bad == 0) {
        struct reader r = {.ret = ret,
                           .loads = loads,
                           .source = source,
                           .now_us = now_us,
                           .endpoints = b.endpoints};
        read_endpoint_host(&r);
        ret->sender_digest = b.roster;
        read_hashes(&r, b.hosts);
        read_indexed(&r, b.indexed_hosts, host_map_find_order(host_map, b.roster));
    }
    arena_deinit(&mem);
    return bad;
}
