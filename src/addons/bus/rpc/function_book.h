#ifndef KITH_CALLS_FUNCTION_BOOK_H
#define KITH_CALLS_FUNCTION_BOOK_H
/*
 * A registry (book) of RPC functions by name. Their inputs and outputs are validated against their schemas, which are
 * parsed on first use. A caller fills the book from the cluster's services, and a worker from the description of its
 * own service.
 */
#include "addons/bus/rpc/version_range.h"
#include "core/wire/wire.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <jansson.h>

struct known_function {
    struct function_spec spec; /* Its strings are NUL-terminated. */
    struct function_version version;
    struct bytes service;
    bool
        needs_range; /* Its service is stopped, or a lower major version gets the calls without a range. */
    bool by_program; /* Served by `run: {function: ...}`. Only function_book_read() sets this. */
    struct json_schema *input, *output; /* NULL if not parsed yet, or absent. */
};

struct function_book {
    struct arena mem;
    struct known_function **all; /* in the order in which they were added */
    size_t count;
};

void function_book_deinit(struct function_book *b);
struct known_function *function_book_add(struct function_book *b, struct bytes service,
                                         const struct function_spec *spec);
/* Parses the format of ${messages.functions} and ${messages.callable}. Returns false if the text is invalid or lists
 * no function. *service is allocated in b->mem. */
bool function_book_read(struct function_book *b, struct bytes text, const char **service);
/* Parses the list in ${messages.functions} of what the service may call. */
void function_book_read_callable(struct function_book *b, struct bytes text);

/* Returns the version that a call without a range expects: the highest one of the lowest major version. NULL if the
 * function is unknown. */
struct known_function *function_book_find(const struct function_book *b, struct bytes name);

/* Whether a call with an unknown outcome may be retried. False if `f` is NULL. */
bool function_may_repeat(const struct known_function *f);

/* Validate against the schemas. Return false with the location and the violated rule in *why. */
bool function_check_input(struct known_function *f, const json_t *arguments, struct buf *why);
bool function_check_output(struct known_function *f, const json_t *result, struct buf *why);

/* Returns a new OpenAPI 3.1 document with one path per function, as an HTTP gateway would serve it: POST
 * /shop.price, and /shop.price@2.0.0 for each further version. */
json_t *function_book_openapi(const struct function_book *b);

#endif
