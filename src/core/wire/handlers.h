#ifndef KITH_WIRE_HANDLERS_H
#define KITH_WIRE_HANDLERS_H
/*
 * Handlers: the functions and queues that a service of a stack serves at its own HTTP paths. The gateway of the message
 * bus calls them.
 *
 * A handler's name belongs to its stack. On the bus it is STACK:NAME, the subject of a function or the stream of a
 * queue. That name is never stored, so a clone or a renamed project has its own.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define HANDLER_SEPARATOR  ':'
#define HANDLER_ALL_STACKS "*" /* in handler_spec.export_to */

/* For fields of handler_spec that are 0. */
#define HANDLER_DEFAULT_DEADLINE_MS 30000u
#define HANDLER_DEFAULT_TRIES       5u
#define HANDLER_DEFAULT_CONCURRENCY 8u

/* The name of a function or topic: words of letters, digits, - and _, separated by dots. A queue's is one word. */
bool handler_is_name(enum handler_kind kind, struct bytes name);
/* Returns the problem, as static text, if a schema has the key $$ref. That is an unknown keyword, which checks nothing.
 * Otherwise NULL. */
const char *handler_find_escaped_ref(struct bytes input, struct bytes output);
/* Returns false and appends the reason to *why if a handler of the service is invalid. */
bool handlers_check(const struct service_spec *spec, struct buf *why);

const struct handler_spec *handlers_find(const struct service_spec *spec, enum handler_kind kind,
                                         struct bytes name); /* or NULL */
bool handlers_have_kind(const struct service_spec *spec, enum handler_kind kind);
/* Whether the service declares the queue STACK:NAME. Accepts NULL. */
bool handlers_consume(const struct service_spec *spec, struct bytes queue);
/* Whether the service has handlers, or calls by HTTP. Accepts NULL. */
bool handlers_need_gateway(const struct service_spec *spec);

/* STACK:NAME, in `mem` and NUL-terminated. */
struct bytes handler_bus_name(struct bytes stack, struct bytes name, struct arena *mem);
/* The handler as a function with its name on the bus. For a queue, only the name and the input are set. */
struct function_spec handler_as_function(struct bytes stack, const struct handler_spec *h,
                                         struct arena *mem);
/* Whether services of `caller`, a stack or empty, may use a handler of `stack`. */
bool handler_admits(struct bytes stack, const struct handler_spec *h, struct bytes caller);

#endif
