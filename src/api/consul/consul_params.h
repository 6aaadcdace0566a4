#ifndef KITH_API_CONSUL_PARAMS_H
#define KITH_API_CONSUL_PARAMS_H
/* The parameters that many requests of Consul's clients share, and which instances of a service they select. */
#include "api/consul/consul_render.h"
#include "api/consul/filter.h"

/* Validates the scope (dc, peer, ns, partition) and the consistency mode. Returns 0, or 1 after setting an error
 * response. */
int consul_validate_scope(struct exchange *x);
/* Like consul_validate_scope(), and also validates `near` and rejects `filter`. */
int consul_validate_query(struct exchange *x);
/* Like consul_validate_query(), but parses `filter`. *ret is NULL if there is none. */
int consul_parse_filter(struct exchange *x, const struct filter_selector *selectors,
                        const struct filter **ret);
/* Removes the list item just written unless it matches `f`, which may be NULL. The item starts at offset `from`, and
 * its JSON object at offset `object`. */
void consul_apply_filter(struct buf *out, size_t from, size_t object, const struct filter *f);

extern const struct filter_selector consul_check_selectors[], consul_service_selectors[];

/* Selects a service's instances by passing, tag and node-meta, and sorts them if `near` is given. Returns their
 * count. *ret is in the exchange's arena. */
uint32_t consul_select_instances(struct exchange *x, const struct dir_service *s,
                                 const struct consul_instance **ret);
void consul_sort_by_distance(struct consul_instance *instances, uint32_t n);
/* True if the node has the tags of all node-meta=KEY:VALUE parameters. */
bool consul_node_matches(const struct exchange *x, const struct lookup_member *m);

#endif
