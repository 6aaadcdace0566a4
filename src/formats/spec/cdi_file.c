#include "formats/spec/cdi_file.h"

#include "formats/spec/yaml.h"
#include "lib/base/name_index.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define EACH(item, list)                                                                           \
    for (const struct yaml_node *item = (list) ? (list)->items : NULL; item; item = item->next)

struct cdi_reader {
    struct arena *mem;
    struct spec_errors *errors;
};

/* ---- values ---- */

/* Returns NULL if the key is absent or null. A value of the wrong kind also gives NULL, and is reported. */
static const struct yaml_node *get_node(const struct cdi_reader *r, const struct yaml_node *map,
                                        const char *key, enum yaml_kind kind)
{
    const struct yaml_node *node = map->kind == YAML_MAP ? yaml_get(map, key) : NULL;

    if (!node || node->kind == YAML_NULL)
        return NULL;
    if (node->kind != kind)
        spec_error(r->errors, node->at, "%s must be %s", key, yaml_kind_name(kind));
    return node->kind == kind ? node : NULL;
}

static struct bytes get_text(const struct cdi_reader *r, const struct yaml_node *map,
                             const char *key)
{
    const struct yaml_node *node = get_node(r, map, key, YAML_TEXT);

    return node ? node->text : (struct bytes){0};
}

static struct bytes require_text(const struct cdi_reader *r, const struct yaml_node *map,
                                 const char *key)
{
    struct bytes text = get_text(r, map, key);

    if (!text.len)
        spec_error(r->errors, map->at, "%s is missing", key);
    return text;
}

static uint32_t read_number(const struct cdi_reader *r, const struct yaml_node *node)
{
    const char *text = arena_str(r->mem, node->text);
    bool octal = strncmp(text, "0o", 2) == 0;
    char *end;

    errno = 0;
    long long value = strtoll(octal ? text + 2 : text, &end, octal ? 8 : 0);

    if (!*text || *end || errno || value < 0 || value > UINT32_MAX)
        spec_error(r->errors, node->at, "a number from 0 to %u is expected", UINT32_MAX);
    return (uint32_t)value;
}

static int64_t get_number(const struct cdi_reader *r, const struct yaml_node *map, const char *key,
                          int64_t fallback)
{
    const struct yaml_node *node = get_node(r, map, key, YAML_TEXT);

    return node ? read_number(r, node) : fallback;
}

static void *alloc_items(const struct cdi_reader *r, const struct yaml_node *list, size_t size)
{
    return arena_array(r->mem, (list ? list->count : 0) + 1, size);
}

static const struct bytes *get_text_list(const struct cdi_reader *r, const struct yaml_node *map,
                                         const char *key, uint32_t *ret_n)
{
    const struct yaml_node *list = get_node(r, map, key, YAML_LIST);
    struct bytes *texts = alloc_items(r, list, sizeof(*texts));

    EACH(item, list)
    {
        if (item->kind != YAML_TEXT)
            spec_error(r->errors, item->at, "the items of %s must be text", key);
        texts[(*ret_n)++] = item->text;
    }
    return texts;
}

static bool is_one_of(struct bytes word, const char *const *words)
{
    while (*words && !bytes_equal_str(word, *words))
        words++;
    return *words != NULL;
}

/* ---- edits ---- */

static void read_env(const struct cdi_reader *r, const struct yaml_node *map, struct cdi_edits *ret)
{
    uint32_t count = 0;
    const struct bytes *texts = get_text_list(r, map, "env", &count);
    struct pair *env = arena_array(r->mem, count + 1, sizeof(*env));

    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *equals = texts[i].len ? memchr(texts[i].data, '=', texts[i].len) : NULL;
        size_t len = equals ? (size_t)(equals - texts[i].data) : 0;

        if (len)
            env[ret->env_n++] = (struct pair){bytes_of(texts[i].data, len),
                                              bytes_of(equals + 1, texts[i].len - len - 1)};
        else
            spec_error(r->errors, map->at, "an item of env must be NAME=VALUE");
    }
    ret->env = env;
}

static struct cdi_node read_node(const struct cdi_reader *r, const struct yaml_node *map)
{
    static const char *const types[] = {"", "b", "c", "u", "p", NULL};
    struct cdi_node node = {.path = require_text(r, map, "path")};

    node.host_path = get_text(r, map, "hostPath");
    node.type = get_text(r, map, "type");
    node.major = (uint32_t)get_number(r, map, "major", 0);
    node.minor = (uint32_t)get_number(r, map, "minor", 0);
    node.mode = get_number(r, map, "fileMode", -1);
    node.uid = get_number(r, map, "uid", -1);
    node.gid = get_number(r, map, "gid", -1);
    node.permissions = get_text(r, map, "permissions");
    if (!is_one_of(node.type, types))
        spec_error(r->errors, map->at, "the type of a device node must be b, c, u or p");
    if (strspn(arena_str(r->mem, node.permissions), "rwm") != node.permissions.len &&
        !bytes_equal_str(node.permissions, "none"))
        spec_error(r->errors, map->at, "permissions must be none, or letters of r, w and m");
    return node;
}

static struct cdi_mount read_mount(const struct cdi_reader *r, const struct yaml_node *map)
{
    struct cdi_mount mount = {.host_path = require_text(r, map, "hostPath")};

    mount.container_path = require_text(r, map, "containerPath");
    mount.type = get_text(r, map, "type");
    mount.options = get_text_list(r, map, "options", &mount.options_n);
    return mount;
}

static struct cdi_hook read_hook(const struct cdi_reader *r, const struct yaml_node *map)
{
    static const char *const names[] = {
        "prestart", "createRuntime", "createContainer", "startContainer", "poststart", "poststop",
        NULL};
    struct cdi_hook hook = {.name = get_text(r, map, "hookName")};

    if (!is_one_of(hook.name, names))
        spec_error(r->errors, map->at, "hookName must name an OCI hook, such as createContainer");
    hook.path = require_text(r, map, "path");
    hook.args = get_text_list(r, map, "args", &hook.args_n);
    hook.env = get_text_list(r, map, "env", &hook.env_n);
    hook.timeout_s = (uint32_t)get_number(r, map, "timeout", 0);
    return hook;
}

static void read_lists(const struct cdi_reader *r, const struct yaml_node *map,
                       struct cdi_edits *ret)
{
    const struct yaml_node *list = get_node(r, map, "deviceNodes", YAML_LIST);
    struct cdi_node *nodes = alloc_items(r, list, sizeof(*nodes));

    EACH(item, list)
    nodes[ret->nodes_n++] = read_node(r, item);
    list = get_node(r, map, "mounts", YAML_LIST);
    struct cdi_mount *mounts = alloc_items(r, list, sizeof(*mounts));

    EACH(item, list)
    mounts[ret->mounts_n++] = read_mount(r, item);
    list = get_node(r, map, "hooks", YAML_LIST);
    struct cdi_hook *hooks = alloc_items(r, list, sizeof(*hooks));

    EACH(item, list)
    hooks[ret->hooks_n++] = read_hook(r, item);
    list = get_node(r, map, "additionalGids", YAML_LIST);
    uint32_t *groups = alloc_items(r, list, sizeof(*groups));

    EACH(item, list)
    {
        groups[ret->groups_n] = read_number(r, item);
        ret->groups_n += groups[ret->groups_n] != 0; /* the specification ignores root's group */
    }
    ret->nodes = nodes;
    ret->mounts = mounts;
    ret->hooks = hooks;
    ret->groups = groups;
}

static void read_edits(const struct cdi_reader *r, const struct yaml_node *owner,
                       struct cdi_device *ret)
{
    static const char *const known[] = {"env",   "deviceNodes",    "mounts",
                                        "hooks", "additionalGids", NULL};
    const struct yaml_node *map = get_node(r, owner, "containerEdits", YAML_MAP);
    struct wire_error err;

    if (!map)
        return;
    read_env(r, map, &ret->edits);
    read_lists(r, map, &ret->edits);
    EACH(item, map)
    {
        if (!is_one_of(item->key, known) && (item->count || item->kind == YAML_TEXT))
            ret->unsupported = item->key;
    }
    if (wire_check(&cdi_edits_struct, &ret->edits, &err))
        spec_error(r->errors, map->at, "containerEdits: %s: %s", err.field, err.why);
}

/* ---- the file ---- */

static void read_devices(const struct cdi_reader *r, const struct yaml_node *top,
                         struct cdi_file *ret)
{
    const struct yaml_node *list = get_node(r, top, "devices", YAML_LIST);
    struct cdi_device *devices = alloc_items(r, list, sizeof(*devices));
    struct name_index names = {0};

    EACH(item, list)
    {
        struct cdi_device *device = &devices[ret->devices_n++];

        device->name = require_text(r, item, "name");
        read_edits(r, item, device);
        if (name_index_add(&names, device->name, device, r->mem))
            spec_error(r->errors, item->at, "another device has this name");
    }
    ret->devices = devices;
}

int cdi_file_read(struct cdi_file *ret, struct bytes text, struct arena *mem,
                  struct spec_errors *errors)
{
    const struct cdi_reader r = {mem, errors};
    struct yaml_node *top;

    *ret = (struct cdi_file){0};
    if (yaml_parse(&top, text, mem, errors) != 0)
        return SPEC_BAD;
    if (!top || top->kind != YAML_MAP || top->next) {
        spec_error(errors, (struct spec_at){0},
                   "a CDI file must be one map, with kind and devices");
        return SPEC_BAD;
    }
    struct bytes version = require_text(&r, top, "cdiVersion");

    if (!bytes_starts(version, bytes_str("0.")) && !bytes_starts(version, bytes_str("1.")))
        spec_error(errors, top->at, "cdiVersion must be 0.x or 1.x");
    ret->kind = require_text(&r, top, "kind");
    read_edits(&r, top, &ret->common);
    read_devices(&r, top, ret);
    return errors->count ? SPEC_BAD : 0;
}

const struct cdi_device *cdi_file_find(const struct cdi_file *file, struct bytes name)
{
    size_t head = file->kind.len + 1;

    if (name.len <= head || !bytes_starts(name, file->kind) || name.data[head - 1] != '=')
        return NULL;
    for (uint32_t i = 0; i < file->devices_n; i++) {
        if (bytes_equal(file->devices[i].name, bytes_of(name.data + head, name.len - head)))
            return &file->devices[i];
    }
    return NULL;
}

static const void *concat_arrays(const void *first, uint32_t *count, const void *more,
                                 uint32_t more_n, size_t size, struct arena *mem)
{
    if (!more_n)
        return first;
    uint8_t *all = arena_array(mem, *count + more_n, size);

    if (*count)
        memcpy(all, first, *count * size);
    memcpy(all + *count * size, more, more_n * size);
    *count += more_n;
    return all;
}

void cdi_edits_append(struct cdi_edits *all, const struct cdi_edits *more, struct arena *mem)
{
#define JOIN(list)                                                                                 \
    all->list = concat_arrays(all->list, &all->list##_n, more->list, more->list##_n,               \
                              sizeof(*all->list), mem)
    JOIN(env);
    JOIN(nodes);
    JOIN(mounts);
    JOIN(hooks);
    JOIN(groups);
#undef JOIN
}
