#include "lib/base/rehearsal_names.h"

#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define INFIX          "--rehearsal-"
#define ID_DIGITS      6
#define STACK_PART_MAX 16

struct bytes rehearsal_name_make(struct bytes stack, const struct ulid *id, struct arena *mem)
{
    const char *suffix = arena_printf(mem, INFIX "%02x%02x%02x", id->b[13], id->b[14], id->b[15]);

    if (stack.len > STACK_PART_MAX)
        stack.len = STACK_PART_MAX;
    return stack_full_name(mem, stack, bytes_str(suffix + 1)); /* it adds the first hyphen */
}

bool rehearsal_name_matches(struct bytes name)
{
    const size_t len = strlen(INFIX);

    for (size_t at = 1; at + len + ID_DIGITS <= name.len; at++) {
        bool matches = name.data[at] == '-' && memcmp(name.data + at, INFIX, len) == 0;

        for (size_t k = 0; matches && k < ID_DIGITS; k++)
            matches =
                ascii_is_lower_alnum(name.data[at + len + k]) && name.data[at + len + k] <= 'f';
        if (matches)
            return true;
    }
    return false;
}
