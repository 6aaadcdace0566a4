#ifndef KITH_CONTROL_CORDON_H
#define KITH_CONTROL_CORDON_H
/* The hosts that placement avoids, as this host has read them from their rows (core/state/cordon_rows.h). */
#include "core/state/state.h"
#include "lib/base/time.h"
#include "lib/base/ulid.h"

#include <stdbool.h>

/* ---- drained hosts ---- */

/* After `kith drain`, a host gets only the services that run on every host, or that have their data there. */

struct drains { /* a zeroed one is valid and empty */
    struct ulid *items;
    uint32_t count;
};

void drains_deinit(struct drains *d);
/* True: that is news. */
bool drains_set(struct drains *d, const struct ulid *node, bool on);
bool drains_has(const struct drains *d, const struct ulid *node);

/* ---- quarantined hosts ---- */

/* Hosts with too many failures (healing/healing.h). They get new work only if no other host can take it. */

#define RESTS_REMEMBERED KITH_HOUR /* that a person ended it */

struct rest {
    struct ulid node;
    int64_t until_ms;
    bool ended; /* by a person, then */
};

struct rests { /* a zeroed one is valid and empty */
    struct rest *items;
    uint32_t count;
};

void rests_deinit(struct rests *r);
/* This row changed, or is there at start; others are ignored. */
void rests_row(struct rests *r, const struct state *state, struct bytes key);
/* When a person had it used again, though it was to rest; 0: nobody did. */
int64_t rests_ended(const struct rests *r, const struct ulid *node);
bool rests_has(const struct rests *r, const struct ulid *node, int64_t now_ms);

#endif
