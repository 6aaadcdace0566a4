#include "formats/spec/keys/file_keys.h"

#include "formats/spec/signals.h"
#include "lib/base/name_syntax.h"
#include "lib/base/variables.h"

#include <signal.h>

#define DAY_MS (24u * 3600 * 1000)

/* Accepts 0640, 640 or 0o640, without setuid, setgid or sticky bits. */
static void read_mode(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct bytes text = node->text;
    uint32_t mode = 0;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (bytes_starts(text, bytes_str("0o")))
        text = bytes_of(text.data + 2, text.len - 2);
    for (size_t i = 0; i < text.len; i++) {
        uint32_t digit = (uint32_t)text.data[i] - '0';

        mode = digit < 8 && mode <= 0777 ? mode * 8 + digit : 01000;
    }
    if (!mode || mode > 0777)
        schema_refuse(c, key, node->at, "must be three octal digits, as for chmod");
    else
        *(uint16_t *)field = (uint16_t)mode;
}

static const struct schema_key command_keys[] = {
    {"exec", "exec: [prog, arg]", SCHEMA_TEXTS, .required = true,
     .offset = offsetof(struct hook_spec, argv), .offset_n = offsetof(struct hook_spec, argv_n),
     .max_items = HOOK_SPEC_ARGV_MAX_ITEMS, .max = HOOK_SPEC_ARGV_MAX},
    {"timeout", "timeout: 30s", SCHEMA_DURATION_MS,
     .offset = offsetof(struct hook_spec, timeout_ms), .min = 1, .max = DAY_MS},
};
static const struct schema command_schema = {"reload", "files.reload.", command_keys,
                                             SCHEMA_COUNT(command_keys)};

/* Reads a reload signal (HUP, USR1 or USR2) or a command. */
static void read_reload(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct file_spec *file = field;
    struct schema_key list = command_keys[0];

    if (node->kind == YAML_LIST) {
        schema_read_value(c, &list, node, &file->command);
    } else if (node->kind == YAML_MAP) {
        schema_read(c, &command_schema, node, &file->command);
    } else if (schema_expect(c, key, node, YAML_TEXT)) {
        uint8_t number = signals_parse(node->text);

        if (number == SIGHUP || number == SIGUSR1 || number == SIGUSR2)
            file->signal = number;
        else
            schema_refuse(c, key, node->at, "must be HUP, USR1, USR2 or a command");
    }
    if (node->kind != YAML_TEXT && (!file->command.argv_n || !file->command.argv[0].len))
        schema_refuse(c, key, node->at, "names no program");
}

static const struct schema_key file_keys[] = {
    {"text", "text: \"listen ${port.http}\"", SCHEMA_TEXT, .required = true,
     .offset = offsetof(struct file_spec, text), .max = FILE_KEYS_TEXT_MAX},
    {"mode", "mode: 0640", SCHEMA_CUSTOM, .offset = offsetof(struct file_spec, mode),
     .read = read_mode},
    {"reload", "reload: HUP, or [prog, arg]", SCHEMA_CUSTOM, .read = read_reload},
};
const struct schema file_keys_schema = {"a file", "files.", file_keys, SCHEMA_COUNT(file_keys)};

static void read_file(struct schema_context *c, const struct yaml_node *node, struct file_spec *ret)
{
    ret->path = node->key;
    if (node->kind == YAML_MAP)
        schema_read(c, &file_keys_schema, node, ret);
    else
        schema_read_value(c, &file_keys[0], node, ret);
}

void file_keys_read(struct schema_context *c, const struct schema_key *key,
                    const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    struct file_spec *files = arena_array(c->mem, node->count, sizeof(*files));
    uint32_t count = 0;

    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_file(c, item, &files[count++]);
    spec->files = files;
    spec->files_n = count;
}

bool file_keys_uses_data_dir(const struct service_spec *spec)
{
    for (uint32_t i = 0; i < spec->files_n; i++) {
        struct variable v = {0};

        while (variable_next(spec->files[i].text, v.end, &v)) {
            if (bytes_equal_str(v.name, "data"))
                return true;
        }
    }
    return false;
}

/* A volume that is mounted over the path would hide the file. */
static bool is_in_volume(const struct container_spec *container, struct bytes path)
{
    for (uint32_t i = 0; i < container->volumes_n; i++) {
        struct bytes at = container->volumes[i].target;

        if (bytes_starts(path, at) && (path.len == at.len || path.data[at.len] == '/'))
            return true;
    }
    return false;
}

static void check_path(struct schema_context *c, const struct service_spec *spec,
                       const struct yaml_node *item)
{
    bool in_container = spec->container.image.len > 0,
         absolute = item->key.len && item->key.data[0] == '/';
    struct bytes relative = bytes_of(item->key.data + absolute, item->key.len - absolute);

    if (!relpath_is_valid(relative) || item->key.len > FILE_SPEC_PATH_MAX)
        spec_error(c->errors, item->key_at,
                   "files: a path cannot contain //, . or ..; write %sconf/app.conf",
                   in_container ? "/" : "");
    else if (in_container && !absolute)
        spec_error(c->errors, item->key_at,
                   "files: in a container the path must be absolute; write /" BYTES_FMT,
                   BYTES_ARG(item->key));
    else if (!in_container && absolute)
        spec_error(c->errors, item->key_at,
                   "files: the path must be relative to the instance's working directory; write "
                   "conf/app.conf");
    else if (in_container && is_in_volume(&spec->container, item->key))
        spec_error(c->errors, item->key_at,
                   "files: " BYTES_FMT
                   " is inside a volume, which would hide it: choose another path",
                   BYTES_ARG(item->key));
}

void file_keys_check(struct schema_context *c, const struct service_spec *spec,
                     const struct yaml_node *document)
{
    const struct yaml_node *files = yaml_get(document, "files");

    if (!files || files->kind != YAML_MAP)
        return;
    for (const struct yaml_node *item = files->items; item; item = item->next)
        check_path(c, spec, item);
    if (spec->container.image.len && file_keys_uses_data_dir(spec))
        spec_error(c->errors, files->at,
                   "files: ${data} is not available in a container: write volumes: [{data: "
                   "/var/lib/x}], and use that path here");
}
