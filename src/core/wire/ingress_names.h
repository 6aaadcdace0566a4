#ifndef KITH_WIRE_INGRESS_NAMES_H
#define KITH_WIRE_INGRESS_NAMES_H
/* Presents a service's ingress names (the host names under which the ingress serves it) as one list. The first name
 * is stored in separate fields of mesh_spec, which earlier releases read. */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

#define INGRESS_NAMES_MAX (1u + MESH_SPEC_EXTRA_NAMES_MAX_ITEMS)

uint32_t ingress_names_count(const struct mesh_spec *mesh);
struct ingress_name ingress_names_get(const struct mesh_spec *mesh, uint32_t index);
/* Borrows the list. */
void ingress_names_set(struct mesh_spec *mesh, const struct ingress_name *names, uint32_t count);

/* Returns the normal form, allocated in `mem`: lower case, without trailing dots. */
struct bytes ingress_name_normalize(struct bytes host, struct arena *mem);
/* Whether both names have the same normal form. */
bool ingress_name_equal(struct bytes a, struct bytes b);
bool ingress_name_is_wildcard(struct bytes host);
/* Returns the name without its first label; empty if it has only one. */
struct bytes ingress_name_parent(struct bytes host);
/* Whether the name is the domain or a subdomain of it. Both are in normal form. */
bool ingress_name_is_in(struct bytes name, struct bytes domain);

/* Parses an item of ingress_settings.hosts, other than `all` or `none`, into the host tag that it selects. The item
 * is KEY=VALUE or a host's name. The result points into `selector`. */
struct pair ingress_selector_tag(struct bytes selector);

#endif
