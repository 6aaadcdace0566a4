#ifndef KITH_CLIENT_READER_H
#define KITH_CLIENT_READER_H
/*
 * The handle of include/kith/kith.h, and what its calls share: names, filters and errors. The small functions are
 * inline, because they are a large part of the cost of a lookup.
 */
#include "client/libkith/mapper.h"
#include "core/balance/ledger.h"
#include "kith/kith.h"

#define READER_DEFAULT_NAMESPACE "default"

_Static_assert(KITH_ADDR_SIZE >= lookup_buffer_size(LOOKUP_ADDR_MAX), "an address fits");
_Static_assert(KITH_NAME_SIZE >= lookup_buffer_size(LOOKUP_NAME_MAX), "a name fits");

struct kith_reader {
    struct mapper *mapper;
    struct ledger *ledger; /* per-endpoint statistics; NULL until kith_pick() */
};

int reader_error(int problem); /* converts an enum lookup_problem to a kith_error */

static inline struct lookup_name reader_name(const char *space, const char *service)
{
    const char *in = space ? space : READER_DEFAULT_NAMESPACE;

    return lookup_name(in, strlen(in), service, strlen(service));
}

static inline bool reader_matches(const struct lookup_row_ref *row,
                                  const struct lookup_endpoint_ref *e,
                                  const struct kith_filter *filter)
{
    if (!filter)
        return true;
    if (filter->port && !lookup_text_equals(row, e->port_name, filter->port, strlen(filter->port)))
        return false;
    if (filter->within_us && e->distance_us > filter->within_us)
        return false;
    for (size_t i = 0; i < filter->tags_n; i++) {
        if (!lookup_has_tag(row, e, filter->tags[i], strlen(filter->tags[i])))
            return false;
    }
    return true;
}

static inline bool reader_copy_endpoint(const struct lookup_row_ref *row,
                                        const struct lookup_endpoint_ref *e,
                                        struct kith_endpoint *out)
{
    lookup_copy_id(e, LOOKUP_ENDPOINT_INSTANCE, out->instance);
    lookup_copy_id(e, LOOKUP_ENDPOINT_NODE, out->node);
    out->weight = e->weight;
    out->distance_us = e->distance_us;
    out->port = e->port;
    return lookup_copy_text(row, e->addr, out->addr) &&
           lookup_copy_text(row, e->port_name, out->port_name) &&
           lookup_copy_text(row, e->node_name, out->node_name);
}

#endif
