#ifndef KITH_CONTROL_MESH_CA_ROWS_H
#define KITH_CONTROL_MESH_CA_ROWS_H
/* Reads what each host announces about its HAProxy. host/mesh_trust.h writes the rows. */
#include "core/state/state.h"
#include "core/wire/gen/trust.h"

/* Without a valid row, only `outbound_only` is set. */
struct mesh_ca_row mesh_ca_row_of(const struct state *state, const struct ulid *node,
                                  struct arena *mem);

/* Whether the host's HAProxy accepts connections from other hosts. */
bool mesh_ca_accepts_tls(const struct state *state, const struct ulid *node);

#endif
