#include "core/state/cordon_rows.h"

#include "core/wire/gen/heal.h"
#include "lib/base/arena.h"

/* ---- drained hosts ---- */

bool cordon_is_drained(const struct state *s, const struct ulid *node)
{
    struct arena mem = {0};
    const char *key = arena_printf(&mem, DRAINED_PREFIX "%s", ulid_text(node).s);
    bool drained = state_get(s, TABLE_ID_CLUSTER, bytes_str(key)) != NULL;

    arena_deinit(&mem);
    return drained;
}

/* ---- quarantined hosts ---- */

int64_t cordon_read_quarantine(const struct state *s, struct bytes key, bool *ret_ended)
{
    struct heal_quarantine_row quarantine = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct row row;
    int64_t ret = 0;

    if (state_get_into(s, TABLE_ID_ALERT, key, &row) &&
        heal_quarantine_row_decode(&quarantine, row.value, &mem, &err) == 0)
        ret = quarantine.until_ms;
    *ret_ended = ret && !quarantine.count;
    arena_deinit(&mem);
    return ret;
}

int64_t cordon_quarantined_until(const struct state *s, const struct ulid *node, int64_t now_ms)
{
    struct arena mem = {0};
    bool ended;
    const char *key = arena_printf(&mem, QUARANTINE_PREFIX "%s", ulid_text(node).s);
    int64_t until_ms = cordon_read_quarantine(s, bytes_str(key), &ended);

    arena_deinit(&mem);
    return until_ms > now_ms ? until_ms : 0;
}
