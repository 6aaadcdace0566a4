#include "workload/image/image_files.h"

#include "core/wire/image_reference.h"
#include "lib/base/name_syntax.h"
#include "lib/os/file.h"

#include <string.h>
#include <unistd.h>

#define JSON_MAX_BYTES  (8u << 20)
#define INDEX_DEPTH_MAX 4
#define BLOBS           "blobs/sha256/"

struct files_reader {
    struct image_work *w;
    const char *directory, *name, *architecture;
    json_t *loaded; /* an array that owns all documents */
    struct image_files *ret;
};

/* Rejects paths outside the directory, since a manifest could name any file on this machine. */
static const char *resolve_path(struct files_reader *r, const char *path)
{
    path += strncmp(path, "./", 2) == 0 ? 2 : 0;
    if (relpath_is_valid(bytes_str(path)))
        return arena_printf(&r->w->mem, "%s/%s", r->directory, path);
    image_work_fail(r->w, "its manifest names the file %s, which is not inside it", path);
    return NULL;
}

static bool is_damaged(const char *path, const struct buf *text, struct arena *mem)
{
    return strncmp(path, BLOBS, strlen(BLOBS)) == 0 &&
           strcmp(path + strlen(BLOBS), image_description_hash(buf_bytes(text), mem)) != 0;
}

/* `path` is relative to the directory. */
static json_t *load_json(struct files_reader *r, const char *path)
{
    struct buf text = {0};
    const char *full = path ? resolve_path(r, path) : NULL;

    if (!path)
        image_work_fail(r->w, "a manifest or configuration is missing");
    if (!full)
        return NULL;
    int rc = file_read(&text, full, JSON_MAX_BYTES);
    bool damaged = rc == 0 && is_damaged(path, &text, &r->w->mem);
    json_t *json = rc == 0 && !damaged ? json_loadb(buf_cstr(&text), text.len, 0, NULL) : NULL;

    buf_deinit(&text);
    if (json)
        json_array_append_new(r->loaded, json);
    else
        image_work_fail(r->w, "%s %s", path,
                        rc == FILE_ABSENT     ? "is missing"
                        : rc == FILE_TOO_LONG ? "exceeds 8 MiB"
                        : rc                  ? "cannot be read"
                        : damaged
                            ? "is damaged, and does not match its digest: export the image again"
                            : "is not JSON");
    return json;
}

static const char *get_string(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static const char *blob_path_of(struct files_reader *r, const json_t *descriptor)
{
    const char *sum = image_description_hex(json_object_get(descriptor, "digest"), &r->w->mem);

    return sum ? arena_printf(&r->w->mem, BLOBS "%s", sum) : NULL;
}

/* `layers` has paths or descriptors. */
static bool describe_image(struct files_reader *r, json_t *config, const json_t *layers)
{
    struct image_description *d = &r->ret->description;

    if (!config)
        return false;
    buf_reset(&r->w->why);
    if (!image_description_make(d, config, &r->w->mem, &r->w->why))
        return false;
    if (json_array_size(layers) != d->layers_n)
        return image_work_fail(r->w, "its manifest has %zu layers, but its configuration has %u",
                               json_array_size(layers), d->layers_n);
    r->ret->paths = arena_array(&r->w->mem, d->layers_n + 1, sizeof(*r->ret->paths));
    for (uint32_t i = 0; i < d->layers_n; i++) {
        const json_t *layer = json_array_get(layers, i);
        const char *path =
            json_is_string(layer) ? json_string_value(layer) : blob_path_of(r, layer);

        if (!path)
            return image_work_fail(r->w, "its layer %u has no SHA-256 digest", i + 1);
        r->ret->paths[i] = resolve_path(r, path);
        if (!r->ret->paths[i])
            return false;
    }
    return true;
}

/* ---- selecting the image ---- */

static bool is_same_name(const char *a, const char *b, struct arena *mem)
{
    struct image_owner any = {.kind = IMAGE_OWNER_CLUSTER};
    struct bytes full = image_reference_for_push(any, bytes_str(a), mem);

    return strcmp(a, b) == 0 ||
           (full.len && bytes_equal(full, image_reference_for_push(any, bytes_str(b), mem)));
}

/* Name number i of an entry of manifest.json or index.json; NULL past the last. */
static const char *get_entry_name(const json_t *entry, size_t i)
{
    const json_t *annotations = json_object_get(entry, "annotations");
    const char *full = get_string(annotations, "io.containerd.image.name");
    const char *tag = get_string(annotations, "org.opencontainers.image.ref.name");

    if (!annotations)
        return json_string_value(json_array_get(json_object_get(entry, "RepoTags"), i));
    return i == 0 && full ? full : i == (full ? 1u : 0u) ? tag : NULL;
}

static const json_t *choose_image(struct files_reader *r, const json_t *entries)
{
    for (size_t k = 0; k < json_array_size(entries); k++) {
        const json_t *entry = json_array_get(entries, k);
        const char *name = get_entry_name(entry, 0);

        for (size_t i = 1; r->name && name && !is_same_name(name, r->name, &r->w->mem); i++)
            name = get_entry_name(entry, i);
        if (r->name ? !name : json_array_size(entries) != 1)
            continue;
        r->ret->name = name ? arena_str(&r->w->mem, bytes_str(name)) : NULL;
        return entry;
    }
    if (r->name)
        image_work_fail(r->w, "it has no image called %s", r->name);
    else
        image_work_fail(r->w, "it has %zu images: choose one with :NAME after the path",
                        json_array_size(entries));
    return NULL;
}

static const json_t *choose_variant(struct files_reader *r, const json_t *entries)
{
    for (size_t k = 0; k < json_array_size(entries); k++) {
        const json_t *entry = json_array_get(entries, k),
                     *platform = json_object_get(entry, "platform");
        const char *os = get_string(platform, "os"),
                   *architecture = get_string(platform, "architecture");

        if (!platform || (os && architecture && strcmp(os, "linux") == 0 &&
                          strcmp(architecture, r->architecture) == 0))
            return entry;
    }
    image_work_fail(r->w, "it has no variant for linux/%s, the host's CPU architecture",
                    r->architecture);
    return NULL;
}

/* ---- the formats ---- */

static bool read_archive(struct files_reader *r)
{
    const json_t *entries = load_json(r, "manifest.json"),
                 *entry = entries ? choose_image(r, entries) : NULL;

    return entry && describe_image(r, load_json(r, get_string(entry, "Config")),
                                   json_object_get(entry, "Layers"));
}

static bool read_layout(struct files_reader *r)
{
    const json_t *index = load_json(r, "index.json");
    const json_t *entry = index ? choose_image(r, json_object_get(index, "manifests")) : NULL;

    for (int depth = 0; entry && depth < INDEX_DEPTH_MAX; depth++) {
        const json_t *manifest = load_json(r, blob_path_of(r, entry));
        const json_t *variants = json_object_get(manifest, "manifests");

        if (!variants)
            return manifest &&
                   describe_image(
                       r, load_json(r, blob_path_of(r, json_object_get(manifest, "config"))),
                       json_object_get(manifest, "layers"));
        entry = choose_variant(r, variants);
    }
    return entry &&
           image_work_fail(r->w, "its indexes are nested more than %d deep", INDEX_DEPTH_MAX);
}

/* `docker save` writes both formats, and its index may name variants that the archive lacks. */
bool image_files_read(struct image_files *ret, struct image_work *w, const char *directory,
                      const char *name, const char *architecture)
{
    struct files_reader r = {w, directory, name, architecture, json_array(), ret};

    *ret = (struct image_files){0};
    bool ok = access(arena_printf(&w->mem, "%s/manifest.json", directory), F_OK) == 0
                  ? read_archive(&r)
                  : read_layout(&r);

    json_decref(r.loaded);
    return ok;
}
