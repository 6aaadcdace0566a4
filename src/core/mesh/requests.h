#ifndef KITH_MESH_REQUESTS_H
#define KITH_MESH_REQUESTS_H
/*
 * Parses the line that HAProxy logs for each completed request, or connection with `mesh: tcp`, in the log-format of
 * haproxy_config.h. The result is recorded for its endpoint (steering.h) and its service.
 */
#include "core/mesh/mesh.h"

#define REQUEST_LINE_MAX 2048u
#define REQUEST_PATH_MAX 256u /* of a span; a longer path is cut */

enum request_origin {
    REQUEST_NO_ORIGIN, /* the line only announces a request that waits, or is of an earlier version */
    REQUEST_INSIDE,
    REQUEST_OUTSIDE, /* through the ingress */
};

enum request_end {
    REQUEST_GOOD,
    REQUEST_FAILED,  /* by its endpoint: not reached, no answer, or 5xx */
    REQUEST_REFUSED, /* no endpoint was asked: there is none, or all have as many as they may */
    REQUEST_GIVEN_UP /* by the client: that says nothing of the endpoint */
};

struct request {
    struct bytes service; /* that was asked, */
    struct bytes by;      /* and the one that answered, which may be its fallback or its trial */
    uint32_t trial;       /* as in struct mesh_server */
    struct ulid server;   /* zero: none */
    enum request_end end;
    bool unanswered; /* the ingress reports it, since the service's frontend sent no response */
    bool said;       /* it failed by its endpoint's own answer, 5xx */
    uint32_t retries;
    uint32_t number; /* of the line, by its worker and frontend; 0: not told */
    uint32_t
        took_us; /* until the answer began, without the time in HAProxy's queue; of `tcp`: until it was connected */
    bool timed;         /* took_us is known */
    uint32_t status;    /* 0: there was no response, or it is not HTTP */
    struct bytes state; /* HAProxy's termination state */
    enum request_origin origin;
    struct bytes span; /* for request_read_span(); empty: the request is not sampled */
};

enum {
    REQUEST_BAD = 1, /* it is none of these lines, or one that must not be counted */
    REQUEST_HANDED_ON =
        2, /* to the worker that replaced its own, which logs it too: it counts only as a span */
};

int request_read(struct request *ret, struct bytes line);

struct request_span {
    uint8_t trace[16], id[8], parent[8];
    bool has_parent;
    kith_time start_us, end_us;              /* wall clock */
    struct bytes method, scheme, host, path; /* as the client sent them: any bytes */
    bool path_cut;
};

/* Texts are in mem. 0, or REQUEST_BAD. */
int request_read_span(struct request_span *ret, const struct request *r, struct arena *mem);

#endif
