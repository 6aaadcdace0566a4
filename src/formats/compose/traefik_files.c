/* Traefik's configuration files, in YAML or TOML: the static one, and those of the file provider. */
#include "formats/compose/traefik_internal.h"

#include "formats/compose/parse.h"
#include "formats/compose/scalars.h"
#include "formats/compose/toml.h"

#include <string.h>

#define DIRECTORY_DEPTH_MAX 8u
#define UNREAD_FILE                                                                                \
    "Kith cannot read this configuration, which may protect routes: mount it from the project, or copy what they need to `command` and `labels` of x-kith.traefik, and set `ignore_files: true` there"

const char *traefik_locate_file(struct traefik *t, const char *path)
{
    static const char *const kinds[][2] = {{"secrets", "/run/secrets"}, {"configs", "/"}};
    const struct tree *model = t->is_proxy_outside ? t->project->proxy_model : t->project->model,
                      *item, *best = NULL;

    path = scalars_join_path(t->c->mem, "/", path + strspn(path, "/"));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        TREE_EACH (item, tree_get(t->proxy, kinds[i][0])) {
            const char *target = tree_text(item, tree_get(item, "target") ? "target" : "source");

            if (strcmp(scalars_join_path(t->c->mem, kinds[i][1], target), path) == 0)
                return tree_text(tree_get(tree_get(model, kinds[i][0]), tree_text(item, "source")),
                                 "file");
        }
    }
    TREE_EACH (item, tree_get(t->proxy, "volumes")) {
        const char *target = tree_text(item, "target");
        size_t len = strlen(target);

        if (strncmp(path, target, len) == 0 && (!path[len] || path[len] == '/') &&
            len > strlen(tree_text(best, "target")))
            best = item;
    }
    const struct tree *source = tree_get(best, "source");

    if (!source || source->base == TREE_ABSOLUTE || t->project->files.standalone ||
        t->project->files.type(t->project->files.arg, source->text) == COMPOSE_ABSENT)
        return best ? "" : NULL;
    return arena_printf(t->c->mem, "%s%s", source->text, path + strlen(tree_text(best, "target")));
}

void traefik_refuse_unread(struct traefik *t, const char *name, struct compose_at at)
{
    if (!tree_is_true(t->setting, "ignore_files"))
        traefik_refuse(t, traefik_new_option(t, name, "", at), UNREAD_FILE);
}

/* ---- from a file to options ---- */

static bool has_extension(const char *path, const char *extension)
{
    const char *dot = strrchr(path, '.');

    return dot && strcmp(dot + 1, extension) == 0;
}

static bool is_configuration(const char *path)
{
    return has_extension(path, "toml") || has_extension(path, "yaml") || has_extension(path, "yml");
}

static enum compose_file_type get_type(struct traefik *t, const char *local)
{
    return t->project->files.type(t->project->files.arg, local);
}

/* The name in the container decides the format. Returns NULL if the file is empty, or after an error. */
static const struct tree *parse_file(struct traefik *t, const char *path, const char *local,
                                     bool may_be_template)
{
    struct compose_source *source = arena_alloc(t->c->mem, sizeof(*source));

    source->path = local;
    if (!compose_read(t->c, &t->project->files, local, /* as_text= */ true, t->proxy->key_at,
                      &source->text))
        return NULL;
    if (may_be_template && source->text.len &&
        memmem(source->text.data, source->text.len, "{{", 2)) {
        traefik_refuse_unread(t, arena_printf(t->c->mem, "the template %s", path),
                              t->proxy->key_at);
        return NULL;
    }
    return has_extension(path, "toml") ? toml_parse(t->c, source)
                                       : tree_item(compose_parse(t->c, source), 0);
}

/* Adds an option for each value below `node`, named like its flag or label. Its key lacks the first `skip` bytes. */
static void flatten_node(struct traefik *t, struct tree *options, const struct tree *node,
                         const char *name, size_t skip)
{
    const struct tree *item;
    struct buf value = {0};

    if (!compose_charge_text(t->c, node->at, strlen(name) * node->count))
        return;
    TREE_EACH (item, node) {
        if (node->kind == TREE_MAP)
            flatten_node(t, options, item,
                         arena_printf(t->c->mem, "%s%s%s", name, *name ? "." : "", item->key),
                         skip);
        else if (item->kind == TREE_MAP)
            flatten_node(t, options, item, arena_printf(t->c->mem, "%s[%u]", name, item_i), skip);
        else
            buf_printf(&value, "%s,", item->text);
    }
    const char *text = node->kind == TREE_LIST ? arena_str(t->c->mem, buf_bytes(&value))
                       : tree_is_scalar(node)  ? node->text
                                               : "true";

    if ((value.len || !node->count) && strlen(name) > skip)
        tree_set(t->c, options, traefik_to_lower(t, name + skip),
                 traefik_new_option(t, name, text, node->key_at));
    buf_deinit(&value);
}

bool traefik_read_config_file(struct traefik *t, const char *path)
{
    const char *local = traefik_locate_file(t, path);

    if (!local || (*local && get_type(t, local) == COMPOSE_ABSENT))
        return false;
    /* The setting was the only way to deploy with such a file, so it keeps its meaning. */
    if (!*local || (has_extension(path, "toml") && tree_is_true(t->setting, "ignore_files"))) {
        traefik_refuse_unread(t, path, t->proxy->key_at);
        return true;
    }
    const struct tree *document = parse_file(t, path, local, /* may_be_template= */ false);

    t->flags = tree_new(t->c, TREE_MAP, t->flags->at);
    if (document)
        flatten_node(t, t->flags, document, "", 0);
    return true;
}

/* ---- the file provider ---- */

/* A name without a provider refers to the provider that uses it. */
static void qualify_references(struct traefik *t, struct tree *option)
{
    const struct tree *names = traefik_read_list(t, option), *name;
    struct buf text = {0};

    TREE_EACH (name, names)
        buf_printf(&text, "%s%s%s", name_i ? "," : "", name->text,
                   strchr(name->text, '@') ? "" : "@file");
    if (option)
        option->text = arena_str(t->c->mem, buf_bytes(&text));
    buf_deinit(&text);
}

static void add_server_option(struct traefik *t, struct tree *group, const struct tree *url,
                              const char *key, const char *value)
{
    tree_set(t->c, group, key, traefik_new_option(t, url->key_literal, value, url->at));
}

/* Gives the group the options that labels would have, if its only server is a service of this stack. */
static void resolve_server(struct traefik *t, struct tree *group)
{
    const struct tree *url = tree_get(group, "loadbalancer.servers[0].url");
    const char *separator = url ? strstr(url->text, "://") : NULL;

    if (!separator || tree_get(group, "loadbalancer.servers[1].url"))
        return;
    const char *scheme = arena_str(t->c->mem, bytes_of(url->text, (size_t)(separator - url->text)));
    char *path = arena_str(t->c->mem, bytes_str(separator + strlen("://"))),
         *port = strsep(&path, "/");
    const struct tree *service = traefik_find_service(t, strsep(&port, ":"));

    if (!service || (path && *path))
        return;
    group->text = service->key;
    tree_remove(group, url->key);
    add_server_option(t, group, url, "loadbalancer.server.scheme", scheme);
    add_server_option(t, group, url, "loadbalancer.server.port",
                      port                           ? port
                      : strcmp(scheme, "https") == 0 ? "443"
                                                     : "80");
}

/* `section` has the groups of one kind, and `prefix` is its name. */
static void add_groups(struct traefik *t, struct tree *all, const struct tree *section,
                       const char *prefix)
{
    const struct tree *node;

    TREE_EACH (node, section->kind == TREE_MAP ? section : NULL) {
        const char *name = arena_printf(t->c->mem, "%s.%s", prefix, node->key),
                   *key = traefik_to_lower(t, arena_printf(t->c->mem, "%s@file", node->key));
        struct tree *group = tree_new(t->c, TREE_MAP, node->at);

        flatten_node(t, group, node, name, strlen(name) + 1);
        qualify_references(t, tree_get(group, "middlewares"));
        qualify_references(t, tree_get(group, "chain.middlewares"));
        qualify_references(t, tree_get(group, "service"));
        resolve_server(t, group);
        if (tree_get(all, key))
            traefik_refuse(t, traefik_new_option(t, name, "", node->key_at),
                           "another file defines the same name: rename one");
        else if (group->count)
            tree_set(t->c, all, key, group);
    }
}

static void read_section(struct traefik *t, const struct tree *section, const char *name)
{
    const char *key = traefik_to_lower(t, name);
    struct tree *groups = strcmp(key, "http.routers") == 0
                              ? t->is_proxy_outside ? t->outside_routers : t->routers
                          : strcmp(key, "http.services") == 0    ? t->services
                          : strcmp(key, "http.middlewares") == 0 ? t->middlewares
                          : strcmp(key, "tls.options") == 0      ? t->tls_options
                                                                 : NULL;

    if (groups)
        add_groups(t, groups, section, name);
    else if (traefik_is_among(key, "tls.certificates tls.stores"))
        traefik_note(t, t->proxy->key, name, "`kith certs import` takes these certificates over");
    else if (traefik_is_among(key, "tcp.routers udp.routers") && section->count &&
             !t->is_proxy_outside)
        traefik_refuse(t, traefik_new_option(t, name, "", section->key_at),
                       "routes are for HTTP: publish the port with `ports`");
    else
        traefik_note(t, t->proxy->key, name, "this setting of Traefik has no effect");
}

/* The file may be the static configuration too, whose other keys the provider ignores. */
static void read_dynamic_file(struct traefik *t, const char *path, const char *local)
{
    const struct tree *document = parse_file(t, path, local, /* may_be_template= */ true),
                      *protocol, *section;

    TREE_EACH (protocol, document && document->kind == TREE_MAP ? document : NULL) {
        if (protocol->kind != TREE_MAP ||
            !traefik_is_among(traefik_to_lower(t, protocol->key), "http tcp udp tls"))
            continue;
        TREE_EACH (section, protocol)
            read_section(t, section, arena_printf(t->c->mem, "%s.%s", protocol->key, section->key));
    }
}

/* The map `found` gets the paths in the container of the configuration files in and below `local`. */
static void list_files(struct traefik *t, struct tree *found, const char *path, const char *local,
                       uint32_t depth)
{
    struct bytes listing;

    if (depth > DIRECTORY_DEPTH_MAX) {
        compose_error(t->c, t->proxy->key_at, "%s has more than %u levels of directories", local,
                      DIRECTORY_DEPTH_MAX);
        return;
    }
    if (!compose_read(t->c, &t->project->files, arena_printf(t->c->mem, "%s/", local),
                      /* as_text= */ false, t->proxy->key_at, &listing))
        return;
    for (char *rest = arena_str(t->c->mem, listing), *name;
         !t->c->errors_n && (name = strsep(&rest, "\n")) != NULL && *name;) {
        const char *inner = arena_printf(t->c->mem, "%s/%s", path, name),
                   *inner_local = arena_printf(t->c->mem, "%s/%s", local, name);

        if (get_type(t, inner_local) == COMPOSE_DIRECTORY)
            list_files(t, found, inner, inner_local, depth + 1);
        else if (is_configuration(name))
            tree_put(t->c, found, inner, TREE_NULL, "");
    }
}

/* Adds what is mounted at `target`, which is the provider's directory or lies in it. */
static void list_mount(struct traefik *t, struct tree *found, const char *target,
                       const struct tree *option)
{
    const char *local = traefik_locate_file(t, target);

    if (local && !*local)
        traefik_refuse_unread(t, target, option->at);
    else if (local && get_type(t, local) == COMPOSE_DIRECTORY)
        list_files(t, found, target, local, /* depth= */ 0);
    else if (local && is_configuration(target))
        tree_put(t->c, found, target, TREE_NULL, "");
}

static void list_directory(struct traefik *t, struct tree *found, const struct tree *option)
{
    static const char *const kinds[][2] = {
        {"volumes", "/"}, {"configs", "/"}, {"secrets", "/run/secrets"}};
    const char *directory =
        scalars_join_path(t->c->mem, "/", option->text + strspn(option->text, "/"));
    const struct tree *item;

    list_mount(t, found, directory, option);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        TREE_EACH (item, tree_get(t->proxy, kinds[i][0])) {
            const char *target =
                scalars_join_path(t->c->mem, kinds[i][1],
                                  tree_text(item, tree_get(item, "target") ? "target" : "source"));

            if (bytes_starts(bytes_str(target), bytes_str(directory)) &&
                target[strlen(directory)] == '/')
                list_mount(t, found, target, option);
        }
    }
}

void traefik_read_file_provider(struct traefik *t)
{
    const struct tree *directory = tree_get(t->flags, "providers.file.directory"), *item,
                      *option =
                          directory ? directory : tree_get(t->flags, "providers.file.filename");
    struct tree *found = tree_new(t->c, TREE_MAP, t->setting->at);

    if (!option || tree_is_true(t->setting, "ignore_files"))
        return;
    if (!t->proxy) {
        traefik_refuse_unread(t, option->key_literal, option->at);
        return;
    }
    if (directory)
        list_directory(t, found, directory);
    else
        tree_put(t->c, found, option->text, TREE_NULL, "");
    if (!found->count && !traefik_locate_file(t, option->text))
        traefik_refuse_unread(t, option->key_literal, option->at);
    TREE_EACH (item, found) {
        const char *local = traefik_locate_file(t, item->key);

        if (local && *local)
            read_dynamic_file(t, item->key, local);
        else
            traefik_refuse_unread(t, option->key_literal, option->at);
    }
}
