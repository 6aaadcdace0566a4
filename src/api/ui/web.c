#include "api/ui/web.h"

#include "api/http/exchange.h"
#include "api/http/http_auth.h"
#include "api/http/session.h"
#include "api/ui/files.h"
#include "api/ui/manual.h"
#include "api/ui/tickets.h"
#include "daemon/store/identity.h"
#include "lib/base/ascii.h"
#include "lib/base/json_writer.h"
#include "lib/os/clock.h"

#include <string.h>

#define TOKEN_FILE    "http.token"
#define TICKET_PREFIX "ticket-"
#define MANUAL        "manual/"

/* Forbids other origins, inline code, strings used as markup (Trusted Types) and framing. */
#define POLICY                                                                                      \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " \
    "manifest-src 'self'; worker-src 'self'; base-uri 'none'; form-action 'none'; "                 \
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types kith"

#define COMMON_HEADERS                                                                             \
    {"Content-Encoding", "gzip"}, {"Content-Security-Policy", POLICY},                             \
        {"X-Content-Type-Options", "nosniff"}, {"Referrer-Policy", "no-referrer"},                 \
    {                                                                                              \
        "Cross-Origin-Opener-Policy", "same-origin"                                                \
    }

static const struct response_header immutable_headers[] = {
    COMMON_HEADERS, {"Cache-Control", "public, max-age=31536000, immutable"}, {NULL, NULL}};
static const struct response_header no_cache_headers[] = {
    COMMON_HEADERS, {"Cache-Control", "no-cache"}, {NULL, NULL}};
static const struct response_header no_store_headers[] = {{"Cache-Control", "no-store"},
                                                          {NULL, NULL}};

/* ---- files ---- */

static const struct web_file *find_file(struct bytes path)
{
    for (size_t i = 0; i < web_files_n; i++) {
        if (bytes_equal_str(path, web_files[i].path))
            return &web_files[i];
    }
    return NULL;
}

static bool is_hashed_path(struct bytes path)
{
    return path.len >= strlen(WEB_FILES) && memcmp(path.data, WEB_FILES, strlen(WEB_FILES)) == 0;
}

static void show_file(struct exchange *x)
{
    const struct web_file *f = find_file(x->match.args[0]);

    if (!f && is_hashed_path(x->match.args[0])) { /* an asset of another Kith version */
        response_error(x, 404, "not_found",
                       "this version of Kith has no such file: reload the page");
        x->response.headers = no_store_headers;
        return;
    }
    if (!f)
        f = find_file(bytes_str("index.html"));
    x->response.status = 200;
    x->response.type = f->type;
    x->response.etag = f->tag;
    x->response.static_body = bytes_of(f->data, f->len);
    x->response.headers = f->immutable ? immutable_headers : no_cache_headers;
}

static void show_manual_or_file(struct exchange *x)
{
    static const struct response_header to_index[] = {{"Location", "/ui/" MANUAL "index.html"},
                                                      {NULL, NULL}};
    struct bytes path = x->match.args[0];

    if (bytes_equal_str(path, "manual") || bytes_equal_str(path, MANUAL)) {
        x->response.status = 302;
        x->response.type = "text/plain; charset=utf-8";
        x->response.headers = to_index;
    } else if (bytes_starts(path, bytes_str(MANUAL))) {
        manual_serve(x, manual_find_directory(&x->mem),
                     bytes_of(path.data + strlen(MANUAL), path.len - strlen(MANUAL)));
    } else {
        show_file(x);
    }
}

static void redirect_to_ui(struct exchange *x)
{
    static const struct response_header to[] = {{"Location", "/ui/"}, {NULL, NULL}};

    x->response.status = 302;
    x->response.type = "text/plain; charset=utf-8";
    x->response.headers = to;
    buf_str(&x->response.body, "The dashboard is at /ui/\n");
}

/* ---- signing in ---- */

static thread_local struct tickets tickets; /* each server has one thread */

/* `key` is empty except in the response to signing in. */
static void write_session(struct exchange *x, struct bytes key)
{
    struct buf *out = response_json(x);
    bool trusted = x->identity != EXCHANGE_GUEST || !x->hub->token.len;

    x->response.headers = no_store_headers;
    json_open(out, '{');
    json_put_bool(out, "needed", x->hub->token.len > 0);
    json_put_bool(out, "signed_in", trusted);
    json_put_bool(out, "reads", trusted || x->is_local);
    json_put_bool(out, "possible", x->is_local || x->secure || x->is_tunnelled);
    json_put_string(out, "name", x->hub->name);
    json_put_string(out, "version", x->hub->version);
    json_put_bool(
        out, "by_roles",
        x->identity == EXCHANGE_API_TOKEN ||
            (x->identity == EXCHANGE_GUEST && x->is_local && x->hub->rolebook.has_anonymous));
    if (key.len)
        json_put_text(out, "key", key);
    json_close(out, '}');
}

static void show_session(struct exchange *x)
{
    write_session(x, (struct bytes){0});
}

static void set_cookie(struct exchange *x, const char *value, kith_time lasts_us)
{
    char name[SESSION_NAME_SIZE];
    struct buf cookie = {0};

    session_format_name(name, &x->hub->self);
    buf_printf(&cookie, "%s=%s; Path=/; Max-Age=%lld; HttpOnly; SameSite=Strict%s", name, value,
               (long long)(lasts_us / KITH_SEC), x->secure ? "; Secure" : "");
    x->response.cookie = arena_str(&x->mem, buf_bytes(&cookie));
    buf_deinit(&cookie);
}

/* The body is the token. Trims the whitespace that comes from its file or from pasting. */
static struct bytes token_of(const struct exchange *x)
{
    struct bytes token = buf_bytes(&x->body);

    while (token.len && token.data[token.len - 1] <= ' ')
        token.len--;
    while (token.len && token.data[0] <= ' ')
        token = bytes_of(token.data + 1, token.len - 1);
    return token;
}

/* These two return false after responding with an error. */
static bool accept_token(struct exchange *x)
{
    enum bearer_problem problem = http_auth_sign_in(x, token_of(x));

    if (problem && (x->hub->token.len || !x->non_kith_token)) {
        http_auth_refuse_token(x, problem);
        if (x->non_kith_token)
            response_error(x, 403, "not_allowed",
                           "this is neither a token of this cluster nor the token of this host, "
                           "which is in " TOKEN_FILE " in the data directory of kithd");
        return false;
    }
    return true;
}

static bool accept_ticket(struct exchange *x)
{
    struct bytes text = token_of(x);
    size_t skip = strlen(TICKET_PREFIX);
    struct key32 secret;

    if (ascii_read_hex(bytes_of(text.data + skip, text.len - skip), secret.b, sizeof(secret.b)) &&
        tickets_redeem(&tickets, &x->token_hash, &secret, x->hub->now_us)) {
        x->identity = EXCHANGE_API_TOKEN;
        return true;
    }
    http_auth_refuse_login(
        x, "this link was already used, or has expired: run `kith dashboard` again");
    return false;
}

static void issue_ticket(struct exchange *x)
{
    struct key32 secret;

    if (!accept_token(x))
        return;
    if (x->identity != EXCHANGE_API_TOKEN) {
        response_error(x, 400, "bad_request", "a ticket needs a token from `kith token create`");
        return;
    }
    identity_random(&secret, sizeof(secret));
    tickets_add(&tickets, &secret, &x->token_hash, x->hub->now_us);
    buf_str(response_json(x), "{\"ticket\":\"" TICKET_PREFIX);
    ascii_print_hex(&x->response.body, bytes_of(secret.b, sizeof(secret.b)));
    buf_str(&x->response.body, "\"}");
    x->response.headers = no_store_headers;
}

static void sign_in(struct exchange *x)
{
    bool has_ticket = bytes_starts(token_of(x), bytes_str(TICKET_PREFIX));
    struct buf value = {0}, key = {0};

    if (!(has_ticket ? accept_ticket(x) : accept_token(x)))
        return;
    if (x->identity == EXCHANGE_API_TOKEN)
        session_write_api_cookie(&value, &x->token_hash, x->hub->token,
                                 clock_wall_us() + SESSION_US);
    else
        session_write_cookie(&value, x->hub->token, clock_wall_us() + SESSION_US);
    x->session = arena_bytes(&x->mem, buf_bytes(&value));
    session_write_key(&key, x->session, x->hub->token);
    write_session(x, buf_bytes(&key));
    set_cookie(x, buf_cstr(&value), SESSION_US);
    buf_deinit(&key);
    buf_deinit(&value);
}

static void sign_out(struct exchange *x)
{
    response_json(x);
    buf_str(&x->response.body, "{}");
    set_cookie(x, "", 0);
}

static const struct route routes[] = {
    {METHOD_GET, ROUTE_OPEN, "/", redirect_to_ui, ROUTE_ADMIN},
    {METHOD_GET, ROUTE_OPEN, "/ui/session", show_session, ROUTE_ADMIN},
    {METHOD_POST, ROUTE_OPEN, "/ui/session", sign_in, ROUTE_ADMIN},
    {METHOD_DELETE, ROUTE_OPEN, "/ui/session", sign_out, ROUTE_ADMIN},
    {METHOD_POST, ROUTE_OPEN, "/ui/ticket", issue_ticket, ROUTE_ADMIN},
    {METHOD_GET, ROUTE_OPEN, "/ui/*", show_manual_or_file, ROUTE_ADMIN},
};

const struct route_table web_routes = {routes, sizeof(routes) / sizeof(routes[0])};
