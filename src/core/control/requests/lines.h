#ifndef KITH_CONTROL_LINES_H
#define KITH_CONTROL_LINES_H
/* Builds a response that consists of human-readable lines (message `why`), as printed by `kith why` and similar
 * commands. Lines beyond the limit are dropped. The struct owns the text. */
#include "core/control/common/context.h"

struct lines { /* zero-initialize for an empty list */
    struct bytes items[WHY_LINES_MAX_ITEMS];
    uint32_t count;
    struct arena mem;
};

void lines_deinit(struct lines *l);
void lines_add(struct lines *l, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Sends the lines as the response to `in`. */
void lines_send(const struct lines *l, struct turn *t, const struct incoming *in);

/* Formats a slot, in l->mem. */
const char *lines_format_slot(struct lines *l, const struct slot *slot);
/* Finds the member that a request names. If there is none, fails the request and returns NULL. */
const struct member *lines_find_member(const struct context *c, struct turn *t,
                                       const struct incoming *in, struct bytes name);

#endif
