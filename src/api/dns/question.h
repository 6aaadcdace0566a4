#ifndef KITH_DNS_QUESTION_H
#define KITH_DNS_QUESTION_H
/*
 * Parses a DNS query: its header, its one question, and its EDNS(0) options (RFC 1035, 6891). Pure. It allocates
 * nothing for what resolvers send, because every query passes through it.
 *
 * A question's name is the first in its message, so a compression pointer in it could only point into the header or to
 * itself, and is rejected. Of the records after the question (TSIG, cookies) only OPT is read. The others are skipped
 * without following their names, so the cost of a message is linear in its length.
 */
#include <stddef.h>
#include <stdint.h>

#define DNS_HEADER            12
#define DNS_NAME_MAX          255 /* in wire format, including the root's zero byte */
#define DNS_LABEL_MAX         63
#define DNS_LABELS_MAX        127
#define DNS_UDP_PLAIN         512  /* UDP size that every client accepts */
#define DNS_UDP_MAX           1232 /* Largest UDP response. Larger ones risk IP fragmentation. */
#define DNS_MESSAGE_MAX       65535
#define DNS_EXTRA_RECORDS_MAX 16 /* after the question; a message with more is refused */

enum dns_type {
    DNS_A = 1,
    DNS_NS = 2,
    DNS_CNAME = 5,
    DNS_SOA = 6,
    DNS_PTR = 12,
    DNS_HINFO = 13,
    DNS_TXT = 16,
    DNS_AAAA = 28,
    DNS_SRV = 33,
    DNS_OPT = 41,
    DNS_META_FIRST = 128, /* meta types, such as zone transfers and transaction keys */
    DNS_META_LAST = 254,
    DNS_ANY = 255,
};

enum dns_class { DNS_IN = 1, DNS_CLASS_ANY = 255 };

enum dns_rcode {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_RCODES = 6,   /* the codes above have individual counters */
    DNS_BADVERS = 16, /* its upper bits are in the OPT record */
};

enum dns_flags { /* of the header's second word */
                 DNS_QR = 0x8000,
                 DNS_OPCODE = 0x7800,
                 DNS_AA = 0x0400,
                 DNS_TC = 0x0200,
                 DNS_RD = 0x0100,
                 DNS_RA = 0x0080,
                 DNS_CD = 0x0010,
};

struct question {
    const uint8_t *message; /* borrowed from the caller of question_read() */
    size_t end;             /* offset after the question; DNS_HEADER if it could not be parsed */
    uint16_t id, flags;     /* as received */
    uint16_t type, class;
    uint8_t name_len, labels; /* 1 and 0 for the root */
    uint16_t udp_size; /* the client's UDP payload size, clamped to DNS_UDP_PLAIN..DNS_UDP_MAX */
    bool edns;
    uint8_t version;                      /* of EDNS */
    bool dnssec_ok;                       /* the DO bit, which is only echoed (RFC 3225) */
    uint8_t lower[DNS_NAME_MAX];          /* the name in wire format and lower case */
    uint8_t label_at[DNS_LABELS_MAX + 1]; /* offset of each label in `lower`, then of the root */
};

enum question_problem {
    /* Too short for a header, or a response. Replying could make two servers loop forever. */
    QUESTION_IGNORED = 1,
    QUESTION_BROKEN,      /* FORMERR; `id` and `flags` are valid */
    QUESTION_UNSUPPORTED, /* NOTIMP, the opcode is not QUERY; `id` and `flags` are valid */
};

/* Returns 0, or an enum question_problem. Does not check whether the type, class and EDNS version are supported. */
int question_read(struct question *ret, const uint8_t *message, size_t size);

/* Returns label `i` of the lower-case name, counted from the left. */
static inline const char *question_label(const struct question *q, unsigned i, size_t *ret_len)
{
    *ret_len = q->lower[q->label_at[i]];
    return (const char *)&q->lower[q->label_at[i] + 1];
}

#endif
