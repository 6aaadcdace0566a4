#ifndef KITH_KITH_H
#define KITH_KITH_H
/*
 * libkith: service discovery. The library reads the lookup file that this host's kithd maintains
 * (docs/reference/lookup-file.md), so a lookup is a memory read: no lock, no allocation and, in the common case, no
 * system call. Lookups keep working while kithd is down or restarting, and each reports the age of its result.
 *
 *     struct kith_reader *k = kith_open(NULL);
 *     struct kith_endpoint e[8];
 *     int64_t age_us;
 *     int n = kith_lookup(k, "api", NULL, e, 8, &age_us);
 *     ...
 *     kith_close(k);
 *
 * Any number of threads can share one handle, and it stays valid in a child after fork(). The user needs only read
 * permission on the file, which this library never writes. In a container, mount the directory and not the file,
 * because the file is replaced when it grows.
 *
 * Link with -lkith (pkg-config --cflags --libs kith). Needs only libc.
 */
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

/* kithd's default, without --data and --lookup. */
#define KITH_LOOKUP_FOLDER "/var/lib/kith/lookup"

/* Negative return values. */
enum kith_error {
    KITH_UNKNOWN = -1,       /* there is no such service */
    KITH_NO_FILE = -2,       /* no daemon has ever run here, or it uses another directory */
    KITH_NOT_ALLOWED = -3,   /* this user may not read the file */
    KITH_FOREIGN = -4,       /* The file is not a lookup file. */
    KITH_OTHER_VERSION = -5, /* This library does not support the file's version. */
    KITH_TORN = -6,          /* the file is damaged: a power loss interrupted a write */
    KITH_SYSTEM = -7,        /* A system call failed: see errno. */
    KITH_TIMED_OUT = -8,     /* kith_watch() only */
    KITH_END = -9,           /* kith_next() only */
    KITH_SPENT = -10         /* kith_retry() only: no retries are left. */
};

const char *kith_error_text(int error); /* Cause and remedy, for users. */

struct kith_reader;

/* If `folder` is NULL, uses $KITH_LOOKUP, or else KITH_LOOKUP_FOLDER. Returns NULL only when out of memory. The handle
 * is valid even if the file does not exist yet: each call checks again. */
struct kith_reader *kith_open(const char *folder);
void kith_close(struct kith_reader *k); /* No other thread may be using the handle. */

/* Returns 0 if lookups work now, or else an error from KITH_NO_FILE to KITH_SYSTEM. */
int kith_problem(struct kith_reader *k);

#define KITH_ADDR_SIZE 136
#define KITH_NAME_SIZE 72
#define KITH_FAR       UINT32_MAX

/* A port of a healthy instance. An instance without ports is listed once, with port 0. */
struct kith_endpoint {
    uint8_t instance[16], node[16]; /* ULIDs */
    uint32_t weight;                /* Relative to the other endpoints; normally 100. */
    uint32_t distance_us;           /* Round-trip time from this host; KITH_FAR if unknown. */
    uint16_t port;
    char addr[KITH_ADDR_SIZE];      /* Usually an IP address. */
    char port_name[KITH_NAME_SIZE]; /* From the service file, such as "http". */
    char node_name[KITH_NAME_SIZE];
};

struct kith_filter {         /* Fields that are 0 or NULL do not filter. */
    const char *space;       /* namespace; NULL: "default" */
    const char *port;        /* only ports of this name */
    const char *const *tags; /* only instances that have all of these */
    size_t tags_n;
    uint32_t within_us; /* Maximum distance_us. */
};

/*
 * Looks up the healthy endpoints of a service, nearest first, as a consistent snapshot. Fills in up to `max`, and
 * returns their total number, which may be larger; or a negative kith_error. `filter` and `age_us` may be NULL.
 * *age_us is the time since the daemon last confirmed the result, in microseconds: under half a second while the
 * daemon is healthy.
 */
int kith_lookup(struct kith_reader *k, const char *service, const struct kith_filter *filter,
                struct kith_endpoint *out, size_t max, int64_t *age_us);

/*
 * Client-side load balancing: picks the endpoint that should respond soonest, by its recent latency and the requests in
 * flight. An endpoint that became slow is avoided after one response, and one that returns errors is avoided for a
 * while. Only this process's own observations are used.
 *
 *     struct kith_call call = {0};
 *     int n = kith_pick(k, "api", NULL, &call);
 *     while (n > 0 && !send_it(call.endpoint.addr, call.endpoint.port)) {
 *         n = kith_retry(k, "api", NULL, &call);     only for requests that may be done twice
 *         if (n > 0 && call.wait_us)
 *             usleep(call.wait_us);
 *     }
 *     if (n > 0)
 *         kith_done(k, &call, KITH_GOOD);
 */
struct kith_call { /* zeroed before kith_pick() */
    /* Optional affinity key, set by the caller. The same key gets the same endpoint while that is healthy, which
     * suits caches and sessions. */
    const char *key;
    struct kith_endpoint endpoint;
    uint32_t wait_us; /* Backoff to wait before sending the retry. */
    /* Private to the library. */
    uint32_t tries;
    uint64_t tried[3];
    int64_t began_us;
};

enum kith_outcome {
    KITH_GOOD,   /* The endpoint responded. */
    KITH_BAD,    /* No connection, no response, or a server error. */
    KITH_DROPPED /* The caller gave up; this does not count against the endpoint. */
};

/* Picks an endpoint into `call`. Returns the number of endpoints; 0 if no healthy one matches the filter; or a
 * kith_error. After a positive result, finish the call with kith_done(). */
int kith_pick(struct kith_reader *k, const char *service, const struct kith_filter *filter,
              struct kith_call *call);
/* Records a failure of the endpoint, and picks another for the same request. Returns as kith_pick(), or KITH_SPENT
 * after three attempts or when the service's retry budget (20 % of requests plus 10 per second) is used up. The call
 * is then finished. */
int kith_retry(struct kith_reader *k, const char *service, const struct kith_filter *filter,
               struct kith_call *call);
void kith_done(struct kith_reader *k, const struct kith_call *call, enum kith_outcome outcome);

/* Iterates over all services, in no particular order. Start with a zeroed cursor. kith_next() returns 0, KITH_END
 * after the last service, or another kith_error. Services that are added or removed meanwhile may or may not be
 * returned, and a service may be returned twice if the file is replaced. */
struct kith_cursor {
    uint64_t generation, at;
};

struct kith_service {
    char space[KITH_NAME_SIZE], name[KITH_NAME_SIZE];
    uint32_t endpoints;
    uint64_t index; /* as in kith_watch() */
};

int kith_next(struct kith_reader *k, struct kith_cursor *cursor, struct kith_service *ret);

/*
 * Blocks until the service's index differs from *index, because the service changed, appeared or was removed, and
 * then updates *index. Pass 0 first to get the current index. An index never decreases, but a missing service has
 * index 0. Returns 0, KITH_TIMED_OUT or another kith_error. A negative timeout_ms waits forever. Waiting uses no
 * CPU, and only changes of this service wake the caller. `space` may be NULL.
 */
int kith_watch(struct kith_reader *k, const char *space, const char *service, uint64_t *index,
               int timeout_ms);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
