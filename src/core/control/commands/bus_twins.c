#include "core/control/commands/bus_twins.h"

#include "core/control/catalog/service_status.h"
#include "core/state/members.h"

static const struct service_spec *twin_spec(const struct catalog *c, const struct service *s,
                                            const struct service_spec *spec)
{
    const struct service_spec *other = s->row.desired == DESIRED_REMOVED ? NULL : target_spec(c, s);

    return other && spec->stack.name.len && !bytes_equal(other->stack.name, spec->stack.name) &&
                   bytes_equal(other->stack.service, spec->stack.service)
               ? other
               : NULL;
}

static bool has_stream(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t i = 0; spec && i < spec->bus.streams_n; i++) {
        if (bytes_equal(spec->bus.streams[i], name))
            return true;
    }
    return false;
}

/* In any version: a lower one would get the calls without a range, and a higher one those with `*`. */
static bool has_function(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t i = 0; spec && i < spec->functions_n; i++) {
        if (bytes_equal(spec->functions[i].name, name))
            return true;
    }
    return false;
}

/* `kept` has what was shared before, or is NULL. Returns whether anything was removed. */
static bool remove_shared(struct service_spec *next, const struct service_spec *original,
                          const struct service_spec *kept, struct arena *mem)
{
    struct bytes *streams = arena_array(mem, next->bus.streams_n, sizeof(*streams));
    struct function_spec *functions = arena_array(mem, next->functions_n, sizeof(*functions));
    uint32_t streams_n = 0, functions_n = 0;

    for (uint32_t i = 0; i < next->bus.streams_n; i++) {
        if (!has_stream(original, next->bus.streams[i]) || has_stream(kept, next->bus.streams[i]))
            streams[streams_n++] = next->bus.streams[i];
    }
    for (uint32_t i = 0; i < next->functions_n; i++) {
        if (!has_function(original, next->functions[i].name) ||
            has_function(kept, next->functions[i].name))
            functions[functions_n++] = next->functions[i];
    }
    bool removed = streams_n < next->bus.streams_n || functions_n < next->functions_n;

    next->bus.streams = streams;
    next->bus.streams_n = streams_n;
    next->functions = functions;
    next->functions_n = functions_n;
    return removed;
}

void bus_twins_separate(const struct catalog *c, struct service_spec *next,
                        const struct service_spec *current, struct arena *mem)
{
    const struct service_spec *kept = current && !current->bus.shared ? current : NULL;
    const struct service *s;

    next->bus.original = (struct bytes){0};
    if (next->bus.shared || !next->bus.enabled ||
        members_feature_level(c->members) < FEATURE_HANDLERS)
        return;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *twin = twin_spec(c, s, next);

        if (twin && ulid_compare(&twin->stack.id, &next->stack.id) < 0 &&
            remove_shared(next, twin, kept, mem))
            next->bus.original = arena_bytes(mem, twin->name);
    }
}

static struct bytes find_shared(const struct service_spec *spec, const struct service_spec *twin)
{
    for (uint32_t i = 0; i < spec->bus.streams_n; i++) {
        if (has_stream(twin, spec->bus.streams[i]))
            return spec->bus.streams[i];
    }
    for (uint32_t i = 0; i < spec->functions_n; i++) {
        if (has_function(twin, spec->functions[i].name))
            return spec->functions[i].name;
    }
    return (struct bytes){0};
}

const char *bus_twins_warning(const struct catalog *c, const struct service_spec *spec,
                              struct arena *mem)
{
    const struct service *s;

    if (!spec->bus.enabled || spec->bus.shared)
        return NULL;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *twin = twin_spec(c, s, spec);
        struct bytes name = twin && !twin->bus.shared ? find_shared(spec, twin) : (struct bytes){0};

        if (name.len)
            return arena_printf(mem,
                                "shares " BYTES_FMT " on the message bus with " BYTES_FMT
                                ", so either can take its jobs or calls: "
                                "use other names or paths, or write `messages: {shared: true}`",
                                BYTES_ARG(name), BYTES_ARG(twin->name));
    }
    if (spec->bus.original.len)
        return arena_printf(
            mem,
            "leaves the streams and functions of " BYTES_FMT " on the message bus to that service, "
            "which also gets what this stack sends there: use other names or paths, or write `messages: {shared: true}`",
            BYTES_ARG(spec->bus.original));
    return NULL;
}
