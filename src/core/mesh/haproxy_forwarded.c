#include "core/mesh/haproxy_forwarded.h"

#include "lib/base/ipaddr.h"

#define HOPS 8 /* proxies in a row; HAProxy reads at most 10 values from the right */

#define SET "  http-request set-var"

#define DIRECT                                                                                     \
    SET "(txn.client) src\n" SET "-fmt(txn.for) %[src]\n" SET                                      \
        "(txn.proto) ssl_fc,iif(https,http)\n" SET "(txn.host) req.fhdr(host)\n"

/* If a header is missing, its variable keeps its value. */
#define FROM_PROXY                                                                                 \
    "  acl trusted src -f " HAPROXY_TRUSTED "\n" SET "(txn.hop0) src\n" SET                        \
    "(txn.proto) req.hdr(x-forwarded-proto),lower if trusted "                                     \
    "{ req.hdr(x-forwarded-proto,-1) -i -m str http https }\n" SET                                 \
    "(txn.host) req.hdr(x-forwarded-host) if trusted\n"

/* The port in the client's URL, which a NAT may have changed on the way. */
#define PORT                                                                                       \
    SET "(txn.port) int(80)\n" SET "(txn.port) int(443) if { var(txn.proto) -m str https }\n" SET  \
        "(txn.port) var(txn.host),field(-1,:) if { var(txn.host) -m reg ':[0-9]+$' }\n"

/* CGI and WSGI servers read X_Real_IP as X-Real-IP. */
#define STRIP "  http-request del-header '^x[-_](forwarded[-_]|real[-_]ip$)' -m reg"

#define HEADERS                                                                                    \
    "  http-request set-header X-Forwarded-For %[var(txn.for)]\n"                                  \
    "  http-request set-header X-Forwarded-Proto %[var(txn.proto)]\n"                              \
    "  http-request set-header X-Forwarded-Host %[var(txn.host)]\n"                                \
    "  http-request set-header X-Forwarded-Port %[var(txn.port)]\n"                                \
    "  http-request set-header X-Real-IP %[var(txn.client)]\n" SET                                 \
    "(txn.node) var(txn.client)\n" SET                                                             \
    "-fmt(txn.node) '\"[%[var(txn.client)]]\"' if { var(txn.client) -m sub : }\n"                  \
    "  http-request set-header Forwarded "                                                         \
    "'for=%[var(txn.node)];host=\"%[var(txn.host),json]\";proto=%[var(txn.proto)]'\n"

void haproxy_forwarded_write_list(struct buf *out, const struct bytes *ranges, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (ipaddr_is_range(ranges[i]))
            buf_printf(out, BYTES_FMT "\n", BYTES_ARG(ranges[i]));
    }
}

static void write_hop(struct buf *out, int hop)
{
    buf_printf(
        out,
        SET
        "(txn.hop%d) req.hdr_ip(x-forwarded-for,-%d) if { var(txn.hop%d) -m ip -f " HAPROXY_TRUSTED
        " }\n",
        hop, hop, hop - 1);
    buf_printf(out, SET "(txn.client) var(txn.hop%d)\n", hop);
    buf_printf(
        out,
        SET
        "-fmt(txn.for) \"%%[var(txn.hop%d)], %%[var(txn.for)]\" if { var(txn.hop%d) -m found }\n",
        hop, hop);
}

void haproxy_forwarded_write_rules(struct buf *out, bool has_trusted)
{
    buf_str(out, DIRECT);
    if (!has_trusted) {
        buf_str(out, PORT STRIP "\n" HEADERS);
        return;
    }
    buf_str(out, FROM_PROXY);
    for (int hop = 1; hop <= HOPS; hop++)
        write_hop(out, hop);
    buf_str(
        out, PORT SET
        "(txn.port) req.hdr_val(x-forwarded-port) if trusted\n" STRIP " unless trusted\n"
        "  http-request del-header '^x(_forwarded[-_]|-forwarded_|_real[-_]ip$|-real_ip$)' -m reg\n" HEADERS);
}
