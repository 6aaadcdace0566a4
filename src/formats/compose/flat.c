#include "formats/compose/flat.h"

#include "formats/compose/key_table.h"
#include "formats/compose/translation.h"
#include "formats/spec/keys/service_keys.h"
#include "formats/spec/signals.h"
#include "lib/base/name_syntax.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define DOCKER_CHECK_MS 30000 /* the default interval and timeout */

/* The keys that are imported, or that make no difference, each between spaces. A final dot means that the keys below it
 * are listed separately. */
static const char imported_keys[] =
    " image build command entrypoint environment ports expose depends_on links restart labels "
    "label_file user working_dir stop_signal stop_grace_period scale mem_limit mem_reservation cpus "
    "cpu_quota cpu_period pids_limit extra_hosts privileged container_name init profiles "
    "volumes. volumes.type volumes.source volumes.target volumes.read_only volumes.bind. volumes.volume. "
    "healthcheck. healthcheck.test healthcheck.interval healthcheck.timeout healthcheck.retries "
    "healthcheck.disable deploy. deploy.replicas deploy.mode deploy.placement. deploy.restart_policy. "
    "deploy.restart_policy.condition deploy.resources. deploy.resources.limits "
    "deploy.resources.reservations. deploy.resources.reservations.cpus "
    "deploy.resources.reservations.memory ";

void flat_add_note(struct flattening *f, const struct tree *service, const char *format, ...)
{
    struct buf line = {0};
    va_list args;

    if (service)
        buf_printf(&line, "%s: ", service->key);
    va_start(args, format);
    buf_vprintf(&line, format, args);
    va_end(args);
    for (size_t i = 0; i < line.len; i++) /* a note becomes one line of comment */
        line.data[i] = line.data[i] < 0x20 ? '?' : line.data[i];
    tree_put(f->c, f->notes, arena_str(f->c->mem, buf_bytes(&line)), TREE_NULL, "");
    buf_deinit(&line);
}

static void find_omitted_keys(struct compose_context *c, const struct tree *node,
                              const char *prefix, struct tree *found)
{
    const struct tree *item;

    TREE_EACH (item, node) {
        const char *path = arena_printf(c->mem, "%s%s", prefix, item->key);
        bool default_network = strcmp(path, "networks") == 0 && item->count == 1 &&
                               tree_get(item, "default") && !item->items[0]->count;

        if (node->kind == TREE_LIST)
            find_omitted_keys(c, item, prefix, found);
        else if (strstr(imported_keys, arena_printf(c->mem, " %s. ", path)))
            find_omitted_keys(c, item, arena_printf(c->mem, "%s.", path), found);
        else if (!strstr(imported_keys, arena_printf(c->mem, " %s ", path)) && !default_network &&
                 (!compose_key_is_extension(item->key) || strcmp(item->key, "x-kith") == 0))
            tree_put(c, found, path, TREE_NULL, "");
    }
}

static void note_omitted_keys(struct flattening *f, const struct tree *service)
{
    struct tree *found = tree_new(f->c, TREE_MAP, service->at), *item;
    struct buf names = {0};

    find_omitted_keys(f->c, service, "", found);
    TREE_EACH (item, found)
        buf_printf(&names, "%s%s", names.len ? ", " : "", item->key);
    if (names.len)
        flat_add_note(f, service, "omitted: %s", buf_cstr(&names));
    buf_deinit(&names);
}

/* ---- the program ---- */

static void append_words(struct arena *mem, const struct tree *list, uint32_t from,
                         struct bytes *argv, uint32_t *n)
{
    for (uint32_t i = from; i < tree_count(list); i++)
        argv[(*n)++] = compose_escape(mem, bytes_str(list->items[i]->text));
}

static void read_program(struct arena *mem, const struct tree *service, struct service_spec *spec)
{
    const struct tree *entrypoint = tree_get(service, "entrypoint");
    const struct tree *command = tree_get(service, "command");
    struct bytes *argv =
        arena_array(mem, tree_count(entrypoint) + tree_count(command), sizeof(*argv));

    append_words(mem, entrypoint, 0, argv, &spec->argv_n);
    if (spec->argv_n == 1 && !argv[0].len) /* [""] means no entrypoint, not even the image's */
        spec->argv_n = 0;
    append_words(mem, command, 0, argv, &spec->argv_n);
    spec->argv = argv;
    spec->container.use_entrypoint = !entrypoint && command;
    spec->container.workdir = bytes_str(tree_text(service, "working_dir"));
    spec->user = bytes_str(tree_text(service, "user"));
}

static void read_env_and_labels(const struct flattening *f, const struct tree *service,
                                struct service_spec *spec)
{
    const struct tree *variables = tree_get(service, "environment"), *item;
    const struct tree *labels = tree_get(service, "labels");
    struct pair *env = arena_array(f->c->mem, tree_count(variables), sizeof(*env));
    struct pair *meta = arena_array(f->c->mem, tree_count(labels) + 1, sizeof(*meta));

    TREE_EACH (item, variables) {
        if (item->kind != TREE_NULL)
            env[spec->env_n++] = (struct pair){bytes_str(item->key),
                                               compose_escape(f->c->mem, bytes_str(item->text))};
    }
    TREE_EACH (item, labels) {
        if (strcmp(item->key, IMPORTED_FROM) != 0)
            meta[spec->meta_n++] = (struct pair){bytes_str(item->key), bytes_str(item->text)};
    }
    meta[spec->meta_n++] = (struct pair){bytes_str(IMPORTED_FROM), bytes_str(f->project->name)};
    spec->env = env;
    spec->meta = meta;
}

static void read_healthcheck(struct arena *mem, const struct tree *health, struct check_spec *check)
{
    const struct tree *test = tree_get(health, "test");
    struct bytes *argv = arena_array(mem, tree_count(test) + 1, sizeof(*argv));
    int64_t retries = tree_int(health, "retries", 0);

    if (tree_count(test) < 2 || strcmp(test->items[0]->text, "NONE") == 0 ||
        tree_is_true(health, "disable"))
        return;
    if (strcmp(test->items[0]->text, "CMD-SHELL") == 0) {
        argv[check->argv_n++] = bytes_str("/bin/sh");
        argv[check->argv_n++] = bytes_str("-c");
    }
    append_words(mem, test, 1, argv, &check->argv_n);
    check->kind = CHECK_KIND_EXEC;
    check->argv = argv;
    check->interval_ms = translation_ms(health, "interval", DOCKER_CHECK_MS);
    check->timeout_ms = translation_ms(health, "timeout", DOCKER_CHECK_MS);
    if (retries > 0)
        check->failure_threshold = retries < 1000 ? (uint32_t)retries : 1000;
}

/* Without the key `restart` the service is restarted, as is the default in a service file. */
static void read_restart_and_stop(struct flattening *f, const struct tree *service,
                                  struct service_spec *spec)
{
    const char *condition = tree_text(service, "deploy.restart_policy.condition");
    const char *restart = *condition ? condition : tree_text(service, "restart");
    const struct tree *signal = tree_get(service, "stop_signal");

    if (!strcmp(restart, "no") || !strcmp(restart, "none") || !strcmp(restart, "false"))
        spec->on_exit = ON_EXIT_NEVER;
    if (strncmp(restart, "on-failure", 10) == 0) {
        spec->on_exit = ON_EXIT_ON_FAILURE;
        spec->restart.max = restart[10] ? (uint16_t)strtoul(restart + 11, NULL, 10) : 0;
    }
    if (signal && !signals_parse(bytes_str(signal->text)))
        compose_error(f->c, signal->at, "stop_signal: there is no signal %s", signal->text);
    else if (signal)
        spec->stop.signal = signals_parse(bytes_str(signal->text));
    spec->stop.grace_ms = translation_ms(service, "stop_grace_period", spec->stop.grace_ms);
}

/* ---- volumes ---- */

static void note_named_volume(struct flattening *f, const struct tree *service,
                              const struct service_spec *spec, const char *name)
{
    const struct tree *declared = tree_get(tree_get(f->project->model, "volumes"), name);
    const struct tree *other = name_index_add(&f->first_users, bytes_str(name), service, f->c->mem);

    if (other && other != service)
        flat_add_note(f, service, "the volume %s is not shared with %s: each has its own directory",
                      name, other->key);
    if (spec->count > 1 || spec->every_host)
        flat_add_note(f, service,
                      "the volume %s is not shared by the replicas: each has its own directory",
                      name);
    if (tree_is_true(declared, "external") || tree_get(declared, "driver_opts"))
        flat_add_note(f, service,
                      "the volume %s starts empty: external and driver_opts are omitted", name);
}

static void read_volumes(struct flattening *f, const struct tree *service,
                         struct service_spec *spec)
{
    const struct tree *all = tree_get(service, "volumes"), *item;
    struct volume_spec *volumes = arena_array(f->c->mem, tree_count(all), sizeof(*volumes));

    spec->container.volumes = volumes;
    TREE_EACH (item, all) {
        const char *source = tree_text(item, "source");
        bool bind = tree_is(item, "type", "bind"), read_only = tree_is_true(item, "read_only");

        if (!bind && !tree_is(item, "type", "volume")) {
            flat_add_note(f, service, "omitted: the mount at %s", tree_text(item, "target"));
            continue;
        }
        volumes[spec->container.volumes_n++] = (struct volume_spec){
            bytes_str(tree_text(item, "target")), bytes_str(bind ? source : ""), read_only};
        if (!bind || !read_only) /* on another host the mount would start empty */
            spec->data = DATA_KIND_PERSISTENT;
        if (bind && strstr(source, "/docker.sock"))
            flat_add_note(f, service,
                          "it mounts Docker's socket, and cannot work without a Docker engine");
        else if (bind)
            flat_add_note(f, service, "%s must exist on every host that runs it", source);
        else if (*source)
            note_named_volume(f, service, spec, source);
    }
}

static void note_image_omissions(struct flattening *f, const struct tree *service,
                                 const struct service_spec *spec,
                                 const struct image_metadata *image)
{
    if (!image) {
        flat_add_note(f, service,
                      "its image could not be read, so its ports and volumes are not known");
        return;
    }
    for (uint32_t i = 0; i < image->volumes_n; i++) {
        bool mounted = false;

        for (uint32_t k = 0; k < spec->container.volumes_n; k++)
            mounted |= bytes_equal(spec->container.volumes[k].target, image->volumes[i]);
        if (!mounted)
            flat_add_note(f, service,
                          "its image keeps data in " BYTES_FMT
                          ", which has no volume: the data is lost at each restart",
                          BYTES_ARG(image->volumes[i]));
    }
    if (image->test_n > 1 && !tree_get(service, "healthcheck"))
        flat_add_note(f, service, "omitted: the health check of its image");
    if (image->stop_signal.len && !tree_get(service, "stop_signal"))
        flat_add_note(f, service, "omitted: the stop signal " BYTES_FMT " of its image",
                      BYTES_ARG(image->stop_signal));
}

/* ---- services ---- */

static struct bytes to_dns_label(struct arena *mem, const char *name)
{
    char *label = arena_alloc(mem, 64);
    size_t len = 0;

    for (; *name && len < 63; name++) {
        if (isalnum((unsigned char)*name) || len)
            label[len++] =
                (char)(isalnum((unsigned char)*name) ? tolower((unsigned char)*name) : '-');
    }
    while (len && label[len - 1] == '-')
        len--;
    return bytes_of(label, len);
}

static void read_service(struct flattening *f, uint32_t i)
{
    const struct tree *service = f->services->items[i];
    struct service_spec *spec = &f->specs[i];
    bool duplicate = false;

    *spec = service_defaults;
    spec->name = to_dns_label(f->c->mem, service->key);
    for (uint32_t k = 0; k < i; k++)
        duplicate |= bytes_equal(f->specs[k].name, spec->name);
    if (duplicate || !spec->name.len)
        compose_error(f->c, service->key_at,
                      "services.%s: cannot derive a unique name: Kith's names have lower case "
                      "letters, digits and inner hyphens",
                      service->key);
    spec->container.image = bytes_str(tree_text(service, "image"));
    if (!spec->container.image.len)
        compose_error(f->c, service->key_at,
                      "services.%s: it has no image: build one, and add `image: NAME`",
                      service->key);
    else if (tree_get(service, "build"))
        flat_add_note(f, service, "build: omitted; image is used");
    if (tree_is_true(service, "privileged"))
        compose_error(f->c, tree_get(service, "privileged")->key_at,
                      "privileged: a container cannot be imported with it: use `kith deploy`");
    read_program(f->c->mem, service, spec);
    read_env_and_labels(f, service, spec);
    read_healthcheck(f->c->mem, tree_get(service, "healthcheck"), &spec->check);
    read_restart_and_stop(f, service, spec);
    translate_resources(service, spec);
    read_volumes(f, service, spec);
    note_omitted_keys(f, service);
}

bool compose_flatten(struct flat_services *ret, struct compose_context *c,
                     const struct compose_project *project, const struct image_metadata *images,
                     uint32_t images_n)
{
    const struct tree *services = tree_get(project->model, "services"), *service;
    struct flattening f = {.c = c,
                           .project = project,
                           .services = services,
                           .specs = arena_array(c->mem, services->count, sizeof(*f.specs)),
                           .notes = tree_new(c, TREE_MAP, services->at)};
    struct wire_error err;

    TREE_EACH (service, project->inactive)
        flat_add_note(&f, service, "omitted: it has profiles, and none of them is active");
    TREE_EACH (service, services)
        read_service(&f, service_i);
    TREE_EACH (service, services) {
        const struct image_metadata *image = NULL;

        for (uint32_t i = 0; i < images_n; i++) {
            if (images[i].digest.len &&
                bytes_equal(images[i].reference, f.specs[service_i].container.image))
                image = &images[i];
        }
        flat_infer_relations(&f, service_i, image);
        note_image_omissions(&f, service, &f.specs[service_i], image);
        if (wire_check(&service_spec_struct, &f.specs[service_i], &err))
            compose_error(c, service->key_at,
                          "services.%s: too large for a service file (%s %s): use `kith deploy`",
                          service->key, err.field, err.why);
    }
    *ret = (struct flat_services){f.specs, services->count, f.notes};
    return !c->errors_n;
}
