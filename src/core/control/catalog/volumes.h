#ifndef KITH_CONTROL_VOLUMES_H
#define KITH_CONTROL_VOLUMES_H
/*
 * The named volumes of the cluster, and which services mount them.
 *
 * A volume is one directory on one host, its home. Everything that mounts it runs there. Volumes that one service
 * mounts are tied: they have the same home and move together, and so do those tied to them in turn. So are the volumes
 * of one copy set (copy_rows.h). All that are tied are a group.
 *
 * All volumes are in one row of table decision, which a majority of the voters replaces as a whole
 * (storage/volume_draft.h). So a group changes atomically, and no two hosts are ever granted the same volume. Using a
 * volume needs no majority.
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"
#include "core/wire/gen/volume.h"
#include "lib/base/volume_names.h"

#define VOLUMES_KEY "volumes"
#define VOLUMES_MAX 1000u

struct catalog;
struct service;

struct volumes {     /* a zeroed one is valid and empty */
    uint64_t number; /* of the decision */
    const struct volume *items;
    uint32_t count;
    uint32_t pooled; /* of them are in a copy set, or are about to be (copy_rows.h) */
    /* For each that is a service's data directory (storage/directory_volumes.h), a mount that stands for it. */
    const struct mount_spec *directories;
    uint32_t directories_n;
    struct arena mem;
};

void volumes_deinit(struct volumes *all);
/* Reads the row again. False: there is none, and nothing has changed. */
bool volumes_load(struct volumes *all, const struct state *state);

/* The one that mounts get by this name, so none that is being removed. NULL: there is none. */
const struct volume *volumes_find(const struct volumes *all, struct bytes name);

const struct volume *volumes_get(const struct volumes *all, const struct ulid *id);

/* Whether this host has a copy to delete. */
bool volume_is_left_on(const struct volume *v, const struct ulid *node);

/* Its home, or the one that it is to have. */
static inline const struct ulid *volume_destination(const struct volume *v)
{
    return ulid_is_zero(&v->target) ? &v->home : &v->target;
}

static inline bool volume_is_moving(const struct volume *v)
{
    return v->state >= VOLUME_STATE_COPYING && v->state <= VOLUME_STATE_STARTING;
}

static inline bool volume_is_converting(const struct volume *v)
{
    return v->state == VOLUME_STATE_CONVERTING || v->state == VOLUME_STATE_SWITCHING;
}

static inline bool volume_is_pooled(const struct volume *v)
{
    return !ulid_is_zero(&v->pool.set) && v->state != VOLUME_STATE_REMOVING;
}

/* For each mount of a named volume in a specification, which may be NULL. */
#define VOLUME_MOUNTS_FOREACH(m, spec)                                                             \
    for (const struct mount_spec *m = volumes_next_mount(spec, NULL); m;                           \
         m = volumes_next_mount(spec, m))
const struct mount_spec *volumes_next_mount(const struct service_spec *spec,
                                            const struct mount_spec *after);

static inline bool spec_has_volumes(const struct service_spec *spec)
{
    return volumes_next_mount(spec, NULL) != NULL;
}

/* As VOLUME_MOUNTS_FOREACH, but it begins with the data directory if that is a volume. */
#define VOLUME_USES_FOREACH(m, all, spec)                                                          \
    for (const struct mount_spec *m = volumes_next_use(all, spec, NULL); m;                        \
         m = volumes_next_use(all, spec, m))
const struct mount_spec *volumes_next_use(const struct volumes *all,
                                          const struct service_spec *spec,
                                          const struct mount_spec *after);

static inline bool spec_uses_volumes(const struct volumes *all, const struct service_spec *spec)
{
    return volumes_next_use(all, spec, NULL) != NULL;
}

/* Also if that is the name of its data directory. */
bool spec_mounts_volume(const struct service_spec *spec, struct bytes name);

/* Whether it asks for copies or snapshots, and has a data directory that they have to cover. */
bool spec_pools_directory(const struct service_spec *spec);
/* In mem. */
struct bytes volume_directory_name(struct bytes folder, struct arena *mem);
/* NULL: its data directory is no volume. */
const struct volume *volumes_directory_of(const struct volumes *all,
                                          const struct service_spec *spec);

struct volume_group {
    const struct service **services; /* that are not removed, in order of id */
    uint32_t services_n;
    struct bytes *names; /* of its volumes, which need not exist yet */
    uint32_t names_n;
};

/* The group of the volume with this name. In mem, and borrowed as from service_spec(). It visits every service. */
struct volume_group volumes_group(const struct catalog *c, struct bytes name, struct arena *mem);

/* An existing volume that decides where this specification runs: one of its own, else one of their group. NULL:
 * none. */
const struct volume *volumes_anchor(const struct catalog *c, const struct service_spec *spec);

#endif
