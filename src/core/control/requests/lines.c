#include "core/control/requests/lines.h"

#include "core/control/common/reply.h"
#include "core/wire/text.h"

#include <stdarg.h>

void lines_deinit(struct lines *l)
{
    arena_deinit(&l->mem);
}

void lines_add(struct lines *l, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    if (l->count == WHY_LINES_MAX_ITEMS)
        return;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    l->items[l->count++] = wire_text_sanitize(&l->mem, buf_bytes(&text), WHY_LINES_MAX);
    buf_deinit(&text);
}

void lines_send(const struct lines *l, struct turn *t, const struct incoming *in)
{
    struct why response = {.lines = l->items, .lines_n = l->count};
    struct buf out = {0};

    why_encode(&out, &response);
    reply_send(t, in, WIRE_WHY, &out);
    buf_deinit(&out);
}

const struct member *lines_find_member(const struct context *c, struct turn *t,
                                       const struct incoming *in, struct bytes name)
{
    const struct member *m = members_find(c->catalog.members, name);

    if (!m)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                  BYTES_ARG(name));
    return m;
}

const char *lines_format_slot(struct lines *l, const struct slot *slot)
{
    struct buf text = {0};

    slot_print(&text, slot);
    const char *ret = arena_str(&l->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}
