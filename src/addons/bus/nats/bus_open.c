/* Connecting to the message bus: credentials, and the choice of a server. */
#include "addons/bus/nats/bus_link.h"
#include "core/pki/keys.h"
#include "lib/os/file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REQUEST_MS      15000 /* A leader election takes 4 to 9 s. */
#define LAST_REQUEST_US (3 * KITH_SEC)
/* nats-server 2.12. docs/add-ons/message-bus.md lists what older servers lose. */
#define MIN_SAFE_VERSION 2012
#define FILE_MAX         65536u

static int read_trimmed_file(struct bytes *ret, const char *dir, const char *name,
                             struct arena *mem)
{
    struct buf path = {0}, text = {0};

    buf_printf(&path, "%s/%s", dir, name);
    int r = file_read(&text, buf_cstr(&path), FILE_MAX);
    struct bytes all = buf_bytes(&text);

    while (all.len && all.data[all.len - 1] <= ' ')
        all.len--;
    *ret = arena_bytes(mem, all);
    int status = r ? kith_failed("cannot read %s", buf_cstr(&path)) : KITH_DONE;

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    buf_deinit(&path);
    return status;
}

static int read_credentials(struct bus *ret, const char *dir, struct arena *mem)
{
    struct bytes text, *servers = arena_array(mem, BUS_SERVERS_MAX_ITEMS, sizeof(*servers));
    int status = read_trimmed_file(&ret->key, dir, "messages.nk", mem);

    if (status == KITH_DONE)
        status = read_trimmed_file(&ret->ca_cert, dir, "messages-ca.pem", mem);
    if (status == KITH_DONE)
        status = read_trimmed_file(&text, dir, "messages-servers", mem);
    if (status)
        return status;
    ret->servers = servers;
    while (text.len && ret->servers_n < BUS_SERVERS_MAX_ITEMS) {
        const uint8_t *comma = memchr(text.data, ',', text.len);
        size_t len = comma ? (size_t)(comma - text.data) : text.len;

        servers[ret->servers_n++] = bytes_of(text.data, len);
        text = bytes_of(text.data + len + (comma != NULL), text.len - len - (comma != NULL));
    }
    return ret->servers_n ? KITH_DONE : kith_failed("%s/messages-servers is empty", dir);
}

/* Loads the credentials in $KITH_MESSAGES. A service that has dropped root can no longer enter that directory, and
 * reuses the last values. The result is valid until the next call. */
static int credentials_from_dir(struct bus *ret, const char *dir)
{
    static struct arena mem;
    static struct bus last;
    int status = KITH_DONE;

    if (!last.servers_n || access(dir, X_OK) == 0) {
        arena_reset(&mem);
        last = (struct bus){0};
        status = read_credentials(&last, dir, &mem);
    }
    *ret = last;
    return status;
}

/* Gets the credentials from the daemon. A NULL `purpose` means a reconnect: one attempt, which reports no error. */
static int credentials_from_daemon(struct bus *ret, struct connection *conn,
                                   const struct bus_purpose *purpose)
{
    struct get_bus request = {0};
    int status = KITH_FAILED;
    const struct bus *response;

    if (!purpose) {
        struct conn_result res = connection_try(conn, WIRE_GET_BUS, &request, CONN_TIMEOUT_MS);

        response = res.result == KITH_CLIENT_OK && res.kind == WIRE_BUS ? res.response : NULL;
        if (!response || !response->servers_n || !response->key.len)
            return KITH_FAILED;
    } else {
        response = connection_find_bus(conn, /* service= */ NULL, &status);
        if (response && response->token_holder)
            response = bus_holder_request_key(conn, purpose, &status);
    }
    if (!response)
        return status;
    *ret = *response;
    return response->key.len
               ? KITH_DONE
               : kith_failed("this host does not have the cluster's keys yet: try again");
}

static bool open_ssh_tunnel(void *conn, int *ret_fd, const char *host, const char *port)
{
    return connection_forward(conn, ret_fd, host, port);
}

static int connect_with_creds(struct bus_link *b, const struct bus *creds, struct buf *why)
{
    const char *name = getenv("KITH_MESSAGES_NAME"); /* The service that owns the key. */
    struct bytes servers[BUS_SERVERS_MAX_ITEMS];

    for (uint32_t i = 0; i < creds->servers_n; i++)
        servers[i] = creds->servers[(i + b->attempt) % creds->servers_n];
    b->nats = nats_open(&(struct nats_config){.servers = servers,
                                              .servers_n = creds->servers_n,
                                              .key = creds->key,
                                              .ca_pem = creds->ca_cert,
                                              .tunnel = open_ssh_tunnel,
                                              .tunnel_user = b->conn,
                                              .name = creds->token_holder
                                                          ? creds->user
                                                          : bytes_str(name ? name : "$operator")},
                        b->deadline_us, why);
    arena_reset(b->conn->mem);
    return b->nats ? KITH_DONE : KITH_FAILED;
}

/* Servers need a moment to load a token's key. Meanwhile they may close a connection without an error message. */
static bool is_key_unknown(const char *why)
{
    return strstr(why, "Authorization Violation") || strstr(why, "has closed the connection");
}

static int open_first(struct bus_link *ret, struct connection *conn, unsigned attempt,
                      struct bus_purpose purpose)
{
    const char *dir = getenv("KITH_MESSAGES");
    struct bus creds = {0};
    struct buf why = {0};
    int status =
        dir ? credentials_from_dir(&creds, dir) : credentials_from_daemon(&creds, conn, &purpose);

    *ret =
        (struct bus_link){.conn = conn, .attempt = attempt, .holder.has_token = creds.token_holder};
    bus_reset_deadline(ret);
    if (status == KITH_DONE && connect_with_creds(ret, &creds, &why))
        status =
            ret->holder.has_token && is_key_unknown(buf_cstr(&why))
                ? bus_reconnect(ret)
                : kith_failed("no server of the message bus can be reached: %s", buf_cstr(&why));
    buf_deinit(&why);
    return status;
}

int bus_open(struct bus_link *ret, struct connection *conn)
{
    return open_first(ret, conn, /* attempt= */ 0, (struct bus_purpose){0});
}

static int open_roaming(struct bus_link *ret, struct connection *conn, unsigned attempt,
                        struct bus_purpose purpose)
{
    int status = open_first(ret, conn, attempt, purpose);

    ret->roams = true;
    return status;
}

int bus_open_roaming(struct bus_link *ret, struct connection *conn, unsigned attempt)
{
    return open_roaming(ret, conn, attempt, (struct bus_purpose){0});
}

int bus_open_limited(struct bus_link *ret, struct connection *conn)
{
    return open_roaming(ret, conn, /* attempt= */ 0, (struct bus_purpose){.limited = true});
}

int bus_open_to_change(struct bus_link *ret, struct connection *conn, enum bus_change_kind kind,
                       const char *name)
{
    return open_roaming(ret, conn, /* attempt= */ 0,
                        (struct bus_purpose){.stream = name, .change = kind});
}

/* Tries each server once. Returns KITH_DONE even if none responds; b->nats is then NULL. */
static int try_servers(struct bus_link *b)
{
    const char *dir = getenv("KITH_MESSAGES");
    struct bus creds = {0};
    struct buf why = {0};
    bool refused = false;
    const struct bus *own =
        b->holder.has_token ? bus_holder_refresh_key(b->conn, &b->holder, &refused) : NULL;

    if (refused || (dir && credentials_from_dir(&creds, dir)))
        return KITH_FAILED;
    if (own)
        connect_with_creds(b, own, &why);
    else if (dir || credentials_from_daemon(&creds, b->conn, /* purpose= */ NULL) == KITH_DONE)
        connect_with_creds(b, &creds, &why);
    buf_deinit(&why);
    return KITH_DONE;
}

bool bus_open_quietly(struct bus_link *ret, struct connection *conn)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_BUS, &(struct get_bus){0}, CONN_TIMEOUT_MS);
    const struct bus *response =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_BUS ? res.response : NULL;

    *ret = (struct bus_link){
        .conn = conn, .roams = true, .holder.has_token = response && response->token_holder};
    bus_reset_deadline(ret);
    if (response &&
        response->token_holder) /* Retry, because servers need a moment to load a token's key. */
        return response->servers_n &&
               bus_is_allowed(ret, ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_STREAM)) &&
               bus_reconnect(ret) == KITH_DONE;
    return try_servers(ret) == KITH_DONE && ret->nats;
}

int bus_reconnect(struct bus_link *b)
{
    bool warned = false;

    bus_close(b);
    b->attempt += b->roams;
    for (;;) {
        if (try_servers(b))
            return KITH_FAILED;
        if (b->nats || clock_now_us() >= b->deadline_us)
            break;
        if (!warned && b->wait_end_us)
            kith_progress("kith: no server of the message bus can be reached: waiting for one");
        warned = true;
        connection_pause();
    }
    if (b->nats && warned && b->wait_end_us)
        kith_progress("kith: the message bus is back");
    return b->nats ? KITH_DONE : kith_failed("no server of the message bus can be reached");
}

void bus_reset_deadline(struct bus_link *b)
{
    /* Leave time for the last request of a wait, or its server would appear unresponsive. */
    kith_time soonest_us = clock_now_us() + LAST_REQUEST_US;

    if (b->wait_end_us)
        b->deadline_us = b->wait_end_us > soonest_us ? b->wait_end_us : soonest_us;
    else
        b->deadline_us = clock_now_us() + connection_timeout_ms(b->conn, REQUEST_MS) * KITH_MS;
}

int bus_replicas(const struct bus_link *b)
{
    return nats_server(b->nats)->clustered ? 3 : 1;
}

void bus_warn_of_version(const struct bus_link *b)
{
    const struct nats_server *s = b->nats ? nats_server(b->nats) : NULL;

    if (s && s->clustered && s->version < MIN_SAFE_VERSION)
        kith_progress(
            "kith: warning: three servers of nats-server %u.%u can lose acknowledged messages. "
            "Run /usr/share/kith/get-nats-server on each host of the bus, which installs a "
            "newer one, then `kith stop kith-nats --wait` and `kith start kith-nats`",
            s->version / 1000, s->version % 1000);
}

void bus_close(struct bus_link *b)
{
    nats_close(b->nats);
    b->nats = NULL;
}

int bus_report_error(struct bus_link *b, int r)
{
    if (r == NATS_TIMEOUT)
        return kith_failed("the message bus did not respond in time: see `kith why kith-nats`");
    return kith_failed("the message bus: %s", nats_why(b->nats));
}
