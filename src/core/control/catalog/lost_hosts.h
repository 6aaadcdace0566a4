#ifndef KITH_CONTROL_LOST_HOSTS_H
#define KITH_CONTROL_LOST_HOSTS_H
/*
 * Tracks lost hosts (members that were declared dead and may return), and which of their ports still respond.
 *
 * An unresponsive daemon does not mean that its instances are down: the daemon may have been killed alone, be in an
 * upgrade, or be partitioned together with its whole host. So before an instance is rescheduled, this host probes its
 * ports over TCP, once a second for as long as a caller needs the result. This host also probes the host of a daemon
 * that announced a restart, since the instances there stay in use in the meantime.
 *
 * The module keeps the time when each dead host was lost, and one result for each recently queried port. A parameter
 * `at_us` is the caller's next wake-up time, which the function may lower.
 */
#include "core/state/members.h"
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define LOST_CONNECT_TIMEOUT (500 * KITH_MS)
#define LOST_PROBE_INTERVAL  (1 * KITH_SEC)
#define LOST_RESULT_TTL      (10 * KITH_SEC) /* a result that is not queried for this long is dropped */
#define LOST_PROBES_MAX      4096u
#define LOST_RECENT_PERIOD   (1 * KITH_SEC)
/* how long a returned host's instances stay unconfirmed at most */
#define LOST_RETURN_GRACE (5 * KITH_SEC)
/* When a partition heals, its hosts are expected to reappear within this time of each other. */
#define LOST_HEAL_WINDOW (3 * KITH_SEC)
/* lost_hosts_are_at_most_half() ignores hosts that were lost this long before the host in question. */
#define LOST_COUNT_WINDOW (10 * KITH_MIN)

enum port_reach {
    REACH_PENDING,  /* no current result yet */
    REACH_ACCEPTED, /* the port accepts connections */
    REACH_REFUSED,  /* the host is up, but the port is closed */
    REACH_NO_RESPONSE,
};

/* A member that was declared dead and may return. */
struct lost_host {
    struct ulid id;
    kith_time lost_us;
    bool unreachable; /* its daemon announced a restart, but the whole host is unreachable */
    /* lost less than LOST_RECENT_PERIOD ago; its ports are still being probed */
    bool recently_lost;
    bool address_reused;  /* another member has its address, so responses are not from this host */
    bool reuse_reported;  /* lost_hosts_poll_changes() has reported `address_reused` */
    bool silent;          /* its kernel does not respond either */
    kith_time recheck_us; /* when `silent` is next verified */
};

/* The probe state of one port of one host. */
struct port_probe {
    TREE_ENTRY(port_probe) by_port;
    struct ulid node;
    uint16_t port;
    uint64_t id; /* id of the probe in flight; 0 if none */
    enum port_reach result;
    kith_time sent_us, queried_us;
};

static inline int port_probe_compare(const struct port_probe *a, const struct port_probe *b)
{
    int order = ulid_compare(&a->node, &b->node);

    return order ? order : (int)a->port - (int)b->port;
}

/* The probes, ordered by host and port. */
TREE_HEAD(port_probe_tree, port_probe);
TREE_FUNCTIONS(port_probe_tree, port_probe, by_port, port_probe_compare)

/* A host that has returned, but whose new daemon may not have reported its instances yet. */
struct returned_host {
    struct ulid id;
    kith_time until_us;
};

struct lost_hosts { /* zero-initialize before use */
    struct returned_host *returned;
    size_t returned_n;
    struct lost_host *hosts;
    size_t hosts_n;
    kith_time last_return_us; /* when a lost host last came back; 0 if never */
    struct port_probe_tree probes;
    uint32_t probes_n;
    uint64_t last_probe_id;
    struct buf replaced, stranded; /* arrays of instance ids: storage/replaced_instances.h */
};

void lost_hosts_deinit(struct lost_hosts *l);
/* Call at start, once members are loaded. Dead members count as lost since they were declared dead. */
void lost_hosts_start(struct lost_hosts *l, const struct members *members, const struct turn *t);
/* Call when a member has changed. */
void lost_hosts_on_member(struct lost_hosts *l, const struct members *members,
                          const struct ulid *node, kith_time now_us);

/* lost_hosts_on_return() records that a lost host is back with a new daemon. lost_hosts_pop_returned() returns true for
 * each host *ret whose LOST_RETURN_GRACE has expired; call it until it returns false. */
void lost_hosts_on_return(struct lost_hosts *l, const struct ulid *node, kith_time now_us);
bool lost_hosts_pop_returned(struct lost_hosts *l, kith_time now_us, kith_time *at_us,
                             struct ulid *ret);

/* Returns NULL if the host is not lost. */
const struct lost_host *lost_hosts_find(const struct lost_hosts *l, const struct ulid *host);

/* Probes the hosts whose daemon is restarting. Returns true for each host *ret whose `unreachable`, `recently_lost`
 * or `address_reused` flag has changed; call it until it returns false. */
bool lost_hosts_poll_changes(struct lost_hosts *l, struct turn *t, const struct members *members,
                             kith_time *at_us, struct ulid *ret);
/* Return `unreachable` and `recently_lost`, as lost_hosts_poll_changes() last updated them. */
bool lost_hosts_is_unreachable(const struct lost_hosts *l, const struct ulid *host);
bool lost_hosts_is_recent(const struct lost_hosts *l, const struct ulid *host);
/* Returns whether the last probe of this port succeeded, and the host's address has not been reused. */
bool lost_hosts_is_port_open(const struct lost_hosts *l, const struct ulid *host, uint16_t port);

/* Returns the latest result for a port of a host, and starts a probe if one is due. Port 0 means the daemon's port.
 * Lowers *at_us to when the result may change. Beyond LOST_PROBES_MAX ports, new ones stay REACH_PENDING. */
enum port_reach lost_hosts_probe_port(struct lost_hosts *l, struct turn *t,
                                      const struct member *host, struct bytes addr, uint16_t port,
                                      kith_time *at_us);
/* Parses the host and port of a URI such as tcp://10.0.0.1:5488 or ws://[::1]:80/x. Returns false if it has none. */
bool lost_hosts_parse_uri(struct bytes uri, struct bytes *ret_addr, uint16_t *ret_port);
/* Applies a probe result. Returns false if the event belongs to a health check. Sets *ret_changed to the host whose
 * result changed, or to zero. */
bool lost_hosts_on_probe_result(struct lost_hosts *l, const struct event_checked *e,
                                struct ulid *ret_changed);
void lost_hosts_expire_results(struct lost_hosts *l, kith_time now_us); /* drops unused results */

/* Whether `replaced` or `stranded` has this id. */
bool lost_hosts_list_has(const struct buf *list, const struct ulid *instance);

/* Counts the currently lost hosts that were lost after `since_us`. */
size_t lost_hosts_count_since(const struct lost_hosts *l, kith_time since_us);

/*
 * Returns whether this peer is not in a minority partition: at least half of the hosts that were alive
 * LOST_COUNT_WINDOW before `host` was lost are still alive. Hosts that left, or that still respond to probes, are
 * not counted. Returns false for LOST_HEAL_WINDOW after another lost host returned, since `host` may be about to
 * return too.
 */
bool lost_hosts_are_at_most_half(struct lost_hosts *l, struct turn *t,
                                 const struct members *members, const struct ulid *host,
                                 kith_time *at_us);

#endif
