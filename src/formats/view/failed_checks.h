#ifndef KITH_VIEW_FAILED_CHECKS_H
#define KITH_VIEW_FAILED_CHECKS_H
/* The failed checks of a command that --force overrides. It goes on checking, so that the user sees all of them. */
#include "lib/base/buf.h"

struct failed_checks {
    const char *accepted; /* if set, they stop nothing, and are printed with this label */
    const char *hint;     /* follows each error; may be NULL */
    struct buf *deferred; /* gets the errors as lines; NULL: they are printed at once */
    uint32_t count;       /* of the errors */
};

/* The label for a command with or without --force. */
static inline const char *failed_checks_label(bool force)
{
    return force ? "warning" : NULL;
}

/* Returns whether it was accepted. */
bool failed_checks_add(struct failed_checks *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
