#include "core/control/catalog/mesh_ca_rows.h"

struct mesh_ca_row mesh_ca_row_of(const struct state *state, const struct ulid *node,
                                  struct arena *mem)
{
    const struct row *row = state_get(state, TABLE_ID_MESH_CA, ulid_bytes(node));
    struct mesh_ca_row ca;
    struct wire_error err;

    if (!row || mesh_ca_row_decode(&ca, row->value, mem, &err) != 0)
        return (struct mesh_ca_row){.outbound_only = true};
    return ca;
}

bool mesh_ca_accepts_tls(const struct state *state, const struct ulid *node)
{
    struct arena mem = {0};
    bool accepts = !mesh_ca_row_of(state, node, &mem).outbound_only;

    arena_deinit(&mem);
    return accepts;
}
