#ifndef KITH_SIM_SITE_H
#define KITH_SIM_SITE_H
/*
 * One virtual host: its keys, disk, processes and clocks, and its daemon, if that is running. It turns simulated
 * occurrences into events, and carries out effects. It makes no decisions.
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
/* Who is away for so long has no vote, where hosts are replaced. */
#define SITE_VOTE_AWAY (20 * KITH_SEC)
/* Tombstones are collected so often, unless a cluster is warm: what is measured is as in a day's work. Longer than
 * faults hold frames up. */
#define SITE_TOMBSTONES (30 * KITH_SEC)

struct site;

/* With leases clocks go wrong by up to so much. */
#define SITE_DRIFT_PPM 10000

/* What a site has in common with the others. */
struct site_world {
    struct rng *rng;
    struct sim_queue *queue;
    struct net *net;
    struct check *check;
    struct measure *measure;
    struct sim_folders *folders;
    struct contents *contents; /* each record once, however many hosts hold it */
    struct disk_pool *disks;   /* the same on their disks */
    uint32_t ways;             /* by which each host listens: tcp, ws, ipc */
    bool warm;                 /* without keys, and everybody starts with everybody's member row */
    const struct disk_base *base;
    struct sim_alerts *alerts;
    struct sim_jobs *jobs;     /* NULL: the operator's services run all the time */
    struct sim_leases *leases; /* NULL: all of them are available on both sides of a cut */
    struct churn *churn;       /* NULL: none */
    bool all_founders;         /* every host has a founder's token, not only the first */
    bool replaces; /* hosts are replaced, and nobody forgets those that are gone before all heals */
    struct ulid *gone;
    uint32_t gone_n;
    uint64_t pauses; /* generation of random pauses: older ones have ended */
    struct fault_counts *counts;
    uint32_t sites_n;
    struct site **sites;
    struct ulid cluster;
    struct sign_pair issuer;
    struct curve_pair ring;
    struct buf *trace; /* every step as text; NULL: none is kept */
    uint64_t hash;     /* of all events and effects so far */
    uint64_t steps;
    struct arena mem; /* of one step */
    struct effects effects;
    /* A reply to the operator: a route with SITE_OPERATOR in it. */
    void *operator; /* a struct sim_load */
    void *replied;
    void (*on_reply)(void *replied, uint32_t host, uint64_t route, struct bytes frame,
                     kith_time now_us);
};

#define SITE_OPERATOR (1ull << 63)

struct site *site_new(struct site_world *w, uint32_t index);
void site_free(struct site *s);

/* Before a warm start: the member row that this host will write at its first start, as a store would hold
 * it. key and value are appended. */
void site_foresee(struct site *s, struct buf *ret_key, struct buf *ret_value);
void site_boot(struct site *s, kith_time now_us); /* the daemon starts */
void site_kill(struct site *s, bool power,
               kith_time now_us); /* the daemon dies, or all of the host */
void site_power(struct site *s, bool on);
/* After its power was cut: it is gone for good, and a new one has its place, address and name, that never ran. */
void site_replace(struct site *s, kith_time now_us);
/* The kind of token that it gets when it next loses its data. */
void site_set_founder(struct site *s, bool founder);
void site_pause(struct site *s, bool on, kith_time now_us, kith_time until_us);
void site_step_clock(struct site *s, kith_time by_us);
void site_repair(struct site *s); /* clock and disk are right again */

bool site_runs(const struct site *s);
bool site_works(const struct site *s); /* it runs and is not paused */
bool site_paused(const struct site *s, kith_time *ret_until_us);
uint32_t site_run(const struct site *s);
kith_time site_wall(const struct site *s, kith_time now_us);
struct disk *site_disk(struct site *s);
struct sim_procs *site_procs(struct site *s);
const struct peer *site_peer(const struct site *s); /* NULL: no daemon */
const struct ulid *site_node(const struct site *s);

/* It was to be woken now. False: it has no need of it any more, and will be when it does. */
bool site_wakes(struct site *s, kith_time now_us);

/* Hands an event to the daemon and executes what comes of it. now and wall are filled in here. */
void site_event(struct site *s, struct event *event, kith_time now_us);
void site_frame(struct site *s, const struct net_arrival *a, struct bytes frame, kith_time now_us);
void site_request(struct site *s, uint64_t route, struct bytes frame,
                  kith_time now_us); /* from the operator */

/* Both hosts have power, and no partition holds back frames between them in either direction. */
bool reach_hosts(const struct site_world *w, uint32_t a, uint32_t b);

#endif
