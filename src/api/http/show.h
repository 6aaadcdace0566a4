#ifndef KITH_HTTP_SHOW_H
#define KITH_HTTP_SHOW_H
/* The JSON of members and endpoints in Kith's own API, for both lists and streams (docs/openapi.yaml). */
#include "api/model/directory.h"

/* Writes the members that the client may see, as an array. */
void show_members(struct buf *out, struct directory *d);
/* Writes an array, which is empty if `s` is NULL. */
void show_endpoints(struct buf *out, const struct dir_service *s);
/* `e` must belong to `s`. */
void show_endpoint(struct buf *out, const struct dir_service *s, const struct lookup_endpoint *e);

/* "name": {"key": "value"} */
void show_pairs(struct buf *out, const char *name, const struct pair *pairs, uint32_t n);

#endif
