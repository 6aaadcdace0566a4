/*
 * From bindings to routes. Traefik picks the router with the highest priority, separately for HTTP and HTTPS. Kith has
 * one route for both, and picks the longest path. Bindings for which that makes a difference are refused.
 */
#include "formats/compose/traefik_internal.h"

#include "core/wire/ingress_names.h"
#include "core/wire/wire.h"

#include <string.h>

/* The binding that Traefik picks for these requests over HTTP, or NULL. A redirect wins a tie. */
static const struct traefik_binding *find_http_winner(const struct traefik *t,
                                                      const struct traefik_match *match)
{
    const struct traefik_binding *best = NULL;

    for (const struct traefik_binding *b = t->bindings; b < t->bindings + t->bindings_n; b++) {
        if (!b->https && traefik_match_covers(&b->match, match) &&
            (!best || b->priority > best->priority ||
             (b->priority == best->priority && b->https_status)))
            best = b;
    }
    return best;
}

static bool is_serving(const struct traefik *t, const struct traefik_binding *b)
{
    const struct traefik_binding *winner = b->https ? b : find_http_winner(t, &b->match);

    return b->service && winner && !winner->https_status;
}

static void check_pair(struct traefik *t, const struct traefik_binding *inner,
                       const struct traefik_binding *outer)
{
    if (inner->behaviour == outer->behaviour || !traefik_match_covers(&outer->match, &inner->match))
        return;
    if (traefik_match_covers(&inner->match, &outer->match)) {
        if (inner >= outer)
            traefik_refuse(
                t, inner->cause,
                "%s%s also matches %.200s, with another service or other middlewares, and Kith has one route for HTTP and HTTPS",
                inner->match.host, inner->match.path, outer->cause->key_literal);
    } else if (inner->https == outer->https && outer->priority >= inner->priority) {
        traefik_refuse(
            t, outer->cause,
            "Traefik may prefer it to %.200s for %s%s, but in Kith the longest path wins",
            inner->cause->key_literal, inner->match.host, inner->match.path);
    }
}

/* A binding that only redirects has no route of its own. Its requests must not end up at a route for HTTP. */
static void check_redirect(struct traefik *t, const struct traefik_binding *redirect,
                           const bool *serving)
{
    bool has_target = false, has_route = false, is_bypassed = false;

    for (uint32_t i = 0; i < t->bindings_n; i++) {
        const struct traefik_binding *b = &t->bindings[i];
        struct traefik_match match = redirect->match;

        if (!serving[i] || !traefik_host_covers(match.host, b->match.host))
            continue;
        match.host = b->match.host;
        bool is_outer = traefik_match_covers(&b->match, &match),
             is_inner = traefik_match_covers(&match, &b->match);

        has_target |= is_outer || is_inner;
        has_route |= is_outer && is_inner && *redirect->match.host;
        is_bypassed |= is_outer && !b->https && redirect->priority >= b->priority;
    }
    if (is_bypassed && !has_route)
        traefik_refuse(
            t, redirect->cause,
            "it redirects only a part of a route to HTTPS: add a router for HTTPS with the same rule");
    else if (!has_target && *redirect->match.host)
        traefik_note(
            t, redirect->match.host, redirect->match.path,
            "this gets no route, because it is redirected to HTTPS, where no router serves it");
}

static void expose_port(struct traefik *t, struct tree *service, const struct tree *port)
{
    const struct tree *item;

    if (!service || !tree_is_scalar(port))
        return;
    struct tree *exposed = tree_ensure(t->c, service, "expose", TREE_LIST);

    TREE_EACH (item, exposed) {
        if (strcmp(item->text, port->text) == 0)
            return;
    }
    tree_append(t->c, exposed, tree_scalar(t->c, TREE_TEXT, port->text, port->at));
}

static bool has_access_log(struct traefik *t)
{
    const struct tree *flag;

    TREE_EACH (flag, t->flags) {
        if (traefik_is_among(flag->key, "accesslog"))
            return traefik_read_bool(t, tree_get(t->flags, "accesslog"), true);
    }
    return false;
}

/* Returns the new route's list of hosts. `redirect` is empty for Kith's default. */
static struct tree *add_route(struct traefik *t, const struct traefik_binding *b,
                              const char *redirect)
{
    struct tree *route = tree_copy(t->c, b->keys),
                *extension = tree_ensure(t->c, b->service, "x-kith", TREE_MAP);

    if (b->match.exact || strcmp(b->match.path, "/") != 0) {
        tree_put(t->c, route, "path", TREE_TEXT, b->match.path);
        tree_put(t->c, route, "match", TREE_TEXT, b->match.exact ? "exact" : "prefix");
    }
    if (*redirect)
        tree_put(t->c, route, "redirect", strcmp(redirect, "false") == 0 ? TREE_BOOL : TREE_INT,
                 redirect);
    if (!tree_get(extension, "ingress") && has_access_log(t))
        tree_put(t->c, route, "access_log", TREE_BOOL, "true");
    expose_port(t, b->service, tree_get(route, "port"));
    expose_port(t, tree_get(t->project->enabled, tree_text(route, "forward_auth.service")),
                tree_find(route, "forward_auth.port"));
    tree_append(t->c, tree_ensure(t->c, extension, "ingress", TREE_LIST), route);
    return tree_ensure(t->c, route, "host", TREE_LIST);
}

/* An entry point that Kith cannot see often redirects everything. A router for HTTPS is the sign of that. */
static bool is_possibly_redirected(struct traefik *t, const struct traefik_binding *http)
{
    for (const struct traefik_binding *b = t->bindings;
         http->may_be_redirected && b < t->bindings + t->bindings_n; b++) {
        if (b->https && traefik_match_covers(&b->match, &http->match)) {
            traefik_note(
                t, "", "",
                "HTTP is redirected to HTTPS, because Traefik's entry point may do that: to serve it, name Traefik's directory in x-kith.traefik.project");
            return true;
        }
    }
    return false;
}

/* Hosts that are treated alike share a route. `written` has the matches so far, and each route's hosts. */
static void write_binding(struct traefik *t, const struct traefik_binding *b, struct tree *written)
{
    const struct traefik_binding *http = find_http_winner(t, &b->match);
    const char *redirect = !http                ? ""
                           : http->https_status ? http->https_status
                           : http->behaviour == b->behaviour && !is_possibly_redirected(t, http)
                               ? "false"
                               : "";
    const char *match_key =
        arena_printf(t->c->mem, "match %d %s %s", b->match.exact, b->match.host, b->match.path);
    struct tree *shared = tree_ensure(t->c, written,
                                      arena_printf(t->c->mem, "route %u %s %d %s", b->behaviour,
                                                   redirect, b->match.exact, b->match.path),
                                      TREE_LIST);

    if (b->https)
        traefik_note(
            t, "", "",
            "routes are served over plain HTTP until their names have certificates: see `kith certs`");
    if (*b->match.host == '*')
        traefik_note(
            t, b->match.host, "",
            "a wildcard matches exactly one label, of any characters, and its certificate needs the DNS challenge");
    if (tree_get(written, match_key))
        return;
    tree_put(t->c, written, match_key, TREE_NULL, "");
    if (!shared->count || shared->items[shared->count - 1]->count == ROUTE_SPEC_NAMES_MAX_ITEMS)
        tree_append(t->c, shared, add_route(t, b, redirect));
    tree_append(t->c, shared->items[shared->count - 1],
                tree_scalar(t->c, TREE_TEXT, *b->match.host ? b->match.host : INGRESS_ANY_NAME,
                            b->keys->at));
}

/* ---- routers for several names ---- */

static bool is_outranked(const struct traefik *t, const struct traefik_binding *b)
{
    for (const struct traefik_binding *other = t->bindings; other < t->bindings + t->bindings_n;
         other++) {
        if (other->https == b->https && other->priority > b->priority &&
            traefik_match_covers(&other->match, &b->match))
            return true;
    }
    return false;
}

/* In Kith, a name with routes of its own gets none of a wildcard or of all names. So it gets copies of those. */
static void copy_general_bindings(struct traefik *t)
{
    struct tree *hosts = tree_new(t->c, TREE_MAP, t->setting->at), *host;
    uint32_t count = t->bindings_n, tries = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (t->bindings[i].service && *t->bindings[i].match.host)
            tree_put(t->c, hosts, t->bindings[i].match.host, TREE_NULL, "");
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct traefik_binding *general = &t->bindings[i];
        bool is_general =
            general->service && (!*general->match.host || *general->match.host == '*');

        TREE_EACH (host, is_general ? hosts : NULL) {
            struct traefik_binding copy = *general;

            copy.match.host = host->key;
            if (strcmp(host->key, general->match.host) == 0 ||
                !traefik_match_covers(&general->match, &copy.match))
                continue;
            if (++tries > TRAEFIK_BINDINGS_MAX) {
                traefik_refuse(t, general->cause, "the stack has too many routes");
                return;
            }
            if (!is_outranked(t, &copy))
                traefik_add_binding(t, &copy);
        }
    }
}

void traefik_write_routes(struct traefik *t)
{
    copy_general_bindings(t);
    bool *serving = arena_array(t->c->mem, t->bindings_n, sizeof(*serving));
    struct tree *written = tree_new(t->c, TREE_MAP, t->setting->at);

    for (uint32_t i = 0; i < t->bindings_n; i++)
        serving[i] = is_serving(t, &t->bindings[i]);
    for (uint32_t i = 0; i < t->bindings_n && !t->c->errors_n; i++) {
        const struct traefik_binding *b = &t->bindings[i];
        const struct tree *extension = tree_get(b->service, "x-kith");

        if (!serving[i])
            check_redirect(t, b, serving);
        else if (extension && (extension->kind != TREE_MAP || tree_get(extension, "ingress")))
            traefik_refuse(t, b->cause,
                           "%s has routes under x-kith too: keep either those or the routers",
                           b->service->key);
        for (uint32_t k = 0; serving[i] && k < t->bindings_n; k++) {
            if (serving[k])
                check_pair(t, b, &t->bindings[k]);
        }
    }
    for (uint32_t i = 0; i < t->bindings_n && !t->c->errors_n; i++) {
        if (serving[i])
            write_binding(t, &t->bindings[i], written);
    }
}
