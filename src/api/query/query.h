#ifndef KITH_QUERY_QUERY_H
#define KITH_QUERY_QUERY_H
/*
 * Evaluates a prepared query: which endpoints of which service it selects. HTTP and DNS use this; they find the query
 * by its name (core/control/endpoints/queries.h) and read the services. Source: Consul's API documentation of prepared
 * queries, 1.15.
 *
 * A template matches all names that begin with its own. In its service, tags and failover, these variables refer to the
 * requested name:
 *
 *     ${name.full}     the whole name
 *     ${name.prefix}   the template's own name
 *     ${name.suffix}   the rest
 *     ${match(N)}      group N of the template's regular expression; empty if that does not match
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

#define QUERY_STEPS 10000u /* step limit for matching a template's regular expression */

/* Expands a template for `name`. A regular expression that exceeds QUERY_STEPS counts as not matching. The result is
 * in `mem`, or borrowed from `q`. */
struct prepared_query query_expand(const struct prepared_query *q, struct bytes name,
                                   struct arena *mem);
/* Returns an error message, or NULL if the query is valid. */
const char *query_validate(const struct prepared_query *q, struct arena *mem);

/* Whether the query selects the endpoint. `node` is the endpoint's member, or NULL if unknown. */
bool query_selects(const struct prepared_query *q, const struct lookup_service *s,
                   const struct lookup_endpoint *e, const struct lookup_member *node);

#endif
