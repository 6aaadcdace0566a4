#include "formats/compose/model_json.h"

#include "core/wire/text.h"
#include "formats/compose/key_table.h"
#include "formats/compose/scalars.h"

#include <stdlib.h>
#include <string.h>

static json_t *escaped_string(const char *text, struct arena *mem)
{
    struct buf out = {0};

    for (; *text; text++) {
        if (*text == '$')
            buf_byte(&out, '$');
        buf_byte(&out, (uint8_t)*text);
    }
    json_t *string = json_stringn(buf_cstr(&out), out.len);

    if (!string) /* a path or a variable of the process that is not UTF-8 */
        string = json_string(arena_str(mem, wire_text_sanitize(mem, buf_bytes(&out), out.len)));
    buf_deinit(&out);
    return string;
}

static json_t *number_json(const struct compose_key *key, const struct tree *node,
                           struct arena *mem)
{
    long long value = strtoll(node->text, NULL, 10);

    switch (key ? key->type : COMPOSE_INT) {
    case COMPOSE_BYTES:
        return json_string(node->text);
    case COMPOSE_DURATION:
        return json_string(scalars_duration_text(mem, value));
    case COMPOSE_MODE:
        return json_string(arena_printf(mem, "0%llo", value));
    default:
        return strpbrk(node->text, ".e") || strlen(node->text) > 19
                   ? json_real(strtod(node->text, NULL))
                   : json_integer(value);
    }
}

static json_t *value_json(const struct compose_key *key, const struct tree *node,
                          struct arena *mem);

static json_t *object_json(const struct compose_key *key, const struct tree *map, struct arena *mem)
{
    json_t *object = json_object();
    const struct tree *item;

    if (strcmp(key->name, "services") == 0) {
        json_object_set_new(object, "command", json_null());
        json_object_set_new(object, "entrypoint", json_null());
    }
    TREE_EACH (item, map) {
        const struct compose_key *sub = compose_key_find(key, item->key);

        if (sub || key == &compose_file_key)
            json_object_set_new(object, item->key, value_json(sub, item, mem));
    }
    return object;
}

static json_t *collection_json(const struct compose_key *key, const struct tree *node,
                               struct arena *mem)
{
    json_t *all = node->kind == TREE_MAP ? json_object() : json_array();
    const struct tree *item;

    TREE_EACH (item, node) {
        json_t *value = key && key->keys && item->kind == TREE_MAP ? object_json(key, item, mem)
                                                                   : value_json(NULL, item, mem);

        if (node->kind == TREE_MAP)
            json_object_set_new(all, item->key, value);
        else
            json_array_append_new(all, value);
    }
    return all;
}

static json_t *value_json(const struct compose_key *key, const struct tree *node, struct arena *mem)
{
    switch (node->kind) {
    case TREE_NULL:
        return json_null();
    case TREE_BOOL:
        return json_boolean(strcmp(node->text, "true") == 0);
    case TREE_INT:
    case TREE_FLOAT:
        return number_json(key, node, mem);
    case TREE_TEXT:
        return escaped_string(node->text, mem);
    default:
        return key && key->type == COMPOSE_OBJECT ? object_json(key, node, mem)
                                                  : collection_json(key, node, mem);
    }
}

json_t *compose_model_json(const struct compose_project *project, struct arena *mem)
{
    json_t *model = object_json(&compose_file_key, project->model, mem);
    const struct tree *service;

    if (!tree_find(project->model, "x-kith.traefik"))
        return model;
    /* Docker omits a service's extensions, but here they have what the labels have become. */
    TREE_EACH (service, tree_get(project->model, "services")) {
        const struct tree *extension = tree_get(service, "x-kith");

        if (extension)
            json_object_set_new(json_object_get(json_object_get(model, "services"), service->key),
                                "x-kith", value_json(NULL, extension, mem));
    }
    return model;
}
