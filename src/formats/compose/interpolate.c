#include "formats/compose/interpolate.h"

#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <ctype.h>
#include <string.h>

struct expansion {
    struct compose_context *c;
    const struct compose_scope *scope;
    struct compose_at at;
    const char *text;
    /* Maps the offset after a { to the offset of its }, or to the text's length if unmatched. */
    uint32_t *closes;
    struct buf out;
};

const char *interpolate_lookup(const struct compose_scope *scope, const char *name)
{
    for (; scope; scope = scope->next) {
        const struct tree *value = tree_get(scope->values, name);
        const char *override =
            scope->overrides ? scope->overrides->get(scope->overrides->arg, name) : NULL;

        if (override)
            return override;
        if (tree_is_scalar(value))
            return value->text;
    }
    return NULL;
}

static const char *name_end(const char *p, const char *end)
{
    if (p < end && isdigit((unsigned char)*p))
        return p;
    while (p < end && (isalnum((unsigned char)*p) || *p == '_'))
        p++;
    return p;
}

/* Sets x->closes in one pass, so that nested substitutions do not scan their text again. */
static void match_braces(struct expansion *x, size_t len)
{
    /* The offset after the innermost open brace. Until it closes, its entry in `closes` links to the enclosing
     * brace. */
    uint32_t open = 0;

    x->closes = mem_alloc((len + 1) * sizeof(*x->closes));
    for (uint32_t i = 0; i <= len; i++) {
        if (x->text[i] == '{') {
            x->closes[i + 1] = open;
            open = i + 1;
        }
        for (bool ends = x->text[i] == '}'; open && (ends || i == len); ends = false) {
            uint32_t outer = x->closes[open];

            x->closes[open] = i;
            open = outer;
        }
    }
}

/* `p` points just past an opening brace. A default with unbalanced braces extends to the last closing brace. */
static const char *closing_brace(const struct expansion *x, const char *p, const char *end)
{
    const char *close = x->text + x->closes[p - x->text];

    return close < end ? close : memrchr(p, '}', (size_t)(end - p));
}

static bool put_value(struct expansion *x, const char *name, const char *value)
{
    if (!value && x->scope->is_strict) {
        compose_error(
            x->c, x->at,
            "this value refers to a variable that the file does not set: put it in single quotes to keep its dollar signs");
        return false;
    }
    if (!value && !tree_get(x->scope->unset, name)) {
        tree_put(x->c, x->scope->unset, name, TREE_NULL, "");
        compose_warn(x->c, x->at, "the variable %s is not set; using an empty string", name);
    }
    if (!value)
        return true;
    if (!wire_text_ok(bytes_str(value))) {
        compose_error(x->c, x->at, "the value of %s is not UTF-8", name);
        return false;
    }
    buf_str(&x->out, value);
    return compose_charge_text(x->c, x->at, strlen(value));
}

static bool expand_range(struct expansion *x, const char *p, const char *end, uint32_t depth);

/* Expands the contents of ${...}, which run from `p` to `end`. */
static bool expand_braced(struct expansion *x, const char *p, const char *end, uint32_t depth)
{
    const char *op = name_end(p, end);
    const char *name = arena_str(x->c->mem, bytes_of(p, (size_t)(op - p)));
    const char *value = interpolate_lookup(x->scope, name);
    bool present = value && (*op != ':' || *value);

    if (*name && op == end)
        return put_value(x, name, value);
    op += *op == ':';
    if (!*name || op >= end || !strchr("-+?", *op)) {
        compose_error(x->c, x->at,
                      "invalid substitution: write ${NAME} or ${NAME:-DEFAULT}, or $$ for a "
                      "dollar sign");
        return false;
    }
    if (*op == '+')
        return !present || expand_range(x, op + 1, end, depth + 1);
    if (present)
        return put_value(x, name, value);
    if (*op == '-')
        return expand_range(x, op + 1, end, depth + 1);
    compose_error(x->c, x->at, "%s is not set: %.*s%sset it in the environment or in .env", name,
                  (int)(end - op - 1), op + 1, op + 1 < end ? "; " : "");
    return false;
}

static bool expand_range(struct expansion *x, const char *p, const char *end, uint32_t depth)
{
    if (depth > COMPOSE_MAX_DEPTH) {
        compose_error(x->c, x->at, "substitutions are nested too deeply: the limit is %u levels",
                      COMPOSE_MAX_DEPTH);
        return false;
    }
    while (p < end) {
        const char *stop = *p == '$' ? name_end(p + 1, end) : p + 1;

        if (stop > p + 1) {
            const char *name = arena_str(x->c->mem, bytes_of(p + 1, (size_t)(stop - p - 1)));

            if (!put_value(x, name, interpolate_lookup(x->scope, name)))
                return false;
        } else if (*p == '$' && stop < end && *stop == '{') {
            stop = closing_brace(x, p + 2, end);
            if (!stop)
                compose_error(x->c, x->at, "${ without }: write $$ for a dollar sign");
            if (!stop || !expand_braced(x, p + 2, stop, depth))
                return false;
            stop++;
        } else {
            buf_byte(&x->out, (uint8_t)*p);
            stop += *p == '$' && stop < end && *stop == '$';
        }
        p = stop;
    }
    return true;
}

const char *interpolate_text(struct compose_context *c, const struct compose_scope *scope,
                             const char *text, struct compose_at at)
{
    struct expansion x = {.c = c, .scope = scope, .at = at, .text = text};

    if (!strchr(text, '$'))
        return text;
    match_braces(&x, strlen(text));
    bool done = expand_range(&x, text, text + strlen(text), 0);

    text = done ? arena_str(c->mem, buf_bytes(&x.out)) : "";
    buf_deinit(&x.out);
    mem_free(x.closes);
    return text;
}

void interpolate_tree(struct compose_context *c, const struct compose_scope *scope,
                      struct tree *node)
{
    if (node->kind == TREE_TEXT)
        node->text = interpolate_text(c, scope, node->text, node->at);
    for (uint32_t i = 0; i < node->count && !c->exhausted; i++)
        interpolate_tree(c, scope, node->items[i]);
}
