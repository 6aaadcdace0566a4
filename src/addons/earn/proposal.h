#ifndef KITH_EARN_PROPOSAL_H
#define KITH_EARN_PROPOSAL_H
/*
 * Computes the best allocation of capacity to pools (the services that run each protocol's nodes), and decides whether
 * to apply it. A pool takes part once it has been measured at its current size and has been unchanged for terms.hold_s.
 * It grows by at most a quarter, or one unit if that is more, beyond the largest size at which it was measured. Limits
 * never force a move: a pool that is outside them may stay there.
 */
#include "addons/earn/allocation.h"
#include "addons/earn/desk.h"

#define MOVES_PER_HOUR_MAX 4

enum verdict {
    VERDICT_REFUSED,   /* there is nothing to do, or a check forbids it */
    VERDICT_OFFERED,   /* A user may apply it. */
    VERDICT_AUTOMATIC, /* It is applied automatically. */
};

struct proposal {
    struct pool pools[PROTOCOLS];
    const char *why_excluded[PROTOCOLS]; /* Why a pool is excluded, or NULL. */
    int64_t capacity, used;
    worth hourly; /* The pools' current earnings, as far as known. */
    struct allocation best, greedy;
    int64_t confidence_ppm;
    enum verdict verdict;
    char why[REMARK_SIZE]; /* The reason for the verdict. */
};

void proposal_make(struct proposal *ret, const struct desk *d, const struct earn_snapshot *s,
                   const money rates[PROTOCOLS]);

/* Whether a user may set these units, regardless of earnings. Otherwise `why` has the reason. */
bool proposal_allows(const struct proposal *p, const struct earn_snapshot *s,
                     const int64_t units[PROTOCOLS], char why[REMARK_SIZE]);

/* Starts a reallocation to `units`, which must differ from the current ones. NULL selects the best allocation, whose
 * outcome is evaluated later. */
struct reallocation *proposal_begin(const struct proposal *p, struct desk *d,
                                    const struct earn_snapshot *s, const int64_t *units);

#endif
