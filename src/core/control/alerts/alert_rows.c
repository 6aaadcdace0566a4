#include "core/control/alerts/alert_rows.h"

#include "core/state/cluster_time.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <string.h>

#define ID_HEX_DIGITS 16u

bool alert_id_parse(struct bytes text, uint64_t *ret)
{
    uint64_t id = 0;

    if (!text.len || text.len > ID_HEX_DIGITS)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        int digit = ascii_hex_value(text.data[i]);

        if (digit < 0)
            return false;
        id = id << 4 | (unsigned)digit;
    }
    *ret = id;
    return true;
}

struct bytes alert_key(const char *prefix, uint64_t id, struct arena *mem)
{
    return bytes_str(arena_printf(mem, "%s%016llx", prefix, (unsigned long long)id));
}

static bool decode_alert(const struct row *row, struct alert *ret, struct arena *mem)
{
    const size_t skip = strlen(ALERT_PREFIX);
    struct wire_error err;

    ret->expires_ms = row->expires_ms;
    return row->key.len == skip + ID_HEX_DIGITS &&
           alert_id_parse(bytes_of(row->key.data + skip, ID_HEX_DIGITS), &ret->id) &&
           alert_row_decode(&ret->row, row->value, mem, &err) == 0;
}

/* Keys hold fixed-width hexadecimal ids, so key order is id order. */
struct alert *alert_rows_load(const struct state *state, struct arena *mem, uint32_t *ret_n)
{
    const struct bytes prefix = bytes_str(ALERT_PREFIX);
    struct alert *list = NULL;
    uint32_t n = 0, capacity = 0;

    for (const struct row *row = state_first(state, TABLE_ID_ALERT, prefix); row;
         row = state_next(state, row, prefix)) {
        MEM_RESERVE_ONE(list, n, capacity);
        n += decode_alert(row, &list[n], mem);
    }
    struct alert *ret = arena_array(mem, n, sizeof(*ret));

    if (n)
        memcpy(ret, list, n * sizeof(*ret));
    mem_free(list);
    *ret_n = n;
    return ret;
}

bool alert_row_get(const struct state *state, struct bytes key, const struct wire_struct *type,
                   void *ret, struct arena *mem)
{
    struct wire_error err;
    struct row row;

    return state_get_into(state, TABLE_ID_ALERT, key, &row) &&
           wire_decode(ret, type, arena_bytes(mem, row.value), mem, &err) == 0;
}

int alert_row_put(struct turn *t, struct bytes key, const struct wire_struct *type,
                  const void *value, kith_time keep_us)
{
    struct buf out = {0};

    wire_encode(&out, type, value);
    int r = state_put(t->state, TABLE_ID_ALERT, key, buf_bytes(&out), /* major= */ 0,
                      keep_us ? (cluster_time_now(t->state) + keep_us) / KITH_MS : 0);

    buf_deinit(&out);
    return r;
}

uint32_t alert_rows_count_overflow(const struct state *state, struct arena *mem)
{
    const struct bytes prefix = bytes_str(ALERT_PREFIX_OVERFLOW);
    struct alert_overflow_row more;
    struct wire_error err;
    uint32_t total = 0;

    for (const struct row *row = state_first(state, TABLE_ID_ALERT, prefix); row;
         row = state_next(state, row, prefix)) {
        if (alert_overflow_row_decode(&more, row->value, mem, &err) == 0)
            total += more.count;
    }
    return total;
}
