#include "core/mesh/haproxy_stale.h"

#define EMPTY_CACHE ".never"

#define CACHE_CONTROL_MAX 4 /* a response with more Cache-Control headers is not stored */

static bool has_stale(const struct mesh_service *s)
{
    return s->spec.kind == MESH_KIND_HTTP && s->spec.fallback_response.stale_ms;
}

static unsigned stale_s(const struct mesh_service *s)
{
    return s->spec.fallback_response.stale_ms < 1000 ? 1
                                                     : s->spec.fallback_response.stale_ms / 1000;
}

/* HAProxy truncates the name of a cache to 32 characters. The address is shorter than that, and unique. */
static struct bytes cache_name(const struct mesh_service *s)
{
    return s->address;
}

static void write_cache(struct buf *out, struct bytes name, unsigned mb, unsigned max_age_s)
{
    buf_printf(out,
               "cache " BYTES_FMT "\n  total-max-size %u\n  max-object-size %u\n  max-age %u\n"
               "  process-vary on\n",
               BYTES_ARG(name), mb, mb << 16, max_age_s);
}

void haproxy_stale_write_caches(struct buf *out, const struct mesh *m)
{
    struct mesh_service *s;
    bool any = false;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (!has_stale(s))
            continue;
        if (!any)
            write_cache(out, bytes_str(EMPTY_CACHE), /* mb= */ 1, /* max_age_s= */ 1);
        any = true;
        write_cache(out, cache_name(s), HAPROXY_STALE_MB, stale_s(s));
    }
}

/* txn.own marks client-specific requests: those with a cookie, or a body (Elasticsearch clients send queries that
 * way). The Cache-Control and Pragma headers of a page reload are removed only while no server is available. A
 * client without Accept-Encoding may be unable to decompress, although HAProxy assumes that it can. */
#define LOOKUP_RULES                                                                                \
    "  http-request set-var(txn.own) bool(true) if { req.hdr(cookie) -m found } || "                \
    "{ req.hdr_val(content-length) gt 0 } || { req.hdr(transfer-encoding) -m found }\n"             \
    "  http-request del-header cache-control if %s\n"                                               \
    "  http-request del-header pragma if %s\n"                                                      \
    "  http-request set-header accept-encoding identity if !{ req.hdr(accept-encoding) -m found } " \
    "%s\n"                                                                                          \
    "  http-request cache-use " BYTES_FMT " if !{ var(txn.own) -m found } %s\n"                     \
    "  http-request cache-use " EMPTY_CACHE " unless %s\n"

/* txn.keeps marks a response that is to be stored. Its own Cache-Control may allow only seconds or no reuse, so that
 * header is replaced with the `stale` duration for storing, and then restored. Compressed responses get a Vary
 * header if the server omitted it (nginx without gzip_vary). */
#define CACHEABLE_RULES                                                                            \
    "  http-response set-var(txn.keeps) bool(true) if !{ var(txn.own) -m found } "                 \
    "!{ res.hdr(set-cookie) -m found } !{ res.hdr(cache-control) -i -m sub no-store private } "    \
    "{ res.fhdr_cnt(cache-control) le %d }\n"                                                      \
    "  http-response add-header vary accept-encoding if { var(txn.keeps) -m found } "              \
    "{ res.hdr(content-encoding) -m found } !{ res.hdr(vary) -i -m sub accept-encoding }\n"
#define SAVE                                                                                       \
    "  http-response set-var(txn.control%d) res.fhdr(cache-control,%d) if { var(txn.keeps) -m found }\n"
#define STORE                                                                                      \
    "  http-response set-header cache-control max-age=%u if { var(txn.keeps) -m found }\n"         \
    "  http-response cache-store " BYTES_FMT " if { var(txn.keeps) -m found }\n"                   \
    "  http-response del-header cache-control if { var(txn.keeps) -m found }\n"
#define RESTORE                                                                                    \
    "  http-response add-header cache-control %%[var(txn.control%d)] if { var(txn.control%d) -m found }\n"

/* Marks the response as stale for the client (RFC 9111, 4.2.4). */
#define MARK_STALE                                                                                 \
    "  http-after-response set-header cache-control no-cache if { res.hdr(age) -m found } %s\n"    \
    "  http-after-response set-header warning \"110 - \\\"Response is Stale\\\"\" if "             \
    "{ res.hdr(age) -m found } %s\n"

void haproxy_stale_write_rules(struct buf *out, const struct mesh_service *s,
                               const char *no_servers)
{
    if (!has_stale(s))
        return;
    buf_printf(out, LOOKUP_RULES, no_servers, no_servers, no_servers, BYTES_ARG(cache_name(s)),
               no_servers, no_servers);
    buf_printf(out, CACHEABLE_RULES, CACHE_CONTROL_MAX);
    for (int line = 1; line <= CACHE_CONTROL_MAX; line++)
        buf_printf(out, SAVE, line, line);
    buf_printf(out, STORE, stale_s(s), BYTES_ARG(cache_name(s)));
    for (int line = 1; line <= CACHE_CONTROL_MAX; line++)
        buf_printf(out, RESTORE, line, line);
    buf_printf(out, MARK_STALE, no_servers, no_servers);
}
