#ifndef KITH_CONTROL_TEXT_REPLY_H
#define KITH_CONTROL_TEXT_REPLY_H
/* Builds a response that consists of human-readable lines (message `why`), as printed by `kith why` and similar
 * commands. Lines beyond the limit are dropped. The struct owns the text. */
#include "core/control/common/context.h"

struct text_reply { /* zero-initialize for an empty list */
    struct bytes lines[WHY_LINES_MAX_ITEMS];
    uint32_t count;
    struct arena mem;
};

void text_reply_deinit(struct text_reply *l);
void text_reply_add(struct text_reply *l, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Sends the lines as the response to `in`. */
void text_reply_send(const struct text_reply *l, struct turn *t, const struct incoming *in);

/* Formats a slot, in l->mem. */
const char *text_reply_format_slot(struct text_reply *l, const struct slot *slot);
/* Finds the member that a request names. If there is none, fails the request and returns NULL. */
const struct member *text_reply_find_member(const struct context *c, struct turn *t,
                                            const struct incoming *in, struct bytes name);

#endif
