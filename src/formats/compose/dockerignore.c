#include "formats/compose/dockerignore.h"

#include "formats/compose/scalars.h"
#include "lib/base/ascii.h"

#include <fnmatch.h>
#include <string.h>

#define BLANKS          " \t\r"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define WILDCARDS       "*?["
#define ROOT            "/context"

/* A pattern is split at each `**`. */
struct part {
    const char *pattern; /* for fnmatch(); only the first may be empty */
    unsigned components;
    struct part *next;
};

struct dockerignore {
    struct part parts;
    const char *top; /* the first component of the first part */
    bool is_exception;
    const struct dockerignore *previous;
};

const char *const *dockerignore_list_files(const char *context, const char *dockerfile,
                                           struct arena *mem)
{
    const char *const prefixes[] = {dockerfile, arena_printf(mem, "%s/", context)};
    const char **paths = arena_array(mem, 5, sizeof(*paths)), **next = paths;

    for (unsigned i = dockerfile ? 0 : 2; i < 4; i++)
        *next++ = arena_printf(mem, "%s.%signore", prefixes[i / 2], i % 2 ? "docker" : "container");
    return paths;
}

/* ---- parsing ---- */

/* Returns the pattern for fnmatch(), with a line break for each `**`. */
static char *translate_pattern(const char *text, struct arena *mem)
{
    bool is_suffix = strncmp(text, "**", 2) == 0 && text[2] != '/' && !strpbrk(text + 2, WILDCARDS);
    struct buf out = {0};

    for (const char *c = text; *c; c++) {
        if (c[0] == '*' && c[1] == '*') {
            /* At the end, `*` is enough, because a pattern also matches what is below its matches. */
            buf_str(&out, !c[2]                       ? "*"
                          : is_suffix                 ? "\n*"
                          : c == text || c[-1] == '/' ? "\n"
                                                      : "*\n");
            c += 1 + (c[2] == '/');
            continue;
        }
        buf_byte(&out, (uint8_t)*c);
        if (c[0] == '\\' && c[1])
            buf_byte(&out, (uint8_t) * ++c);
        else if (c[0] == '[' && c[1] == '!') /* Go negates a class only with `^` */
            buf_byte(&out, '\\');
    }
    char *ret = arena_str(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static void set_part(struct part *part, struct bytes text, struct arena *mem)
{
    part->pattern = arena_str(mem, ascii_trim(text, "/"));
    part->components = *part->pattern != '\0';
    for (const char *c = part->pattern; *c; c++)
        part->components += *c == '/';
}

static void set_pattern(struct dockerignore *rule, const char *pattern, struct arena *mem)
{
    char *rest = translate_pattern(pattern, mem);
    struct part *last = &rule->parts;

    set_part(last, bytes_str(strsep(&rest, "\n")), mem);
    rule->top = arena_str(mem, bytes_of(last->pattern, strcspn(last->pattern, "/")));
    for (const char *text; (text = strsep(&rest, "\n")) != NULL;) {
        if (!*text)
            continue;
        last = last->next = arena_alloc(mem, sizeof(*last));
        set_part(last, bytes_str(text), mem);
    }
}

const struct dockerignore *dockerignore_parse(struct bytes text, struct arena *mem)
{
    const struct dockerignore *last = NULL;
    char *rest = arena_str(mem, text);

    if (bytes_starts(text, bytes_str(BYTE_ORDER_MARK)))
        rest += strlen(BYTE_ORDER_MARK);
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *word = arena_str(mem, ascii_trim(bytes_str(line), BLANKS));
        bool is_exception = *word == '!';
        const char *path = scalars_join_path(
            mem, ROOT, word + is_exception + strspn(word + is_exception, BLANKS "/"));

        /* The context itself and what is outside it match nothing. */
        if (*line == '#' || !bytes_starts(bytes_str(path), bytes_str(ROOT "/")))
            continue;
        struct dockerignore *rule = arena_alloc(mem, sizeof(*rule));

        *rule = (struct dockerignore){.is_exception = is_exception, .previous = last};
        set_pattern(rule, path + strlen(ROOT "/"), mem);
        last = rule;
    }
    return last;
}

/* ---- matching ---- */

/* Returns NULL if nothing is left. */
static const char *skip_components(const char *path, unsigned count)
{
    for (; path && count > 0; count--) {
        path = strchr(path, '/');
        path = path ? path + 1 : NULL;
    }
    return path;
}

static bool starts_with_match(const char *pattern, const char *path)
{
    return !*pattern || fnmatch(pattern, path, FNM_PATHNAME | FNM_LEADING_DIR) == 0;
}

/* The earliest match of a part leaves the most for the others, so nothing is tried twice. */
static bool matches_path(const struct dockerignore *rule, const char *path)
{
    if (!starts_with_match(rule->parts.pattern, path))
        return false;
    for (const struct part *part = &rule->parts; part->next; part = part->next) {
        path = skip_components(path, part->components);
        while (path && !starts_with_match(part->next->pattern, path))
            path = skip_components(path, 1);
        if (!path)
            return false;
    }
    return true;
}

bool dockerignore_excludes(const struct dockerignore *rules, const char *path)
{
    while (rules && !matches_path(rules, path))
        rules = rules->previous;
    return rules && !rules->is_exception;
}

bool dockerignore_may_include_below(const struct dockerignore *rules, const char *directory)
{
    for (; rules; rules = rules->previous) {
        if (rules->is_exception && (rules->parts.next || rules->parts.components > 1) &&
            starts_with_match(rules->top, directory))
            return true;
    }
    return false;
}

bool dockerignore_has_wildcard_exception(const struct dockerignore *rules)
{
    for (; rules; rules = rules->previous) {
        const char *wildcard = strpbrk(rules->parts.pattern, WILDCARDS "\\");

        if (rules->is_exception && (rules->parts.next || (wildcard && strchr(wildcard, '/'))))
            return true;
    }
    return false;
}
