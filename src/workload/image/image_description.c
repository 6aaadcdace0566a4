#include "workload/image/image_description.h"

#include "core/wire/codec.h"
#include "core/wire/gen/push.h"
#include "lib/base/volume_names.h"
#include "workload/image/image_inspect.h"
#include "workload/runtime/images.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define ALGORITHM       "sha256:"
#define FACTS_MAX_BYTES (64u << 10) /* the facts must fit in one record of the cluster state */

const char *image_description_hex(const json_t *digest, struct arena *mem)
{
    const char *text = json_string_value(digest);
    size_t len = strlen(ALGORITHM);

    if (!text || strncmp(text, ALGORITHM, len) != 0 || !blob_digest_is_valid(bytes_str(text + len)))
        return NULL;
    return arena_str(mem, bytes_str(text + len));
}

const char *image_description_hash(struct bytes data, struct arena *mem)
{
    uint8_t sum[crypto_hash_sha256_BYTES];

    crypto_hash_sha256(sum, data.data, data.len);
    return sodium_bin2hex(arena_alloc(mem, BLOB_DIGEST_LEN + 1), BLOB_DIGEST_LEN + 1, sum,
                          sizeof(sum));
}

/* ---- reading ---- */

static bool read_layers(struct image_description *ret, const json_t *image, struct arena *mem,
                        struct buf *why)
{
    const json_t *ids = json_object_get(json_object_get(image, "rootfs"), "diff_ids");

    if (json_array_size(ids) > IMAGES_LAYERS_MAX) {
        buf_printf(why, "the image has %zu layers, and overlayfs mounts at most %d: merge some",
                   json_array_size(ids), IMAGES_LAYERS_MAX);
        return false;
    }
    ret->layers_n = (uint32_t)json_array_size(ids);
    ret->diff_ids = arena_array(mem, ret->layers_n + 1, sizeof(*ret->diff_ids));
    for (uint32_t i = 0; i < ret->layers_n; i++) {
        ret->diff_ids[i] = image_description_hex(json_array_get(ids, i), mem);
        if (!ret->diff_ids[i]) {
            buf_printf(why, "layer %u of the image has no SHA-256 digest", i + 1);
            return false;
        }
    }
    return true;
}

static bool read_facts(struct image_description *ret, struct arena *mem, struct buf *why)
{
    struct wire_error err;
    struct buf encoded = {0};

    if (!image_inspect_config(&ret->facts, ret->config, mem) || !ret->facts.platforms_n) {
        buf_str(why, "the image is not for Linux, or names no CPU architecture");
        return false;
    }
    if (wire_check(&image_metadata_struct, &ret->facts, &err)) {
        buf_printf(why, "the image is beyond Kith's limits: %s %s", err.field, err.why);
        return false;
    }
    ret->architecture = strchr(arena_str(mem, ret->facts.platforms[0]), '/') + 1;
    ret->facts.digest =
        bytes_str(arena_printf(mem, ALGORITHM "%s", image_description_hash(ret->config, mem)));
    image_metadata_encode(&encoded, &ret->facts);
    bool fits = encoded.len <= FACTS_MAX_BYTES;

    buf_deinit(&encoded);
    if (!fits)
        buf_printf(why, "the image's volumes, ports and health check exceed %u KiB",
                   FACTS_MAX_BYTES >> 10);
    return fits;
}

bool image_description_read(struct image_description *ret, struct bytes config, struct arena *mem,
                            struct buf *why)
{
    json_error_t error;

    *ret = (struct image_description){.config = config};
    if (!config.len || config.len > PUSH_IMAGE_CONFIG_MAX) {
        buf_printf(why, "the image's configuration is empty, or exceeds %d KiB",
                   PUSH_IMAGE_CONFIG_MAX >> 10);
        return false;
    }
    json_t *image =
        json_loadb((const char *)config.data, config.len, JSON_REJECT_DUPLICATES, &error);

    if (!image) {
        buf_printf(why, "the image's configuration is not JSON: %s", error.text);
        return false;
    }
    bool ok = read_layers(ret, image, mem, why) && read_facts(ret, mem, why);

    json_decref(image);
    return ok;
}

/* ---- making ---- */

static json_t *get_either_key(json_t *object, const char *key, const char *other_key)
{
    json_t *value = json_object_get(object, key);

    return value ? value : json_object_get(object, other_key);
}

/* Builders differ in whether they write empty values. */
static void set_if_nonempty(json_t *object, const char *key, json_t *value)
{
    if (json_string_length(value) || json_array_size(value) || json_object_size(value))
        json_object_set(object, key, value);
}

bool image_description_make(struct image_description *ret, json_t *image, struct arena *mem,
                            struct buf *why)
{
    static const char *const settings[] = {
        "Cmd",    "Entrypoint", "Env",  "ExposedPorts", "Healthcheck",
        "Labels", "StopSignal", "User", "Volumes",      "WorkingDir"};
    json_t *reduced =
        json_pack("{s:{}, s:{s:s, s:[]}}", "config", "rootfs", "type", "layers", "diff_ids");
    json_t *config = json_object_get(reduced, "config");

    set_if_nonempty(reduced, "architecture", get_either_key(image, "architecture", "Architecture"));
    set_if_nonempty(reduced, "os", get_either_key(image, "os", "Os"));
    set_if_nonempty(
        json_object_get(reduced, "rootfs"), "diff_ids",
        get_either_key(get_either_key(image, "rootfs", "RootFS"), "diff_ids", "Layers"));
    /* Podman has it at the top level. */
    set_if_nonempty(config, "Healthcheck", get_either_key(image, "Healthcheck", "HealthCheck"));
    for (size_t i = 0; i < sizeof(settings) / sizeof(*settings); i++)
        set_if_nonempty(config, settings[i],
                        json_object_get(get_either_key(image, "config", "Config"), settings[i]));
    char *text = json_dumps(reduced, JSON_COMPACT | JSON_SORT_KEYS);
    struct bytes kept = arena_bytes(mem, bytes_str(text ? text : ""));

    free(text);
    json_decref(reduced);
    return image_description_read(ret, kept, mem, why);
}
