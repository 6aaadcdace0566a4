#include "core/wire/handlers.h"

#include "core/wire/config_rules.h"
#include "lib/base/name_syntax.h"

bool handler_is_name(enum handler_kind kind, struct bytes name)
{
    if (!name.len || name.len > HANDLER_SPEC_NAME_MAX || !config_rules_is_token(name) ||
        name.data[0] == '.' || name.data[name.len - 1] == '.')
        return false;
    for (size_t i = 0; i + 1 < name.len; i++) {
        if (name.data[i] == '.' && (kind == HANDLER_KIND_QUEUE || name.data[i + 1] == '.'))
            return false;
    }
    return true;
}

static bool has_port(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t i = 0; i < spec->ports_n; i++) {
        if (bytes_equal(spec->ports[i].name, name))
            return true;
    }
    return false;
}

static const char *find_list_problem(const struct handler_spec *h)
{
    for (uint32_t i = 0; i < h->export_to_n; i++) {
        if (!bytes_equal_str(h->export_to[i], HANDLER_ALL_STACKS) &&
            !label_is_valid(h->export_to[i]))
            return "export must be true, or list stacks";
    }
    for (uint32_t i = 0; i < h->topics_n; i++) {
        if (!handler_is_name(HANDLER_KIND_FUNCTION, h->topics[i]))
            return "a topic must be words separated by dots, such as order.placed";
    }
    return NULL;
}

/* The text is JSON, where a quote within a string is escaped. So this matches only a whole key. */
static bool has_escaped_ref(struct bytes schema)
{
    for (size_t at = 0; at < schema.len; at++) {
        if (bytes_starts(bytes_of(schema.data + at, schema.len - at), bytes_str("\"$$ref\":")) &&
            at && schema.data[at - 1] != '\\')
            return true;
    }
    return false;
}

const char *handler_find_escaped_ref(struct bytes input, struct bytes output)
{
    return has_escaped_ref(input) || has_escaped_ref(output)
               ? "the key $$ref in its schema refers to nothing: write $ref, since only the values of a Compose file "
                 "need $$"
               : NULL;
}

static const char *find_problem(const struct service_spec *spec, const struct handler_spec *h)
{
    if (!handler_is_name(h->kind, h->name))
        return h->kind == HANDLER_KIND_QUEUE
                   ? "the name must consist of letters, digits, - and _"
                   : "the name must be words of letters, digits, - and _, separated by dots";
    if (spec->job.kind != JOB_KIND_NONE)
        return "a job cannot serve a path";
    if (handlers_find(spec, h->kind, h->name) != h)
        return "it is declared twice";
    if (!config_rules_is_path(h->path))
        return "write the path as in a URL: / first, no ? or #, and %20 for a space";
    if (!has_port(spec, h->port))
        return "the service has no such port";
    const char *problem = handler_find_escaped_ref(h->input, h->output);

    return problem ? problem : find_list_problem(h);
}

bool handlers_check(const struct service_spec *spec, struct buf *why)
{
    for (const struct handler_spec *h = spec->handlers; h && h < spec->handlers + spec->handlers_n;
         h++) {
        const char *problem = find_problem(spec, h);

        if (problem) {
            buf_printf(why, "%ss." BYTES_FMT ": %s", handler_kind_name(h->kind), BYTES_ARG(h->name),
                       problem);
            return false;
        }
    }
    return true;
}

const struct handler_spec *handlers_find(const struct service_spec *spec, enum handler_kind kind,
                                         struct bytes name)
{
    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        if (spec->handlers[i].kind == kind && bytes_equal(spec->handlers[i].name, name))
            return &spec->handlers[i];
    }
    return NULL;
}

bool handlers_have_kind(const struct service_spec *spec, enum handler_kind kind)
{
    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        if (spec->handlers[i].kind == kind)
            return true;
    }
    return false;
}

bool handlers_consume(const struct service_spec *spec, struct bytes queue)
{
    size_t at = spec ? spec->stack.name.len : 0;

    return at && queue.len > at && bytes_starts(queue, spec->stack.name) &&
           queue.data[at] == HANDLER_SEPARATOR &&
           handlers_find(spec, HANDLER_KIND_QUEUE,
                         bytes_of(queue.data + at + 1, queue.len - at - 1));
}

bool handlers_need_gateway(const struct service_spec *spec)
{
    return spec && (spec->handlers_n || spec->bus.http);
}

struct bytes handler_bus_name(struct bytes stack, struct bytes name, struct arena *mem)
{
    return bytes_str(arena_printf(mem, BYTES_FMT "%c" BYTES_FMT, BYTES_ARG(stack),
                                  HANDLER_SEPARATOR, BYTES_ARG(name)));
}

struct function_spec handler_as_function(struct bytes stack, const struct handler_spec *h,
                                         struct arena *mem)
{
    return (struct function_spec){.name = handler_bus_name(stack, h->name, mem),
                                  .version = h->version,
                                  .description = h->description,
                                  .input = h->input,
                                  .output = h->output,
                                  .input_type = h->input_type,
                                  .output_type = h->output_type,
                                  .pure = h->pure,
                                  .idempotent = h->idempotent};
}

bool handler_admits(struct bytes stack, const struct handler_spec *h, struct bytes caller)
{
    for (uint32_t i = 0; i < h->export_to_n; i++) {
        if (bytes_equal_str(h->export_to[i], HANDLER_ALL_STACKS) ||
            bytes_equal(h->export_to[i], caller))
            return true;
    }
    return bytes_equal(stack, caller);
}
