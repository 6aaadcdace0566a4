#include "core/wire/route_regex.h"

#include "lib/base/ascii.h"

#include <string.h>

#define DEPTH_MAX  16
#define REPEAT_MAX 1000u
#define ATOMS_MAX                                                                                  \
    1000u /* PCRE2 copies a group for each counted repetition, and compiles at most 64 KiB */

#define ANY_OF_SET 0 /* in place of a character: \d, \w, \s and their opposites */

struct parser {
    struct bytes rest;
    int groups;
    bool failed;
};

static bool take_text(struct bytes *rest, const char *text)
{
    struct bytes word = bytes_str(text);

    if (!bytes_starts(*rest, word))
        return false;
    *rest = bytes_of(rest->data + word.len, rest->len - word.len);
    return true;
}

static bool is_next(const struct parser *p, const char *set)
{
    return p->rest.len && memchr(set, p->rest.data[0], bytes_str(set).len);
}

static uint8_t take_char(struct parser *p)
{
    bool escaped = take_text(&p->rest, "\\"), is_set = escaped && is_next(p, "dDwWsS");
    uint8_t c = p->rest.len ? p->rest.data[0] : 0;

    if (c < ' ' || c > '~' || (escaped && !is_set && ascii_is_alnum(c)))
        p->failed = true;
    else
        p->rest = bytes_of(p->rest.data + 1, p->rest.len - 1);
    return is_set ? ANY_OF_SET : c;
}

static uint8_t take_class_char(struct parser *p)
{
    p->failed |= is_next(p, "[]");
    return take_char(p);
}

static void parse_class(struct parser *p)
{
    const uint8_t *first = is_next(p, ":.=") ? p->rest.data : NULL;

    (void)take_text(&p->rest, "^");
    do {
        uint8_t from = take_class_char(p);

        if (!bytes_starts(p->rest, bytes_str("-]")) && take_text(&p->rest, "-")) {
            uint8_t to = take_class_char(p);

            p->failed |= from == ANY_OF_SET || to < from;
        }
    } while (!p->failed && !take_text(&p->rest, "]"));
    /* PCRE2 takes [:a:], [.a.] and [=a=] for misplaced POSIX classes. */
    if (!p->failed && first && p->rest.data - 2 > first && p->rest.data[-2] == *first)
        p->failed = true;
}

/* Returns how many copies of its atom the quantifier needs; 1 if there is none. */
static uint32_t parse_quantifier(struct parser *p)
{
    uint64_t min = 0, max = 0;

    if (take_text(&p->rest, "{")) {
        p->failed |= !ascii_take_number(&p->rest, REPEAT_MAX, &min);
        max = min;
        if (take_text(&p->rest, ",") && !is_next(p, "}"))
            p->failed |= !ascii_take_number(&p->rest, REPEAT_MAX, &max);
        p->failed |= !take_text(&p->rest, "}") || max < min;
    } else if (!take_text(&p->rest, "*") && !take_text(&p->rest, "+") &&
               !take_text(&p->rest, "?")) {
        return 1;
    }
    (void)take_text(&p->rest, "?");
    return (uint32_t)max + 1;
}

/* Parses up to a closing parenthesis or the end. Returns the number of atoms. */
static uint32_t parse_alternatives(struct parser *p, int depth)
{
    uint32_t atoms = 1;

    p->failed |= depth > DEPTH_MAX;
    while (!p->failed && p->rest.len && !is_next(p, ")")) {
        if (take_text(&p->rest, "|") || take_text(&p->rest, "^") || take_text(&p->rest, "$") ||
            take_text(&p->rest, "\\b") || take_text(&p->rest, "(?i)")) {
            atoms++;
        } else if (take_text(&p->rest, "(")) {
            p->groups += !take_text(&p->rest, "?:");
            uint32_t inner = parse_alternatives(p, depth + 1);

            p->failed |= !take_text(&p->rest, ")");
            atoms += inner * parse_quantifier(p);
        } else {
            p->failed |= is_next(p, "*+?{");
            if (take_text(&p->rest, "["))
                parse_class(p);
            else
                (void)take_char(p);
            (void)parse_quantifier(p);
            atoms++;
        }
        p->failed |= atoms > ATOMS_MAX;
    }
    return atoms;
}

int route_regex_count_groups(struct bytes regex)
{
    struct parser p = {.rest = regex};

    (void)parse_alternatives(&p, 0);
    return p.failed || p.rest.len ? -1 : p.groups;
}

int route_regex_take_group(struct bytes *text)
{
    struct bytes rest = *text;
    bool braces = take_text(&rest, "${");
    uint64_t group;

    if ((!braces && !take_text(&rest, "$")) || !ascii_take_number(&rest, 9, &group) ||
        (braces && !take_text(&rest, "}")))
        return -1;
    *text = rest;
    return (int)group;
}
