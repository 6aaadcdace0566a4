#include "core/control/catalog/spec_cache.h"

#include "core/control/catalog/spec_fields.h"
#include "core/wire/mount_traits.h"
#include "lib/base/mem.h"
#include "lib/base/variables.h"

#define SLOTS_INITIAL 64u
#define CACHE_MAX     262144u /* cached bytes that survive from one step to the next */

struct cached_spec {
    const struct content *content;   /* NULL if the slot is free */
    const struct service_spec *spec; /* NULL if not decoded yet */
};

struct spec_cache {
    struct cached_spec *slots; /* in mem; a hash table by address, at most half full */
    size_t slots_n, used_n;
    struct arena mem;
    const struct service_spec *placeholder;
};

struct spec_cache *spec_cache_new(void)
{
    return mem_alloc(sizeof(struct spec_cache));
}

void spec_cache_free(struct spec_cache *s)
{
    arena_deinit(&s->mem);
    mem_free(s);
}

/* Returns the content's slot, or the free slot where it belongs. */
static struct cached_spec *find_slot(const struct spec_cache *s, const struct content *content)
{
    size_t k = (size_t)((uint64_t)(uintptr_t)content * UINT64_C(0x9e3779b97f4a7c15) >> 32);

    for (k &= s->slots_n - 1; s->slots[k].content && s->slots[k].content != content;)
        k = (k + 1) & (s->slots_n - 1);
    return &s->slots[k];
}

static void grow_table(struct spec_cache *s)
{
    const struct cached_spec *previous = s->slots;
    size_t previous_n = s->slots_n;

    s->slots_n = previous_n ? 2 * previous_n : SLOTS_INITIAL;
    s->slots = arena_array(&s->mem, s->slots_n, sizeof(*s->slots));
    for (size_t k = 0; k < previous_n; k++) {
        if (previous[k].content)
            *find_slot(s, previous[k].content) = previous[k];
    }
}

void spec_cache_evict(struct spec_cache *s, const struct content *content)
{
    if (content && s->slots_n)
        find_slot(s, content)->spec = NULL;
}

void spec_cache_trim(struct spec_cache *s)
{
    if (s->mem.used_bytes <= CACHE_MAX)
        return;
    s->slots = NULL;
    s->slots_n = s->used_n = 0;
    arena_deinit(&s->mem);
}

const struct service_spec *spec_cache_decode(const struct content *content, struct arena *mem)
{
    struct spec_row *value = arena_alloc(mem, sizeof(*value));
    struct wire_error err;

    return spec_row_decode(value, content_value(content), mem, &err) ? NULL : &value->spec;
}

const struct service_spec *spec_cache_get(struct spec_cache *s, const struct content *content)
{
    if ((const void *)content == &s->placeholder)
        return s->placeholder;
    if (2 * s->used_n >= s->slots_n)
        grow_table(s);
    struct cached_spec *slot = find_slot(s, content);

    s->used_n += !slot->content;
    slot->content = content;
    if (!slot->spec)
        slot->spec = spec_cache_decode(content, &s->mem);
    return slot->spec;
}

struct content *spec_cache_placeholder(struct spec_cache *s, const struct service_spec *spec)
{
    s->placeholder = spec;
    /* Never dereferenced; only the address is compared. */
    return (struct content *)(void *)&s->placeholder;
}

struct variable_query {
    const char *variable;
    struct bytes arg;
};

static bool lacks_variable(void *arg, const struct spec_value *value)
{
    const struct variable_query *query = arg;
    struct variable v = {0};

    while (variable_next(*value->text, v.end, &v)) {
        if (v.closed && bytes_equal_str(v.name, query->variable) &&
            (!query->arg.len || bytes_equal(v.arg, query->arg)))
            return false;
    }
    return true;
}

bool spec_uses_with_arg(const struct service_spec *spec, const char *variable, struct bytes arg)
{
    if (bytes_equal_str(bytes_str(variable), "data") && mount_has_slot_data(&spec->container))
        return true;
    return !spec_walk_names(spec, SPEC_NAMES(VARIABLES), lacks_variable,
                            &(struct variable_query){variable, arg});
}

bool spec_uses_variable(const struct service_spec *spec, const char *variable)
{
    return spec_uses_with_arg(spec, variable, (struct bytes){0});
}
