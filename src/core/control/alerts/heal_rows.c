#include "core/control/alerts/heal_rows.h"

#include "core/control/alerts/alert_rows.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <string.h>

#define ID_HEX_DIGITS 16u

static bool decode_heal(const struct row *row, struct heal *ret, struct arena *mem)
{
    const size_t skip = strlen(HEAL_PREFIX);
    struct wire_error err;

    return row->key.len == skip + ID_HEX_DIGITS &&
           alert_id_parse(bytes_of(row->key.data + skip, ID_HEX_DIGITS), &ret->id) &&
           heal_row_decode(&ret->row, arena_bytes(mem, row->value), mem, &err) == 0;
}

struct heal *heal_rows_load(const struct state *state, struct arena *mem, uint32_t *ret_n)
{
    const struct bytes prefix = bytes_str(HEAL_PREFIX);
    uint32_t n = 0, capacity = 0;

    for (const struct row *row = state_first(state, TABLE_ID_ALERT, prefix); row;
         row = state_next(state, row, prefix))
        capacity++;
    struct heal *ret = arena_array(mem, capacity, sizeof(*ret));

    for (const struct row *row = state_first(state, TABLE_ID_ALERT, prefix); row;
         row = state_next(state, row, prefix))
        n += decode_heal(row, &ret[n], mem);
    *ret_n = n;
    return ret;
}

struct heal *heal_rows_find(struct heal *rows, uint32_t n, uint64_t id)
{
    uint32_t low = 0, high = n;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (rows[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < n && rows[low].id == id ? &rows[low] : NULL;
}

uint64_t heal_id(struct bytes subject)
{
    return hash64_pair(bytes_str("heal"), subject);
}

void heal_row_write(struct turn *t, const struct heal *heal)
{
    struct arena mem = {0};

    (void)alert_row_put(t, alert_key(HEAL_PREFIX, heal->id, &mem), &heal_row_struct, &heal->row,
                        HEAL_ROW_TTL_MS * KITH_MS);
    arena_deinit(&mem);
}
