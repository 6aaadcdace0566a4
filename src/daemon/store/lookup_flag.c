#include "daemon/store/lookup_flag.h"

#include "daemon/store/lookup_clock.h"

static int evaluate_row(const struct lookup_row_ref *row, struct flag_context *subject,
                        struct flag_choice *ret, char *text, size_t size)
{
    if (lookup_get(&row->at[LOOKUP_ROW_NAMES]) & LOOKUP_ROW_GONE)
        return LOOKUP_NO_ROW;
    if (!lookup_in_bounds(row, row->endpoints_at, 0))
        return LOOKUP_TORN;
    struct flag_words words = {row->at + row->endpoints_at, row->words - row->endpoints_at};

    if (flag_is_timed(words))
        subject->now_ms = lookup_wall_us() / 1000;
    if (!flag_choose(words, subject, ret))
        return LOOKUP_TORN;
    flag_copy_text(words, ret, text, size);
    return 0;
}

int lookup_flag_evaluate(const struct lookup_map *m, const struct lookup_name *name,
                         struct flag_context *subject, struct flag_choice *ret, char *text,
                         size_t size)
{
    struct lookup_row_ref row;
    int problem;

    do {
        problem = lookup_find(m, name, &row);
        if (problem)
            return problem;
        problem = evaluate_row(&row, subject, ret, text, size);
    } while (!lookup_is_unchanged(&row));
    return problem;
}

static bool read_flag_name(const struct lookup_map *m, uint64_t slot, char *ret)
{
    struct lookup_row_ref row;
    bool is_flag;

    do {
        if (lookup_row_at(m, slot, &row))
            return false;
        is_flag = lookup_text_equals(&row, lookup_row_space(&row), FLAG_SPACE, 1) &&
                  row.name_len <= LOOKUP_NAME_MAX &&
                  lookup_copy_text(&row, lookup_row_name(&row), ret);
    } while (!lookup_is_unchanged(&row));
    return is_flag;
}

bool lookup_flag_next(const struct lookup_map *m, uint64_t *at,
                      char ret[lookup_buffer_size(LOOKUP_NAME_MAX)])
{
    while (*at < m->slots) {
        if (read_flag_name(m, (*at)++, ret))
            return true;
    }
    return false;
}
