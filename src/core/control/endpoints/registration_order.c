#include "core/control/endpoints/registration_order.h"

#include "core/state/content.h"
#include "core/state/hash.h"

static uint32_t load_big_endian32(const uint8_t *b)
{
    return (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
}

/* Combines the random tail of the node id with the start of the registration id, which is a hash. */
uint64_t registration_order_of_key(struct bytes key)
{
    const struct ulid *id = (const struct ulid *)(const void *)key.data;
    uint64_t node = load_big_endian32(id->b + sizeof(id->b) - sizeof(uint32_t));

    return node << 32 | (key.len > sizeof(*id) ? load_big_endian32(id[1].b) : 0);
}

#define HASH_BITS 31 /* The width of registration.service_hash. */

uint32_t registration_hash(struct bytes service)
{
    return (uint32_t)(hash64(service) >> (64 - HASH_BITS));
}

uint64_t registration_order_of_hash(uint32_t hash)
{
    return (uint64_t)hash << (64 - HASH_BITS);
}

static uint64_t key_order(const void *element)
{
    const struct registration *r = element;

    return registration_order_of_key(content_key(r->content));
}

static uint64_t service_order(const void *element)
{
    const struct registration *r = element;

    return registration_order_of_hash(r->service_hash);
}

static int compare_keys(const void *element, const void *key)
{
    const struct registration *r = element;
    const struct registration_search *wanted = key;

    return bytes_compare(content_key(r->content), wanted->key);
}

static int compare_services(const void *element, const void *key)
{
    const struct registration_search *wanted = key;
    int order = bytes_compare(registration_service(element), wanted->service);

    return order ? order : compare_keys(element, key);
}

const struct sorted_list_ops registrations_by_key = {.compare = compare_keys, .order = key_order};
const struct sorted_list_ops registrations_by_service = {.compare = compare_services,
                                                         .order = service_order};
