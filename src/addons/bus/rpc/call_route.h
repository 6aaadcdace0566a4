#ifndef KITH_CALLS_CALL_ROUTE_H
#define KITH_CALLS_CALL_ROUTE_H
/*
 * Decides where a call of NAME or NAME@RANGE is sent.
 *
 * A worker of shop.price 2.1.0 subscribes to _V.2_1_0.shop.price and _V.2.shop.price. The lowest major version also
 * serves shop.price itself, so deploying the next one changes nothing for callers without a range.
 *
 * A call with a range has several routes, and takes the next whenever one has no responders, which proves that it has
 * not run. First come the declared versions in the range, from the highest down. Then come the subjects of the major
 * version and of the function, unless a version outside the range is declared for them. They reach instances that an
 * update has yet to replace, and processes that know only one subject. Kith's workers check the range again.
 */
#include "addons/bus/rpc/function_book.h"

struct call_target { /* borrows the parsed text */
    struct bytes name;
    struct bytes range; /* empty: none */
};

/* A subject may contain @, so the text is split only after the name of a known function. */
struct call_target call_target_parse(const struct function_book *b, struct bytes text);

enum call_scope { CALL_ANY_VERSION, CALL_MAJOR_VERSION, CALL_EXACT_VERSION };

struct call_route {
    struct call_target target;
    struct known_function
        *function; /* the expected version; NULL if no service declares the function */
    enum call_scope scope;
};

/* Returns false with the reason in *why if the range is invalid, or no version meets it. */
bool call_route_first(struct call_route *ret, const struct function_book *b, struct bytes target,
                      struct buf *why);
/* Returns false after the last route, and starts over. */
bool call_route_next(struct call_route *r, const struct function_book *b);

/* Appends what precedes the function's name in the subject. `f` may be NULL for CALL_ANY_VERSION. */
void call_route_print_prefix(struct buf *out, const struct known_function *f,
                             enum call_scope scope);
/* Replaces *out with the whole subject, and returns it. */
const char *call_route_format_subject(struct buf *out, const struct known_function *f,
                                      enum call_scope scope);
/* Whether a worker of this version subscribes to the subject. */
bool call_route_serves(const struct known_function *f, struct bytes subject);

#endif
