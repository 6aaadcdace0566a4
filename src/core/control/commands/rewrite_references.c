#include "core/control/commands/rewrite_references.h"

#include "core/control/catalog/spec_fields.h"
#include "lib/base/variables.h"

/* Rewrites ${endpoint.SERVICE} and ${mesh.SERVICE}. */
static struct bytes reword(const struct rewording *how, struct bytes text)
{
    struct variable v = {0};
    struct buf out = {0};
    size_t copied = 0;

    while (variable_next(text, v.end, &v)) {
        if (!v.closed || !v.arg.len ||
            !(bytes_equal_str(v.name, "endpoint") || bytes_equal_str(v.name, "mesh")))
            continue;
        size_t at = (size_t)(v.arg.data - text.data);
        struct bytes name = how->name_of(how->arg, v.arg);

        buf_append(&out, text.data + copied, at - copied);
        buf_append(&out, name.data, name.len);
        copied = at + v.arg.len;
    }
    if (!copied)
        return text;
    buf_append(&out, text.data + copied, text.len - copied);
    struct bytes ret = arena_bytes(how->mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static bool reword_value(void *arg, const struct spec_value *value)
{
    const struct rewording *how = arg;

    *value->text = value->field->rule.names == WIRE_NAMES_SERVICE
                       ? how->name_of(how->arg, *value->text)
                       : reword(how, *value->text);
    return true;
}

struct service_spec reword_spec(const struct rewording *how, const struct service_spec *from)
{
    struct rewording context = *how;
    struct service_spec spec;

    service_spec_copy(how->mem, &spec, from);
    spec_walk_names(&spec, SPEC_NAMES(SERVICE) | SPEC_NAMES(VARIABLES), reword_value, &context);
    return spec;
}
