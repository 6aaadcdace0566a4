#include "cmd/kith/login/oidc.h"

#include "base/base64.h"
#include "cmd/kith/ask.h"
#include "oidc/issuer.h"
#include "os/spawn.h"
#include "pki/keys.h"
#include "store/identity.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_MAX 16384
#define REQUEST_S   2 /* browsers open connections on which they never ask anything */

struct flow {
    const json_t *issuer;
    json_t *says; /* the issuer, of itself */
    int listener;
    struct buf back; /* the address that the browser comes back to */
    struct buf state, verifier, code;
};

/* ---- forms ---- */

/* Of a request's first line. Appends nothing where there is none of that name. */
static void read_field(struct buf *out, const char *request, const char *name)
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

/* ---- to the browser ---- */

static void draw(struct buf *out)
{
    uint8_t drawn[32];

    identity_random(drawn, sizeof(drawn));
    base64_print(out, bytes_of(drawn, sizeof(drawn)), BASE64_URL);
}

static int listen_here(struct flow *f)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(own);

    f->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (f->listener < 0 || bind(f->listener, (struct sockaddr *)&own, len) != 0 ||
        listen(f->listener, SOMAXCONN) != 0 ||
        getsockname(f->listener, (struct sockaddr *)&own, &len) != 0)
        return kith_failed("cannot listen on 127.0.0.1 for the browser: %s", strerror(errno));
    buf_printf(&f->back, "http://127.0.0.1:%u/callback", (unsigned)ntohs(own.sin_port));
    return KITH_DONE;
}

static void write_question(struct flow *f, struct buf *url)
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
    buf_str(url, oidc_text(f->says, "authorization_endpoint"));
    if (!strchr(buf_cstr(url), '?'))
        buf_byte(url, '?');
    oidc_add_field(url, "response_type", "code");
    oidc_add_field(url, "client_id", oidc_text(f->issuer, "client"));
    oidc_add_field(url, "redirect_uri", buf_cstr(&f->back));
    oidc_add_field(url, "scope", buf_cstr(&scope));
    oidc_add_field(url, "state", buf_cstr(&f->state));
    oidc_add_field(url, "code_challenge", buf_cstr(&challenge));
    oidc_add_field(url, "code_challenge_method", "S256");
    buf_deinit(&scope);
    buf_deinit(&challenge);
}

/* Where there is none the person opens the address that was printed. */
static void open_browser(const char *url)
{
    const char *chosen = getenv("BROWSER");
    const char *argv[] = {chosen && *chosen ? chosen : "xdg-open", url, NULL};
    pid_t pid;

    (void)spawn_start(&pid, &(struct spawn_plan){.argv = argv,
                                                 .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
                                                 .fds_n = 3});
}

/* ---- back from it ---- */

static void read_head(int fd, char request[REQUEST_MAX])
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    size_t len = 0;
    ssize_t n;

    request[0] = '\0';
    while (!strstr(request, "\r\n\r\n") && poll(&p, 1, REQUEST_S * 1000) == 1 &&
           (n = read(fd, request + len, REQUEST_MAX - 1 - len)) > 0)
        request[len += (size_t)n] = '\0';
}

/* False: it is not the issuer's answer to this very question. Else there is a code, or what the issuer said has
 * been. */
static bool take_visit(struct flow *f, int fd)
{
    char request[REQUEST_MAX];
    struct buf state = {0}, why = {0}, page = {0};

    read_head(fd, request);
    read_field(&state, request, "state");
    bool ours = bytes_equal(buf_bytes(&state), buf_bytes(&f->state));

    if (ours)
        read_field(&f->code, request, "code");
    read_field(&why, request, "error_description");
    if (!why.len)
        read_field(&why, request, "error");
    if (ours && !f->code.len)
        kith_failed("the issuer rejected the login: %s", buf_cstr(&why));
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

static int await_code(struct flow *f, int timeout_ms)
{
    kith_time until_us = ask_now() + timeout_ms * KITH_MS;
    struct pollfd p = {.fd = f->listener, .events = POLLIN};
    bool answered = false;

    for (kith_time left_us; !answered && (left_us = until_us - ask_now()) > 0;) {
        int fd = poll(&p, 1, (int)(left_us / KITH_MS) + 1) == 1
                     ? accept4(f->listener, NULL, NULL, SOCK_CLOEXEC)
                     : -1;

        if (fd >= 0) {
            answered = take_visit(f, fd);
            close(fd);
        }
    }
    if (!answered)
        return kith_failed("timed out waiting for the browser; it must run on this host");
    return f->code.len ? KITH_DONE : KITH_FAILED;
}

static json_t *login_body(struct flow *f)
{
    const char *name = oidc_text(f->issuer, "name");
    struct oidc_grant grant = {.code = buf_cstr(&f->code),
                               .verifier = buf_cstr(&f->verifier),
                               .redirect_uri = buf_cstr(&f->back),
                               .client = oidc_text(f->issuer, "client")};
    struct buf token = {0}, why = {0};
    json_t *body = NULL;

    if (json_is_true(json_object_get(f->issuer, "confidential")))
        body = json_pack("{ss ss ss ss}", "issuer", name, "code", grant.code, "code_verifier",
                         grant.verifier, "redirect_uri", grant.redirect_uri);
    else if (oidc_redeem(&token, f->says, &grant, &why))
        body = json_pack("{ss ss}", "issuer", name, "id_token", buf_cstr(&token));
    if (!body)
        kith_failed("%s", why.len ? buf_cstr(&why) : "the issuer's authorization code is not text");
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    buf_deinit(&why);
    return body;
}

json_t *oidc_log_in(const json_t *issuer, int timeout_ms)
{
    struct buf url = {0}, why = {0};
    struct flow f = {
        .issuer = issuer, .says = oidc_discover(oidc_text(issuer, "url"), &why), .listener = -1};
    int status = *oidc_text(f.says, "authorization_endpoint")
                     ? listen_here(&f)
                     : kith_failed("%s", f.says ? "the issuer has no authorization endpoint"
                                                : buf_cstr(&why));

    if (status == KITH_DONE) {
        draw(&f.state);
        draw(&f.verifier);
        write_question(&f, &url);
        kith_tell("log in with your browser; if none opens, go to\n%s", buf_cstr(&url));
        open_browser(buf_cstr(&url));
        status = await_code(&f, timeout_ms);
    }
    json_t *body = status == KITH_DONE ? login_body(&f) : NULL;

    if (f.listener >= 0)
        close(f.listener);
    json_decref(f.says);
    buf_deinit(&f.back);
    buf_deinit(&f.state);
    buf_deinit(&f.verifier);
    buf_deinit(&f.code);
    buf_deinit(&url);
    buf_deinit(&why);
    return body;
}
