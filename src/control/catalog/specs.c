#include "control/catalog/specs.h"

#include "base/mem.h"
#include "base/variables.h"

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

static bool text_uses(struct bytes text, const char *variable, struct bytes arg)
{
    struct variable v = {0};

    while (variable_next(text, v.end, &v)) {
        if (v.closed && bytes_equal_str(v.name, variable) && (!arg.len || bytes_equal(v.arg, arg)))
            return true;
    }
    return false;
}

static bool hook_uses(const struct hook_spec *hook, const char *variable, struct bytes arg)
{
    bool uses = false;

    for (uint32_t k = 0; !uses && k < hook->argv_n; k++)
        uses = text_uses(hook->argv[k], variable, arg);
    return uses;
}

static bool check_uses(const struct check_spec *check, const char *variable, struct bytes arg)
{
    bool uses = check && text_uses(check->path, variable, arg);

    for (uint32_t k = 0; check && !uses && k < check->argv_n; k++)
        uses = text_uses(check->argv[k], variable, arg);
    return uses;
}

bool spec_uses_of(const struct service_spec *spec, const char *variable, struct bytes arg)
{
    bool uses = check_uses(&spec->check, variable, arg) ||
                check_uses(spec->startup, variable, arg) ||
                check_uses(spec->liveness, variable, arg);

    for (uint32_t k = 0; !uses && k < spec->argv_n; k++)
        uses = text_uses(spec->argv[k], variable, arg);
    for (uint32_t k = 0; !uses && k < spec->env_n; k++)
        uses = text_uses(spec->env[k].value, variable, arg);
    for (uint32_t k = 0; !uses && k < spec->container.hosts_n; k++)
        uses = text_uses(spec->container.hosts[k].value, variable, arg);
    for (uint32_t k = 0; !uses && k < spec->files_n; k++)
        uses = text_uses(spec->files[k].text, variable, arg) ||
               hook_uses(&spec->files[k].command, variable, arg);
    /* A volume without a folder of the host lies in the slot's. */
    for (uint32_t k = 0; !uses && k < spec->container.volumes_n; k++)
        uses = !spec->container.volumes[k].host.len && bytes_equal_str(bytes_str(variable), "data");
    return uses || hook_uses(&spec->before_start, variable, arg) ||
           hook_uses(&spec->before_stop, variable, arg);
}

bool spec_uses(const struct service_spec *spec, const char *variable)
{
    return spec_uses_of(spec, variable, (struct bytes){0});
}
