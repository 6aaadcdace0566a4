#include "mesh/haproxy_quote.h"

void haproxy_quote(struct buf *out, struct bytes text)
{
    buf_byte(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c == '\n')
            buf_str(out, "\\n");
        else if (c == '"' || c == '\\' || c == '$')
            buf_printf(out, "\\%c", c);
        else if (c < ' ' || c == 0x7f)
            buf_printf(out, "\\x%02x", c);
        else
            buf_byte(out, c);
    }
    buf_byte(out, '"');
}
