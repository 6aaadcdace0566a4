#ifndef KITH_EARN_DAEMON_FETCH_H
#define KITH_EARN_DAEMON_FETCH_H
/*
 * One HTTP request of kith-earn through libcurl, with its whole response. It follows no redirect and uses no proxy, so
 * a secret goes only to the intended address.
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
