/* Connecting to the message bus: credentials, and the choice of a server. */
#include "addons/bus/nats/bus_link.h"
#include "core/pki/keys.h"
#include "lib/os/file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REQUEST_MS    15000 /* A leader election takes 4 to 9 s. */
#define LAST_US       (3 * KITH_SEC)
#define SOUND_VERSION 2012 /* docs/add-ons/message-bus.md says what older servers lose */
#define FILE_MAX      65536u

static int read_part(struct bytes *ret, const char *folder, const char *name, struct arena *mem)
{
    struct buf path = {0}, text = {0};

    buf_printf(&path, "%s/%s", folder, name);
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

static int read_folder(struct bus *ret, const char *folder, struct arena *mem)
{
    struct bytes text, *servers = arena_array(mem, BUS_SERVERS_MAX_ITEMS, sizeof(*servers));
    int status = read_part(&ret->key, folder, "messages.nk", mem);

    if (status == KITH_DONE)
        status = read_part(&ret->authority, folder, "messages-ca.pem", mem);
    if (status == KITH_DONE)
        status = read_part(&text, folder, "messages-servers", mem);
    if (status)
        return status;
    ret->servers = servers;
    while (text.len && ret->servers_n < BUS_SERVERS_MAX_ITEMS) {
        const uint8_t *comma = memchr(text.data, ',', text.len);
        size_t len = comma ? (size_t)(comma - text.data) : text.len;

        servers[ret->servers_n++] = bytes_of(text.data, len);
        text = bytes_of(text.data + len + (comma != NULL), text.len - len - (comma != NULL));
    }
    return ret->servers_n ? KITH_DONE : kith_failed("%s/messages-servers is empty", folder);
}

/* Loads the credentials in $KITH_MESSAGES. A service that has dropped root can no longer enter that directory, and
 * reuses the last values. The result is valid until the next call. */
static int by_folder(struct bus *ret, const char *folder)
{
    static struct arena mem;
    static struct bus last;
    int status = KITH_DONE;

    if (!last.servers_n || access(folder, X_OK) == 0) {
        arena_reset(&mem);
        last = (struct bus){0};
        status = read_folder(&last, folder, &mem);
    }
    *ret = last;
    return status;
}

/* Gets the credentials from the daemon. A NULL `purpose` means a reconnect: one attempt, which reports no error. */
static int by_peer(struct bus *ret, struct connection *conn, const struct bus_purpose *purpose)
{
    struct get_bus request = {0};
    int status = KITH_FAILED;
    const struct bus *says;

    if (!purpose) {
        struct ask a = connection_try(conn, WIRE_GET_BUS, &request, ASK_TIMEOUT_MS);

        says = a.result == KITH_CLIENT_OK && a.kind == WIRE_BUS ? a.answer : NULL;
        if (!says || !says->servers_n || !says->key.len)
            return KITH_FAILED;
    } else {
        says = connection_find_bus(conn, /* service= */ NULL, &status);
        if (says && says->holder)
            says = bus_holder_first_key(conn, purpose, &status);
    }
    if (!says)
        return status;
    *ret = *says;
    return says->key.len ? KITH_DONE
                         : kith_failed("this host does not have the cluster's keys yet: try again");
}

static bool through_ssh(void *conn, int *ret_fd, const char *host, const char *port)
{
    return connection_forward(conn, ret_fd, host, port);
}

static int connect_as(struct bus_link *b, const struct bus *who, struct buf *why)
{
    const char *name = getenv("KITH_MESSAGES_NAME"); /* The service that owns the key. */
    struct bytes servers[BUS_SERVERS_MAX_ITEMS];

    for (uint32_t i = 0; i < who->servers_n; i++)
        servers[i] = who->servers[(i + b->turn) % who->servers_n];
    b->nats =
        nats_open(&(struct nats_config){.servers = servers,
                                        .servers_n = who->servers_n,
                                        .key = who->key,
                                        .authority = who->authority,
                                        .tunnel = through_ssh,
                                        .tunnel_user = b->conn,
                                        .name = who->holder ? who->user
                                                            : bytes_str(name ? name : "$operator")},
                  b->until_us, why);
    arena_reset(b->conn->mem);
    return b->nats ? KITH_DONE : KITH_FAILED;
}

/* Servers need a moment to load a token's key. Meanwhile they may close a connection without an error message. */
static bool is_key_unknown(const char *why)
{
    return strstr(why, "Authorization Violation") || strstr(why, "has closed the connection");
}

static int open_first(struct bus_link *ret, struct connection *conn, unsigned turn,
                      struct bus_purpose purpose)
{
    const char *folder = getenv("KITH_MESSAGES");
    struct bus who = {0};
    struct buf why = {0};
    int status = folder ? by_folder(&who, folder) : by_peer(&who, conn, &purpose);

    *ret = (struct bus_link){.conn = conn, .turn = turn, .holder.is = who.holder};
    bus_renew(ret);
    if (status == KITH_DONE && connect_as(ret, &who, &why))
        status =
            ret->holder.is && is_key_unknown(buf_cstr(&why))
                ? bus_open_again(ret)
                : kith_failed("no server of the message bus can be reached: %s", buf_cstr(&why));
    buf_deinit(&why);
    return status;
}

int bus_open(struct bus_link *ret, struct connection *conn)
{
    return open_first(ret, conn, /* turn= */ 0, (struct bus_purpose){0});
}

static int open_roaming(struct bus_link *ret, struct connection *conn, unsigned turn,
                        struct bus_purpose purpose)
{
    int status = open_first(ret, conn, turn, purpose);

    ret->roams = true;
    return status;
}

int bus_open_roaming(struct bus_link *ret, struct connection *conn, unsigned turn)
{
    return open_roaming(ret, conn, turn, (struct bus_purpose){0});
}

int bus_open_limited(struct bus_link *ret, struct connection *conn)
{
    return open_roaming(ret, conn, /* turn= */ 0, (struct bus_purpose){.limited = true});
}

int bus_open_to_change(struct bus_link *ret, struct connection *conn, enum bus_change_kind kind,
                       const char *name)
{
    return open_roaming(ret, conn, /* turn= */ 0,
                        (struct bus_purpose){.stream = name, .change = kind});
}

/* Tries each server once. Returns KITH_DONE even if none responds; b->nats is then NULL. */
static int try_servers(struct bus_link *b)
{
    const char *folder = getenv("KITH_MESSAGES");
    struct bus who = {0};
    struct buf why = {0};
    bool refused = false;
    const struct bus *own = b->holder.is ? bus_holder_key(b->conn, &b->holder, &refused) : NULL;

    if (refused || (folder && by_folder(&who, folder)))
        return KITH_FAILED;
    if (own)
        connect_as(b, own, &why);
    else if (folder || by_peer(&who, b->conn, /* purpose= */ NULL) == KITH_DONE)
        connect_as(b, &who, &why);
    buf_deinit(&why);
    return KITH_DONE;
}

bool bus_open_quietly(struct bus_link *ret, struct connection *conn)
{
    struct ask a = connection_try(conn, WIRE_GET_BUS, &(struct get_bus){0}, ASK_TIMEOUT_MS);
    const struct bus *says = a.result == KITH_CLIENT_OK && a.kind == WIRE_BUS ? a.answer : NULL;

    *ret = (struct bus_link){.conn = conn, .roams = true, .holder.is = says && says->holder};
    bus_renew(ret);
    if (says && says->holder) /* Retry, because servers need a moment to load a token's key. */
        return says->servers_n &&
               bus_may(ret, ACCESS_RIGHT_SEE, authority_all(OBJECT_KIND_STREAM)) &&
               bus_open_again(ret) == KITH_DONE;
    return try_servers(ret) == KITH_DONE && ret->nats;
}

int bus_open_again(struct bus_link *b)
{
    bool told = false;

    bus_close(b);
    b->turn += b->roams;
    for (;;) {
        if (try_servers(b))
            return KITH_FAILED;
        if (b->nats || clock_now_us() >= b->until_us)
            break;
        if (!told && b->end_us)
            kith_tell("kith: no server of the message bus can be reached: waiting for one");
        told = true;
        ask_pause();
    }
    if (b->nats && told && b->end_us)
        kith_tell("kith: the message bus is back");
    return b->nats ? KITH_DONE : kith_failed("no server of the message bus can be reached");
}

void bus_renew(struct bus_link *b)
{
    /* Leave time for the last request of a wait, or its server would appear unresponsive. */
    kith_time soonest_us = clock_now_us() + LAST_US;

    if (b->end_us)
        b->until_us = b->end_us > soonest_us ? b->end_us : soonest_us;
    else
        b->until_us = clock_now_us() + connection_timeout_ms(b->conn, REQUEST_MS) * KITH_MS;
}

int bus_replicas(const struct bus_link *b)
{
    return nats_server(b->nats)->clustered ? 3 : 1;
}

void bus_warn_of_version(const struct bus_link *b)
{
    const struct nats_server *s = b->nats ? nats_server(b->nats) : NULL;

    if (s && s->clustered && s->version < SOUND_VERSION)
        kith_tell(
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

int bus_failed(struct bus_link *b, int r)
{
    if (r == NATS_LATE)
        return kith_failed("the message bus did not respond in time: see `kith why kith-nats`");
    return kith_failed("the message bus: %s", nats_why(b->nats));
}
