/* An arbitrary expression followed by a message: an expression that parses must evaluate to valid JSON. */
#include "addons/bus/rules/expr.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    size_t len = end ? (size_t)(end - data) : size;
    struct bytes message = end ? bytes_of(end + 1, size - len - 1) : bytes_str("{}");
    struct arena mem = {0};
    struct expr_scope messages = {.mem = &mem}, scope = {.mem = &mem, .each = &messages};
    struct value fields[JSON_FIELDS_MAX], tallies[EXPR_AGGS_MAX] = {0};
    struct expr_error error;
    const struct expr *e;
    struct buf out = {0};

    if (expr_parse(&e, bytes_of(data, len), &scope, &error)) {
        assert(error.why && error.at <= len);
    } else {
        json_pick_fields(fields, scope.fields, scope.fields_n, message, &mem);
        struct value v = expr_eval(e, fields, tallies, &mem), again;

        value_write(&out, &v);
        assert(json_parse_value(&again, buf_bytes(&out), &mem) == out.len);
        assert(value_equal(&v, &again));
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return 0;
}
