#include "client/connection/connection.h"

#include "client/connection/operator_dir.h"
#include "client/libkith/client_status.h"
#include "client/remote/ssh_tunnel.h"

static bool uses_context(const struct connection *conn)
{
    return conn->context->name && !conn->options.address;
}

uint32_t connection_addresses(const struct connection *conn, const char **ret)
{
    const struct kith_context *c = conn->context;
    const char *named = conn->options.address;

    ret[0] = named && *named ? named : KITH_DEFAULT_ADDRESS;
    if (!uses_context(conn))
        return 1;
    for (uint32_t i = 0; i < c->hosts_n; i++)
        ret[i] = c->hosts[(c->first + i) % c->hosts_n];
    return c->hosts_n;
}

static enum kith_client_result open_tunnel(struct connection *conn, const char *address)
{
    enum kith_client_result r = KITH_CLIENT_BAD_ADDRESS;
    struct ssh_target *host = arena_alloc(&conn->ssh_mem, sizeof(*host));
    struct buf why = {0};

    if (!ssh_parse(host, address, &conn->ssh_mem)) {
        buf_printf(&why, "'%s' is not an address: write ssh://[USER@]HOST[:PORT]", address);
    } else {
        conn->ssh_host = host;
        conn->tunnel = ssh_tunnel_open(host, &why);
        r = conn->tunnel ? KITH_CLIENT_OK : KITH_CLIENT_UNREACHABLE;
    }
    if (r)
        conn->client = client_new_failed(buf_cstr(&why));
    buf_deinit(&why);
    return r;
}

enum kith_client_result connection_open_address(struct connection *conn, const char *address,
                                                int timeout_ms, bool any_version)
{
    conn->ssh_host = NULL;
    arena_reset(&conn->ssh_mem);
    enum kith_client_result r =
        ssh_is_address(address) ? open_tunnel(conn, address) : KITH_CLIENT_OK;
    struct buf key = {0}, token = {0};

    if (r)
        return r;
    bool found = !conn->options.insecure && operator_dir_read_key(conn, &key);

    conn->client = client_open_named(
        &(struct kith_client_options){
            .address = conn->tunnel ? conn->tunnel->uri : address,
            .key = found ? buf_cstr(&key) : NULL,
            .insecure = conn->options.insecure,
            .any_version = any_version,
            .timeout_ms = timeout_ms,
            .token = operator_dir_read_token(conn, &token) ? buf_cstr(&token) : NULL,
        },
        conn->tunnel ? address : NULL, &r);
    if (conn->tunnel)
        client_set_user(conn->client, bytes_str(conn->options.user));
    keys_wipe(key.data, key.len);
    keys_wipe(token.data, token.len);
    buf_deinit(&key);
    buf_deinit(&token);
    return r;
}

static enum kith_client_result open_any(struct connection *conn, int timeout_ms)
{
    const char *addresses[CONTEXTS_HOSTS_MAX];
    uint32_t n = connection_addresses(conn, addresses), i = 0;
    enum kith_client_result r;

    /* No request has been sent yet, so it is safe to try another host. */
    while (r = connection_open_address(conn, addresses[i], timeout_ms, /* any_version= */ false),
           i + 1 < n && (r == KITH_CLIENT_UNREACHABLE || r == KITH_CLIENT_TIMEOUT)) {
        if (!diagnostics_is_json()) /* in JSON mode, every line on stderr must be JSON */
            kith_progress("kith: %s; trying %s", kith_client_why(conn->client), addresses[i + 1]);
        connection_close(conn);
        i++;
    }
    if (r == KITH_CLIENT_OK && i)
        contexts_prefer(conn->context, (conn->context->first + i) % n);
    return r;
}

enum kith_client_result connection_open(struct connection *conn, int timeout_ms)
{
    if (conn->is_broken)
        connection_close(conn);
    if (conn->client)
        return KITH_CLIENT_OK;
    enum kith_client_result r = open_any(conn, timeout_ms);
    struct ulid trace = traceparent_id(bytes_str(connection_trace().s));

    client_set_trace(conn->client, &trace);
    return r;
}

bool connection_is_indirect(const struct connection *conn)
{
    return conn->ssh_host || (uses_context(conn) && conn->context->hosts_n > 1);
}

void connection_close(struct connection *conn)
{
    if (conn->client)
        kith_client_close(conn->client);
    if (conn->tunnel)
        ssh_tunnel_close(conn->tunnel);
    conn->client = NULL;
    conn->tunnel = NULL;
    conn->is_broken = false;
}

void connection_switch_host(struct connection *conn)
{
    struct kith_context *c = conn->context;

    if (!uses_context(conn) || c->hosts_n < 2)
        return;
    uint32_t next = (c->first + 1) % c->hosts_n;

    if (!diagnostics_is_json())
        kith_progress("kith: %s does not respond; trying %s", c->hosts[c->first], c->hosts[next]);
    connection_close(conn);
    contexts_prefer(c, next);
}

bool connection_forward(const struct connection *conn, int *ret_fd, const char *host,
                        const char *port)
{
    if (conn->ssh_host)
        *ret_fd = ssh_forward(conn->ssh_host, host, port);
    return conn->ssh_host != NULL;
}

void connection_deinit(struct connection *conn)
{
    connection_close(conn);
    arena_deinit(&conn->ssh_mem);
}
