#include "addons/bus/rpc/function_payload.h"

#include "lib/base/ascii.h"
#include "lib/jsonschema/json_exact.h"

#include <string.h>
#include <strings.h>

static struct bytes trim_end(struct bytes text)
{
    while (text.len && text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

static struct bytes strip_parameters(struct bytes type)
{
    const uint8_t *semicolon = memchr(type.data, ';', type.len);

    return ascii_trim(bytes_of(type.data, semicolon ? (size_t)(semicolon - type.data) : type.len),
                      " \t");
}

static bool is_same_media_type(struct bytes a, struct bytes b)
{
    a = strip_parameters(a);
    b = strip_parameters(b);
    return a.len == b.len && strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

unsigned function_input_read(struct function_input *ret, struct known_function *f,
                             struct bytes type, struct bytes payload, struct buf *why)
{
    struct bytes expected = f->spec.input_type, text = trim_end(payload);
    json_error_t error;

    if (expected.len) {
        buf_append(&ret->text, payload.data, payload.len);
        if (!type.len || is_same_media_type(type, expected))
            return 0;
        buf_printf(why, "its arguments must be " BYTES_FMT, BYTES_ARG(expected));
        return FUNCTION_WRONG_TYPE;
    }
    ret->arguments = text.len ? json_exact_read(text, 0, &error) : json_object();
    if (!ret->arguments)
        buf_printf(why, "the arguments are not JSON: %s", error.text);
    if (!ret->arguments || !function_check_input(f, ret->arguments, why))
        return FUNCTION_INVALID;
    json_exact_write(&ret->text, ret->arguments, JSON_COMPACT);
    return 0;
}

void function_input_deinit(struct function_input *in)
{
    json_decref(in->arguments);
    buf_deinit(&in->text);
    in->arguments = NULL;
}

bool function_result_read(struct bytes *result, struct known_function *f, struct buf *why)
{
    if (f->spec.output_type.len)
        return true;
    *result = trim_end(*result).len ? trim_end(*result) : bytes_str("null");
    json_error_t error;
    json_t *value = json_exact_read(*result, 0, &error);
    struct buf detail = {0};
    bool valid = value && function_check_output(f, value, &detail);

    if (!value)
        buf_printf(why, "its result is not JSON: %s", error.text);
    else if (!valid)
        buf_printf(why, "its result does not match its schema: %s", buf_cstr(&detail));
    json_decref(value);
    buf_deinit(&detail);
    return valid;
}
