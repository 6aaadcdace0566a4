#include "core/control/placement/backup_paths.h"

#include "core/control/catalog/service_data.h"
#include "core/wire/mount_traits.h"

#include <string.h>

/* Appends each component after a slash. Returns false if one is `..`, or has a NUL. */
static bool append_components(struct buf *out, struct bytes path)
{
    for (size_t at = 0, end = 0; at < path.len; at = end + 1) {
        for (end = at; end < path.len && path.data[end] != '/';)
            end++;
        struct bytes name = bytes_of(path.data + at, end - at);

        if (bytes_equal_str(name, "..") || memchr(name.data, 0, name.len))
            return false;
        if (name.len && !bytes_equal_str(name, ".")) {
            buf_byte(out, '/');
            buf_append(out, name.data, name.len);
        }
    }
    return true;
}

static const struct backup_part *find_part(const struct service_spec *spec,
                                           const struct backup_scope *scope,
                                           const struct data_item *item, struct arena *mem)
{
    bool is_volume = service_data_is_among(item, DATA_WRITABLE_VOLUMES);

    if (!is_volume && (!service_data_is_among(item, DATA_DIRECTORIES | DATA_SET(CACHE)) ||
                       (item->mount && item->mount->kind != MOUNT_KIND_SLOT)))
        return NULL;
    for (uint32_t k = 0; k < scope->parts_n; k++) {
        if (is_volume
                ? bytes_equal(scope->parts[k].name, backup_volume_dir_name(spec, item->source, mem))
                : scope->parts[k].directory.len > 0)
            return &scope->parts[k];
    }
    return NULL;
}

static struct bytes target_of(const struct data_item *item)
{
    return bytes_starts(item->target, bytes_str("/")) ? item->target : bytes_str("");
}

static const char *explain_absence(const struct service_spec *spec,
                                   const struct backup_scope *scope, struct bytes path,
                                   struct arena *mem)
{
    const char *known = "";

    SERVICE_DATA_FOREACH (item, spec, DATA_ALL) {
        if (find_part(spec, scope, &item, mem) && strlen(known) < 400)
            known = arena_printf(mem, "%s%s" BYTES_FMT, known, *known ? ", " : "",
                                 BYTES_ARG(item.target));
    }
    return arena_printf(mem, "its backups do not have %.200s, only what is below %s",
                        path.len ? arena_str(mem, path) : "/", known);
}

/* The layout of a data directory is that of workload/runner/mounts.c. */
static struct bytes locate_in_part(const struct data_item *item, struct bytes path,
                                   struct arena *mem)
{
    const struct mount_spec *m = item->mount;
    size_t skipped = m ? item->target.len : 0;
    struct buf file = {0};

    if (m && m->kind == MOUNT_KIND_SLOT)
        buf_printf(&file, "/@" BYTES_FMT "/data", BYTES_ARG(m->volume));
    if (m)
        (void)append_components(&file, m->subpath);
    (void)append_components(&file, bytes_of(path.data + skipped, path.len - skipped));
    struct bytes ret =
        arena_bytes(mem, file.len ? bytes_of(file.data + 1, file.len - 1) : bytes_str(""));

    buf_deinit(&file);
    return ret;
}

const char *backup_paths_find(struct backup_path *ret, const struct service_spec *spec,
                              const struct backup_scope *scope, struct bytes path,
                              struct arena *mem)
{
    struct buf clean = {0};
    struct data_item innermost = {0};
    bool is_valid = append_components(&clean, path), found = false;

    path = clean.len ? arena_bytes(mem, buf_bytes(&clean)) : bytes_str("");
    buf_deinit(&clean);
    if (!is_valid)
        return "a path cannot have `..` or a NUL";
    SERVICE_DATA_FOREACH (item, spec, DATA_ALL) {
        struct bytes target = target_of(&item);

        if ((!target.len || mount_path_is_within(target, path)) &&
            (!found || target.len > target_of(&innermost).len)) {
            innermost = item;
            found = true;
        }
    }
    ret->part = found ? find_part(spec, scope, &innermost, mem) : NULL;
    if (!ret->part)
        return explain_absence(spec, scope, path, mem);
    ret->file = locate_in_part(&innermost, path, mem);
    ret->is_mount = path.len == target_of(&innermost).len;
    return NULL;
}
