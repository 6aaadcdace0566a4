#ifndef KITH_CONTROL_CONTEXT_H
#define KITH_CONTROL_CONTEXT_H
/*
 * The context that every part of control decides from, and its only way to write: the catalog, this host, and whether
 * it should keep running. A part's functions take the part's own state, this context, and the turn.
 */
#include "core/auth/bearer.h"
#include "core/auth/rolebook.h"
#include "core/control/catalog/catalog.h"
#include "core/control/common/confirm.h"
#include "core/control/common/cordon.h"
#include "core/control/common/counters.h"
#include "core/control/common/data_lock.h"
#include "core/control/common/hostaddr.h"
#include "core/control/common/pool_access.h"
#include "core/control/common/zones.h"
#include "core/control/services/mesh_addresses.h"
#include "core/pki/keys.h"

struct audit;
struct network;

/* Instances that ended by themselves since healing last looked: they may be up again by then. */
#define ENDS_MAX 64u
struct ends {
    bool on; /* healing is */
    struct ulid node[ENDS_MAX], instance[ENDS_MAX];
    uint32_t count;
};

struct context {
    struct catalog catalog;
    struct audit *audit;         /* who did what at this host (audit/audit.h) */
    struct mesh_addresses *mesh; /* at which services are reached here */
    struct network *network;     /* this host's part in the private networks (network/network.h) */
    struct key32 bus;            /* bus_keys_derive(), of this ring's secret; zero: not known yet */
    bool mesh_asked; /* the use of the mesh, and its authorities, are to be looked at now */
    struct rolebook rolebook;  /* who may do what */
    struct bearer_place place; /* what tokens say of this cluster */
    struct key32 place_ring;   /* the ring's secret that this was worked out of */
    struct key32 token_key;    /* this host's: its instances' tokens follow from it */
    struct ulid self;
    struct curve_pair own_key; /* what secrets are sealed to for this host */
    struct hostaddr host;
    struct bytes cluster_name; /* what this cluster calls itself, owned */
    struct resources capacity;
    struct resources claims; /* what is given away of it, at most: tally_most() */
    kith_time started_us;
    int64_t started_ms; /* wall clock */
    bool awake;         /* since the start there was an event that found time passed */
    bool caught_up;     /* see control_caught_up() */
    bool leaving;
    kith_time leaving_us; /* since then */
    bool halting;         /* the cluster is to stop: the halt row is younger than this start */
    bool dirty;           /* something changed since the last settling */
    bool dirty_elsewhere; /* the same, also where that is nothing to this host, see context_row() */
    bool
        keys_dirty; /* a decision about keys goes on, and nothing else has to be looked at for that */
    bool rests; /* what runs on this host goes by nothing but its own slots and services (host.h) */
    kith_time deadline_us;                  /* of all parts but these decisions */
    kith_time keys_us;                      /* of these */
    kith_time wall_ahead_us, boot_ahead_us; /* of the clock that this goes by */
    uint64_t transfers;   /* the last number given to an effect that EVENT_DATA_MOVED answers */
    struct drains drains; /* hosts that nothing is placed on */
    struct data_lock data_lock;
    struct pool_access pool;
    struct ends ends;
    struct rests resting;     /* or only what no other one takes */
    struct zones zones;       /* of jobs */
    struct confirms confirms; /* commands that wait for other peers */
    struct control_counts counts;
};

void context_deinit(struct context *c);

/* The cluster or its ring may have become known, or another one. */
void context_place(struct context *c, const struct turn *t);

/* Writes a row, and the catalog knows it at once. A value that is held already is not written again.
 * As state_put(). */
int context_put(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                struct bytes value, uint64_t major);
/* As state_replace(). */
int context_replace(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                    struct bytes value);
/* As state_delete(). */
int context_delete(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                   uint64_t major);
/* Takes in a row as the state holds it now, whoever wrote it. Of a service with thousands of instances most rows are
 * about other hosts: while what runs here rests, these are no reason to look at it. */
void context_row(struct context *c, struct turn *t, const struct row *row);
/* The wall clock was set, or the host was suspended, since this last said so: what goes by these clocks is due at
 * another time than was thought. */
bool context_clocks_moved(struct context *c, const struct turn *t);

#endif
