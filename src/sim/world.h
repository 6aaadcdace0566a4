#ifndef KITH_SIM_WORLD_H
#define KITH_SIM_WORLD_H
/*
 * One run of the simulator. Hosts start, an operator applies and changes services, and faults occur. Then all faults
 * heal, and the cluster must converge: the same tables on all hosts, every service at its count, and no unwanted
 * process.
 *
 * A warm world (scenario.h) begins as after a long uptime: all hosts know each other, none was ever declared dead, all
 * daemons start at the same instant, and there is nothing to gossip. It runs without keys (--insecure), so there are no
 * admissions.
 *
 * The same options give the same run, bit for bit, in any process on any machine.
 */
#include "formats/spec/scenario.h"
#include "sim/faults.h"
#include "sim/plan.h"
#include "sim/race.h"
#include "sim/sim_load.h"

/* A parsed service file of a scenario. */
struct world_apply {
    kith_time at_us;
    const struct service_spec *specs;
    uint32_t specs_n;
};

/* The membership implementation that the hosts run. */
enum world_rival {
    WORLD_KITH,
    WORLD_SWIM,      /* the baseline in sim/baseline/swim.h */
    WORLD_LIFEGUARD, /* the same with Lifeguard */
};

struct world_options {
    enum world_rival rival;
    bool datagrams; /* packet loss drops the baseline's frames instead of delaying them */
    uint32_t peers; /* 1 .. WORLD_PEERS_MAX */
    uint64_t seed;
    kith_time until_us;    /* when faults end and healing begins */
    bool no_faults;        /* no random faults */
    bool race;             /* clients race for a key and a lock, see race.h */
    bool jobs;             /* the operator applies jobs once (sim_jobs.h) */
    bool leases;           /* the operator's services get `partition` modes (sim_leases.h) */
    bool moves;            /* with PLAN_CHURN: see churn.h */
    bool replaces;         /* with PLAN_PARTITIONS, some hosts are permanently replaced */
    uint32_t counters;     /* if not 0, this many clients only increment a key (race.h) */
    enum plan_kind faults; /* random faults; with PLAN_PARTITIONS the operator applies only once */
    const struct scenario *scenario;   /* replaces the random faults; may be NULL */
    const struct world_apply *applies; /* replace the operator's own services and changes */
    size_t applies_n;
    const struct net_map *map; /* latencies between hosts; NULL to generate them */
    size_t (*heap)(void);      /* returns the allocated bytes; may be NULL */
    struct buf *trace;         /* receives every step as text; may be NULL */
};

#define WORLD_PEERS_MAX 10000
/* How long after healing everything must have converged. */
#define WORLD_CONVERGE_LIMIT (120 * KITH_SEC)

struct world_result {
    bool converged;
    bool converge_skipped;  /* the scenario has `converge: off` */
    char *why;              /* the reason if not converged; owned */
    kith_time converged_us; /* time from healing to convergence */
    kith_time virtual_us;
    uint64_t steps, hash;
    size_t heap_bytes; /* allocated when faults ended, or 0 if not measured; not deterministic */
    uint64_t requests, refused, acknowledged;
    uint64_t runs;           /* job runs */
    struct race_counts race; /* zero if no clients raced */
    char *violations[CHECK_VIOLATIONS_MAX];
    size_t violations_n;
    struct fault_counts faults;
    struct measure_result measured; /* covers the time until faults end */
};

void world_run(const struct world_options *options, struct world_result *ret);
void world_result_deinit(struct world_result *r);

#endif
