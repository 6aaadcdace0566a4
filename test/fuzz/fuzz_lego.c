/* What lego prints: any output gives a failure with a valid text that lacks the credentials. */
#include "daemon/acme/lego_output.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes secret = bytes_str("hunter2");
    struct acme_result result = {0};
    struct arena mem = {0};
    struct wire_error err;

    lego_output_read(&result, bytes_of(data, size), &secret, 1, &mem);
    assert(result.outcome != ACME_OUTCOME_DONE && result.error.len > 0);
    assert(wire_check(&acme_result_struct, &result, &err) == 0);
    assert(strstr(arena_str(&mem, result.error), "hunter2") == NULL);
    arena_deinit(&mem);
    return 0;
}
