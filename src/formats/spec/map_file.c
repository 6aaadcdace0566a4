#include "formats/spec/map_file.h"

#include "lib/base/name_index.h"

int map_file_read(const struct schema *schema, const char *not_map_error, void *ret,
                  struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    struct schema_context c = {.mem = mem, .errors = errors, .prefix = ""};
    struct yaml_node *document;
    int result = yaml_parse(&document, text, mem, errors);

    if (result)
        return result;
    if (!document || document->kind != YAML_MAP)
        spec_error(errors, document ? document->at : (struct spec_at){0}, "%s", not_map_error);
    else if (document->next)
        spec_error(errors, document->next->at,
                   "only one YAML document is allowed: remove the --- before this one");
    else
        schema_read(&c, schema, document, ret);
    return errors->count ? SPEC_BAD : 0;
}

static void check_unique_name(struct schema_context *c, const struct schema_key *key,
                              struct name_index *names, const struct yaml_node *item)
{
    const struct yaml_node *name = yaml_get(item, "name");

    if (name && name_index_add(names, name->text, item, c->mem))
        spec_error(c->errors, name->at, "%s: " BYTES_FMT " is listed twice: remove one", key->name,
                   BYTES_ARG(name->text));
}

bool map_file_check_list(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node)
{
    struct name_index names = {0};

    if (!schema_expect(c, key, node, YAML_LIST))
        return false;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return false;
    }
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        if (!schema_expect(c, key, item, YAML_MAP))
            return false;
        check_unique_name(c, key, &names, item);
    }
    return true;
}
