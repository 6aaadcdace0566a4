#include "core/control/services/references.h"

#include "core/control/catalog/spec_fields.h"
#include "lib/base/nearest.h"

#include <string.h>

struct reference_search {
    uint32_t skip_count;
    struct reference *found;
};

/* Callback for spec_walk_names(): skips `skip_count` references, then stores the next and stops the walk. */
static bool visit_reference(void *arg, const struct spec_value *value)
{
    struct reference_search *search = arg;
    bool may_be_tag = value->field->rule.names == WIRE_NAMES_SERVICE_OR_TAG;
    const char *key = may_be_tag ? "traffic" : value->field->name;

    if (search->skip_count-- > 0)
        return true;
    if (spec_value_is(value, "affinity_rule.service"))
        key = affinity_kind_name(((const struct affinity_rule *)value->owner)->kind);
    else if (spec_value_is(value, "route_forward_auth.service"))
        key = "forward_auth";
    else if (bytes_equal_str(bytes_str(key), "service"))
        key = value->top->name;
    bool optional = spec_value_is(value, "start_dependency.service") &&
                    ((const struct start_dependency *)value->owner)->optional;

    *search->found = (struct reference){key, *value->text, may_be_tag, optional};
    return false;
}

/* Gets the reference at index `at`. Returns false if the index is out of range. */
static bool reference_at(const struct service_spec *spec, uint32_t at, struct reference *ret)
{
    return !spec_walk_names(spec, SPEC_NAMES(SERVICE) | SPEC_NAMES(SERVICE_OR_TAG), visit_reference,
                            &(struct reference_search){at, ret});
}

bool references_next(const struct service_spec *spec, uint32_t *at, struct reference *ret)
{
    while (spec && reference_at(spec, (*at)++, ret)) {
        /* Skip names with '@', which refer to another cluster. */
        if (ret->name.len && !memchr(ret->name.data, '@', ret->name.len))
            return true;
    }
    return false;
}

/* Returns the field of the specification that uses `name`, or NULL. */
static const char *find_field_using(const struct service_spec *spec, struct bytes name)
{
    struct reference ref;

    if (!spec)
        return NULL;
    if (bytes_equal(spec->dir_name, name))
        return "data";
    if (bytes_equal(spec->name, name))
        return "service";
    for (uint32_t at = 0; references_next(spec, &at, &ref);) {
        if (bytes_equal(ref.name, name))
            return ref.field_name;
    }
    return NULL;
}

bool references_use_name(const struct service_spec *spec, struct bytes name)
{
    return find_field_using(spec, name) != NULL;
}

const struct service *references_find_referrer(const struct catalog *c, struct bytes name,
                                               const char **ret_key)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        *ret_key = s->has_row ? find_field_using(target_spec(c, s), name) : NULL;
        if (*ret_key)
            return s;
    }
    return NULL;
}

const struct service_spec *references_display_spec(const struct catalog *c, const struct service *s,
                                                   struct arena *mem)
{
    const struct service_spec *spec = target_spec(c, s);
    struct service_spec *named = spec ? arena_alloc(mem, sizeof(*named)) : NULL;

    if (named) {
        *named = *spec;
        named->name = s->row.name;
    }
    return named;
}

bool references_same_service(const struct catalog *c, struct bytes a, struct bytes b)
{
    const struct service *s = c->renamed.count ? catalog_find(c, a) : NULL;

    return bytes_equal(a, b) || (s && s == catalog_find(c, b));
}

bool references_is_data_of(const struct catalog *c, struct bytes data_name, struct bytes service)
{
    const struct service *named = catalog_find_current(c, service);
    const struct service_spec *spec = named ? target_spec(c, named) : NULL;

    if (spec && spec->stack.name.len) /* its data has a separate name */
        return bytes_equal(data_name, spec->dir_name);
    return references_same_service(c, data_name, service);
}

struct bytes references_suggest_name(const struct catalog *c, struct bytes name, struct arena *mem)
{
    struct arena scratch = {0};
    const char **names = arena_array(&scratch, c->with_row_n, sizeof(*names));
    const struct service *s;
    size_t count = 0;

    SERVICES_FOREACH(s, c)
    {
        if (s->has_row)
            names[count++] = arena_str(&scratch, s->row.name);
    }
    const char *near = nearest_word(name, names, count);
    struct bytes ret = near ? arena_bytes(mem, bytes_str(near)) : (struct bytes){0};

    arena_deinit(&scratch);
    return ret;
}

const struct service *references_data_owner(const struct catalog *c, struct bytes data_name)
{
    const struct service *s;

    if (!data_name.len || !memchr(data_name.data, '_', data_name.len)) /* not in a stack */
        return catalog_find(c, data_name);
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = s->has_row ? target_spec(c, s) : NULL;

        if (spec && bytes_equal(spec->dir_name, data_name) && !service_is_alias(c, s))
            return s;
    }
    return NULL;
}
