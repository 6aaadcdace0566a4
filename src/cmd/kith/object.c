#include "cmd/kith/object.h"

#include "view/view_yaml.h"
#include "wire/text.h"

bool object_wanted(const struct kith *k)
{
    return k->args.format == VIEW_JSON || k->args.format == VIEW_YAML;
}

void object_show(struct kith *k, json_t *object)
{
    if (k->args.format == VIEW_YAML) {
        view_yaml_write(&k->out, object, 0);
    } else {
        view_json_write(&k->out, object, JSON_INDENT(2));
        buf_byte(&k->out, '\n');
    }
    json_decref(object);
}

json_t *object_text(struct bytes text)
{
    struct arena mem = {0};
    /* One byte that is no text becomes three. */
    struct bytes good = wire_text_make(&mem, text, 3 * text.len);
    json_t *value = good.len ? json_stringn((const char *)good.data, good.len) : json_string("");

    arena_deinit(&mem);
    return value;
}
