#include "control/catalog/specs.h"

#include "base/mem.h"
#include "base/variables.h"
#include "control/catalog/spec_fields.h"

#include <string.h>

#define NOTED    64u    /* of so many is known where they were decoded */
#define KEPT_MAX 65536u /* bytes that are kept from step to step */

struct specs {
    const struct content *of[NOTED]; /* by their address */
    const struct service_spec *at[NOTED];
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

void specs_forget(struct specs *s)
{
    memset(s->of, 0, sizeof(s->of));
}

void specs_rest(struct specs *s)
{
    if (s->mem.used_bytes <= KEPT_MAX)
        return;
    specs_forget(s);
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
    size_t k = ((uintptr_t)of >> 4) % NOTED;

    if ((const void *)of == &s->lent)
        return s->lent;
    if (s->of[k] != of) {
        s->at[k] = specs_decode(of, &s->mem);
        s->of[k] = of;
    }
    return s->at[k];
}

struct content *specs_lend(struct specs *s, const struct service_spec *spec)
{
    s->lent = spec;
    return (struct content *)(void *)&s->lent; /* its address alone is looked at */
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
