#ifndef KITH_TEST_MODEL_WORLD_H
#define KITH_TEST_MODEL_WORLD_H
/*
 * Two clusters, eu and us, in virtual time. Each has a bus (model_bus.h), a daemon that plans lanes and forwards
 * batches as src/core/control/federation does, and the real replicator. All faults come from one seeded generator.
 */
#include "addons/bus/replicator/replicator.h"
#include "lib/base/buf.h"
#include "lib/base/rng.h"
#include "model_bus.h"

#define WORLD_TICK_US (50 * KITH_MS)

/* Probabilities, in thousandths. */
struct faults {
    unsigned parcel_lost, parcel_duplicated;
    unsigned parcel_delayed;  /* by up to 20 s, so that others overtake it */
    unsigned request_failed;  /* a request to the bus, or its response, is lost */
    unsigned publish_refused; /* one message of a batch, as by a server that is out of memory */
    unsigned publish_delayed; /* of the messages without a response: stored up to 10 s later */
    unsigned crash_in_request, crash_in_tick;
};

enum role { ROLE_NONE, ROLE_ACTIVE, ROLE_STANDBY };

struct site {
    struct world *world;
    struct site *other;
    const char *name; /* also of the other cluster's bridge to it */
    struct ulid id;
    struct model_bus bus;

    const char *exported; /* a stream or queue; NULL: none */
    enum role role;       /* in the realm "shop", which has the queue "jobs" */
    bool realm_is_empty;  /* the queue was taken out of the realm */
    bool daemon_is_silent;

    struct replicator *replicator;
    kith_time deadline_us;
    bool plan_requested, crashed;
    uint64_t timeouts;
    uint64_t acknowledged; /* the highest position in its receipts for a stream */
    unsigned idle_reports;
    struct buf log;
};

struct in_flight;

struct world {
    struct rng rng;
    kith_time now_us;
    struct site eu, us;
    struct faults faults;
    bool partitioned, bridge_removed;
    struct in_flight *in_flight;
    uint64_t trace; /* a hash of all parcels and their times */
    uint64_t crashes;
};

void world_init(struct world *w, uint64_t seed);
void world_deinit(struct world *w);

bool world_chance(struct world *w, unsigned thousandths);
/* Delivers what is due, and runs both replicators. It takes WORLD_TICK_US, plus the time that they wait. */
void world_tick(struct world *w);
void world_run(struct world *w, kith_time duration_us);

#endif
