#ifndef KITH_WIRE_INGRESS_NAMES_H
#define KITH_WIRE_INGRESS_NAMES_H
/*
 * Presents a service's routes as one list, and their host names as another, however they are stored: in
 * mesh_spec.routes or, for one plain route, in the separate fields of mesh_spec that earlier releases read.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

#define INGRESS_TOTAL_NAMES_MAX 128u

/* Its routes get the requests for all names that have none of their own. It is not a wildcard. */
#define INGRESS_ANY_NAME "*"

/* An access log is stored like the output of an instance in this slot. */
#define INGRESS_LOG_SLOT "ingress"

#define INGRESS_NAMES_MAX (1u + MESH_SPEC_EXTRA_NAMES_MAX_ITEMS)

uint32_t ingress_routes_count(const struct mesh_spec *mesh);
/* Returns the route without its names. */
struct route_spec ingress_routes_get(const struct mesh_spec *mesh, uint32_t index);
/* Moves a single route into the separate fields, if they can express it. */
void ingress_routes_simplify(struct mesh_spec *mesh);
void ingress_routes_clear(struct mesh_spec *mesh);

/* A name occurs once for each route that has it. */
uint32_t ingress_names_count(const struct mesh_spec *mesh);
struct ingress_name ingress_names_get(const struct mesh_spec *mesh, uint32_t index);
bool ingress_names_have_any(const struct mesh_spec *mesh);
/* Returns the index of the name's route. */
uint32_t ingress_names_route(const struct mesh_spec *mesh, uint32_t index);
/* Replaces each name with the one at its index. An empty host removes the name, and the last name its route. */
void ingress_names_replace(struct mesh_spec *mesh, const struct ingress_name *names,
                           struct arena *mem);

/* The normal form of what a route matches: a subtree has no trailing slashes, and the prefix / is a subtree. */
struct bytes route_path(const struct route_spec *r);
enum path_match route_match(const struct route_spec *r);
bool route_path_matches(struct bytes path, enum path_match match, struct bytes requested);

/* The number at which the program listens; 0 if it is chosen for each instance. */
uint16_t route_port_number(const struct port_spec *port);
/* Finds a port by that number, or by its name. Returns NULL if there is none. */
const struct port_spec *route_find_port(const struct service_spec *spec, struct bytes text);

/* Returns the normal form, allocated in `mem`: lower case, without trailing dots. */
struct bytes ingress_name_normalize(struct bytes host, struct arena *mem);
/* Whether both names have the same normal form. */
bool ingress_name_equal(struct bytes a, struct bytes b);
bool ingress_name_is_wildcard(struct bytes host);
bool ingress_name_is_any(struct bytes host);
/* Returns the name without its first label; empty if it has only one. */
struct bytes ingress_name_parent(struct bytes host);
/* Whether the name is the domain or a subdomain of it. Both are in normal form. */
bool ingress_name_is_in(struct bytes name, struct bytes domain);

/* Parses an item of ingress_settings.hosts, other than `all` or `none`, into the host tag that it selects. The item
 * is KEY=VALUE or a host's name. The result points into `selector`. */
struct pair ingress_selector_tag(struct bytes selector);

#endif
