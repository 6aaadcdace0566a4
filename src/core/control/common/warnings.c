#include "core/control/common/warnings.h"

#include "core/wire/text.h"

#include <assert.h>

#define SEPARATOR "; warning: "

struct bytes warnings_fit(struct bytes text, size_t max, struct arena *mem)
{
    const char *ending = "";
    size_t end = text.len, dropped = 0;

    for (size_t at = text.len; at-- > 0 && end + bytes_str(ending).len > max;) {
        if (!bytes_starts(bytes_of(text.data + at, text.len - at), bytes_str(SEPARATOR)))
            continue;
        end = at;
        ending = arena_printf(mem, SEPARATOR "%zu more did not fit here", ++dropped);
    }
    if (!dropped)
        return wire_text_clip(text, max);
    assert(bytes_str(ending).len <= max);
    struct bytes kept = wire_text_clip(bytes_of(text.data, end), max - bytes_str(ending).len);

    return bytes_str(arena_printf(mem, BYTES_FMT "%s", BYTES_ARG(kept), ending));
}
