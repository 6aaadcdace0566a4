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
    /* A pending or failed release has added the service, and no instance is healthy. */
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

static inline struct service_count service_count_in_effect(const struct service *s)
{
    if (service_is_held(s))
        return s->transition->count;
    return s->has_count ? s->count : s->spec_count;
}

/* Whether the target mounts the volume, or the version that runs until the target can start. */
bool service_mounts_volume(const struct catalog *c, const struct service *s, struct bytes name);

/* How well the best instance of a version can serve. */
enum version_health { VERSION_DOWN, VERSION_WARMING_UP, VERSION_HEALTHY };

struct running_version {
    struct ulid id;
    const struct service_spec *spec;
    enum version_health health;
};

struct running_versions {
    struct running_version *items;
    uint32_t count;
};

/* Lists the versions that have a process or a pending instance, in `mem`. The first is always `base`. An instance that
 * needs no restart to adopt `base` counts for it, and so does one whose specification is unavailable. */
struct running_versions transition_list_versions(const struct catalog *c, const struct service *s,
                                                 const struct ulid *base,
                                                 const struct service_spec *base_spec,
                                                 struct arena *mem);
/* The same with the serving version first. Unless the service is `unsettled`, that is the only one, and its `health`
 * is not set. */
struct running_versions transition_list_serving(const struct catalog *c, const struct service *s,
                                                struct arena *mem);
/* Returns the item that the instance counts for. */
struct running_version *transition_find_version(struct running_versions all,
                                                const struct instance *i);

/* For serving_advance(). Copies `next`, which is NULL if the target serves. Returns whether that is a change. */
bool catalog_set_transition(struct catalog *c, struct service *s, const struct transition *next);
/* Returns the service in `advance_queue` with the lowest id above `after`, or NULL. */
struct service *catalog_next_to_advance(const struct catalog *c, const struct ulid *after);
/* Removes it from that queue. While it is `unsettled`, a change of its rows or instances queues it again. */
void catalog_dequeue_advance(struct catalog *c, const struct service *s);

#endif
