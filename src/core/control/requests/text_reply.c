#include "core/control/requests/text_reply.h"

#include "core/control/common/reply.h"
#include "core/wire/text.h"

#include <stdarg.h>

void text_reply_deinit(struct text_reply *l)
{
    arena_deinit(&l->mem);
}

void text_reply_add(struct text_reply *l, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    if (l->count == WHY_LINES_MAX_ITEMS)
        return;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    /* A quoted command or user name must not forge a line of its own. */
    for (size_t k = 0; k < text.len; k++) {
        if (text.data[k] == '\n')
            text.data[k] = ' ';
    }
    l->lines[l->count++] = wire_text_sanitize(&l->mem, buf_bytes(&text), WHY_LINES_MAX);
    buf_deinit(&text);
}

void text_reply_send(const struct text_reply *l, struct turn *t, const struct incoming *in)
{
    struct why response = {.lines = l->lines, .lines_n = l->count};
    struct buf out = {0};

    why_encode(&out, &response);
    reply_send(t, in, WIRE_WHY, &out);
    buf_deinit(&out);
}

const struct member *text_reply_find_member(const struct context *c, struct turn *t,
                                            const struct incoming *in, struct bytes name)
{
    const struct member *m = members_find(c->catalog.members, name);

    if (!m)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                  BYTES_ARG(name));
    return m;
}

const char *text_reply_format_slot(struct text_reply *l, const struct slot *slot)
{
    struct buf text = {0};

    slot_print(&text, slot);
    const char *ret = arena_str(&l->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}
