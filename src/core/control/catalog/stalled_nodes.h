#ifndef KITH_CONTROL_STILLS_H
#define KITH_CONTROL_STILLS_H
/*
 * Hosts whose disk accepts no writes. They are alive and respond, but their decisions are never sent, since those must
 * be on disk first. So other hosts decide in the meantime (placement/place.h). A host reports the stall with its load
 * (core/state/loads.h).
 */
#include "core/state/loads.h"
#include "core/state/members.h"

#define STILLS_MAX 16 /* more are not told from the rest */

struct stills { /* a zeroed one is valid: there are none */
    struct ulid nodes[STILLS_MAX];
    uint32_t n;
};

/* False also where nobody else could decide: all that live are so. */
bool stills_have(const struct stills *s, const struct members *members, const struct ulid *node);

/* By what hosts say now. True: *ret came to them, or went; call it until it is false. */
bool stills_look(struct stills *s, const struct members *members, const struct loads *loads,
                 kith_time now_us, struct ulid *ret);

#endif
