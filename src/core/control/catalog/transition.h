#ifndef KITH_CONTROL_TRANSITION_H
#define KITH_CONTROL_TRANSITION_H
/*
 * The state of a service whose target version does not serve yet. The target first becomes startable, when its
 * depends_on are met, and then serving, when one of its instances is healthy. The catalog stores this state, and
 * serving_advance() in stacks/serving.h decides it.
 */
#include "core/control/catalog/catalog.h"

struct version_ref {
    struct ulid id;
    struct content *content; /* its row in table spec */
};

struct transition {
    struct version_ref startable, serving;
    /* The target awaits a migration, so even its changes that need no restart wait. */
    bool held;
    /* A pending release has added the service, and no instance is healthy yet. */
    bool is_new;
    struct service_count count; /* with `held`: the count that applies meanwhile */
};

static inline const struct ulid *startable_version(const struct service *s)
{
    return s->transition ? &s->transition->startable.id : &s->row.spec;
}

static inline const struct ulid *serving_version(const struct service *s)
{
    return s->transition ? &s->transition->serving.id : &s->row.spec;
}

static inline bool service_is_held(const struct service *s)
{
    return s->transition && s->transition->held;
}

#endif
