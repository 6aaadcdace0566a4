#ifndef KITH_CMD_EARN_FETCH_H
#define KITH_CMD_EARN_FETCH_H
/*
 * One request of kith-earn by libcurl, with its whole answer. It follows no redirect and asks no proxy, so a secret
 * goes to the address that it is meant for and to no other.
 */
#include "base/buf.h"
#include "base/time.h"

#include <curl/curl.h>

#define FETCH_BODY_MAX (48u << 20)

struct fetch_request {  /* borrowed until fetch_prepare() returns */
    const char *method; /* NULL: GET, or POST where there is a body */
    const char *url;
    const char *authorization; /* NULL: none */
    struct bytes body;
    kith_time within_us; /* for all of it, also a body that comes slowly */
};

struct fetch { /* a zeroed one can be prepared; it stays where it is, and keeps its connection */
    CURL *easy;
    struct curl_slist *headers;
    struct buf body;
    long status;     /* 0: there is no answer, */
    const char *why; /* and this is why */
};

void fetch_prepare(struct fetch *f, const struct fetch_request *request);
void fetch_ended(struct fetch *f, CURLcode code);                     /* for who ran f->easy */
long fetch_now(struct fetch *f, const struct fetch_request *request); /* all three; the status */
void fetch_deinit(struct fetch *f);

#endif
