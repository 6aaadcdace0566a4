#include "api/http/login.h"

#include "api/http/http_auth.h"
#include "api/http/issuer_cache.h"
#include "api/http/jwt.h"
#include "api/http/login_claims.h"
#include "api/http/worker.h"
#include "core/pki/keys.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <stdatomic.h>
#include <string.h>

#define REASON_MAX 512u

struct login;

/* The row is looked up for each step, because it may change while the login waits. */
typedef void login_step(struct exchange *x, struct login *l, const struct login_row *issuer);

struct login {
    struct bytes issuer, id_token;
    struct oidc_grant grant;
    login_accepted_fn *accepted;
    login_discovered_fn *discovered;
    login_step *step; /* runs when the login is resumed */
    login_step *after_fetch;
    /* start of the login, and deadline of its wait for a fetch */
    kith_time started_us, deadline_us;
};

struct redemption {
    struct arena mem;
    json_t *metadata;
    struct oidc_grant grant;
    struct buf secret, id_token, why;
};

static atomic_uint redemptions; /* not in the hub, which a thread may outlive */

/* `detail` may quote the issuer. */
static const char *format_reason(struct exchange *x, const char *what, struct bytes detail)
{
    return arena_printf(&x->mem, "%s%s", what,
                        arena_str(&x->mem, wire_text_sanitize(&x->mem, detail, REASON_MAX)));
}

static void refuse_as_busy(struct exchange *x)
{
    x->response.retry_after = "1";
    response_error(x, 429, "busy",
                   "too many logins are in progress on this host: try again, or use another host");
}

static struct bytes describe_fetch_error(const struct login *l, const struct issuer_state *state)
{
    return state->fetched_us < l->started_us ? bytes_str("the issuer does not respond")
                                             : state->problem;
}

/* ---- waiting for the issuer ---- */

static void poll_fetch(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    if (x->hub->now_us >= l->deadline_us ||
        issuer_cache_get(x->hub->issuers, issuer).fetched_us >= l->started_us) {
        l->after_fetch(x, l, issuer);
        return;
    }
    issuer_cache_refresh(x->hub->issuers, issuer, x->hub->now_us);
    worker_poll(x);
}

static void await_fetch(struct exchange *x, struct login *l, const struct login_row *issuer,
                        kith_time timeout_us, login_step *then)
{
    l->step = poll_fetch;
    l->after_fetch = then;
    l->deadline_us = x->hub->now_us + timeout_us;
    poll_fetch(x, l, issuer);
}

/* ---- ID tokens ---- */

/* Returns NULL if the login is finished, and otherwise why the known keys do not verify the token. */
static const char *try_known_keys(struct exchange *x, const struct login *l,
                                  const struct login_row *issuer)
{
    struct login_row current = *issuer;
    struct put_token token;
    const char *why;

    current.keys = issuer_cache_get(x->hub->issuers, issuer).keys;
    json_t *claims = jwt_check(l->id_token, &current, clock_wall_us(), &why);

    if (!claims && jwt_needs_other_keys(why))
        return why;
    why = claims ? login_claims_map(x, issuer, claims, &token)
                 : format_reason(x, "the ID token is invalid: ", bytes_str(why));
    json_decref(claims);
    if (why)
        http_auth_refuse_login(x, why);
    else
        l->accepted(x, &token);
    return NULL;
}

static void verify_or_refuse(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    const char *why = try_known_keys(x, l, issuer);

    if (!why)
        return;
    struct issuer_state state = issuer_cache_get(x->hub->issuers, issuer);
    struct bytes problem = describe_fetch_error(l, &state);
    const char *advice =
        !issuer->refresh ? "; if the issuer has new keys, run `kith auth issuer apply` again"
        : problem.len    ? format_reason(x, "; this host cannot fetch the issuer's keys: ", problem)
                         : "";

    http_auth_refuse_login(x, arena_printf(&x->mem, "the ID token is invalid: %s%s", why, advice));
}

static void verify_or_fetch(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    if (try_known_keys(x, l, issuer))
        await_fetch(x, l, issuer, LOGIN_ISSUER_WAIT_US, verify_or_refuse);
}

static void verify_id_token(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    if (!issuer->refresh)
        verify_or_refuse(x, l, issuer);
    else if (x->hub->now_us >= issuer_cache_get(x->hub->issuers, issuer).expires_us)
        await_fetch(x, l, issuer, LOGIN_EXPIRED_WAIT_US, verify_or_fetch);
    else
        verify_or_fetch(x, l, issuer);
}

/* ---- authorization codes ---- */

static void run_redemption(void *data)
{
    struct redemption *r = data;

    (void)oidc_redeem(&r->id_token, r->metadata, &r->grant, &r->why);
}

static void destroy_redemption(void *data)
{
    struct redemption *r = data;

    keys_wipe(r->secret.data, r->secret.len);
    buf_deinit(&r->secret);
    buf_deinit(&r->id_token);
    buf_deinit(&r->why);
    json_decref(r->metadata);
    arena_deinit(&r->mem);
    atomic_fetch_sub(&redemptions, 1);
}

static void poll_redemption(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    const struct redemption *r = worker_result(x->worker);

    if (!r) {
        worker_poll(x);
        return;
    }
    const char *why =
        r->why.len ? format_reason(x, "cannot redeem the authorization code: ", buf_bytes(&r->why))
        : r->id_token.len > LOGIN_PROOF_MAX ? "the issuer's ID token is larger than 16 KiB"
                                            : NULL;

    if (!why)
        l->id_token = arena_bytes(&x->mem, buf_bytes(&r->id_token));
    worker_release(x->worker);
    x->worker = NULL;
    if (why)
        http_auth_refuse_login(x, why);
    else
        verify_id_token(x, l, issuer);
}

static struct oidc_grant copy_grant(const struct oidc_grant *grant, struct arena *mem)
{
    return (struct oidc_grant){.code = arena_str(mem, bytes_str(grant->code)),
                               .verifier = arena_str(mem, bytes_str(grant->verifier)),
                               .redirect_uri = arena_str(mem, bytes_str(grant->redirect_uri))};
}

static void start_redemption(struct exchange *x, struct login *l, const struct login_row *issuer,
                             struct bytes secret)
{
    if (atomic_load(&redemptions) >= LOGIN_REDEMPTIONS_MAX) {
        refuse_as_busy(x);
        return;
    }
    struct redemption *r = mem_alloc(sizeof(*r));

    atomic_fetch_add(&redemptions, 1);
    r->metadata = json_deep_copy(issuer_cache_get(x->hub->issuers, issuer).metadata);
    r->grant = copy_grant(&l->grant, &r->mem);
    r->grant.client = arena_str(&r->mem, issuer->client_id);
    while (secret.len &&
           secret.data[secret.len - 1] < ' ') /* a secret from a file ends with a line break */
        secret.len--;
    buf_append(&r->secret, secret.data, secret.len);
    r->grant.secret = secret.len ? buf_cstr(&r->secret) : NULL;
    l->step = poll_redemption;
    x->worker = worker_spawn(r, run_redemption, destroy_redemption);
    if (x->worker)
        worker_poll(x);
    else
        refuse_as_busy(x);
}

/* Returns NULL after setting an error response if there is no such issuer. */
static const struct login_row *find_issuer(struct exchange *x, struct bytes name)
{
    const struct rolebook *book = &x->hub->rolebook;
    const struct rolebook_entry *e = !name.len && book->logins_n == 1
                                         ? rolebook_first(book, TABLE_ID_LOGIN)
                                         : rolebook_find(book, TABLE_ID_LOGIN, name);

    if (!e)
        http_auth_refuse_login(x, "the cluster trusts no issuer of this name");
    return e ? &e->login : NULL;
}

static void on_client_secret(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct login *l = x->work;
    const struct login_row *issuer = find_issuer(x, l->issuer);
    struct client_secret secret;
    struct wire_error err;

    if (!issuer)
        return;
    if (kind != WIRE_CLIENT_SECRET || client_secret_decode(&secret, payload, &x->mem, &err) != 0)
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else
        start_redemption(x, l, issuer, secret.value);
}

static void use_metadata(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    struct issuer_state state = issuer_cache_get(x->hub->issuers, issuer);
    struct buf payload = {0};

    if (!state.metadata) {
        response_error(x, 503, "not_ready", "%s",
                       format_reason(x, "this host cannot reach the issuer: ",
                                     describe_fetch_error(l, &state)));
    } else if (l->discovered) {
        l->discovered(x, state.metadata);
    } else if (issuer->client_secret.len) {
        get_client_secret_encode(&payload, &(struct get_client_secret){.login = issuer->name});
        x->unfiltered = true;
        exchange_call(x, WIRE_GET_CLIENT_SECRET, payload, on_client_secret);
    } else {
        start_redemption(x, l, issuer, /* secret= */ (struct bytes){0});
    }
}

static void await_metadata(struct exchange *x, struct login *l, const struct login_row *issuer)
{
    struct issuer_state state = issuer_cache_get(x->hub->issuers, issuer);

    if (state.metadata && x->hub->now_us < state.expires_us)
        use_metadata(x, l, issuer);
    else
        await_fetch(x, l, issuer, state.metadata ? LOGIN_EXPIRED_WAIT_US : LOGIN_ISSUER_WAIT_US,
                    use_metadata);
}

/* ---- starting and resuming ---- */

static void begin_login(struct exchange *x, struct bytes name, struct login login,
                        login_step *first)
{
    static const struct token_rate rate = {LOGIN_PER_SECOND, LOGIN_PER_SECOND};

    if (!token_bucket_take(&x->hub->logins, rate, x->hub->now_us, 1, /* reserve_permille= */ 0)) {
        refuse_as_busy(x);
        return;
    }
    const struct login_row *issuer = find_issuer(x, name);

    if (!issuer)
        return;
    struct login *l = x->work = arena_alloc(&x->mem, sizeof(*l));

    *l = login;
    l->issuer = arena_bytes(&x->mem, issuer->name);
    l->started_us = x->hub->now_us;
    first(x, l, issuer);
}

void login_with_token(struct exchange *x, struct bytes issuer, struct bytes id_token,
                      login_accepted_fn *accepted)
{
    struct login l = {.accepted = accepted};

    if (id_token.len <= LOGIN_PROOF_MAX)
        l.id_token = arena_bytes(&x->mem, id_token);
    begin_login(x, issuer, l, verify_id_token);
}

void login_with_code(struct exchange *x, struct bytes issuer, const struct oidc_grant *grant,
                     login_accepted_fn *accepted)
{
    if (!*grant->code || !*grant->verifier ||
        strlen(grant->code) + strlen(grant->verifier) + strlen(grant->redirect_uri) >
            LOGIN_PROOF_MAX)
        response_error(
            x, 400, "bad_request",
            "code and code_verifier must not be empty, and are limited to 16 KiB with redirect_uri");
    else
        begin_login(x, issuer,
                    (struct login){.grant = copy_grant(grant, &x->mem), .accepted = accepted},
                    await_metadata);
}

void login_discover(struct exchange *x, struct bytes issuer, login_discovered_fn *discovered)
{
    if (http_auth_may_sign_in(x))
        begin_login(x, issuer, (struct login){.discovered = discovered}, await_metadata);
}

bool login_resume(struct exchange *x)
{
    struct login *l = x->work;

    if (!l)
        return false;
    const struct login_row *issuer = x->disconnected ? NULL : find_issuer(x, l->issuer);

    if (x->disconnected)
        response_error(x, 400, "bad_request", "the client has closed the connection");
    else if (issuer)
        l->step(x, l, issuer);
    return true;
}
