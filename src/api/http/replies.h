#ifndef KITH_HTTP_REPLIES_H
#define KITH_HTTP_REPLIES_H
/*
 * Builds responses for libmicrohttpd, and caches the latest ones including their headers. An identical request gets the
 * same response, without being parsed again, until anything on this host changes (directory.index). Below it is the
 * cache of bodies (cache.h), which is invalidated per resource.
 *
 * Only responses that stay the same until an index changes are cached (response.cacheable). They are served only to
 * clients that may read without a token and send no If-None-Match. Each of the CACHE_SLOTS slots holds one response of
 * up to REPLIES_BODY_MAX bytes: 4 MiB at most.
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

struct replies *replies_new(struct hub *hub); /* `hub` is borrowed until replies_free() */
void replies_free(struct replies *r);

/* Looks up a request whose headers have been read, by its unparsed target. Returns false on a miss. *ret is borrowed
 * until the next call. */
bool replies_find(struct replies *r, const struct exchange *x, struct bytes raw, struct reply *ret);

/* Builds x's response, taking ownership of its body. The result is borrowed until the next call. Its `response` is
 * NULL if memory ran out. */
struct reply replies_make(struct replies *r, struct exchange *x);

#endif
