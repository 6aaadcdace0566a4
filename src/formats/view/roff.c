#include "formats/view/roff.h"

void roff_write_text(struct buf *out, const char *text)
{
    bool at_line_start = true; /* a leading dot or quote would start a request */

    for (const char *c = text; *c; c++) {
        if (at_line_start && (*c == '.' || *c == '\''))
            buf_str(out, "\\&");
        if (*c == '\\')
            buf_str(out, "\\e");
        else if (*c == '-')
            buf_str(out, "\\-");
        else
            buf_byte(out, (uint8_t)*c);
        at_line_start = *c == '\n';
    }
    if (!at_line_start)
        buf_byte(out, '\n');
}

void roff_write_item(struct buf *out, const char *term, const char *text)
{
    buf_str(out, ".TP\n\\fB");
    for (const char *c = term; *c; c++) {
        if (*c == '-' || *c == '\\')
            buf_str(out, *c == '-' ? "\\-" : "\\e");
        else
            buf_byte(out, (uint8_t)*c);
    }
    buf_str(out, "\\fR\n");
    roff_write_text(out, text);
}

void roff_write_section(struct buf *out, const char *title)
{
    buf_printf(out, ".SH %s\n", title);
}

void roff_write_title(struct buf *out, const char *name, int section, const char *version,
                      const char *summary)
{
    buf_printf(out, ".TH %s %d \"\" \"Kith %s\" \"Kith\"\n", name, section, version);
    roff_write_section(out, "NAME");
    buf_printf(out, "%s \\- %s\n", name, summary);
}
