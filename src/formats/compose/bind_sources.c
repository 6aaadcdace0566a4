#include "formats/compose/bind_sources.h"

#include "core/wire/mount_traits.h"
#include "formats/compose/scalars.h"
#include "lib/base/volume_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define NAME_PART_MAX    100 /* of a path within a volume's name */
#define HASH_SUFFIX_LEN  10  /* two dots and eight digits */
#define FILE_SUFFIX      "..file"
#define GUESSED_DOTS_MAX 8u

enum compose_file_type bind_sources_type(const struct translation *t, const char *path)
{
    return t->project->files.type(t->project->files.arg, path);
}

const struct service_spec *deployed_mounts_find(const struct deployed_mounts *deployed,
                                                struct bytes name)
{
    for (uint32_t i = 0; i < deployed->specs_n; i++) {
        if (bytes_equal(deployed->specs[i].name, name))
            return &deployed->specs[i];
    }
    return NULL;
}

/* ---- names ---- */

static uint32_t hash_path(const char *path)
{
    uint32_t hash = 2166136261u; /* FNV-1a */

    for (; *path; path++)
        hash = (hash ^ (uint8_t)*path) * 16777619u;
    return hash;
}

static char name_character(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-' ? c : '.';
}

const char *bind_sources_name(struct arena *mem, const char *path)
{
    const char *relative = path + strspn(path, "/");
    char *name = arena_str(mem, bytes_str(relative));
    bool ambiguous = strlen(name) > NAME_PART_MAX;

    for (char *p = name; *p; p++) {
        ambiguous |= name_character(*p) == '.' && *p != '/';
        *p = name_character(*p);
    }
    return ambiguous ? arena_printf(mem, "%.*s..%08x", NAME_PART_MAX, name, hash_path(relative))
                     : name;
}

/* Tries the usual characters in place of each dot of `rest`, which is the end of `path`, until `path` has the hash. */
static bool guess_dots(char *path, char *rest, uint32_t hash, unsigned guesses_left)
{
    char *dot = strchr(rest, '.');

    if (!dot)
        return hash_path(path) == hash;
    for (const char *c = "/ ."; *c && guesses_left; c++) {
        *dot = *c;
        if (guess_dots(path, dot + 1, hash, guesses_left - 1))
            return true;
    }
    return false;
}

/* The inverse of bind_sources_name() for a path that begins with `start`, which ends with a slash or is empty. Returns
 * the rest of the path, "" if the name does not tell it, or NULL if the path is elsewhere. */
static const char *path_of_name(struct arena *mem, const char *name, const char *start)
{
    size_t len = strlen(name), start_len = strlen(start);
    const char *suffix = name + (len > HASH_SUFFIX_LEN ? len - HASH_SUFFIX_LEN : 0);
    bool has_hash = strncmp(suffix, "..", 2) == 0 &&
                    strspn(suffix + 2, "0123456789abcdef") == HASH_SUFFIX_LEN - 2;
    char *path = arena_str(mem, bytes_of(name, has_hash ? (size_t)(suffix - name) : len));

    for (size_t k = 0; k < start_len; k++) {
        if (path[k] != name_character(start[k]))
            return NULL;
        path[k] = start[k];
    }
    if (has_hash) {
        char *separator =
            path + (start_len ? start_len - 1 : 0); /* `data.old` is not below `data` */

        if (start_len)
            *separator = '.';
        if (!guess_dots(path, separator, (uint32_t)strtoul(suffix + 2, NULL, 16), GUESSED_DOTS_MAX))
            return "";
        return !start_len || *separator == '/' ? path + start_len : NULL;
    }
    for (char *dot = path + start_len; (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
    return !strstr(name, "..") && strcmp(bind_sources_name(mem, path), name) == 0 ? path + start_len
                                                                                  : NULL;
}

/* Returns `path` relative to `directory`, or NULL if it is not within that directory. */
static const char *relative_to(const char *directory, const char *path)
{
    size_t len = strcmp(directory, "/") == 0 ? 0 : strlen(directory);

    if (strncmp(directory, path, len) != 0 || (path[len] && path[len] != '/'))
        return NULL;
    return path + len + (path[len] == '/');
}

/* A local path in the terms of a volume's name, which does not depend on where the project is checked out. */
struct anchored_path {
    const char *anchor; /* with the project's name */
    const char *rest;
    bool is_home;
};

static struct anchored_path anchor_path(const struct translation *t, const char *path,
                                        enum tree_base base)
{
    const char *home = base == TREE_HOME ? interpolate_lookup(&t->project->scope, "HOME") : NULL;
    const char *from = t->project->directory, *name = t->project->name, *rest;
    unsigned up = 0;

    if (home && (rest = relative_to(home, path)) != NULL)
        return (struct anchored_path){arena_printf(t->mem, "%s_home", name), rest,
                                      /* is_home= */ true};
    for (; (rest = relative_to(from, path)) == NULL; up++)
        from = scalars_directory_of(t->mem, from);
    return (struct anchored_path){.anchor = up ? arena_printf(t->mem, "%s_up%u", name, up)
                                               : arena_printf(t->mem, "%s_dir", name),
                                  .rest = rest};
}

static const char *directory_volume_name(const struct translation *t, const char *path,
                                         enum tree_base base)
{
    struct anchored_path p = anchor_path(t, path, base);

    return arena_printf(t->mem, "%s%s%s", p.anchor, *p.rest || p.is_home ? "." : "",
                        bind_sources_name(t->mem, p.rest));
}

/* The suffix sets it apart from the volume that the path had while it was absent, which is a directory. */
static const char *file_volume_name(const struct translation *t, const struct tree *source)
{
    return arena_printf(t->mem, "%s" FILE_SUFFIX,
                        directory_volume_name(t, source->text, source->base));
}

/* Returns the volume that `root` would have, which is the source itself or a directory above it. */
static struct bind_volume volume_at(const struct translation *t, const struct tree *source,
                                    const char *root)
{
    const struct tree *named = tree_get(t->directories, root);
    const char *subpath = relative_to(root, source->text);

    if (strcmp(root, source->text) == 0) {
        const char *name = file_volume_name(t, named ? named : source);
        enum compose_file_type type = bind_sources_type(t, root);

        /* A database is rarely under version control, so another checkout lacks it. */
        if (type == COMPOSE_REGULAR || (type == COMPOSE_ABSENT && tree_get(t->volumes, name)))
            return (struct bind_volume){name, root, BLOB_SINGLE_FILE};
    }
    return (struct bind_volume){directory_volume_name(t, root, (named ? named : source)->base),
                                root, subpath};
}

/* Applies the rules 1 to 3. */
static struct bind_volume find_existing(const struct translation *t, const struct tree *source,
                                        const struct mount_spec *deployed)
{
    struct bind_volume mounted = {0}, unused = {0};

    for (const char *root = source->text; t->volumes->count;
         root = scalars_directory_of(t->mem, root)) {
        struct bind_volume v = volume_at(t, source, root);
        const struct tree *known = tree_get(t->volumes, v.name);

        if (deployed && bytes_equal_str(deployed->volume, v.name) &&
            bytes_equal_str(deployed->subpath, v.subpath))
            return v;
        if (known && !mounted.name && strcmp(known->text, "true") == 0)
            mounted = v;
        if (known && !unused.name)
            unused = v;
        if (strcmp(root, "/") == 0)
            break;
    }
    return mounted.name ? mounted : unused;
}

/* ---- collecting ---- */

static void collect_volumes(struct translation *t, const struct stack_info *stack)
{
    for (uint32_t i = 0; i < stack->volumes_n; i++)
        tree_put(t->c, t->volumes, arena_str(t->mem, stack->volumes[i]), TREE_BOOL, "false");
    for (uint32_t i = 0; i < stack->services_n; i++) {
        for (uint32_t k = 0; k < stack->services[i].volumes_n; k++)
            tree_put(t->c, t->volumes, arena_str(t->mem, stack->services[i].volumes[k]), TREE_BOOL,
                     "true");
    }
}

/* Most writable files are configuration that lacks `:ro`. They stay shipped, so that their services can fail over. */
static bool is_database(const struct translation *t, const struct tree *service,
                        const struct tree *item)
{
    const struct tree *source = tree_get(item, "source");
    const struct compose_files *files = &t->project->files;
    const struct mount_spec *deployed = mount_find(
        deployed_mounts_find(&t->options->mounts, translation_full_name(t, service->key)),
        bytes_str(scalars_join_path(t->mem, tree_text(item, "target"), ".")));
    struct compose_file_info info;
    const char *existing = find_existing(t, source, deployed).name;

    if (tree_get(t->volumes, file_volume_name(t, source)) ||
        (existing && deployed && bytes_equal_str(deployed->volume, existing)))
        return true;
    if ((deployed && mount_is_writable_file(deployed)) ||
        tree_is(service, "x-kith.data", "cache") || tree_is(service, "deploy.mode", "global"))
        return false;
    return files->describe && files->describe(files->arg, source->text, &info) && info.is_database;
}

/* Whether the mount needs a volume. */
static bool holds_data(const struct translation *t, const struct tree *service,
                       const struct tree *item)
{
    const struct tree *source = tree_get(item, "source");
    enum compose_file_type type = bind_sources_type(t, source->text);

    if (type == COMPOSE_ABSENT || tree_is_true(item, "read_only"))
        return type == COMPOSE_ABSENT;
    return type == COMPOSE_DIRECTORY || (type == COMPOSE_REGULAR && is_database(t, service, item));
}

void bind_sources_collect(struct translation *t)
{
    const struct tree *service, *item;

    t->directories = tree_new(t->c, TREE_MAP, t->project->model->at);
    t->volumes = tree_new(t->c, TREE_MAP, t->project->model->at);
    t->volume_users = tree_new(t->c, TREE_MAP, t->project->model->at);
    if (t->options->mounts.stack)
        collect_volumes(t, t->options->mounts.stack);
    TREE_EACH (service, t->project->enabled) {
        TREE_EACH (item, tree_get(service, "volumes")) {
            const struct tree *source = tree_get(item, "source");

            if (!source)
                continue;
            const struct tree *user = tree_get(t->volume_users, source->text);

            if (tree_is(item, "type", "volume"))
                tree_put(t->c, t->volume_users, source->text, TREE_TEXT,
                         !user || strcmp(user->text, service->key) == 0 ? service->key : "");
            if (source->base != TREE_ABSOLUTE && holds_data(t, service, item))
                tree_set(t->c, t->directories, source->text, tree_copy(t->c, source));
        }
    }
}

/* ---- resolving ---- */

/* Returns the outermost path that contains `path` and holds data, or NULL. */
static const struct tree *find_outermost(const struct translation *t, const char *path)
{
    const struct tree *outermost = tree_get(t->directories, path);

    while (strcmp(path, "/") != 0) {
        path = scalars_directory_of(t->mem, path);
        outermost = tree_get(t->directories, path) ? tree_get(t->directories, path) : outermost;
    }
    return outermost;
}

struct bind_volume bind_sources_resolve(const struct translation *t, const struct tree *source,
                                        const struct mount_spec *deployed)
{
    const struct tree *outermost = find_outermost(t, source->text);

    /* A deployed copy of a file may have writes, which a volume would hide. */
    if (!outermost || (deployed && mount_is_writable_file(deployed) &&
                       bind_sources_type(t, source->text) == COMPOSE_REGULAR))
        return (struct bind_volume){0};
    struct bind_volume existing = find_existing(t, source, deployed);

    return existing.name ? existing : volume_at(t, source, outermost->text);
}

static void add_below(const struct translation *t, struct tree *below, const struct tree *source,
                      const char *path)
{
    struct tree *inner = tree_copy(t->c, source);

    inner->text = scalars_join_path(t->mem, source->text, path);
    tree_set(t->c, below, path, inner);
}

/* Returns as path_of_name(), for the volume's path relative to `source`. */
static const char *path_of_volume(const struct translation *t, const struct tree *source,
                                  const char *volume)
{
    struct anchored_path p = anchor_path(t, source->text, source->base);
    const char *prefix = arena_printf(t->mem, "%s.", p.anchor);
    struct bytes name = bytes_str(volume);

    if (!bytes_starts(name, bytes_str(prefix)) || strstr(volume, ".old-") ||
        strcmp(volume, directory_volume_name(t, source->text, source->base)) == 0)
        return NULL;
    name = bytes_str(volume + strlen(prefix));
    if (name.len > strlen(FILE_SUFFIX) &&
        strcmp(volume + strlen(volume) - strlen(FILE_SUFFIX), FILE_SUFFIX) == 0)
        name.len -= strlen(FILE_SUFFIX);
    return path_of_name(t->mem, arena_str(t->mem, name),
                        *p.rest ? arena_printf(t->mem, "%s/", p.rest) : "");
}

static bool is_named_by_file(const struct translation *t, const char *volume)
{
    const struct tree *item;

    TREE_EACH (item, t->directories) {
        if (strcmp(volume, directory_volume_name(t, item->text, item->base)) == 0 ||
            strcmp(volume, file_volume_name(t, item)) == 0)
            return true;
    }
    return false;
}

const struct tree *bind_sources_below(struct translation *t, const struct tree *source)
{
    struct tree *below = tree_new(t->c, TREE_MAP, source->at);
    const struct tree *volumes = find_outermost(t, source->text) ? t->volumes : NULL, *item;

    /* The file may no longer name the path of a volume. */
    TREE_EACH (item, volumes) {
        const char *path = path_of_volume(t, source, item->key);

        if (path && *path)
            add_below(t, below, source, path);
        else if (path && !is_named_by_file(t, item->key))
            translation_note(
                t,
                "%s does NOT show the live data of the volume %s; to see them, mount its path too",
                source->text, item->key);
    }
    TREE_EACH (item, t->directories) {
        const char *path = relative_to(source->text, item->text);

        if (path && *path)
            tree_set(t->c, below, path, tree_copy(t->c, item));
    }
    return below;
}
