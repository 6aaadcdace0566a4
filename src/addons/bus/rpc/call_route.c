#include "addons/bus/rpc/call_route.h"

#include "lib/base/subject.h"

#include <inttypes.h>
#include <string.h>

struct call_target call_target_parse(const struct function_book *b, struct bytes text)
{
    const uint8_t *at = text.len ? memrchr(text.data, '@', text.len) : NULL;
    struct bytes name = bytes_of(text.data, at ? (size_t)(at - text.data) : 0);

    if (!at || function_book_find(b, text) || !function_book_find(b, name))
        return (struct call_target){.name = text};
    return (struct call_target){name, bytes_of(at + 1, text.len - name.len - 1)};
}

static bool is_in_range(const struct call_target *t, const struct known_function *f)
{
    return version_range_match(t->range, f->version) == VERSION_IN_RANGE;
}

/* The highest version in the range that is below `limit`, which may be NULL. */
static struct known_function *find_highest(const struct function_book *b,
                                           const struct call_target *t,
                                           const struct known_function *limit)
{
    struct known_function *best = NULL;

    for (size_t i = 0; i < b->count; i++) {
        struct known_function *f = b->all[i];

        if (bytes_equal(f->spec.name, t->name) && is_in_range(t, f) &&
            (!limit || version_compare(f->version, limit->version) < 0) &&
            (!best || version_compare(f->version, best->version) > 0))
            best = f;
    }
    return best;
}

static void explain_range(struct buf *why, const struct function_book *b,
                          const struct call_target *t)
{
    const char *separator = "no version meets the range; available: ";

    if (version_range_match(t->range, (struct function_version){{0}}) == VERSION_BAD_RANGE) {
        buf_str(why, "invalid version range: write one such as 2, ^1.2.0 or '>=1.2 <3'");
        return;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (!bytes_equal(b->all[i]->spec.name, t->name))
            continue;
        buf_printf(why, "%s" BYTES_FMT, separator, BYTES_ARG(b->all[i]->spec.version));
        separator = ", ";
    }
}

bool call_route_first(struct call_route *ret, const struct function_book *b, struct bytes target,
                      struct buf *why)
{
    *ret = (struct call_route){.target = call_target_parse(b, target)};
    if (ret->target.range.len) {
        ret->scope = CALL_EXACT_VERSION;
        ret->function = find_highest(b, &ret->target, /* limit= */ NULL);
        if (!ret->function)
            explain_range(why, b, &ret->target);
        return ret->function != NULL;
    }
    ret->function = function_book_find(b, ret->target.name);
    if (!target.len || !memchr(target.data, '@', target.len) || subject_is_valid(target))
        return true;
    buf_str(why, "no service declares it: `kith bus functions` lists the available functions");
    return false;
}

/* Whether all versions that are declared for the route's subject meet its range. */
static bool stays_in_range(const struct call_route *r, const struct function_book *b)
{
    for (size_t i = 0; i < b->count; i++) {
        const struct known_function *f = b->all[i];

        if (bytes_equal(f->spec.name, r->target.name) && !is_in_range(&r->target, f) &&
            (r->scope == CALL_ANY_VERSION || f->version.parts[0] == r->function->version.parts[0]))
            return false;
    }
    return true;
}

bool call_route_next(struct call_route *r, const struct function_book *b)
{
    if (!r->target.range.len)
        return false;
    if (r->scope == CALL_EXACT_VERSION && (r->function = find_highest(b, &r->target, r->function)))
        return true;
    struct known_function *highest = find_highest(b, &r->target, /* limit= */ NULL);

    if (r->scope != CALL_ANY_VERSION) {
        r->scope = r->scope == CALL_EXACT_VERSION ? CALL_MAJOR_VERSION : CALL_ANY_VERSION;
        r->function =
            r->scope == CALL_MAJOR_VERSION ? highest : function_book_find(b, r->target.name);
        if (stays_in_range(r, b))
            return true;
    }
    r->function = highest;
    r->scope = CALL_EXACT_VERSION;
    return false;
}

void call_route_print_prefix(struct buf *out, const struct known_function *f, enum call_scope scope)
{
    if (scope == CALL_ANY_VERSION)
        return;
    buf_printf(out, SUBJECT_VERSIONED "%" PRIu64, f->version.parts[0]);
    if (scope == CALL_EXACT_VERSION)
        buf_printf(out, "_%" PRIu64 "_%" PRIu64, f->version.parts[1], f->version.parts[2]);
    buf_byte(out, '.');
}

const char *call_route_format_subject(struct buf *out, const struct known_function *f,
                                      enum call_scope scope)
{
    buf_reset(out);
    call_route_print_prefix(out, f, scope);
    buf_append(out, f->spec.name.data, f->spec.name.len);
    return buf_cstr(out);
}

bool call_route_serves(const struct known_function *f, struct bytes subject)
{
    if (!bytes_starts(subject, bytes_str(SUBJECT_VERSIONED)))
        return !f->needs_range && bytes_equal(subject, f->spec.name);
    struct buf text = {0};
    bool serves =
        bytes_equal_str(subject, call_route_format_subject(&text, f, CALL_EXACT_VERSION)) ||
        bytes_equal_str(subject, call_route_format_subject(&text, f, CALL_MAJOR_VERSION));

    buf_deinit(&text);
    return serves;
}
