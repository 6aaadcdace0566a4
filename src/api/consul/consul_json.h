#ifndef KITH_CONSUL_JSON_H
#define KITH_CONSUL_JSON_H
/*
 * Parses JSON from Consul's clients, for the files of this directory that read bodies. Field names are accepted in both
 * of Consul's forms ("DeregisterCriticalServiceAfter" and "deregister_critical_service_after"), in any case. Pure,
 * except for jansson's allocations.
 */
#include "lib/base/arena.h"

#include <jansson.h>

#define CONSUL_BODY_MAX 1048576u /* of JSON: as the server takes it */

struct consul_reader {
    struct arena *mem;
    const char *why; /* what to write instead; the first thing that is wrong */
};

/* Notes why; 1. */
int consul_refuse(struct consul_reader *r, const char *why);

/* NULL, and *why says so. The caller's to give back. */
json_t *consul_parse(struct bytes body, const char **why);

/* NULL: absent, or null. */
json_t *consul_value(json_t *object, const char *name);

/* Each 0 or 1. Of what is absent *ret stays as it is. */
int consul_take_text(struct consul_reader *r, json_t *value, size_t max, struct bytes *ret);
int consul_take_member(struct consul_reader *r, json_t *object, const char *name, size_t max,
                       struct bytes *ret);
/* "10s"; Consul's clients write numbers of nanoseconds, too, and below 1,000 of seconds. */
int consul_take_duration(struct consul_reader *r, json_t *object, const char *name,
                         uint32_t *ret_ms);
int consul_take_unsigned(struct consul_reader *r, json_t *object, const char *name, uint64_t *ret);

#endif
