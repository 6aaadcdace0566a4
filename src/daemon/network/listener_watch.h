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
/* The time limit for searching /proc. Programs that are not found by then stay unnamed. */
#define LISTENER_WATCH_SEARCH_US (30 * KITH_MS)
/* An unchanged report is repeated after this many polls, since hosts with an older release may have prevented it
 * from being stored. */
#define LISTENER_WATCH_RESEND 20

struct listener_watch {
    uint16_t skip_low, skip_high;
    kith_time next_us;
    unsigned polls;
    uint64_t hash;
    struct port_listeners found; /* in mem */
    struct arena mem;
};

/* Ports from skip_low to skip_high are ignored, because Kith assigns them to its instances. Returns false if there
 * is nothing to watch: kithd does not run as root, or is one of several on this machine's loopback addresses. */
bool listener_watch_init(struct listener_watch *w, const char *bind, uint16_t skip_low,
                         uint16_t skip_high);
void listener_watch_deinit(struct listener_watch *w); /* accepts a zeroed struct */

/* Returns true if *ret should be reported. It is valid until the next call. */
bool listener_watch_poll(struct listener_watch *w, struct port_listeners *ret);

#endif
