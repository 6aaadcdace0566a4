/* Volumes, bind mounts, tmpfs, secrets and configs. The first table of docs/reference/volumes.md states the rules. */
#include "formats/compose/translation.h"

#include "core/wire/mount_traits.h"
#include "formats/compose/bind_sources.h"
#include "formats/compose/engine_socket.h"
#include "formats/compose/scalars.h"
#include "lib/base/name_syntax.h"
#include "lib/base/volume_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct mount_builder {
    struct translation *t;
    struct mount_spec *mounts;
    const struct tree **sources; /* for each mount: its local path, or NULL */
    uint32_t count, capacity;
    struct tree *targets; /* the set of mount targets in use */
    struct bundle_entry *files;
};

/* NULL: an earlier mount has this target, and wins. */
static struct mount_spec *add_mount(struct mount_builder *m, enum mount_kind kind,
                                    const char *target)
{
    target = scalars_join_path(m->t->mem, "/", target + strspn(target, "/"));
    if (tree_get(m->targets, target))
        return NULL;
    tree_put(m->t->c, m->targets, target, TREE_NULL, "");
    m->mounts[m->count] = (struct mount_spec){.kind = kind, .target = bytes_str(target)};
    return &m->mounts[m->count++];
}

static void add_local_mount(struct translation *t, struct mount_spec *mount, const char *path)
{
    struct local_mount *local = arena_alloc(t->mem, sizeof(*local));

    *local = (struct local_mount){mount, path, t->spec, t->result->local, path};
    t->result->local = local;
}

/* ---- local paths ---- */

static const struct service_spec *deployed_service(const struct translation *t)
{
    return deployed_mounts_find(&t->options->mounts, t->spec->name);
}

static void use_bind_volume(struct translation *t, struct mount_spec *mount,
                            const struct bind_volume *volume)
{
    bool exists = bind_sources_type(t, volume->root) != COMPOSE_ABSENT;

    mount->kind = MOUNT_KIND_VOLUME;
    mount->volume = bytes_str(volume->name);
    mount->subpath = bytes_str(volume->subpath);
    mount->no_copy = true;
    if (exists) {
        add_local_mount(t, mount, volume->root);
        translation_note_item(
            t, mount->volume,
            "the volume is filled from its local path once, and again by each --sync");
    } else if (!tree_get(t->volumes, volume->name)) {
        translation_note_item(t, mount->volume,
                              "the volume starts empty, because its local path does not exist");
    }
}

static void mount_local(struct translation *t, struct mount_spec *mount, const struct tree *source)
{
    struct bind_volume volume =
        bind_sources_resolve(t, source, mount_find(deployed_service(t), mount->target));

    if (mount->must_exist && bind_sources_type(t, source->text) == COMPOSE_ABSENT)
        compose_error(t->c, source->at, "%s does not exist", source->text);
    mount->must_exist = false;
    if (volume.name) {
        use_bind_volume(t, mount, &volume);
        return;
    }
    mount->kind = MOUNT_KIND_CONTENT;
    add_local_mount(t, mount, source->text);
    if (mount->read_only)
        return;
    mount->subpath = bytes_str(BLOB_SINGLE_FILE);
    if (!tree_find(t->service, "x-kith.data"))
        translation_note_item(
            t, mount->target,
            "writes to the file stay on each replica's host; add `:ro` if there are none, or `x-kith: {data: state}` if they matter");
}

/* Whether one of the first `count` mounts is inside `outer` and covers `target`. */
static bool is_covered(const struct mount_builder *m, uint32_t count,
                       const struct mount_spec *outer, struct bytes target)
{
    for (uint32_t i = 0; i < count; i++) {
        if (m->mounts[i].target.len > outer->target.len &&
            mount_path_is_within(m->mounts[i].target, target))
            return true;
    }
    return false;
}

static bool may_nest(const struct translation *t, const struct mount_spec *outer,
                     struct bytes target, const struct bind_volume *volume)
{
    const struct service_spec *deployed = deployed_service(t);
    const struct mount_spec *previous = mount_find(deployed, outer->target);

    if (mount_find(deployed, target))
        return true;
    /* Version 0.3.0 did not nest volumes, and an unchanged deploy must not restart its containers. */
    if (previous && previous->kind == outer->kind && bytes_equal(previous->volume, outer->volume) &&
        tree_get(t->volumes, volume->name))
        return false;
    return !t->spec->every_host && !(t->options->mounts.has_old_hosts && outer->read_only &&
                                     bind_sources_type(t, volume->root) == COMPOSE_ABSENT);
}

/* Mounts the volumes of the paths below a directory inside it, so that it shows their live data. `count` is the number
 * of the service's explicit mounts. */
static void mount_nested(struct mount_builder *m, uint32_t count, const struct mount_spec *outer,
                         const struct tree *source)
{
    struct translation *t = m->t;
    const struct tree *below = bind_sources_below(t, source), *inner;

    TREE_EACH (inner, below) {
        const char *target =
            arena_printf(t->mem, BYTES_FMT "/%s", BYTES_ARG(outer->target), inner->key);
        struct bind_volume volume =
            bind_sources_resolve(t, inner, mount_find(deployed_service(t), bytes_str(target)));

        if (!volume.name || bytes_equal_str(outer->volume, volume.name) ||
            is_covered(m, count, outer, bytes_str(target)))
            continue;
        if (m->count == m->capacity || !may_nest(t, outer, bytes_str(target), &volume)) {
            translation_note(
                t, "%s does NOT show the live data of the volume %s; to see them, mount %s there",
                target, volume.name, inner->text);
            continue;
        }
        struct mount_spec *mount = add_mount(m, MOUNT_KIND_VOLUME, target);

        if (!mount)
            continue;
        mount->read_only = outer->read_only;
        use_bind_volume(t, mount, &volume);
    }
}

static bool is_engine_socket(const char *path)
{
    const char *name = strrchr(path, '/');

    return name && (!strcmp(name, "/docker.sock") || !strcmp(name, "/podman.sock"));
}

static void mount_bind(struct mount_builder *m, const struct tree *item)
{
    struct translation *t = m->t;
    const struct tree *source = tree_get(item, "source");

    if (is_engine_socket(source->text)) {
        translation_refuse(t, item, "volumes.source",
                           "it mounts Docker's socket, and there is no Docker engine: %s",
                           engine_socket_advise(t->service, t->mem));
        return;
    }
    if (source->base != TREE_ABSOLUTE && bind_sources_type(t, source->text) == COMPOSE_SPECIAL) {
        translation_refuse(t, item, "volumes.source",
                           "%s is not a readable file or directory, so it cannot be shipped",
                           source->text);
        return;
    }
    struct mount_spec *mount = add_mount(m, MOUNT_KIND_HOST, tree_text(item, "target"));

    if (!mount)
        return;
    mount->read_only = tree_is_true(item, "read_only");
    mount->must_exist = !tree_get(item, "bind") || tree_is(item, "bind.create_host_path", "false");
    if (source->base != TREE_ABSOLUTE) {
        m->sources[mount - m->mounts] = source;
        mount_local(t, mount, source);
        return;
    }
    mount->host = bytes_str(scalars_join_path(t->mem, source->text, "."));
    mount->options = bytes_str(tree_text(item, "bind.propagation"));
    if (mount_path_is_within(bytes_str(t->project->directory), mount->host))
        translation_note_item(
            t, mount->host,
            "this is a path on its host; a relative path would ship the local files");
}

/* ---- volumes ---- */

static bool is_volumes_from_source(const struct translation *t)
{
    const struct tree *service, *item;

    TREE_EACH (service, t->project->enabled) {
        TREE_EACH (item, tree_get(service, "volumes_from")) {
            if (bytes_equal_str(bytes_of(item->text, strcspn(item->text, ":")), t->service->key))
                return true;
        }
    }
    return false;
}

struct bytes compose_anonymous_volume_name(const char *stack, const char *service,
                                           const char *target, struct arena *mem)
{
    return bytes_str(
        arena_printf(mem, "%s_anon.%s.%s", stack, service, bind_sources_name(mem, target)));
}

/* Data that are in a slot stay there, whatever volumes the stack has. */
static bool was_imported(const struct translation *t, const struct mount_spec *mount,
                         struct bytes name)
{
    const struct mount_spec *deployed = mount_find(deployed_service(t), mount->target);

    return tree_get(t->volumes, arena_str(t->mem, name)) &&
           !(deployed && deployed->kind == MOUNT_KIND_SLOT);
}

/* An anonymous volume belongs to one replica (MOUNT_KIND_SLOT), unless another service mounts it with volumes_from, or
 * it was imported from Docker. */
static void make_anonymous(struct translation *t, struct mount_spec *mount)
{
    const char *target = arena_str(t->mem, mount->target);
    struct bytes name =
        compose_anonymous_volume_name(t->project->name, t->service->key, target, t->mem);
    bool is_shared = is_volumes_from_source(t);

    if (!is_shared && !was_imported(t, mount, name)) {
        mount->kind = MOUNT_KIND_SLOT;
        mount->volume =
            bytes_str(arena_printf(t->mem, "anon.%s", bind_sources_name(t->mem, target)));
        return;
    }
    mount->kind = MOUNT_KIND_VOLUME;
    mount->volume = name;
    if (!is_shared && tree_int(t->service, "deploy.replicas", tree_int(t->service, "scale", 1)) > 1)
        compose_error(t->c, t->service->key_at,
                      "%s: its replicas would share the imported volume " BYTES_FMT
                      ": declare a volume for %s, with that `name` if they should",
                      t->service->key, BYTES_ARG(name), target);
}

static void apply_driver_options(struct translation *t, struct mount_spec *mount,
                                 const struct tree *options)
{
    const char *device = tree_text(options, "device"), *flags = tree_text(options, "o");
    const char *listed = arena_printf(t->mem, ",%s,", flags);
    bool bind = strstr(listed, ",bind,") || strstr(listed, ",rbind,");

    if (options->count != 2u + (tree_get(options, "o") != NULL) || !*device ||
        !tree_get(options, "type") || (bind && *device != '/')) {
        translation_refuse(t, options, "volumes.driver_opts",
                           "give type, o and device, and an absolute path for a bind mount");
        return;
    }
    mount->volume = (struct bytes){0};
    mount->must_exist = bind;
    mount->kind = bind                                ? MOUNT_KIND_HOST
                  : tree_is(options, "type", "tmpfs") ? MOUNT_KIND_TMPFS
                                                      : MOUNT_KIND_DEVICE;
    if (mount->kind != MOUNT_KIND_TMPFS)
        mount->host = bytes_str(device);
    if (mount->kind == MOUNT_KIND_DEVICE)
        mount->type = bytes_str(tree_text(options, "type"));
    if (!bind)
        mount->options = bytes_str(flags);
    if (!bind && (strstr(listed, ",pass") || strstr(listed, ",secret=")))
        translation_note(
            t,
            "the mount options of " BYTES_FMT
            " are stored unencrypted, with their password; to avoid that, mount the share on the hosts",
            BYTES_ARG(mount->target));
    mount->read_only |= strstr(listed, ",ro,") != NULL;
}

#define VOLUME_SIZE_MIN (INT64_C(1) << 20)
#define VOLUME_SIZE_MAX (INT64_C(1) << 60)

static void apply_volume_extension(struct translation *t, struct mount_spec *mount,
                                   const struct tree *volume)
{
    const struct tree *extension = tree_get(volume, "x-kith");
    const struct tree *per_replica = tree_get(extension, "per_replica"),
                      *size = tree_get(extension, "size");
    bool on = false;
    int64_t bytes = 0;

    if (!extension || (mount->kind != MOUNT_KIND_VOLUME && !size))
        return;
    if ((!per_replica && !size) || extension->count != (per_replica && size ? 2u : 1u) ||
        (per_replica && !scalars_parse_bool(per_replica->text, &on)))
        compose_error(t->c, extension->key_at,
                      "x-kith of a volume is {per_replica: true} or {size: 10GiB}");
    else if (size && (!scalars_parse_size(size->text, &bytes) || bytes < VOLUME_SIZE_MIN ||
                      bytes > VOLUME_SIZE_MAX))
        compose_error(t->c, size->at,
                      "the size of a volume must be between 1MiB and 1024PiB, such as 10GiB");
    else if (size && (on || mount->kind != MOUNT_KIND_VOLUME))
        compose_error(t->c, size->at,
                      "a volume with per_replica or driver_opts cannot have a size");
    else if (on)
        mount->kind = MOUNT_KIND_SLOT;
    else
        mount->size_bytes = (uint64_t)bytes;
}

/* Files leave optional NFS settings empty, as in `type: ${NFS_TYPE:-}`, to get an ordinary volume. */
static bool has_driver_options(const struct tree *volume)
{
    const struct tree *option;

    TREE_EACH (option, tree_get(volume, "driver_opts")) {
        if (*option->text)
            return true;
    }
    return false;
}

/* Each container mounts a tmpfs of its own, so services can share files only in a real volume. */
static void share_tmpfs(struct translation *t, struct mount_spec *mount, const struct tree *volume)
{
    const struct mount_spec *deployed = mount_find(deployed_service(t), mount->target);
    const struct tree *user = tree_get(t->volume_users, volume->key);
    const char *name = arena_printf(t->mem, "%s" VOLUME_TMPFS_SUFFIX, tree_text(volume, "name"));

    if (!user || *user->text)
        return;
    if (t->spec->every_host || (deployed && deployed->kind == MOUNT_KIND_TMPFS)) {
        translation_note(
            t, "the tmpfs %s is NOT shared with other services; a volume without driver_opts is",
            volume->key);
        return;
    }
    mount->kind = MOUNT_KIND_VOLUME;
    mount->volume = bytes_str(name);
    mount->options = (struct bytes){0};
    translation_note(
        t, "the shared tmpfs %s is the volume %s: it is on disk, and its options have no effect",
        volume->key, name);
}

static void mount_volume(struct mount_builder *m, const struct tree *item)
{
    struct translation *t = m->t;
    const struct tree *volume =
        tree_get(tree_get(t->project->model, "volumes"), tree_text(item, "source"));
    const struct tree *driver = tree_get(volume, "driver");
    struct mount_spec *mount = add_mount(m, MOUNT_KIND_VOLUME, tree_text(item, "target"));

    if (!mount)
        return;
    mount->read_only = tree_is_true(item, "read_only");
    mount->no_copy = tree_is_true(item, "volume.nocopy");
    mount->subpath = bytes_str(tree_text(item, "volume.subpath"));
    mount->volume = bytes_str(tree_text(volume, "name"));
    mount->must_exist = tree_is_true(volume, "external");
    if (driver && strcmp(driver->text, "local") != 0)
        translation_refuse(t, driver, "volumes.driver", "Kith has no Docker plugins");
    if (!volume)
        make_anonymous(t, mount);
    else if (has_driver_options(volume))
        apply_driver_options(t, mount, tree_get(volume, "driver_opts"));
    apply_volume_extension(t, mount, volume);
    if (volume && mount->kind == MOUNT_KIND_TMPFS)
        share_tmpfs(t, mount, volume);
}

static void mount_tmpfs(struct mount_builder *m, const struct tree *item)
{
    struct mount_spec *mount = add_mount(m, MOUNT_KIND_TMPFS, tree_text(item, "target"));
    long long size = tree_int(item, "tmpfs.size", 0), mode = tree_int(item, "tmpfs.mode", 0);
    const char *options = size ? arena_printf(m->t->mem, ",size=%lld", size) : "";

    if (mode)
        options = arena_printf(m->t->mem, "%s,mode=%llo", options, mode);
    if (!mount)
        return;
    mount->options = bytes_str(options + (*options == ','));
    mount->read_only = tree_is_true(item, "read_only");
}

static void mount_item(struct mount_builder *m, const struct tree *item)
{
    if (*tree_text(item, "target") != '/')
        compose_error(m->t->c, item->at, "volumes: the target must be an absolute path");
    else if (tree_is(item, "type", "bind"))
        mount_bind(m, item);
    else if (tree_is(item, "type", "volume"))
        mount_volume(m, item);
    else if (tree_is(item, "type", "tmpfs"))
        mount_tmpfs(m, item);
    else
        translation_refuse(m->t, item, "volumes.type", "use bind, volume or tmpfs");
}

static const struct service_spec *volumes_from_source(const struct translation *t,
                                                      const struct tree *item)
{
    return translation_spec_of(t,
                               arena_str(t->mem, bytes_of(item->text, strcspn(item->text, ":"))));
}

static void mount_volumes_from(struct mount_builder *m, const struct tree *item)
{
    struct translation *t = m->t;
    const struct service_spec *other = volumes_from_source(t, item);

    if (!other)
        translation_refuse(t, item, "volumes_from", "name a service of this project");
    for (uint32_t i = 0; other && i < other->container.mounts_n; i++) {
        const struct mount_spec *shared = &other->container.mounts[i];
        struct mount_spec *mount =
            shared->kind == MOUNT_KIND_TMPFS || shared->kind == MOUNT_KIND_SECRET
                ? NULL
                : add_mount(m, shared->kind, arena_str(t->mem, shared->target));

        if (!mount)
            continue;
        *mount = *shared;
        mount->read_only |= strcmp(strchrnul(item->text, ':'), ":ro") == 0;
        for (const struct local_mount *l = t->result->local; l; l = l->next) {
            if (l->mount == shared)
                add_local_mount(t, mount, l->path);
        }
    }
}

/* ---- secrets and configs ---- */

static uint32_t owner_id(struct translation *t, const struct tree *use, const char *key)
{
    const char *text = tree_text(use, key);
    char *end;
    unsigned long id = strtoul(text, &end, 10);

    if (*end || id >= UINT32_MAX)
        compose_error(t->c, use->at, "%s must be a number", key);
    return (uint32_t)id;
}

struct bytes translation_external_secret(struct translation *t, const struct tree *declared)
{
    char *name = arena_str(t->mem, bytes_str(tree_text(declared, "name")));

    for (char *p = name; *p; p++) /* the names of Kith's secrets are DNS labels */
        *p = (char)(isalnum((unsigned char)*p) ? tolower((unsigned char)*p) : '-');
    return bytes_str(name);
}

struct bytes translation_read_secret(struct translation *t, const struct tree *declared)
{
    const struct tree *file = tree_get(declared, "file");
    const struct tree *variable = tree_get(declared, "environment");
    struct bytes value = bytes_str(tree_text(declared, "content"));

    if (file)
        (void)compose_read(t->c, &t->project->files, file->text, /* as_text= */ false, file->at,
                           &value);
    else if (variable && interpolate_lookup(&t->project->scope, variable->text))
        value = bytes_str(interpolate_lookup(&t->project->scope, variable->text));
    else if (variable)
        compose_error(t->c, variable->at, "%s is not set: set it in the environment or in .env",
                      variable->text);
    if (value.len <= BUNDLE_ENTRY_VALUE_MAX)
        return value;
    compose_error(t->c, declared->key_at, "%s exceeds %d KiB: mount it as a file under volumes",
                  declared->key, BUNDLE_ENTRY_VALUE_MAX / 1024);
    return (struct bytes){0};
}

/* Docker bind-mounts the file of a secret, so a private key keeps the mode that ssh and libpq demand. */
static void keep_secret_private(struct translation *t, struct mount_spec *mount,
                                const struct tree *use, const char *path)
{
    const struct mount_spec *deployed = mount_find(deployed_service(t), mount->target);
    const struct compose_files *files = &t->project->files;
    struct compose_file_info info;

    if (mount->mode || (deployed && !deployed->mode) || !files->describe ||
        !files->describe(files->arg, path, &info) || (info.mode & 0004))
        return;
    mount->mode = info.mode;
    if (!tree_get(use, "uid"))
        mount->uid = info.uid;
    if (!tree_get(use, "gid"))
        mount->gid = info.gid;
    translation_note(
        t, BYTES_FMT " has the mode %o of its file, and the owner %u; `mode` and `uid` change that",
        BYTES_ARG(mount->target), (unsigned)mount->mode, mount->uid);
}

/* A config from a file is uploaded like any local file. Other values may be secret, so they go into the encrypted
 * bundle. An external one refers to a secret of the cluster. */
static void mount_file(struct mount_builder *m, const char *kind, const struct tree *use)
{
    struct translation *t = m->t;
    const struct tree *declared =
        tree_get(tree_get(t->project->model, kind), tree_text(use, "source"));
    const char *target = tree_text(use, tree_get(use, "target") ? "target" : "source");
    bool secret = strcmp(kind, "secrets") == 0;
    struct mount_spec *mount = add_mount(
        m, MOUNT_KIND_SECRET, scalars_join_path(t->mem, secret ? "/run/secrets" : "/", target));

    if (!mount) {
        compose_error(t->c, use->at, "%s: another mount has the target %s", kind, target);
        return;
    }
    mount->read_only = true;
    mount->uid = owner_id(t, use, "uid");
    mount->gid = owner_id(t, use, "gid");
    mount->mode = (uint16_t)tree_int(use, "mode", 0);
    if (tree_is_true(declared, "external")) {
        mount->secret = translation_external_secret(t, declared);
    } else if (!secret && tree_get(declared, "file")) {
        mount->kind = MOUNT_KIND_CONTENT;
        add_local_mount(t, mount, tree_text(declared, "file"));
    } else {
        mount->secret =
            bytes_str(arena_printf(t->mem, SEALED_FILE_PREFIX "%u", t->bundle->files_n));
        m->files[t->bundle->files_n++] =
            (struct bundle_entry){mount->secret, translation_read_secret(t, declared)};
        if (tree_get(declared, "file"))
            keep_secret_private(t, mount, use, tree_text(declared, "file"));
    }
}

/* ---- all mounts of a service ---- */

static void mount_image_volumes(struct mount_builder *m)
{
    const struct image_metadata *image = m->t->image;

    for (uint32_t i = 0; image && i < image->volumes_n; i++) {
        struct mount_spec *mount =
            add_mount(m, MOUNT_KIND_SLOT, arena_str(m->t->mem, image->volumes[i]));

        if (mount)
            make_anonymous(m->t, mount);
    }
}

/* A persistent service stays so, because version 0.3.0 has counted the time zone as data. */
static bool stays_persistent(const struct translation *t, const struct mount_spec *mount)
{
    bool is_writable = mount->kind == MOUNT_KIND_HOST && !mount->read_only;
    const struct service_spec *deployed = is_writable ? deployed_service(t) : NULL;

    return deployed && deployed->data == DATA_KIND_PERSISTENT;
}

static void classify_persistence(struct translation *t)
{
    bool cache = tree_is(t->service, "x-kith.data", "cache");

    t->spec->disposable_files =
        cache && mount_has_writable_file(t->spec) && !t->options->mounts.has_old_hosts;
    /* The daemon rejects data that standby copies would not cover. */
    if (tree_find(t->service, "x-kith.data.copies"))
        return;
    for (uint32_t i = 0; i < t->spec->container.mounts_n; i++) {
        const struct mount_spec *mount = &t->spec->container.mounts[i];

        if (cache || (!mount_implies_state(mount) && !stays_persistent(t, mount)))
            continue;
        t->spec->data = DATA_KIND_PERSISTENT;
        translation_note_item(t, mount->target,
                              "cannot fail over: the mount keeps data on its host; "
                              "if the data may be lost, add `x-kith: {data: cache}`");
    }
}

static uint32_t count_mounts(const struct translation *t)
{
    static const char *const keys[] = {"volumes", "tmpfs", "secrets", "configs"};
    uint32_t count = t->image ? t->image->volumes_n : 0;
    const struct tree *item;

    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
        count += tree_count(tree_get(t->service, keys[i]));
    TREE_EACH (item, tree_get(t->service, "volumes_from"))
        count +=
            volumes_from_source(t, item) ? volumes_from_source(t, item)->container.mounts_n : 0;
    return count;
}

void translate_mounts(struct translation *t)
{
    uint32_t count = count_mounts(t);
    const struct tree *item;

    if (count > CONTAINER_SPEC_MOUNTS_MAX_ITEMS) {
        compose_error(t->c, t->service->key_at, "%s: a service has at most %d mounts",
                      t->service->key, CONTAINER_SPEC_MOUNTS_MAX_ITEMS);
        return;
    }
    uint32_t capacity = count && t->directories->count ? CONTAINER_SPEC_MOUNTS_MAX_ITEMS : count;
    struct mount_builder m = {.t = t,
                              .mounts = arena_array(t->mem, capacity, sizeof(*m.mounts)),
                              .sources = arena_array(t->mem, count, sizeof(const struct tree *)),
                              .capacity = capacity,
                              .targets = tree_new(t->c, TREE_MAP, t->service->at),
                              .files = arena_array(t->mem, count, sizeof(*m.files))};

    TREE_EACH (item, tree_get(t->service, "volumes"))
        mount_item(&m, item);
    TREE_EACH (item, tree_get(t->service, "tmpfs")) {
        size_t len = strcspn(item->text, ":");
        struct mount_spec *mount =
            add_mount(&m, MOUNT_KIND_TMPFS, arena_str(t->mem, bytes_of(item->text, len)));

        if (mount)
            mount->options = bytes_str(item->text + len + (item->text[len] == ':'));
        else
            compose_error(t->c, item->at, "tmpfs: another mount has this target");
    }
    TREE_EACH (item, tree_get(t->service, "secrets"))
        mount_file(&m, "secrets", item);
    TREE_EACH (item, tree_get(t->service, "configs"))
        mount_file(&m, "configs", item);
    TREE_EACH (item, tree_get(t->service, "volumes_from"))
        mount_volumes_from(&m, item);
    mount_image_volumes(&m);
    for (uint32_t i = 0, explicit_n = m.count; i < explicit_n; i++) {
        if (m.sources[i])
            mount_nested(&m, explicit_n, &m.mounts[i], m.sources[i]);
    }
    t->bundle->files = m.files;
    t->spec->container.mounts = m.mounts;
    t->spec->container.mounts_n = m.count;
    translate_inherit_defaults(t);
    classify_persistence(t);
}

/* ---- placement by host paths ---- */

bool compose_pin_to_host(struct service_spec *spec, struct bytes host, struct arena *mem)
{
    struct pair *require = arena_array(mem, spec->require_n + 1, sizeof(*require));

    if (spec->require_n >= SERVICE_SPEC_REQUIRE_MAX_ITEMS)
        return false;
    for (uint32_t i = 0; i < spec->require_n; i++) {
        if (bytes_equal_str(spec->require[i].key, HOST_NAME_TAG))
            return false;
        require[i] = spec->require[i];
    }
    require[spec->require_n++] = (struct pair){bytes_str(HOST_NAME_TAG), arena_bytes(mem, host)};
    spec->require = require;
    return true;
}

void translate_keep_host(struct translation *t)
{
    const struct service_spec *deployed = deployed_service(t);
    struct service_spec *spec = t->spec;

    if (!deployed || deployed->require_n != spec->require_n + 1 || spec->every_host ||
        spec->distinct_hosts)
        return;
    const struct pair *pin = &deployed->require[spec->require_n];

    for (uint32_t i = 0; bytes_equal_str(pin->key, HOST_NAME_TAG) && i < spec->container.mounts_n;
         i++) {
        const struct mount_spec *mount = &spec->container.mounts[i];

        if (mount_is_host_data(mount) && compose_pin_to_host(spec, pin->value, t->mem))
            translation_note(t,
                             "stays on " BYTES_FMT " for " BYTES_FMT
                             "; a placement constraint overrides that",
                             BYTES_ARG(pin->value), BYTES_ARG(mount->host));
    }
}
