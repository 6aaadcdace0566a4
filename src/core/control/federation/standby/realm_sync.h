#ifndef KITH_CONTROL_REALM_SYNC_H
#define KITH_CONTROL_REALM_SYNC_H
/*
 * A gateway's state for one realm (realms.h): a group of services and keys that is replicated to a standby cluster.
 * Changes are sent as they happen, and a side whose digest differs requests the difference.
 */
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/standby/realm_snapshot.h"
#include "core/control/federation/standby/realm_vote.h"
#include "lib/base/time.h"

#include <stdint.h>

/* ---- replication lag ---- */

/*
 * Tracks whether the two clusters' copies of a realm agree, from the digests that each sends once a second. Under
 * continuous writes the copies are never equal at the same instant. So they agree if the remote digest was the local
 * digest less than REALM_SYNC_MAX_LAG ago.
 */

#define REALM_SYNC_MAX_LAG  (3 * KITH_SEC) /* a longer lag is reported */
#define LAG_TRACKER_HISTORY 32u

struct lag_tracker { /* valid when zeroed */
    uint64_t digest; /* of the current local copy */
    struct {
        uint64_t digest;
        kith_time replaced_us; /* when this digest was superseded */
    } recent[LAG_TRACKER_HISTORY];
    unsigned next;
    kith_time diverged_us; /* since when the copies differ; 0: they agree */
};

/* Whether `digest` is the local digest, or was less than REALM_SYNC_MAX_LAG ago. */
bool lag_tracker_has_digest(const struct lag_tracker *lag, uint64_t digest, kith_time now_us);
/* Records whether the copies agree; a new divergence is dated `since_us`. Returns whether the status shown to users,
 * `reported`, must change. If not, *ret_at_us is when to check again. */
bool lag_tracker_update(struct lag_tracker *lag, bool agree, bool reported, kith_time since_us,
                        kith_time now_us, kith_time *ret_at_us);

/* ---- replication ---- */

/* Delay before a difference is requested: the missing rows are usually in flight. */
#define REALM_SYNC_PULL_DELAY (400 * KITH_MS)
#define REALM_SYNC_RETRY      (1 * KITH_SEC)
/* Minimum time between two scans of a realm's rows. It grows with the number of rows. */
#define REALM_SYNC_SCAN_GAP    (100 * KITH_MS)
#define REALM_SYNC_GAP_PER_ROW 10 /* microseconds */

struct bridge_link;
struct context;

struct realm_sync {
    struct bytes name; /* owned */
    struct realm_snapshot snapshot;
    struct egress_audit_state withheld_audit;
    struct lag_tracker lag;
    bool needs_scan;
    kith_time scanned_us; /* the last scan; 0: never */
    uint64_t sent_hash;   /* hash of the last bridge_realm message sent */
    kith_time sent_us;
    /* The remote cluster's last reported state. `remote_fetching`: that cluster is taking over, and still lacks
     * rows. */
    bool has_remote_state, remote_active, remote_fetching, remote_withheld;
    uint64_t remote_epoch, remote_digest;
    kith_time received_us;
    kith_time differs_since_us; /* since when the digests differ; 0: they are equal */
    kith_time pulled_us;
    uint64_t *missing_ids; /* owned: ids of the rows to fetch */
    uint32_t missing_n;
    kith_time stopped_us; /* in a handover, since when no instance runs; otherwise 0 */
    struct realm_votes votes;
    /* when the other cluster last requested a takeover; 0: no request */
    kith_time takeover_request_us;
};

void realm_sync_deinit(struct realm_sync *rs);
/* The earliest time for the next realm_sync_scan(). */
kith_time realm_sync_scan_at(const struct realm_sync *rs);
/* Rebuilds rs->snapshot. Sends the changes over the link `push` unless it is NULL. */
void realm_sync_scan(struct realm_sync *rs, const struct context *c, struct turn *t,
                     const struct realm *realm, const struct bridge *bridge,
                     const struct bridge_link *push);
/* Whether this cluster currently copies rows from the remote cluster: as the standby, or to complete a takeover. */
bool realm_sync_is_follower(const struct realm_sync *rs, const struct realm_row *r);
/* Requests the rows that differ, and completes a pending takeover once none do. Returns when to call again. */
kith_time realm_sync_catch_up(struct realm_sync *rs, struct turn *t, struct realm *realm,
                              const struct bridge_link *up);

/* Handle the remote cluster's request for rows, and the rows that it sends. */
void realm_sync_on_request(struct context *c, struct turn *t, const struct bridge_link *from,
                           struct bytes payload);
void realm_sync_on_rows(struct realm_sync *rs, struct context *c, struct turn *t,
                        const struct realm *realm, const struct bridge *bridge,
                        const struct bridge_copy_response *msg);

#endif
