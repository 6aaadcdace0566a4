#ifndef KITH_CONTROL_QUERIES_H
#define KITH_CONTROL_QUERIES_H
/*
 * Prepared queries as rows: who makes, changes and asks for them, and that this host's readers have them. What they
 * mean is src/query/query.h. Rows of table cluster, by keys that versions without them pass on:
 *
 *   query/NAME     in lower case, so that of two with one name that are made at once the last one stays
 *   query//ID      of one without a name
 *
 * Templates are named by what they answer for; the one that answers for all has the key `query/`. QUERIES_MAX of them.
 */
#include "state/state.h"
#include "state/turn.h"
#include "wire/effect.h"

#define QUERIES_MAX 1024u

struct context;
struct endpoint_set;
struct lookup_changes;

/* Messages put_query, drop_query and get_queries. */
void queries_put(struct endpoint_set *ep, struct context *c, struct turn *t,
                 const struct incoming *in);
void queries_drop(struct endpoint_set *ep, struct context *c, struct turn *t,
                  const struct incoming *in);
/* The name of the one of this id, in mem; empty: it has none, or there is none. */
struct bytes queries_name(const struct turn *t, const struct ulid *id, struct arena *mem);
void queries_answer(struct turn *t, const struct incoming *in);

/* ---- for lookups.h: each is told as a service of the namespace LOOKUP_QUERIES, see wire/effect.h ---- */

/* A row of table cluster came; others are passed over. */
void queries_row(struct lookup_changes *l, const struct row *row);
void queries_touch_all(struct lookup_changes *l, const struct turn *t);
/* Whether what is to be told by this name is a query. */
bool queries_has(struct bytes name);
void queries_fill(const struct turn *t, struct lookup_service *ret, struct arena *mem);

#endif
