#include "core/control/catalog/telemetry_rows.h"

struct telemetry_settings telemetry_rows_settings(const struct state *state, struct arena *mem)
{
    struct telemetry_settings s;
    struct wire_error err;
    struct row row;

    if (!state_get_into(state, TABLE_ID_CLUSTER, bytes_str(TELEMETRY_KEY), &row) ||
        telemetry_settings_decode(&s, arena_bytes(mem, row.value), mem, &err))
        return (struct telemetry_settings){0};
    return s;
}

bool telemetry_rows_use_secret(const struct state *state, struct bytes secret)
{
    struct arena mem = {0};
    struct telemetry_settings s = telemetry_rows_settings(state, &mem);
    bool uses = false;

    for (uint32_t i = 0; i < s.secret_headers_n; i++)
        uses = uses || bytes_equal(s.secret_headers[i].value, secret);
    arena_deinit(&mem);
    return uses;
}
