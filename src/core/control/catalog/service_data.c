#include "core/control/catalog/service_data.h"

#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/volumes.h"
#include "core/wire/mount_traits.h"

#include <string.h>

#define YES     DATA_INCLUDED
#define NO_NEED DATA_NOT_NEEDED
#define OMITS   DATA_OMITTED
#define REFUSES DATA_REFUSED

/* clang-format off */
static const enum data_coverage coverage_of[DATA_ITEM_KINDS][DATA_OPERATIONS] = {
    /*                               backup   snapshot copy     move     clone    standby cluster */
    [DATA_ITEM_VOLUME]            = {YES,     YES,     YES,     YES,     YES,     YES},
    [DATA_ITEM_EXTERNAL_VOLUME]   = {YES,     YES,     YES,     YES,     REFUSES, YES},
    [DATA_ITEM_READ_ONLY_VOLUME]  = {NO_NEED, YES,     YES,     YES,     YES,     YES},
    [DATA_ITEM_DIRECTORY]         = {YES,     YES,     YES,     YES,     OMITS,   YES},
    [DATA_ITEM_REPLICA_DIRECTORY] = {YES,     REFUSES, REFUSES, YES,     OMITS,   OMITS},
    [DATA_ITEM_CACHE]             = {NO_NEED, REFUSES, REFUSES, YES,     NO_NEED, NO_NEED},
    [DATA_ITEM_FILE]              = {OMITS,   OMITS,   OMITS,   YES,     OMITS,   OMITS},
    [DATA_ITEM_HOST_PATH]         = {OMITS,   OMITS,   REFUSES, OMITS,   OMITS,   OMITS},
    [DATA_ITEM_SYSTEM_PATH]       = {NO_NEED, NO_NEED, REFUSES, OMITS,   OMITS,   OMITS},
    [DATA_ITEM_FILE_SYSTEM]       = {OMITS,   OMITS,   NO_NEED, NO_NEED, OMITS,   OMITS},
};
/* clang-format on */

/* ---- the list ---- */

/* The key `volumes` of service files is a short form of two kinds of mounts. */
static struct mount_spec expand_volume(const struct volume_spec *v)
{
    return (struct mount_spec){.kind = v->host.len ? MOUNT_KIND_HOST : MOUNT_KIND_SLOT,
                               .target = v->target,
                               .volume = v->target,
                               .host = v->host,
                               .read_only = v->read_only};
}

static enum data_item_kind classify_directory(const struct service_spec *spec)
{
    if (spec->data != DATA_KIND_PERSISTENT)
        return DATA_ITEM_CACHE;
    return spec->count > 1 || spec->scale.max > 1 || spec->every_host ? DATA_ITEM_REPLICA_DIRECTORY
                                                                      : DATA_ITEM_DIRECTORY;
}

static enum data_item_kind classify_volume(const struct service_spec *spec,
                                           const struct mount_spec *m)
{
    struct bytes stack = spec->stack.name;
    bool has_prefix = m->volume.len > stack.len && bytes_starts(m->volume, stack) &&
                      m->volume.data[stack.len] == '_';

    if (m->read_only)
        return DATA_ITEM_READ_ONLY_VOLUME;
    return !stack.len || has_prefix ? DATA_ITEM_VOLUME : DATA_ITEM_EXTERNAL_VOLUME;
}

/* Returns false if the mount has no data. */
static bool classify_mount(const struct service_spec *spec, const struct mount_spec *m,
                           struct data_item *item)
{
    item->target = m->target;
    switch (m->kind) {
    case MOUNT_KIND_VOLUME:
        item->kind = classify_volume(spec, m);
        item->source = m->volume;
        return true;
    case MOUNT_KIND_SLOT:
        item->kind = classify_directory(spec);
        item->source = m->volume;
        return true;
    case MOUNT_KIND_CONTENT:
        if (!mount_is_writable_file(m) || spec->disposable_files)
            return false;
        item->kind = service_data_has_directory(spec) ? classify_directory(spec) : DATA_ITEM_FILE;
        item->source = m->target;
        return true;
    case MOUNT_KIND_HOST:
        item->kind = mount_is_host_data(m) ? DATA_ITEM_HOST_PATH : DATA_ITEM_SYSTEM_PATH;
        item->source = m->host;
        return mount_writes_to_host(m);
    case MOUNT_KIND_DEVICE:
        item->kind = DATA_ITEM_FILE_SYSTEM;
        item->source = m->host;
        return !m->read_only;
    case MOUNT_KIND_TMPFS:
    case MOUNT_KIND_SECRET:
        break;
    }
    return false;
}

/* The positions are the mounts, the entries of `volumes`, and last the data directory of a process. */
static bool classify_position(const struct service_spec *spec, uint32_t k, struct data_item *item)
{
    const struct container_spec *container = &spec->container;

    item->mount = NULL;
    if (k < container->mounts_n) {
        item->mount = &container->mounts[k];
        return classify_mount(spec, item->mount, item);
    }
    if (k - container->mounts_n < container->volumes_n) {
        struct mount_spec m = expand_volume(&container->volumes[k - container->mounts_n]);

        return classify_mount(spec, &m, item);
    }
    item->kind = classify_directory(spec);
    item->source = item->target = bytes_str("${data}");
    return !container->image.len && service_data_has_directory(spec);
}

bool service_data_next(const struct service_spec *spec, unsigned kinds, struct data_item *item)
{
    while (spec && item->cursor <= spec->container.mounts_n + spec->container.volumes_n) {
        if (classify_position(spec, item->cursor++, item) && service_data_is_among(item, kinds))
            return true;
    }
    return false;
}

bool service_data_has_directory(const struct service_spec *spec)
{
    if (!spec)
        return false;
    bool is_persistent = spec->data == DATA_KIND_PERSISTENT;

    return spec->container.image.len ? is_persistent && mount_has_slot_data(&spec->container)
                                     : is_persistent || spec_uses_variable(spec, "data");
}

bool spec_is_stateful(const struct service_spec *spec)
{
    return spec && (spec->data == DATA_KIND_PERSISTENT || service_data_has(spec, DATA_VOLUMES) ||
                    spec_uses_variable(spec, "data"));
}

bool service_data_outlives_version(const struct service_spec *spec)
{
    return spec && (spec->data == DATA_KIND_PERSISTENT ||
                    service_data_has(spec, DATA_WRITABLE_VOLUMES | DATA_UNMANAGED));
}

struct bytes service_data_find_pinning_path(const struct service_spec *spec)
{
    struct data_item item = {0};
    bool found =
        spec && spec->data == DATA_KIND_PERSISTENT &&
        service_data_next(spec, service_data_kinds(DATA_OPERATION_MOVE, DATA_OMITTED), &item);

    return found ? item.source : (struct bytes){0};
}

/* ---- operations ---- */

unsigned service_data_kinds(enum data_operation operation, enum data_coverage coverage)
{
    unsigned kinds = 0;

    for (unsigned kind = 0; kind < DATA_ITEM_KINDS; kind++)
        kinds |= coverage_of[kind][operation] == coverage ? 1u << kind : 0;
    return kinds;
}

bool service_data_is_configured(const struct service_spec *spec, enum data_operation operation)
{
    if (!spec)
        return false;
    return (operation == DATA_OPERATION_BACKUP && spec->backup) ||
           (operation == DATA_OPERATION_SNAPSHOT && spec->copies && spec->copies->snapshots) ||
           (operation == DATA_OPERATION_STANDBY_COPY && spec->copies && spec->copies->count);
}

static const char *describe_item(const struct data_item *item, struct arena *mem)
{
    static const char *const nouns[DATA_ITEM_KINDS] = {
        [DATA_ITEM_VOLUME] = "the volume",
        [DATA_ITEM_EXTERNAL_VOLUME] = "the volume",
        [DATA_ITEM_READ_ONLY_VOLUME] = "the volume",
        [DATA_ITEM_DIRECTORY] = "what it writes to",
        [DATA_ITEM_REPLICA_DIRECTORY] = "what each replica writes to",
        [DATA_ITEM_CACHE] = "the cache in",
        [DATA_ITEM_FILE] = "what it writes to the file",
        [DATA_ITEM_HOST_PATH] = "the host path",
        [DATA_ITEM_SYSTEM_PATH] = "the host path",
        [DATA_ITEM_FILE_SYSTEM] = "the file system",
    };
    struct bytes name =
        service_data_is_among(item, DATA_VOLUMES | DATA_UNMANAGED) ? item->source : item->target;

    return arena_printf(mem, "%s " BYTES_FMT, nouns[item->kind], BYTES_ARG(name));
}

const char *service_data_explain(const struct data_item *item, enum data_operation operation,
                                 struct arena *mem)
{
    static const char *const outcomes[DATA_OPERATIONS] = {
        [DATA_OPERATION_BACKUP] = "is not backed up",
        [DATA_OPERATION_SNAPSHOT] = "is not in its snapshots",
        [DATA_OPERATION_STANDBY_COPY] = "is not in its standby copies",
        [DATA_OPERATION_MOVE] = "does not move",
        [DATA_OPERATION_CLONE] = "is not cloned",
        [DATA_OPERATION_STANDBY_CLUSTER] = "is not copied to the standby cluster",
    };
    bool may_be_unwritten = service_data_is_among(item, DATA_SET(FILE) | DATA_UNMANAGED);

    return arena_printf(mem, "%s %s: use a named volume%s", describe_item(item, mem),
                        outcomes[operation], may_be_unwritten ? ", or mount it read-only" : "");
}

void service_data_warn(struct buf *out, const struct service_spec *spec,
                       enum data_operation operation, unsigned more_kinds)
{
    unsigned kinds = service_data_kinds(operation, DATA_OMITTED) | more_kinds;
    struct arena mem = {0};

    SERVICE_DATA_FOREACH (item, spec, kinds)
        buf_printf(out, "; warning: " BYTES_FMT ": %s", BYTES_ARG(spec->name),
                   service_data_explain(&item, operation, &mem));
    arena_deinit(&mem);
}

/* Whether `spec` writes to the item's path, to a part of it, or to a directory above it. */
static bool overlaps_path(const struct service_spec *spec, const struct data_item *item)
{
    SERVICE_DATA_FOREACH (other, spec, 1u << item->kind) {
        if (mount_path_is_within(other.source, item->source) ||
            mount_path_is_within(item->source, other.source))
            return true;
    }
    return false;
}

const char *service_data_refuse_clone(const struct service_spec *spec,
                                      const struct service_spec *const *originals,
                                      uint32_t originals_n, struct arena *mem)
{
    struct data_item volume = {0};

    if (service_data_next(spec, service_data_kinds(DATA_OPERATION_CLONE, DATA_REFUSED), &volume))
        return arena_printf(mem,
                            "%s is external or has a fixed name, so both stacks could write to it",
                            describe_item(&volume, mem));
    SERVICE_DATA_FOREACH (item, spec, DATA_SET(HOST_PATH) | DATA_SET(FILE_SYSTEM)) {
        for (uint32_t k = 0; k < originals_n; k++) {
            if (overlaps_path(originals[k], &item))
                return arena_printf(
                    mem,
                    "%s is not cloned, and " BYTES_FMT
                    " writes to it: give the clone another path, or mount it read-only",
                    describe_item(&item, mem), BYTES_ARG(originals[k]->name));
        }
    }
    return NULL;
}

/* PostgreSQL reads a dash in an option's name as an underscore. */
static bool has_setting(struct bytes word, const char *setting)
{
    size_t len = strlen(setting);

    for (size_t start = 0; start + len <= word.len; start++) {
        size_t i = 0;

        while (i < len && (word.data[start + i] == '-' ? '_' : word.data[start + i]) == setting[i])
            i++;
        if (i == len)
            return true;
    }
    return false;
}

const char *service_data_find_sync_conflict(const struct service_spec *spec,
                                            const struct bytes *argv, uint32_t argv_n)
{
    static const char *const settings[] = {"wal_level=minimal", "max_wal_senders=0", "fsync=off"};

    if (!spec_syncs_postgres(spec))
        return NULL;
    /* Without a standby, only a restore to a time needs the WAL. */
    size_t count = spec->copies->count ? sizeof(settings) / sizeof(*settings) : 1;

    for (size_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < argv_n; k++) {
            if (has_setting(argv[k], settings[i]))
                return settings[i];
        }
    }
    return NULL;
}
