#include "core/control/services/functions_json.h"

#include "core/control/catalog/service_status.h"
#include "lib/base/ascii.h"
#include "lib/base/json_writer.h"
#include "lib/base/subject.h"

/* One entry without schemas, plus the closing brackets. */
#define ENTRY_BYTES_MAX                                                                            \
    (6 * (FUNCTION_SPEC_NAME_MAX + FUNCTION_SPEC_VERSION_MAX + FUNCTION_SPEC_INPUT_TYPE_MAX +      \
          FUNCTION_SPEC_OUTPUT_TYPE_MAX) +                                                         \
     256)

static void print_text(struct buf *out, const char *name, struct bytes text)
{
    buf_printf(out, "\"%s\": ", name);
    json_quote(out, text, JSON_STYLE_MINIMAL);
}

static void print_purity(struct buf *out, const struct function_spec *f)
{
    buf_printf(out, ", \"pure\": %s, \"idempotent\": %s", f->pure ? "true" : "false",
               f->idempotent ? "true" : "false");
}

/* What a caller needs to address a call. */
static void print_routing(struct buf *out, const struct function_spec *f, bool needs_range)
{
    const struct {
        const char *name;
        struct bytes text;
    } optional[] = {{"input_type", f->input_type}, {"output_type", f->output_type}};

    print_text(out, "name", f->name);
    buf_str(out, ", ");
    print_text(out, "version", f->version);
    for (size_t i = 0; i < sizeof(optional) / sizeof(*optional); i++) {
        if (!optional[i].text.len)
            continue;
        buf_str(out, ", ");
        print_text(out, optional[i].name, optional[i].text);
    }
    buf_str(out, needs_range ? ", \"needs_range\": true" : "");
}

static void print_function(struct buf *out, const struct function_spec *f, bool needs_range)
{
    buf_byte(out, '{');
    print_routing(out, f, needs_range);
    buf_str(out, ", ");
    print_text(out, "about", f->description);
    if (f->input.len) /* already JSON */
        buf_printf(out, ", \"input\": " BYTES_FMT, BYTES_ARG(f->input));
    if (f->output.len)
        buf_printf(out, ", \"output\": " BYTES_FMT, BYTES_ARG(f->output));
    print_purity(out, f);
    buf_byte(out, '}');
}

/* Health does not count: callers of a version that is down must not reach an incompatible one. */
static bool should_run(const struct catalog *c, const struct service *s)
{
    return service_is_active(c, s) && (s->count.count || service_is_per_host(s));
}

static uint64_t parse_major_version(struct bytes version)
{
    uint64_t major;

    return ascii_take_number(&version, UINT64_MAX, &major) ? major : 0;
}

static bool has_lower_major_version(const struct catalog *c, struct bytes service,
                                    const struct function_spec *f)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *other = startable_spec(c, s);

        for (uint32_t i = 0; other && i < other->functions_n; i++) {
            if (bytes_equal(other->functions[i].name, f->name) &&
                !bytes_equal(other->name, service) && should_run(c, s) &&
                parse_major_version(other->functions[i].version) < parse_major_version(f->version))
                return true;
        }
    }
    return false;
}

static bool may_call(const struct bus_spec *bus, const struct function_spec *f)
{
    for (uint32_t i = 0; i < bus->publish_n; i++) {
        if (subject_matches(bus->publish[i], f->name))
            return true;
    }
    return false;
}

/* Omits purity: services get no heartbeats, so they would repeat every slow call. */
static void print_callable(struct buf *out, size_t end, const struct catalog *c,
                           const struct bus_spec *bus)
{
    const struct service *s;
    const char *comma = "";

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_exists(c, s) ? startable_spec(c, s) : NULL;

        for (uint32_t i = 0; spec && i < spec->functions_n && out->len < end; i++) {
            if (!may_call(bus, &spec->functions[i]))
                continue;
            buf_printf(out, "%s\n{", comma);
            print_routing(out, &spec->functions[i], !should_run(c, s));
            buf_str(out, ", ");
            print_text(out, "service", spec->name);
            buf_byte(out, '}');
            comma = ",";
        }
    }
}

/* Recognizes the argv that formats/spec/keys/function_keys.c generates for `run: {function: ...}`. */
static bool runs_programs(const struct service_spec *spec)
{
    return spec->argv_n > 2 && bytes_equal_str(spec->argv[0], "kith-bus") &&
           bytes_equal_str(spec->argv[1], "functions");
}

bool functions_json_uses_cache(const struct service_spec *spec)
{
    for (uint32_t i = 0; i < spec->functions_n; i++) {
        if (spec->functions[i].pure)
            return runs_programs(spec);
    }
    return false;
}

void functions_json_print(struct buf *out, const struct catalog *c, const struct service_spec *spec,
                          const struct key32 *cache_secret)
{
    size_t end = out->len + FILE_SPEC_TEXT_MAX - ENTRY_BYTES_MAX;

    buf_byte(out, '{');
    print_text(out, "service", spec->name);
    if (cache_secret && functions_json_uses_cache(spec)) {
        buf_str(out, ", \"cache_secret\": \"");
        ascii_print_hex(out, bytes_of(cache_secret->b, sizeof(cache_secret->b)));
        buf_byte(out, '"');
    }
    buf_str(out, ", \"functions\": [\n");
    for (uint32_t i = 0; i < spec->functions_n; i++) {
        buf_str(out, i ? ",\n" : "");
        print_function(out, &spec->functions[i],
                       has_lower_major_version(c, spec->name, &spec->functions[i]));
    }
    if (spec->bus.publish_n) {
        buf_str(out, "], \"callable\": [");
        print_callable(out, end, c, &spec->bus);
    }
    buf_str(out, "]}\n");
}

void functions_json_print_all(struct buf *out, const struct catalog *c)
{
    size_t end = out->len + FILE_SPEC_TEXT_MAX - ENTRY_BYTES_MAX;
    const struct service *s;
    const char *comma = "";

    buf_str(out, "{\"functions\": [");
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_exists(c, s) ? startable_spec(c, s) : NULL;

        for (uint32_t i = 0; spec && i < spec->functions_n && out->len < end; i++) {
            buf_printf(out, "%s\n{", comma);
            print_routing(out, &spec->functions[i], !should_run(c, s));
            print_purity(out, &spec->functions[i]);
            buf_printf(out, ", \"program\": %s}", runs_programs(spec) ? "true" : "false");
            comma = ",";
        }
    }
    buf_str(out, "]}\n");
}
