#ifndef KITH_CONSUL_JSON_H
#define KITH_CONSUL_JSON_H
/*
 * Parses JSON from Consul's clients, for the files of this directory that read bodies. Field names are accepted in both
 * of Consul's forms ("DeregisterCriticalServiceAfter" and "deregister_critical_service_after"), in any case. Pure,
 * except for jansson's allocations.
 */
#include "lib/base/arena.h"

#include <jansson.h>

#define CONSUL_BODY_MAX 1048576u /* the same as the server's limit */

struct consul_reader {
    struct arena *mem;
    const char *why; /* message for the first error */
};

/* Records the error if it is the first. Always returns 1. */
int consul_refuse(struct consul_reader *r, const char *why);

/* Returns a new reference, or NULL with *why set. */
json_t *consul_parse(struct bytes body, const char **why);

/* Returns a borrowed member, or NULL if it is absent or null. */
json_t *consul_get_field(json_t *object, const char *name);

/* These return 0, or 1 with r->why set. An absent member leaves *ret unchanged. */
int consul_read_text(struct consul_reader *r, json_t *value, size_t max, struct bytes *ret);
int consul_read_member(struct consul_reader *r, json_t *object, const char *name, size_t max,
                       struct bytes *ret);
/* Accepts a string such as "10s", or a number: nanoseconds, or seconds if below 1,000. */
int consul_read_duration(struct consul_reader *r, json_t *object, const char *name,
                         uint32_t *ret_ms);
int consul_read_unsigned(struct consul_reader *r, json_t *object, const char *name, uint64_t *ret);

#endif
