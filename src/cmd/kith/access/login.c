/* `kith login`, `kith logout` and `kith dashboard`. */
#include "api/oidc/browser_login.h"
#include "api/oidc/fetch.h"
#include "client/admin/browser.h"
#include "client/admin/credentials.h"
#include "client/admin/dashboard_session.h"
#include "client/connection/operator_dir.h"
#include "client/connection/port_forward.h"
#include "cmd/kith/cli_request.h"
#include "core/wire/gen/access.h"
#include "lib/base/default_ports.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BROWSER_MS (5 * 60 * 1000) /* how long a person may take to log in */
/* The host makes up to three requests to the issuer, and must have time to report that one has timed out. */
#define HOST_TIMEOUT_S (3 * OIDC_TIMEOUT_S)

/* ---- login ---- */

static int read_token(const char *path, struct buf *ret)
{
    if (bytes_starts(bytes_str(path), bytes_str("kith_")) && access(path, F_OK) != 0)
        return kith_failed("give the token on standard input or in a file: other users of this "
                           "host can see the command line");
    if (strcmp(path, "-") == 0 && isatty(STDIN_FILENO)) {
        char *typed = getpass("Token: ");

        buf_str(ret, typed ? typed : "");
        keys_wipe(typed, typed ? strlen(typed) : 0);
    } else if (credentials_read_file(ret, path, KEYFILE_MAX_BYTES) != KITH_DONE) {
        return KITH_FAILED;
    }
    operator_dir_trim_token(ret);
    if (!ret->len || memchr(ret->data, '\n', ret->len))
        return kith_failed("this is not an API token from `kith token create`, which is one "
                           "line. A join token is for `kith auth key create` or kithd --token");
    return KITH_DONE;
}

static int save_token(struct kith *k, struct buf *token)
{
    struct buf path = {0};

    if (!operator_dir_path(&k->conn, &path, OPERATOR_DIR_LOGIN_FILE))
        return kith_failed(
            "there is no home directory: name the operator's directory with --dir or KITH_DIR");
    buf_byte(token, '\n');
    int status =
        operator_dir_write(&k->conn, buf_cstr(&path), buf_bytes(token), /* replace= */ true);

    buf_deinit(&path);
    if (status == KITH_DONE && getenv("KITH_TOKEN"))
        kith_progress("$KITH_TOKEN is set, and takes precedence over this login");
    return status;
}

/* Stores the token only after a daemon has accepted it. */
static int verify_and_save(struct kith *k, struct buf *token)
{
    int status;

    k->conn.options.token = buf_cstr(token);
    const struct identity_response *who = cli_request(
        k, WIRE_GET_IDENTITY, &(struct get_identity){0}, WIRE_IDENTITY_RESPONSE, &status);

    k->conn.options.token = NULL;
    if (!who)
        return status;
    status = save_token(k, token);
    return status == KITH_DONE ? kith_show_identity(k, who) : status;
}

/* Returns the named issuer, or the only one if `name` is NULL. Otherwise prints a hint and returns NULL. */
static const json_t *choose_issuer(const json_t *all, const char *name)
{
    size_t n = json_array_size(all);
    struct buf names = {0};

    for (size_t i = 0; i < n; i++)
        if (name ? strcmp(name, oidc_get_string(json_array_get(all, i), "name")) == 0 : n == 1)
            return json_array_get(all, i);
    for (size_t i = 0; i < n; i++)
        buf_printf(&names, " %s", oidc_get_string(json_array_get(all, i), "name"));
    if (n)
        kith_progress("name one of this cluster's issuers after the URL:%s", buf_cstr(&names));
    else
        kith_progress(
            "this cluster trusts no issuer: an admin can add one with `kith auth issuer apply`");
    buf_deinit(&names);
    return NULL;
}

/* As oidc_fetch(), but reports a failure. */
static json_t *fetch_from_host(const char *url, const char *body)
{
    struct buf why = {0};
    json_t *json = oidc_fetch(
        &(struct oidc_request){.url = url, .body = body, .timeout_s = HOST_TIMEOUT_S}, &why);

    if (!json)
        kith_failed("%s", buf_cstr(&why));
    buf_deinit(&why);
    return json;
}

static int exchange_for_token(struct kith *k, const char *url, const json_t *request)
{
    char *body = json_dumps(request, JSON_COMPACT);
    json_t *response = body ? fetch_from_host(url, body) : NULL;
    const json_t *roles = json_object_get(response, "roles");
    struct buf token = {0}, role_names = {0};

    buf_str(&token, oidc_get_string(response, "token"));
    int status = token.len  ? save_token(k, &token)
                 : response ? kith_failed("%s returned no token", url)
                            : KITH_FAILED;

    for (size_t i = 0; i < json_array_size(roles); i++)
        if (json_is_string(json_array_get(roles, i)))
            buf_printf(&role_names, "%s%s", i ? ", " : "",
                       json_string_value(json_array_get(roles, i)));
    if (status == KITH_DONE)
        kith_progress("you are logged in as %s, with the roles %s",
                      oidc_get_string(response, "name"), buf_cstr(&role_names));
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    buf_deinit(&role_names);
    json_decref(response);
    free(body);
    return status;
}

static void open_browser(const char *url)
{
    kith_progress("log in with your browser; if none opens, go to\n%s", url);
    browser_open(url);
}

static json_t *log_in_with_browser(struct kith *k, const json_t *issuer)
{
    struct buf why = {0};
    json_t *request = browser_login_run(issuer, open_browser, cli_timeout_ms(k, BROWSER_MS), &why);

    if (!request)
        kith_failed("%s", buf_cstr(&why));
    buf_deinit(&why);
    return request;
}

static int log_in_with_oidc(struct kith *k, const char *peer)
{
    struct buf url = {0};

    buf_printf(&url, "%s/", peer);
    const char *text = buf_cstr(&url);
    const char *page = strstr(strstr(text, "://") + strlen("://"), "/ui/");

    if (page) /* the dashboard's address, copied from a browser */
        url.len = (size_t)(page - text);
    while (url.data[url.len - 1] == '/')
        url.len--;
    buf_str(&url, "/api/v1/login");
    json_t *all = fetch_from_host(buf_cstr(&url), /* body= */ NULL);
    const json_t *issuer = all ? choose_issuer(all, kith_word(k, 1)) : NULL;
    json_t *request = issuer ? log_in_with_browser(k, issuer) : NULL;
    int status = request ? exchange_for_token(k, buf_cstr(&url), request) : KITH_FAILED;

    json_decref(request);
    json_decref(all);
    buf_deinit(&url);
    return status;
}

int kith_login(struct kith *k)
{
    const char *from = kith_word(k, 0) ? kith_word(k, 0) : "-";
    struct buf token = {0};

    if (strstr(from, "://"))
        return log_in_with_oidc(k, from);
    if (kith_word(k, 1))
        return kith_failed("an issuer must follow the URL of a host, which begins with https://");
    int status = read_token(from, &token);

    if (status == KITH_DONE)
        status = verify_and_save(k, &token);
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    return status;
}

/* ---- dashboard ---- */

int kith_dashboard(struct kith *k)
{
    const char *where = kith_word(k, 0) ? kith_word(k, 0) : PORT_TEXT(PORT_HTTP_API);
    struct dashboard_options options = {.url = strstr(where, "://") ? where : NULL,
                                        .person = kith_login_name(k->conn.mem, TOKEN_ROW_NAME_MAX)};

    if (!options.url && !port_forward_parse(where, &options.local_port, &options.remote_port))
        return kith_usage(k, "expected PORT, LOCAL:PORT or the https:// URL of a host");
    return dashboard_session_run(&k->conn, &options);
}

/* ---- logout ---- */

static void revoke_login(struct kith *k, struct buf *token)
{
    int status;

    operator_dir_trim_token(token);
    k->conn.options.token = buf_cstr(token);
    if (cli_request(k, WIRE_REVOKE_TOKEN, &(struct revoke_token){0}, WIRE_DONE, &status))
        kith_progress("the token is revoked");
    else
        kith_progress("the token was not revoked, only removed from this machine");
    k->conn.options.token = NULL;
}

int kith_logout(struct kith *k)
{
    const char *env_token = getenv("KITH_TOKEN"); /* takes precedence over a stored login */
    struct buf token = {0}, path = {0};
    int status = KITH_DONE;

    if (env_token && *env_token && args_has(&k->args, FLAG_REVOKE)) {
        status =
            cli_request_show(k, WIRE_REVOKE_TOKEN, &(struct revoke_token){0}, WIRE_DONE, VIEW_LIST);
    } else if (!operator_dir_read_login(&k->conn, &token) ||
               !operator_dir_path(&k->conn, &path, OPERATOR_DIR_LOGIN_FILE)) {
        kith_progress("you are not logged in");
    } else {
        if (args_has(&k->args, FLAG_REVOKE))
            revoke_login(k, &token);
        if (unlink(buf_cstr(&path)) != 0)
            status = kith_failed("cannot remove %s: %s", buf_cstr(&path), strerror(errno));
        else
            kith_progress("you are logged out");
    }
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    buf_deinit(&path);
    return status;
}
