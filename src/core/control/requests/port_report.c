#include "core/control/requests/port_report.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/control/network/attachment.h"
#include "core/control/network/host_subnets.h"
#include "core/control/network/network.h"
#include "core/control/network/service_addresses.h"
#include "core/network/network_range.h"
#include "core/wire/text.h"
#include "lib/base/default_ports.h"

static struct bytes find_listening_program(const struct network_row *host,
                                           const struct host_port *port)
{
    for (uint32_t k = 0; k < host->listeners.items_n; k++) {
        const struct port_listener *l = &host->listeners.items[k];

        if (l->host_port.port == port->port && l->host_port.protocol == port->protocol &&
            l->program.len)
            return l->program;
    }
    return bytes_str("another program");
}

/* Appends why the host cannot publish the ports from p->port to p->port + p->extra_ports, if it cannot. */
static void print_host_problem(struct buf *out, struct bytes name, const struct network_row *host,
                               const struct published_port *p, bool uses_ipv6)
{
    const char *separator = out->len ? "; " : "";

    for (uint32_t k = 0; k < host->ports_in_use_n; k++) {
        const struct host_port *taken = &host->ports_in_use[k];

        if (taken->protocol == p->protocol && taken->port >= p->port &&
            taken->port <= p->port + p->extra_ports) {
            buf_printf(out, "%s" BYTES_FMT ": " BYTES_FMT " has port %u", separator,
                       BYTES_ARG(name), BYTES_ARG(find_listening_program(host, taken)),
                       taken->port);
            return;
        }
    }
    if (host->problem.len && !p->local)
        buf_printf(out, "%s" BYTES_FMT ": " BYTES_FMT, separator, BYTES_ARG(name),
                   BYTES_ARG(host->problem));
    else if (host->ipv6_problem.len && uses_ipv6)
        buf_printf(out, "%s" BYTES_FMT ": IPv6: " BYTES_FMT, separator, BYTES_ARG(name),
                   BYTES_ARG(host->ipv6_problem));
}

static struct port_info describe_port(const struct catalog *c, const struct host_subnets *hosts,
                                      const struct private_service *s, uint32_t port_index,
                                      struct arena *mem)
{
    struct port_info info = {.service = s->service->row.name,
                             .stack = s->spec->stack.name,
                             .published = s->spec->network.publish[port_index],
                             .service_address =
                                 arena_bytes(mem, bytes_str(ipv4_text(s->address).s))};
    struct buf problem = {0};

    info.published.port = s->ports[port_index];
    if (!info.published.port)
        buf_printf(&problem, "no port from %d to %d is free", PORT_PUBLISHED_FIRST,
                   PORT_PUBLISHED_LAST);
    for (uint32_t k = 0; k < hosts->count; k++) {
        if (node_is_alive(c, &hosts->items[k].node))
            print_host_problem(&problem, node_name(c, &hosts->items[k].node), &hosts->items[k].row,
                               &info.published, port_uses_ipv6(&info.published, s->spec));
    }
    info.problem = wire_text_sanitize(mem, buf_bytes(&problem), PORT_INFO_PROBLEM_MAX);
    buf_deinit(&problem);
    return info;
}

void handle_get_ports(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    struct private_services all = private_services_read(&c->catalog, t, c->network->range, &mem);
    struct host_subnets hosts = host_subnets_read(&c->catalog, t->state, c->network->range, &mem);
    uint32_t n = 0;

    for (uint32_t k = 0; k < all.count; k++)
        n += all.items[k].spec->network.publish_n;
    struct port_info *ports = arena_array(&mem, n, sizeof(*ports));

    n = 0;
    for (uint32_t k = 0; k < all.count; k++) {
        for (uint32_t j = 0; j < all.items[k].spec->network.publish_n; j++)
            ports[n++] = describe_port(&c->catalog, &hosts, &all.items[k], j, &mem);
    }
    if (n > PORT_LIST_PORTS_MAX_ITEMS) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "there are more than %u published ports to list",
                  (unsigned)PORT_LIST_PORTS_MAX_ITEMS);
    } else {
        port_list_encode(&out, &(struct port_list){ports, n});
        reply_send(t, in, WIRE_PORT_LIST, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
