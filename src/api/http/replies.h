#ifndef KITH_HTTP_REPLIES_H
#define KITH_HTTP_REPLIES_H
/*
 * Responses for libmicrohttpd, and a cache of the latest ones including their headers. An identical request gets the
 * same response, without being parsed again, until anything on this host changes (directory.index). Below it is the
 * cache of bodies (cache.h), which is invalidated per resource.
 *
 * Only responses that stay the same until an index changes are cached (answer.lasting). They are served only to clients
 * that may read without a token and send no If-None-Match. Each of the CACHE_SLOTS slots holds one response of up to
 * REPLIES_BODY_MAX bytes: 4 MiB at most.
 *
 * The age of a response is rounded up to REPLIES_AGE_MS, so that it can be reused for that long.
 */
#include "api/http/exchange.h"

#include <microhttpd.h>

#define REPLIES_BODY_MAX 16384u
#define REPLIES_AGE_MS   10

struct reply {
    struct MHD_Response *response;
    size_t bytes; /* of its body */
};

struct replies;

struct replies *replies_new(struct hub *hub); /* borrowed until replies_free() */
void replies_free(struct replies *r);

/* What was kept for this request, which is read but for its target, `raw`. False: nothing. Borrowed until the next
 * call. */
bool replies_find(struct replies *r, const struct exchange *x, struct bytes raw, struct reply *ret);

/* The answer of x, whose body is taken over. Borrowed until the next call; a response of NULL: no memory. */
struct reply replies_make(struct replies *r, struct exchange *x);

#endif
