#define PCRE2_CODE_UNIT_WIDTH 8
#include "jsonschema/json_pattern.h"

#include "base/mem.h"

#include <pcre2.h>
#include <string.h>

#define HEAP_KIB 1024u /* of one search */

struct json_pattern {
    pcre2_code *code;
    pcre2_match_data *found;
    pcre2_match_context *limits;
};

/* JavaScript knows Unicode's general categories by their long names, too; PCRE2 has the short ones alone. */
static const struct {
    const char *name, *brief;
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

/* The short name of what stands in \p{...}; else the same. */
static struct bytes brief_name(struct bytes name)
{
    for (size_t i = 0; i < sizeof(categories) / sizeof(*categories); i++) {
        if (bytes_equal_str(name, categories[i].name))
            return bytes_str(categories[i].brief);
    }
    return name;
}

static void translate(struct buf *out, struct bytes text)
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
                brief_name(bytes_of(text.data + i + 1, (size_t)(end - text.data) - i - 1));

            buf_append(out, name.data, name.len);
            i = (size_t)(end - text.data) - 1;
        }
    }
}

struct json_pattern *json_pattern_new(struct bytes text, struct buf *why)
{
    struct json_pattern *p = mem_alloc(sizeof(*p));
    pcre2_compile_context *how = pcre2_compile_context_create(NULL);
    PCRE2_UCHAR said[128];
    struct buf own = {0};
    PCRE2_SIZE at;
    int error;

    translate(&own, text);
    pcre2_set_max_pattern_length(how, JSON_PATTERN_MAX);
    pcre2_set_newline(how, PCRE2_NEWLINE_ANYCRLF);
    pcre2_set_compile_extra_options(how, PCRE2_EXTRA_ALT_BSUX);
    p->code = pcre2_compile((PCRE2_SPTR)buf_cstr(&own), own.len,
                            PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_DOLLAR_ENDONLY |
                                PCRE2_ALLOW_EMPTY_CLASS | PCRE2_MATCH_UNSET_BACKREF,
                            &error, &at, how);
    buf_deinit(&own);
    pcre2_compile_context_free(how);
    if (!p->code) {
        pcre2_get_error_message(error, said, sizeof(said));
        buf_printf(why, "%s", (const char *)said);
        mem_free(p);
        return NULL;
    }
    p->found = pcre2_match_data_create(1, NULL);
    p->limits = pcre2_match_context_create(NULL);
    pcre2_set_heap_limit(p->limits, HEAP_KIB);
    pcre2_set_match_limit(p->limits, JSON_PATTERN_STEPS);
    pcre2_set_depth_limit(p->limits, JSON_PATTERN_STEPS);
    return p;
}

void json_pattern_free(struct json_pattern *p)
{
    pcre2_match_context_free(p->limits);
    pcre2_match_data_free(p->found);
    pcre2_code_free(p->code);
    mem_free(p);
}

int json_pattern_find(const struct json_pattern *p, struct bytes text)
{
    int r = pcre2_match(p->code, text.data ? text.data : (PCRE2_SPTR) "", text.len, 0,
                        PCRE2_NO_UTF_CHECK, p->found, p->limits);

    return r >= 0 ? 1 : r == PCRE2_ERROR_NOMATCH ? 0 : -1;
}
