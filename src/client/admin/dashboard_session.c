#include "client/admin/dashboard_session.h"

#include "api/oidc/fetch.h"
#include "client/admin/browser.h"
#include "client/connection/exec_session.h"
#include "client/connection/operator_dir.h"
#include "client/connection/port_forward.h"
#include "client/libkith/address.h"
#include "client/remote/ssh.h"
#include "core/auth/rolebook.h"
#include "core/wire/gen/access.h"
#include "daemon/store/identity.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define TOKEN_US        (8 * KITH_HOUR)
#define TICKET_RETRY_US (3 * KITH_SEC) /* a new token takes a moment to reach the HTTP server */

struct dashboard_session {
    struct connection *conn;
    struct ssh_session tunnel; /* fd -1: none */
    pid_t forwarder;           /* carries the connections without ssh; 0: none */
    struct buf url, token, page_path;
    struct buf accessor; /* of the token to revoke; empty: none was created */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    interrupted = number;
}

/* Sets the URL. Returns the socket, or -1 after reporting an error. */
static int listen_locally(struct dashboard_session *s, uint16_t *port)
{
    int fd = port_forward_listen(port);

    if (fd < 0) { /* a local daemon or another tunnel has that port */
        *port = 0;
        fd = port_forward_listen(port);
    }
    if (fd < 0)
        kith_failed("cannot listen on 127.0.0.1: %s", strerror(errno));
    buf_printf(&s->url, "http://127.0.0.1:%u", *port);
    return fd;
}

static int start_forwarder(struct dashboard_session *s, uint16_t local)
{
    int listener = exec_check_http(s->conn) ? -1 : listen_locally(s, &local);

    if (listener < 0)
        return KITH_FAILED;
    connection_close(s->conn); /* it would not survive fork() */
    s->forwarder = spawn_fork(SIGTERM);
    if (s->forwarder == 0)
        _exit(port_forward_serve(s->conn, listener, /* instance= */ NULL, /* port= */ 0));
    int status =
        s->forwarder < 0 ? kith_failed("cannot start a process: %s", strerror(errno)) : KITH_DONE;

    close(listener);
    return status;
}

static int open_tunnel(struct dashboard_session *s, uint16_t local, uint16_t remote)
{
    struct buf why = {0};
    int probe = listen_locally(s, &local), status = KITH_DONE;

    if (probe < 0)
        return KITH_FAILED;
    close(probe);
    if (!ssh_listen(&s->tunnel, s->conn->ssh_host, local, remote, &why))
        status = kith_failed("cannot open the tunnel: %s", buf_cstr(&why));
    buf_deinit(&why);
    return status;
}

static int reach_host(struct dashboard_session *s, const struct dashboard_options *options)
{
    const char *addresses[CONTEXTS_HOSTS_MAX];

    if (options->url) {
        const char *host = strstr(options->url, "://") + strlen("://");

        buf_append(&s->url, options->url, (size_t)(host - options->url) + strcspn(host, "/?#"));
        return KITH_DONE;
    }
    if (s->conn->ssh_host)
        return open_tunnel(s, options->local_port, options->remote_port);
    connection_addresses(s->conn, addresses);
    if (*addresses[0] && *addresses[0] != '/' && !address_ipc_path(addresses[0]))
        return start_forwarder(s, options->local_port);
    buf_printf(&s->url, "http://127.0.0.1:%u", options->remote_port);
    return KITH_DONE;
}

static int create_token(struct dashboard_session *s, const struct identity_response *who,
                        struct bytes person)
{
    struct bytes *roles = arena_array(s->conn->mem, who->roles_n + 1, sizeof(*roles));
    bool has_name = !person.len || bytes_equal_str(who->auth_method, "key");
    struct put_token request = {.token = {.name = has_name ? who->name : person,
                                          .roles = roles,
                                          .roles_n = who->roles_n,
                                          .description = bytes_str("kith dashboard")},
                                .ttl_ms = TOKEN_US / KITH_MS};
    struct bearer_secret secret;
    int status;

    for (uint32_t i = 0; i < who->roles_n; i++)
        roles[i] = who->roles[i].name;
    identity_random(&secret, sizeof(secret));
    request.hash = bearer_hash(&secret);
    const struct token_list *created =
        connection_request(s->conn, WIRE_PUT_TOKEN, &request, WIRE_TOKEN_LIST, &status);

    if (created && created->tokens_n) {
        bearer_print(&s->token, &(struct bearer_origin){created->cluster, created->ring_public},
                     &secret);
        buf_append(&s->accessor, created->tokens->accessor.data, created->tokens->accessor.len);
    }
    keys_wipe(&secret, sizeof(secret));
    return status;
}

static int read_own_token(struct dashboard_session *s)
{
    const char *given = getenv("KITH_TOKEN");

    if (given && *given)
        buf_str(&s->token, given);
    else if (!operator_dir_read_login(s->conn, &s->token))
        return kith_failed("cannot read your token: run `kith login`");
    return KITH_DONE;
}

/* Returns NULL after reporting an error. */
static json_t *request_ticket(struct dashboard_session *s)
{
    struct oidc_request request = {
        .url = arena_printf(s->conn->mem, "%s/ui/ticket", buf_cstr(&s->url)),
        .body = buf_cstr(&s->token),
        .timeout_s = OIDC_TIMEOUT_S};
    kith_time until_us = clock_now_us() + TICKET_RETRY_US;
    struct buf why = {0};
    json_t *response;

    while (!(response = oidc_fetch(&request, &why)) && !interrupted && clock_now_us() < until_us) {
        why.len = 0;
        connection_pause();
    }
    if (!response)
        kith_failed(
            "cannot sign in: %s. Check that kithd serves HTTP on that port and is newer than 0.3.0%s",
            buf_cstr(&why), s->tunnel.fd >= 0 ? ", and that sshd allows TCP forwarding" : "");
    buf_deinit(&why);
    return response;
}

static int sign_browser_in(struct dashboard_session *s)
{
    json_t *response = request_ticket(s);

    if (!response)
        return KITH_FAILED;
    const char *link = arena_printf(s->conn->mem, "%s/ui/#token=%s", buf_cstr(&s->url),
                                    oidc_get_string(response, "ticket"));

    kith_progress("if no browser opens, this link signs you in once, within two minutes:\n%s",
                  link);
    browser_open_private(&s->page_path, link);
    kith_progress("press Ctrl-C to %s", s->accessor.len ? "sign out" : "exit");
    json_decref(response);
    return KITH_DONE;
}

static int await_end(struct dashboard_session *s)
{
    kith_time until_us = clock_wall_us() + TOKEN_US;
    struct pollfd tunnel = {.fd = s->tunnel.fd, .events = POLLIN};

    while (!interrupted) {
        if (poll(&tunnel, 1, 1000) > 0 && !interrupted)
            return kith_failed("ssh has closed the tunnel");
        if (s->forwarder > 0 && !interrupted && waitpid(s->forwarder, NULL, WNOHANG) > 0) {
            s->forwarder = 0;
            return kith_failed("the tunnel has closed");
        }
        if (s->accessor.len && clock_wall_us() > until_us)
            return kith_failed("the session has expired: run `kith dashboard` again");
    }
    return KITH_DONE;
}

static int revoke_token(struct dashboard_session *s)
{
    int status;

    connection_close(s->conn); /* it has been idle for hours */
    if (connection_request(s->conn, WIRE_REVOKE_TOKEN,
                           &(struct revoke_token){.token = buf_bytes(&s->accessor)}, WIRE_DONE,
                           &status))
        kith_progress("you are signed out");
    else
        kith_progress("the token stays valid until it expires: run `kith token revoke %s`",
                      buf_cstr(&s->accessor));
    return status;
}

static int close_session(struct dashboard_session *s)
{
    if (s->page_path.len)
        unlink(buf_cstr(&s->page_path));
    if (s->tunnel.fd >= 0)
        ssh_abort(&s->tunnel, /* errors= */ NULL);
    if (s->forwarder > 0 && kill(s->forwarder, SIGTERM) == 0)
        (void)spawn_wait(s->forwarder);
    int status = s->accessor.len ? revoke_token(s) : KITH_DONE;

    keys_wipe(s->token.data, s->token.len);
    buf_deinit(&s->token);
    buf_deinit(&s->accessor);
    buf_deinit(&s->page_path);
    buf_deinit(&s->url);
    return status;
}

int dashboard_session_run(struct connection *conn, const struct dashboard_options *options)
{
    struct dashboard_session s = {.conn = conn, .tunnel.fd = -1};
    int status;
    const struct identity_response *who = connection_request(
        conn, WIRE_GET_IDENTITY, &(struct get_identity){0}, WIRE_IDENTITY_RESPONSE, &status);

    if (!who)
        return status;
    status = reach_host(&s, options);
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    signal(SIGHUP, on_interrupt);
    signal(SIGPIPE, SIG_IGN);
    if (status == KITH_DONE)
        status = bytes_equal_str(who->auth_method, "token")
                     ? read_own_token(&s)
                     : create_token(&s, who, options->person);
    if (status == KITH_DONE)
        status = sign_browser_in(&s);
    if (status == KITH_DONE)
        status = await_end(&s);
    int closed = close_session(&s);

    return status ? status : closed;
}
