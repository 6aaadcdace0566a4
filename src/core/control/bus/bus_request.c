#include "core/control/bus/bus_request.h"

#include "core/auth/bus_keys.h"
#include "core/control/bus/bus_service.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/control/services/bus.h"
#include "lib/base/url.h"

static bool has_eligible_host(const struct members *members)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        for (uint32_t k = 0; m->row && k < m->row->tags_n; k++) {
            if (bytes_equal_str(m->row->tags[k].key, BUS_TAG))
                return true;
        }
    }
    return false;
}

static struct bytes describe_problem(const struct context *c, const struct service *s,
                                     uint32_t servers)
{
    if (servers)
        return (struct bytes){0};
    if (s)
        return bytes_str("no server is healthy: `kith why " BUS_SERVICE "` shows the reason");
    if (members_feature_level(c->catalog.members) < FEATURE_BUS &&
        has_eligible_host(c->catalog.members))
        return bytes_str(
            "it starts once all hosts run a version that supports it: `kith -o wide members` shows the versions");
    if (has_eligible_host(c->catalog.members))
        return bytes_str("it starts once the set of eligible hosts has been stable for 10 s");
    return bytes_str("no host runs it: run `kith bus on`");
}

static const struct bound_port *find_port(const struct instance_row *row, const char *name)
{
    for (uint32_t k = 0; k < row->ports_n; k++) {
        if (bytes_equal_str(row->ports[k].name, name))
            return &row->ports[k];
    }
    return NULL;
}

/* Lists the addresses of the serving instances for the named port, each preceded by `scheme`. */
static uint32_t list_servers(const struct context *c, const struct service *s, const char *port,
                             const char *scheme, struct bytes *ret, struct arena *mem)
{
    struct buf text = {0};
    struct instance *i;
    uint32_t n = 0;

    if (!s)
        return 0;
    INSTANCES_FOREACH (i, service_instances(s)) {
        const struct instance_row *row = instance_decode(i, mem);
        const struct bound_port *bound = find_port(row, port);

        if (n == BUS_SERVERS_MAX_ITEMS || !instance_is_serving(&c->catalog, i) || !bound)
            continue;
        buf_reset(&text);
        buf_str(&text, scheme);
        hostport_print(&text, row->addr, bound->port);
        ret[n++] = arena_bytes(mem, buf_bytes(&text));
    }
    buf_deinit(&text);
    return n;
}

/* Returns whether the service uses the bus, and so has a key. */
static bool is_bus_user(const struct context *c, struct bytes service)
{
    const struct service *s = catalog_find(&c->catalog, service);
    const struct service_spec *spec = s ? startable_spec(&c->catalog, s) : NULL;

    return spec && spec->bus.enabled;
}

static bool has_token(const struct incoming *in)
{
    return in->permissions && in->permissions->token;
}

void bus_send_details(const struct context *c, struct turn *t, const struct incoming *in,
                      struct bytes user, struct bytes revision)
{
    const struct service *s = catalog_find(&c->catalog, bytes_str(BUS_SERVICE));
    struct bytes servers[BUS_SERVERS_MAX_ITEMS], mqtt[BUS_MQTT_MAX_ITEMS],
        websocket[BUS_WEBSOCKET_MAX_ITEMS];
    struct arena mem = {0};
    struct buf out = {0}, key = {0}, password = {0}, ca = {0};
    struct bus response = {.servers = servers,
                           .servers_n = list_servers(c, s, "client", "tls://", servers, &mem),
                           .mqtt = mqtt,
                           .mqtt_n = list_servers(c, s, BUS_MQTT, "", mqtt, &mem),
                           .websocket = websocket,
                           .websocket_n =
                               list_servers(c, s, BUS_WEBSOCKET, "wss://", websocket, &mem),
                           .user = user,
                           .token_holder = has_token(in),
                           .revision = revision};

    if (user.len && !key32_is_zero(&c->bus_key)) {
        struct key32 root = bus_user_root_key(&c->catalog, &c->bus_key, user);

        bus_keys_print_seed(&key, &root, user);
        bus_keys_print_password(&password, &root, user);
        keys_wipe(&root, sizeof(root));
        bus_keys_print_ca(&ca, &c->bus_key);
    }
    response.problem = describe_problem(c, s, response.servers_n);
    response.key = buf_bytes(&key);
    response.password = buf_bytes(&password);
    response.ca_cert = buf_bytes(&ca);
    bus_encode(&out, &response);
    reply_send(t, in, WIRE_BUS, &out);
    keys_wipe(key.data, key.len);
    keys_wipe(password.data, password.len);
    buf_deinit(&key);
    buf_deinit(&password);
    buf_deinit(&ca);
    buf_deinit(&out);
    arena_deinit(&mem);
}

void handle_get_bus(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_bus request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_bus_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!request.service.len)
        bus_send_details(c, t, in, bytes_str(has_token(in) ? "" : BUS_OPERATOR),
                         /* revision= */ (struct bytes){0});
    else if (is_bus_user(c, request.service))
        bus_send_details(c, t, in, request.service, /* revision= */ (struct bytes){0});
    else
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "no service " BYTES_FMT " has `messages:` in its file, so it has no key",
                  BYTES_ARG(request.service));
    arena_deinit(&mem);
}
