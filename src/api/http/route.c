#include "api/http/route.h"

#include <assert.h>
#include <string.h>

static const struct {
    unsigned method;
    const char *name;
} methods[] = {
    {METHOD_GET, "GET"},   {METHOD_GET, "HEAD"},      {METHOD_PUT, "PUT"},
    {METHOD_POST, "POST"}, {METHOD_DELETE, "DELETE"},
};

#define METHODS_COUNT (sizeof(methods) / sizeof(methods[0]))

unsigned route_parse_method(const char *name)
{
    for (size_t i = 0; i < METHODS_COUNT; i++) {
        if (strcmp(methods[i].name, name) == 0)
            return methods[i].method;
    }
    return 0;
}

void route_format_methods(struct buf *out, unsigned set)
{
    const char *separator = "";

    for (size_t i = 0; i < METHODS_COUNT; i++) {
        if (!(methods[i].method & set))
            continue;
        buf_printf(out, "%s%s", separator, methods[i].name);
        separator = ", ";
    }
}

/* Stores the segments that match ":" and "*" in ret->args. */
static bool match_pattern(const char *pattern, const struct target *t, struct route_match *ret)
{
    unsigned k = 0;

    ret->args_n = 0;
    if (strcmp(pattern, "/") == 0)
        return t->segments_n == 0;
    while (*pattern == '/') {
        size_t len = strcspn(++pattern, "/");
        struct bytes want = bytes_of(pattern, len);

        if (bytes_equal_str(want, "*")) {
            ret->args[ret->args_n++] = target_rest(t, k);
            return true;
        }
        if (k == t->segments_n)
            return false;
        struct bytes segment = t->segments[k++];

        if (bytes_equal_str(want, ":") && segment.len > 0) {
            assert(ret->args_n < ROUTE_ARGS_MAX);
            ret->args[ret->args_n++] = segment;
        } else if (!bytes_equal(want, segment)) {
            return false;
        }
        pattern += len;
    }
    return k == t->segments_n && !t->more_segments;
}

/* Returns true if a route matches both path and method. */
static bool find_in_table(struct route_match *ret, const struct route_table *table, unsigned method,
                          const struct target *t)
{
    for (size_t i = 0; i < table->n; i++) {
        const struct route *route = &table->routes[i];

        if (!match_pattern(route->path, t, ret))
            continue;
        ret->methods |= route->methods;
        if (!(route->methods & method))
            continue;
        ret->route = route;
        return true;
    }
    return false;
}

int route_find(struct route_match *ret, const struct route_table *const *tables, unsigned method,
               const struct target *t)
{
    *ret = (struct route_match){0};
    for (; *tables; tables++) {
        if (find_in_table(ret, *tables, method, t))
            return 0;
    }
    return ret->methods ? ROUTE_WRONG_METHOD : ROUTE_UNKNOWN;
}

bool route_get_permission(struct access_rule *ret, const struct route_match *match,
                          struct bytes host)
{
    const struct route_permission *p = &match->route->permission;

    if (p->scope == ROUTE_SCOPE_NAMED)
        *ret = (struct access_rule){p->right, authority_object(p->object, match->args[0])};
    else if (p->scope == ROUTE_SCOPE_HOST)
        *ret = (struct access_rule){p->right, authority_object(p->object, host)};
    else if (p->scope == ROUTE_SCOPE_ALL)
        *ret = (struct access_rule){p->right, authority_wildcard(p->object)};
    else
        *ret = (struct access_rule){ACCESS_PERMISSION_GRANT, authority_wildcard(OBJECT_KIND_ANY)};
    return p->scope != ROUTE_SCOPE_NONE;
}
