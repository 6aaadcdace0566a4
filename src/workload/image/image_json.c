#include "workload/image/image_json.h"

#include "core/wire/text.h"
#include "lib/base/capabilities.h"
#include "workload/image/image_seccomp.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

/* ---- OCI layout ---- */

/* Returns the 64 hexadecimal digits after "sha256:", or NULL. Strict, because the result is used in paths. */
static const char *parse_digest(const json_t *text)
{
    static const char algorithm[] = "sha256:";
    const char *digest = json_string_value(text);

    if (!digest || strncmp(digest, algorithm, strlen(algorithm)) != 0)
        return NULL;
    digest += strlen(algorithm);
    return strlen(digest) == 64 && strspn(digest, "0123456789abcdef") == 64 ? digest : NULL;
}

static const char *digest_of(const json_t *descriptor)
{
    return parse_digest(json_object_get(descriptor, "digest"));
}

static json_t *load_json(const char *path, struct buf *why)
{
    json_error_t error;
    json_t *ret = json_load_file(path, JSON_REJECT_DUPLICATES, &error);

    if (!ret)
        buf_printf(why, "its description is invalid: %s", error.text);
    return ret;
}

static json_t *load_blob(const char *layout, const json_t *descriptor, struct buf *why)
{
    char path[PATH_MAX];
    const char *digest = digest_of(descriptor);

    if (!digest ||
        snprintf(path, sizeof(path), "%s/blobs/sha256/%s", layout, digest) >= (int)sizeof(path)) {
        buf_str(why, "its description is invalid: no SHA-256 digest");
        return NULL;
    }
    return load_json(path, why);
}

static uint32_t read_texts(const struct bytes **ret, const json_t *list, struct arena *mem)
{
    struct bytes *texts = arena_array(mem, json_array_size(list) + 1, sizeof(*texts));
    uint32_t n = 0;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));

        if (text)
            texts[n++] = arena_bytes(mem, bytes_str(text));
    }
    *ret = texts;
    return n;
}

static void read_env(struct image_config *ret, const json_t *list, struct arena *mem)
{
    struct pair *env = arena_array(mem, json_array_size(list) + 1, sizeof(*env));

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        const char *equals = text ? strchr(text, '=') : NULL;

        if (!equals || equals == text)
            continue;
        env[ret->env_n].key = arena_bytes(mem, bytes_of(text, (size_t)(equals - text)));
        env[ret->env_n++].value = arena_bytes(mem, bytes_str(equals + 1));
    }
    ret->env = env;
}

/* Volumes are only used for a warning, so an excess is truncated instead of refusing the image. */
static void read_volumes(struct image_config *ret, json_t *map, struct arena *mem)
{
    struct bytes *paths = arena_array(mem, IMAGE_CONFIG_VOLUMES_MAX_ITEMS, sizeof(*paths));

    for (void *at = json_object_iter(map); at && ret->volumes_n < IMAGE_CONFIG_VOLUMES_MAX_ITEMS;
         at = json_object_iter_next(map, at))
        paths[ret->volumes_n++] =
            wire_text_sanitize(mem, bytes_str(json_object_iter_key(at)), IMAGE_CONFIG_VOLUMES_MAX);
    ret->volumes = paths;
}

static struct bytes read_text(const json_t *map, const char *key, struct arena *mem)
{
    const char *text = json_string_value(json_object_get(map, key));

    return text ? arena_bytes(mem, bytes_str(text)) : (struct bytes){0};
}

static int read_config(struct image_config *ret, const json_t *image, struct arena *mem,
                       struct buf *why)
{
    const json_t *config = json_object_get(image, "config");
    struct wire_error err;

    *ret = (struct image_config){.workdir = read_text(config, "WorkingDir", mem),
                                 .user = read_text(config, "User", mem)};
    ret->entrypoint_n = read_texts(&ret->entrypoint, json_object_get(config, "Entrypoint"), mem);
    ret->command_n = read_texts(&ret->command, json_object_get(config, "Cmd"), mem);
    read_env(ret, json_object_get(config, "Env"), mem);
    read_volumes(ret, json_object_get(config, "Volumes"), mem);
    if (wire_check(&image_config_struct, ret, &err) == 0)
        return 0;
    buf_printf(why, "its description exceeds Kith's limits: %s: %s", err.field, err.why);
    return 1;
}

static int read_layers(struct image_manifest *ret, const json_t *manifest, const json_t *image,
                       struct arena *mem, struct buf *why)
{
    const json_t *blobs = json_object_get(manifest, "layers");
    const json_t *diff_ids = json_object_get(json_object_get(image, "rootfs"), "diff_ids");
    size_t n = json_array_size(blobs);

    if (n > IMAGES_LAYERS_MAX) {
        buf_printf(why, "it has %zu layers, and overlayfs mounts at most %d", n, IMAGES_LAYERS_MAX);
        return 1;
    }
    if (n != json_array_size(diff_ids)) {
        buf_printf(why, "its manifest has %zu layers, but its configuration has %zu", n,
                   json_array_size(diff_ids));
        return 1;
    }
    struct image_layer *layers = arena_array(mem, n + 1, sizeof(*layers));

    for (size_t i = 0; i < n; i++) {
        const char *blob = digest_of(json_array_get(blobs, i));
        const char *diff_id = parse_digest(json_array_get(diff_ids, i));

        if (!blob || !diff_id) {
            buf_printf(why, "its layer %zu has no SHA-256 digest", i + 1);
            return 1;
        }
        layers[i].blob = arena_str(mem, bytes_str(blob));
        layers[i].diff_id = arena_str(mem, bytes_str(diff_id));
    }
    ret->layers = layers;
    ret->layers_n = (uint32_t)n;
    return 0;
}

int image_json_read_manifest(struct image_manifest *ret, const char *layout, struct arena *mem,
                             struct buf *why)
{
    char path[PATH_MAX];
    int rc = 1;

    if (snprintf(path, sizeof(path), "%s/index.json", layout) >= (int)sizeof(path))
        return 1;
    json_t *index = load_json(path, why);
    const json_t *first = json_array_get(json_object_get(index, "manifests"), 0);
    json_t *manifest = index ? load_blob(layout, first, why) : NULL;
    json_t *image = manifest ? load_blob(layout, json_object_get(manifest, "config"), why) : NULL;

    if (image) {
        ret->digest = arena_str(mem, bytes_str(digest_of(first)));
        ret->config_digest =
            arena_str(mem, bytes_str(digest_of(json_object_get(manifest, "config"))));
        ret->architecture = arena_str(mem, read_text(image, "architecture", mem));
        rc = read_config(&ret->config, image, mem, why) ||
             read_layers(ret, manifest, image, mem, why);
    }
    json_decref(image);
    json_decref(manifest);
    json_decref(index);
    return rc;
}

/* ---- seccomp ---- */

/* This machine's architecture, in the Go-style naming of the profile. */
static const char *machine_arch(void)
{
    static const struct {
        const char *kernel, *go;
    } names[] = {{"x86_64", "amd64"}, {"aarch64", "arm64"}, {"armv7l", "arm"}, {"i686", "x86"}};
    static struct utsname u;

    uname(&u);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(u.machine, names[i].kernel) == 0)
            return names[i].go;
    }
    return u.machine;
}

static bool list_contains(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));

        if (item && strcmp(item, text) == 0)
            return true;
    }
    return false;
}

/* True if the running kernel is older than a rule's minKernel, such as "4.8". */
static bool is_kernel_older(const char *kernel)
{
    struct utsname u;
    unsigned major = 0, minor = 0, own_major = 0, own_minor = 0;

    uname(&u);
    if (!kernel || sscanf(kernel, "%u.%u", &major, &minor) != 2 ||
        sscanf(u.release, "%u.%u", &own_major, &own_minor) != 2)
        return false;
    return own_major < major || (own_major == major && own_minor < minor);
}

static bool has_capability(const json_t *capability, uint64_t set)
{
    return json_is_string(capability) &&
           (capabilities_parse(bytes_str(json_string_value(capability))) & set);
}

static bool rule_applies(const json_t *rule, uint64_t capabilities)
{
    const json_t *in = json_object_get(rule, "includes"), *out = json_object_get(rule, "excludes");
    const json_t *arches = json_object_get(in, "arches"), *caps = json_object_get(in, "caps");

    if (json_array_size(arches) && !list_contains(arches, machine_arch()))
        return false;
    if (list_contains(json_object_get(out, "arches"), machine_arch()) ||
        is_kernel_older(json_string_value(json_object_get(in, "minKernel"))))
        return false;
    for (size_t i = 0; i < json_array_size(caps); i++) {
        if (!has_capability(json_array_get(caps, i), capabilities))
            return false;
    }
    caps = json_object_get(out, "caps");
    for (size_t i = 0; i < json_array_size(caps); i++) {
        if (has_capability(json_array_get(caps, i), capabilities))
            return false;
    }
    return true;
}

/* Copies only the given keys, because the profile has others that the OCI runtime specification lacks. */
static json_t *pick_keys(const json_t *from, const char *const *keys)
{
    json_t *ret = json_object();

    for (; *keys; keys++) {
        json_t *value = json_object_get(from, *keys);

        if (value && !json_is_null(value))
            json_object_set(ret, *keys, value);
    }
    return ret;
}

static json_t *list_architectures(const json_t *profile)
{
    const char *own = strcmp(machine_arch(), "amd64") == 0   ? "SCMP_ARCH_X86_64"
                      : strcmp(machine_arch(), "arm64") == 0 ? "SCMP_ARCH_AARCH64"
                                                             : "";
    const json_t *map = json_object_get(profile, "archMap");

    for (size_t i = 0; i < json_array_size(map); i++) {
        const json_t *item = json_array_get(map, i);
        json_t *name = json_object_get(item, "architecture");

        if (!json_is_string(name) || strcmp(json_string_value(name), own) != 0)
            continue;
        json_t *ret = json_array();

        json_array_append(ret, name);
        json_array_extend(ret, json_object_get(item, "subArchitectures"));
        return ret;
    }
    return json_array();
}

int image_json_convert_seccomp(struct buf *out, const char *path, uint64_t capabilities,
                               bool hardened, struct buf *why)
{
    static const char *const profile_keys[] = {"defaultAction", "defaultErrnoRet", NULL};
    static const char *const rule_keys[] = {"names", "action", "errnoRet", "args", NULL};
    json_t *profile = load_json(path, why);

    if (!profile)
        return 1;
    json_t *ret = pick_keys(profile, profile_keys), *rules = json_array();
    const json_t *all = json_object_get(profile, "syscalls");

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (rule_applies(json_array_get(all, i), capabilities))
            json_array_append_new(rules, pick_keys(json_array_get(all, i), rule_keys));
    }
    if (hardened)
        image_seccomp_harden(rules, capabilities);
    json_object_set_new(ret, "architectures", list_architectures(profile));
    json_object_set_new(ret, "syscalls", rules);
    char *text = json_dumps(ret, JSON_COMPACT);

    buf_str(out, text ? text : "");
    free(text);
    json_decref(ret);
    json_decref(profile);
    return 0;
}
