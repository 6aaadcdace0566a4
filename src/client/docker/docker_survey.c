#include "client/docker/docker_survey.h"

#include "formats/view/rfc3339.h"
#include "lib/base/buf.h"
#include "lib/base/volume_names.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define LABEL         "com.docker.compose."
#define INSPECT_TRIES 3 /* the command fails if a container is removed meanwhile */

static const char *read_text(const json_t *object, const char *key, struct arena *mem)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? arena_str(mem, bytes_str(text)) : "";
}

static int64_t read_time_ms(const json_t *object, const char *key, struct arena *mem)
{
    int64_t ms;

    return rfc3339_read(read_text(object, key, mem), &ms) ? ms : 0;
}

static struct docker_texts split_text(const char *text, const char *separator, struct arena *mem)
{
    char *rest = arena_str(mem, bytes_str(text));
    struct docker_texts all = {.items = arena_array(mem, strlen(text) / 2 + 2, sizeof(char *))};

    for (const char *item; (item = strsep(&rest, separator)) != NULL;) {
        if (*item)
            all.items[all.count++] = item;
    }
    return all;
}

/* The strings of an array, or the keys of an object. */
static struct docker_texts read_texts(json_t *list, struct arena *mem)
{
    size_t count = json_array_size(list) + json_object_size(list), i;
    struct docker_texts all = {.items = arena_array(mem, count + 1, sizeof(char *))};
    const char *key;
    json_t *value;

    json_array_foreach(list, i, value)
    {
        if (json_is_string(value))
            all.items[all.count++] = arena_str(mem, bytes_str(json_string_value(value)));
    }
    json_object_foreach(list, key, value) all.items[all.count++] = arena_str(mem, bytes_str(key));
    return all;
}

static void add_port(struct buf *ports, const char *text)
{
    unsigned long number = text ? strtoul(text, NULL, 10) : 0;

    if (number && number <= UINT16_MAX)
        buf_append(ports, &(uint16_t){(uint16_t)number}, sizeof(uint16_t));
}

static struct docker_ports finish_ports(struct buf *ports, struct arena *mem)
{
    struct docker_ports all = {.count = (uint32_t)(ports->len / sizeof(uint16_t))};

    all.items = arena_array(mem, all.count + 1, sizeof(uint16_t));
    if (all.count)
        memcpy(all.items, ports->data, ports->len);
    buf_deinit(ports);
    return all;
}

static void read_ports(struct docker_container *c, const json_t *inspected, struct arena *mem)
{
    struct buf published = {0}, exposed = {0};
    json_t *bindings, *binding;
    const char *port;
    size_t i;

    json_object_foreach(json_object_get(json_object_get(inspected, "HostConfig"), "PortBindings"),
                        port, bindings)
    {
        json_array_foreach(bindings, i, binding)
            add_port(&published, json_string_value(json_object_get(binding, "HostPort")));
    }
    json_object_foreach(json_object_get(json_object_get(inspected, "Config"), "ExposedPorts"), port,
                        bindings)
    {
        if (!strchr(port, '/') || strstr(port, "/tcp"))
            add_port(&exposed, port);
    }
    c->published = finish_ports(&published, mem);
    c->exposed = finish_ports(&exposed, mem);
}

static int compare_targets(const void *a, const void *b)
{
    return strcmp(((const struct docker_mount *)a)->target,
                  ((const struct docker_mount *)b)->target);
}

/* Docker lists a container's mounts in a different order each time. */
static void read_mounts(struct docker_container *c, const json_t *mounts, struct arena *mem)
{
    const json_t *m;
    size_t i;

    c->mounts = arena_array(mem, json_array_size(mounts) + 1, sizeof(*c->mounts));
    json_array_foreach(mounts, i, m) c->mounts[c->mounts_n++] =
        (struct docker_mount){.type = read_text(m, "Type", mem),
                              .volume = read_text(m, "Name", mem),
                              .source = read_text(m, "Source", mem),
                              .target = read_text(m, "Destination", mem),
                              .is_writable = json_is_true(json_object_get(m, "RW"))};
    qsort(c->mounts, c->mounts_n, sizeof(*c->mounts), compare_targets);
}

static const char *read_restart_policy(const json_t *inspected, struct arena *mem)
{
    const json_t *policy =
        json_object_get(json_object_get(inspected, "HostConfig"), "RestartPolicy");
    const char *name = read_text(policy, "Name", mem);
    json_int_t retries = json_integer_value(json_object_get(policy, "MaximumRetryCount"));

    if (strcmp(name, "on-failure") == 0 && retries > 0)
        return arena_printf(mem, "%s:%lld", name, (long long)retries);
    return *name ? name : "no";
}

/* An image that Compose has built passes the labels `project` and `service` on to any container. Only Compose's own
 * containers have `oneoff`. */
static void read_labels(struct docker_container *c, const json_t *labels, struct arena *mem)
{
    bool is_service = strcmp(read_text(labels, LABEL "oneoff", mem), "False") == 0;

    c->project = is_service ? read_text(labels, LABEL "project", mem) : "";
    c->service = is_service ? read_text(labels, LABEL "service", mem) : "";
    c->directory = read_text(labels, LABEL "project.working_dir", mem);
    c->files = split_text(read_text(labels, LABEL "project.config_files", mem), ",", mem);
    c->env_files = split_text(read_text(labels, LABEL "project.environment_file", mem), ",", mem);
}

static struct docker_container read_container(const json_t *inspected, struct arena *mem)
{
    const json_t *config = json_object_get(inspected, "Config");
    const json_t *state = json_object_get(inspected, "State");
    const char *name = read_text(inspected, "Name", mem);
    struct docker_container c = {
        .id = read_text(inspected, "Id", mem),
        .name = name + (*name == '/'),
        .image_id = read_text(inspected, "Image", mem),
        .is_running = json_is_true(json_object_get(state, "Running")),
        .is_paused = json_is_true(json_object_get(state, "Paused")),
        .has_failed = json_is_true(json_object_get(state, "Restarting")) ||
                      json_integer_value(json_object_get(state, "ExitCode")) != 0,
        .restart = read_restart_policy(inspected, mem),
        .pid = (int)json_integer_value(json_object_get(state, "Pid")),
        .created_ms = read_time_ms(inspected, "Created", mem),
        .started_ms = read_time_ms(state, "StartedAt", mem),
        .env = read_texts(json_object_get(config, "Env"), mem),
        .networks = read_texts(
            json_object_get(json_object_get(inspected, "NetworkSettings"), "Networks"), mem)};

    read_labels(&c, json_object_get(config, "Labels"), mem);
    read_mounts(&c, json_object_get(inspected, "Mounts"), mem);
    read_ports(&c, inspected, mem);
    return c;
}

static int compare_starts(const void *a, const void *b)
{
    const struct docker_container *x = a, *y = b;

    return x->started_ms != y->started_ms ? (x->started_ms > y->started_ms ? 1 : -1)
                                          : strcmp(x->name, y->name);
}

/* Returns an array, or NULL. */
static json_t *inspect_objects(struct docker_engine *e, const char *kind, const char *const *names)
{
    const char *text =
        docker_engine_run(e, DOCKER_QUERY_US, DOCKER_COMMAND(kind, "inspect", "--"), names);
    json_t *all = text ? json_loads(text, JSON_ALLOW_NUL, NULL) : NULL;

    if (json_array_size(all))
        return all;
    if (text)
        e->why = arena_printf(e->mem, "`docker %s inspect` has printed no list in JSON", kind);
    json_decref(all);
    return NULL;
}

static bool read_containers(struct docker_survey *ret, struct docker_engine *e)
{
    json_t *all = NULL, *one;
    size_t i;

    for (int tries = 0; !all && tries < INSPECT_TRIES; tries++) {
        const char *ids = docker_engine_run(
            e, DOCKER_QUERY_US, DOCKER_COMMAND("ps", "--all", "--quiet", "--no-trunc"), NULL);

        if (!ids || !*ids)
            return ids != NULL;
        all = inspect_objects(e, "container", split_text(ids, "\n", e->mem).items);
    }
    if (!all)
        return false;
    ret->containers = arena_array(e->mem, json_array_size(all), sizeof(*ret->containers));
    json_array_foreach(all, i, one) ret->containers[ret->count++] = read_container(one, e->mem);
    qsort(ret->containers, ret->count, sizeof(*ret->containers), compare_starts);
    json_decref(all);
    return true;
}

bool docker_survey_read(struct docker_survey *ret, struct docker_engine *e)
{
    const char *names =
        docker_engine_run(e, DOCKER_QUERY_US, DOCKER_COMMAND("volume", "ls", "--quiet"), NULL);

    *ret = (struct docker_survey){0};
    if (!names || !read_containers(ret, e))
        return false;
    ret->volumes = split_text(names, "\n", e->mem);
    ret->is_local = docker_engine_is_local(e);
    return true;
}

bool docker_survey_inspect_volume(struct docker_volume *ret, struct docker_engine *e,
                                  const char *name)
{
    json_t *all = inspect_objects(e, "volume", (const char *const[]){name, NULL});
    const json_t *volume = json_array_get(all, 0);

    *ret = (struct docker_volume){.name = name,
                                  .driver = read_text(volume, "Driver", e->mem),
                                  .path = read_text(volume, "Mountpoint", e->mem),
                                  .has_options =
                                      json_object_size(json_object_get(volume, "Options")) > 0};
    bool found = all != NULL;

    json_decref(all);
    return found;
}

const struct docker_container *docker_survey_find(const struct docker_survey *survey,
                                                  const char *id)
{
    DOCKER_CONTAINERS_FOREACH (c, survey) {
        if (strcmp(c->id, id) == 0)
            return c;
    }
    return NULL;
}

bool docker_texts_have(struct docker_texts all, const char *text)
{
    for (uint32_t i = 0; i < all.count; i++) {
        if (strcmp(all.items[i], text) == 0)
            return true;
    }
    return false;
}

bool docker_mount_is_anonymous(const struct docker_mount *m)
{
    return blob_digest_is_valid(bytes_str(m->volume));
}
