#ifndef KITH_CONTROL_LINES_H
#define KITH_CONTROL_LINES_H
/* A response to message why: human-readable lines, with the outermost fact first. Lines that do not fit are omitted. */
#include "core/control/common/context.h"

struct lines { /* a zeroed one is valid and empty */
    struct bytes items[WHY_LINES_MAX_ITEMS];
    uint32_t count;
    struct arena mem;
};

void lines_deinit(struct lines *l);
void lines_add(struct lines *l, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* It is sent to who asked. */
void lines_answer(const struct lines *l, struct turn *t, const struct incoming *in);

/* A slot as people write it, in the lines' memory. */
const char *lines_slot(struct lines *l, const struct slot *slot);
/* The member that a question names. NULL: there is none, and the question has been answered so. */
const struct member *lines_member(const struct context *c, struct turn *t,
                                  const struct incoming *in, struct bytes name);

#endif
