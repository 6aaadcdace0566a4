#ifndef KITH_BUS_RESULT_ID_H
#define KITH_BUS_RESULT_ID_H
/*
 * The id of a job or an asynchronous call, under which its result is stored. Pure.
 *
 * Nothing is stored for work that is pending, which would take one more replicated write for each job. The id itself
 * tells a pending result from an unknown or expired one. It is a ULID whose time is when the work is due, and whose
 * last 32 bits are its origin and a checksum of the rest and of its owner. That checksum is no access control: results
 * are stored by owner, so a forged id finds nothing.
 */
#include "lib/base/ulid.h"

struct job_origin { /* where the work waits */
    uint16_t queue; /* result_id_hash_queue(); 0: unknown */
    bool is_delayed;
};

uint16_t result_id_hash_queue(const char *name); /* 15 bits, and never 0 */

/* `random` supplies 48 bits. Without an origin, the checksum takes its bits too. */
struct ulid result_id_make(struct bytes owner, int64_t due_ms, uint64_t random,
                           struct job_origin origin);
struct job_origin result_id_origin(const struct ulid *id, struct bytes owner);

enum result_absence { RESULT_UNKNOWN, RESULT_PENDING, RESULT_EXPIRED };

struct result_horizon {    /* times since 1970 */
    int64_t kept_since_ms; /* No result that was stored later has been removed. */
    int64_t oldest_job_ms; /* when the oldest job that the owner may wait for was queued; 0: none */
};

/* Explains why no result is stored under the id. */
enum result_absence result_id_explain_absence(const struct ulid *id, struct bytes owner,
                                              struct result_horizon horizon);

#endif
