#include "formats/compose/dockerignore.h"

#include "formats/compose/scalars.h"

#include <fnmatch.h>
#include <string.h>

#define BLANKS " \t\r"

struct dockerignore {
    const char *pattern;
    bool is_exception, at_any_depth;
    int flags; /* of fnmatch() */
    const struct dockerignore *previous;
};

/* fnmatch() reads an inner `**` as `*`, which matches less. An exception must not, so it matches all from there on. */
static void set_pattern(struct dockerignore *rule, const char *text, struct arena *mem)
{
    const char *pattern = scalars_join_path(mem, "/", text) + 1;

    rule->at_any_depth = strncmp(pattern, "**/", 3) == 0;
    rule->pattern = pattern + (rule->at_any_depth ? 3 : 0);
    rule->flags = FNM_PATHNAME | FNM_LEADING_DIR;
    if (rule->is_exception && (strstr(rule->pattern, "**") || strchr(rule->pattern, '['))) {
        rule->pattern =
            arena_printf(mem, "%.*s*", (int)strcspn(rule->pattern, "*[\\"), rule->pattern);
        rule->flags = 0;
    }
}

const struct dockerignore *dockerignore_parse(struct bytes text, struct arena *mem)
{
    const struct dockerignore *last = NULL;

    for (char *rest = arena_str(mem, text), *line; (line = strsep(&rest, "\n")) != NULL;) {
        line += strspn(line, BLANKS);
        for (size_t len = strlen(line); len && strchr(BLANKS, line[len - 1]);)
            line[--len] = '\0';
        /* Go does not negate a class with `!`, and `..` leads out of the context. */
        if (!*line || *line == '#' || (*line != '!' && (strstr(line, "[!") || strstr(line, "../"))))
            continue;
        struct dockerignore *rule = arena_alloc(mem, sizeof(*rule));

        *rule = (struct dockerignore){.is_exception = *line == '!', .previous = last};
        line += rule->is_exception;
        set_pattern(rule, line + strspn(line, BLANKS "/"), mem);
        last = rule;
    }
    return last;
}

static bool matches_path(const struct dockerignore *rule, const char *path)
{
    while (fnmatch(rule->pattern, path, rule->flags) != 0) {
        path = rule->at_any_depth ? strchr(path, '/') : NULL;
        if (!path)
            return false;
        path++;
    }
    return true;
}

bool dockerignore_excludes(const struct dockerignore *rules, const char *path)
{
    while (rules && !matches_path(rules, path))
        rules = rules->previous;
    return rules && !rules->is_exception;
}
