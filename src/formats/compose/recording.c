#include "formats/compose/recording.h"

#include "core/wire/placeholder.h"
#include "formats/compose/deployment.h"
#include "formats/compose/secret_use.h"
#include "formats/compose/standalone.h"

#include <errno.h>
#include <string.h>

static const struct compose_at no_position;

struct recorded_file {
    struct source_file file;
    bool was_read;
};

struct recording {
    struct compose_context *c;
    struct compose_options given;
    struct compose_variables hook;
    struct variable_list variables;
    struct tree *stored; /* as in struct compose_options */
    struct tree *asked;  /* the names that were looked up */
    struct tree *paths;  /* a map in the order of `files` */
    struct recorded_file *files;
    uint32_t files_capacity;
    bool missed_file;
    uint32_t loader_asked_n; /* the names after these were looked up by the translation */
};

/* ---- files ---- */

/* The result is valid until the next call. */
static struct recorded_file *find_or_add_file(struct recording *r, const char *path)
{
    uint32_t at = tree_position(r->paths, path);

    if (at < r->paths->count)
        return &r->files[at];
    if (at == r->files_capacity) {
        r->files_capacity *= 2;
        r->files = memcpy(arena_array(r->c->mem, r->files_capacity, sizeof(*r->files)), r->files,
                          at * sizeof(*r->files));
    }
    path = arena_str(r->c->mem, bytes_str(path));
    tree_put(r->c, r->paths, path, TREE_NULL, "");
    r->files[at].file = (struct source_file){.path = bytes_str(path), .type = COMPOSE_SPECIAL};
    return &r->files[at];
}

static int read_once(void *arg, const char *path, struct buf *ret)
{
    struct recording *r = arg;
    struct recorded_file *f = find_or_add_file(r, path);
    size_t start = ret->len;

    /* A standalone file may not refer to itself. */
    if (f->was_read && !r->given.files.standalone) {
        buf_append(ret, f->file.content.data, f->file.content.len);
        return 0;
    }
    int result = r->given.files.read(r->given.files.arg, path, ret);

    f->was_read = result == 0;
    r->missed_file |= result == -ENOENT;
    if (f->was_read && ret->len > start)
        f->file.content = arena_bytes(r->c->mem, bytes_of(ret->data + start, ret->len - start));
    return result;
}

static int read_and_keep(void *arg, const char *path, struct buf *ret)
{
    int result = read_once(arg, path, ret);

    find_or_add_file(arg, path)->file.has_content |= result == 0;
    return result;
}

static int read_variables(void *arg, const char *path, struct buf *ret)
{
    const struct compose_files *files = &((struct recording *)arg)->given.files;

    return files->read_variables ? files->read_variables(files->arg, path, ret)
                                 : read_once(arg, path, ret);
}

static enum compose_file_type record_type(void *arg, const char *path)
{
    struct recording *r = arg;
    enum compose_file_type type = r->given.files.type(r->given.files.arg, path);

    find_or_add_file(r, path)->file.type = (uint8_t)type;
    return type;
}

static bool record_info(void *arg, const char *path, struct compose_file_info *ret)
{
    struct recording *r = arg;

    if (!r->given.files.describe || !r->given.files.describe(r->given.files.arg, path, ret))
        return false;
    struct source_file *f = &find_or_add_file(r, path)->file;

    f->has_info = true;
    f->uid = ret->uid;
    f->gid = ret->gid;
    f->mode = ret->mode;
    f->is_database = ret->is_database;
    return true;
}

/* ---- variables ---- */

static bool is_setting(const char *name)
{
    return bytes_starts(bytes_str(name), bytes_str("COMPOSE_"));
}

static const char *get_variable(void *arg, const char *name)
{
    struct recording *r = arg;
    const struct tree *stored = tree_get(r->stored, name);

    if (!tree_get(r->asked, name))
        tree_put(r->c, r->asked, arena_str(r->c->mem, bytes_str(name)), TREE_NULL, "");
    /* The name has selected the variables, so they cannot change it. */
    if (tree_is_scalar(stored) && strcmp(name, "COMPOSE_PROJECT_NAME") != 0)
        return stored->text;
    return r->given.variables ? r->given.variables->get(r->given.variables->arg, name) : NULL;
}

struct recording *recording_new(struct compose_context *c, const struct compose_options *options)
{
    struct recording *r = arena_alloc(c->mem, sizeof(*r));

    *r = (struct recording){.c = c,
                            .given = *options,
                            .hook = {get_variable, r},
                            .stored = options->stored ? tree_copy(c, options->stored) : NULL,
                            .asked = tree_new(c, TREE_MAP, no_position),
                            .paths = tree_new(c, TREE_MAP, no_position),
                            .files = arena_alloc(c->mem, sizeof(*r->files)),
                            .files_capacity = 1};
    return r;
}

void recording_use_variables(struct recording *r, const struct variable_list *stored)
{
    struct compose_context *c = r->c;

    compose_context_deinit(c);
    *c = (struct compose_context){
        .mem = c->mem, .max_nodes = c->max_nodes, .max_text_bytes = c->max_text_bytes};
    wire_copy(c->mem, &variable_list_struct, &r->variables, stored);
    if (!r->stored && stored->variables_n)
        r->stored = tree_new(c, TREE_MAP, no_position);
    for (uint32_t i = 0; i < stored->variables_n; i++) {
        const struct variable_info *v = &stored->variables[i];
        const char *name = arena_str(c->mem, v->name);

        tree_put(c, r->stored, name, TREE_TEXT,
                 v->plain || v->empty
                     ? arena_str(c->mem, v->value)
                     : arena_printf(c->mem, PLACEHOLDER_PREFIX "%s%c", name, PLACEHOLDER_END));
    }
}

bool recording_needs_variables(const struct recording *r)
{
    const struct tree *item;

    TREE_EACH (item, r->asked) {
        if (!is_setting(item->key))
            return true;
    }
    return r->missed_file;
}

static const char *find_in_environment(const struct compose_options *o, const char *name)
{
    const char *value = o->variables ? o->variables->get(o->variables->arg, name) : NULL;
    size_t len = strlen(name);

    for (const char *const *entry = o->environment; !value && entry && *entry; entry++) {
        if (strncmp(*entry, name, len) == 0 && (*entry)[len] == '=')
            value = *entry + len + 1;
    }
    return value;
}

/* `TAG=2 kith deploy` must not quietly deploy the stored tag. A secret cannot be compared, so it gets the warning. */
static void report_shadowed(const struct recording *r, const struct compose_project *project)
{
    struct buf names = {0};

    for (uint32_t i = 0; i < r->variables.variables_n; i++) {
        const struct variable_info *v = &r->variables.variables[i];
        const char *name = arena_str(r->c->mem, v->name);
        const char *given = tree_get(r->asked, name) ? find_in_environment(&r->given, name) : NULL;
        const struct tree *local = tree_get(project->scope.values, name);
        bool differs_locally = local && (!v->plain || !bytes_equal_str(v->value, local->text));

        if (strcmp(name, "COMPOSE_PROJECT_NAME") == 0)
            continue;
        if (is_setting(name) && !v->plain && tree_get(r->asked, name))
            compose_error(r->c, no_position,
                          "%s is a setting of Compose: set it with `kith env set --plain`", name);
        else if (given && v->plain && !bytes_equal_str(v->value, given))
            compose_error(
                r->c, no_position,
                "%s is stored with another value than the environment has: unset it, or use `kith env set` or `kith env rm`",
                name);
        else if (differs_locally || (given && !v->plain))
            buf_printf(&names, "%s%s", names.len ? ", " : "", name);
    }
    if (names.len)
        compose_warn(r->c, no_position, "the stored variables replace the local values of %s",
                     buf_cstr(&names));
    buf_deinit(&names);
}

bool recording_load(struct recording *r, struct compose_project *project,
                    struct translated *services, const struct translate_options *options)
{
    struct compose_options o = r->given;

    o.files = (struct compose_files){.read = read_and_keep,
                                     .read_variables = read_variables,
                                     .type = record_type,
                                     .describe = record_info,
                                     .arg = r,
                                     .standalone = o.files.standalone};
    o.variables = &r->hook;
    o.stored = r->stored;
    r->asked = tree_new(r->c, TREE_MAP, no_position);
    bool is_loaded = compose_load(project, r->c, &o);

    r->loader_asked_n = r->asked->count;
    if (is_loaded && (!o.files.standalone || compose_check_standalone(project, r->c)) &&
        compose_translate(services, r->c, project, options) && r->stored)
        secret_use_check_services(r->c, services);
    report_shadowed(r, project);
    return !r->c->errors_n;
}

/* ---- the source ---- */

static const struct bytes *copy_list(struct compose_list list, uint32_t *ret_n, struct arena *mem)
{
    struct bytes *items = arena_array(mem, list.count, sizeof(*items));

    for (*ret_n = 0; *ret_n < list.count; ++*ret_n)
        items[*ret_n] = bytes_str(list.items[*ret_n]);
    return items;
}

static void add_files(struct project_source *s, const struct recording *r,
                      const struct compose_project *project)
{
    struct source_file *files = arena_array(r->c->mem, r->paths->count, sizeof(*files));
    struct bytes *paths = arena_array(r->c->mem, project->paths->count, sizeof(*paths));
    const struct tree *path;

    for (; s->files_n < r->paths->count; s->files_n++) {
        files[s->files_n] = r->files[s->files_n].file;
        if (!files[s->files_n].has_content)
            files[s->files_n].content = (struct bytes){0};
    }
    TREE_EACH (path, project->paths)
        paths[s->paths_n++] = bytes_str(path->text);
    s->files = files;
    s->paths = paths;
}

/* The translation looks up HOME and the values of secrets. Those that no service mounts are for builds, and must not
 * leave the builder. */
static bool is_build_secret(const struct recording *r, const struct translated *services,
                            const char *name, const char *value)
{
    if (tree_position(r->asked, name) < r->loader_asked_n || strcmp(name, "HOME") == 0)
        return false;
    for (const struct bundle *b = services->bundles; b < services->bundles + services->count; b++) {
        for (uint32_t i = 0; i < b->files_n; i++) {
            if (bytes_equal_str(b->files[i].value, value))
                return false;
        }
        for (uint32_t i = 0; i < b->passwords_n; i++) {
            if (bytes_equal_str(b->passwords[i].value, value))
                return false;
        }
    }
    return services->builds != NULL;
}

static void add_variables(struct project_source *s, const struct recording *r,
                          const struct translated *services, const struct compose_project *project)
{
    struct bytes *environment = arena_array(r->c->mem, r->asked->count, sizeof(*environment));
    struct bytes *stored = arena_array(r->c->mem, tree_count(r->stored), sizeof(*stored));
    const struct tree *item;

    TREE_EACH (item, r->asked) {
        const char *value =
            tree_get(r->stored, item->key) ? NULL : interpolate_lookup(&project->scope, item->key);

        if (value && !is_build_secret(r, services, item->key, value))
            environment[s->environment_n++] =
                bytes_str(arena_printf(r->c->mem, "%s=%s", item->key, value));
    }
    TREE_EACH (item, r->stored)
        stored[s->stored_n++] = bytes_str(item->key);
    s->environment = environment;
    s->stored = stored;
}

static void add_services(struct project_source *s, const struct translated *services,
                         struct arena *mem)
{
    struct source_service *settings = arena_array(mem, services->count, sizeof(*settings));
    uint32_t count = 0;

    for (const struct local_mount *m = services->local; m; m = m->next)
        count++;
    struct source_mount *mounts = arena_array(mem, count, sizeof(*mounts));

    for (const struct local_mount *m = services->local; m; m = m->next)
        mounts[s->mounts_n++] = (struct source_mount){bytes_str(m->project_path), *m->mount};
    for (uint32_t i = 0; i < services->count; i++) {
        const struct service_spec *spec = &services->specs[i];

        settings[s->settings_n++] = (struct source_service){.name = spec->name,
                                                            .count = spec->count,
                                                            .backup = spec->backup,
                                                            .copies = spec->copies};
    }
    s->mounts = mounts;
    s->settings = settings;
}

void recording_finish(struct recording *r, const struct compose_project *project,
                      const struct translated *services, const struct translate_options *options,
                      struct get_plan *request)
{
    struct arena *mem = r->c->mem;
    struct deployment *d = &request->deployment;
    struct project_source s = {.working_directory = bytes_str(r->given.working_directory),
                               .standalone = r->given.files.standalone};
    uint64_t *stamps = arena_array(mem, r->variables.variables_n, sizeof(*stamps));
    struct buf encoded = {0};
    struct wire_error err;

    for (d->variables = stamps; d->variables_n < r->variables.variables_n; d->variables_n++)
        stamps[d->variables_n] = r->variables.variables[d->variables_n].stamp;
    s.profiles = copy_list(r->given.profiles, &s.profiles_n, mem);
    s.services = copy_list(r->given.services, &s.services_n, mem);
    s.ignore = copy_list(options->ignore, &s.ignore_n, mem);
    s.publish = copy_list(options->publish, &s.publish_n, mem);
    add_files(&s, r, project);
    add_variables(&s, r, services, project);
    add_services(&s, services, mem);
    if (wire_check(&project_source_struct, &s, &err) == 0)
        project_source_encode(&encoded, &s);
    d->source = arena_bytes(mem, buf_bytes(&encoded));
    if (!encoded.len || encoded.len > DEPLOYMENT_SOURCE_MAX || !compose_request_fits(request)) {
        d->source = (struct bytes){0};
        compose_warn(
            r->c, no_position,
            "the project is too large to be stored for `kith redeploy`: the limit is %d KiB",
            DEPLOYMENT_SOURCE_MAX >> 10);
    }
    buf_deinit(&encoded);
}
