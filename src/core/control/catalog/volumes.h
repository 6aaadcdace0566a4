#ifndef KITH_CONTROL_VOLUMES_H
#define KITH_CONTROL_VOLUMES_H
/*
 * The named volumes of the cluster, and which services mount them.
 *
 * A volume is one directory on one host, its home. Everything that mounts it runs there. Two volumes are tied if one
 * service mounts both, if their services are in one stack and set `data.together`, or if they are in the same copy set
 * (copy_rows.h). A group is all volumes that are tied directly or transitively. They have the same home and move
 * together.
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

struct volumes {       /* zero-initialize before use */
    uint64_t sequence; /* sequence number of the decision row */
    const struct volume *items;
    uint32_t count;
    uint32_t pooled_n; /* number of volumes in, or about to join, a copy set (copy_rows.h) */
    /* A synthetic mount for each volume that is a service's data directory (storage/directory_volumes.h). */
    const struct mount_spec *directories;
    uint32_t directories_n;
    struct arena mem;
};

void volumes_deinit(struct volumes *all);
/* Reloads the row. Returns false, leaving *all unchanged, if it is missing or malformed. */
bool volumes_load(struct volumes *all, const struct state *state);

/* Finds a volume by name, ignoring those being removed. Returns NULL if there is none. */
const struct volume *volumes_find(const struct volumes *all, struct bytes name);

const struct volume *volumes_get(const struct volumes *all, const struct ulid *id);

/* The key of a host's row in table stored, for a blob's digest or a volume's id. In mem. */
struct bytes stored_row_make_key(const struct ulid *node, struct bytes what, struct arena *mem);

/* Returns whether `node` has a leftover copy to delete. */
bool volume_has_leftover_on(const struct volume *v, const struct ulid *node);

/* Returns the volume's target host if it has one, or else its home. */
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

/* Returns whether the volume belongs to a copy set, and so is stored in its home's snapshot pool. */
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

/* Also true if `name` is the volume name of its data directory. */
bool spec_mounts_volume(const struct service_spec *spec, struct bytes name);

/* Returns whether the service requests copies or snapshots, and has a data directory that they must cover. */
bool spec_pools_directory(const struct service_spec *spec);
/* Returns the volume name for a data directory, in `mem`. */
struct bytes volume_directory_name(struct bytes dir, struct arena *mem);
/* Returns NULL if the service's data directory is not a volume. */
const struct volume *volumes_directory_of(const struct volumes *all,
                                          const struct service_spec *spec);

/* Whether it has `data.sync: postgres`. `spec` may be NULL. */
static inline bool spec_syncs_postgres(const struct service_spec *spec)
{
    return spec && spec->copies && spec->copies->sync == SYNC_ENGINE_POSTGRES;
}

/* Whether `data.together` ties the volumes of the two services. Either may be NULL. */
static inline bool specs_keep_data_together(const struct service_spec *a,
                                            const struct service_spec *b)
{
    return a && b && a->copies && b->copies && a->copies->together && b->copies->together &&
           a->stack.name.len && bytes_equal(a->stack.name, b->stack.name);
}

struct volume_group {
    const struct service **services; /* sorted by id, without removed services */
    uint32_t services_n;
    struct bytes *names; /* volume names; the volumes need not exist yet */
    uint32_t names_n;
};

/* Returns the group of the named volume, in `mem`. Names are borrowed as from target_spec(). Scans every service. */
struct volume_group volumes_group(const struct catalog *c, struct bytes name, struct arena *mem);

/* Whether a volume of this specification is about to be converted for standby copies, which restarts its services. */
bool volume_awaits_pool(const struct catalog *c, const struct service_spec *spec,
                        const struct volume *v);

/* Whether both mounts are writable, and of the same volume or host path. */
bool mounts_write_same_data(const struct mount_spec *a, const struct mount_spec *b);
bool containers_write_same_data(const struct container_spec *a, const struct container_spec *b);

/* Returns an existing volume that pins this specification to a host: a volume that it uses, or else another volume
 * of their group. Returns NULL if there is none. */
const struct volume *volumes_find_pinning(const struct catalog *c, const struct service_spec *spec);

#endif
