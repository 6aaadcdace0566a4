#include "http/traceparent.h"

#include <string.h>

static int hex_digit(uint8_t c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

struct ulid traceparent_id(struct bytes value)
{
    static const char form[] = "00-00000000000000000000000000000000-0000000000000000-00";
    const size_t len = sizeof(form) - 1, id_at = 3, parent_at = 36;
    struct ulid id = {{0}};

    if (value.len < len || memcmp(value.data, "ff", 2) == 0 ||
        memcmp(value.data + parent_at, form + parent_at, 16) == 0)
        return id;
    if (value.len > len && (memcmp(value.data, "00", 2) == 0 || value.data[len] != '-'))
        return id; /* only later versions have more fields */
    for (size_t i = 0; i < len; i++) {
        if (form[i] == '-' ? value.data[i] != '-' : hex_digit(value.data[i]) < 0)
            return id;
    }
    for (size_t i = 0; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)(16 * hex_digit(value.data[id_at + 2 * i]) +
                            hex_digit(value.data[id_at + 2 * i + 1]));
    return id;
}
