#include "workload/image/image_local.h"

#include "workload/image/image_docker_store.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns the length of a transport prefix such as "oci:", or 0. */
static size_t transport_len(const char *source)
{
    static const char *const transports[] = {"oci:", "oci-archive:", "docker-archive:"};

    for (size_t i = 0; i < sizeof(transports) / sizeof(*transports); i++) {
        if (strncmp(source, transports[i], strlen(transports[i])) == 0)
            return strlen(transports[i]);
    }
    return 0;
}

bool image_local_is_file(const char *source)
{
    size_t len = strlen(source);

    return transport_len(source) || *source == '/' || *source == '.' ||
           (len > 4 && strcmp(source + len - 4, ".tar") == 0);
}

/* ---- opening ---- */

static void alloc_packed_layers(struct image_local *image, struct image_work *w)
{
    image->packed =
        arena_array(&w->mem, image->files.description.layers_n + 1, sizeof(*image->packed));
}

static bool describe_image(struct image_local *ret, struct image_work *w, json_t *inspected)
{
    json_int_t size = json_integer_value(json_object_get(inspected, "Size"));

    ret->id = arena_str(&w->mem, bytes_str(json_string_value(json_object_get(inspected, "Id"))));
    ret->bytes = size > 0 ? (uint64_t)size : 0;
    if (ret->builder == BUILDER_DOCKER)
        ret->docker_store = image_docker_store_find(inspected, &w->mem);
    buf_reset(&w->why);
    bool ok = image_description_make(&ret->files.description, inspected, &w->mem, &w->why);

    json_decref(inspected);
    alloc_packed_layers(ret, w);
    return ok;
}

bool image_local_open(struct image_local *ret, struct image_work *w, const char *name,
                      enum builder_kind builder)
{
    const char *reasons = "";

    for (enum builder_kind kind = BUILDER_DOCKER; kind < BUILDER_ANY; kind++) {
        if (builder != BUILDER_ANY && builder != kind)
            continue;
        json_t *inspected = image_builder_inspect(kind, w, name);

        *ret = (struct image_local){.builder = kind, .files.name = name};
        if (inspected)
            return describe_image(ret, w, inspected);
        reasons = arena_printf(&w->mem, "%s\n  %s", reasons, buf_cstr(&w->why));
    }
    return image_work_fail(w, "this machine has no image %s:%s\nBuild or pull it first", name,
                           reasons);
}

/* Only canonical architecture names are compared. Aliases such as aarch64 are left to the builder. */
static bool has_wrong_platform(const struct image_local *image, const char *platform,
                               struct arena *mem)
{
    const char *slash = strchr(platform, '/'), *wanted = slash ? slash + 1 : platform;
    const char *name = arena_printf(mem, " %.*s ", (int)strcspn(wanted, "/"), wanted);

    return strstr(" 386 amd64 arm arm64 ppc64le riscv64 s390x ", name) &&
           strcmp(name, arena_printf(mem, " %s ", image->files.description.architecture)) != 0;
}

/* The cache of buildah 1.28 ignores the platform, so a wrong result gets a second build without it. */
bool image_local_build(struct image_local *ret, struct image_work *w,
                       const struct image_builder *builder, const struct compose_build *build,
                       const char *platform)
{
    for (int tries = 0; tries < 2; tries++) {
        const char *id = image_builder_build(builder, w, build, platform, /* cached= */ tries == 0);

        /* Fall back to the name if the builder does not find the image by the ID that it reported. */
        if (!id || (!image_local_open(ret, w, id, builder->kind) &&
                    !image_local_open(ret, w, build->image, builder->kind)))
            return false;
        if (!has_wrong_platform(ret, platform, &w->mem))
            return true;
    }
    return image_work_fail(
        w,
        "%s: %s has built an image for %s, not for %s: check that the base image exists for that platform",
        build->service, image_builder_name(builder->kind), ret->files.description.architecture,
        platform);
}

bool image_local_open_file(struct image_local *ret, struct image_work *w, const char *source,
                           const char *architecture)
{
    char *path = arena_str(&w->mem, bytes_str(source + transport_len(source)));
    char *name = access(path, F_OK) == 0 ? NULL : strchr(path, ':');
    struct stat st;

    *ret = (struct image_local){.builder = BUILDER_ANY};
    if (name)
        *name++ = '\0';
    if (stat(path, &st) != 0)
        return image_work_fail(w, "cannot read %s: %s", path, strerror(errno));
    const char *directory = S_ISDIR(st.st_mode) ? path : image_work_make_directory(w);
    const char *const tar[] = {"tar", "--force-local", "-xf", path, "--no-same-owner",
                               "-C",  directory,       NULL};

    if (!directory ||
        (directory != path && !image_work_run(w, &(struct image_command){.argv = tar})) ||
        !image_files_read(&ret->files, w, directory, name, architecture))
        return image_work_fail(w, "cannot read an image from %s: %s", path, buf_cstr(&w->why));
    alloc_packed_layers(ret, w);
    return true;
}

/* ---- packing ---- */

struct wanted {
    const uint32_t *positions;
    uint32_t count;
    uint64_t max_bytes;
};

static bool pack_files(struct image_local *image, struct image_work *w, const struct wanted *wanted,
                       const char *const *paths)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        uint32_t at = wanted->positions[i];

        if (!image->packed[at].path &&
            !image_pack(&image->packed[at], w, paths[at], image->files.description.diff_ids[at],
                        wanted->max_bytes))
            return false;
    }
    return true;
}

/* Returns whether all wanted layers are packed. */
static bool pack_without_export(struct image_local *image, struct image_work *w,
                                const struct wanted *wanted)
{
    const struct image_description *d = &image->files.description;

    for (uint32_t i = 0; i < wanted->count; i++) {
        uint32_t at = wanted->positions[i];

        if (image->packed[at].path)
            continue;
        const char *path =
            image->docker_store ? image_docker_store_export(w, image->docker_store, d, at) : NULL;

        if (!path || !image_pack(&image->packed[at], w, path, d->diff_ids[at], wanted->max_bytes))
            return false;
        unlink(path);
    }
    return true;
}

/* Returns the diff IDs of all other layers, NULL-terminated. */
static const char **list_unwanted(const struct image_description *d, const struct wanted *wanted,
                                  struct arena *mem)
{
    const char **all = arena_array(mem, d->layers_n + 1, sizeof(*all)), **next = all;

    for (uint32_t at = 0; at < d->layers_n; at++) {
        uint32_t i = 0;

        while (i < wanted->count && strcmp(d->diff_ids[wanted->positions[i]], d->diff_ids[at]) != 0)
            i++;
        if (i == wanted->count)
            *next++ = d->diff_ids[at];
    }
    return all;
}

bool image_local_pack(struct image_local *image, struct image_work *w, const uint32_t *positions,
                      uint32_t count, uint64_t max_bytes)
{
    const struct image_description *d = &image->files.description;
    struct wanted wanted = {positions, count, max_bytes};
    struct image_files exported;

    for (uint32_t i = 0; i < count; i++) {
        if (positions[i] >= d->layers_n)
            return image_work_fail(w, "the host asks for a layer that the image does not have");
    }
    if (image->builder == BUILDER_ANY)
        return pack_files(image, w, &wanted, image->files.paths);
    if (!image_pack_check_size(w, image->bytes, max_bytes))
        return false;
    if (pack_without_export(image, w, &wanted))
        return true;
    const char *directory = image_work_make_directory(w);

    if (!directory ||
        !image_builder_export(image->builder, w, image->id, d->architecture, directory,
                              list_unwanted(d, &wanted, &w->mem)) ||
        !image_files_read(&exported, w, directory, /* name= */ NULL, d->architecture))
        return false;
    if (exported.description.layers_n != d->layers_n)
        return image_work_fail(w, "%s has exported another image",
                               image_builder_name(image->builder));
    return pack_files(image, w, &wanted, exported.paths);
}
