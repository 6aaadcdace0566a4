#include "control/catalog/function_text.h"

static void print_text(struct buf *out, const char *name, struct bytes text)
{
    buf_printf(out, "\"%s\": \"", name);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c < 0x20)
            buf_printf(out, "\\u%04x", c);
        else if (c == '"' || c == '\\')
            buf_printf(out, "\\%c", c);
        else
            buf_byte(out, c);
    }
    buf_byte(out, '"');
}

static void print_function(struct buf *out, const struct function_spec *f)
{
    buf_byte(out, '{');
    print_text(out, "name", f->name);
    buf_str(out, ", ");
    print_text(out, "version", f->version);
    buf_str(out, ", ");
    print_text(out, "about", f->about);
    if (f->input.len) /* which is JSON already */
        buf_printf(out, ", \"input\": " BYTES_FMT, BYTES_ARG(f->input));
    if (f->output.len)
        buf_printf(out, ", \"output\": " BYTES_FMT, BYTES_ARG(f->output));
    buf_printf(out, ", \"pure\": %s, \"idempotent\": %s}", f->pure ? "true" : "false",
               f->idempotent ? "true" : "false");
}

void function_text_print(struct buf *out, const struct service_spec *spec)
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
