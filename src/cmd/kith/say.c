#include "cmd/kith/say.h"

#include "cmd/kith/aliases.h"

#include <stdarg.h>
#include <stdio.h>

int kith_usage(const struct kith *k, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    kith_failed_with("usage", "%s", buf_cstr(&text));
    buf_deinit(&text);
    if (!say_is_json() && k->verb)
        fprintf(stderr, "See `kith %s --help`.\n", aliases_preferred(k->verb));
    else if (!say_is_json())
        fputs("See `kith --help`.\n", stderr);
    return KITH_USAGE;
}
