#ifndef KITH_SIM_SITE_H
#define KITH_SIM_SITE_H
/*
 * A site is one virtual host: its keys, disk, processes and clocks, and its daemon, if that is running. It turns
 * simulated occurrences into events for the daemon's state machine, and carries out the resulting effects. It makes no
 * decisions.
 */
#include "core/peer/peer.h"
#include "core/pki/keys.h"
#include "sim/check.h"
#include "sim/disk.h"
#include "sim/measure.h"
#include "sim/net.h"
#include "sim/sim_procs.h"

/* Virtual wall clocks start here: 2026-01-01. */
#define SITE_WALL_START (1767225600 * KITH_SEC)
/* With host replacement or churn, a host loses its vote after this long an absence. */
#define SITE_VOTE_AWAY (20 * KITH_SEC)
/* The tombstone collection interval. It is longer than faults delay frames. A warm cluster uses the default instead,
 * so that its measurements reflect normal operation. */
#define SITE_TOMBSTONE_GC (30 * KITH_SEC)

struct site;

/* The maximum clock drift in runs with leases. */
#define SITE_DRIFT_PPM 10000

/* The state that all sites share. */
struct site_world {
    struct rng *rng;
    struct sim_queue *queue;
    struct net *net;
    struct check *check;
    struct measure *measure;
    struct sim_data_dirs *data_dirs;
    struct contents *contents; /* stores each record once, however many hosts hold it */
    struct disk_pool *disks;   /* the same for their disks */
    uint32_t transports;       /* how many each host listens on, in the order tcp, ws, ipc */
    bool warm;                 /* no keys, and every host starts with all member rows */
    const struct disk_base *base;
    struct sim_alerts *alerts;
    struct sim_jobs *jobs; /* NULL if the workload is long-running services */
    /* NULL if all services stay available on both sides of a partition. */
    struct sim_leases *leases;
    struct churn *churn; /* NULL: none */
    bool all_founders;   /* every host has a founder's token, not only the first */
    bool replaces;       /* hosts are replaced, and the old ones are forgotten only after healing */
    /* The node ids of the hosts that were replaced. */
    struct ulid *gone;
    uint32_t gone_n;
    uint64_t pause_generation; /* generation of the random pauses; incrementing it cancels them */
    struct fault_counts *counts;
    uint32_t sites_n;
    struct site **sites;
    struct ulid cluster;
    struct sign_pair issuer;
    /* The ring key, which all hosts of the cluster share. */
    struct curve_pair ring;
    struct buf *trace; /* every step as text; NULL: none is kept */
    uint64_t hash;     /* of all events and effects so far */
    uint64_t steps;
    struct arena mem; /* of one step */
    struct effects effects;
    /* on_reply() gets the replies whose route has the SITE_OPERATOR bit. */
    void *operator; /* a struct sim_load */
    void *reply_arg;
    void (*on_reply)(void *reply_arg, uint32_t host, uint64_t route, struct bytes frame,
                     kith_time now_us);
};

#define SITE_OPERATOR (1ull << 63)

struct site *site_new(struct site_world *w, uint32_t index);
void site_free(struct site *s);

/* For a warm start: appends the storage key and the record of the member row that this host will write at its first
 * start. */
void site_initial_member_row(struct site *s, struct buf *ret_key, struct buf *ret_value);
void site_boot(struct site *s, kith_time now_us); /* starts the daemon */
/* Kills the daemon or, with `power`, the whole host. */
void site_kill(struct site *s, bool power, kith_time now_us);
void site_set_power(struct site *s, bool on);
/* Replaces a powered-off host with a new one that has the same index, address and name. */
void site_replace(struct site *s, kith_time now_us);
/* Sets the kind of join token that the host gets when it next loses its data. */
void site_set_founder(struct site *s, bool founder);
void site_set_paused(struct site *s, bool on, kith_time now_us, kith_time until_us);
void site_step_clock(struct site *s, kith_time by_us);
void site_repair(struct site *s); /* clears clock and disk faults */

bool site_is_running(const struct site *s);
bool site_is_working(const struct site *s); /* running and not paused */
bool site_is_paused(const struct site *s, kith_time *ret_until_us);
/* Returns a number that increases whenever the daemon starts or exits. */
uint32_t site_generation(const struct site *s);
kith_time site_wall_us(const struct site *s, kith_time now_us);
struct disk *site_disk(struct site *s);
struct sim_procs *site_procs(struct site *s);
const struct peer *site_peer(const struct site *s); /* NULL: no daemon */
const struct ulid *site_node(const struct site *s);

/* Handles SIM_WAKE. Returns false, and reschedules, if the daemon's deadline has not arrived. */
bool site_wake_is_due(struct site *s, kith_time now_us);

/* Fills in the event's times, hands it to the daemon, and executes the resulting effects. */
void site_deliver_event(struct site *s, struct event *event, kith_time now_us);
void site_deliver_frame(struct site *s, const struct net_arrival *a, struct bytes frame,
                        kith_time now_us);
/* Delivers a client's frame on the daemon's local socket. */
void site_deliver_request(struct site *s, uint64_t route, struct bytes frame, kith_time now_us);

/* Returns whether both hosts have power, and no partition blocks frames between them in either direction. */
bool site_can_reach(const struct site_world *w, uint32_t a, uint32_t b);

#endif
