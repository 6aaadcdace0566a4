/* Consul's agent and status endpoints that describe this host and the member list. */
#include "api/consul/consul.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_render.h"
#include "api/http/show.h"
#include "lib/base/json_writer.h"

#include <string.h>
#include <sys/utsname.h>

#define SERF_ALIVE  1
#define SERF_LEFT   3
#define SERF_FAILED 4

static int serf_status(const struct lookup_member *m)
{
    if (m->restarting)
        return SERF_ALIVE;
    switch (m->state) {
    case MEMBER_STATE_ALIVE:
    case MEMBER_STATE_SUSPECT:
        return SERF_ALIVE;
    case MEMBER_STATE_LEFT:
        return SERF_LEFT;
    default:
        return SERF_FAILED;
    }
}

/* This host's HTTP port, which is reported for all members. */
static uint64_t local_http_port(const struct hub *hub)
{
    const char *colon = strrchr(hub->address, ':');
    uint64_t port = 0;

    (void)read_number(bytes_str(colon ? colon + 1 : ""), &port);
    return port;
}

/* ---- members ---- */

static bool has_tag(const struct lookup_member *m, const char *name)
{
    for (uint32_t i = 0; i < m->tags_n; i++) {
        if (bytes_equal_str(m->tags[i].key, name))
            return true;
    }
    return false;
}

static void write_tag(struct buf *out, const struct lookup_member *m, const char *name,
                      struct bytes value)
{
    if (!has_tag(m, name))
        json_put_text(out, name, value);
}

/* Writes the member's tags, plus those that `consul members` displays. Every member is shown as a server. */
static void write_tags(struct buf *out, const struct hub *hub, const struct lookup_member *m)
{
    json_name(out, "Tags");
    json_open(out, '{');
    for (uint32_t i = 0; i < m->tags_n; i++) {
        json_text(out, m->tags[i].key);
        buf_byte(out, ':');
        json_text(out, m->tags[i].value);
    }
    write_tag(out, m, "role", bytes_str("consul"));
    write_tag(out, m, "dc", bytes_str(hub->datacenter));
    write_tag(out, m, "build", m->version);
    write_tag(out, m, "vsn", bytes_str("2"));
    if (!has_tag(m, "id"))
        consul_write_uuid(out, "id", &m->id);
    json_close(out, '}');
}

static void write_member(struct buf *out, const struct hub *hub, const struct lookup_member *m)
{
    static const struct { /* Consul's gossip protocol versions */
        const char *name;
        uint64_t version;
    } protocol[] = {{"ProtocolMin", 1}, {"ProtocolMax", 5}, {"ProtocolCur", 2},
                    {"DelegateMin", 2}, {"DelegateMax", 5}, {"DelegateCur", 4}};

    json_open(out, '{');
    json_put_text(out, "Name", m->name);
    json_put_text(out, "Addr", m->host);
    json_put_unsigned(out, "Port", local_http_port(hub));
    write_tags(out, hub, m);
    json_name(out, "Status");
    json_number(out, serf_status(m));
    for (size_t i = 0; i < sizeof(protocol) / sizeof(protocol[0]); i++)
        json_put_unsigned(out, protocol[i].name, protocol[i].version);
    json_close(out, '}');
}

void consul_agent_members(struct exchange *x)
{
    struct directory *d = &x->hub->directory;

    if (consul_validate_query(x) || exchange_await_change(x, &d->nodes))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        if (directory_permits_node(d, m->info.name))
            write_member(out, x->hub, &m->info);
    }
    json_close(out, ']');
}

/* ---- this host ---- */

static void write_config(struct buf *out, const struct hub *hub)
{
    json_name(out, "Config");
    json_open(out, '{');
    json_put_string(out, "Datacenter", hub->datacenter);
    json_put_string(out, "PrimaryDatacenter", hub->datacenter);
    json_put_string(out, "NodeName", hub->name);
    consul_write_uuid(out, "NodeID", &hub->self);
    json_put_bool(out, "Server", true);
    json_put_string(out, "Revision", "");
    json_put_string(out, "Version", hub->version);
    json_close(out, '}');
}

static void write_count(struct buf *out, struct exchange *x, const char *name, unsigned count)
{
    json_put_string(out, name, arena_printf(&x->mem, "%u", count));
}

/* The data for `consul info`. All values are strings. */
static void write_stats(struct buf *out, struct exchange *x)
{
    const struct directory *d = &x->hub->directory;
    unsigned members = 0, failed = 0, left = 0;
    struct utsname u = {0};

    (void)uname(&u);
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        members++;
        failed += serf_status(&m->info) == SERF_FAILED;
        left += serf_status(&m->info) == SERF_LEFT;
    }
    json_name(out, "Stats");
    json_open(out, '{');
    json_name(out, "build");
    json_open(out, '{');
    json_put_string(out, "version", x->hub->version);
    json_close(out, '}');
    json_name(out, "consul");
    json_open(out, '{');
    json_put_string(out, "known_datacenters", "1");
    json_put_string(out, "server", "true");
    json_close(out, '}');
    json_name(out, "runtime");
    json_open(out, '{');
    json_put_string(out, "arch", u.machine);
    json_put_string(out, "os", "linux");
    json_close(out, '}');
    json_name(out, "serf_lan");
    json_open(out, '{');
    write_count(out, x, "members", members);
    write_count(out, x, "failed", failed);
    write_count(out, x, "left", left);
    json_close(out, '}');
    json_close(out, '}');
}

void consul_agent_self(struct exchange *x)
{
    const struct hub *hub = x->hub;
    const struct dir_member *me = directory_member(&hub->directory, &hub->self);

    if (consul_validate_query(x))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    write_config(out, hub);
    write_stats(out, x);
    if (me) {
        json_name(out, "Member");
        write_member(out, hub, &me->info);
        show_pairs(out, "Meta", me->info.tags, me->info.tags_n);
    }
    json_close(out, '}');
}

void consul_agent_version(struct exchange *x)
{
    struct buf *out = response_json(x);

    json_open(out, '{');
    json_put_string(out, "SHA", "");
    json_put_string(out, "BuildDate", "");
    json_put_string(out, "HumanVersion", x->hub->version);
    json_put_string(out, "FIPS", "");
    json_close(out, '}');
}

void consul_agent_reload(struct exchange *x)
{
    struct buf why = {0};

    if (x->hub->reload(x->hub->arg, &why) == 0)
        response_text(x, "text/plain; charset=utf-8", "");
    else
        response_error(x, 500, "failed", "%s", buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- status ---- */

void consul_status_leader(struct exchange *x)
{
    json_text(response_json(x), bytes_str(x->hub->address));
}

void consul_status_peers(struct exchange *x)
{
    const struct directory *d = &x->hub->directory;
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        bool v6 = memchr(m->info.host.data, ':', m->info.host.len) != NULL;

        if (m->info.state == MEMBER_STATE_ALIVE)
            json_text(out, bytes_str(arena_printf(&x->mem, "%s" BYTES_FMT "%s:%u", v6 ? "[" : "",
                                                  BYTES_ARG(m->info.host), v6 ? "]" : "",
                                                  (unsigned)local_http_port(x->hub))));
    }
    json_close(out, ']');
}
