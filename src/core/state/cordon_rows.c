#include "core/state/cordon_rows.h"

#include "core/wire/gen/heal.h"
#include "lib/base/arena.h"

/* ---- drained hosts ---- */

bool drained_is(const struct state *s, const struct ulid *node)
{
    struct arena mem = {0};
    const char *key = arena_printf(&mem, DRAINED_PREFIX "%s", ulid_text(node).s);
    bool is = state_get(s, TABLE_ID_CLUSTER, bytes_str(key)) != NULL;

    arena_deinit(&mem);
    return is;
}

/* ---- quarantined hosts ---- */

int64_t resting_until(const struct state *s, struct bytes key, bool *ret_ended)
{
    struct heal_rest_row says = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct row row;
    int64_t ret = 0;

    if (state_look(s, TABLE_ID_ALERT, key, &row) &&
        heal_rest_row_decode(&says, row.value, &mem, &err) == 0)
        ret = says.until_ms;
    *ret_ended = ret && !says.times;
    arena_deinit(&mem);
    return ret;
}

int64_t resting_is(const struct state *s, const struct ulid *node, int64_t now_ms)
{
    struct arena mem = {0};
    bool ended;
    const char *key = arena_printf(&mem, RESTING_PREFIX "%s", ulid_text(node).s);
    int64_t until_ms = resting_until(s, bytes_str(key), &ended);

    arena_deinit(&mem);
    return until_ms > now_ms ? until_ms : 0;
}
