#include "formats/compose/scalars.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NUMBER_MAX 80
#define SECOND_NS  INT64_C(1000000000)

static bool strip_underscores(const char *text, char ret[NUMBER_MAX])
{
    size_t len = 0;

    if (!*text || !strchr("+-.0123456789", *text))
        return false;
    for (; *text; text++) {
        if (len + 1 == NUMBER_MAX)
            return false;
        if (*text != '_')
            ret[len++] = *text;
    }
    ret[len] = '\0';
    return true;
}

bool scalars_parse_int(const char *text, int64_t *ret)
{
    char plain[NUMBER_MAX], *end;
    int base = 0;

    if (!strip_underscores(text, plain))
        return false;
    const char *digits = plain + (*plain == '-' || *plain == '+');

    if (digits[0] == '0' && (digits[1] == 'o' || digits[1] == 'b')) {
        base = digits[1] == 'o' ? 8 : 2;
        digits += 2;
    }
    if (!isdigit((unsigned char)*digits))
        return false;
    errno = 0;
    *ret = strtoll(digits, &end, base) * (*plain == '-' ? -1 : 1);
    return !*end && !errno;
}

bool scalars_parse_float(const char *text, double *ret)
{
    char plain[NUMBER_MAX], *end;

    if (!strip_underscores(text, plain) || plain[strspn(plain, "+-.0123456789eE")])
        return false;
    *ret = strtod(plain, &end);
    return end != plain && !*end && isfinite(*ret);
}

const char *scalars_float_text(struct arena *mem, double value)
{
    char text[48];
    int digits = 0;

    do
        snprintf(text, sizeof(text), "%.*e", digits++, value);
    while (digits < 17 && strtod(text, NULL) != value);
    int exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);

    if (exponent < -4 || exponent >= 21)
        return arena_printf(mem, "%s", text);
    return arena_printf(mem, "%.*f", digits - 1 > exponent ? digits - 1 - exponent : 0, value);
}

bool scalars_parse_bool(const char *text, bool *ret)
{
    static const char *const words[] = {"false", "true", "no", "yes", "n", "y", "off", "on"};

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        *ret = i % 2;
        if (strcasecmp(text, words[i]) == 0)
            return true;
    }
    return false;
}

/* Consumes digits with an optional fraction. */
static bool parse_decimal(const char **text, long double *ret)
{
    char digits[NUMBER_MAX], *end;
    size_t len = strspn(*text, "0123456789.");

    if (!len || len >= sizeof(digits))
        return false;
    memcpy(digits, *text, len);
    digits[len] = '\0';
    *ret = strtold(digits, &end);
    *text += len;
    return !*end;
}

bool scalars_parse_size(const char *text, int64_t *ret)
{
    static const char units[] = "kmgtp";
    long double value;

    *ret = -1;
    if (strcmp(text, "-1") == 0)
        return true;
    if (!parse_decimal(&text, &value))
        return false;
    text += *text == ' ';
    const char *unit = *text ? strchr(units, tolower((unsigned char)*text)) : NULL;

    if (unit) {
        value *= (long double)(INT64_C(1024) << (10 * (unit - units)));
        text += strcasecmp(text + 1, "ib") == 0 ? 2 : 1;
    }
    if ((*text && strcasecmp(text, "b") != 0) || value > 9e18L)
        return false;
    *ret = (int64_t)value;
    return true;
}

bool scalars_parse_duration(const char *text, int64_t *ret_ns)
{
    static const struct {
        const char *name;
        int64_t ns;
    } units[] = {{"ns", 1},
                 {"us", 1000},
                 {"\xc2\xb5s", 1000},
                 {"ms", 1000000},
                 {"s", SECOND_NS},
                 {"m", 60 * SECOND_NS},
                 {"h", 3600 * SECOND_NS},
                 {"d", 86400 * SECOND_NS},
                 {"w", 604800 * SECOND_NS}};
    const size_t units_n = sizeof(units) / sizeof(*units);
    long double total = 0, value;

    *ret_ns = 0;
    if (strcmp(text, "0") == 0)
        return true;
    do {
        size_t i = 0;

        if (!parse_decimal(&text, &value))
            return false;
        while (i < units_n && strncmp(text, units[i].name, strlen(units[i].name)) != 0)
            i++;
        if (i == units_n)
            return false;
        text += strlen(units[i].name);
        total += value * (long double)units[i].ns;
    } while (*text);
    if (total > 9e18L)
        return false;
    *ret_ns = (int64_t)(total + 0.5L);
    return true;
}

const char *scalars_duration_text(struct arena *mem, int64_t ns)
{
    long long minutes = ns / (60 * SECOND_NS);

    if (ns && ns < 1000)
        return arena_printf(mem, "%lldns", (long long)ns);
    if (ns && ns < 1000000)
        return arena_printf(mem, "%s\xc2\xb5s", scalars_float_text(mem, (double)ns / 1e3));
    if (ns && ns < SECOND_NS)
        return arena_printf(mem, "%sms", scalars_float_text(mem, (double)ns / 1e6));
    const char *seconds = scalars_float_text(mem, (double)(ns % (60 * SECOND_NS)) / 1e9);

    if (minutes >= 60)
        return arena_printf(mem, "%lldh%lldm%ss", minutes / 60, minutes % 60, seconds);
    return minutes ? arena_printf(mem, "%lldm%ss", minutes, seconds)
                   : arena_printf(mem, "%ss", seconds);
}

/* ---- lists ---- */

/* Appends one word to `word`, and returns where it stopped. NULL: a quote is not closed. Backquotes and $(...) keep
 * their text in one word, but nothing is run. */
static const char *parse_word(const char *p, struct buf *word)
{
    char quote = 0, group = 0;

    for (; *p && (quote || group || !strchr(" \t\r\n;&|<>", *p)); p++) {
        if (*p == '\\' && quote != '\'') {
            if (!*++p)
                return NULL;
        } else if (!group && (quote ? *p == quote : *p == '\'' || *p == '"')) {
            quote = (char)(quote ? 0 : *p);
            continue;
        } else if (!quote && group) {
            group = (char)(*p == group ? 0 : group);
        } else if (!quote && (*p == '`' || (*p == '$' && p[1] == '('))) {
            group = *p == '`' ? '`' : ')';
        }
        buf_byte(word, (uint8_t)*p);
    }
    return quote || group ? NULL : p;
}

struct tree *scalars_split_words(struct compose_context *c, const struct tree *text)
{
    struct tree *words = tree_new(c, TREE_LIST, text->at);
    const char *p = text->text;
    struct buf word = {0};

    while (p && *(p += strspn(p, " \t\r\n")) && !strchr(";&|<>", *p) && !c->exhausted) {
        buf_reset(&word);
        p = parse_word(p, &word);
        if (p && *p == '>' && word.len && isdigit(word.data[0]))
            break; /* the descriptor of a redirection */
        tree_append(c, words,
                    tree_scalar(c, TREE_TEXT, arena_str(c->mem, buf_bytes(&word)), text->at));
    }
    buf_deinit(&word);
    if (!p)
        compose_error(c, text->at, "%s: a quote is not closed", text->key);
    else if (*p)
        compose_warn(c, text->at,
                     "%s: no shell runs it, so everything from the unquoted `%c` on is dropped, "
                     "as in Docker; use sh -c '...'",
                     text->key, *p);
    return words;
}

struct tree *scalars_split(struct compose_context *c, const char *text, char separator,
                           struct compose_at at)
{
    struct tree *parts = tree_new(c, TREE_LIST, at);

    for (const char *end;; text = end + 1) {
        end = strchrnul(text, separator);
        const char *part = arena_str(c->mem, bytes_of(text, (size_t)(end - text)));

        tree_append(c, parts, tree_scalar(c, TREE_TEXT, part, at));
        if (!*end || c->exhausted)
            return parts;
    }
}

/* ---- paths ---- */

const char *scalars_join_path(struct arena *mem, const char *directory, const char *path)
{
    if (*path == '/')
        return path;
    char *joined = arena_printf(mem, "%s/%s", directory, path);
    char *clean = arena_alloc(mem, strlen(joined) + 2);
    size_t len = 0;

    for (char *part; (part = strsep(&joined, "/")) != NULL;) {
        if (strcmp(part, "..") == 0) {
            while (len && clean[--len] != '/')
                continue;
        } else if (*part && strcmp(part, ".") != 0) {
            clean[len++] = '/';
            len = (size_t)(stpcpy(clean + len, part) - clean);
        }
    }
    clean[len] = '\0';
    return len ? clean : "/";
}

const char *scalars_directory_of(struct arena *mem, const char *absolute_path)
{
    return scalars_join_path(mem, absolute_path, "..");
}
