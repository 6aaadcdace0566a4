/* From a router to its bindings: one for each alternative of its rule, at each of its public entry points. */
#include "formats/compose/traefik_internal.h"

#include <string.h>

struct router {
    const struct tree *group, *rule_option;
    struct traefik_rule rule;
    bool tls;
};

/* `name` refers to a set of options. Of these, only client certificates protect a route. */
static void check_tls_options(struct traefik *t, const struct tree *cause, const char *name)
{
    bool is_default = strcmp(name, "default") == 0;
    const struct tree *group = traefik_find_group(
                          t, t->tls_options,
                          strchr(name, '@') ? name : arena_printf(t->c->mem, "%s@file", name)),
                      *option;

    if (!group && !is_default)
        traefik_refuse(
            t, cause,
            "TLS options may require client certificates, which Kith does not check: remove it if they do not");
    TREE_EACH (option, group) {
        if (traefik_is_among(option->key, "clientauth"))
            traefik_refuse(
                t, option,
                "Kith does not check client certificates: protect the route in another way, and remove this");
        else
            traefik_note_no_effect(t, group, option);
    }
}

static void check_router_options(struct traefik *t, struct router *r)
{
    const struct tree *option;

    TREE_EACH (option, r->group) {
        r->tls |= traefik_is_among(option->key, "tls");
        if (strcmp(option->key, "tls.options") == 0)
            check_tls_options(t, option, option->text);
        else if (traefik_is_among(option->key, "tls.domains observability"))
            traefik_note_no_effect(t, r->group, option);
        else if (strcmp(option->key, "tls.certresolver") != 0 &&
                 (strpbrk(option->key, ".[") ||
                  !traefik_is_among(
                      option->key, "rule rulesyntax entrypoints middlewares service priority tls")))
            traefik_refuse(t, option, "Kith knows no such option of a router");
    }
    if (*tree_text(r->group, "tls"))
        r->tls = traefik_read_bool(t, tree_get(r->group, "tls"), false);
}

/* ---- backends ---- */

static void read_sticky_option(struct traefik *t, const struct tree *backend,
                               const struct tree *option, struct tree *sticky)
{
    const char *name = traefik_skip_prefix(option->key, "loadbalancer.sticky.cookie.");
    int64_t seconds = name && strcmp(name, "maxage") == 0 ? traefik_read_int(t, option, 0) : 0;

    if (!name || (strcmp(name, "path") == 0 && strcmp(option->text, "/") == 0))
        return;
    if (strcmp(name, "name") == 0)
        tree_put(t->c, sticky, "cookie", TREE_TEXT, option->text);
    else if (strcmp(name, "secure") == 0)
        tree_put(t->c, sticky, "secure", TREE_BOOL,
                 traefik_read_bool(t, option, false) ? "true" : "false");
    else if (strcmp(name, "samesite") == 0)
        tree_put(t->c, sticky, "same_site", TREE_TEXT, traefik_to_lower(t, option->text));
    else if (seconds > 0)
        tree_put(t->c, sticky, "max_age", TREE_TEXT,
                 arena_printf(t->c->mem, "%llds", (long long)seconds));
    else if (strcmp(name, "httponly") != 0 || !traefik_read_bool(t, option, false))
        traefik_note_no_effect(t, backend, option);
}

static bool is_sticky(struct traefik *t, const struct tree *backend, const struct tree *service)
{
    const struct tree *own = tree_find(service, "x-kith.sticky");

    return (!own || own->kind == TREE_MAP) &&
           traefik_read_bool(t, tree_get(backend, "loadbalancer.sticky"), true) &&
           traefik_read_bool(t, tree_get(backend, "loadbalancer.sticky.cookie"), true);
}

static void read_backend_option(struct traefik *t, const struct tree *backend,
                                const struct tree *option, struct tree *service, struct tree *keys)
{
    if (strcmp(option->key, "loadbalancer.server.port") == 0) {
        int64_t port = traefik_read_int(t, option, 1);

        if (port < 1 || port > UINT16_MAX)
            traefik_refuse(t, option, "a port is a number from 1 to 65535");
        tree_set(t->c, keys, "port",
                 tree_scalar(t->c, TREE_INT, arena_printf(t->c->mem, "%lld", (long long)port),
                             option->at));
    } else if (strcmp(option->key, "loadbalancer.passhostheader") == 0) {
        if (!traefik_read_bool(t, option, true))
            traefik_refuse(t, option, "the ingress always passes the Host header");
    } else if (traefik_is_among(option->key, "loadbalancer.sticky") &&
               is_sticky(t, backend, service)) {
        read_sticky_option(
            t, backend, option,
            tree_ensure(t->c, tree_ensure(t->c, service, "x-kith", TREE_MAP), "sticky", TREE_MAP));
    } else if (
        traefik_is_among(
            option->key,
            "loadbalancer.healthcheck loadbalancer.responseforwarding loadbalancer.strategy loadbalancer.sticky loadbalancer.serverstransport")) {
        traefik_note_no_effect(t, backend, option);
    } else if (strcmp(option->key, "loadbalancer.server.scheme") != 0) {
        traefik_refuse(t, option, "Kith's load balancer has no such option");
    }
}

static bool has_h2c_port(const struct traefik *t, const struct tree *service)
{
    const struct tree *backend;

    TREE_EACH (backend, t->services) {
        const struct tree *scheme = tree_get(backend, "loadbalancer.server.scheme");

        if (scheme && strcmp(scheme->text, "h2c") == 0 && strcmp(backend->text, service->key) == 0)
            return true;
    }
    return false;
}

/* `cause` stands for the router. */
static void read_scheme(struct traefik *t, const struct tree *backend, const struct tree *cause,
                        struct tree *service, struct tree *keys)
{
    const struct tree *option = tree_get(backend, "loadbalancer.server.scheme"),
                      *earlier = tree_get(t->schemes, service->key);
    const char *scheme = option ? option->text : "http";

    if (!traefik_is_among(scheme, "http https h2c") ||
        (earlier && (strcmp(earlier->text, "https") == 0) != (strcmp(scheme, "https") == 0)))
        traefik_refuse(t, option ? option : cause,
                       "the ingress uses http and h2c, or else https for all ports of a service");
    if (strcmp(scheme, "http") == 0 && has_h2c_port(t, service))
        tree_put(t->c, keys, "protocol", TREE_TEXT, "http");
    tree_put(t->c, t->schemes, service->key, TREE_TEXT, scheme);
    if (strcmp(scheme, "http") != 0)
        tree_put_default(t->c, tree_ensure(t->c, service, "x-kith", TREE_MAP), "mesh", TREE_TEXT,
                         strcmp(scheme, "h2c") == 0 ? "grpc" : "https");
    if (strcmp(scheme, "https") == 0)
        traefik_note(t, service->key, "", "the ingress does not verify its certificate");
}

/* Returns the Compose service that gets the requests, and adds its port to `keys`. NULL after an error. */
static struct tree *find_backend(struct traefik *t, const struct router *r, struct tree *keys)
{
    const struct tree *named = tree_get(r->group, "service"),
                      *own = tree_get(t->own_services, r->group->text), *option;
    bool is_noop = tree_is(r->group, "service", "noop@internal");
    const struct tree *backend =
        named && !is_noop ? traefik_find_group(t, t->services, named->text) : tree_item(own, 0);
    struct tree *service = tree_get(t->project->enabled, backend ? backend->text : r->group->text);

    if (!service || service == t->proxy || (named && !is_noop && !backend)) {
        traefik_refuse(
            t, named ? named : r->rule_option,
            "the router leads to no service of this stack: put its labels on one, or give its only server the URL http://SERVICE:PORT");
        return NULL;
    }
    if (bytes_starts(bytes_str(tree_text(service, "network_mode")), bytes_str("service:")))
        traefik_refuse(t, r->rule_option,
                       "%s has no ports of its own: put the labels on %s, whose network it uses",
                       service->key, tree_text(service, "network_mode") + strlen("service:"));
    if (!named && tree_count(own) > 1)
        traefik_refuse(t, r->rule_option,
                       "%s defines several services: name one in the router's label `service`",
                       service->key);
    if (is_noop) /* a request that is not redirected must not reach the service */
        tree_put(t->c, keys, "maintenance", TREE_BOOL, "true");
    tree_put(t->c, keys, "port", TREE_NULL, "");
    TREE_EACH (option, backend)
        read_backend_option(t, backend, option, service, keys);
    if (!is_noop)
        read_scheme(t, backend, r->rule_option, service, keys);
    return service;
}

/* ---- bindings ---- */

static void print_node(struct buf *out, const struct tree *node)
{
    const struct tree *item;

    buf_printf(out, "%zu:%s%u(", strlen(node->text), node->text, node->count);
    TREE_EACH (item, node) {
        if (node->kind == TREE_MAP)
            buf_printf(out, "%zu:%s", strlen(item->key), item->key);
        print_node(out, item);
    }
}

static uint32_t number_behaviour(struct traefik *t, const struct traefik_binding *b)
{
    struct buf text = {0};

    if (b->service) {
        buf_printf(&text, "%s ", b->service->key);
        print_node(&text, b->keys);
    }
    uint32_t number = tree_position(t->behaviours, buf_cstr(&text));

    if (number == t->behaviours->count)
        tree_put(t->c, t->behaviours, arena_str(t->c->mem, buf_bytes(&text)), TREE_NULL, "");
    buf_deinit(&text);
    return number;
}

void traefik_add_binding(struct traefik *t, const struct traefik_binding *b)
{
    if (t->bindings_n < TRAEFIK_BINDINGS_MAX)
        t->bindings[t->bindings_n++] = *b;
    else
        traefik_refuse(t, b->cause, "the stack has too many routes");
}

static void add_bindings(struct traefik *t, const struct router *r, struct traefik_binding b)
{
    const struct tree *hosts = tree_get(t->setting, "hosts"), *host;

    b.behaviour = number_behaviour(t, &b);
    for (uint32_t i = 0; i < r->rule.count && !t->c->errors_n; i++) {
        b.match = r->rule.matches[i];
        if (*b.match.host || b.https_status || !tree_count(hosts)) {
            traefik_add_binding(t, &b);
            continue;
        }
        TREE_EACH (host, hosts) {
            b.match.host = traefik_to_lower(t, host->text);
            traefik_add_binding(t, &b);
        }
    }
}

static void check_entry_point(struct traefik *t, const struct tree *entry_point)
{
    const struct tree *option;

    TREE_EACH (option, entry_point) {
        if (strcmp(option->key, "http.tls.options") == 0)
            check_tls_options(t, option, option->text);
        else if (traefik_is_among(option->key, "forwardedheaders"))
            traefik_note(t, entry_point->text, option->key_literal,
                         "`kith ingress set --trusted-proxies` replaces this setting");
        else if (traefik_is_among(option->key, "proxyprotocol"))
            traefik_note(t, entry_point->text, option->key_literal,
                         "`kith ingress set --proxy-protocol` replaces this setting");
        else if (traefik_is_among(option->key, "http.middlewares") &&
                 strcmp(option->key, "http.middlewares") != 0)
            traefik_refuse(t, option, "write the middlewares as one list, with commas");
        else if (!traefik_is_among(
                     option->key,
                     "x-kith address asdefault http.tls http.middlewares http.redirections"))
            traefik_note_no_effect(t, entry_point, option);
    }
}

/* Traefik implements an entry point's redirection as a router for all requests. */
void traefik_bind_redirection(struct traefik *t, const struct tree *entry_point)
{
    const struct tree *to = tree_get(entry_point, "http.redirections.entrypoint.to");

    if (!to || traefik_get_exposure(t, entry_point->key) == TRAEFIK_INTERNAL)
        return;
    struct traefik_binding b = {
        .match = {.host = "", .path = "/"},
        .cause = to,
        .priority = traefik_read_int(
            t, tree_get(entry_point, "http.redirections.entrypoint.priority"), INT64_MAX - 1),
        .https_status =
            traefik_read_bool(t, tree_get(entry_point, "http.redirections.entrypoint.permanent"),
                              true)
                ? "301"
                : "302"};

    if (traefik_get_exposure(t, entry_point->key) != TRAEFIK_HTTP ||
        (strcmp(to->text, ":443") != 0 &&
         traefik_get_exposure(t, traefik_to_lower(t, to->text)) != TRAEFIK_HTTPS))
        traefik_refuse(t, to, "Kith redirects only from HTTP to HTTPS");
    b.behaviour = number_behaviour(t, &b);
    traefik_add_binding(t, &b);
}

/* A router without `tls` gets HTTPS requests only if its entry point has that setting. An unknown entry point is
 * assumed to have it, unless the router exists only to redirect. */
static bool inherits_tls(const struct router *r, const struct tree *entry_point,
                         const struct traefik_chain *chain)
{
    const struct tree *option;

    TREE_EACH (option, entry_point) {
        if (traefik_is_among(option->key, "http.tls x-kith"))
            return strcmp(option->text, "false") != 0;
    }
    return !tree_get(entry_point, "address") &&
           (tree_get(r->group, "entrypoints") || !chain->https_status || chain->keys->count);
}

/* Returns false if the public cannot reach the router there. */
static bool bind_entry_point(struct traefik *t, const struct router *r, const char *name)
{
    const struct tree *entry_point = tree_get(t->entry_points, name),
                      *priority = tree_get(r->group, "priority");
    enum traefik_exposure exposure = traefik_get_exposure(t, name);
    struct traefik_chain chain = {.keys = tree_new(t->c, TREE_MAP, r->rule_option->at)};
    struct traefik_binding b = {.cause = priority ? priority : r->rule_option,
                                .priority = traefik_read_int(t, priority, 0),
                                .https = exposure == TRAEFIK_HTTPS,
                                .may_be_redirected = !tree_get(entry_point, "address"),
                                .keys = chain.keys};

    if (exposure == TRAEFIK_INTERNAL || (r->tls && !b.https) || t->c->exhausted)
        return false;
    if (!b.priority)
        b.priority = (int64_t)strlen(r->rule_option->text);
    check_entry_point(t, entry_point);
    traefik_apply_middlewares(t, &chain, tree_get(entry_point, "http.middlewares"));
    traefik_apply_middlewares(t, &chain, tree_get(r->group, "middlewares"));
    if (b.https && !r->tls && !inherits_tls(r, entry_point, &chain))
        return false;
    if (b.https && !tree_get(r->group, "tls.options") && !tree_get(entry_point, "http.tls.options"))
        check_tls_options(t, r->rule_option, "default");
    if (!b.https && chain.https_status)
        b.https_status = chain.https_status;
    else if ((b.service = find_backend(t, r, chain.keys)) == NULL)
        return true;
    add_bindings(t, r, b);
    return true;
}

static const struct tree *list_entry_points(struct traefik *t, const struct tree *option)
{
    struct tree *names = traefik_read_list(t, option), *item;
    bool has_defaults = false;

    if (names->count)
        return names;
    TREE_EACH (item, t->entry_points)
        has_defaults |= traefik_read_bool(t, tree_get(item, "asdefault"), false);
    TREE_EACH (item, t->entry_points) {
        if (!has_defaults || traefik_read_bool(t, tree_get(item, "asdefault"), false))
            tree_append(t->c, names, tree_scalar(t->c, TREE_TEXT, item->key, item->at));
    }
    return names;
}

void traefik_bind_router(struct traefik *t, const struct tree *router)
{
    struct router r = {.group = router, .rule_option = tree_get(router, "rule")};
    const struct tree *listed = tree_get(router, "entrypoints"),
                      *names = list_entry_points(t, listed), *name;
    bool is_public = false;

    if (strstr(tree_text(router, "service"), "@internal") &&
        !tree_is(router, "service", "noop@internal")) {
        traefik_note(t, router->text, router->key,
                     "this router leads to Traefik itself, and is left out");
        return;
    }
    const char *why = r.rule_option ? traefik_rule_parse(&r.rule, r.rule_option->text, t->c->mem)
                                    : "the router has no rule: add one with Host()";

    if (why) {
        traefik_refuse(t, r.rule_option ? r.rule_option : router->items[0], "%s", why);
        return;
    }
    check_router_options(t, &r);
    TREE_EACH (name, names) {
        if (bind_entry_point(t, &r, traefik_to_lower(t, name->text)))
            is_public = true;
        else if (listed)
            traefik_note(t, router->text, name->text,
                         "its router is not served at this entry point");
    }
    if (!is_public)
        traefik_refuse(
            t, listed ? listed : r.rule_option,
            "no entry point of the router is known to be public for %s: if one is, add `NAME: http` or `NAME: https` to x-kith.traefik.entrypoints",
            r.tls ? "TLS on port 443" : "HTTP on port 80, and the router has no `tls`");
}

static bool only_redirects_to_https(struct traefik *t, const struct tree *router)
{
    const struct tree *names = traefik_read_list(t, tree_get(router, "middlewares")), *name;

    TREE_EACH (name, names) {
        const struct tree *group = traefik_find_group(t, t->middlewares, name->text);

        if (!group || !traefik_is_among(group->items[0]->key, "redirectscheme"))
            return false;
    }
    return names->count > 0;
}

void traefik_bind_outside_router(struct traefik *t, const struct tree *router)
{
    const struct tree *backend = traefik_find_group(t, t->services, tree_text(router, "service")),
                      *name;
    struct router r = {.group = router, .rule_option = tree_get(router, "rule")};

    if (backend && tree_get(t->project->enabled, backend->text)) {
        traefik_bind_router(t, router);
        return;
    }
    if (!r.rule_option || tree_get(router, "tls") || !only_redirects_to_https(t, router) ||
        traefik_rule_parse(&r.rule, r.rule_option->text, t->c->mem))
        return;
    const struct tree *names = list_entry_points(t, tree_get(router, "entrypoints"));

    TREE_EACH (name, names) {
        if (traefik_get_exposure(t, traefik_to_lower(t, name->text)) == TRAEFIK_HTTP)
            (void)bind_entry_point(t, &r, traefik_to_lower(t, name->text));
    }
}
