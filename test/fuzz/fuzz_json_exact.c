/* Users' JSON: whatever jansson accepts has the same value here, and what is written is read back unchanged. */
#include "lib/jsonschema/json_exact.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const json_t *value)
{
    struct buf text = {0};

    json_exact_write(&text, value, JSON_COMPACT);
    json_t *again = json_exact_read(buf_bytes(&text), 0, NULL);

    assert(json_equal(again, value));
    json_decref(again);
    buf_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_t *value = json_exact_read(bytes_of(data, size), 0, NULL);
    json_t *plain = value ? json_exact_approximate(value) : NULL;
    /* jansson skips a NUL byte behind a number or a word. */
    json_t *theirs =
        size && !memchr(data, 0, size)
            ? json_loadb((const char *)data, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
            : NULL;
    bool minus_zero = size && memmem(data, size, "-0", 2); /* an integer to jansson */

    assert(!theirs || (plain && (minus_zero || json_equal(plain, theirs))));
    if (value)
        check_round_trip(value);
    json_decref(theirs);
    json_decref(plain);
    json_decref(value);
    return 0;
}
