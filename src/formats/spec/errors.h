#ifndef KITH_SPEC_ERRORS_H
#define KITH_SPEC_ERRORS_H
/*
 * Errors in a text that a user wrote: the position, the problem, and the fix. All errors of a text are collected, so
 * that one run shows them all. They are ordered by position.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* Further errors are only counted, because a longer list does not help the user. */
#define SPEC_MAX_ERRORS 20

enum { SPEC_BAD = 1 };

struct spec_at { /* both count from 1; line 0 means the whole text */
    uint32_t line;
    uint32_t column; /* in characters */
};

struct spec_error {
    struct spec_at at;
    const char *message;
};

struct spec_errors {
    const char *file; /* name to print; borrowed */
    struct bytes text;
    struct arena *mem;
    struct spec_error list[SPEC_MAX_ERRORS];
    uint32_t count;
    uint32_t dropped; /* errors that did not fit in the list */
};

/* `file`, `text` and `mem` are borrowed, and must outlive the errors. */
void spec_errors_init(struct spec_errors *e, const char *file, struct bytes text,
                      struct arena *mem);

void spec_error(struct spec_errors *e, struct spec_at at, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));

/* Prints each error as FILE:LINE:COLUMN: MESSAGE, followed by the source line and a caret. */
void spec_errors_print(const struct spec_errors *e, struct buf *out);

/* Parses a user's text into the struct `ret`. Returns 0, SPEC_BAD with the reasons in `errors`, or a negative value
 * if the parser itself failed. */
typedef int spec_reader(void *ret, struct bytes text, struct arena *mem,
                        struct spec_errors *errors);

#endif
