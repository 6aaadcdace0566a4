#ifndef KITH_CONTROL_REALM_WORK_H
#define KITH_CONTROL_REALM_WORK_H
/*
 * A gateway's state for one realm (realms.h), and its replication: changes are sent as they happen, and a side whose
 * digest differs requests the difference.
 */
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/standby/ballot.h"
#include "core/control/federation/standby/copies.h"
#include "lib/base/time.h"

#include <stdbool.h>
#include <stdint.h>

/* ---- agreement ---- */

/*
 * Whether two clusters have the same copy of a realm, judged by the digests that each sends once a second. One copy
 * lags by the latency between them, so during writes they are never equal at the same instant. They agree if the other
 * cluster has a state that this one had less than AGREEMENT_LAG ago.
 */

#define AGREEMENT_LAG    (3 * KITH_SEC) /* a longer lag is reported */
#define AGREEMENT_RECENT 32u

struct agreement {   /* a zeroed one is valid */
    uint64_t digest; /* of what is here now */
    struct {
        uint64_t digest;
        kith_time gone_us; /* when it was another one */
    } recent[AGREEMENT_RECENT];
    unsigned next;
    kith_time broken_us; /* since then; 0: they agree */
};

/* The other one has this. */
bool agreement_has(const struct agreement *a, uint64_t digest, kith_time now_us);
/* Since when they do not, `since_us` at the latest; `agree`: they do. Returns whether people are to be told another
 * thing than `told`; else *ret_at_us is when they may have to be. */
bool agreement_changes(struct agreement *a, bool agree, bool told, kith_time since_us,
                       kith_time now_us, kith_time *ret_at_us);

/* ---- replication ---- */

#define REALM_WORK_DELAY (400 * KITH_MS) /* what differs is mostly on its way */
#define REALM_WORK_AGAIN (1 * KITH_SEC)
/* What belongs to one is looked at so long after it changed; and later where there is much of it. */
#define REALM_WORK_GATHER (100 * KITH_MS)
#define REALM_WORK_EACH   10 /* microseconds a row */

struct bridge_link;
struct context;

struct realm_work {
    struct bytes name; /* owned */
    struct copies copies;
    struct egress_audit_standing held;
    struct agreement agreement;
    bool stale;
    kith_time made_us; /* the copies; 0: never */
    uint64_t said;     /* hash of what the other side was told last, but for the digest */
    kith_time said_us;
    /* Of the other side, by what it said last. */
    bool heard, active, waits, kept;
    uint64_t epoch, digest;
    kith_time heard_us;
    kith_time differs_us; /* since then; 0: it does not */
    kith_time asked_us;
    uint64_t *want; /* owned: rows that were asked for */
    uint32_t want_n;
    kith_time still_us; /* nothing runs any more since then; 0: something does */
    struct ballots ballot;
    kith_time wanted_us; /* when the other side last wanted to be the active one; 0: it does not */
};

void realm_work_deinit(struct realm_work *w);
/* When the copies are to be made anew. */
kith_time realm_work_look_at(const struct realm_work *w);
/* Makes them. `push`: the other side is told of what has changed. */
void realm_work_look(struct realm_work *w, const struct context *c, struct turn *t,
                     const struct realm *of, const struct bridge *with,
                     const struct bridge_link *push);
/* This side takes the other one's data, as they are now. */
bool realm_work_takes(const struct realm_work *w, const struct realm_row *r);
/* Asks for what differs. Returns when to come again. */
kith_time realm_work_follow(struct realm_work *w, struct turn *t, struct realm *of,
                            const struct bridge_link *up);

/* bridge_copy_ask and bridge_copy_told, of the other side. */
void realm_work_asked(struct context *c, struct turn *t, const struct bridge_link *from,
                      struct bytes payload);
void realm_work_told(struct realm_work *w, struct context *c, struct turn *t,
                     const struct realm *of, const struct bridge *with,
                     const struct bridge_copy_told *says);

#endif
