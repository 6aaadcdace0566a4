#include "core/control/catalog/specs.h"

#include "core/control/catalog/spec_fields.h"
#include "lib/base/mem.h"
#include "lib/base/variables.h"

#define SLOTS_FIRST 64u
#define KEPT_MAX    65536u /* cached bytes that survive from one step to the next */

struct decoded {
    const struct content *of;        /* NULL if the slot is free */
    const struct service_spec *spec; /* NULL if not decoded yet */
};

struct specs {
    struct decoded *slots; /* in mem; a hash table by address, at most half full */
    size_t slots_n, used_n;
    struct arena mem;
    const struct service_spec *lent;
};

struct specs *specs_new(void)
{
    return mem_alloc(sizeof(struct specs));
}

void specs_free(struct specs *s)
{
    arena_deinit(&s->mem);
    mem_free(s);
}

/* Returns the content's slot, or the free slot where it belongs. */
static struct decoded *find(const struct specs *s, const struct content *of)
{
    size_t k = (size_t)((uint64_t)(uintptr_t)of * UINT64_C(0x9e3779b97f4a7c15) >> 32);

    for (k &= s->slots_n - 1; s->slots[k].of && s->slots[k].of != of;)
        k = (k + 1) & (s->slots_n - 1);
    return &s->slots[k];
}

static void grow(struct specs *s)
{
    const struct decoded *former = s->slots;
    size_t former_n = s->slots_n;

    s->slots_n = former_n ? 2 * former_n : SLOTS_FIRST;
    s->slots = arena_array(&s->mem, s->slots_n, sizeof(*s->slots));
    for (size_t k = 0; k < former_n; k++) {
        if (former[k].of)
            *find(s, former[k].of) = former[k];
    }
}

void specs_forget(struct specs *s, const struct content *of)
{
    if (of && s->slots_n)
        find(s, of)->spec = NULL;
}

void specs_rest(struct specs *s)
{
    if (s->mem.used_bytes <= KEPT_MAX)
        return;
    s->slots = NULL;
    s->slots_n = s->used_n = 0;
    arena_deinit(&s->mem);
}

const struct service_spec *specs_decode(const struct content *of, struct arena *mem)
{
    struct spec_row *value = arena_alloc(mem, sizeof(*value));
    struct wire_error err;

    return spec_row_decode(value, content_value(of), mem, &err) ? NULL : &value->spec;
}

const struct service_spec *specs_get(struct specs *s, const struct content *of)
{
    if ((const void *)of == &s->lent)
        return s->lent;
    if (2 * s->used_n >= s->slots_n)
        grow(s);
    struct decoded *slot = find(s, of);

    s->used_n += !slot->of;
    slot->of = of;
    if (!slot->spec)
        slot->spec = specs_decode(of, &s->mem);
    return slot->spec;
}

struct content *specs_lend(struct specs *s, const struct service_spec *spec)
{
    s->lent = spec;
    /* Never dereferenced; only the address is compared. */
    return (struct content *)(void *)&s->lent;
}

struct sought {
    const char *variable;
    struct bytes arg;
};

static bool lacks_variable(void *arg, const struct spec_value *value)
{
    const struct sought *sought = arg;
    struct variable v = {0};

    while (variable_next(*value->text, v.end, &v)) {
        if (v.closed && bytes_equal_str(v.name, sought->variable) &&
            (!sought->arg.len || bytes_equal(v.arg, sought->arg)))
            return false;
    }
    return true;
}

/* Whether a container has a volume in the data directory of its slot. */
static bool mounts_slot_data(const struct container_spec *container)
{
    for (uint32_t k = 0; k < container->volumes_n; k++) {
        if (!container->volumes[k].host.len)
            return true;
    }
    for (uint32_t k = 0; k < container->mounts_n; k++) {
        if (container->mounts[k].kind == MOUNT_KIND_SLOT)
            return true;
    }
    return false;
}

bool spec_uses_of(const struct service_spec *spec, const char *variable, struct bytes arg)
{
    if (bytes_equal_str(bytes_str(variable), "data") && mounts_slot_data(&spec->container))
        return true;
    return !spec_walk_names(spec, SPEC_NAMES(VARIABLES), lacks_variable,
                            &(struct sought){variable, arg});
}

bool spec_uses(const struct service_spec *spec, const char *variable)
{
    return spec_uses_of(spec, variable, (struct bytes){0});
}
