#include "formats/compose/replay.h"

#include "core/wire/image_reference.h"
#include "formats/spec/encoding.h"
#include "lib/base/volume_names.h"

#include <errno.h>
#include <string.h>

static const struct compose_at no_position;

bool replay_open(struct replay *ret, struct compose_context *c,
                 const struct release_source *release)
{
    struct wire_error err;

    *ret = (struct replay){.c = c};
    wire_copy(c->mem, &release_source_struct, &ret->release, release);
    if (project_source_decode(&ret->source, ret->release.source, c->mem, &err) == 0 &&
        ret->source.paths_n && bytes_starts(ret->source.working_directory, bytes_str("/")))
        return true;
    compose_error(c, no_position, "the stored source is damaged: run `kith deploy`");
    return false;
}

/* ---- files ---- */

static const struct source_file *find_file(const struct replay *r, struct bytes path)
{
    /* Not COMPOSE_ABSENT, with which a new mount would silently become an empty volume. */
    static const struct source_file unknown = {.type = COMPOSE_SPECIAL};

    for (uint32_t i = 0; i < r->source.files_n; i++) {
        if (bytes_equal(r->source.files[i].path, path))
            return &r->source.files[i];
    }
    return &unknown;
}

static int read_stored(void *arg, const char *path, struct buf *ret)
{
    const struct replay *r = arg;
    const struct source_file *f = find_file(r, bytes_str(path));
    struct bytes text = bytes_equal_str(r->edited_path, path) ? r->edited_text : f->content;

    buf_append(ret, text.data, text.len);
    return f->has_content ? 0 : -ENODATA;
}

/* The source has the variables that were taken from the file. */
static int skip_variables(void *arg, const char *path, struct buf *ret)
{
    (void)arg, (void)path, (void)ret;
    return 0;
}

static enum compose_file_type get_stored_type(void *arg, const char *path)
{
    struct replay *r = arg;
    const struct source_file *f = find_file(r, bytes_str(path));

    if (!f->path.len && !r->source.standalone && strcmp(basename(path), ".env") != 0)
        r->unknown_path = arena_str(r->c->mem, bytes_str(path));
    return (enum compose_file_type)f->type;
}

static bool get_stored_info(void *arg, const char *path, struct compose_file_info *ret)
{
    const struct source_file *f = find_file(arg, bytes_str(path));

    *ret = (struct compose_file_info){f->uid, f->gid, f->mode, f->is_database};
    return f->has_info;
}

static struct bytes display_path(const struct replay *r, uint32_t i)
{
    struct bytes path = r->source.paths[i], directory = r->source.working_directory;

    if (path.len > directory.len && bytes_starts(path, directory) &&
        path.data[directory.len] == '/')
        return bytes_of(path.data + directory.len + 1, path.len - directory.len - 1);
    return path;
}

struct pair replay_show_file(const struct replay *r, uint32_t i)
{
    struct bytes content = find_file(r, r->source.paths[i])->content;
    struct buf text = {0};

    buf_append(&text, content.data, content.len);
    encoding_to_utf8(&text);
    content = arena_bytes(r->c->mem, buf_bytes(&text));
    buf_deinit(&text);
    return (struct pair){.key = display_path(r, i), .value = content};
}

bool replay_edit(struct replay *r, const char *path, struct bytes text)
{
    for (uint32_t i = 0; i < r->source.paths_n; i++) {
        if (!path || bytes_equal_str(display_path(r, i), path)) {
            r->edited_path = r->source.paths[i];
            r->edited_text = text;
            return true;
        }
    }
    compose_error(r->c, no_position, "the stored source has no Compose file with that path");
    return false;
}

/* ---- loading ---- */

static struct compose_list list_of(const struct bytes *items, uint32_t count, struct arena *mem)
{
    const char **texts = arena_array(mem, count, sizeof(*texts));

    for (uint32_t i = 0; i < count; i++)
        texts[i] = arena_str(mem, items[i]);
    return (struct compose_list){texts, count};
}

/* Variables that are stored by now, or were once, lose their recorded values. */
static void set_variables(struct compose_options *o, const struct replay *r,
                          const struct variable_list *variables)
{
    struct arena *mem = r->c->mem;
    const char **next = arena_array(mem, r->source.environment_n + 1, sizeof(*next));
    struct tree *stored = tree_new(r->c, TREE_MAP, no_position);

    for (uint32_t i = 0; i < r->source.stored_n; i++)
        tree_put(r->c, stored, arena_str(mem, r->source.stored[i]), TREE_NULL, "");
    for (uint32_t i = 0; i < variables->variables_n; i++)
        tree_put(r->c, stored, arena_str(mem, variables->variables[i].name), TREE_NULL, "");
    o->stored = stored->count ? stored : NULL;
    o->environment = next;
    for (uint32_t i = 0; i < r->source.environment_n; i++) {
        const char *entry = arena_str(mem, r->source.environment[i]);

        if (!tree_get(stored, arena_str(mem, bytes_of(entry, strcspn(entry, "=")))))
            *next++ = entry;
    }
}

static void refuse_new_layouts(const struct replay *r, const struct translated *services)
{
    for (uint32_t i = 0; i < services->count; i++) {
        struct bytes image = services->specs[i].container.image;
        bool is_known = !image_reference_is_layout(image);

        for (uint32_t k = 0; !is_known && k < r->release.images_n; k++)
            is_known = bytes_equal(r->release.images[k].reference, image) &&
                       r->release.images[k].digest.len;
        if (!is_known)
            compose_error(r->c, no_position, BYTES_FMT " " COMPOSE_NOT_STORED, BYTES_ARG(image));
    }
}

static void warn_of_limits(const struct replay *r, const struct compose_project *project,
                           const struct variable_list *variables)
{
    const struct tree *service;
    bool has_pending = r->edited_path.len > 0;

    for (uint32_t i = 0; i < variables->variables_n; i++)
        has_pending |= variables->variables[i].pending && variables->variables[i].plain;
    TREE_EACH (service, tree_get(project->model, "services")) {
        if (has_pending && tree_find(service, "build.args"))
            compose_warn(r->c, no_position,
                         "%s: a redeploy builds nothing, so new build arguments need `kith deploy`",
                         service->key);
    }
    if (r->source.services_n && project->inactive->count)
        compose_warn(
            r->c, no_position,
            "the last deploy named only some services, and the others keep their variables until `kith deploy`");
}

bool replay_load(struct replay *r, const char *stack, const struct variable_list *variables,
                 struct compose_project *project, struct translated *services,
                 struct translate_options *options)
{
    const struct project_source *s = &r->source;
    struct arena *mem = r->c->mem;
    struct compose_options o = {.files = {.read = read_stored,
                                          .read_variables = skip_variables,
                                          .type = get_stored_type,
                                          .describe = get_stored_info,
                                          .arg = r,
                                          .standalone = s->standalone},
                                .working_directory = arena_str(mem, s->working_directory),
                                .paths = list_of(s->paths, s->paths_n, mem),
                                .profiles = list_of(s->profiles, s->profiles_n, mem),
                                .services = list_of(s->services, s->services_n, mem),
                                .name = stack};

    *options =
        (struct translate_options){.ignore = list_of(s->ignore, s->ignore_n, mem),
                                   .publish = list_of(s->publish, s->publish_n, mem),
                                   .building = s->standalone ? BUILDING_REFUSED : BUILDING_NEVER};
    set_variables(&o, r, variables);
    r->recording = recording_new(r->c, &o);
    recording_use_variables(r->recording, variables);
    if (!recording_load(r->recording, project, services, options)) {
        if (r->unknown_path)
            compose_error(r->c, no_position, "%s " COMPOSE_NOT_STORED, r->unknown_path);
        return false;
    }
    services->is_replay = true;
    refuse_new_layouts(r, services);
    warn_of_limits(r, project, variables);
    return !r->c->errors_n;
}

/* ---- the request ---- */

static void restore_mount(const struct replay *r, const struct local_mount *m)
{
    for (uint32_t i = 0; i < r->source.mounts_n; i++) {
        const struct mount_spec *stored = &r->source.mounts[i].mount;

        if (!bytes_equal_str(r->source.mounts[i].path, m->path) || stored->kind != m->mount->kind ||
            !bytes_equal(stored->volume, m->mount->volume))
            continue;
        m->mount->content = stored->content;
        m->mount->seed = stored->seed;
        if (bytes_equal_str(stored->subpath, BLOB_SINGLE_FILE))
            m->mount->subpath = stored->subpath;
        return;
    }
    compose_error(r->c, no_position, "this mount of %s " COMPOSE_NOT_STORED, m->path);
}

static bool is_same_setting(const struct wire_struct *type, const void *a, const void *b)
{
    return a && b ? wire_equal(type, a, b) : a == b;
}

static void keep_settings(struct service_spec *spec, const struct source_service *before,
                          const struct deployed_mounts *deployed)
{
    const struct service_spec *current = deployed_mounts_find(deployed, spec->name);

    if (!current)
        return;
    if (current->backup && is_same_setting(&backup_spec_struct, spec->backup, before->backup))
        spec->backup = current->backup;
    if (current->copies && is_same_setting(&copies_spec_struct, spec->copies, before->copies))
        spec->copies = current->copies;
    if (spec->count != before->count || spec->every_host || spec->scale.max || spec->job.kind)
        return;
    for (uint32_t i = 0; i < deployed->stack->services_n; i++) {
        const struct stack_service *s = &deployed->stack->services[i];

        if (bytes_equal(s->service, spec->name) && s->desired)
            spec->count = s->desired;
    }
}

bool replay_build_request(struct replay *r, struct get_plan *ret,
                          const struct compose_project *project, struct translated *services,
                          struct translate_options *options, struct compose_resolver resolver)
{
    /* The stack's own list, like its pushed tags, has the images of the newest deploy, even after a rollback. */
    struct stack_info released = {.images = r->release.images, .images_n = r->release.images_n};

    resolver.deployed = &released;
    resolver.is_replay = true;
    if (!compose_resolve(services, r->c, project, options, &resolver))
        return false;
    for (const struct local_mount *m = services->local; m; m = m->next)
        restore_mount(r, m);
    if (r->c->errors_n || !compose_build_request(ret, r->c, project, services, options))
        return false;
    recording_finish(r->recording, project, services, options, ret);
    for (uint32_t i = 0; i < services->count; i++) {
        for (uint32_t k = 0; k < r->source.settings_n; k++) {
            if (bytes_equal(r->source.settings[k].name, services->specs[i].name))
                keep_settings(&services->specs[i], &r->source.settings[k], &options->mounts);
        }
    }
    ret->deployment.base = r->release.revision;
    ret->deployment.commit = r->release.commit;
    if (options->mounts.stack)
        ret->deployment.origin = options->mounts.stack->origin;
    return true;
}
