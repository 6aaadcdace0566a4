#ifndef KITH_CONTROL_PROBING_H
#define KITH_CONTROL_PROBING_H
/*
 * Handles `kith probe @eu`: which gateways can reach which gateways of the other side. This side connects to each of
 * them, and has the other side do the same. If no member is connected to the other side, the result covers only this
 * side.
 */
#include "core/control/federation/asking.h"

#define PROBING_MAX  16u              /* at a time */
#define PROBING_WAIT (1000 * KITH_MS) /* for a connection */
#define PROBING_TIME (3 * KITH_SEC)   /* for all of it */

struct probing_task;

struct probing { /* a zeroed one is valid and empty */
    struct probing_task *tasks;
    uint32_t count;
    uint64_t last;
};

void probing_deinit(struct probing *p);

/* Message probe_bridge. */
void probing_ask(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                 const struct incoming *in, bool forwarded);
/* bridge_probe and bridge_probe_told, of the other side. */
void probing_asked(struct bridges *b, struct context *c, struct turn *t,
                   const struct bridge_link *from, struct bytes payload);
void probing_told(struct bridges *b, struct turn *t, const struct bridge_link *from,
                  struct bytes payload);
/* Answer to a check; false: of another part. */
bool probing_checked(struct probing *p, const struct event_checked *e);
/* Answers who has waited long enough. Returns when to come again. */
kith_time probing_settle(struct bridges *b, struct turn *t);

#endif
