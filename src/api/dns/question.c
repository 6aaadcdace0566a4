#include "api/dns/question.h"

#define LABEL_KIND   0xc0 /* top bits of a length byte: 00 label, 11 pointer, others rejected */
#define EDNS_DO      0x80 /* in the third byte of OPT's TTL */
#define RECORD_FIXED 10   /* type, class, TTL, length */

static inline uint16_t get16(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static inline uint8_t lower_byte(uint8_t c)
{
    return (uint8_t)(c + ((unsigned)(c - 'A') < 26 ? 'a' - 'A' : 0));
}

/* Reads the question's name in lower case. Returns the offset after it, or 0 if it is invalid. */
static size_t read_name(struct question *q, const uint8_t *message, size_t size)
{
    size_t from = DNS_HEADER, len = 0;

    q->labels = 0;
    for (;;) {
        if (from + len >= size || len >= DNS_NAME_MAX)
            return 0;
        uint8_t label = message[from + len];

        q->label_at[q->labels] = (uint8_t)len;
        q->lower[len++] = label;
        if (label == 0)
            break;
        if (label & LABEL_KIND || len + label >= DNS_NAME_MAX || from + len + label >= size)
            return 0;
        for (unsigned i = 0; i < label; i++, len++)
            q->lower[len] = lower_byte(message[from + len]);
        q->labels++; /* a label has at least two bytes, so this cannot exceed DNS_LABELS_MAX */
    }
    q->name_len = (uint8_t)len;
    return from + len;
}

static void apply_opt(struct question *q, uint16_t size, uint8_t version, uint8_t flags)
{
    q->dnssec_ok = flags & EDNS_DO;
    q->edns = true;
    q->version = version;
    q->udp_size = size < DNS_UDP_PLAIN ? DNS_UDP_PLAIN : size > DNS_UDP_MAX ? DNS_UDP_MAX : size;
}

/* Returns the offset after a record's name, or 0 if it is invalid. Pointers are not followed, so they cannot cause a
 * loop. */
static size_t skip_name(const uint8_t *message, size_t size, size_t at)
{
    while (at < size) {
        uint8_t label = message[at];

        if (label == 0)
            return at + 1;
        if ((label & LABEL_KIND) == LABEL_KIND)
            return at + 2;
        if (label & LABEL_KIND)
            return 0;
        at += 1u + label;
    }
    return 0;
}

/* Scans the `n` records after the question for OPT. Returns false if they are malformed, or there are two OPTs. */
static bool read_records(struct question *q, const uint8_t *message, size_t size, unsigned n)
{
    size_t at = q->end;

    for (unsigned i = 0; i < n; i++) {
        size_t fixed = skip_name(message, size, at);

        if (fixed == 0 || fixed > size || size - fixed < RECORD_FIXED)
            return false;
        if (get16(message + fixed) == DNS_OPT) {
            if (q->edns || fixed != at + 1)
                return false;
            apply_opt(q, get16(message + fixed + 2), message[fixed + 5], message[fixed + 6]);
        }
        at = fixed + RECORD_FIXED + get16(message + fixed + 8);
        if (at > size)
            return false;
    }
    return at == size;
}

static bool read_extra_records(struct question *q, const uint8_t *message, size_t size)
{
    unsigned others = get16(message + 6) + get16(message + 8), additional = get16(message + 10);

    return others + additional <= DNS_EXTRA_RECORDS_MAX &&
           read_records(q, message, size, others + additional);
}

int question_read(struct question *ret, const uint8_t *message, size_t size)
{
    if (size < DNS_HEADER || message[2] & 0x80)
        return QUESTION_IGNORED;
    ret->message = message;
    ret->end = DNS_HEADER;
    ret->id = get16(message);
    ret->flags = get16(message + 2);
    ret->udp_size = DNS_UDP_PLAIN;
    ret->edns = false;
    ret->version = 0;
    ret->dnssec_ok = false;
    if (ret->flags & DNS_OPCODE)
        return QUESTION_UNSUPPORTED;
    if (get16(message + 4) != 1)
        return QUESTION_BROKEN;
    size_t at = read_name(ret, message, size);

    if (at == 0 || size - at < 4)
        return QUESTION_BROKEN;
    ret->type = get16(message + at);
    ret->class = get16(message + at + 2);
    ret->end = at + 4;
    if (read_extra_records(ret, message, size))
        return 0;
    ret->end = DNS_HEADER; /* do not echo a malformed query */
    ret->edns = false;
    return QUESTION_BROKEN;
}
