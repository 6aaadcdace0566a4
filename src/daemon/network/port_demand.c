#include "daemon/network/port_demand.h"

#include <arpa/inet.h>

#include "core/network/packet.h"
#include "core/network/ruleset.h"
#include "daemon/network/conntrack.h"
#include "daemon/network/raw_packets.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <string.h>

#define PACKET_MAX      16384u /* bytes; a larger datagram is dropped */
#define POLL_TIME_RATIO 100    /* counting takes at most 1/100 of the time, up to POLL_MAX_US */
#define POLL_MAX_US     (10 * KITH_SEC)

struct scaled_ports { /* those of one service */
    struct port_load load;
    bool planned, asleep;
    struct buf held;
    uint32_t held_n;
    kith_time held_until_us;
};

static struct scaled_ports *find_service(const struct port_demand *d, const struct plan_port *port)
{
    for (uint32_t i = 0; port != NULL && i < d->count; i++)
        if (ulid_equal(&d->services[i].load.service, &port->scaled_service))
            return &d->services[i];
    return NULL;
}

/* ---- sleeping ports ---- */

static int open_log(struct netlink *n)
{
    struct nfgenmsg header = {.res_id = htons(RULESET_LOG_GROUP)};
    struct nfulnl_msg_config_cmd bind = {NFULNL_CFG_CMD_BIND};
    struct nfulnl_msg_config_mode mode = {.copy_range = htonl(PACKET_MAX),
                                          .copy_mode = NFULNL_COPY_PACKET};
    int error = netlink_open(n, NETLINK_NETFILTER, /* groups= */ 0);

    if (error)
        return error;
    netlink_begin(n, NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG, 0, &header, sizeof header);
    netlink_put(n, NFULA_CFG_CMD, &bind, sizeof bind);
    netlink_put(n, NFULA_CFG_MODE, &mode, sizeof mode);
    netlink_put_u32(n, NFULA_CFG_QTHRESH, htonl(1));
    error = netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);
    if (!error && fcntl(n->fd, F_SETFL, O_NONBLOCK) != 0)
        error = errno;
    if (error)
        netlink_close(n);
    return error;
}

static void watch_log(struct port_demand *d, bool wanted)
{
    if (wanted == (d->log.fd >= 0))
        return;
    if (!wanted) {
        pollset_remove(&d->log_item);
        netlink_close(&d->log);
        return;
    }
    int error = open_log(&d->log);

    if (!error)
        pollset_add_fd(d->set, &d->log_item, d->log.fd, /* on_ready= */ NULL, /* arg= */ NULL);
    else if (error != d->log_error)
        log_line(LOG_WARN_,
                 "services with published ports do not scale to zero, because the netfilter "
                 "log group %d is not available: %s",
                 RULESET_LOG_GROUP, strerror(error));
    d->log_error = error;
}

struct log_reader {
    struct port_demand *demand;
    const struct network_plan *plan;
};

static void hold_packet(void *arg, uint16_t type, struct bytes payload)
{
    const struct log_reader *r = arg;
    struct nfgenmsg header;
    struct bytes packet =
        netlink_get(netlink_read_header(payload, &header, sizeof header), NFULA_PAYLOAD);
    struct host_port to;
    struct scaled_ports *s = packet_read_destination(&to, packet)
                                 ? find_service(r->demand, conntrack_find_port(r->plan, to))
                                 : NULL;

    (void)type;
    if (s == NULL || s->held_n == PORT_DEMAND_HOLD_MAX)
        return;
    if (!s->held_n++) {
        s->held_until_us = clock_now_us() + PORT_DEMAND_HOLD_US;
        r->demand->measure_at_us = 0;
    }
    packet_write_copy(&s->held, packet);
}

static void read_log(struct port_demand *d, const struct network_plan *plan)
{
    if (d->log.fd >= 0)
        (void)netlink_read_events(&d->log, hold_packet, &(struct log_reader){d, plan});
}

static void drop_held(struct scaled_ports *s)
{
    buf_deinit(&s->held);
    s->held_n = 0;
}

/* ---- the services ---- */

void port_demand_init(struct port_demand *d, struct pollset *set)
{
    *d = (struct port_demand){.set = set, .log = {.fd = -1}, .measure_at_us = KITH_NEVER};
}

void port_demand_deinit(struct port_demand *d)
{
    watch_log(d, /* wanted= */ false);
    for (uint32_t i = 0; i < d->count; i++)
        drop_held(&d->services[i]);
    mem_free(d->services);
}

static void add_port(struct port_demand *d, const struct plan_port *port)
{
    struct scaled_ports *s = find_service(d, port);

    if (s == NULL) {
        MEM_RESERVE_ONE(d->services, d->count, d->capacity);
        s = &d->services[d->count++];
        *s = (struct scaled_ports){.load = {.service = port->scaled_service}};
        d->measure_at_us = 0;
    }
    s->planned = true;
    s->asleep = s->asleep || port->asleep;
}

void port_demand_update(struct port_demand *d, const struct network_plan *plan)
{
    uint32_t kept = 0;
    bool any_asleep = false;

    read_log(d, plan);
    for (uint32_t i = 0; i < d->count; i++)
        d->services[i].planned = d->services[i].asleep = false;
    for (uint32_t i = 0; i < plan->ports_n; i++)
        if (!ulid_is_zero(&plan->ports[i].scaled_service))
            add_port(d, &plan->ports[i]);
    for (uint32_t i = 0; i < d->count; i++) {
        struct scaled_ports *s = &d->services[i];

        any_asleep = any_asleep || s->asleep;
        if (!s->asleep) {
            raw_packets_send(buf_bytes(&s->held));
            drop_held(s);
        }
        if (s->planned)
            d->services[kept++] = *s;
    }
    d->count = kept;
    watch_log(d, any_asleep);
}

static void count_client(void *arg, const struct plan_port *port, bool open)
{
    struct scaled_ports *s = find_service(arg, port);

    if (s == NULL)
        return;
    s->load.connections += open;
    s->load.used = true;
}

/* A service whose clients cannot be seen counts as used, so that it keeps running. */
static struct port_loads measure_loads(struct port_demand *d, const struct network_plan *plan,
                                       struct arena *mem)
{
    struct port_load *loads = arena_array(mem, d->count, sizeof *loads);

    for (uint32_t i = 0; i < d->count; i++) {
        struct scaled_ports *s = &d->services[i];

        if (clock_now_us() >= s->held_until_us)
            drop_held(s);
        s->load.connections = 0;
        s->load.used = s->held_n || d->log_error;
    }
    bool failed = d->count && conntrack_visit_clients(plan, count_client, d) != 0;

    for (uint32_t i = 0; i < d->count; i++) {
        loads[i] = d->services[i].load;
        loads[i].used = loads[i].used || failed;
    }
    return (struct port_loads){.items = loads, .items_n = d->count};
}

bool port_demand_poll(struct port_demand *d, const struct network_plan *plan,
                      struct port_loads *ret, struct arena *mem)
{
    kith_time began_us = clock_now_us();

    read_log(d, plan);
    if (began_us < d->measure_at_us)
        return false;
    *ret = measure_loads(d, plan, mem);
    kith_time pause_us = kith_time_min((clock_now_us() - began_us) * POLL_TIME_RATIO, POLL_MAX_US);

    d->measure_at_us =
        d->count ? began_us + (pause_us > PORT_DEMAND_INTERVAL ? pause_us : PORT_DEMAND_INTERVAL)
                 : KITH_NEVER;
    return true;
}
