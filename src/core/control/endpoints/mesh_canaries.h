#ifndef KITH_CONTROL_MESH_CANARIES_H
#define KITH_CONTROL_MESH_CANARIES_H
/*
 * Canaries of services (`traffic:`) across the cluster. Each host's mesh evaluates the requests that pass through it
 * (core/mesh/canaries.h), and writes its verdict to a row of table trial, which all other hosts follow:
 *
 *   bad    the canary gets no more requests, on any host
 *   good   with `promote:` its percentage doubles after each healthy period, up to 100
 *
 * A row belongs to one `traffic:` setting: applying another one starts a new canary.
 */
#include "core/control/catalog/lookup_changes.h"
#include "core/control/common/context.h"

#define MESH_CANARIES_ALL_PPM 1000000u /* All requests, in parts per million. */

/* Reads the verdict on the service's current `traffic:` setting. Returns false if there is none yet. */
bool mesh_canaries_get_verdict(const struct state *state, const struct service *s,
                               const struct service_spec *spec, struct canary_row *ret,
                               struct arena *mem);

/* Applies the verdict to the service's mesh configuration. Allocates in mem. */
void mesh_canaries_fill(struct lookup_mesh *ret, const struct state *state, const struct service *s,
                        const struct service_spec *spec, struct arena *mem);

/* Writes the verdicts of this host's mesh to their rows. Call once a second. */
void mesh_canaries_tick(struct context *c, struct turn *t, const struct mesh_status *status);

/* Handles a changed row of table trial. */
void mesh_canaries_on_row(struct lookup_changes *l, const struct context *c, struct turn *t,
                          const struct row *row);

#endif
