#include "api/dns/upstream.h"

#include <string.h>
#include <sys/socket.h>

#define RECORD_HEAD 10u /* type, class, TTL, length */

size_t upstream_build_query(uint8_t out[UPSTREAM_QUERY_MAX], const struct question *q,
                            struct bytes name)
{
    const uint8_t end[] = {(uint8_t)(q->type >> 8), (uint8_t)q->type, 0, DNS_IN};

    memset(out, 0, DNS_HEADER);
    out[2] = DNS_RD >> 8;
    out[5] = 1; /* QDCOUNT */
    memcpy(out + DNS_HEADER, name.data, name.len);
    memcpy(out + DNS_HEADER + name.len, end, sizeof(end));
    return DNS_HEADER + name.len + sizeof(end);
}

static uint32_t read16(const uint8_t *p)
{
    return (uint32_t)p[0] << 8 | p[1];
}

/* Returns the offset after a name, without following pointers, or message.len if it is unterminated. */
static size_t skip_name(struct bytes message, size_t at)
{
    while (at < message.len && message.data[at] && message.data[at] <= DNS_LABEL_MAX)
        at += message.data[at] + 1u;
    if (at >= message.len)
        return message.len;
    return message.data[at] ? at + 2 : at + 1;
}

bool upstream_read(struct answers_draft *draft, const struct question *q, struct bytes answer,
                   uint32_t ttl_max_s)
{
    size_t addr_len = q->type == DNS_AAAA ? 16 : 4;
    int family = q->type == DNS_AAAA ? AF_INET6 : AF_INET;

    if (answer.len < DNS_HEADER || (answer.data[2] & DNS_TC >> 8) ||
        ((answer.data[3] & 0xf) != DNS_NOERROR && (answer.data[3] & 0xf) != DNS_NXDOMAIN))
        return false;
    size_t at = skip_name(answer, DNS_HEADER) + 4;

    for (uint32_t n = read16(answer.data + 6); n; n--) {
        at = skip_name(answer, at);
        if (at + RECORD_HEAD > answer.len)
            return false;
        const uint8_t *head = answer.data + at;
        uint32_t ttl_s = read16(head + 4) << 16 | read16(head + 6);
        size_t len = read16(head + 8);

        at += RECORD_HEAD;
        if (len > answer.len - at)
            return false;
        if (read16(head) == q->type && read16(head + 2) == DNS_IN && len == addr_len) {
            answers_set_ttl(draft, ttl_s < ttl_max_s ? ttl_s : ttl_max_s);
            (void)answers_add_address(draft, family, answer.data + at);
        }
        at += len;
    }
    return true;
}
