#include "api/oidc/browser_login.h"

#include "api/oidc/issuer.h"
#include "core/pki/keys.h"
#include "daemon/store/identity.h"
#include "lib/base/base64.h"
#include "lib/os/clock.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_MAX    16384
#define READ_TIMEOUT_S 2 /* browsers open connections on which they never send a request */

struct flow {
    const json_t *issuer;
    json_t *metadata;
    int listener;
    struct buf redirect_uri;
    struct buf state, verifier, code;
    struct buf *why;
};

/* Appends the decoded value of a query parameter in the request line, if there is one. */
static void read_parameter(struct buf *out, const char *request, const char *name)
{
    const char *end = request + strcspn(request, "\r\n"), *at = request;
    size_t len = strlen(name);

    while ((at = strpbrk(at, "?&")) != NULL && ++at < end) {
        if (strncmp(at, name, len) != 0 || at[len] != '=')
            continue;
        for (at += len + 1; at < end && *at != '&' && *at != ' '; at++) {
            bool coded =
                *at == '%' && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2]);

            buf_byte(out, coded ? (uint8_t)strtol((char[]){at[1], at[2], 0}, NULL, 16)
                                : (uint8_t)(*at == '+' ? ' ' : *at));
            at += coded ? 2 : 0;
        }
        return;
    }
}

/* ---- the authorization request ---- */

static void print_random_token(struct buf *out)
{
    uint8_t random[32];

    identity_random(random, sizeof(random));
    base64_print(out, bytes_of(random, sizeof(random)), BASE64_URL);
}

static bool listen_on_loopback(struct flow *f)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(own);

    f->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (f->listener < 0 || bind(f->listener, (struct sockaddr *)&own, len) != 0 ||
        listen(f->listener, SOMAXCONN) != 0 ||
        getsockname(f->listener, (struct sockaddr *)&own, &len) != 0) {
        buf_printf(f->why, "cannot listen on 127.0.0.1 for the browser: %s", strerror(errno));
        return false;
    }
    buf_printf(&f->redirect_uri, "http://127.0.0.1:%u/callback", (unsigned)ntohs(own.sin_port));
    return true;
}

static void build_authorization_url(struct flow *f, struct buf *url)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct buf scope = {0}, challenge = {0};
    const json_t *one;
    size_t i;

    buf_str(&scope, "openid");
    json_array_foreach(json_object_get(f->issuer, "scopes"), i, one)
        buf_printf(&scope, " %s", json_is_string(one) ? json_string_value(one) : "");
    crypto_hash_sha256(hash, f->verifier.data, f->verifier.len);
    base64_print(&challenge, bytes_of(hash, sizeof(hash)), BASE64_URL);
    buf_str(url, oidc_get_string(f->metadata, "authorization_endpoint"));
    if (!strchr(buf_cstr(url), '?'))
        buf_byte(url, '?');
    oidc_add_field(url, "response_type", "code");
    oidc_add_field(url, "client_id", oidc_get_string(f->issuer, "client"));
    oidc_add_field(url, "redirect_uri", buf_cstr(&f->redirect_uri));
    oidc_add_field(url, "scope", buf_cstr(&scope));
    oidc_add_field(url, "state", buf_cstr(&f->state));
    oidc_add_field(url, "code_challenge", buf_cstr(&challenge));
    oidc_add_field(url, "code_challenge_method", "S256");
    buf_deinit(&scope);
    buf_deinit(&challenge);
}

/* ---- the redirect ---- */

static void read_request_head(int fd, char request[REQUEST_MAX])
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    size_t len = 0;
    ssize_t n;

    request[0] = '\0';
    while (!strstr(request, "\r\n\r\n") && poll(&p, 1, READ_TIMEOUT_S * 1000) == 1 &&
           (n = read(fd, request + len, REQUEST_MAX - 1 - len)) > 0)
        request[len += (size_t)n] = '\0';
}

/* Returns false if the request is not the redirect of this login. Otherwise sets f->code, or appends the error to
 * f->why. */
static bool serve_redirect(struct flow *f, int fd)
{
    char request[REQUEST_MAX];
    struct buf state = {0}, why = {0}, page = {0};

    read_request_head(fd, request);
    read_parameter(&state, request, "state");
    bool ours = bytes_equal(buf_bytes(&state), buf_bytes(&f->state));

    if (ours)
        read_parameter(&f->code, request, "code");
    read_parameter(&why, request, "error_description");
    if (!why.len)
        read_parameter(&why, request, "error");
    if (ours && !f->code.len)
        buf_printf(f->why, "the issuer rejected the login: %s", buf_cstr(&why));
    buf_printf(&page, "HTTP/1.0 %s\r\nContent-Type: text/plain\r\n\r\n%s\n",
               ours ? "200 OK" : "404 Not Found",
               ours ? "You can close this page and go back to the terminal."
                    : "There is nothing here.");
    (void)send(fd, page.data, page.len, MSG_NOSIGNAL);
    buf_deinit(&state);
    buf_deinit(&why);
    buf_deinit(&page);
    return ours;
}

static bool await_code(struct flow *f, int timeout_ms)
{
    kith_time until_us = clock_now_us() + timeout_ms * KITH_MS;
    struct pollfd p = {.fd = f->listener, .events = POLLIN};
    bool redirected = false;

    for (kith_time left_us; !redirected && (left_us = until_us - clock_now_us()) > 0;) {
        int fd = poll(&p, 1, (int)(left_us / KITH_MS) + 1) == 1
                     ? accept4(f->listener, NULL, NULL, SOCK_CLOEXEC)
                     : -1;

        if (fd >= 0) {
            redirected = serve_redirect(f, fd);
            close(fd);
        }
    }
    if (!redirected)
        buf_str(f->why, "timed out waiting for the browser; it must run on this host");
    return f->code.len > 0;
}

static json_t *build_login_body(struct flow *f)
{
    const char *name = oidc_get_string(f->issuer, "name");
    struct oidc_grant grant = {.code = buf_cstr(&f->code),
                               .verifier = buf_cstr(&f->verifier),
                               .redirect_uri = buf_cstr(&f->redirect_uri),
                               .client = oidc_get_string(f->issuer, "client")};
    struct buf token = {0}, why = {0};
    json_t *body = NULL;

    if (json_is_true(json_object_get(f->issuer, "confidential")))
        body = json_pack("{ss ss ss ss}", "issuer", name, "code", grant.code, "code_verifier",
                         grant.verifier, "redirect_uri", grant.redirect_uri);
    else if (oidc_redeem(&token, f->metadata, &grant, &why))
        body = json_pack("{ss ss}", "issuer", name, "id_token", buf_cstr(&token));
    if (!body)
        buf_str(f->why, why.len ? buf_cstr(&why) : "the issuer's authorization code is not text");
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    buf_deinit(&why);
    return body;
}

json_t *browser_login_run(const json_t *issuer, void (*open_url)(const char *url), int timeout_ms,
                          struct buf *why)
{
    struct flow f = {.issuer = issuer,
                     .metadata = oidc_discover(oidc_get_string(issuer, "url"), why),
                     .listener = -1,
                     .why = why};
    bool has_endpoint = *oidc_get_string(f.metadata, "authorization_endpoint");
    struct buf url = {0};
    json_t *body = NULL;

    if (f.metadata && !has_endpoint)
        buf_str(why, "the issuer has no authorization endpoint");
    if (has_endpoint && listen_on_loopback(&f)) {
        print_random_token(&f.state);
        print_random_token(&f.verifier);
        build_authorization_url(&f, &url);
        open_url(buf_cstr(&url));
        if (await_code(&f, timeout_ms))
            body = build_login_body(&f);
    }
    if (f.listener >= 0)
        close(f.listener);
    json_decref(f.metadata);
    buf_deinit(&f.redirect_uri);
    buf_deinit(&f.state);
    buf_deinit(&f.verifier);
    buf_deinit(&f.code);
    buf_deinit(&url);
    return body;
}
