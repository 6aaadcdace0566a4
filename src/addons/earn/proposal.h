#ifndef KITH_EARN_PROPOSAL_H
#define KITH_EARN_PROPOSAL_H
/*
 * Computes the best allocation, and decides whether to apply it. A pool takes part once it has been measured at its
 * current size and has been unchanged for the time of `hold`. It grows by at most a quarter beyond the largest size at
 * which it was measured. Limits never force a move: a pool that is outside them may stay there.
 */
#include "addons/earn/allocation.h"
#include "addons/earn/desk.h"

#define MOVES_AN_HOUR 4

enum verdict {
    VERDICT_REFUSED, /* there is nothing to do, or a check forbids it */
    VERDICT_OFFERED, /* a person may have it done */
    VERDICT_TAKEN,   /* it is done by itself */
};

struct proposal {
    struct pool pools[PROTOCOLS];
    const char *fixed[PROTOCOLS]; /* why a pool takes no part; NULL: it does */
    int64_t capacity, used;
    worth hourly; /* what the pools earn now, as far as that is known */
    struct allocation best, greedy;
    int64_t confidence_ppm;
    enum verdict verdict;
    char why[REMARK_SIZE]; /* that verdict */
};

void proposal_make(struct proposal *ret, const struct desk *d, const struct scene *s,
                   const money rates[PROTOCOLS]);

/* Whether a person may have these units, whatever they earn. False: *why says what stands against it. */
bool proposal_allows(const struct proposal *p, const struct scene *s,
                     const int64_t units[PROTOCOLS], char why[REMARK_SIZE]);

/* Enters the steps to these units, of which some differ from what is. NULL: to the best ones, which will be judged. */
struct reallocation *proposal_begin(const struct proposal *p, struct desk *d, const struct scene *s,
                                    const int64_t *units);

#endif
