#ifndef KITH_CONTROL_AUDIT_REFUSALS_H
#define KITH_CONTROL_AUDIT_REFUSALS_H
/*
 * Rate-limits the refused requests in the audit log. Anyone can cause a refusal, so without a limit anyone could rotate
 * all other lines out of the log. Refusals that get no line are counted, and one summary line a minute reports the
 * count.
 *
 * All unknown tokens together get one line a minute; while they keep arriving, they appear only in the summary. An
 * expired or revoked token gets at most one line a minute. Other refusals share a token bucket, with half of its burst
 * reserved for known callers.
 */
#include "lib/base/bytes.h"
#include "lib/base/token_bucket.h"

#define AUDIT_REFUSALS_INTERVAL   KITH_MIN
#define AUDIT_REFUSALS_PER_SECOND 10u
#define AUDIT_REFUSALS_BURST      1000u
#define AUDIT_REFUSALS_TOKENS     16u /* expired or revoked tokens that get a line per minute */

struct audit_refusals { /* zero-initialize before use */
    struct token_bucket bucket;
    kith_time next_unknown_us; /* unknown tokens get no line before this time */
    struct {
        uint64_t hash; /* of the token's accessor */
        kith_time until_us;
    } invalid_tokens[AUDIT_REFUSALS_TOKENS];
    uint64_t omitted_count;
    bool omitted_unknown; /* some omitted refusals had an unknown token */
    kith_time report_us;  /* when to log the omitted count */
};

/* Return whether a refusal gets its own line. If not, it is counted as omitted. `accessor` is empty for an unknown
 * token. */
bool audit_refusals_admit(struct audit_refusals *r, kith_time now_us, bool known);
bool audit_refusals_admit_token(struct audit_refusals *r, kith_time now_us, struct bytes accessor);
/* Counts refusals that the caller has already omitted. */
void audit_refusals_omit(struct audit_refusals *r, kith_time now_us, uint64_t count);

kith_time audit_refusals_deadline(const struct audit_refusals *r);
uint64_t audit_refusals_take_omitted(struct audit_refusals *r, kith_time now_us);

#endif
