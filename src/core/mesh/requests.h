#ifndef KITH_MESH_REQUESTS_H
#define KITH_MESH_REQUESTS_H
/*
 * Parses the line that HAProxy logs for each completed request, or connection with `mesh: tcp`, in the log-format of
 * haproxy_config.h. The result is recorded for its endpoint (steering.h) and its service.
 */
#include "core/mesh/mesh.h"

#define REQUEST_LINE_MAX 4096u
#define REQUEST_PATH_MAX 256u /* in a span; a longer path is truncated */

enum request_origin {
    REQUEST_NO_ORIGIN, /* the line announces a held request, or has an older format */
    REQUEST_INTERNAL,
    REQUEST_INGRESS, /* through the ingress */
};

enum request_outcome {
    REQUEST_GOOD,
    REQUEST_FAILED,  /* the endpoint was unreachable, did not respond, or sent 5xx */
    REQUEST_REFUSED, /* no endpoint exists, or all are at their limit */
    REQUEST_ABORTED  /* by the client, so it does not count against the endpoint */
};

struct request {
    struct bytes service;   /* the requested service */
    struct bytes served_by; /* the responding service: may be a fallback or canary */
    uint32_t canary;        /* as in struct mesh_server */
    struct ulid server;     /* zero: none */
    enum request_outcome outcome;
    bool unanswered;   /* the ingress reports it, since the service's frontend sent no response */
    bool direct;       /* the ingress reports it, having skipped that frontend (haproxy_direct.h) */
    bool endpoint_5xx; /* the endpoint itself responded with 5xx */
    uint32_t retries;
    uint32_t log_seq; /* the line's sequence number per worker, service and `direct`; 0: unknown */
    /* Time to the start of the response, without the time in HAProxy's queue. With `tcp`, the time to connect. */
    uint32_t latency_us;
    bool timed;         /* latency_us is valid */
    uint32_t status;    /* 0: there was no response, or it is not HTTP */
    struct bytes state; /* HAProxy's termination state */
    enum request_origin origin;
    struct bytes span; /* for request_read_span(); empty: the request is not sampled */
};

enum {
    REQUEST_BAD = 1, /* the line is malformed, or must not be counted */
    /* An old worker forwarded the request to the new one, which logs it too. It counts only as a span. */
    REQUEST_FORWARDED = 2,
};

/* Removes the text up to `separator`, or all of it, from *rest, and returns it without the separator. */
struct bytes request_next_part(struct bytes *rest, char separator);

/* Returns 0 or one of the codes above. *ret borrows from `line`. */
int request_read(struct request *ret, struct bytes line);

struct request_span {
    uint8_t trace[16], id[8], parent[8];
    bool has_parent;
    kith_time start_us, end_us;              /* wall clock */
    struct bytes method, scheme, host, path; /* as the client sent them: any bytes */
    bool path_truncated;
};

/* Strings are allocated in `mem`. Returns 0 or REQUEST_BAD. */
int request_read_span(struct request_span *ret, const struct request *r, struct arena *mem);

#endif
