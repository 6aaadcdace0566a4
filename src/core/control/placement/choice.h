#ifndef KITH_CONTROL_CHOICE_H
#define KITH_CONTROL_CHOICE_H
/*
 * Chooses the host for a slot from the hosts in a tally: the best one (rank.h) that no rule excludes. The same rules
 * make placement decisions (place.h), explain why a host does not have a slot, and predict the effect of losing hosts
 * (what_if.h).
 */
#include "core/control/placement/rank.h"
#include "core/control/placement/vacancy.h"

struct context;

enum choice {
    CHOICE_FITS,
    CHOICE_OTHERS_SLOT, /* there is one slot for each host, and this is another one's */
    CHOICE_LEAVING,     /* this host, which counts itself as alive until it exits */
    CHOICE_DRAINED,
    CHOICE_DATA,       /* the slot is bound to the host that has its data */
    CHOICE_TAGS,       /* it lacks some that the service requires */
    CHOICE_NEIGHBOURS, /* see its `objection` */
    CHOICE_ROOM,       /* it has too little left */
    CHOICE_PORT,       /* another of the service is there, and no host takes two */
    CHOICE_HAS_ONE,
    CHOICE_STILL,   /* its disk takes no writes, and a start is on disk first */
    CHOICE_AVOIDED, /* it refused the slot, or failed with it, a while ago */
};

/* No host takes two of it: its file says so, or names a port of the host, which only one can have. */
bool choice_is_alone(const struct service_spec *spec);
/* `holder`: the only host that its data are on; NULL: any may have it. */
enum choice choice_of(struct place *place, const struct context *c, const struct turn *t,
                      const struct vacancy *v, const struct tally_host *h,
                      const struct ulid *holder);
/* NULL: none. *ret_fitting: how many could. */
const struct tally_host *choice_best(struct place *place, const struct context *c,
                                     const struct turn *t, const struct vacancy *v,
                                     const struct tally *tally, uint32_t *ret_fitting);
/* The instance that the slot has goes on until the next one is well. */
bool choice_renews(const struct catalog *c, const struct vacancy *v);

#endif
