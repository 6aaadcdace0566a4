#ifndef KITH_NATIVE_PICK_H
#define KITH_NATIVE_PICK_H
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

struct native_key { /* what a list is ordered by; texts, or numbers of one length */
    const char *first,
        *second; /* members of each item; second: NULL, or where first is not unique */
    bool newest; /* the highest first */
};

/* What is left of the items, which are given back. NULL: a parameter is wrong, and the answer says so. Without a key
 * they stay in their order, and there is a first page only. */
json_t *native_pick(struct exchange *x, json_t *items, const struct native_key *key);

/* Whether it would leave anything out. */
bool native_picks(const struct exchange *x);

#endif
