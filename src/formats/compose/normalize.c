#include "formats/compose/normalize.h"

#include "formats/compose/dotenv.h"
#include "formats/compose/merging.h"
#include "formats/compose/scalars.h"
#include "formats/compose/traefik.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static const char *const resource_kinds[] = {"networks", "volumes", "secrets", "configs"};

/* ---- cleanup driven by the key table ---- */

/* Docker's model treats these values like an absent key. */
static bool is_empty(const struct compose_key *key, const struct tree *value)
{
    if (value->kind == TREE_NULL)
        return true;
    if (value->kind == TREE_TEXT)
        return !*value->text;
    if (value->kind >= TREE_LIST)
        return !value->count && key->type != COMPOSE_COMMAND && key->type != COMPOSE_OBJECT;
    return !key->keep_zero && (strcmp(value->text, "0") == 0 || strcmp(value->text, "false") == 0);
}

static void prune_object(struct compose_context *c, const struct compose_key *parent,
                         struct tree *map)
{
    for (const struct compose_key *key = parent->keys; key->name; key++) {
        struct tree *value = tree_get(map, key->name), *item;

        if (key->required && (!value || (key->type == COMPOSE_TEXT && !*value->text)))
            compose_error(c, map->at, "%s: %s is missing", parent->name, key->name);
        if (!value || is_empty(key, value)) {
            tree_remove(map, key->name);
            continue;
        }
        if (key->type == COMPOSE_TEXTS || key->type == COMPOSE_OBJECTS)
            merging_make_unique(c, key, value);
        if (key->type == COMPOSE_OBJECT)
            prune_object(c, key, value);
        if (key->type != COMPOSE_OBJECTS && key->type != COMPOSE_NAMED)
            continue;
        TREE_EACH (item, value) {
            if (item->kind == TREE_MAP)
                prune_object(c, key, item);
        }
    }
}

/* ---- profiles ---- */

static bool is_active(const struct tree *service, const struct tree *active)
{
    const struct tree *profiles = tree_get(service, "profiles"), *profile;

    TREE_EACH (profile, profiles) {
        if (tree_get(active, profile->text))
            return true;
    }
    return !profiles || tree_get(active, "*");
}

static void select_services(struct compose_context *c, struct compose_project *p,
                            const struct tree *profiles, struct compose_list named)
{
    struct tree *all = tree_get(p->model, "services"), *item;
    struct tree *active = tree_new(c, TREE_MAP, all->at);
    struct tree *services = tree_set(c, p->model, "services", tree_new(c, TREE_MAP, all->at));

    TREE_EACH (item, profiles) {
        const char *name = item->text + strspn(item->text, " ");

        tree_put(c, active, arena_str(c->mem, bytes_of(name, strcspn(name, " "))), TREE_NULL, "");
    }
    if (!tree_count(profiles)) /* Compose then activates the profile with the empty name */
        tree_put(c, active, "", TREE_NULL, "");
    for (uint32_t i = 0; i < named.count; i++) { /* naming a service activates its profiles */
        if (!tree_get(all, named.items[i]))
            compose_error(c, all->at, "there is no service %s", named.items[i]);
        TREE_EACH (item, tree_get(tree_get(all, named.items[i]), "profiles"))
            tree_put(c, active, item->text, TREE_NULL, "");
    }
    p->enabled = services;
    p->inactive = tree_new(c, TREE_MAP, all->at);
    TREE_EACH (item, all)
        tree_set(c, is_active(item, active) ? services : p->inactive, item->key, item);
}

/* ---- one service ---- */

static void overlay_stored(struct compose_context *c, const struct tree *stored,
                           struct tree *values)
{
    const struct tree *item;

    TREE_EACH (item, stored) {
        if (!tree_is_scalar(item))
            tree_remove(values, item->key);
        else if (compose_charge_text(c, values->at, strlen(item->text)))
            tree_put(c, values, item->key, TREE_TEXT, item->text);
    }
}

/* Merges the variables of `files` into the service's map `key`. Values that are already in that map win. */
static void read_variable_files(struct compose_context *c, const struct compose_project *p,
                                struct tree *service, const struct tree *files, const char *key)
{
    struct compose_scope own = {.values = tree_get(service, key)};
    struct compose_scope scope = {p->scope.values, &own, p->scope.unset,
                                  .overrides = p->scope.overrides};
    struct tree *values = tree_new(c, TREE_MAP, service->at), *item;
    struct bytes text;

    TREE_EACH (item, files) {
        const char *path = item->kind == TREE_MAP ? tree_text(item, "path") : item->text;
        bool is_overlaid = p->stored && strcmp(key, "environment") == 0 &&
                           strcmp(path, scalars_join_path(c->mem, p->directory, ".env")) == 0;
        bool is_omitted = (is_overlaid && p->files.standalone) ||
                          ((is_overlaid || tree_is(item, "required", "false")) &&
                           p->files.type(p->files.arg, path) == COMPOSE_ABSENT);

        if (!is_omitted && compose_read(c, &p->files, path, /* as_text= */ true, item->at, &text))
            dotenv_read(c, path, text, tree_is(item, "format", "raw"), &scope, values);
        if (is_overlaid)
            overlay_stored(c, p->stored, values);
    }
    TREE_EACH (item, own.values)
        tree_set(c, values, item->key, item);
    if (values->count)
        tree_set(c, service, key, values);
}

static void imply_dependency(struct compose_context *c, struct tree *service, const char *reference,
                             bool restart, struct compose_at at)
{
    const char *name = arena_str(c->mem, bytes_of(reference, strcspn(reference, ":")));
    struct tree *all = tree_ensure(c, service, "depends_on", TREE_MAP);

    if (tree_get(all, name))
        return;
    struct tree *entry = tree_set(c, all, name, tree_new(c, TREE_MAP, at));

    tree_put(c, entry, "condition", TREE_TEXT, "service_started");
    if (restart)
        tree_put(c, entry, "restart", TREE_BOOL, "true");
}

static void complete_dependencies(struct compose_context *c, struct tree *service)
{
    static const char *const namespaces[] = {"network_mode", "ipc", "pid", "uts"};
    struct tree *item;

    TREE_EACH (item, tree_get(service, "links"))
        imply_dependency(c, service, item->text, /* restart= */ true, item->at);
    for (size_t i = 0; i < sizeof(namespaces) / sizeof(*namespaces); i++) {
        item = tree_get(service, namespaces[i]);
        if (item && strncmp(item->text, "service:", 8) == 0)
            imply_dependency(c, service, item->text + 8, /* restart= */ true, item->at);
    }
    TREE_EACH (item, tree_get(service, "volumes_from")) {
        if (strncmp(item->text, "container:", 10) != 0)
            imply_dependency(c, service, item->text, /* restart= */ false, item->at);
    }
    TREE_EACH (item, tree_get(service, "depends_on")) {
        if (item->kind == TREE_MAP)
            tree_put_default(c, item, "required", TREE_BOOL, "true");
        else
            compose_error(c, item->key_at, "depends_on: condition is missing");
    }
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp((*(struct tree *const *)a)->text, (*(struct tree *const *)b)->text);
}

static void complete_build(struct compose_context *c, const struct compose_project *p,
                           struct tree *build)
{
    struct tree *item;

    tree_put_default(c, build, "context", TREE_TEXT, p->directory);
    if (!tree_get(build, "dockerfile_inline"))
        tree_put_default(c, build, "dockerfile", TREE_TEXT, "Dockerfile");
    TREE_EACH (item, tree_get(build, "args")) {
        if (item->kind == TREE_NULL)
            item->tag = TREE_RESET;
    }
    tree_remove_resets(build);
}

static void complete_lists(struct compose_context *c, struct tree *service)
{
    struct tree *hosts = tree_get(service, "extra_hosts"), *item;

    TREE_EACH (item, tree_get(service, "ports")) {
        tree_put_default(c, item, "mode", TREE_TEXT, "ingress");
        tree_put_default(c, item, "protocol", TREE_TEXT, "tcp");
    }
    TREE_EACH (item, tree_get(service, "secrets"))
        tree_put_default(c, item, "target", TREE_TEXT,
                         arena_printf(c->mem, "/run/secrets/%s", tree_text(item, "source")));
    TREE_EACH (item, tree_get(service, "volumes")) {
        struct tree *target = tree_get(item, "target");

        if (*target->text == '/')
            target->text = scalars_join_path(c->mem, target->text, ".");
        if (tree_is_true(item, "bind.create_host_path"))
            tree_remove(tree_get(item, "bind"), "create_host_path");
        if (tree_is(item, "type", "bind") && !tree_get(item, "source"))
            compose_error(c, item->at, "volumes: a bind mount needs a source");
    }
    TREE_EACH (item, tree_find(service, "deploy.resources.reservations.devices")) {
        if (!tree_get(item, "device_ids"))
            tree_put_default(c, item, "count", TREE_INT, "-1");
    }
    if (hosts)
        qsort(hosts->items, hosts->count, sizeof(struct tree *), compare_texts);
}

static void check_aliases(struct compose_context *c, const struct tree *service)
{
    static const char *const same[][2] = {
        {"scale", "deploy.replicas"},
        {"cpus", "deploy.resources.limits.cpus"},
        {"mem_limit", "deploy.resources.limits.memory"},
        {"mem_reservation", "deploy.resources.reservations.memory"},
        {"pids_limit", "deploy.resources.limits.pids"},
    };

    for (size_t i = 0; i < sizeof(same) / sizeof(*same); i++) {
        const struct tree *a = tree_get(service, same[i][0]), *b = tree_find(service, same[i][1]);

        if (a && b && strcmp(a->text, b->text) != 0)
            compose_error(c, a->key_at, "%s and %s differ: set only one", same[i][0], same[i][1]);
    }
}

static void check_service(struct compose_context *c, const struct tree *service)
{
    const struct tree *test = tree_item(tree_find(service, "healthcheck.test"), 0);
    const struct tree *mode = tree_get(service, "network_mode");

    if (!tree_get(service, "image") && !tree_get(service, "build") &&
        !tree_get(service, "provider"))
        compose_error(c, service->key_at, "services.%s: it has no image: add `image: NAME`",
                      service->key);
    if (mode && tree_get(service, "networks"))
        compose_error(c, mode->key_at, "network_mode and networks exclude each other");
    if (test && strcmp(test->text, "CMD") != 0 && strcmp(test->text, "CMD-SHELL") != 0 &&
        strcmp(test->text, "NONE") != 0)
        compose_error(c, test->at, "healthcheck.test must start with CMD, CMD-SHELL or NONE");
    check_aliases(c, service);
}

static void complete_service(struct compose_context *c, const struct compose_project *p,
                             struct tree *service)
{
    struct tree *deploy = tree_get(service, "deploy");

    check_service(c, service);
    if (service->kind != TREE_MAP)
        return;
    read_variable_files(c, p, service, tree_remove(service, "env_file"), "environment");
    read_variable_files(c, p, service, tree_get(service, "label_file"), "labels");
    complete_dependencies(c, service);
    complete_lists(c, service);
    if (tree_get(service, "build"))
        complete_build(c, p, tree_get(service, "build"));
    if (!tree_get(service, "network_mode") && !tree_get(service, "networks") &&
        !tree_get(service, "provider"))
        tree_put(c, tree_ensure(c, service, "networks", TREE_MAP), "default", TREE_NULL, "");
    if (tree_is(service, "pull_policy", "if_not_present"))
        tree_put(c, service, "pull_policy", TREE_TEXT, "missing");
    if (deploy) {
        tree_ensure(c, deploy, "resources", TREE_MAP);
        tree_ensure(c, deploy, "placement", TREE_MAP);
    }
    if (deploy && tree_get(service, "scale"))
        tree_put(c, deploy, "replicas", TREE_INT, tree_text(service, "scale"));
}

/* ---- references ---- */

static void check_names(struct compose_context *c, const struct tree *map)
{
    const struct tree *item;

    TREE_EACH (item, map) {
        const char *p = item->key;

        while (isalnum((unsigned char)*p) || (*p && strchr("._-", *p)))
            p++;
        if (*p || p == item->key)
            compose_error(c, item->key_at,
                          "%s: invalid name \"%s\": use letters, digits, `.`, `_` and `-`",
                          map->key, item->key);
    }
}

/* Copies the declaration of a resource that a service uses into `used`. */
static void use_resource(struct compose_context *c, const struct compose_project *p,
                         struct tree *used, const char *kind, const char *name,
                         struct compose_at at)
{
    struct tree *declared = tree_get(tree_get(p->model, kind), name);
    bool network = strcmp(kind, "networks") == 0;

    if (!declared && !(network && strcmp(name, "default") == 0)) {
        compose_error(c, at, "\"%s\" is not declared under the top-level key %s", name, kind);
        return;
    }
    if (tree_get(tree_get(used, kind), name))
        return;
    if (!declared || declared->kind != TREE_MAP)
        declared = tree_new(c, TREE_MAP, declared ? declared->key_at : at);
    tree_put_default(
        c, declared, "name", TREE_TEXT,
        tree_is_true(declared, "external") ? name : arena_printf(c->mem, "%s_%s", p->name, name));
    if (network)
        tree_ensure(c, declared, "ipam", TREE_MAP);
    else if (strcmp(kind, "volumes") != 0 &&
             tree_is_true(declared, "external") + !!tree_get(declared, "file") +
                     !!tree_get(declared, "environment") + !!tree_get(declared, "content") !=
                 1)
        compose_error(c, declared->key_at, "%s.%s needs exactly one source, such as `file`", kind,
                      name);
    tree_set(c, tree_ensure(c, used, kind, TREE_MAP), name, declared);
}

/* The translation reports a secret that is not declared. */
static void use_route_secret(struct compose_context *c, const struct compose_project *p,
                             struct tree *used, const struct tree *route)
{
    const struct tree *auth = tree_get(route, "basic_auth");
    const struct tree *name = tree_get(auth, "secret") ? tree_get(auth, "secret") : auth;

    if (name && tree_is_scalar(name) && tree_get(tree_get(p->model, "secrets"), name->text))
        use_resource(c, p, used, "secrets", name->text, name->at);
}

static void keep_used_resources(struct compose_context *c, const struct compose_project *p)
{
    struct tree *used = tree_new(c, TREE_MAP, p->model->at), *service, *item;

    TREE_EACH (service, tree_get(p->model, "services")) {
        TREE_EACH (item, tree_get(service, "networks"))
            use_resource(c, p, used, "networks", item->key, item->key_at);
        TREE_EACH (item, tree_get(service, "volumes")) {
            if (tree_is(item, "type", "volume") && tree_get(item, "source"))
                use_resource(c, p, used, "volumes", tree_text(item, "source"), item->at);
        }
        TREE_EACH (item, tree_get(service, "secrets"))
            use_resource(c, p, used, "secrets", tree_text(item, "source"), item->at);
        use_route_secret(c, p, used, tree_find(service, "x-kith.ingress"));
        TREE_EACH (item, tree_find(service, "x-kith.ingress"))
            use_route_secret(c, p, used, item);
        TREE_EACH (item, tree_find(service, "build.secrets"))
            use_resource(c, p, used, "secrets", tree_text(item, "source"), item->at);
        TREE_EACH (item, tree_get(service, "configs"))
            use_resource(c, p, used, "configs", tree_text(item, "source"), item->at);
    }
    for (size_t i = 0; i < sizeof(resource_kinds) / sizeof(*resource_kinds); i++) {
        check_names(c, tree_remove(p->model, resource_kinds[i]));
        if (tree_get(used, resource_kinds[i]))
            tree_set(c, p->model, resource_kinds[i], tree_get(used, resource_kinds[i]));
    }
}

/* Depth-first search for missing dependencies and cycles. `state` maps each visited service to whether it is
 * finished. */
static void check_dependencies(struct compose_context *c, const struct compose_project *p,
                               const struct tree *service, struct tree *state)
{
    const struct tree *item;

    tree_put(c, state, service->key, TREE_BOOL, "false");
    TREE_EACH (item, tree_get(service, "depends_on")) {
        const struct tree *other = tree_get(tree_get(p->model, "services"), item->key);
        const struct tree *seen = tree_get(state, item->key);
        bool inactive = tree_get(p->inactive, item->key) != NULL;

        if (!other && (!inactive || tree_is_true(item, "required")))
            compose_error(c, item->key_at, "depends_on: there is no service %s%s", item->key,
                          inactive ? " in the active profiles: use --profile" : "");
        else if (seen && strcmp(seen->text, "false") == 0)
            compose_error(c, item->key_at, "depends_on: cycle: %s depends on %s, which needs it",
                          service->key, item->key);
        else if (other && !seen)
            check_dependencies(c, p, other, state);
    }
    tree_put(c, state, service->key, TREE_BOOL, "true");
}

/* The search for dependencies visits exactly the services that the named ones need. */
static void keep_named_services(struct compose_context *c, struct compose_project *p,
                                struct compose_list named, struct tree *visited)
{
    struct tree *all = tree_get(p->model, "services"), *item;

    for (uint32_t i = 0; i < named.count; i++) {
        if ((item = tree_get(all, named.items[i])) != NULL && !tree_get(visited, item->key))
            check_dependencies(c, p, item, visited);
    }
    struct tree *services = tree_set(c, p->model, "services", tree_new(c, TREE_MAP, all->at));

    TREE_EACH (item, all)
        tree_set(c, tree_get(visited, item->key) ? services : p->inactive, item->key, item);
}

void normalize_project(struct compose_context *c, struct compose_project *project,
                       const struct tree *profiles, struct compose_list named)
{
    struct tree *model = project->model, *state = tree_new(c, TREE_MAP, model->at), *service;

    tree_remove_resets(model);
    prune_object(c, &compose_file_key, model);
    tree_remove(model, "version");
    tree_put(c, model, "name", TREE_TEXT, project->name);
    uint32_t count = tree_count(tree_get(model, "services"));

    if (!count)
        compose_error(c, model->at, "this is not a Compose file: it has no services");
    else if (count > COMPOSE_MAX_SERVICES)
        compose_error(c, model->at, "a project has at most %u services", COMPOSE_MAX_SERVICES);
    check_names(c, tree_get(model, "services"));
    if (c->errors_n)
        return;
    select_services(c, project, profiles, named);
    TREE_EACH (service, tree_get(model, "services"))
        complete_service(c, project, service);
    project->notes = tree_new(c, TREE_MAP, model->at);
    if (tree_find(model, "x-kith.traefik"))
        project->labelled = tree_copy(c, model);
    if (!c->errors_n)
        traefik_rewrite_project(c, project);
    if (named.count && !c->errors_n)
        keep_named_services(c, project, named, state);
    keep_used_resources(c, project);
    TREE_EACH (service, tree_get(model, "services")) {
        if (!tree_get(state, service->key))
            check_dependencies(c, project, service, state);
    }
}
