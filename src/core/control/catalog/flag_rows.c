#include "core/control/catalog/flag_rows.h"

#include "core/flags/flag_check.h"
#include "core/flags/flag_pack.h"

#define QUEUED_FLAG_PREFIX "\t" /* no service name starts with a tab */

struct bytes flag_rows_key(struct bytes name, struct arena *mem)
{
    return bytes_str(arena_printf(mem, FLAG_ROWS_FLAG BYTES_FMT, BYTES_ARG(name)));
}

struct bytes flag_rows_canary_key(struct bytes name, const struct ulid *round, struct arena *mem)
{
    struct ulid_text text = {""};

    if (round)
        text = ulid_text(round);
    return bytes_str(arena_printf(mem, FLAG_ROWS_CANARY BYTES_FMT "/%s", BYTES_ARG(name), text.s));
}

struct bytes flag_rows_name(struct bytes key)
{
    size_t from = 0, until;

    while (from < key.len && key.data[from++] != '/')
        ;
    for (until = from; until < key.len && key.data[until] != '/';)
        until++;
    return bytes_of(key.data + from, until - from);
}

bool flag_rows_get(const struct state *state, struct bytes name, struct flag_state *ret,
                   struct arena *mem)
{
    struct wire_error err;
    struct row row;

    *ret = (struct flag_state){0};
    if (!flag_is_name(name) ||
        !state_get_into(state, TABLE_ID_FLAG, flag_rows_key(name, mem), &row) ||
        flag_row_decode(&ret->row, arena_bytes(mem, row.value), mem, &err) ||
        flag_check(&ret->row.spec))
        return false;
    if (flag_arm_count(&ret->row.spec) &&
        state_get_into(state, TABLE_ID_FLAG, flag_rows_canary_key(name, &ret->row.round, mem),
                       &row) &&
        flag_progress_decode(&ret->progress, arena_bytes(mem, row.value), mem, &err))
        ret->progress = (struct flag_progress){0};
    return true;
}

void flag_rows_mark_changed(struct lookup_changes *l, struct bytes name)
{
    struct buf prefixed = {0};

    buf_printf(&prefixed, QUEUED_FLAG_PREFIX BYTES_FMT, BYTES_ARG(name));
    if (flag_is_name(name))
        lookup_changes_add_name(l, buf_bytes(&prefixed));
    buf_deinit(&prefixed);
}

void flag_rows_mark_all_changed(struct lookup_changes *l, const struct state *state)
{
    struct row row = {0};

    while (state_walk(state, TABLE_ID_FLAG, &row))
        flag_rows_mark_changed(l, flag_rows_name(row.key));
}

bool flag_rows_is_flag(struct bytes name)
{
    return bytes_starts(name, bytes_str(QUEUED_FLAG_PREFIX));
}

void flag_rows_fill_lookup(const struct state *state, struct bytes host, struct lookup_service *ret,
                           struct arena *mem)
{
    struct flag_state flag;

    ret->name_space = bytes_str(FLAG_SPACE);
    ret->name = bytes_of(ret->name.data + 1, ret->name.len - 1);
    ret->gone = !flag_rows_get(state, ret->name, &flag, mem);
    if (ret->gone)
        return;
    struct flag_words words = flag_pack(&flag.row.spec, &flag.progress, host, mem);
    struct pair *meta = arena_alloc(mem, sizeof(*meta));

    meta->value = bytes_of(words.at, words.n * sizeof(*words.at));
    ret->meta = meta;
    ret->meta_n = 1;
}
