#include "formats/spec/keys/container_keys.h"

#include "core/wire/mount_traits.h"
#include "formats/spec/container_settings.h"
#include "lib/base/variables.h"

#include <string.h>

#define OCI "oci:"

static bool is_absolute(struct bytes text)
{
    return text.len > 0 && text.data[0] == '/';
}

static bool is_between(uint8_t letter, uint8_t low, uint8_t high)
{
    return letter >= low && letter <= high;
}

/* Checks only the characters of an image reference, HOST:PORT/PATH/NAME:TAG@DIGEST. */
static bool is_reference(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t letter = text.data[i];
        bool alnum = is_between(letter, 'a', 'z') || is_between(letter, 'A', 'Z') ||
                     is_between(letter, '0', '9');

        if (!alnum && (i == 0 || !strchr("._-/:@", letter)))
            return false;
    }
    return text.len > 0;
}

/* Accepts an absolute path, then a tag after the last colon. */
static bool is_oci_layout(struct bytes text)
{
    const uint8_t *colon = memrchr(text.data, ':', text.len);
    size_t path = colon ? (size_t)(colon - text.data) : 0;

    return path > 1 && is_absolute(text) &&
           is_reference(bytes_of(colon + 1, text.len - path - 1)) &&
           !memchr(text.data, '\n', text.len);
}

void container_read_image(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;
    struct schema_key text = *key;
    struct bytes *image = &spec->container.image;

    text.type = SCHEMA_TEXT;
    text.offset = offsetof(struct service_spec, container.image);
    schema_read_value(c, &text, node, spec);
    if (!image->len)
        return;
    if (image->len > strlen(OCI) && memcmp(image->data, OCI, strlen(OCI)) == 0) {
        if (!is_oci_layout(bytes_of(image->data + strlen(OCI), image->len - strlen(OCI))))
            schema_refuse(c, key, node->at,
                          "an OCI layout must be oci:PATH:TAG, with an absolute path");
    } else if (!is_reference(*image)) {
        schema_refuse(c, key, node->at, "is not a valid image name");
    }
}

void container_read_args(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;
    struct schema_key list = *key;

    list.type = SCHEMA_TEXTS;
    list.offset = offsetof(struct service_spec, argv);
    list.offset_n = offsetof(struct service_spec, argv_n);
    schema_read_value(c, &list, node, spec);
    spec->container.use_entrypoint = true;
}

/* ---- volumes ---- */

struct volume_entry { /* an item of `volumes` in the file */
    struct bytes data, host, at;
    bool read_only;
};

static const struct schema_key volume_keys[] = {
    {"data", "data: /var/lib/x", SCHEMA_TEXT, .offset = offsetof(struct volume_entry, data),
     .min = 1, .max = VOLUME_SPEC_TARGET_MAX},
    {"host", "host: /srv/x", SCHEMA_TEXT, .offset = offsetof(struct volume_entry, host), .min = 1,
     .max = VOLUME_SPEC_HOST_MAX},
    {"at", "at: /srv", SCHEMA_TEXT, .offset = offsetof(struct volume_entry, at), .min = 1,
     .max = VOLUME_SPEC_TARGET_MAX},
    {"read_only", "read_only: true", SCHEMA_BOOL,
     .offset = offsetof(struct volume_entry, read_only)},
};
const struct schema container_volume_schema = {"a volume", "volumes.", volume_keys,
                                               SCHEMA_COUNT(volume_keys)};

/* A ".." component could escape from the intended directory. */
static bool has_dot_dot(struct bytes path)
{
    for (size_t i = 0; i + 2 < path.len; i++) {
        if (memcmp(path.data + i, "/..", 3) == 0 && (i + 3 == path.len || path.data[i + 3] == '/'))
            return true;
    }
    return false;
}

static void read_volume(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, struct volume_spec *ret)
{
    struct volume_entry v = {0};

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    schema_read(c, &container_volume_schema, node, &v);
    *ret = (struct volume_spec){
        .target = v.data.len ? v.data : v.at, .host = v.host, .read_only = v.read_only};
    if (!v.data.len == !v.host.len || (v.data.len && v.at.len))
        schema_refuse(c, key, node->at,
                      "a volume must be {data: PATH}, which is stored in the slot's data "
                      "directory, or {host: DIRECTORY, at: PATH}");
    else if (!is_absolute(ret->target) || ret->target.len == 1 || has_dot_dot(ret->target) ||
             (v.host.len && !is_absolute(v.host)))
        schema_refuse(c, key, node->at, "paths must be absolute, and cannot be / itself");
}

void container_read_volumes(struct schema_context *c, const struct schema_key *key,
                            const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;

    if (!schema_expect(c, key, node, YAML_LIST))
        return;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    struct volume_spec *volumes = arena_array(c->mem, node->count, sizeof(*volumes));
    uint32_t count = 0;

    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_volume(c, key, item, &volumes[count++]);
    spec->container.volumes = volumes;
    spec->container.volumes_n = count;
}

/* ---- ports ---- */

static void read_port_or_auto(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field)
{
    struct schema_key number = *key;

    if (node->kind == YAML_TEXT && bytes_equal_str(node->text, "auto"))
        return;
    number.type = SCHEMA_U32;
    number.offset = 0;
    schema_read_value(c, &number, node, field);
}

struct port { /* an item of `ports` in the file */
    uint32_t port, inside;
};

static const struct schema_key port_keys[] = {
    {"port", "port: 8080, or auto", SCHEMA_CUSTOM, .offset = offsetof(struct port, port),
     .read = read_port_or_auto, .min = 1, .max = UINT16_MAX},
    {"inside", "inside: 80", SCHEMA_U32, .required = true, .offset = offsetof(struct port, inside),
     .min = 1, .max = UINT16_MAX},
};
const struct schema container_port_schema = {"a port", "ports.", port_keys,
                                             SCHEMA_COUNT(port_keys)};

void container_read_port(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, struct port_spec *ret)
{
    struct port port = {0};

    (void)key;
    schema_read(c, &container_port_schema, node, &port);
    ret->port = (uint16_t)port.port;
    ret->container_port = (uint16_t)port.inside;
}

/* ---- constraints between keys ---- */

bool container_has_data(const struct container_spec *container)
{
    for (uint32_t i = 0; i < container->mounts_n; i++) {
        if (mount_implies_state(&container->mounts[i]))
            return true;
    }
    return mount_has_slot_data(container);
}

/* ${data} is a host path, which is meaningless inside a container. */
static void refuse_data_variable(struct schema_context *c, const struct yaml_node *texts)
{
    for (const struct yaml_node *item = texts ? texts->items : NULL; item; item = item->next) {
        struct variable v = {0};

        while (variable_next(item->text, v.end, &v)) {
            if (bytes_equal_str(v.name, "data"))
                spec_error(c->errors, item->at,
                           "${data} is not available in a container: write volumes: [{data: "
                           "/var/lib/x}], and use that path here");
        }
    }
}

static void refuse_without_image(struct schema_context *c, const struct yaml_node *node,
                                 const char *key)
{
    if (node)
        spec_error(c->errors, node->key_at,
                   "%s: applies only to containers: write run: {image: NAME}", key);
}

/* Refuses ${data} in the `exec` of a check or hook. */
static void refuse_data_in_exec(struct schema_context *c, const struct yaml_node *document,
                                const char *key)
{
    const struct yaml_node *node = yaml_get(document, key);

    refuse_data_variable(c, node ? yaml_get(node, "exec") : NULL);
}

void container_check(struct schema_context *c, const struct service_spec *spec,
                     const struct yaml_node *document)
{
    const struct yaml_node *run = yaml_get(document, "run");

    if (!run || run->kind != YAML_MAP)
        return;
    const struct yaml_node *exec = yaml_get(run, "exec"), *args = yaml_get(run, "args");

    if (!yaml_get(run, "image")) {
        refuse_without_image(c, args, "run.args");
        refuse_without_image(c, yaml_get(run, "workdir"), "run.workdir");
        refuse_without_image(c, yaml_get(run, "hosts"), "run.hosts");
        refuse_without_image(c, yaml_get(document, "volumes"), "volumes");
        refuse_without_image(c, yaml_get(document, "mounts"), "mounts");
        refuse_without_image(c, yaml_get(document, "container"), "container");
        for (uint32_t i = 0; i < spec->ports_n; i++) {
            if (spec->ports[i].container_port)
                refuse_without_image(c, yaml_get(document, "ports"), "ports.inside");
        }
        if (!exec && !args && !yaml_get(run, "function"))
            spec_error(c->errors, run->at,
                       "run.exec is missing; write exec: [prog, arg], or image: NAME");
        if (spec->user.len && is_between(spec->user.data[0], '0', '9'))
            spec_error(c->errors, yaml_locate(document, "user"),
                       "user: is not a valid user name; write user: www-data");
        return;
    }
    container_settings_check(c, spec, yaml_get(document, "container"));
    if (yaml_get(run, "workdir") && spec->container.workdir.len &&
        spec->container.workdir.data[0] != '/')
        spec_error(c->errors, yaml_locate(run, "workdir"),
                   "run.workdir: must be an absolute path; write workdir: /app");
    if (exec && args)
        spec_error(c->errors, args->key_at,
                   "run.args: cannot be used with exec, which replaces the image's command and "
                   "arguments: remove one");
    refuse_data_variable(c, exec);
    refuse_data_variable(c, args);
    refuse_data_variable(c, yaml_get(document, "env"));
    refuse_data_in_exec(c, document, "check");
    refuse_data_in_exec(c, document, "startup");
    refuse_data_in_exec(c, document, "liveness");
    refuse_data_in_exec(c, document, "before_start");
    refuse_data_in_exec(c, document, "before_stop");
    if (yaml_get(document, "backup"))
        refuse_data_in_exec(c, yaml_get(document, "backup"), "before");
}
