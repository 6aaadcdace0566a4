#ifndef KITH_DAEMON_FIREWALL_WATCH_H
#define KITH_DAEMON_FIREWALL_WATCH_H
/*
 * Notices when ufw or firewalld closes a port that others must reach. Established connections survive that, so the
 * cluster would otherwise seem healthy until the next restart.
 *
 * The firewall is asked when the ports or its nftables rules have changed. A host without either program opens no
 * socket and starts no process.
 */
#include "core/wire/wire_metric.h"
#include "lib/base/time.h"
#include "workload/runtime/netlink.h"

/* Legacy iptables sends no notifications. */
#define FIREWALL_WATCH_RECHECK_US (10 * KITH_MIN)

struct firewall_watch { /* valid when zeroed */
    bool subscribed;
    struct netlink changes;
    kith_time due_us;
    struct buf ports;        /* of the last check, as uint16_t */
    struct buf closed;       /* its result, as text */
    struct buf closed_ports; /* and as uint16_t */
};

void firewall_watch_deinit(struct firewall_watch *w);

/* `ports` are TCP ports. If any is closed, it writes a metric for the alert and one for each such port to `ret`, in
 * `mem`. Returns their number. It waits for the firewall's program. If that fails, the previous result stays. */
uint32_t firewall_watch_update(struct firewall_watch *w, const uint16_t *ports, uint32_t ports_n,
                               struct metric_value *ret, struct arena *mem);

#endif
