#ifndef KITH_TEST_MERGE_ROWS_H
#define KITH_TEST_MERGE_ROWS_H
/* Merges each record of a `rows` payload, and returns how many won. *ret_ok is false if the payload is malformed. */
#include "core/state/state.h"
#include "core/wire/gen/state.h"

static inline size_t state_merge_rows(struct state *s, struct bytes payload, bool *ret_ok)
{
    struct rows rows;
    struct wire_error err;
    struct arena mem = {0};
    size_t won = 0;

    *ret_ok = rows_decode(&rows, payload, &mem, &err) == 0;
    for (uint32_t i = 0; *ret_ok && i < rows.records_n; i++)
        won += state_merge(s, rows.records[i]) == 0;
    arena_deinit(&mem);
    return won;
}

#endif
