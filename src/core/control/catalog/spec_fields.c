#include "core/control/catalog/spec_fields.h"

struct walk {
    unsigned kinds; /* 0: every field */
    spec_visitor *visit;
    void *arg;
};

static bool walk_struct(const struct walk *w, const struct wire_struct *type, const void *owner,
                        const struct wire_field *top);

static bool walk_item(const struct walk *w, struct spec_value value, const void *item)
{
    const struct wire_field *f = value.field;

    if (f->sub == &pair_struct)
        value.text = &((struct pair *)item)->value;
    else if (f->type == WIRE_T_STR)
        value.text = (struct bytes *)item;
    bool wanted = !w->kinds || (value.text && (w->kinds & 1u << f->rule.names));

    if (wanted && !w->visit(w->arg, &value))
        return false;
    return !f->sub || value.text || walk_struct(w, f->sub, item, value.top);
}

static bool walk_struct(const struct walk *w, const struct wire_struct *type, const void *owner,
                        const struct wire_field *top)
{
    for (const struct wire_field *f = type->fields; f < type->fields + type->fields_n; f++) {
        if ((w->kinds && !(w->kinds & f->rule.names_within)) || wire_field_is_zero(f, owner))
            continue;
        struct spec_value value = {.field = f, .top = top ? top : f, .owner = owner};

        for (uint32_t i = 0, count = wire_field_count(f, owner); i < count; i++) {
            if (!walk_item(w, value, wire_field_item(f, owner, i)))
                return false;
        }
    }
    return true;
}

bool spec_walk_names(const struct service_spec *spec, unsigned kinds, spec_visitor *visit,
                     void *arg)
{
    return walk_struct(&(struct walk){kinds, visit, arg}, &service_spec_struct, spec, NULL);
}

bool spec_walk(const struct service_spec *spec, spec_visitor *visit, void *arg)
{
    return spec_walk_names(spec, 0, visit, arg);
}

bool spec_value_is(const struct spec_value *value, const char *path)
{
    return bytes_equal_str(bytes_str(value->field->path), path);
}
