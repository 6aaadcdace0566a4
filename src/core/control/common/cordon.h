#ifndef KITH_CONTROL_CORDON_H
#define KITH_CONTROL_CORDON_H
/* The hosts that placement avoids, as this host has read them from their rows (core/state/cordon_rows.h). */
#include "core/state/state.h"
#include "core/wire/gen/service.h"
#include "lib/base/time.h"
#include "lib/base/ulid.h"

/* ---- drained hosts ---- */

/* After `kith host drain`, a host gets only the services that run on every host, or that have their data there. */

struct drains { /* A zeroed struct is valid and empty. */
    struct ulid *items;
    uint32_t count;
};

void drains_deinit(struct drains *d);
/* Returns true if the set changed. */
bool drains_set(struct drains *d, const struct ulid *node, bool on);
bool drains_has(const struct drains *d, const struct ulid *node);
/* Returns the command that has drained the host, and its time. Both are zero if the host is not drained. */
struct relocation_row drains_read_row(const struct state *state, const struct ulid *node);

/* ---- quarantined hosts ---- */

/* Hosts with too many failures (healing/healing.h). They get new work only if no other host can take it. */

#define QUARANTINE_LIFT_TTL KITH_HOUR /* How long a user's lifting of a quarantine is remembered. */

struct quarantine {
    struct ulid node;
    int64_t until_ms;
    bool lifted; /* A user lifted the quarantine at until_ms. */
};

struct quarantines { /* A zeroed struct is valid and empty. */
    struct quarantine *items;
    uint32_t count;
};

void quarantines_deinit(struct quarantines *q);
/* Handles a row that changed or was loaded at startup. Ignores keys that are not quarantine rows. */
void quarantines_on_row(struct quarantines *q, const struct state *state, struct bytes key);
/* Returns when a user lifted the host's quarantine, or 0. */
int64_t quarantines_lifted_ms(const struct quarantines *q, const struct ulid *node);
bool quarantines_has(const struct quarantines *q, const struct ulid *node, int64_t now_ms);

#endif
