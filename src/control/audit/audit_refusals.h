#ifndef KITH_CONTROL_AUDIT_REFUSALS_H
#define KITH_CONTROL_AUDIT_REFUSALS_H
/*
 * Which refusals get a line of the audit log. Anybody can cause them, so without a bound anybody could have the log
 * rotated until nothing else is left in it. Those that get none are counted, and one line a minute says how many.
 *
 * Tokens that nobody knows get one line a minute, which is that count while they keep coming; so does each token that
 * has ended. Other refusals have a rate, half of whose burst is kept for callers who are known.
 */
#include "base/bytes.h"
#include "base/token_bucket.h"

#define AUDIT_REFUSALS_QUIET      KITH_MIN
#define AUDIT_REFUSALS_PER_SECOND 10u
#define AUDIT_REFUSALS_BURST      1000u
#define AUDIT_REFUSALS_TOKENS     16u /* that have ended, and get a line in one minute */

struct audit_refusals { /* a zeroed one is valid */
    struct token_bucket pace;
    kith_time unknown_us; /* until when tokens that nobody knows get no line */
    struct {
        uint64_t hash; /* of its accessor */
        kith_time until_us;
    } ended[AUDIT_REFUSALS_TOKENS];
    uint64_t omitted;
    bool unknown;      /* some of these had such a token */
    kith_time tell_us; /* when they are told of */
};

/* Whether this one gets a line; if not it is counted. */
bool audit_refusals_admit(struct audit_refusals *r, kith_time now_us, bool known);
bool audit_refusals_admit_token(struct audit_refusals *r, kith_time now_us, struct bytes accessor);
/* So many have got none elsewhere. */
void audit_refusals_omit(struct audit_refusals *r, kith_time now_us, uint64_t count);

kith_time audit_refusals_deadline(const struct audit_refusals *r);
uint64_t audit_refusals_take_omitted(struct audit_refusals *r, kith_time now_us);

#endif
