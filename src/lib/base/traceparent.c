#include "lib/base/traceparent.h"

#include "lib/base/ascii.h"

#include <string.h>

#define ID_AT     3u
#define PARENT_AT 36u

static const char form[] = "00-00000000000000000000000000000000-0000000000000000-00";

struct ulid traceparent_id(struct bytes value)
{
    const size_t len = sizeof(form) - 1;
    struct ulid id = {{0}};

    if (value.len < len || memcmp(value.data, "ff", 2) == 0 ||
        memcmp(value.data + PARENT_AT, form + PARENT_AT, 16) == 0)
        return id;
    if (value.len > len && (memcmp(value.data, "00", 2) == 0 || value.data[len] != '-'))
        return id; /* only later versions have more fields */
    for (size_t i = 0; i < len; i++) {
        if (form[i] == '-' ? value.data[i] != '-' : ascii_lower_hex_value(value.data[i]) < 0)
            return id;
    }
    for (size_t i = 0; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)(16 * ascii_lower_hex_value(value.data[ID_AT + 2 * i]) +
                            ascii_lower_hex_value(value.data[ID_AT + 2 * i + 1]));
    return id;
}

struct traceparent traceparent_read(struct bytes value)
{
    struct ulid id = traceparent_id(value);
    struct traceparent ret = {{0}};

    if (ulid_is_zero(&id))
        return ret;
    memcpy(ret.s, value.data, sizeof(form) - 1);
    ret.s[0] = ret.s[1] = '0';
    return ret;
}

struct trace_text traceparent_id_text(const struct ulid *id)
{
    static const char digits[] = "0123456789abcdef";
    struct trace_text ret = {{0}};

    for (size_t i = 0; i < sizeof(id->b); i++) {
        ret.s[2 * i] = digits[id->b[i] >> 4];
        ret.s[2 * i + 1] = digits[id->b[i] & 15];
    }
    return ret;
}

struct traceparent traceparent_of(const struct ulid *id)
{
    struct trace_text text = traceparent_id_text(id);
    /* An all-zero parent id is invalid. */
    bool ends_in_zeros = memcmp(text.s + 16, form + PARENT_AT, 16) == 0;
    struct traceparent ret = {{0}};

    if (ulid_is_zero(id))
        return ret;
    memcpy(ret.s, form, sizeof(form));
    memcpy(ret.s + ID_AT, text.s, 32);
    memcpy(ret.s + PARENT_AT, text.s + (ends_in_zeros ? 0 : 16), 16);
    ret.s[sizeof(form) - 2] = '1'; /* sampled */
    return ret;
}
