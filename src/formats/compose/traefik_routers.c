/* From a router to its bindings: one for each alternative of its rule, at each of its public entry points. */
#include "formats/compose/traefik_internal.h"

#include <string.h>

struct router {
    const struct tree *group, *rule_option;
    struct traefik_rule rule;
    bool tls;
};

static void check_tls_options(struct traefik *t, const struct tree *option)
{
    if (strcmp(option->text, "default") != 0)
        traefik_refuse(
            t, option,
            "TLS options may require client certificates, which Kith does not check: remove it if they do not");
}

static void check_router_options(struct traefik *t, struct router *r)
{
    const struct tree *option;

    TREE_EACH (option, r->group) {
        r->tls |= traefik_is_among(option->key, "tls");
        if (strcmp(option->key, "tls.options") == 0)
            check_tls_options(t, option);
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

static void read_backend_option(struct traefik *t, const struct tree *backend,
                                const struct tree *option, struct tree *service, struct tree *keys)
{
    bool is_scheme = strcmp(option->key, "loadbalancer.server.scheme") == 0;
    bool is_single = tree_int(service, "deploy.replicas", tree_int(service, "scale", 1)) <= 1 &&
                     !tree_is(service, "deploy.mode", "global") &&
                     !tree_find(service, "x-kith.scale");

    if (strcmp(option->key, "loadbalancer.server.port") == 0) {
        int64_t port = traefik_read_int(t, option, 1);

        if (port < 1 || port > UINT16_MAX)
            traefik_refuse(t, option, "a port is a number from 1 to 65535");
        tree_set(t->c, keys, "port",
                 tree_scalar(t->c, TREE_INT, arena_printf(t->c->mem, "%lld", (long long)port),
                             option->at));
    } else if (is_scheme && strcmp(option->text, "h2c") == 0 &&
               tree_count(tree_get(t->own_services, service->key)) == 1) {
        tree_put_default(t->c, tree_ensure(t->c, service, "x-kith", TREE_MAP), "mesh", TREE_TEXT,
                         "grpc");
    } else if (is_scheme) {
        if (strcmp(option->text, "http") != 0)
            traefik_refuse(t, option,
                           "the ingress uses either http or h2c for all ports of a service");
    } else if (strcmp(option->key, "loadbalancer.passhostheader") == 0) {
        if (!traefik_read_bool(t, option, true))
            traefik_refuse(t, option, "the ingress always passes the Host header");
    } else if (
        traefik_is_among(
            option->key,
            "loadbalancer.healthcheck loadbalancer.responseforwarding loadbalancer.strategy") ||
        (is_single && traefik_is_among(option->key, "loadbalancer.sticky"))) {
        traefik_note_no_effect(t, backend, option);
    } else {
        traefik_refuse(t, option, "Kith's load balancer has no such option");
    }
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
        traefik_refuse(t, named ? named : r->rule_option,
                       "the router leads to no service of this stack: put its labels on one");
        return NULL;
    }
    if (!named && tree_count(own) > 1)
        traefik_refuse(t, r->rule_option,
                       "%s defines several services: name one in the router's label `service`",
                       service->key);
    if (is_noop) /* a request that is not redirected must not reach the service */
        tree_put(t->c, keys, "maintenance", TREE_BOOL, "true");
    tree_put(t->c, keys, "port", TREE_NULL, "");
    TREE_EACH (option, backend)
        read_backend_option(t, backend, option, service, keys);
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

static void add_binding(struct traefik *t, const struct traefik_binding *b)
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
        if (*b.match.host || b.https_status) {
            add_binding(t, &b);
            continue;
        }
        if (!tree_count(hosts))
            traefik_refuse(
                t, r->rule_option,
                "a route needs a host name: add Host(), or list the names in x-kith.traefik.hosts");
        TREE_EACH (host, hosts) {
            b.match.host = traefik_to_lower(t, host->text);
            add_binding(t, &b);
        }
    }
}

static void check_entry_point(struct traefik *t, const struct tree *entry_point)
{
    const struct tree *option;

    TREE_EACH (option, entry_point) {
        if (strcmp(option->key, "http.tls.options") == 0)
            check_tls_options(t, option);
        else if (traefik_is_among(option->key, "forwardedheaders"))
            traefik_note(t, entry_point->text, option->key_literal,
                         "`kith ingress set --trusted-proxies` replaces this setting");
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
    add_binding(t, &b);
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
