#ifndef KITH_API_LIST_FILTER_H
#define KITH_API_LIST_FILTER_H
/*
 * Filtering and pagination, with parameters that all lists accept:
 *
 *     state=S     items in this state: `state`, else `health`, else `desired`; several: any of them
 *     label=K     items with a tag K, or a label of this name; label=K=V: with this value; several: all of them
 *     zone=Z, version=V     label=zone=Z, label=version=V
 *     limit=N     at most N items, in the order of the list's key; the header X-Kith-Cursor is set if there are more
 *     cursor=C    the items after this cursor from the header; a change in between does not shift the page
 *     fields=A,B  these members of each item only
 *
 * Labels of an item are its tags and meta, those of the member that it is on (`node`), and those of its service.
 */
#include "api/http/exchange.h"

#include <jansson.h>

#define NATIVE_LIMIT_MAX 10000u

struct list_sort_key {          /* compared as strings, so numbers must have equal length */
    const char *first, *second; /* Names of JSON members. `second` breaks ties, and may be NULL. */
    bool descending;
};

/* Releases `items`, and returns the filtered page; NULL after responding with 400. If `key` is NULL, the order is
 * kept and only the first page is available. */
json_t *list_filter_apply(struct exchange *x, json_t *items, const struct list_sort_key *key);

/* Whether the request has any filter or pagination parameter. */
bool list_filter_requested(const struct exchange *x);

#endif
