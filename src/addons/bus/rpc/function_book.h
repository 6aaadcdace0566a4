#ifndef KITH_CALLS_FUNCTION_BOOK_H
#define KITH_CALLS_FUNCTION_BOOK_H
/*
 * Functions by name. Their inputs and outputs are validated against their schemas, which are parsed on first use. A
 * caller fills it from the cluster's services, and a worker from the description of its own service.
 */
#include "core/wire/wire.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <jansson.h>

struct known_function {
    struct function_spec spec; /* its texts end with a NUL */
    struct bytes service;
    bool by_program; /* `run: {function: ...}`; only function_book_read() knows it */
    struct json_schema *input, *output; /* NULL: not read yet, or none */
};

struct function_book {
    struct arena mem;
    struct known_function **all; /* in the order in which they were added */
    size_t count;
};

void function_book_deinit(struct function_book *b);
void function_book_add(struct function_book *b, struct bytes service,
                       const struct function_spec *spec);
/* As ${messages.functions} and ${messages.callable} have them.
 * False: it is not that. *service is in the book's memory. */
bool function_book_read(struct function_book *b, struct bytes text, const char **service);

struct known_function *function_book_find(const struct function_book *b,
                                          struct bytes name); /* or NULL */

/* It may be called once more when nobody knows whether it was done. NULL: it is not known, so it may not. */
bool function_may_repeat(const struct known_function *f);

/* False: *why names the place and the rule. */
bool function_takes(struct known_function *f, const json_t *arguments, struct buf *why);
bool function_gives(struct known_function *f, const json_t *result, struct buf *why);

/*
 * Whether callers of this one are served by the next version, too: it takes all that this one took, and gives nothing
 * that this one did not. False: *why has an example. What cannot be told counts as served.
 */
bool function_goes_on(const struct function_spec *old, const struct function_spec *next,
                      struct buf *why);

/* An OpenAPI document (3.1) with a path for each, as a gateway would have them: POST /shop.price. A new reference. */
json_t *function_book_openapi(const struct function_book *b);

#endif
