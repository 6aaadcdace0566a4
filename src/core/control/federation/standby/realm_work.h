#ifndef KITH_CONTROL_REALM_WORK_H
#define KITH_CONTROL_REALM_WORK_H
/*
 * A gateway's state for one realm (realms.h): a group of services and keys that is replicated to a standby cluster.
 * Changes are sent as they happen, and a side whose digest differs requests the difference.
 */
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/standby/ballot.h"
#include "core/control/federation/standby/copies.h"
#include "lib/base/time.h"

#include <stdbool.h>
#include <stdint.h>

/* ---- replication lag ---- */

/*
 * Tracks whether the two clusters' copies of a realm agree, from the digests that each sends once a second. Under
 * continuous writes the copies are never equal at the same instant. So they agree if the remote digest was the local
 * digest less than REALM_SYNC_MAX_LAG ago.
 */

#define AGREEMENT_LAG    (3 * KITH_SEC) /* a longer lag is reported */
#define AGREEMENT_RECENT 32u

struct agreement {   /* valid when zeroed */
    uint64_t digest; /* of the current local copy */
    struct {
        uint64_t digest;
        kith_time replaced_us; /* when this digest was superseded */
    } recent[AGREEMENT_RECENT];
    unsigned next;
    kith_time diverged_us; /* since when the copies differ; 0: they agree */
};

/* Whether `digest` is the local digest, or was less than AGREEMENT_LAG ago. */
bool agreement_has(const struct agreement *a, uint64_t digest, kith_time now_us);
/* Records whether the copies agree; a new divergence is dated `since_us`. Returns whether the status shown to users,
 * `reported`, must change. If not, *ret_at_us is when to check again. */
bool agreement_update(struct agreement *a, bool agree, bool reported, kith_time since_us,
                      kith_time now_us, kith_time *ret_at_us);

/* ---- replication ---- */

/* Delay before a difference is requested: the missing rows are usually in flight. */
#define REALM_WORK_DELAY (400 * KITH_MS)
#define REALM_WORK_RETRY (1 * KITH_SEC)
/* Minimum time between two scans of a realm's rows. It grows with the number of rows. */
#define REALM_WORK_SCAN_GAP    (100 * KITH_MS)
#define REALM_WORK_GAP_PER_ROW 10 /* microseconds */

struct bridge_link;
struct context;

struct realm_work {
    struct bytes name; /* owned */
    struct copies copies;
    struct egress_audit_state withheld_audit;
    struct agreement agreement;
    bool stale;
    kith_time scanned_us; /* the last scan; 0: never */
    uint64_t sent_hash;   /* hash of the last bridge_realm message sent */
    kith_time sent_us;
    /* The remote cluster's last reported state. `remote_fetching`: that cluster is taking over, and still lacks
     * rows. */
    bool received, active, fetching, withheld;
    uint64_t epoch, digest;
    kith_time received_us;
    kith_time differs_since_us; /* since when the digests differ; 0: they are equal */
    kith_time pulled_us;
    uint64_t *want; /* owned: ids of the rows to fetch */
    uint32_t want_n;
    kith_time stopped_us; /* in a handover, since when no instance runs; otherwise 0 */
    struct ballots ballot;
    kith_time
        takeover_asked_us; /* when the other cluster last requested a takeover; 0: no request */
};

void realm_work_deinit(struct realm_work *w);
/* The earliest time for the next realm_work_scan(). */
kith_time realm_work_scan_at(const struct realm_work *w);
/* Rebuilds rs->snapshot. Sends the changes over the link `push` unless it is NULL. */
void realm_work_scan(struct realm_work *w, const struct context *c, struct turn *t,
                     const struct realm *realm, const struct bridge *bridge,
                     const struct bridge_link *push);
/* Whether this cluster currently copies rows from the remote cluster: as the standby, or to complete a takeover. */
bool realm_work_is_follower(const struct realm_work *w, const struct realm_row *r);
/* Requests the rows that differ, and completes a pending takeover once none do. Returns when to call again. */
kith_time realm_work_catch_up(struct realm_work *w, struct turn *t, struct realm *realm,
                              const struct bridge_link *up);

/* Handle the remote cluster's request for rows, and the rows that it sends. */
void realm_work_on_request(struct context *c, struct turn *t, const struct bridge_link *from,
                           struct bytes payload);
void realm_work_on_rows(struct realm_work *w, struct context *c, struct turn *t,
                        const struct realm *realm, const struct bridge *bridge,
                        const struct bridge_copy_told *msg);

#endif
