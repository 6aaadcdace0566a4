#include "workload/storage/secrets_file.h"

#include "lib/base/base64.h"
#include "lib/base/name_syntax.h"

#include <jansson.h>
#include <stdlib.h>

struct bytes secrets_file_write(const struct backup_secret *secrets, uint32_t n, struct arena *mem)
{
    json_t *all = json_object();

    for (uint32_t i = 0; i < n; i++)
        json_object_set_new(all, arena_str(mem, secrets[i].name),
                            json_string(base64_text(mem, secrets[i].value)));
    char *text = json_dumps(all, JSON_INDENT(2));
    struct bytes ret = bytes_str(arena_printf(mem, "%s\n", text));

    free(text);
    json_decref(all);
    return ret;
}

static bool read_secret(struct backup_secret *ret, const char *name, const json_t *value,
                        struct arena *mem)
{
    struct bytes encoded = bytes_of(json_string_value(value), json_string_length(value));

    ret->name = arena_bytes(mem, bytes_str(name));
    return label_is_valid(ret->name) && json_is_string(value) &&
           base64_read_copy(&ret->value, encoded, BASE64_STANDARD, mem) &&
           ret->value.len <= BACKUP_SECRET_VALUE_MAX;
}

bool secrets_file_read(struct backup_result *ret, struct bytes text, struct arena *mem)
{
    json_t *all = text.len ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL, *value;
    bool ok = json_is_object(all) && json_object_size(all) <= BACKUP_RESULT_SECRETS_MAX_ITEMS;
    struct backup_secret *secrets = arena_array(mem, json_object_size(all), sizeof(*secrets));
    const char *name;

    ret->secrets = secrets;
    json_object_foreach(all, name, value)
    {
        ok = ok && read_secret(&secrets[ret->secrets_n++], name, value, mem);
    }
    json_decref(all);
    return ok;
}
