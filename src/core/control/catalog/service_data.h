#ifndef KITH_CONTROL_SERVICE_DATA_H
#define KITH_CONTROL_SERVICE_DATA_H
/*
 * Lists the data of a service, and decides what each operation does with each item. An operation that does not include
 * an item says so beforehand, with service_data_explain().
 *
 * The list follows from one version's specification, so clients use it too. It does not say where the data are now:
 * volumes.h and placement/slot_data.h do.
 *
 * These mounts are not data: tmpfs, secrets, the time zone, disposable files, and read-only mounts other than volumes.
 * Every `spec` may be NULL, which has no data.
 */
#include "core/wire/gen/service.h"

enum data_item_kind {
    DATA_ITEM_VOLUME,           /* a named volume, which a relative bind mount is too */
    DATA_ITEM_EXTERNAL_VOLUME,  /* one whose name does not belong to the service's stack */
    DATA_ITEM_READ_ONLY_VOLUME, /* either of them, mounted read-only */
    /* The persistent data directory of a single replica, or an anonymous volume or shipped file in it. */
    DATA_ITEM_DIRECTORY,
    DATA_ITEM_REPLICA_DIRECTORY, /* the same, for each of several replicas */
    DATA_ITEM_CACHE,             /* a data directory or anonymous volume with `data: cache` */
    DATA_ITEM_FILE,              /* a writable shipped file without a persistent directory */
    DATA_ITEM_HOST_PATH,
    DATA_ITEM_SYSTEM_PATH, /* a path that every host has, such as a socket below /run */
    DATA_ITEM_FILE_SYSTEM, /* one that each host mounts, such as NFS */
};
#define DATA_ITEM_KINDS (DATA_ITEM_FILE_SYSTEM + 1)

/* Sets of kinds. */
#define DATA_SET(kind)        (1u << DATA_ITEM_##kind)
#define DATA_WRITABLE_VOLUMES (DATA_SET(VOLUME) | DATA_SET(EXTERNAL_VOLUME))
#define DATA_VOLUMES          (DATA_WRITABLE_VOLUMES | DATA_SET(READ_ONLY_VOLUME))
#define DATA_DIRECTORIES      (DATA_SET(DIRECTORY) | DATA_SET(REPLICA_DIRECTORY))
#define DATA_HOST_PATHS       (DATA_SET(HOST_PATH) | DATA_SET(SYSTEM_PATH))
#define DATA_UNMANAGED        (DATA_HOST_PATHS | DATA_SET(FILE_SYSTEM)) /* Kith only mounts these */
#define DATA_ALL              ((1u << DATA_ITEM_KINDS) - 1)

/* One for each mount, so a volume may appear repeatedly. Borrows from the specification. */
struct data_item {
    enum data_item_kind kind;
    /* The volume's name, the host's path, or the file system's source. In a data directory: the name of an anonymous
     * volume, or else the target. */
    struct bytes source;
    struct bytes target;            /* the path in the container; ${data} for a process */
    const struct mount_spec *mount; /* NULL for a process, and for the key `volumes` */
    uint32_t cursor;
};

static inline bool service_data_is_among(const struct data_item *item, unsigned kinds)
{
    return kinds >> item->kind & 1;
}

/* Advances `item`, which starts zeroed, to the next item of one of the kinds. Returns false at the end. */
bool service_data_next(const struct service_spec *spec, unsigned kinds, struct data_item *item);

#define SERVICE_DATA_FOREACH(item, spec, kinds)                                                    \
    for (struct data_item item = {0}; service_data_next(spec, kinds, &(item));)

static inline bool service_data_has(const struct service_spec *spec, unsigned kinds)
{
    return service_data_next(spec, kinds, &(struct data_item){0});
}

/* Whether instances cannot simply start on another host: they have a directory, a volume, or `data: state`. */
bool spec_is_stateful(const struct service_spec *spec);

/* Whether one version may leave data behind that the next version has to read. */
bool service_data_outlives_version(const struct service_spec *spec);

/* Whether backups and copies cover the slots' data directories. For a process they cover even a cache. */
bool service_data_has_directory(const struct service_spec *spec);

/* Returns a writable host path of a service with `data: state`, or nothing. A drain skips such a service. */
struct bytes service_data_find_pinning_path(const struct service_spec *spec);

/* ---- operations ---- */

enum data_operation {
    DATA_OPERATION_BACKUP, /* and so restores and their drills */
    DATA_OPERATION_SNAPSHOT,
    DATA_OPERATION_STANDBY_COPY,
    DATA_OPERATION_MOVE,
    DATA_OPERATION_CLONE,
    DATA_OPERATION_STANDBY_CLUSTER,
};
#define DATA_OPERATIONS (DATA_OPERATION_STANDBY_CLUSTER + 1)

enum data_coverage {
    DATA_INCLUDED,
    DATA_NOT_NEEDED, /* it is disposable, belongs to another service, or is reachable anyway */
    DATA_OMITTED,    /* the operation proceeds without it, and warns */
    DATA_REFUSED,
};

/* Returns the set of kinds that have this coverage. */
unsigned service_data_kinds(enum data_operation operation, enum data_coverage coverage);

/* Whether the specification asks for the operation, as it can for backups, snapshots and standby copies. */
bool service_data_is_configured(const struct service_spec *spec, enum data_operation operation);

/* Says that the operation lacks the item, and what to do, in `mem`. The text does not name the service. */
const char *service_data_explain(const struct data_item *item, enum data_operation operation,
                                 struct arena *mem);

/* Appends "; warning: SERVICE: " and that text for each omitted item. `more_kinds` are omitted in this case too. */
void service_data_warn(struct buf *out, const struct service_spec *spec,
                       enum data_operation operation, unsigned more_kinds);

/* Returns why `spec` may not run in a clone of the stack that has the services `originals`, in `mem`, or NULL. It may
 * not if it could write to their data. */
const char *service_data_refuse_clone(const struct service_spec *spec,
                                      const struct service_spec *const *originals,
                                      uint32_t originals_n, struct arena *mem);

#define SERVICE_DATA_SYNC_CONFLICT "data.sync cannot work with %s: remove that from the command"

/* Returns a setting in this command line of `spec` that rules out its `data.sync`, or NULL. The same settings in a
 * configuration file are only found, and reported, once the server runs. */
const char *service_data_find_sync_conflict(const struct service_spec *spec,
                                            const struct bytes *argv, uint32_t argv_n);

#endif
