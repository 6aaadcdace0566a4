#ifndef KITH_EARN_FETCH_H
#define KITH_EARN_FETCH_H
/* HTTP requests of kith-earn. Sets their headers and limits, and describes failures for an account's status. */
#include "lib/os/http_client.h"

#define FETCH_BODY_MAX (48u << 20)

struct fetch_request {  /* borrowed until the function returns */
    const char *method; /* NULL: POST if there is a body, otherwise GET */
    const char *url;
    const char *authorization; /* NULL: none */
    struct bytes body;
    kith_time timeout_us; /* for the whole transfer, including the response body */
};

struct fetch { /* zero-initialize; reuses its connection */
    struct http_client *client;
    struct bytes body; /* valid until the next request */
    int64_t retry_after_s;
    long status;     /* 0 if there was no response */
    const char *why; /* the reason if status is 0 */
};

/* Starts a request. When the group returns f->client, pass the response to fetch_finish(). */
void fetch_start(struct fetch *f, struct http_group *group, const struct fetch_request *request);
void fetch_finish(struct fetch *f, const struct http_response *response);
/* Blocks, and returns the status. */
long fetch_blocking(struct fetch *f, const struct fetch_request *request);
void fetch_deinit(struct fetch *f);

#endif
