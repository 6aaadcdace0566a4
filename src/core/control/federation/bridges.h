#ifndef KITH_CONTROL_BRIDGES_H
#define KITH_CONTROL_BRIDGES_H
/*
 * Bridges connect this cluster to others, without a primary. Each side chooses which of its services the other may
 * discover (exports.h), and stores what it receives in its own rows (imports.h), which lookups show as SERVICE@CLUSTER.
 *
 * The gateways (gateways.h) of the joining side connect to two gateways of the other side, and the connections work in
 * both directions. The other side connects only after BRIDGES_ALONE without a connection. Each side sends a digest of
 * its exports every second, and immediately after a change. A gateway whose state differs requests the difference: the
 * first carrier immediately, the others a moment later if it still differs. So no election is needed, duplicate work is
 * harmless, and any loss is repaired within seconds.
 *
 * Trust: a token (bridge_token) is valid for one join, by the key in it. From then on each side knows the other's
 * issuer key and the key of its gateways, which derives from the ring's secret: no ring key leaves its cluster. Only
 * this module reads frames from another cluster.
 *
 * A cluster without bridges has no socket and no timers for them.
 */
#include "core/control/federation/bridge_work.h"
#include "core/control/federation/probing.h"
#include "core/control/federation/relays.h"
#include "core/control/federation/remote_kv.h"
#include "core/control/federation/replication.h"
#include "core/control/federation/standby/realms.h"

#define BRIDGES_BEAT   (1 * KITH_SEC)
#define BRIDGES_SILENT (3 * KITH_SEC) /* and three round trips: the other end is gone */
#define BRIDGES_AGAIN  (1 * KITH_SEC) /* a hello, or a question, that was not answered */
#define BRIDGES_JOIN   (250 * KITH_MS) /* instead, of a hello with a token: it is decided meanwhile */
#define BRIDGES_GATHER (200 * KITH_MS) /* a change behind another one is told so much later */
#define BRIDGES_LOOK   (10 * KITH_SEC) /* what is exported is looked at again though no row changed */
#define BRIDGES_ALONE  (5 * KITH_SEC)
/* After its end others can still connect, to hear of it. */
#define BRIDGES_REMEMBERED (24 * KITH_HOUR)
#define BRIDGES_LATER      (300 * KITH_MS) /* another carrier may ask first */
#define BRIDGES_HELLOS     20u /* read a second: each costs three checks of signatures */

struct bridges {                  /* a zeroed one is valid and empty */
    struct key32 identity, curve; /* public keys of this peer; curve is zero until it is needed */
    struct curve_pair gate;       /* of this cluster's gateways, made of this ring's secret: */
    struct key32 ring;
    uint64_t place; /* hash of the place that was said */
    bool open;      /* others may connect */
    bool fresh;     /* rows or members changed */
    bool stale;     /* what is exported may be something else */
    kith_time at_us;
    struct bridge_work *works;
    uint32_t works_n;
    struct bridge_links *links; /* NULL: no bridge was ever carried */
    struct relays relays;
    struct probing probing;
    struct realms realms;
    struct key_store *store; /* borrowed: who decides about votes */
    struct crossing_arrived arrived;
    struct reading reading;
    struct replication parcels;
    kith_time hellos_us;
    uint32_t hellos;
};

void bridges_deinit(struct bridges *b);
void bridges_start(struct bridges *b, const struct event_start *start);

/* Any row changed. True: bridges_settle() has something to do. */
bool bridges_row(struct bridges *b, const struct row *row, kith_time now_us);
/* A connection of this peer went down: another gateway is tried at once. */
void bridges_link(struct bridges *b, const struct event_link *link);
/* Answer to a check; false: of another part. */
bool bridges_checked(struct bridges *b, const struct event_checked *e);
/* Returns when to come again. */
kith_time bridges_settle(struct bridges *b, struct endpoint_set *ep, struct key_store *store,
                         struct context *c, struct turn *t);

/* What this peer keeps of the bridge called so. */
struct bridge_work *bridges_work(struct bridges *b, struct bytes name);
/* What the other side was told last, as far as this peer knows. */
const struct exports *bridges_exports(struct bridges *b, struct bytes name);

/* The keys of this cluster's gateways; false: there are none, since it is without keys, or this peer not in it yet. */
bool bridges_gate(struct bridges *b, const struct turn *t, struct curve_pair *ret);

#endif
