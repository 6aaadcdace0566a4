#include "formats/compose/traefik.h"

#include "formats/compose/engine_socket.h"
#include "formats/compose/traefik_internal.h"

#include <stdio.h>
#include <string.h>

static const char *const label_paths[] = {"labels", "deploy.labels"};

/* ---- the setting ---- */

static bool has_only_scalars(const struct tree *node, enum tree_kind kind)
{
    const struct tree *item;

    TREE_EACH (item, node) {
        if (!tree_is_scalar(item))
            return false;
    }
    return node->kind == kind;
}

static bool is_valid_key(const struct tree *node)
{
    const struct tree *item;

    if (strcmp(node->key, "command") == 0 || strcmp(node->key, "hosts") == 0)
        return has_only_scalars(node, TREE_LIST);
    if (strcmp(node->key, "labels") == 0)
        return has_only_scalars(node, TREE_MAP);
    if (strcmp(node->key, "project") == 0)
        return node->kind == TREE_TEXT;
    if (strcmp(node->key, "ignore_files") == 0)
        return node->kind == TREE_BOOL;
    TREE_EACH (item, node) {
        if (strcmp(item->text, "http") != 0 && strcmp(item->text, "https") != 0)
            return false;
    }
    return strcmp(node->key, "entrypoints") == 0 && node->kind == TREE_MAP;
}

static void check_setting(struct traefik *t)
{
    const struct tree *wrong = strcmp(t->setting->text, "true") == 0 ? NULL : t->setting;

    if (t->setting->kind == TREE_MAP) {
        TREE_EACH (wrong, t->setting) {
            if (!is_valid_key(wrong))
                break;
        }
    }
    if (wrong)
        compose_error(
            t->c, wrong->key_at,
            "x-kith.traefik is true, false, or a mapping with `project: PATH`, `command: [FLAG]`, `labels: {NAME: VALUE}`, `entrypoints: {NAME: http or https}`, `hosts: [NAME]` and `ignore_files: true`");
}

/* ---- labels ---- */

/* Returns the service's labels for Traefik as a list of options, whose keys lack "traefik.". */
static struct tree *list_labels(struct traefik *t, const struct tree *service)
{
    struct tree *options = tree_new(t->c, TREE_LIST, service->at), *label;

    for (size_t i = 0; i < sizeof(label_paths) / sizeof(*label_paths); i++) {
        TREE_EACH (label, tree_find(service, label_paths[i])) {
            const char *rest =
                traefik_skip_prefix(label->key + strspn(label->key, " \"'"), "traefik.");

            if (!rest)
                continue;
            struct tree *option = traefik_new_option(t, label->key, label->text, label->key_at);

            option->key = traefik_to_lower(t, rest);
            tree_append(t->c, options, option);
        }
    }
    return options;
}

/* Labels become metadata that every reader of the cluster sees, and these may have hashes of passwords. */
static void remove_labels(struct tree *service)
{
    for (size_t i = 0; i < sizeof(label_paths) / sizeof(*label_paths); i++) {
        struct tree *labels = tree_find(service, label_paths[i]), *label;

        TREE_EACH (label, labels) {
            if (traefik_skip_prefix(label->key + strspn(label->key, " \"'"), "traefik."))
                label->tag = TREE_RESET;
        }
        if (labels)
            tree_remove_resets(labels);
    }
}

static bool meets_constraint(struct traefik *t, const struct tree *service)
{
    const struct tree *constraint = traefik_get_provider_flag(t, "constraints");
    char name[256], value[256];
    int end = 0;

    if (!constraint || !*constraint->text)
        return true;
    if (sscanf(constraint->text, " Label( `%255[^`]` , `%255[^`]` ) %n", name, value, &end) != 2 ||
        constraint->text[end]) {
        traefik_refuse(t, constraint, "Kith evaluates only one Label(`NAME`, `VALUE`)");
        return false;
    }
    for (size_t i = 0; i < sizeof(label_paths) / sizeof(*label_paths); i++) {
        const struct tree *label = tree_get(tree_find(service, label_paths[i]), name);

        if (label && strcmp(label->text, value) == 0)
            return true;
    }
    return false;
}

static bool is_enabled(struct traefik *t, const struct tree *service, const struct tree *labels)
{
    const struct tree *by_default = traefik_get_provider_flag(t, "exposedbydefault"), *label;
    bool is_explicit = false;

    TREE_EACH (label, labels) {
        if (strcmp(label->key, "enable") != 0)
            continue;
        if (!traefik_read_bool(t, label, false))
            return false;
        is_explicit = true;
    }
    if (!is_explicit && !by_default && !t->proxy) {
        if (labels->count)
            traefik_refuse(
                t, labels->items[0],
                "without the Traefik service it is unknown whether %s is exposed: add the label traefik.enable",
                service->key);
        return false;
    }
    return (is_explicit || traefik_read_bool(t, by_default, true)) && meets_constraint(t, service);
}

static bool have_same_options(const struct tree *a, const struct tree *b)
{
    const struct tree *option;

    TREE_EACH (option, a) {
        const struct tree *other = tree_get(b, option->key);

        if (!other || strcmp(other->text, option->text) != 0)
            return false;
    }
    return a->count == b->count;
}

/* Adds the groups below `prefix` to `all`, and returns them. */
static struct tree *collect_groups(struct traefik *t, struct tree *all, const char *prefix,
                                   const struct tree *labels, const char *owner)
{
    struct tree *own = tree_new(t->c, TREE_MAP, labels->at), *item;

    TREE_EACH (item, labels) {
        const char *path = traefik_skip_prefix(item->key, prefix);

        if (path)
            traefik_add_to_group(t, own, path,
                                 traefik_new_option(t, item->key_literal, item->text, item->at),
                                 owner);
    }
    TREE_EACH (item, own) {
        const struct tree *earlier = tree_get(all, item->key);

        if (!earlier)
            tree_set(t->c, all, item->key, item);
        else if (all != t->middlewares || !have_same_options(item, earlier))
            traefik_refuse(t, item->items[0], "%s defines the same name: rename one",
                           *earlier->text ? earlier->text : "x-kith");
    }
    return own;
}

/* The services may use the proxy's network among themselves, so it stays, as a network of the stack. */
static void make_network_private(struct traefik *t, const char *name)
{
    struct tree *network;

    TREE_EACH (network, tree_get(t->project->model, "networks")) {
        if (!tree_is_true(network, "external") ||
            (strcmp(network->key, name) != 0 && !tree_is(network, "name", name)))
            continue;
        tree_remove(network, "external");
        tree_remove(network, "name");
        traefik_note(
            t, network->key, "",
            "Traefik's external network is left out: it connects only this stack's services");
    }
}

static void check_label(struct traefik *t, const char *owner, const struct tree *label)
{
    if (traefik_is_among(label->key, "docker.network swarm.network"))
        make_network_private(t, label->text);
    else if (traefik_is_among(label->key, "tcp udp"))
        traefik_refuse(t, label, "routes are for HTTP: publish the port with `ports`");
    else if (traefik_is_among(label->key, "docker swarm") ||
             traefik_skip_prefix(label->key, "constraint"))
        traefik_note(t, owner, label->key_literal,
                     "this label only tells Traefik how to find the container");
    else if (traefik_is_among(label->key, "frontend backend port protocol") ||
             strstr(label->key, ".frontend."))
        traefik_refuse(t, label, "it is a label of Traefik 1: write it for Traefik 2 or 3");
    else
        traefik_refuse(t, label,
                       "it is no label of an HTTP router, service or middleware of Traefik 2 or 3");
}

/* Returns the number of routers. */
static uint32_t collect_labels(struct traefik *t, const char *owner, const struct tree *labels)
{
    const struct tree *label;

    TREE_EACH (label, labels) {
        if (strcmp(label->key, "enable") != 0 &&
            !traefik_skip_prefix(label->key, "http.routers.") &&
            !traefik_skip_prefix(label->key, "http.services.") &&
            !traefik_skip_prefix(label->key, "http.middlewares."))
            check_label(t, owner, label);
    }
    collect_groups(t, t->middlewares, "http.middlewares.", labels, owner);
    tree_set(t->c, t->own_services, owner,
             collect_groups(t, t->services, "http.services.", labels, owner));
    return collect_groups(t, t->routers, "http.routers.", labels, owner)->count;
}

static void collect_service(struct traefik *t, const struct tree *service)
{
    const struct tree *labels = list_labels(t, service);

    if (!is_enabled(t, service, labels)) {
        if (labels->count > 1 || (labels->count && strcmp(labels->items[0]->key, "enable") != 0))
            traefik_note(t, service->key, "",
                         "its labels have no effect, because Traefik would not expose it");
    } else if (!collect_labels(t, service->key, labels) && service != t->proxy) {
        traefik_note(t, service->key, "",
                     "it has no router, and Kith does not apply Traefik's default rule");
    }
}

/* Its services are not deployed, but define middlewares and redirects for all stacks. */
static void collect_outside_service(struct traefik *t, const struct tree *service)
{
    const struct tree *labels = list_labels(t, service);

    if (!is_enabled(t, service, labels))
        return;
    collect_groups(t, t->middlewares, "http.middlewares.", labels, "");
    collect_groups(t, t->outside_routers, "http.routers.", labels, "");
}

/* ---- the Traefik service ---- */

static void find_proxy(struct traefik *t, const struct tree *services)
{
    const struct tree *service;

    TREE_EACH (service, services) {
        if (!engine_socket_is_traefik(service))
            continue;
        if (t->proxy)
            compose_error(t->c, service->key_at,
                          "x-kith.traefik replaces one Traefik service, but %s is one too",
                          t->proxy->key);
        t->proxy = service;
    }
}

static void find_outside_proxy(struct traefik *t)
{
    const struct tree *setting = tree_get(t->setting, "project");

    if (t->proxy) {
        compose_error(t->c, setting->key_at,
                      "x-kith.traefik.project: this stack has a Traefik service of its own, %s",
                      t->proxy->key);
        return;
    }
    find_proxy(t, tree_get(t->project->proxy_model, "services"));
    t->is_proxy_outside = true;
    if (!t->proxy)
        compose_error(t->c, setting->at,
                      "x-kith.traefik.project: %s has no service with Traefik's image",
                      setting->text);
}

/* With several networks, it is unknown which of them only connects the proxy. */
static void release_outside_network(struct traefik *t)
{
    const struct tree *networks = tree_get(t->proxy, "networks");
    const struct tree *only = tree_count(networks) == 1 ? networks->items[0] : NULL;
    const struct tree *declared =
        tree_get(tree_get(t->project->proxy_model, "networks"), only ? only->key : "default");

    if (declared && tree_count(networks) <= 1)
        make_network_private(t, tree_get(declared, "name") ? tree_text(declared, "name")
                                                           : declared->key);
}

static void remove_proxy(struct traefik *t)
{
    const struct tree *external = NULL;
    const char *name = t->proxy->key;
    uint32_t external_n = 0;
    struct tree *item, *source;

    TREE_EACH (item, tree_get(t->proxy, "networks")) {
        if (tree_is_true(tree_get(tree_get(t->project->model, "networks"), item->key),
                         "external")) {
            external = item;
            external_n++;
        }
    }
    if (external_n == 1)
        make_network_private(t, external->key);
    tree_remove(tree_get(t->project->model, "services"), name);
    TREE_EACH (item, t->project->enabled) {
        bool is_attached =
            tree_is(item, "network_mode", arena_printf(t->c->mem, "service:%s", name));

        TREE_EACH (source, tree_get(item, "volumes_from"))
            is_attached |=
                bytes_equal_str(bytes_of(source->text, strcspn(source->text, ":")), name);
        if (is_attached)
            compose_error(
                t->c, item->key_at,
                "%s uses the network or the volumes of %s, which x-kith.traefik leaves out",
                item->key, name);
        tree_remove(tree_get(item, "depends_on"), name);
    }
    traefik_note(t, name, "", "it is left out, because Kith's ingress replaces it");
}

static void translate_project(struct traefik *t)
{
    const struct tree *network = traefik_get_provider_flag(t, "network");
    struct tree *item;

    collect_labels(t, "", list_labels(t, t->setting));
    traefik_read_file_provider(t);
    TREE_EACH (item, tree_get(t->project->proxy_model, "services"))
        collect_outside_service(t, item);
    if (t->proxy && !t->is_proxy_outside && !tree_get(t->project->enabled, t->proxy->key))
        collect_service(t, t->proxy);
    TREE_EACH (item, t->project->enabled) {
        collect_service(t, item);
        remove_labels(item);
    }
    TREE_EACH (item, t->entry_points)
        traefik_bind_redirection(t, item);
    TREE_EACH (item, t->routers)
        traefik_bind_router(t, item);
    TREE_EACH (item, t->outside_routers)
        traefik_bind_outside_router(t, item);
    traefik_write_routes(t);
    if (network)
        make_network_private(t, network->text);
    if (t->is_proxy_outside)
        release_outside_network(t);
    else if (t->proxy)
        remove_proxy(t);
}

void traefik_rewrite_project(struct compose_context *c, struct compose_project *project)
{
    struct traefik t = {
        .c = c, .project = project, .setting = tree_find(project->model, "x-kith.traefik")};
    struct tree **maps[] = {&t.flags,       &t.entry_points, &t.routers,    &t.services,
                            &t.middlewares, &t.own_services, &t.behaviours, &t.outside_routers,
                            &t.tls_options, &t.schemes};
    const struct tree *service;

    if (!t.setting) {
        TREE_EACH (service, project->enabled) {
            if (list_labels(&t, service)->count)
                traefik_note(
                    &t, service->key, "",
                    "Traefik's labels have no effect, including passwords and allowlists; `x-kith: {traefik: true}` at the top level turns them into routes");
        }
    }
    if (!t.setting || strcmp(t.setting->text, "false") == 0)
        return;
    for (size_t i = 0; i < sizeof(maps) / sizeof(*maps); i++)
        *maps[i] = tree_new(c, TREE_MAP, t.setting->at);
    t.bindings = arena_array(c->mem, TRAEFIK_BINDINGS_MAX, sizeof(*t.bindings));
    check_setting(&t);
    find_proxy(&t, project->enabled);
    if (!t.proxy) /* its entry points may protect routes, whatever the profile */
        find_proxy(&t, project->inactive);
    if (project->proxy_model)
        find_outside_proxy(&t);
    if (!c->errors_n)
        traefik_read_static(&t);
    if (!c->errors_n)
        translate_project(&t);
}
