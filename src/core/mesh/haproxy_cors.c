#include "core/mesh/haproxy_cors.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_route.h"
#include "core/wire/route_rules.h"

#define SET_ORIGIN   "  http-request set-var(txn.origin) req.fhdr(origin) if { req.fhdr(origin) "
#define SET_HEADER   "  http-after-response set-header access-control-"
#define IS_PREFLIGHT "{ var(txn.preflight) -m found }"

#define PREFLIGHT                                                                                    \
    "  http-request set-var(txn.preflight) bool(true) if METH_OPTIONS { req.hdr(origin) -m found } " \
    "{ req.hdr(access-control-request-method) -m found }\n"                                          \
    "  http-request return status 200 if " IS_PREFLIGHT "\n"

static bool allows_all(const struct route_cors *cors)
{
    for (uint32_t i = 0; i < cors->origins_n; i++) {
        if (bytes_equal_str(cors->origins[i], "*"))
            return true;
    }
    return false;
}

static void write_origins(struct buf *out, const struct route_cors *cors)
{
    struct buf regex = {0};

    for (uint32_t i = 0; i < cors->origins_n; i++) {
        buf_str(out, SET_ORIGIN "-m str -- ");
        haproxy_quote(out, cors->origins[i]);
        buf_str(out, " }\n");
    }
    if (cors->origin_regex.len) {
        haproxy_route_write_regex(&regex, cors->origin_regex);
        buf_str(out, SET_ORIGIN "-m reg -- ");
        haproxy_quote(out, buf_bytes(&regex));
        buf_str(out, " }\n");
    }
    buf_str(out, SET_HEADER "allow-origin %[var(txn.origin)] if { var(txn.origin) -m found }\n");
    /* Otherwise a cache would give the response for one origin to another. */
    buf_str(
        out,
        "  http-after-response add-header vary Origin unless { res.hdr(vary) -i -m str origin * }\n");
    buf_deinit(&regex);
}

/* The items are tokens, which need no quotes. */
static void write_list(struct buf *out, const char *header, const struct bytes *items, uint32_t n,
                       const char *condition)
{
    if (!n)
        return;
    buf_printf(out, SET_HEADER "%s ", header);
    for (uint32_t i = 0; i < n; i++)
        buf_printf(out, "%s" BYTES_FMT, i ? "," : "", BYTES_ARG(items[i]));
    buf_printf(out, " %s\n", condition);
}

void haproxy_cors_write_rules(struct buf *out, const struct route_cors *cors)
{
    if (!route_has_cors(cors))
        return;
    if (allows_all(cors))
        buf_str(out, SET_HEADER "allow-origin *\n");
    else
        write_origins(out, cors);
    buf_str(out, PREFLIGHT);
    buf_str(out, cors->credentials ? SET_HEADER "allow-credentials true\n" : "");
    write_list(out, "allow-methods", cors->methods, cors->methods_n, "if " IS_PREFLIGHT);
    write_list(out, "allow-headers", cors->headers, cors->headers_n, "if " IS_PREFLIGHT);
    write_list(out, "expose-headers", cors->expose_headers, cors->expose_headers_n,
               "unless " IS_PREFLIGHT);
    if (cors->max_age_ms)
        buf_printf(out, SET_HEADER "max-age %u if " IS_PREFLIGHT "\n",
                   (unsigned)(cors->max_age_ms / 1000));
}
