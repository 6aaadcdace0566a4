#include "formats/view/failed_checks.h"

#include "formats/view/diagnostics.h"

#include <stdarg.h>

bool failed_checks_add(struct failed_checks *r, const char *format, ...)
{
    const char *hint = r->hint ? r->hint : "";
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (r->accepted)
        kith_progress("%s: %s", r->accepted, buf_cstr(&text));
    else if (r->deferred)
        buf_printf(r->deferred, "%s%s\n", buf_cstr(&text), hint);
    else
        (void)kith_failed("%s%s", buf_cstr(&text), hint);
    r->count += !r->accepted;
    buf_deinit(&text);
    return r->accepted != NULL;
}
