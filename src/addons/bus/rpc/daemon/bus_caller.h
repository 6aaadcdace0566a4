#ifndef KITH_BUS_CALLER_H
#define KITH_BUS_CALLER_H
/*
 * What `kith call` and `kith call many` share: the connection, sending a call, and knowing when it is lost. A call
 * that is lost is sent again only if its function is pure or idempotent. Rules share what needs no `struct caller`.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/async_call.h"
#include "addons/bus/rpc/function_book.h"

#define CALLER_GONE "the instance that handled it is gone; the call may have completed"
#define CALLER_KEPT                                                                                \
    "a queue or stream accepts that subject, and stored the call as a message: rename the function"

struct caller {
    struct bus_link bus; /* without a connection once no server could be reached */
    struct function_book book;
    kith_time until_us;
    kith_time settled_us; /* workers that lost the same server are back by then */
    struct buf headers;
    uint64_t tokens;
    struct call_cache *cache; /* results of pure functions, for caller_call_many() */
};

int caller_open(struct caller *c, struct connection *conn);
void caller_close(struct caller *c);
void caller_renew(struct caller *c); /* the next call has its whole time */
/* Its server is lost: goes to another one. No answer to a former call comes there. */
int caller_move(struct caller *c);

void caller_post(struct caller *c, const char *function, const char *text, uint64_t token);
/* Has the connection hear signs of life for its calls; and whether this is one, for the call with *token. */
void caller_hear_signs(struct nats *n);
bool caller_is_sign(const struct nats *n, const struct nats_frame *f, uint64_t *token);
/* It may be called once more when nobody knows whether it was done. */
bool caller_may_repeat(const struct caller *c, const char *function);
/* Nobody answers it, but that may be since its workers are changing their server, too: it is to be sent again. */
bool caller_is_early(const struct caller *c, const char *function, const struct nats_frame *f);
bool caller_is_receipt(const struct nats_frame *f); /* no result, but CALLER_KEPT */
/* Why it is no result; false: it is one. */
bool caller_is_refused(const struct caller *c, const char *function, const struct nats_frame *f,
                       struct buf *why);

/* Parses JSON from the user. NULL: it is invalid, which has been reported as a usage error. */
json_t *caller_parse(const char *text, size_t len);

/* Calls a function with the JSON `text`, and waits for the result, which is borrowed until the next call. Returns an
 * exit status, and has reported any error. */
int caller_call(struct caller *c, const char *function, const char *text, struct bytes *ret);

/* Makes the calls of a request of addons/bus/rpc/call_graph.h, each as soon as its arguments are known. On KITH_DONE
 * *ret is the new response, which also lists the calls that have failed. Other errors have been reported. */
int caller_call_many(struct caller *c, const json_t *request, json_t **ret);

#endif
