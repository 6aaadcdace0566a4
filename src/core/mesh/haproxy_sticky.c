#include "core/mesh/haproxy_sticky.h"

#include "core/wire/config_rules.h"

#define SHARE_SUFFIX ".share"
#define HAS_COOKIE   "{ var(txn.sticky) -m found }"

static bool follows_cookie(const struct mesh_spec *spec)
{
    return spec->balance == BALANCING_HASH && config_rules_is_token(spec->cookie);
}

static bool is_sticky(const struct mesh_spec *spec)
{
    return spec->kind == MESH_KIND_HTTP && (spec->sticky.enabled || follows_cookie(spec));
}

/* Services that share a host name need different cookies. */
static void write_name(struct buf *out, const struct mesh_service *s)
{
    if (config_rules_is_token(s->spec.sticky.cookie))
        buf_append(out, s->spec.sticky.cookie.data, s->spec.sticky.cookie.len);
    else
        buf_printf(out, "kith-" BYTES_FMT, BYTES_ARG(s->name));
}

static void write_attributes(struct buf *out, const struct mesh_sticky *sticky)
{
    static const char *const same_site[] = {[COOKIE_SAME_SITE_UNSET] = "",
                                            [COOKIE_SAME_SITE_LAX] = "; SameSite=Lax",
                                            [COOKIE_SAME_SITE_STRICT] = "; SameSite=Strict",
                                            [COOKIE_SAME_SITE_NONE] = "; SameSite=None"};

    buf_str(out, "; Path=/");
    if (sticky->max_age_ms)
        buf_printf(out, "; Max-Age=%u", (unsigned)(sticky->max_age_ms / 1000));
    buf_printf(out, "; HttpOnly%s%s", sticky->secure ? "; Secure" : "",
               same_site[sticky->same_site]);
}

/* Ends a rule. Without `sticky`, only a response that begins a session gets a cookie. */
static void write_login_condition(struct buf *out, const struct mesh_spec *spec)
{
    if (!spec->sticky.enabled)
        buf_printf(out, " { res.cook(" BYTES_FMT ") -m found }", BYTES_ARG(spec->cookie));
    buf_byte(out, '\n');
}

/* A canary may be another service, whose backend sets none of this one's cookies. So the frontend has its own. */
void haproxy_sticky_write_share(struct buf *out, const struct mesh_service *s)
{
    if (!is_sticky(&s->spec))
        return;
    buf_str(out, "  http-request set-var(txn.kept) req.cook(");
    write_name(out, s);
    buf_str(out, SHARE_SUFFIX ")\n  acl kept var(txn.kept) -m reg ^[0-9]{1,6}$\n"
                              "  http-request set-var(txn.share) var(txn.kept),add(0) if kept\n"
                              "  http-response add-header set-cookie \"");
    write_name(out, s);
    buf_str(out, SHARE_SUFFIX "=%[var(txn.share)]");
    write_attributes(out, &s->spec.sticky);
    buf_str(out, "\" if !kept !{ stopping }");
    write_login_condition(out, &s->spec);
}

void haproxy_sticky_write_rules(struct buf *out, const struct mesh_service *s)
{
    if (!is_sticky(&s->spec))
        return;
    buf_str(out, "  http-request set-var(txn.sticky) req.cook(");
    write_name(out, s);
    buf_str(out, ")\n  use-server %[var(txn.sticky)] if " HAS_COOKIE "\n");
    buf_str(
        out,
        "  acl stays srv_name,strcmp(txn.sticky) eq 0\n  http-response add-header set-cookie \"");
    write_name(out, s);
    buf_str(out, "=%s");
    write_attributes(out, &s->spec.sticky);
    buf_str(out, "\" if " HAS_COOKIE " !stays || !" HAS_COOKIE);
    write_login_condition(out, &s->spec);
}
