#include "api/dns/answers.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <netinet/in.h>
#include <string.h>

#define POINTER_TO_QNAME (0xc000 | DNS_HEADER)
#define TYPE_AT          2
#define CLASS_AT         4
#define TTL_AT           6
#define LENGTH_AT        10
#define CLASS_IN         1
#define RECORD_HEAD      12 /* bytes of a record before its data */
#define SRV_TARGET       (RECORD_HEAD + 6)
#define POINTER_MAX      0x3fff /* largest offset that a compression pointer can hold */
#define OPT_BYTES        11
#define EDNS_DO          0x80
#define EDE_BYTES        6
#define EDE_CODE         15
#define STRING_MAX       255
#define CAPACITY_MIN     16
#define HASH_FACTOR      UINT64_C(0x9e3779b97f4a7c15)

static inline void put16(uint8_t *p, unsigned value)
{
    p[0] = (uint8_t)(value >> 8);
    p[1] = (uint8_t)value;
}

static inline void put32(uint8_t *p, uint32_t value)
{
    put16(p, value >> 16);
    put16(p + 2, value & 0xffff);
}

/* ---- building records ---- */

struct answers_draft {
    struct buf bytes;
    struct answer_record *records;
    struct answer_address *addresses;
    uint32_t records_n, addresses_n, records_cap, addresses_cap;
    uint32_t ttl_s;
    uint32_t total_len;   /* size of all records in a message */
    uint32_t *seen;       /* hash set of address records: offset + 1, or 0 if free */
    uint32_t *seen_index; /* parallel to `seen`: the record's index */
    uint32_t seen_n, seen_cap;
};

struct answers_draft *answers_begin(uint32_t ttl_s)
{
    struct answers_draft *d = mem_alloc(sizeof(*d));

    d->ttl_s = ttl_s;
    return d;
}

void answers_set_ttl(struct answers_draft *d, uint32_t ttl_s)
{
    d->ttl_s = ttl_s;
}

static void free_draft(struct answers_draft *d)
{
    buf_deinit(&d->bytes);
    mem_free(d->records);
    mem_free(d->addresses);
    mem_free(d->seen);
    mem_free(d->seen_index);
    mem_free(d);
}

struct answers *answers_end(struct answers_draft *d, bool ordered)
{
    size_t records = d->records_n * sizeof(*d->records);
    size_t addresses = d->addresses_n * sizeof(*d->addresses);
    size_t size = sizeof(struct answers) + records + addresses + d->bytes.len;
    struct answers *a = mem_alloc(size);
    uint8_t *at = (uint8_t *)(a + 1);

    *a = (struct answers){.records_n = d->records_n,
                          .addresses_n = d->addresses_n,
                          .bytes_n = (uint32_t)d->bytes.len,
                          .size = size,
                          .ordered = ordered};
    a->records = (struct answer_record *)(void *)at;
    a->addresses = (struct answer_address *)(void *)(at + records);
    a->bytes = at + records + addresses;
    if (records)
        memcpy(a->records, d->records, records);
    if (addresses)
        memcpy(a->addresses, d->addresses, addresses);
    if (d->bytes.len)
        memcpy(at + records + addresses, d->bytes.data, d->bytes.len);
    free_draft(d);
    return a;
}

/* Appends the part of a record before its data (RFC 1035, 4.1.3). Returns where it begins. */
static size_t begin_record(struct answers_draft *d, uint16_t type)
{
    uint8_t fixed[RECORD_HEAD] = {0};
    size_t at = d->bytes.len;

    put16(fixed, POINTER_TO_QNAME);
    put16(fixed + TYPE_AT, type);
    put16(fixed + CLASS_AT, CLASS_IN);
    put32(fixed + TTL_AT, d->ttl_s);
    buf_append(&d->bytes, fixed, sizeof fixed);
    return at;
}

/* Returns the record's length. If it would exceed the maximum message size, removes it and returns 0. */
static uint16_t end_record(struct answers_draft *d, size_t at)
{
    size_t len = d->bytes.len - at;

    if (d->total_len + len > DNS_MESSAGE_MAX) {
        d->bytes.len = at;
        return 0;
    }
    put16(d->bytes.data + at + LENGTH_AT, (unsigned)(len - RECORD_HEAD));
    d->total_len += (uint32_t)len;
    return (uint16_t)len;
}

static void push_name(struct answers_draft *d, struct bytes name)
{
    buf_append(&d->bytes, name.data, name.len);
}

static void push_16(struct answers_draft *d, uint16_t value)
{
    buf_byte(&d->bytes, (uint8_t)(value >> 8));
    buf_byte(&d->bytes, (uint8_t)value);
}

static void push_32(struct answers_draft *d, uint32_t value)
{
    push_16(d, (uint16_t)(value >> 16));
    push_16(d, (uint16_t)value);
}

/* Registers the last `len` bytes as a record. */
static bool add_record(struct answers_draft *d, uint16_t len, uint16_t target_at, uint32_t address)
{
    if (len == 0)
        return false;
    MEM_RESERVE_ONE(d->records, d->records_n, d->records_cap);
    d->records[d->records_n++] = (struct answer_record){
        .at = (uint32_t)d->bytes.len - len, .len = len, .target_at = target_at, .address = address};
    return true;
}

/* ---- deduplication of addresses ---- */

static uint64_t hash_of(const uint8_t *data, size_t len)
{
    uint64_t h = len;

    for (size_t i = 0; i < len; i++)
        h = (h ^ data[i]) * HASH_FACTOR;
    return h ^ h >> 32;
}

/* Linear probing: returns the slot of an equal record, or else a free slot. */
static uint32_t find_seen_slot(const struct answers_draft *d, uint32_t at, uint16_t len)
{
    const uint8_t *bytes = d->bytes.data;
    uint32_t i = (uint32_t)hash_of(bytes + at, len) & (d->seen_cap - 1);

    for (; d->seen[i]; i = (i + 1) & (d->seen_cap - 1)) {
        uint32_t other = d->seen[i] - 1;

        if (other + len <= d->bytes.len && memcmp(bytes + other, bytes + at, len) == 0)
            break;
    }
    return i;
}

static void grow_seen(struct answers_draft *d)
{
    uint32_t *old = d->seen, *old_index = d->seen_index, old_cap = d->seen_cap;

    d->seen_cap = old_cap ? 2 * old_cap : CAPACITY_MIN;
    d->seen = mem_alloc(d->seen_cap * sizeof(*d->seen));
    d->seen_index = mem_alloc(d->seen_cap * sizeof(*d->seen_index));
    for (uint32_t i = 0; i < old_cap; i++) {
        if (!old[i])
            continue;
        const uint8_t *record = d->bytes.data + (old[i] - 1);
        uint16_t len =
            (uint16_t)(RECORD_HEAD + (record[RECORD_HEAD - 2] << 8 | record[RECORD_HEAD - 1]));
        uint32_t slot = find_seen_slot(d, old[i] - 1, len);

        d->seen[slot] = old[i];
        d->seen_index[slot] = old_index[i];
    }
    mem_free(old);
    mem_free(old_index);
}

/* Deduplicates the address record just written. A new record gets the index `idx`. A duplicate is removed, and false
 * is returned. In both cases *ret_idx is the address's index. */
static bool keep_if_new(struct answers_draft *d, uint16_t len, uint32_t idx, uint32_t *ret_idx)
{
    if (2 * (d->seen_n + 1) > d->seen_cap)
        grow_seen(d);
    uint32_t at = (uint32_t)d->bytes.len - len, slot = find_seen_slot(d, at, len);

    *ret_idx = d->seen[slot] ? d->seen_index[slot] : idx;
    if (d->seen[slot]) {
        d->bytes.len -= len;
        d->total_len -= len;
        return false;
    }
    d->seen[slot] = at + 1;
    d->seen_index[slot] = idx;
    d->seen_n++;
    return true;
}

static uint16_t write_address(struct answers_draft *d, int family, const void *addr)
{
    bool ipv6 = family == AF_INET6;
    size_t at = begin_record(d, ipv6 ? DNS_AAAA : DNS_A);

    buf_append(&d->bytes, addr, ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr));
    return end_record(d, at);
}

bool answers_add_address(struct answers_draft *d, int family, const void *addr)
{
    uint16_t len = write_address(d, family, addr);
    uint32_t idx;

    return len && keep_if_new(d, len, d->records_n, &idx) &&
           add_record(d, len, 0, ANSWERS_NO_ADDRESS);
}

static uint32_t add_target_address(struct answers_draft *d, int family, const void *addr)
{
    uint16_t len = family == AF_UNSPEC ? 0 : write_address(d, family, addr);
    uint32_t idx;

    if (len == 0)
        return ANSWERS_NO_ADDRESS;
    if (!keep_if_new(d, len, d->addresses_n, &idx))
        return idx;
    MEM_RESERVE_ONE(d->addresses, d->addresses_n, d->addresses_cap);
    d->addresses[d->addresses_n++] =
        (struct answer_address){.at = (uint32_t)d->bytes.len - len, .len = len};
    return idx;
}

/* ---- the other records ---- */

bool answers_add_srv(struct answers_draft *d, uint16_t priority, uint16_t weight, uint16_t port,
                     struct bytes name, int family, const void *addr)
{
    uint32_t address = add_target_address(d, family, addr);
    size_t at = begin_record(d, DNS_SRV);

    push_16(d, priority);
    push_16(d, weight);
    push_16(d, port);
    push_name(d, name);
    return add_record(d, end_record(d, at), SRV_TARGET, address);
}

bool answers_add_name(struct answers_draft *d, uint16_t type, struct bytes name)
{
    size_t at = begin_record(d, type);

    push_name(d, name);
    return add_record(d, end_record(d, at), 0, ANSWERS_NO_ADDRESS);
}

bool answers_add_soa(struct answers_draft *d, struct bytes server, struct bytes mail,
                     uint32_t serial, uint32_t negative_ttl_s)
{
    /* irrelevant without zone transfers */
    static const uint32_t refresh_s = 3600, retry_s = 600, expire_s = 86400;
    size_t at = begin_record(d, DNS_SOA);

    push_name(d, server);
    push_name(d, mail);
    push_32(d, serial);
    push_32(d, refresh_s);
    push_32(d, retry_s);
    push_32(d, expire_s);
    push_32(d, negative_ttl_s);
    return add_record(d, end_record(d, at), 0, ANSWERS_NO_ADDRESS);
}

static void push_string(struct answers_draft *d, struct bytes text)
{
    size_t len = text.len < STRING_MAX ? text.len : STRING_MAX;

    buf_byte(&d->bytes, (uint8_t)len);
    buf_append(&d->bytes, text.data, len);
}

bool answers_add_texts(struct answers_draft *d, const struct bytes *texts, size_t n)
{
    size_t at = begin_record(d, DNS_TXT);

    if (n == 0)
        push_string(d, (struct bytes){0}); /* TXT needs at least one string */
    for (size_t i = 0; i < n; i++)
        push_string(d, texts[i]);
    return add_record(d, end_record(d, at), 0, ANSWERS_NO_ADDRESS);
}

bool answers_add_hinfo(struct answers_draft *d)
{
    size_t at = begin_record(d, DNS_HINFO);

    push_string(d, bytes_str("RFC8482"));
    push_string(d, (struct bytes){0});
    return add_record(d, end_record(d, at), 0, ANSWERS_NO_ADDRESS);
}

/* ---- messages ---- */

struct message_writer {
    uint8_t *out;
    size_t at, limit; /* space for OPT is reserved beyond the limit */
    bool cap_ttls;
    uint32_t ttl_max_s;
};

static inline uint32_t get32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

/* Returns false if the record does not fit. */
static inline bool put_record(struct message_writer *w, const uint8_t *record, size_t len)
{
    if (len > w->limit - w->at)
        return false;
    memcpy(w->out + w->at, record, len);
    if (w->cap_ttls && get32(w->out + w->at + TTL_AT) > w->ttl_max_s)
        put32(w->out + w->at + TTL_AT, w->ttl_max_s);
    w->at += len;
    return true;
}

/* Adds the target addresses of the `n` records from index `start`, which were written at offset `first`. Returns how
 * many fit. */
static unsigned put_addresses(struct message_writer *w, struct answers *a, uint32_t start,
                              uint32_t n, size_t first)
{
    unsigned count = 0;

    for (uint32_t i = 0, k = start; i < n; i++, k = k + 1 == a->records_n ? 0 : k + 1) {
        const struct answer_record *r = &a->records[k];
        size_t target = first + r->target_at, at = w->at;

        first += r->len;
        if (r->address == ANSWERS_NO_ADDRESS ||
            a->addresses[r->address].last_message == a->messages)
            continue;
        a->addresses[r->address].last_message = a->messages;
        if (target > POINTER_MAX ||
            !put_record(w, a->bytes + a->addresses[r->address].at, a->addresses[r->address].len))
            break;
        put16(w->out + at, 0xc000 | (unsigned)target);
        count++;
    }
    return count;
}

/* Returns true if all answer records fit. */
static bool put_answers(struct message_writer *w, struct answers *a)
{
    uint32_t n = a->records_n, start = a->ordered ? 0 : a->rotation, i = 0;
    size_t first = w->at;

    a->rotation = a->rotation + 1 >= n ? 0 : a->rotation + 1;
    if (++a->messages == 0)
        a->messages = 1;
    for (uint32_t k = start; i < n; i++, k = k + 1 == n ? 0 : k + 1) {
        if (!put_record(w, a->bytes + a->records[k].at, a->records[k].len))
            break;
    }
    put16(w->out + 6, i);
    if (a->addresses_n && i == n) /* after truncation the client retries anyway */
        put16(w->out + 10, put_addresses(w, a, start, i, first));
    return i == n;
}

static void put_opt(struct message_writer *w, unsigned rcode, int ede, bool dnssec_ok)
{
    uint8_t *p = w->out + w->at;

    memset(p, 0, OPT_BYTES);
    put16(p + 1, DNS_OPT);
    put16(p + 3, DNS_UDP_MAX);
    p[5] = (uint8_t)(rcode >> 4);
    p[7] = dnssec_ok ? EDNS_DO : 0;
    w->at += OPT_BYTES;
    put16(w->out + 10, 1u + (unsigned)(w->out[10] << 8 | w->out[11]));
    if (ede < 0)
        return;
    put16(p + 9, EDE_BYTES);
    put16(p + OPT_BYTES, EDE_CODE);
    put16(p + OPT_BYTES + 2, 2);
    put16(p + OPT_BYTES + 4, (unsigned)ede);
    w->at += EDE_BYTES;
}

size_t answers_write(uint8_t *out, const struct question *q, struct answers *a,
                     const struct answer_options *opts)
{
    size_t opt = !q->edns ? 0 : opts->ede < 0 ? OPT_BYTES : OPT_BYTES + EDE_BYTES;
    struct message_writer w = {.out = out,
                               .at = q->end,
                               .limit = opts->max_len - opt,
                               .cap_ttls = opts->ttl_max_s != UINT32_MAX,
                               .ttl_max_s = opts->ttl_max_s};
    unsigned flags = DNS_QR | (q->flags & (DNS_OPCODE | DNS_RD | DNS_CD)) | opts->flags |
                     ((unsigned)opts->rcode & 0xf);

    memset(out + 4, 0, DNS_HEADER - 4);
    if (q->end > DNS_HEADER) {
        put16(out + 4, 1);
        memcpy(out + DNS_HEADER, q->message + DNS_HEADER, q->end - DNS_HEADER);
    }
    if (a && a->records_n && !put_answers(&w, a))
        flags |= DNS_TC;
    const struct answers *soa = opts->authority;
    size_t at = w.at;

    if (soa && soa->records_n &&
        put_record(&w, soa->bytes + soa->records[0].at, soa->records[0].len)) {
        put16(out + at, 0xc000 | (DNS_HEADER + opts->authority_at));
        put16(out + 8, 1);
    }
    if (q->edns)
        put_opt(&w, (unsigned)opts->rcode, opts->ede, q->dnssec_ok);
    put16(out, q->id);
    put16(out + 2, flags);
    return w.at;
}
