#ifndef KITH_CLIENT_RESP_H
#define KITH_CLIENT_RESP_H
/*
 * A minimal client of the redis protocol RESP3 (redis.io, "Redis serialization protocol specification"), for the cache.
 * Push messages arrive between responses: invalidations are passed to `changed`, with NULL if all keys may have
 * changed. Needs only libc. After any failure the connection is closed and fd is -1.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct resp {
    int fd, timeout_ms;
    char *in, *out;
    size_t in_at, in_len, in_capacity, out_len, out_capacity;
    void (*changed)(void *arg, const char *key, size_t len);
    void *arg;
};

struct resp_value {
    enum { RESP_NONE, RESP_NUMBER, RESP_BYTES, RESP_ERROR, RESP_LIST } kind;
    int64_t number;    /* for RESP_LIST, the number of elements that follow */
    const char *bytes; /* the value or error text; valid until the next call */
    size_t len;
};

bool resp_open(struct resp *r, const char *addr, uint16_t port);
void resp_close(struct resp *r);
void resp_free(struct resp *r);

/* resp_add() queues a command of `n` words, and resp_send() sends all queued commands. */
void resp_add(struct resp *r, size_t n, const void *const *words, const size_t *lens);
bool resp_send(struct resp *r);

/* Reads the next response or list element. Returns false on a timeout or a lost connection. */
bool resp_next(struct resp *r, struct resp_value *ret);

/* Handles the push messages that have arrived. No response may be outstanding. Returns false if the connection is
 * lost. */
bool resp_poll(struct resp *r);

#endif
