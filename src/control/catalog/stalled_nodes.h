#ifndef KITH_CONTROL_STILLS_H
#define KITH_CONTROL_STILLS_H
/*
 * Hosts whose disk takes no writes: they live and answer, and nothing that they decide gets out, since it has to be on
 * their disk first. So others decide meanwhile (placement/place.h). They say it with their load (state/loads.h).
 */
#include "state/loads.h"
#include "state/members.h"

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
