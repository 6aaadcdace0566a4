#include "api/consul/filter_internal.h"

#include "http/target.h"
#include "regex/regex.h"

#include <string.h>

static struct bytes text_of(const json_t *value)
{
    return bytes_of(json_string_value(value), json_string_length(value));
}

static bool is_equal(const struct filter *f, const json_t *value)
{
    uint64_t number;

    if (json_is_boolean(value))
        return bytes_equal_str(f->value, json_is_true(value) ? "true" : "false");
    if (json_is_integer(value))
        return read_number(f->value, &number) == 0 && number == (uint64_t)json_integer_value(value);
    return json_is_string(value) && bytes_equal(text_of(value), f->value);
}

static bool has_part(struct bytes text, struct bytes wanted)
{
    return wanted.len == 0 ||
           (text.len && memmem(text.data, text.len, wanted.data, wanted.len) != NULL);
}

static bool is_in(const struct filter *f, const json_t *value)
{
    if (json_is_string(value))
        return has_part(text_of(value), f->value);
    if (json_is_object(value))
        return json_object_getn(value, (const char *)f->value.data, f->value.len) != NULL;
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (is_equal(f, json_array_get(value, i)))
            return true;
    }
    return false;
}

static bool is_empty(const json_t *value)
{
    return json_array_size(value) == 0 && json_object_size(value) == 0 &&
           json_string_length(value) == 0;
}

/* One that once took too long would do so again. */
static bool is_matched(const struct filter *f, const json_t *value)
{
    int found = *f->spoiled || !json_is_string(value)
                    ? 0
                    : regex_find(f->pattern, text_of(value), FILTER_MATCH_STEPS);

    *f->spoiled = *f->spoiled || found < 0;
    return found > 0;
}

static bool holds(const struct filter *f, const json_t *value)
{
    bool so = f->test == TEST_EQUAL     ? is_equal(f, value)
              : f->test == TEST_IN      ? is_in(f, value)
              : f->test == TEST_MATCHES ? is_matched(f, value)
                                        : is_empty(value);

    return so != f->negated;
}

/* What is not there is equal to nothing, has nothing in it, and is empty. */
static bool follow(const struct filter *f, const json_t *value, unsigned name)
{
    if (name == f->names_n)
        return holds(f, value);
    if (!json_is_array(value)) {
        struct bytes next_name = f->names[name];
        const json_t *inner = json_object_getn(value, (const char *)next_name.data, next_name.len);

        return inner ? follow(f, inner, name + 1) : (f->test == TEST_EMPTY) != f->negated;
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (follow(f, json_array_get(value, i), name))
            return true;
    }
    return false;
}

bool filter_matches(const struct filter *f, const json_t *object)
{
    switch (f->join) {
    case JOIN_AND:
        return filter_matches(f->a, object) && filter_matches(f->b, object);
    case JOIN_OR:
        return filter_matches(f->a, object) || filter_matches(f->b, object);
    case JOIN_NOT:
        return !filter_matches(f->a, object);
    default:
        return follow(f, object, 0);
    }
}
