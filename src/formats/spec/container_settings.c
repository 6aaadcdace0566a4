#include "formats/spec/container_settings.h"

#include "core/wire/container_rules.h"
#include "formats/spec/units.h"
#include "formats/spec/yaml_write.h"

#include <inttypes.h>

#define FIELD(type, name)      .offset = offsetof(struct type, name)
#define LIST(type, name)       FIELD(type, name), .offset_n = offsetof(struct type, name##_n)
#define TEXT(type, name, most) SCHEMA_TEXT, FIELD(type, name), .min = 1, .max = (most)

/* ---- values ---- */

static void read_signed(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    bool negative = node->text.len > 0 && node->text.data[0] == '-';
    uint64_t magnitude;

    /* For signed keys, `min` is the magnitude of the lowest value. */
    if (units_parse_uint(bytes_of(node->text.data + negative, node->text.len - negative),
                         &magnitude) ||
        magnitude > (negative ? key->min : key->max))
        schema_refuse(c, key, node->at, "must be an integer from -%" PRIu64 " to %" PRIu64,
                      key->min, key->max);
    else
        *(int64_t *)field = negative ? -(int64_t)magnitude : (int64_t)magnitude;
}

static void read_mode(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    unsigned mode = 0;
    bool good = schema_expect(c, key, node, YAML_TEXT) && node->text.len <= 4;

    for (size_t i = 0; good && i < node->text.len; i++) {
        good = node->text.data[i] >= '0' && node->text.data[i] <= '7';
        mode = mode * 8 + (unsigned)(node->text.data[i] - '0');
    }
    if (good)
        *(uint16_t *)field = (uint16_t)mode;
    else if (node->kind == YAML_TEXT)
        schema_refuse(c, key, node->at, "must have at most four octal digits");
}

/* Allocates an array for the items of a list or map. Reports an error and returns NULL if the node has the wrong
 * kind or too many items. */
static void *alloc_items(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, enum yaml_kind kind, size_t size)
{
    if (!schema_expect(c, key, node, kind))
        return NULL;
    if (node->count <= key->max_items)
        return arena_array(c->mem, node->count + 1, size);
    schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
    return NULL;
}

/* ---- container ---- */

static const struct schema_key ulimit_keys[] = {
    {"soft", "soft: 1024", SCHEMA_CUSTOM, FIELD(ulimit_spec, soft), .read = read_signed,
     .required = true, .min = 1, .max = INT64_MAX},
    {"hard", "hard: 4096, or -1 for no limit", SCHEMA_CUSTOM, FIELD(ulimit_spec, hard),
     .read = read_signed, .required = true, .min = 1, .max = INT64_MAX},
};
static const struct schema ulimit_schema = {"a ulimit", "container.ulimits.", ulimit_keys,
                                            SCHEMA_COUNT(ulimit_keys)};

static void read_ulimits(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    struct container_spec *container = field;
    struct ulimit_spec *all = alloc_items(c, key, node, YAML_MAP, sizeof(*all));

    container->ulimits = all;
    for (const struct yaml_node *item = all ? node->items : NULL; item; item = item->next) {
        struct ulimit_spec *u = &all[container->ulimits_n++];

        u->name = item->key;
        if (item->kind == YAML_MAP) {
            schema_read(c, &ulimit_schema, item, u);
        } else {
            read_signed(c, &ulimit_keys[1], item, &u->hard);
            u->soft = u->hard;
        }
    }
}

static const struct schema_key device_keys[] = {
    {"host", "host: /dev/ttyUSB0", TEXT(device_spec, host, DEVICE_SPEC_HOST_MAX), .required = true},
    {"at", "at: /dev/ttyUSB0", TEXT(device_spec, target, DEVICE_SPEC_TARGET_MAX)},
    {"access", "access: rw", TEXT(device_spec, access, DEVICE_SPEC_ACCESS_MAX)},
};
static const struct schema device_schema = {"a device", "container.devices.", device_keys,
                                            SCHEMA_COUNT(device_keys)};

static void read_devices(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    struct container_spec *container = field;
    struct device_spec *all = alloc_items(c, key, node, YAML_LIST, sizeof(*all));

    container->devices = all;
    for (const struct yaml_node *item = all ? node->items : NULL; item; item = item->next) {
        struct device_spec *device = &all[container->devices_n++];

        if (item->kind == YAML_MAP)
            schema_read(c, &device_schema, item, device);
        else
            schema_read_value(c, &device_keys[0], item, device);
    }
}

static const struct schema_choice inits[] = {
    {"true", CONTAINER_INIT_YES, false}, {"false", CONTAINER_INIT_NO, false}, {NULL, 0, false}};

static const struct schema_key settings_keys[] = {
    {"digest", "digest: \"sha256:HEX\"", TEXT(container_spec, digest, CONTAINER_SPEC_DIGEST_MAX)},
    {"init", "init: true, or false", SCHEMA_CHOICE, FIELD(container_spec, init), .choices = inits},
    {"hostname", "hostname: db", TEXT(container_spec, hostname, CONTAINER_SPEC_HOSTNAME_MAX)},
    {"domainname", "domainname: example.com",
     TEXT(container_spec, domainname, CONTAINER_SPEC_DOMAINNAME_MAX)},
    {"read_only", "read_only: true", SCHEMA_BOOL, FIELD(container_spec, read_only)},
    {"shm_size", "shm_size: 256MiB", SCHEMA_SIZE, FIELD(container_spec, shm_bytes)},
    {"sysctls", "sysctls: {net.core.somaxconn: 1024}", SCHEMA_PAIRS, LIST(container_spec, sysctls),
     .max_items = CONTAINER_SPEC_SYSCTLS_MAX_ITEMS},
    {"cap_add", "cap_add: [NET_ADMIN]", SCHEMA_TEXTS, LIST(container_spec, cap_add),
     .max = CONTAINER_SPEC_CAP_ADD_MAX, .max_items = CONTAINER_SPEC_CAP_ADD_MAX_ITEMS},
    {"cap_drop", "cap_drop: [ALL]", SCHEMA_TEXTS, LIST(container_spec, cap_drop),
     .max = CONTAINER_SPEC_CAP_DROP_MAX, .max_items = CONTAINER_SPEC_CAP_DROP_MAX_ITEMS},
    {"no_new_privileges", "no_new_privileges: true", SCHEMA_BOOL,
     FIELD(container_spec, no_new_privileges)},
    {"unconfined", "unconfined: true", SCHEMA_BOOL, FIELD(container_spec, unconfined)},
    {"hardened", "hardened: true", SCHEMA_BOOL, FIELD(container_spec, hardened)},
    {"no_apparmor", "no_apparmor: true", SCHEMA_BOOL, FIELD(container_spec, no_apparmor)},
    {"privileged", "privileged: true", SCHEMA_BOOL, FIELD(container_spec, privileged)},
    {"groups", "groups: [audio, 1001]", SCHEMA_TEXTS, LIST(container_spec, groups), .min = 1,
     .max = CONTAINER_SPEC_GROUPS_MAX, .max_items = CONTAINER_SPEC_GROUPS_MAX_ITEMS},
    {"host_pid", "host_pid: true", SCHEMA_BOOL, FIELD(container_spec, host_pid)},
    {"host_ipc", "host_ipc: true", SCHEMA_BOOL, FIELD(container_spec, host_ipc)},
    {"tty", "tty: true", SCHEMA_BOOL, FIELD(container_spec, tty)},
    {"stdin_open", "stdin_open: true", SCHEMA_BOOL, FIELD(container_spec, stdin_open)},
    {"before_stop_user", "before_stop_user: root",
     TEXT(container_spec, before_stop_user, CONTAINER_SPEC_BEFORE_STOP_USER_MAX)},
    {"before_stop_workdir", "before_stop_workdir: /srv",
     TEXT(container_spec, before_stop_workdir, CONTAINER_SPEC_BEFORE_STOP_WORKDIR_MAX)},
    {"oom_score_adj", "oom_score_adj: 500", SCHEMA_CUSTOM, FIELD(container_spec, oom_score_adj),
     .read = read_signed, .min = 1000, .max = 1000},
    {"ulimits", "ulimits: {nofile: 65536}", SCHEMA_CUSTOM, .read = read_ulimits,
     .max_items = CONTAINER_SPEC_ULIMITS_MAX_ITEMS, .sub = &ulimit_schema, .named = true},
    {"devices", "devices: [/dev/ttyUSB0]", SCHEMA_CUSTOM, .read = read_devices,
     .max_items = CONTAINER_SPEC_DEVICES_MAX_ITEMS, .sub = &device_schema},
};
const struct schema container_settings_schema = {"container", "container.", settings_keys,
                                                 SCHEMA_COUNT(settings_keys)};

void container_settings_check(struct schema_context *c, const struct service_spec *spec,
                              const struct yaml_node *node)
{
    struct buf why = {0};

    if (node && !c->errors->count && !container_rules_check(spec, &why))
        spec_error(c->errors, node->key_at, "container: %s", buf_cstr(&why));
    buf_deinit(&why);
}

/* ---- mounts ---- */

/* The first keys are in the order of enum mount_kind. A mount has one of them. */
#define MOUNT_KINDS (MOUNT_KIND_SECRET + 1)

static const struct schema_key mount_keys[] = {
    {"volume", "volume: uploads", TEXT(mount_spec, volume, MOUNT_SPEC_VOLUME_MAX)},
    {"slot", "slot: data", TEXT(mount_spec, volume, MOUNT_SPEC_VOLUME_MAX)},
    {"host", "host: /srv/media", TEXT(mount_spec, host, MOUNT_SPEC_HOST_MAX)},
    {"content", "content: ./site", TEXT(mount_spec, content, MOUNT_SPEC_CONTENT_MAX)},
    {"tmpfs", "tmpfs: /tmp", TEXT(mount_spec, target, MOUNT_SPEC_TARGET_MAX)},
    {"device", "device: \":/export\"", TEXT(mount_spec, host, MOUNT_SPEC_HOST_MAX)},
    {"secret", "secret: db-password", TEXT(mount_spec, secret, MOUNT_SPEC_SECRET_MAX)},
    {"at", "at: /srv", TEXT(mount_spec, target, MOUNT_SPEC_TARGET_MAX)},
    {"subpath", "subpath: logs", TEXT(mount_spec, subpath, MOUNT_SPEC_SUBPATH_MAX)},
    {"seed", "seed: ./data", TEXT(mount_spec, seed, MOUNT_SPEC_SEED_MAX)},
    {"type", "type: nfs", TEXT(mount_spec, type, MOUNT_SPEC_TYPE_MAX)},
    {"options", "options: \"size=64m\"", TEXT(mount_spec, options, MOUNT_SPEC_OPTIONS_MAX)},
    {"read_only", "read_only: true", SCHEMA_BOOL, FIELD(mount_spec, read_only)},
    {"no_copy", "no_copy: true", SCHEMA_BOOL, FIELD(mount_spec, no_copy)},
    {"must_exist", "must_exist: true", SCHEMA_BOOL, FIELD(mount_spec, must_exist)},
    {"size", "size: 10GiB", SCHEMA_SIZE, FIELD(mount_spec, size_bytes), .min = 1 << 20},
    {"uid", "uid: 1000", SCHEMA_U32, FIELD(mount_spec, uid), .max = UINT32_MAX - 1},
    {"gid", "gid: 1000", SCHEMA_U32, FIELD(mount_spec, gid), .max = UINT32_MAX - 1},
    {"mode", "mode: 0440", SCHEMA_CUSTOM, FIELD(mount_spec, mode), .read = read_mode},
};
const struct schema container_mount_schema = {"a mount", "mounts.", mount_keys,
                                              SCHEMA_COUNT(mount_keys)};

static void read_mount(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, struct mount_spec *ret)
{
    size_t errors = c->errors->count;
    unsigned kinds = 0;
    struct buf why = {0};

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    schema_read(c, &container_mount_schema, node, ret);
    for (unsigned kind = 0; kind < MOUNT_KINDS; kind++) {
        if (yaml_get(node, mount_keys[kind].name)) {
            ret->kind = kind;
            kinds++;
        }
    }
    if (kinds != 1 || (ret->kind == MOUNT_KIND_TMPFS) == (yaml_get(node, "at") != NULL))
        schema_refuse(c, key, node->at,
                      "a mount needs `at` and one of volume, slot, host, content, device and "
                      "secret, or must be {tmpfs: PATH}");
    else if (c->errors->count == errors && !container_rules_check_mount(ret, &why))
        schema_refuse(c, key, node->at, "%s", buf_cstr(&why));
    buf_deinit(&why);
}

void container_settings_read_mounts(struct schema_context *c, const struct schema_key *key,
                                    const struct yaml_node *node, void *field)
{
    struct container_spec *container = field;
    struct mount_spec *all = alloc_items(c, key, node, YAML_LIST, sizeof(*all));

    container->mounts = all;
    for (const struct yaml_node *item = all ? node->items : NULL; item; item = item->next)
        read_mount(c, key, item, &all[container->mounts_n++]);
}

/* ---- writing ---- */

static void write_keys(struct buf *out, const struct schema_key *keys, size_t count,
                       const void *from);

static void write_separator(struct buf *out)
{
    uint8_t last = out->data[out->len - 1];

    buf_str(out, last == '{' || last == '[' ? "" : ", ");
}

static void write_list(struct buf *out, const struct schema_key *key, const void *items, uint32_t n)
{
    buf_byte(out, key->type == SCHEMA_PAIRS ? '{' : '[');
    for (uint32_t i = 0; i < n; i++) {
        write_separator(out);
        if (key->type == SCHEMA_PAIRS) {
            yaml_write(out, ((const struct pair *)items)[i].key);
            buf_str(out, ": ");
        }
        yaml_write(out, key->type == SCHEMA_PAIRS ? ((const struct pair *)items)[i].value
                                                  : ((const struct bytes *)items)[i]);
    }
    buf_byte(out, key->type == SCHEMA_PAIRS ? '}' : ']');
}

static void write_ulimits(struct buf *out, const struct container_spec *container)
{
    for (uint32_t i = 0; i < container->ulimits_n; i++) {
        const struct ulimit_spec *u = &container->ulimits[i];

        buf_printf(out, "%s" BYTES_FMT ": {soft: %" PRId64 ", hard: %" PRId64 "}", i ? ", " : "{",
                   BYTES_ARG(u->name), u->soft, u->hard);
    }
    buf_str(out, container->ulimits_n ? "}" : "");
}

static void write_devices(struct buf *out, const struct container_spec *container)
{
    for (uint32_t i = 0; i < container->devices_n; i++) {
        buf_str(out, i ? ", {" : "[{");
        write_keys(out, device_keys, SCHEMA_COUNT(device_keys), &container->devices[i]);
        buf_byte(out, '}');
    }
    buf_str(out, container->devices_n ? "]" : "");
}

/* Writes nothing for a default. */
static void write_value(struct buf *out, const struct schema_key *key, const void *from)
{
    const void *field = (const uint8_t *)from + key->offset;
    bool list = key->type == SCHEMA_TEXTS || key->type == SCHEMA_PAIRS;
    const uint32_t *n = (const void *)((const uint8_t *)from + key->offset_n);

    if (list && *n)
        write_list(out, key, *(const void *const *)field, *n);
    else if (key->type == SCHEMA_TEXT && ((const struct bytes *)field)->len)
        yaml_write(out, *(const struct bytes *)field);
    else if (key->type == SCHEMA_BOOL && *(const bool *)field)
        buf_str(out, "true");
    else if (key->type == SCHEMA_U32 && *(const uint32_t *)field)
        buf_printf(out, "%" PRIu32, *(const uint32_t *)field);
    else if (key->type == SCHEMA_SIZE && *(const uint64_t *)field)
        buf_printf(out, "%" PRIu64 "B", *(const uint64_t *)field);
    else if (key->choices == inits && *(const uint32_t *)field)
        buf_str(out, *(const uint32_t *)field == CONTAINER_INIT_YES ? "true" : "false");
    else if (key->read == read_signed && *(const int64_t *)field)
        buf_printf(out, "%" PRId64, *(const int64_t *)field);
    else if (key->read == read_mode && *(const uint16_t *)field)
        buf_printf(out, "0%o", *(const uint16_t *)field);
    else if (key->read == read_ulimits)
        write_ulimits(out, from);
    else if (key->read == read_devices)
        write_devices(out, from);
}

static void write_keys(struct buf *out, const struct schema_key *keys, size_t count,
                       const void *from)
{
    for (const struct schema_key *key = keys; key < keys + count; key++) {
        size_t before = out->len;

        write_separator(out);
        buf_printf(out, "%s: ", key->name);
        size_t value_start = out->len;

        write_value(out, key, from);
        if (out->len == value_start)
            out->len = before;
    }
}

void container_settings_write(struct buf *out, const struct container_spec *container)
{
    size_t before = out->len;

    buf_str(out, "container: {");
    write_keys(out, settings_keys, SCHEMA_COUNT(settings_keys), container);
    if (out->data[out->len - 1] == '{')
        out->len = before;
    else
        buf_str(out, "}\n");
    buf_str(out, container->mounts_n ? "mounts:\n" : "");
    for (const struct mount_spec *m = container->mounts;
         m && m < container->mounts + container->mounts_n; m++) {
        /* The key `tmpfs` already has the mount point, so skip `at`. */
        size_t rest = MOUNT_KINDS + (m->kind == MOUNT_KIND_TMPFS);

        buf_str(out, "  - {");
        write_keys(out, &mount_keys[m->kind], 1, m);
        write_keys(out, mount_keys + rest, SCHEMA_COUNT(mount_keys) - rest, m);
        buf_str(out, "}\n");
    }
}
