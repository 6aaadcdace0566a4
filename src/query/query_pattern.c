#define PCRE2_CODE_UNIT_WIDTH 8
#include "query/query_pattern.h"

#include <pcre2.h>

#define HEAP_KIB       256u /* of one search */
#define BYTES_PER_STEP 16u  /* that a repetition passes over */

struct query_pattern {
    pcre2_code *code;
    pcre2_match_data *found;
    pcre2_match_context *limits;
    struct budget *budget;
};

struct budget { /* of one search */
    int64_t steps;
    size_t position;
};

static void *get(size_t size, void *mem)
{
    return arena_alloc(mem, size);
}

static void give_back(void *data, void *mem)
{
    (void)data;
    (void)mem; /* all of it goes together */
}

static struct query_pattern *compile(struct bytes text, uint32_t options, uint32_t newline,
                                     struct arena *mem, const char **ret_why)
{
    struct query_pattern *p = arena_alloc(mem, sizeof(*p));
    pcre2_general_context *memory = pcre2_general_context_create(get, give_back, mem);
    pcre2_compile_context *how = pcre2_compile_context_create(memory);
    PCRE2_SIZE at;
    int error;

    pcre2_set_max_pattern_length(how, PATTERN_MAX);
    pcre2_set_newline(how, newline);
    p->code = pcre2_compile(text.data ? text.data : (PCRE2_SPTR) "", text.len,
                            PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | options, &error, &at, how);
    if (!p->code) {
        PCRE2_UCHAR why[128] = "";

        pcre2_get_error_message(error, why, sizeof(why));
        *ret_why = arena_printf(mem, "%s, at offset %zu", (const char *)why, at);
        return NULL;
    }
    p->found = pcre2_match_data_create(PATTERN_GROUPS, memory);
    p->limits = pcre2_match_context_create(memory);
    pcre2_set_heap_limit(p->limits, HEAP_KIB);
    return p;
}

const struct query_pattern *query_pattern_new(struct bytes text, struct arena *mem)
{
    const char *why;

    return compile(text, /* options= */ 0, PCRE2_NEWLINE_LF, mem, &why);
}

static int spend_step(pcre2_callout_block *at, void *arg)
{
    struct budget *b = arg;

    if (at->current_position > b->position)
        b->steps -= (int64_t)((at->current_position - b->position) / BYTES_PER_STEP);
    b->position = at->current_position;
    return --b->steps < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

const struct query_pattern *query_pattern_for_lines(struct bytes text, struct arena *mem,
                                                    const char **ret_why)
{
    struct query_pattern *p = compile(text, PCRE2_MATCH_INVALID_UTF | PCRE2_AUTO_CALLOUT,
                                      PCRE2_NEWLINE_ANYCRLF, mem, ret_why);

    if (p) {
        p->budget = arena_alloc(mem, sizeof(*p->budget));
        pcre2_set_callout(p->limits, spend_step, p->budget);
    }
    return p;
}

int query_pattern_find(const struct query_pattern *p, struct bytes text, uint32_t steps)
{
    if (p->budget)
        *p->budget = (struct budget){.steps = steps};
    pcre2_set_match_limit(p->limits, steps);
    pcre2_set_depth_limit(p->limits, steps);
    int r = pcre2_match(p->code, text.data ? text.data : (PCRE2_SPTR) "", text.len, 0,
                        p->budget ? 0 : PCRE2_NO_UTF_CHECK, p->found, p->limits);

    return r >= 0 ? 1 : r == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

struct bytes query_pattern_group(const struct query_pattern *p, struct bytes text, unsigned i)
{
    const PCRE2_SIZE *at = pcre2_get_ovector_pointer(p->found);

    if (i >= PATTERN_GROUPS || at[2 * i] == PCRE2_UNSET || at[2 * i + 1] < at[2 * i])
        return (struct bytes){0};
    return bytes_of(text.data + at[2 * i], at[2 * i + 1] - at[2 * i]);
}
