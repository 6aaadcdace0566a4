#ifndef KITH_EARN_DAEMON_FETCH_H
#define KITH_EARN_DAEMON_FETCH_H
/* The HTTP requests of kith-earn: their headers and limits, and failures in the words of an account's status. */
#include "lib/os/http_client.h"

#define FETCH_BODY_MAX (48u << 20)

struct fetch_request {  /* borrowed until the function returns */
    const char *method; /* NULL: GET, or POST where there is a body */
    const char *url;
    const char *authorization; /* NULL: none */
    struct bytes body;
    kith_time within_us; /* for all of it, also a body that comes slowly */
};

struct fetch { /* a zeroed one is ready; it keeps its connection */
    struct http_client *client;
    struct bytes body; /* until the next request */
    int64_t retry_after_s;
    long status;     /* 0: there is no answer, */
    const char *why; /* and this is why */
};

/* When the group returns f->client, pass its response to fetch_ended(). */
void fetch_start(struct fetch *f, struct http_group *group, const struct fetch_request *request);
void fetch_ended(struct fetch *f, const struct http_response *response);
/* Blocks, and returns the status. */
long fetch_now(struct fetch *f, const struct fetch_request *request);
void fetch_deinit(struct fetch *f);

#endif
