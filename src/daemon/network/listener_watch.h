#ifndef KITH_DAEMON_LISTENER_WATCH_H
#define KITH_DAEMON_LISTENER_WATCH_H
/*
 * The ports on which programs of this host listen, so that `kith apply` can refuse to publish them and name the
 * program. A poll is four short socket dumps. /proc is searched for program names only when the ports have changed.
 */
#include "core/wire/gen/network.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#define LISTENER_WATCH_EVERY_US (3 * KITH_SEC)
#define LISTENER_WATCH_SEARCH_US                                                                   \
    (30 * KITH_MS) /* in /proc; programs that are not found by then stay unnamed */
#define LISTENER_WATCH_RESEND                                                                      \
    20 /* polls; older hosts may have kept the last report from being stored */

struct listener_watch {
    uint16_t skip_low, skip_high;
    kith_time next_us;
    unsigned polls;
    uint64_t hash;
    struct port_listeners found; /* in mem */
    struct arena mem;
};

/* Ports from skip_low to skip_high are left out: Kith gives them to its own instances. False: there is nothing to
 * watch, because kithd does not run as root, or is one of several on this machine's loopback addresses. */
bool listener_watch_init(struct listener_watch *w, const char *bind, uint16_t skip_low,
                         uint16_t skip_high);
void listener_watch_deinit(struct listener_watch *w); /* fine with a zeroed one */

/* True: *ret is to be reported; it is borrowed until the next call. */
bool listener_watch_poll(struct listener_watch *w, struct port_listeners *ret);

#endif
