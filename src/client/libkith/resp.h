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
    size_t in_at, in_len, in_room, out_len, out_room;
    void (*changed)(void *arg, const char *key, size_t len);
    void *arg;
};

struct resp_value {
    enum { RESP_NONE, RESP_NUMBER, RESP_BYTES, RESP_ERROR, RESP_LIST } kind;
    int64_t number;    /* RESP_LIST: of what follows */
    const char *bytes; /* until the next call; also what is wrong */
    size_t len;
};

bool resp_open(struct resp *r, const char *addr, uint16_t port);
void resp_close(struct resp *r);
void resp_free(struct resp *r);

/* Adds a command of n words, then sends all that were added. */
void resp_add(struct resp *r, size_t n, const void *const *words, const size_t *lens);
bool resp_send(struct resp *r);

/* The next answer, or part of one that is a list. False: none in time, or the connection is lost. */
bool resp_next(struct resp *r, struct resp_value *ret);

/* Handles what has been pushed, and waits for nothing. No answer may be due. False: the connection is lost. */
bool resp_look(struct resp *r);

#endif
