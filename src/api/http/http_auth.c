#include "api/http/http_auth.h"

#include "api/http/http_stream.h"
#include "api/http/session.h"
#include "core/auth/access_text.h"
#include "core/network/network_names.h"
#include "core/wire/text.h"
#include "lib/base/default_ports.h"
#include "lib/os/clock.h"
#include "lib/os/listen.h"

#include <netinet/in.h>

#define NEEDS_TOKEN                                                                                \
    "this needs a token, as X-Consul-Token or as a bearer token: one from `kith token create`, "   \
    "or the token of this host (http.token in the data directory of kithd)"

/* ---- authentication ---- */

bool http_auth_is_host_token(const struct exchange *x, struct bytes token)
{
    struct bytes want = x->hub->token;
    unsigned differ = token.len != want.len || !want.len;

    for (size_t i = 0; i < want.len && !(token.len != want.len); i++)
        differ |= token.data[i] ^ want.data[i];
    return !differ;
}

static enum bearer_problem resolve_api_token(struct exchange *x)
{
    return rolebook_token_subject(&x->hub->rolebook, &x->token_hash, clock_wall_us(),
                                  &x->hub->subject);
}

static void identify_by_token(struct exchange *x, struct bytes token)
{
    if (http_auth_is_host_token(x, token)) {
        x->identity = EXCHANGE_HOST_TOKEN;
        return;
    }
    x->token_problem = bearer_hash_text(&x->token_hash, token, &x->hub->cluster);
    if (x->token_problem == BEARER_FOREIGN && ulid_is_zero(&x->hub->cluster))
        x->token_problem = BEARER_UNKNOWN; /* the cluster id has not reached this thread yet */
    if (!x->token_problem)
        x->token_problem = resolve_api_token(x);
    x->non_kith_token =
        x->token_problem == BEARER_UNKNOWN && !bytes_starts(token, bytes_str(BEARER_PREFIX));
    x->identity = x->token_problem ? EXCHANGE_GUEST : EXCHANGE_API_TOKEN;
}

/* A browser also sends the cookie to other ports of this host, so the session key is required too. A session whose
 * token has become invalid is ignored. */
static void identify_by_session(struct exchange *x)
{
    struct bytes key =
        x->session_key.len ? x->session_key : target_get(&x->target, SESSION_KEY_PARAMETER);

    if (x->cross_site || x->unknown_host.len || !x->hub->token.len ||
        !session_has_key(x->session, key, x->hub->token))
        return;
    if (session_is_valid(x->session, x->hub->token, clock_wall_us()))
        x->identity = EXCHANGE_HOST_TOKEN;
    else if (session_verify_api_cookie(&x->token_hash, x->session, x->hub->token,
                                       clock_wall_us()) &&
             !resolve_api_token(x))
        x->identity = EXCHANGE_API_TOKEN;
}

struct bytes http_auth_token(const struct exchange *x)
{
    return x->token.len ? x->token : target_get(&x->target, "token");
}

int http_auth_identify(struct exchange *x)
{
    struct bytes token = http_auth_token(x);

    if (token.len)
        identify_by_token(x, token);
    else if (x->session.len)
        identify_by_session(x);
    if (!x->unknown_host.len || x->identity != EXCHANGE_GUEST)
        return 0;
    response_error(
        x, 421, "unknown_host",
        "this server is not known as " BYTES_FMT
        ": use an address or the host's name, send a token, or start kithd with --http-name "
        "NAME",
        BYTES_ARG(x->unknown_host));
    return 1;
}

enum bearer_problem http_auth_sign_in(struct exchange *x, struct bytes token)
{
    x->token_problem = BEARER_GOOD;
    identify_by_token(x, token);
    return x->token_problem;
}

static bool uses_roles(const struct exchange *x)
{
    return x->identity == EXCHANGE_API_TOKEN ||
           (x->identity == EXCHANGE_GUEST && x->hub->rolebook.has_anonymous);
}

/* Returns the client's roles, or NULL if roles do not apply to it. The result is valid until another exchange is
 * handled. */
static const struct authority_subject *resolve_subject(struct exchange *x)
{
    if (!uses_roles(x))
        return NULL;
    if (x->identity == EXCHANGE_API_TOKEN)
        x->token_problem = resolve_api_token(x);
    else
        rolebook_anon_subject(&x->hub->rolebook, &x->hub->subject);
    return &x->hub->subject;
}

/* ---- refusals ---- */

static struct bytes client_address(const struct exchange *x, char text[INET6_ADDRSTRLEN])
{
    listen_format_address(text, INET6_ADDRSTRLEN, x->client);
    return bytes_str(text);
}

/* Reports a denial to the peer's authorizer (core/control/access/authorize.h). */
static void report_denial(struct exchange *x, const struct authority_subject *who,
                          struct access_decision decision)
{
    static const struct token_rate rate = {HTTP_AUTH_REPORTS_PER_SECOND, HTTP_AUTH_REPORTS_BURST};
    struct hub *hub = x->hub;
    char client[INET6_ADDRSTRLEN];
    struct buf verb = {0}, out = {0};
    struct wire_error err;

    if (!hub->notify_peer ||
        !token_bucket_take(&hub->denial_reports, rate, hub->now_us, 1, /* reserve_permille= */ 0)) {
        hub->unreported++;
        return;
    }
    if (x->method == METHOD_GET) /* route_format_methods() would print "GET, HEAD" */
        buf_str(&verb, "GET");
    else
        route_format_methods(&verb, x->method);
    buf_printf(&verb, " %s", x->match.route->path);
    decision.operation = wire_text_clip(buf_bytes(&verb), ACCESS_DECISION_OPERATION_MAX);
    decision.from = client_address(x, client);
    decision.caller = who ? who->name : (struct bytes){0};
    decision.accessor = who && who->token ? who->token->accessor : (struct bytes){0};
    decision.suppressed = hub->unreported;
    decision.trace = x->trace;
    hub->unreported = 0;
    if (wire_check(&access_decision_struct, &decision, &err) !=
        0) /* the object's name is too long */
        decision.required_n = 0;
    access_decision_encode(&out, &decision);
    hub->notify_peer(hub->arg, WIRE_ACCESS_DECISION, buf_bytes(&out));
    buf_deinit(&out);
    buf_deinit(&verb);
}

static int refuse_request(struct exchange *x, const char *why)
{
    report_denial(x, resolve_subject(x), (struct access_decision){.why = bytes_str(why)});
    response_error(x, 403, "not_allowed", "%s", why);
    return 1;
}

/* Consul's clients recognize an invalid token by the text "ACL not found". */
void http_auth_refuse_token(struct exchange *x, enum bearer_problem problem)
{
    const char *why = bearer_problem_text(problem);
    bool known = problem == BEARER_EXPIRED || problem == BEARER_REVOKED;

    if (known)
        (void)resolve_api_token(x);
    report_denial(x, known ? &x->hub->subject : NULL,
                  (struct access_decision){.why = bytes_str(why), .bad_token = true});
    response_error(x, 403, "not_allowed", "%s%s", x->consul ? "ACL not found: " : "",
                   x->non_kith_token ? NEEDS_TOKEN : why);
}

void http_auth_refuse_login(struct exchange *x, const char *why)
{
    report_denial(
        x, /* who= */ NULL,
        (struct access_decision){.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX),
                                 .bad_token = true});
    response_error(x, 403, "not_allowed", "%s", why);
}

/* ---- authorization ---- */

bool http_auth_may_sign_in(struct exchange *x)
{
    if (x->cross_site)
        response_error(x, 403, "not_allowed", "cross-site sign-in is not allowed");
    else if (!x->is_local && !x->secure && !x->is_tunnelled)
        response_error(
            x, 403, "not_allowed",
            "signing in from another host requires TLS: the token would cross the network "
            "unencrypted");
    else
        return true;
    return false;
}

/* True if the request needs no token, leaving aside the role anonymous. */
static bool needs_no_token(const struct exchange *x)
{
    return !x->hub->token.len || (x->is_local && x->match.route->effect == ROUTE_READS);
}

static int enforce_rate_limit(struct exchange *x)
{
    static const char why[] = "this token exceeds the request rate that its roles allow: slow down";
    const struct authority_subject *who = resolve_subject(x);

    if (authority_count_request(who, x->hub->now_us))
        return 0;
    report_denial(x, who, (struct access_decision){.why = bytes_str(why)});
    x->response.retry_after = "1";
    response_error(x, 429, "busy", "%s", why);
    return 1;
}

int http_auth_admit(struct exchange *x)
{
    enum route_effect effect = x->match.route->effect;
    bool change = effect == ROUTE_CHANGES;

    /* Only sign-in sends a body to an open route. Refusing it here keeps that body from the decoders. */
    if (effect == ROUTE_OPEN)
        return x->method == METHOD_GET || http_auth_may_sign_in(x) ? 0 : 1;
    if (x->hub->rolebook_loading && x->identity != EXCHANGE_HOST_TOKEN) {
        response_error(x, 503, "not_ready", "this host is starting: try again in a moment");
        return 1;
    }
    if ((change || x->wants_upgrade) && x->cross_site)
        return refuse_request(x, "cross-site changes and streams are not allowed");
    if (change && x->hub->token.len && !x->is_local && !x->from_container && !x->secure &&
        !x->is_tunnelled)
        return refuse_request(x, "changes from another host require TLS: the token would cross the "
                                 "network unencrypted. In a container, use http://" NAMES_HOST_API
                                 ":" PORT_TEXT(PORT_HTTP_API));
    if (x->token_problem &&
        !(x->non_kith_token && needs_no_token(x) && !x->hub->rolebook.has_anonymous)) {
        http_auth_refuse_token(x, x->token_problem);
        return 1;
    }
    if (x->identity == EXCHANGE_GUEST && !needs_no_token(x) && !(x->is_local && uses_roles(x)))
        return refuse_request(x, NEEDS_TOKEN);
    return uses_roles(x) ? enforce_rate_limit(x) : 0;
}

enum bearer_problem http_auth_enter(struct exchange *x)
{
    if (!uses_roles(x) || x->match.route->effect == ROUTE_OPEN)
        return BEARER_GOOD;
    const struct authority_subject *who = resolve_subject(x);

    if (x->identity == EXCHANGE_API_TOKEN && x->token_problem)
        return x->token_problem;
    x->hub->directory.who = authority_is_admin(who) ? NULL : who;
    x->hub->directory.filtered = false;
    return BEARER_GOOD;
}

void http_auth_leave(struct exchange *x)
{
    struct directory *d = &x->hub->directory;

    if (x->stream)
        http_stream_set_client(x->stream, x);
    if (!d->who)
        return;
    x->response.filtered = x->response.filtered || d->filtered;
    x->response.no_cache = true; /* the response is specific to this client */
    d->who = NULL;
}

bool http_auth_require(struct exchange *x, enum access_permission permission,
                       struct access_object object)
{
    const struct authority_subject *who = x->hub->directory.who;
    struct access_rule need = {permission, object};
    struct authority_verdict verdict;
    struct buf text = {0};

    if (!who || authority_allows(who, permission, object, &verdict))
        return true;
    report_denial(
        x, who,
        (struct access_decision){
            .required = &need, .required_n = 1, .role = verdict.role, .rule = verdict.rule});
    access_explain(&text, who, &need, &verdict);
    response_error(x, 403, "not_allowed", "Permission denied: %s", buf_cstr(&text));
    buf_deinit(&text);
    return false;
}

bool http_auth_is_visible(struct exchange *x, enum access_permission permission,
                          enum object_kind kind, struct bytes name)
{
    return directory_permits(&x->hub->directory, permission, kind, name);
}

bool http_auth_check_route(struct exchange *x)
{
    struct access_rule need;

    return !x->hub->directory.who ||
           !route_get_permission(&need, &x->match, bytes_str(x->hub->name)) ||
           http_auth_require(x, need.permission, need.object);
}

/* These responses include the output of checks, or the names of tokens, if the client may read them. Without a token, a
 * client is a viewer. */
static bool is_viewer_request(const struct exchange *x)
{
    return x->identity == EXCHANGE_GUEST && x->hub->token.len &&
           (x->call_kind == WIRE_GET_WHY || x->call_kind == WIRE_GET_HEALTH ||
            x->call_kind == WIRE_GET_NOTICES);
}

bool http_auth_wrap(const struct exchange *x, struct buf *out)
{
    bool by_roles = (uses_roles(x) || is_viewer_request(x)) && x->match.route->effect != ROUTE_OPEN;
    char client[INET6_ADDRSTRLEN];

    if (!by_roles && x->match.route->effect == ROUTE_READS)
        return false;
    /* A `bearer_request` message carries a request together with the client's credentials. */
    struct bearer_request b = {.kind = (uint16_t)x->call_kind,
                               .payload = buf_bytes(&x->call),
                               .anonymous = by_roles && x->identity == EXCHANGE_GUEST,
                               .from = client_address(x, client)};

    if (by_roles && x->identity == EXCHANGE_API_TOKEN)
        b.token_hash = x->token_hash;
    if (b.payload.len > BEARER_REQUEST_PAYLOAD_MAX) /* the peer rejects the empty payload */
        b.payload.len = 0;
    bearer_request_encode(out, &b);
    return true;
}
