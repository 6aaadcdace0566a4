#ifndef KITH_CONTROL_QUERIES_H
#define KITH_CONTROL_QUERIES_H
/*
 * Stores prepared queries as rows: handles the requests that create, change and read them, and publishes them to this
 * host's readers. src/api/query/query.h defines their meaning. They are rows of table cluster, under keys that earlier
 * versions replicate without understanding them:
 *
 *   query/NAME     in lower case, so that of two concurrently created queries with one name the last one wins
 *   query//ID      a query without a name
 *
 * A template is named by what it matches; the catch-all template has the key `query/`. There are at most QUERIES_MAX
 * queries.
 */
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/effect.h"

#define QUERIES_MAX 1024u

struct context;
struct endpoint_set;
struct lookup_changes;

/* Handle put_query and drop_query requests. */
void queries_put(struct endpoint_set *ep, struct context *c, struct turn *t,
                 const struct incoming *in);
void queries_drop(struct endpoint_set *ep, struct context *c, struct turn *t,
                  const struct incoming *in);
/* Returns the name of the query with this id, in mem; empty if it has no name or does not exist. */
struct bytes queries_name_of(const struct turn *t, const struct ulid *id, struct arena *mem);
/* Handles a get_queries request. */
void handle_get_queries(struct turn *t, const struct incoming *in);

/* ---- for discovery.h: a query is published as a service in namespace LOOKUP_QUERIES (core/wire/effect.h) ---- */

/* Handles a changed row of table cluster. Ignores rows that are not queries. */
void queries_on_row(struct lookup_changes *l, const struct row *row);
void queries_republish_all(struct lookup_changes *l, const struct turn *t);
/* Whether a lookup name denotes a query. */
bool queries_is_query_name(struct bytes name);
void queries_fill_lookup(const struct turn *t, struct lookup_service *ret, struct arena *mem);

#endif
