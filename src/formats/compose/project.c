#include "formats/compose/project.h"

#include "formats/compose/canonical.h"
#include "formats/compose/dotenv.h"
#include "formats/compose/merging.h"
#include "formats/compose/normalize.h"
#include "formats/compose/parse.h"
#include "formats/compose/scalars.h"
#include "formats/compose/secret_use.h"
#include "formats/spec/encoding.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

static const struct compose_at no_position;

struct loader {
    struct compose_context *c;
    const struct compose_options *options;
    uint32_t files_n;
};

/* The main project or an included one. */
struct unit {
    const char *directory;
    const struct compose_scope *scope;
    struct tree *extended; /* documents that `extends` has read, by path */
};

/* The chain of files or services that is being resolved, for finding cycles. */
struct trail {
    const char *name;
    const void *identity;
    const struct trail *from;
    uint32_t length;
};

/* ---- files ---- */

bool compose_read(struct compose_context *c, const struct compose_files *files, const char *path,
                  bool as_text, struct compose_at at, struct bytes *ret)
{
    struct buf text = {0};
    int result = c->exhausted ? -ECANCELED : files->read(files->arg, path, &text);

    if (result == -EFBIG)
        compose_error(c, at, "%s is larger than %u MiB", path, COMPOSE_FILE_MAX_BYTES >> 20);
    else if (result && files->standalone)
        compose_error(c, at, COMPOSE_NOT_STANDALONE);
    else if (result == -ENODATA)
        compose_error(c, at, "%s " COMPOSE_NOT_STORED, path);
    else if (result)
        compose_error(c, at, "cannot read %s: %s", path, strerror(-result));
    if (as_text)
        encoding_to_utf8(&text);
    *ret = arena_bytes(c->mem, buf_bytes(&text));
    buf_deinit(&text);
    return result == 0 && compose_charge_text(c, at, ret->len);
}

/* Returns the list of the file's documents, or NULL after reporting an error. */
static struct tree *parse_file(struct loader *l, const char *path, struct compose_at at)
{
    struct compose_source *source = arena_alloc(l->c->mem, sizeof(*source));
    size_t cwd_len = strlen(l->options->working_directory);
    bool below = strncmp(path, l->options->working_directory, cwd_len) == 0 && path[cwd_len] == '/';

    if (++l->files_n > COMPOSE_MAX_FILES) {
        compose_error(l->c, at, "the project reads more than %u Compose files", COMPOSE_MAX_FILES);
        l->c->exhausted = true;
    }
    if (!compose_read(l->c, &l->options->files, path, /* as_text= */ true, at, &source->text))
        return NULL;
    source->path = below ? path + cwd_len + 1 : path;
    return compose_parse(l->c, source);
}

static bool is_file(const struct compose_files *files, const char *path)
{
    enum compose_file_type type = files->type(files->arg, path);

    return type == COMPOSE_REGULAR || type == COMPOSE_SPECIAL;
}

static const char *find_standard_file(const struct compose_files *files, const char *directory,
                                      const char *infix, struct arena *mem)
{
    static const char *const names[][2] = {{"compose", "yaml"},
                                           {"compose", "yml"},
                                           {"docker-compose", "yml"},
                                           {"docker-compose", "yaml"}};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const char *name = arena_printf(mem, "%s%s.%s", names[i][0], infix, names[i][1]);
        const char *path = scalars_join_path(mem, directory, name);

        if (is_file(files, path))
            return path;
    }
    return NULL;
}

static const char *find_default_file(const struct compose_options *options, struct arena *mem)
{
    for (const char *at = options->working_directory;; at = scalars_directory_of(mem, at)) {
        const char *path = find_standard_file(&options->files, at, "", mem);

        if (path || strcmp(at, "/") == 0)
            return path;
    }
}

/* A list from the command line or, without one, from a variable. */
static struct tree *list_from_option(struct compose_context *c, struct compose_list given,
                                     const char *variable, char separator)
{
    struct tree *list = tree_new(c, TREE_LIST, no_position);

    if (!given.count && variable && *variable)
        return scalars_split(c, variable, separator, no_position);
    for (uint32_t i = 0; i < given.count; i++)
        tree_append(c, list, tree_scalar(c, TREE_TEXT, given.items[i], no_position));
    return list;
}

static struct tree *absolute_paths(const struct loader *l, struct tree *list)
{
    struct tree *item;

    TREE_EACH (item, list) {
        if (strcmp(item->text, "-") != 0)
            item->text = scalars_join_path(l->c->mem, l->options->working_directory, item->text);
    }
    return list;
}

/* ---- variables ---- */

/* The scope `outer`, extended by the given files or else by .env in `directory`. The outer values win. */
static struct compose_scope *read_variables(struct loader *l, const struct compose_files *files,
                                            const struct compose_scope *outer,
                                            const struct tree *paths, const char *directory)
{
    struct compose_scope *scope = arena_alloc(l->c->mem, sizeof(*scope));
    struct tree *values = tree_new(l->c, TREE_MAP, no_position), *item;
    struct tree *implicit = tree_new(l->c, TREE_LIST, no_position);
    const char *dotenv = scalars_join_path(l->c->mem, directory, ".env");
    struct bytes text;

    if (!tree_count(paths) && !l->options->files.standalone &&
        is_file(&l->options->files, dotenv)) {
        tree_append(l->c, implicit, tree_scalar(l->c, TREE_TEXT, dotenv, no_position));
        paths = implicit;
    }
    TREE_EACH (item, paths) {
        if (compose_read(l->c, files, item->text, /* as_text= */ true, item->at, &text))
            dotenv_read(l->c, item->text, text, /* raw= */ false, outer, values);
    }
    TREE_EACH (item, outer->values)
        tree_put(l->c, values, item->key, TREE_TEXT, item->text);
    *scope = (struct compose_scope){
        .values = values, .unset = outer->unset, .overrides = outer->overrides};
    return scope;
}

static struct compose_scope scope_from_environment(const struct loader *l)
{
    struct tree *values = tree_new(l->c, TREE_MAP, no_position);

    for (const char *const *entry = l->options->environment; entry && *entry; entry++) {
        size_t len = strcspn(*entry, "=");

        if ((*entry)[len])
            tree_put(l->c, values, arena_str(l->c->mem, bytes_of(*entry, len)), TREE_TEXT,
                     *entry + len + 1);
    }
    return (struct compose_scope){.values = values,
                                  .unset = tree_new(l->c, TREE_MAP, no_position),
                                  .overrides = l->options->variables};
}

/* ---- extends and include ---- */

static void print_trail(struct buf *out, const struct trail *trail)
{
    if (trail->from)
        print_trail(out, trail->from);
    buf_printf(out, "%s%s", trail->from ? " -> " : "", trail->name);
}

/* Reports an error and returns false if the last step closes a cycle or makes the chain too long. */
static bool check_trail(struct loader *l, const char *key, struct trail *last, struct compose_at at)
{
    const struct trail *step = last->from;
    struct buf chain = {0};

    last->length = step ? step->length + 1 : 1;
    while (step && (last->identity ? step->identity != last->identity
                                   : strcmp(step->name, last->name) != 0))
        step = step->from;
    if (!step && last->length <= COMPOSE_MAX_DEPTH)
        return true;
    print_trail(&chain, last);
    if (step)
        compose_error(l->c, at, "%s: cycle: %s", key, buf_cstr(&chain));
    else
        compose_error(l->c, at, "%s: more than %u levels", key, COMPOSE_MAX_DEPTH);
    buf_deinit(&chain);
    return false;
}

static bool prepare_document(struct loader *l, const struct unit *unit, struct tree *document,
                             const char *directory)
{
    interpolate_tree(l->c, unit->scope, document);
    if (l->options->stored)
        secret_use_check_tree(l->c, document);
    if (!l->c->errors_n)
        canonical_convert(l->c, document, directory, unit->scope);
    return !l->c->errors_n;
}

/* The services of a file that `extends` names. Its paths are relative to its own directory. */
static struct tree *services_of_file(struct loader *l, const struct unit *unit,
                                     const struct tree *file)
{
    struct tree *merged = tree_get(unit->extended, file->text), *document;

    if (!merged) {
        const struct tree *documents = parse_file(l, file->text, file->at);

        merged = tree_set(l->c, unit->extended, file->text, tree_new(l->c, TREE_MAP, file->at));
        TREE_EACH (document, documents) {
            if (prepare_document(l, unit, document, scalars_directory_of(l->c->mem, file->text)))
                merging_merge_object(l->c, &compose_file_key, merged, document);
        }
    }
    return tree_get(merged, "services");
}

/* Merges the service over the one it extends, stores the result in `services`, and returns it. Returns NULL after
 * reporting an error. */
static struct tree *resolve_extends(struct loader *l, const struct unit *unit,
                                    struct tree *services, struct tree *service,
                                    const struct trail *from)
{
    const struct tree *extends = tree_get(service, "extends"), *file = tree_get(extends, "file");
    struct trail trail = {.name = service->key, .identity = service, .from = from};

    if (!extends || extends->kind != TREE_MAP || extends->tag == TREE_RESET)
        return service;
    if (l->c->errors_n || !check_trail(l, "extends", &trail, extends->at))
        return NULL;
    struct tree *others = file && tree_is_scalar(file) ? services_of_file(l, unit, file) : services;
    struct tree *base = tree_get(others, tree_text(extends, "service"));

    if (!l->c->errors_n && (!base || base->kind != TREE_MAP))
        compose_error(l->c, extends->at, "extends: there is no service \"%s\" in %s",
                      tree_text(extends, "service"), file ? file->text : "this file");
    base = l->c->errors_n ? NULL : resolve_extends(l, unit, others, base, &trail);
    if (!base)
        return NULL;
    struct tree *merged = tree_copy(l->c, base);

    tree_remove(service, "extends");
    merging_merge_object(l->c, compose_key_find(&compose_file_key, "services"), merged, service);
    merged->at = service->at;
    merged->key_at = service->key_at;
    merged->tag = service->tag;
    return tree_set(l->c, services, service->key, merged);
}

static void load_documents(struct loader *l, const struct unit *unit, const struct tree *documents,
                           const struct trail *trail, struct tree *model);

static void load_include(struct loader *l, const struct unit *parent, const struct tree *include,
                         const struct trail *from, struct tree *model)
{
    const struct tree *paths = tree_get(include, "path"), *path;
    struct tree *included = tree_new(l->c, TREE_MAP, include->at);
    struct unit unit = {.directory = tree_text(include, "project_directory"),
                        .extended = tree_new(l->c, TREE_MAP, no_position)};

    if (!tree_count(paths)) {
        compose_error(l->c, include->at, "include: path is missing");
        return;
    }
    if (!*unit.directory)
        unit.directory = scalars_directory_of(l->c->mem, paths->items[0]->text);
    unit.scope = read_variables(l, &l->options->files, parent->scope, tree_get(include, "env_file"),
                                unit.directory);
    TREE_EACH (path, paths) {
        struct trail trail = {.name = path->text, .from = from};

        if (*path->text != '/')
            compose_error(l->c, path->at, "include: only local files are supported");
        if (!l->c->errors_n && check_trail(l, "include", &trail, path->at))
            load_documents(l, &unit, parse_file(l, path->text, path->at), &trail, included);
    }
    tree_remove(included, "name");
    merging_merge_object(l->c, &compose_file_key, model, included);
}

static void load_documents(struct loader *l, const struct unit *unit, const struct tree *documents,
                           const struct trail *trail, struct tree *model)
{
    struct tree *document, *item;

    TREE_EACH (document, documents) {
        if (!prepare_document(l, unit, document, unit->directory))
            return;
        const struct tree *includes = tree_remove(document, "include");
        struct tree *services = tree_get(document, "services");

        TREE_EACH (item, includes)
            load_include(l, unit, item, trail, model);
        TREE_EACH (item, services)
            resolve_extends(l, unit, services, item, NULL);
        if (!l->c->errors_n)
            merging_merge_object(l->c, &compose_file_key, model, document);
    }
}

/* ---- the project ---- */

static const char *normalized_name(struct arena *mem, const char *text)
{
    char *name = arena_alloc(mem, strlen(text) + 1);

    for (size_t len = 0; *text; text++) {
        if (isalnum((unsigned char)*text) || (len && (*text == '_' || *text == '-')))
            name[len++] = (char)tolower((unsigned char)*text);
    }
    return name;
}

/* `files` lists the documents of each file. */
static void choose_name(struct loader *l, const struct tree *files, struct compose_project *ret)
{
    const char *given = l->options->name, *name = "";
    const struct tree *file, *document;

    if (!given)
        given = interpolate_lookup(&ret->scope, "COMPOSE_PROJECT_NAME");
    if (given && *given) {
        name = given;
        if (strcmp(given, normalized_name(l->c->mem, given)) != 0)
            compose_error(l->c, no_position,
                          "invalid project name \"%s\": use lowercase letters, digits, `-` and "
                          "`_`, and start with a letter or digit",
                          given);
    }
    for (uint32_t i = 0; !(given && *given) && (file = tree_item(files, i)) != NULL; i++) {
        TREE_EACH (document, file) {
            const struct tree *node = tree_get(document, "name");

            if (tree_is_scalar(node))
                name = interpolate_text(l->c, &ret->scope, node->text, node->at);
        }
    }
    ret->named = *normalized_name(l->c->mem, name) != '\0';
    ret->name = normalized_name(l->c->mem, ret->named ? name : strrchr(ret->directory, '/'));
    if (!*ret->name)
        compose_error(l->c, no_position, "the directory %s gives no project name: use -p NAME",
                      ret->directory);
}

static const char *directory_of_files(const struct loader *l, const struct tree *paths)
{
    if (!paths->count || strcmp(paths->items[0]->text, "-") == 0)
        return l->options->working_directory;
    return scalars_directory_of(l->c->mem, paths->items[0]->text);
}

static void add_default_files(struct loader *l, struct tree *paths)
{
    const char *path = find_default_file(l->options, l->c->mem);

    if (!path) {
        compose_error(l->c, no_position,
                      "there is no compose.yaml or docker-compose.yml in %s or above: use -f FILE",
                      l->options->working_directory);
        return;
    }
    tree_append(l->c, paths, tree_scalar(l->c, TREE_TEXT, path, no_position));
    path = find_standard_file(&l->options->files, directory_of_files(l, paths), ".override",
                              l->c->mem);
    if (path)
        tree_append(l->c, paths, tree_scalar(l->c, TREE_TEXT, path, no_position));
}

/* The working directory's .env may select the Compose files. The project directory's .env is then read too. */
static struct tree *find_files(struct loader *l, struct compose_project *ret)
{
    const struct compose_options *o = l->options;
    struct compose_scope process = scope_from_environment(l);
    struct tree *env_files =
        absolute_paths(l, list_from_option(l->c, o->env_files,
                                           interpolate_lookup(&process, "COMPOSE_ENV_FILES"), ','));
    struct tree *paths = absolute_paths(l, list_from_option(l->c, o->paths, NULL, ':'));
    const char *first = directory_of_files(l, paths);
    struct compose_files files = o->files;

    if (files.read_variables)
        files.read = files.read_variables;
    ret->scope = *read_variables(l, &files, &process, env_files, first);
    const char *separator = interpolate_lookup(&ret->scope, "COMPOSE_PATH_SEPARATOR");

    paths = absolute_paths(l, list_from_option(l->c, o->paths,
                                               interpolate_lookup(&ret->scope, "COMPOSE_FILE"),
                                               (char)(separator && *separator ? *separator : ':')));
    if (!paths->count)
        add_default_files(l, paths);
    ret->directory = directory_of_files(l, paths);
    if (!env_files->count && strcmp(ret->directory, first) != 0)
        ret->scope = *read_variables(l, &files, &ret->scope, NULL, ret->directory);
    return paths;
}

/* It is read like an include, but stays apart from the model. */
static const struct tree *load_proxy_project(struct loader *l, const struct unit *unit,
                                             const struct tree *setting)
{
    const struct compose_files *files = &l->options->files;
    const char *path = scalars_join_path(l->c->mem, unit->directory, setting->text);
    const char *found =
        is_file(files, path) ? path : find_standard_file(files, path, "", l->c->mem);
    const char *override =
        found == path ? NULL : find_standard_file(files, path, ".override", l->c->mem);
    struct tree *include = tree_new(l->c, TREE_MAP, setting->at),
                *paths = tree_ensure(l->c, include, "path", TREE_LIST);
    struct tree *model = tree_new(l->c, TREE_MAP, setting->at);

    if (!found) {
        compose_error(l->c, setting->at, "x-kith.traefik.project: there is no Compose file at %s",
                      path);
        return NULL;
    }
    tree_append(l->c, paths, tree_scalar(l->c, TREE_TEXT, found, setting->at));
    if (override)
        tree_append(l->c, paths, tree_scalar(l->c, TREE_TEXT, override, setting->at));
    load_include(l, unit, include, /* from= */ NULL, model);
    return model;
}

bool compose_load(struct compose_project *ret, struct compose_context *c,
                  const struct compose_options *options)
{
    struct loader l = {.c = c, .options = options};
    struct tree *files = tree_new(c, TREE_LIST, no_position), *path;

    *ret = (struct compose_project){.files = options->files, .stored = options->stored};
    const struct tree *paths = ret->paths = find_files(&l, ret);

    TREE_EACH (path, paths) {
        struct tree *documents = parse_file(&l, path->text, no_position);

        if (documents)
            tree_append(c, files, documents);
    }
    if (c->errors_n)
        return false;
    choose_name(&l, files, ret);
    struct tree *values = tree_copy(c, ret->scope.values);
    struct unit unit = {ret->directory, &ret->scope, tree_new(c, TREE_MAP, no_position)};

    tree_put(c, values, "COMPOSE_PROJECT_NAME", TREE_TEXT, ret->name);
    ret->scope.values = values;
    ret->model = tree_new(c, TREE_MAP, files->items[0]->at);
    for (uint32_t i = 0; i < files->count && !c->errors_n; i++) {
        struct trail trail = {.name = paths->items[i]->text, .length = 1};

        load_documents(&l, &unit, files->items[i], &trail, ret->model);
    }
    const struct tree *proxy_project = tree_find(ret->model, "x-kith.traefik.project");

    if (!c->errors_n && tree_is_scalar(proxy_project))
        ret->proxy_model = load_proxy_project(&l, &unit, proxy_project);
    if (!c->errors_n)
        normalize_project(c, ret,
                          list_from_option(c, options->profiles,
                                           interpolate_lookup(&ret->scope, "COMPOSE_PROFILES"),
                                           ','),
                          options->services);
    if (!c->errors_n && options->stored)
        secret_use_check_tree(c, ret->model);
    return !c->errors_n;
}
