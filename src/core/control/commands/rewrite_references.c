#include "core/control/commands/rewrite_references.h"

#include "core/control/catalog/spec_fields.h"
#include "lib/base/variables.h"

/* Rewrites ${endpoint.SERVICE} and ${mesh.SERVICE}. */
static struct bytes rewrite_variables(const struct name_mapping *map, struct bytes text)
{
    struct variable v = {0};
    struct buf out = {0};
    size_t copied = 0;

    while (variable_next(text, v.end, &v)) {
        if (!v.closed || !v.arg.len ||
            !(bytes_equal_str(v.name, "endpoint") || bytes_equal_str(v.name, "mesh")))
            continue;
        size_t at = (size_t)(v.arg.data - text.data);
        struct bytes name = map->name_of(map->arg, v.arg);

        buf_append(&out, text.data + copied, at - copied);
        buf_append(&out, name.data, name.len);
        copied = at + v.arg.len;
    }
    if (!copied)
        return text;
    buf_append(&out, text.data + copied, text.len - copied);
    struct bytes ret = arena_bytes(map->mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static bool rewrite_value(void *arg, const struct spec_value *value)
{
    const struct name_mapping *map = arg;

    *value->text = value->field->rule.names == WIRE_NAMES_SERVICE
                       ? map->name_of(map->arg, *value->text)
                       : rewrite_variables(map, *value->text);
    return true;
}

struct service_spec rewrite_references(const struct name_mapping *map,
                                       const struct service_spec *from)
{
    struct name_mapping context = *map;
    struct service_spec spec;

    service_spec_copy(map->mem, &spec, from);
    spec_walk_names(&spec, SPEC_NAMES(SERVICE) | SPEC_NAMES(VARIABLES), rewrite_value, &context);
    return spec;
}
