#include "core/control/services/functions_json.h"

#include "lib/base/json_writer.h"

/* One entry without schemas, plus the closing brackets. */
#define ENTRY_BYTES_MAX (6 * FUNCTION_SPEC_NAME_MAX + 128)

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

static void print_function(struct buf *out, const struct function_spec *f)
{
    buf_byte(out, '{');
    print_text(out, "name", f->name);
    buf_str(out, ", ");
    print_text(out, "version", f->version);
    buf_str(out, ", ");
    print_text(out, "about", f->description);
    if (f->input.len) /* already JSON */
        buf_printf(out, ", \"input\": " BYTES_FMT, BYTES_ARG(f->input));
    if (f->output.len)
        buf_printf(out, ", \"output\": " BYTES_FMT, BYTES_ARG(f->output));
    print_purity(out, f);
    buf_byte(out, '}');
}

void functions_json_print(struct buf *out, const struct service_spec *spec)
{
    buf_byte(out, '{');
    print_text(out, "service", spec->name);
    buf_str(out, ", \"functions\": [\n");
    for (uint32_t i = 0; i < spec->functions_n; i++) {
        buf_str(out, i ? ",\n" : "");
        print_function(out, &spec->functions[i]);
    }
    buf_str(out, "]}\n");
}

/* Recognizes the argv that formats/spec/keys/function_keys.c generates for `run: {function: ...}`. */
static bool runs_programs(const struct service_spec *spec)
{
    return spec->argv_n > 2 && bytes_equal_str(spec->argv[0], "kith-bus") &&
           bytes_equal_str(spec->argv[1], "functions");
}

void functions_json_print_all(struct buf *out, const struct catalog *c)
{
    size_t end = out->len + FILE_SPEC_TEXT_MAX - ENTRY_BYTES_MAX;
    const struct service *s;
    const char *comma = "";

    buf_str(out, "{\"functions\": [");
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec =
            s->row.desired == DESIRED_REMOVED ? NULL : service_spec(c, s);

        for (uint32_t i = 0; spec && i < spec->functions_n && out->len < end; i++) {
            buf_printf(out, "%s\n{", comma);
            print_text(out, "name", spec->functions[i].name);
            print_purity(out, &spec->functions[i]);
            buf_printf(out, ", \"program\": %s}", runs_programs(spec) ? "true" : "false");
            comma = ",";
        }
    }
    buf_str(out, "]}\n");
}
