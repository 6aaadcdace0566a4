#include "formats/compose/standalone.h"

#include <errno.h>
#include <string.h>

#define DIRECTORY "/project"
#define FILE_PATH DIRECTORY "/compose.yaml"

struct source {
    struct bytes text;
    bool was_read;
};

static int read_once(void *arg, const char *path, struct buf *ret)
{
    struct source *source = arg;

    if (source->was_read || strcmp(path, FILE_PATH) != 0)
        return -ENOTSUP;
    source->was_read = true;
    buf_append(ret, source->text.data, source->text.len);
    return 0;
}

/* Not COMPOSE_ABSENT, with which an optional env_file would be dropped silently. */
static enum compose_file_type unknown_type(void *arg, const char *path)
{
    (void)arg, (void)path;
    return COMPOSE_SPECIAL;
}

/* Rejects references to local files that the loader itself does not read. */
static void refuse_paths(struct compose_context *c, const struct tree *model)
{
    static const char *const kinds[] = {"secrets", "configs"};
    const struct tree *service, *item;

    TREE_EACH (service, tree_get(model, "services")) {
        if (strncmp(tree_text(service, "image"), "oci:", 4) == 0)
            compose_error(c, tree_get(service, "image")->at, COMPOSE_NOT_STANDALONE);
        TREE_EACH (item, tree_get(service, "volumes")) {
            const struct tree *source = tree_get(item, "source");

            if (source && source->base != TREE_ABSOLUTE)
                compose_error(c, source->at, COMPOSE_NOT_STANDALONE);
        }
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        TREE_EACH (item, tree_get(model, kinds[i])) {
            if (tree_get(item, "file"))
                compose_error(c, tree_get(item, "file")->at, COMPOSE_NOT_STANDALONE);
        }
    }
}

void compose_limit_for_daemon(struct compose_context *c)
{
    c->max_nodes = STANDALONE_MAX_NODES;
    c->max_text_bytes = STANDALONE_MAX_TEXT_BYTES;
}

struct compose_options compose_prepare_standalone(struct compose_context *c,
                                                  const struct standalone_file *file)
{
    static const char *const paths[] = {FILE_PATH};
    struct source *source = arena_alloc(c->mem, sizeof(*source));

    source->text = file->text;
    compose_limit_for_daemon(c);
    return (struct compose_options){
        .files = {.read = read_once, .type = unknown_type, .arg = source, .standalone = true},
        .working_directory = DIRECTORY,
        .environment = file->variables,
        .paths = {paths, 1},
        .profiles = file->profiles,
        .name = file->name};
}

bool compose_check_standalone(const struct compose_project *project, struct compose_context *c)
{
    if (!project->named)
        compose_error(c, (struct compose_at){0}, "the project has no name: set `name`");
    refuse_paths(c, project->model);
    return !c->errors_n;
}

bool compose_load_standalone(struct compose_project *ret, struct compose_context *c,
                             const struct standalone_file *file)
{
    struct compose_options options = compose_prepare_standalone(c, file);

    return compose_load(ret, c, &options) && compose_check_standalone(ret, c);
}
