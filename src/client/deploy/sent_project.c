#include "client/deploy/sent_project.h"

#include "client/deploy/local_project.h"
#include "client/deploy/project_client.h"
#include "core/wire/mount_traits.h"
#include "formats/compose/scalars.h"
#include "formats/view/diagnostics.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PROJECT_NAME "COMPOSE_PROJECT_NAME"

static const char *ask_text(struct sent_project *p, const char *verb, const char *argument)
{
    return (const char *)project_client_ask(&p->input, verb, argument, p->c->mem).data;
}

/* Asks only once. Without a client, it only records the question. */
static const char *ask_cached(struct sent_project *p, struct tree *cache, const char *verb,
                              const char *argument)
{
    const struct tree *known = tree_get(cache, argument);

    if (known)
        return tree_is_scalar(known) ? known->text : NULL;
    const char *text = p->has_client ? ask_text(p, verb, argument) : NULL;

    tree_put(p->c, cache, arena_str(p->c->mem, bytes_str(argument)), text ? TREE_TEXT : TREE_NULL,
             text ? text : "");
    return text;
}

/* ---- opening ---- */

static int init_project(struct sent_project *p)
{
    p->mirror = arena_printf(p->c->mem, "%s/files", p->scratch);
    p->values = tree_new(p->c, TREE_MAP, (struct compose_at){0});
    p->types = tree_new(p->c, TREE_MAP, (struct compose_at){0});
    p->mirrored = tree_new(p->c, TREE_MAP, (struct compose_at){0});
    p->contexts = tree_new(p->c, TREE_MAP, (struct compose_at){0});
    for (uint32_t i = 0; i < p->variables.count; i++) {
        char *value = arena_str(p->c->mem, bytes_str(p->variables.items[i]));
        const char *name = strsep(&value, "=");

        if (!value || !*name)
            return kith_usage_error("--env %s: expected VARIABLE=VALUE", name);
        tree_put(p->c, p->values, name, TREE_TEXT, value);
    }
    return KITH_DONE;
}

int sent_project_open_archive(struct sent_project *p, const char *directory)
{
    int status = init_project(p);

    p->directory = scalars_join_path(p->c->mem, directory, ".");
    return status ? status
                  : archive_input_unpack(&p->input, ARCHIVE_UNTIL_END, sent_project_locate(p, "."),
                                         p->c->mem);
}

int sent_project_open_client(struct sent_project *p)
{
    p->has_client = true;
    p->directory = ask_text(p, "directory", "");
    p->user = ask_text(p, "user", "");
    if (!p->directory || *p->directory != '/')
        return kith_failed("the client has no working directory");
    return init_project(p);
}

/* ---- variables ---- */

/* The loader overrides the name of the project, so it gets that variable in its environment. */
static const char *get_variable(void *arg, const char *name)
{
    struct sent_project *p = arg;

    /* ~ is outside an archive. Without a value it would be a directory of the project. */
    if (!p->has_client && strcmp(name, "HOME") == 0 && !tree_get(p->values, name))
        _exit(kith_failed(
            "the project uses ~ or $HOME, which an archive does not have: use a relative path, or set HOME with --env"));
    return strcmp(name, PROJECT_NAME) == 0 ? NULL : ask_cached(p, p->values, "variable", name);
}

void sent_project_report_unset(const struct sent_project *p, const struct compose_project *project)
{
    const struct tree *item;
    struct buf names = {0};

    TREE_EACH (item, p->values) {
        if (!p->has_client && !bytes_starts(bytes_str(item->key), bytes_str("COMPOSE_")) &&
            !interpolate_lookup(&project->scope, item->key))
            buf_printf(&names, "%s%s", names.len ? ", " : "", item->key);
    }
    if (names.len)
        kith_progress(
            "warning: not set: %s. An archive gets variables only from --env, --env-file and its .env",
            buf_cstr(&names));
    buf_deinit(&names);
}

/* ---- files ---- */

const char *sent_project_locate(const struct sent_project *p, const char *path)
{
    struct arena *mem = p->c->mem;

    return arena_printf(mem, "%s%s", p->mirror,
                        scalars_join_path(mem, scalars_join_path(mem, p->directory, path), "."));
}

/* A path outside must not count as absent, or a mount of it would become an empty volume. Only the searches for a
 * Compose file and for a checkout may look there. */
static const char *locate_in_archive(const struct sent_project *p, const char *path)
{
    const char *copy = sent_project_locate(p, path);

    if (!mount_path_is_within(bytes_str(sent_project_locate(p, ".")), bytes_str(copy)) &&
        fnmatch("*/@(.git|.git/*|?(docker-)compose.y?(a)ml)", path, FNM_EXTMATCH) != 0)
        _exit(kith_failed(
            "%s is outside the archive, which stands for %s: pack a directory that has both, and name the Compose file with -f",
            path, p->directory));
    return copy;
}

static enum compose_file_type get_file_type(void *arg, const char *path)
{
    struct sent_project *p = arg;

    if (!p->has_client)
        return local_project_files.type(NULL, locate_in_archive(p, path));
    const char *type = ask_cached(p, p->types, "type", path);

    return !type                            ? COMPOSE_ABSENT
           : strcmp(type, "file") == 0      ? COMPOSE_REGULAR
           : strcmp(type, "directory") == 0 ? COMPOSE_DIRECTORY
                                            : COMPOSE_SPECIAL;
}

/* Returns the copy in the mirror. */
static const char *mirror_path(struct sent_project *p, const char *path)
{
    struct arena *mem = p->c->mem;
    const char *copy = sent_project_locate(p, path);
    const struct tree *done;

    if (!p->has_client)
        return locate_in_archive(p, path);
    TREE_EACH (done, p->mirrored) {
        if (mount_path_is_within(bytes_str(done->key), bytes_str(path)))
            return copy;
    }
    tree_put(p->c, p->mirrored, path, TREE_NULL, "");
    if (get_file_type(p, path) == COMPOSE_DIRECTORY)
        project_client_fetch_directory(&p->input, path, /* ignored= */ NULL, copy, mem);
    else
        project_client_fetch_file(&p->input, path, scalars_directory_of(mem, copy), mem);
    return copy;
}

static int read_file(void *arg, const char *path, struct buf *ret)
{
    struct sent_project *p = arg;

    if (*path != '/') /* standard input is taken */
        return -ENOTSUP;
    if (path[strlen(path) - 1] == '/') {
        const char *directory = arena_str(p->c->mem, bytes_of(path, strlen(path) - 1));

        return local_project_files.read(
            NULL, arena_printf(p->c->mem, "%s/", mirror_path(p, directory)), ret);
    }
    if (!p->has_client)
        return local_project_files.read(NULL, locate_in_archive(p, path), ret);
    struct bytes content = project_client_ask(&p->input, "read", path, p->c->mem);

    if (!content.data || content.len > COMPOSE_FILE_MAX_BYTES)
        return content.data ? -EFBIG : -ENOENT;
    buf_append(ret, content.data, content.len);
    return 0;
}

static bool describe_file(void *arg, const char *path, struct compose_file_info *ret)
{
    return get_file_type(arg, path) == COMPOSE_REGULAR &&
           local_project_files.describe(NULL, mirror_path(arg, path), ret);
}

void sent_project_set_options(struct sent_project *p, struct compose_options *options)
{
    const char **environment = arena_array(p->c->mem, 2, sizeof(*environment));
    const char *name = ask_cached(p, p->values, "variable", PROJECT_NAME);

    if (name)
        *environment = arena_printf(p->c->mem, PROJECT_NAME "=%s", name);
    p->source = (struct compose_variables){get_variable, p};
    options->files = (struct compose_files){
        .read = read_file, .type = get_file_type, .describe = describe_file, .arg = p};
    options->working_directory = p->directory;
    options->environment = environment;
    options->variables = &p->source;
}

void sent_project_fetch_mounts(struct sent_project *p, struct local_mount *mounts)
{
    /* A directory comes before the mounts inside it, so that their files are sent only once. */
    for (const struct local_mount *m = mounts; m; m = m->next) {
        const char *outermost = m->path;

        for (const struct local_mount *other = mounts; other; other = other->next) {
            if (mount_path_is_within(bytes_str(other->path), bytes_str(outermost)))
                outermost = other->path;
        }
        (void)mirror_path(p, outermost);
    }
    for (struct local_mount *m = mounts; m; m = m->next)
        m->path = sent_project_locate(p, m->path);
}

/* ---- builds ---- */

/* Returns what follows the prefix, or NULL. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return bytes_starts(bytes_str(text), bytes_str(prefix)) ? text + strlen(prefix) : NULL;
}

/* Returns the ignore file that buildah would use, or NULL. `dockerfile` may be NULL. */
static const char *find_ignore_file(struct sent_project *p, const char *context,
                                    const char *dockerfile)
{
    const char *const *path = dockerignore_list_files(context, dockerfile, p->c->mem);

    while (*path && get_file_type(p, *path) != COMPOSE_REGULAR)
        path++;
    return *path;
}

/* A context lacks its ignored files, so it is kept apart from the mirror. */
static const char *fetch_context(struct sent_project *p, const char *path, const char *ignore_file)
{
    struct arena *mem = p->c->mem;

    if (!p->has_client)
        return locate_in_archive(p, path);
    const char *key = arena_printf(mem, "%s\n%s", path, ignore_file ? ignore_file : "");

    if (tree_get(p->contexts, key))
        return tree_get(p->contexts, key)->text;
    const char *copy = arena_printf(mem, "%s/context-%u", p->scratch, tree_count(p->contexts));
    struct bytes rules =
        ignore_file ? project_client_ask(&p->input, "read", ignore_file, mem) : bytes_str("");

    project_client_fetch_directory(&p->input, path, dockerignore_parse(rules, mem), copy, mem);
    tree_put(p->c, p->contexts, key, TREE_TEXT, copy);
    return copy;
}

/* Moves the value out of the command line, which every user of the host can read. A variable that would configure
 * buildah itself stays there. */
static void hide_build_argument(struct build_option *o, const char *assignment, struct arena *mem)
{
    const char *name = arena_str(mem, bytes_of(assignment, strcspn(assignment, "=")));

    if (getenv(name) || fnmatch("@(@(LD|BUILDAH|CONTAINERS|STORAGE|XDG|SSL_CERT)_*|*_PROXY)", name,
                                FNM_EXTMATCH | FNM_CASEFOLD) == 0)
        return;
    o->variable = assignment;
    o->argument = arena_printf(mem, "--build-arg=%s", name);
}

static int fetch_option(struct sent_project *p, const struct compose_build *build,
                        struct build_option *o)
{
    const char *text = o->argument, *assignment = skip_prefix(text, "--build-arg=");
    const char *equals = strstr(text, "=/"), *copy = NULL;

    if (assignment)
        hide_build_argument(o, assignment, p->c->mem);
    else if (skip_prefix(text, "--ssh=") && !equals)
        return kith_failed(
            "%s: a build on a host cannot use the ssh agent: name a key file in build.ssh, or deploy with --ignore build.ssh",
            build->service);
    else if (fnmatch("--network=!(host|default)", text, FNM_EXTMATCH) == 0)
        return kith_failed(
            "%s: a build on a host uses the host's network: deploy with --ignore build.network",
            build->service);
    else if (equals && skip_prefix(text, "--build-context="))
        copy = fetch_context(p, equals + 1, /* ignore_file= */ NULL);
    else if (equals && fnmatch("--@(file|ignorefile|secret|ssh)=*", text, FNM_EXTMATCH) == 0)
        copy = mirror_path(p, equals + 1);
    if (copy)
        o->argument = arena_printf(p->c->mem, "%.*s=%s", (int)(equals - text), text, copy);
    return KITH_DONE;
}

static void fetch_main_context(struct sent_project *p, struct compose_build *build)
{
    const char *dockerfile = NULL;

    for (const struct build_option *o = build->options; o && !dockerfile; o = o->next)
        dockerfile = skip_prefix(o->argument, "--file=");
    const char *ignore_file = find_ignore_file(p, build->context, dockerfile);

    build->context = fetch_context(p, build->context, ignore_file);
    if (!ignore_file)
        return;
    /* The file may have excluded itself. */
    struct build_option *option = arena_alloc(p->c->mem, sizeof(*option));

    *option =
        (struct build_option){.key = "build.context",
                              .argument = arena_printf(p->c->mem, "--ignorefile=%s", ignore_file),
                              .next = build->options};
    build->options = option;
    build->options_n++;
}

int sent_project_fetch_builds(struct sent_project *p, struct compose_build *builds)
{
    for (struct compose_build *build = builds; build; build = build->next) {
        if (*build->context == '/' && get_file_type(p, build->context) != COMPOSE_DIRECTORY)
            return kith_failed("%s: the build context %s is not a directory", build->service,
                               build->context);
        if (*build->context == '/')
            fetch_main_context(p, build);
        for (struct build_option *o = build->options; o; o = o->next) {
            if (fetch_option(p, build, o))
                return KITH_FAILED;
        }
    }
    return KITH_DONE;
}
