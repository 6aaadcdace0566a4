#include "formats/spec/keys/secret_keys.h"

#include "formats/spec/yaml_write.h"
#include "lib/base/name_syntax.h"

/* An invalid name may be the secret's value, written here by mistake, so errors never quote it. */
static void read_secret_use(struct schema_context *c, const struct yaml_node *item,
                            struct secret_use *ret)
{
    const struct yaml_node *name = item;

    ret->variable = item->key;
    ret->file = item->kind == YAML_MAP;
    if (ret->file)
        name = item->count == 1 ? yaml_get(item, "file") : NULL;
    if (!label_is_variable(item->key) || item->key.len > SECRET_USE_VARIABLE_MAX)
        spec_error(c->errors, item->key_at,
                   "secrets: a variable name must have at most %d letters, digits and _, and "
                   "cannot start with a digit",
                   SECRET_USE_VARIABLE_MAX);
    else if (!name || name->kind != YAML_TEXT || !label_is_valid(name->text))
        spec_error(c->errors, item->at,
                   "secrets: the value must be the name of a secret from `kith secret set`, in "
                   "lower case letters, digits and inner hyphens; write PW: db-password, or "
                   "PW_FILE: {file: db-password}");
    else
        ret->name = name->text;
}

void secret_keys_read(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    struct secret_use *all = arena_array(c->mem, node->count, sizeof(*all));

    spec->secrets = all;
    spec->secrets_n = 0;
    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_secret_use(c, item, &all[spec->secrets_n++]);
}

void secret_keys_check(struct schema_context *c, const struct yaml_node *document)
{
    const struct yaml_node *secrets = yaml_get(document, "secrets");
    const struct yaml_node *env = yaml_get(document, "env");

    if (!secrets || secrets->kind != YAML_MAP)
        return;
    for (const struct yaml_node *item = secrets->items; item; item = item->next) {
        if (bytes_equal_str(item->key, "KITH_INSTANCE") || bytes_equal_str(item->key, "KITH_CHECK"))
            spec_error(c->errors, item->key_at,
                       "secrets: Kith sets " BYTES_FMT " itself: choose another name",
                       BYTES_ARG(item->key));
        else if (env && env->kind == YAML_MAP && yaml_get(env, arena_str(c->mem, item->key)))
            spec_error(c->errors, item->key_at,
                       "secrets: " BYTES_FMT " is also set in env: remove one",
                       BYTES_ARG(item->key));
    }
}

void secret_keys_write(struct buf *out, const struct service_spec *spec)
{
    if (spec->secrets_n)
        buf_str(out, "secrets:\n");
    for (uint32_t i = 0; i < spec->secrets_n; i++) {
        const struct secret_use *use = &spec->secrets[i];

        buf_str(out, "  ");
        yaml_write(out, use->variable);
        buf_str(out, use->file ? ": {file: " : ": ");
        yaml_write(out, use->name);
        buf_str(out, use->file ? "}\n" : "\n");
    }
}
