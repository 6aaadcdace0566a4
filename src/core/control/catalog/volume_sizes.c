#include "core/control/catalog/volume_sizes.h"

#include "core/control/catalog/copy_rows.h"
#include "core/state/state.h"

struct stored_row volume_sizes_read(const struct state *state, const struct volume *v)
{
    struct arena mem = {0};
    const struct row *row =
        state_get(state, TABLE_ID_STORED, stored_row_make_key(&v->home, ulid_bytes(&v->id), &mem));
    struct stored_row stored;
    struct wire_error err;

    arena_deinit(&mem);
    if (!row || stored_row_decode(&stored, row->value, /* mem= */ NULL, &err))
        return (struct stored_row){0};
    return stored;
}

const struct volume *volume_sizes_find_filler(const struct catalog *c, const struct volume *v)
{
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        const struct volume *other = &c->volumes.items[k];

        if (copy_set_has(v, other) && volume_sizes_read(c->state, other).fills_disk)
            return other;
    }
    return NULL;
}
