#ifndef KITH_EARN_NOTICES_H
#define KITH_EARN_NOTICES_H
/*
 * Alerts about earning. Each is raised once, and not again until it has cleared. NOTICES_MAX are kept; cleared alerts
 * are evicted first, the oldest first.
 */
#include "addons/earn/proposal.h"

#define NOTICES_MAX 1000

struct notice {
    char kind[24]; /* low, disconnected, disqualification, opportunity, rollback */
    char about[NAME_SIZE];
    char text[REMARK_SIZE];
    int64_t raised_s, cleared_s;
    bool active, reworded, toggled; /* From the last update. `toggled` means raised or cleared. */
};

struct notices {
    struct notice all[NOTICES_MAX]; /* the oldest first */
    size_t all_n;
};

extern const struct stored_field notices_fields[];

/* Raises and clears alerts. Returns true if any changed. */
bool notices_update(struct notices *n, const struct desk *d, const struct earn_snapshot *s,
                    const struct proposal *p, const money rates[PROTOCOLS]);

/* Returns why an account delivers no readings; NULL if it does, or if its node should not be running. */
const char *account_problem(const struct earn_snapshot *s, size_t account);

#endif
