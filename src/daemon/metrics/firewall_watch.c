#include "daemon/metrics/firewall_watch.h"

#include "core/control/network/inbound_ports.h"
#include "core/network/ruleset.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "workload/runtime/host_firewall.h"

#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <unistd.h>

#define FIXED_ONE 1000u /* metric values are in thousandths */

void firewall_watch_deinit(struct firewall_watch *w)
{
    if (w->subscribed)
        netlink_close(&w->changes);
    buf_deinit(&w->ports);
    buf_deinit(&w->closed);
    buf_deinit(&w->closed_ports);
    *w = (struct firewall_watch){0};
}

static void on_notification(void *arg, uint16_t type, struct bytes payload)
{
    struct firewall_watch *w = arg;
    struct nfgenmsg header;
    /* Every object has the name of its table as the first attribute. */
    struct bytes table = netlink_get(netlink_read_header(payload, &header, sizeof header), 1);

    if (NFNL_MSG_TYPE(type) != NFT_MSG_NEWGEN &&
        !bytes_equal(table, bytes_of(RULESET_TABLE, sizeof RULESET_TABLE)))
        w->due_us = 0;
}

static void read_notifications(struct firewall_watch *w)
{
    if (!w->subscribed)
        w->subscribed =
            netlink_open(&w->changes, NETLINK_NETFILTER, 1u << (NFNLGRP_NFTABLES - 1)) == 0;
    else if (netlink_read_events(&w->changes, on_notification, w) == ENOBUFS)
        w->due_us = 0;
}

static void ask_firewall(struct firewall_watch *w, const uint16_t *ports, uint32_t ports_n)
{
    struct buf why = {0};

    if (!host_firewall_find_closed(&w->closed, &w->closed_ports, ports, ports_n, &why))
        log_line(LOG_WARN_, "cannot check the firewall: %s", buf_cstr(&why));
    buf_reset(&w->ports);
    buf_append(&w->ports, ports, ports_n * sizeof(*ports));
    w->due_us = clock_now_us() + FIREWALL_WATCH_RECHECK_US;
    buf_deinit(&why);
}

uint32_t firewall_watch_update(struct firewall_watch *w, const uint16_t *ports, uint32_t ports_n,
                               struct metric_value *ret, struct arena *mem)
{
    if (!ports_n || geteuid() != 0 || !host_firewall_is_installed(mem)) {
        firewall_watch_deinit(w);
        return 0;
    }
    read_notifications(w);
    if (clock_now_us() >= w->due_us ||
        !bytes_equal(buf_bytes(&w->ports), bytes_of(ports, ports_n * sizeof(*ports))))
        ask_firewall(w, ports, ports_n);
    if (!w->closed.len)
        return 0;
    const uint16_t *closed = (const void *)w->closed_ports.data;
    uint32_t n = 0;

    ret[n++] = (struct metric_value){.series = bytes_str("kith/firewall_closed"),
                                     .value = FIXED_ONE,
                                     .unit = METRIC_UNIT_COUNT,
                                     .why = arena_bytes(mem, buf_bytes(&w->closed))};
    /* After a failed check, the result may be that for more ports than `ret` has room for. */
    for (uint32_t k = 0; k < w->closed_ports.len / sizeof(*closed) && k < ports_n; k++)
        ret[n++] = (struct metric_value){
            .series = bytes_str(arena_printf(mem, INBOUND_PORTS_CLOSED "%u", closed[k])),
            .value = FIXED_ONE,
            .unit = METRIC_UNIT_COUNT};
    return n;
}
