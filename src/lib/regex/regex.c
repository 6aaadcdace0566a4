#define PCRE2_CODE_UNIT_WIDTH 8
#include "lib/regex/regex.h"

#include "lib/base/mem.h"

#include <pcre2.h>
#include <string.h>

#define HEAP_KIB            256u /* per search */
#define JAVASCRIPT_HEAP_KIB 1024u
#define BYTES_PER_STEP      16u /* bytes consumed by a repetition that count as one step */

struct regex {
    pcre2_code *code;
    pcre2_match_data *match;
    pcre2_match_context *limits;
    struct budget *budget;
};

struct budget { /* of one search */
    int64_t steps;
    size_t position;
};

static void *alloc_from_arena(size_t size, void *mem)
{
    return arena_alloc(mem, size);
}

static void free_nothing(void *data, void *mem)
{
    (void)data;
    (void)mem; /* the arena is freed as a whole */
}

struct compile_error {
    PCRE2_UCHAR text[128];
    PCRE2_SIZE offset;
};

/* `memory` is NULL for the heap. */
static bool compile_pattern(struct regex *re, struct bytes text, uint32_t options,
                            pcre2_compile_context *context, pcre2_general_context *memory,
                            struct compile_error *ret)
{
    int error;

    re->code =
        pcre2_compile(text.data ? text.data : (PCRE2_SPTR) "", text.len,
                      PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | options, &error, &ret->offset, context);
    if (!re->code) {
        pcre2_get_error_message(error, ret->text, sizeof(ret->text));
        return false;
    }
    re->match = pcre2_match_data_create(REGEX_GROUPS, memory);
    re->limits = pcre2_match_context_create(memory);
    return true;
}

static struct regex *compile_in_arena(struct arena *mem, struct bytes text, uint32_t options,
                                      uint32_t newline, const char **ret_why)
{
    struct regex *re = arena_alloc(mem, sizeof(*re));
    pcre2_general_context *memory =
        pcre2_general_context_create(alloc_from_arena, free_nothing, mem);
    pcre2_compile_context *context = pcre2_compile_context_create(memory);
    struct compile_error problem = {0};

    pcre2_set_max_pattern_length(context, REGEX_MAX);
    pcre2_set_newline(context, newline);
    if (!compile_pattern(re, text, options, context, memory, &problem)) {
        *ret_why =
            arena_printf(mem, "%s, at offset %zu", (const char *)problem.text, problem.offset);
        return NULL;
    }
    pcre2_set_heap_limit(re->limits, HEAP_KIB);
    return re;
}

const struct regex *regex_compile(struct bytes text, struct arena *mem)
{
    const char *why;

    return compile_in_arena(mem, text, /* options= */ 0, PCRE2_NEWLINE_LF, &why);
}

static int spend_step(pcre2_callout_block *at, void *arg)
{
    struct budget *b = arg;

    if (at->current_position > b->position)
        b->steps -= (int64_t)((at->current_position - b->position) / BYTES_PER_STEP);
    b->position = at->current_position;
    return --b->steps < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

const struct regex *regex_compile_for_lines(struct bytes text, struct arena *mem,
                                            const char **ret_why)
{
    struct regex *re = compile_in_arena(mem, text, PCRE2_MATCH_INVALID_UTF | PCRE2_AUTO_CALLOUT,
                                        PCRE2_NEWLINE_ANYCRLF, ret_why);

    if (re) {
        re->budget = arena_alloc(mem, sizeof(*re->budget));
        pcre2_set_callout(re->limits, spend_step, re->budget);
    }
    return re;
}

/* JavaScript accepts the long names of Unicode general categories, and PCRE2 only the short ones. */
static const struct {
    const char *name, *short_name;
} categories[] = {
    {"Letter", "L"},
    {"Uppercase_Letter", "Lu"},
    {"Lowercase_Letter", "Ll"},
    {"Titlecase_Letter", "Lt"},
    {"Modifier_Letter", "Lm"},
    {"Other_Letter", "Lo"},
    {"Mark", "M"},
    {"Nonspacing_Mark", "Mn"},
    {"Spacing_Mark", "Mc"},
    {"Enclosing_Mark", "Me"},
    {"Number", "N"},
    {"Decimal_Number", "Nd"},
    {"Letter_Number", "Nl"},
    {"Other_Number", "No"},
    {"Punctuation", "P"},
    {"Connector_Punctuation", "Pc"},
    {"Dash_Punctuation", "Pd"},
    {"Open_Punctuation", "Ps"},
    {"Close_Punctuation", "Pe"},
    {"Initial_Punctuation", "Pi"},
    {"Final_Punctuation", "Pf"},
    {"Other_Punctuation", "Po"},
    {"Symbol", "S"},
    {"Math_Symbol", "Sm"},
    {"Currency_Symbol", "Sc"},
    {"Modifier_Symbol", "Sk"},
    {"Other_Symbol", "So"},
    {"Separator", "Z"},
    {"Space_Separator", "Zs"},
    {"Line_Separator", "Zl"},
    {"Paragraph_Separator", "Zp"},
    {"Other", "C"},
    {"Control", "Cc"},
    {"Format", "Cf"},
    {"Surrogate", "Cs"},
    {"Private_Use", "Co"},
    {"Unassigned", "Cn"},
};

/* Returns the short form of a name in \p{...}, or the name itself if it has none. */
static struct bytes short_category(struct bytes name)
{
    for (size_t i = 0; i < sizeof(categories) / sizeof(*categories); i++) {
        if (bytes_equal_str(name, categories[i].name))
            return bytes_str(categories[i].short_name);
    }
    return name;
}

static void translate_categories(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        bool escape = text.data[i] == '\\' && i + 1 < text.len;
        bool property = escape && i + 2 < text.len && (text.data[i + 1] | 0x20) == 'p' &&
                        text.data[i + 2] == '{';
        const uint8_t *end = property ? memchr(text.data + i, '}', text.len - i) : NULL;

        buf_append(out, text.data + i, property ? 3 : escape ? 2 : 1);
        i += property ? 2 : escape;
        if (end) {
            struct bytes name =
                short_category(bytes_of(text.data + i + 1, (size_t)(end - text.data) - i - 1));

            buf_append(out, name.data, name.len);
            i = (size_t)(end - text.data) - 1;
        }
    }
}

struct regex *regex_javascript_new(struct bytes text, struct buf *why)
{
    uint32_t options = PCRE2_DOLLAR_ENDONLY | PCRE2_ALLOW_EMPTY_CLASS | PCRE2_MATCH_UNSET_BACKREF;
    struct regex *re = mem_alloc(sizeof(*re));
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    struct compile_error problem = {0};
    struct buf translated = {0};

    translate_categories(&translated, text);
    pcre2_set_max_pattern_length(context, REGEX_JAVASCRIPT_MAX);
    pcre2_set_newline(context, PCRE2_NEWLINE_ANYCRLF);
    pcre2_set_compile_extra_options(context, PCRE2_EXTRA_ALT_BSUX);
    bool valid =
        compile_pattern(re, buf_bytes(&translated), options, context, /* memory= */ NULL, &problem);

    buf_deinit(&translated);
    pcre2_compile_context_free(context);
    if (!valid) {
        buf_str(why, (const char *)problem.text);
        mem_free(re);
        return NULL;
    }
    pcre2_set_heap_limit(re->limits, JAVASCRIPT_HEAP_KIB);
    return re;
}

void regex_javascript_free(struct regex *re)
{
    pcre2_match_context_free(re->limits);
    pcre2_match_data_free(re->match);
    pcre2_code_free(re->code);
    mem_free(re);
}

int regex_find(const struct regex *re, struct bytes text, uint32_t steps)
{
    if (re->budget)
        *re->budget = (struct budget){.steps = steps};
    pcre2_set_match_limit(re->limits, steps);
    pcre2_set_depth_limit(re->limits, steps);
    int r = pcre2_match(re->code, text.data ? text.data : (PCRE2_SPTR) "", text.len, 0,
                        re->budget ? 0 : PCRE2_NO_UTF_CHECK, re->match, re->limits);

    return r >= 0 ? 1 : r == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

struct bytes regex_group(const struct regex *re, struct bytes text, unsigned i)
{
    const PCRE2_SIZE *at = pcre2_get_ovector_pointer(re->match);

    if (i >= REGEX_GROUPS || at[2 * i] == PCRE2_UNSET || at[2 * i + 1] < at[2 * i])
        return (struct bytes){0};
    return bytes_of(text.data + at[2 * i], at[2 * i + 1] - at[2 * i]);
}
