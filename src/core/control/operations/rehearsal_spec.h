#ifndef KITH_CONTROL_REHEARSAL_SPEC_H
#define KITH_CONTROL_REHEARSAL_SPEC_H
/*
 * Decides whether a service can be rehearsed (rehearsal.h), and makes its copy. In addition to what
 * commands/isolated_spec.h removes, the copy has no mesh, bus, token, tags or dependencies outside the rehearsal.
 * It has one replica, and no reservation or priority, so it never keeps production from being placed.
 */
#include "core/control/operations/operation.h"

struct rehearsal_members {
    struct service_spec *specs; /* as production would run them */
    uint32_t count;
    struct bytes scratch; /* the name of the scratch stack */
    struct arena *mem;
};

/* Returns how the service could affect production despite the isolation, or NULL. The text follows its name. */
const char *rehearsal_spec_refuse(const struct service_spec *spec, struct arena *mem);
/* Whether it has to complete, instead of becoming healthy. */
bool rehearsal_spec_is_migration(const struct rehearsal_members *all,
                                 const struct service_spec *spec);
/* The copy still has production's volumes, and no bundle. Logs what it cannot reach. */
struct service_spec rehearsal_spec_make(struct operation *op, const struct rehearsal_members *all,
                                        const struct service_spec *from);

#endif
