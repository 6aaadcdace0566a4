#include "spec/compose_parts.h"

#include "spec/units.h"

#include <string.h>

/* ---- forms ---- */

struct bytes compose_value(struct compose_reading *r, const struct yaml_node *node)
{
    struct bytes ret = {0};
    struct buf why = {0};

    if (node->kind == YAML_MAP || node->kind == YAML_LIST)
        spec_error(r->errors, node->at, BYTES_FMT ": this is a text, not %s", BYTES_ARG(node->key),
                   yaml_kind_name(node->kind));
    else if (node->kind == YAML_TEXT && compose_interpolate(&r->text, node->text, &ret, &why))
        spec_error(r->errors, node->at, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return ret;
}

uint32_t compose_list(struct compose_reading *r, const struct yaml_node *node, struct bytes *ret,
                      uint32_t max)
{
    uint32_t n = 0;

    if (node->kind == YAML_TEXT) {
        n = compose_words(r->text.mem, compose_value(r, node), ret, max);
        if (n == UINT32_MAX)
            spec_error(r->errors, node->at,
                       BYTES_FMT ": a quote in it has no end, or it is too long",
                       BYTES_ARG(node->key));
        return n == UINT32_MAX ? 0 : n;
    }
    for (const struct yaml_node *item = node->items; item && n < max; item = item->next)
        ret[n++] = compose_value(r, item);
    return n;
}

static uint32_t put_pair(struct pair *ret, uint32_t n, uint32_t max, struct pair p)
{
    for (uint32_t i = 0; i < n; i++) {
        if (bytes_equal(ret[i].key, p.key)) {
            ret[i].value = p.value;
            return n;
        }
    }
    if (n < max)
        ret[n++] = p;
    return n;
}

/* NAME=VALUE, or NAME alone. False: it has no value anywhere. */
static bool split_pair(struct compose_reading *r, struct bytes text, struct pair *ret)
{
    const uint8_t *equals = text.len ? memchr(text.data, '=', text.len) : NULL;

    if (equals) {
        size_t len = (size_t)(equals - text.data);

        *ret = (struct pair){bytes_of(text.data, len), bytes_of(equals + 1, text.len - len - 1)};
        return len != 0;
    }
    const char *value = r->text.world->variable(r->text.world->arg, arena_str(r->text.mem, text));

    *ret = (struct pair){text, bytes_str(value ? value : "")};
    return value != NULL;
}

uint32_t compose_pairs(struct compose_reading *r, const struct yaml_node *node, struct pair *ret,
                       uint32_t n, uint32_t max)
{
    const struct yaml_node *merged = node->kind == YAML_MAP ? yaml_get(node, "<<") : NULL;

    if (merged && merged->kind == YAML_MAP)
        n = compose_pairs(r, merged, ret, n, max);
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        struct pair p = {item->key, {0}};
        bool has = true;

        if (bytes_equal_str(item->key, "<<"))
            continue;
        if (node->kind == YAML_LIST)
            has = split_pair(r, compose_value(r, item), &p);
        else if (item->kind == YAML_NULL)
            has = split_pair(r, item->key, &p);
        else
            p.value = compose_value(r, item);
        if (has)
            n = put_pair(ret, n, max, p);
    }
    return n;
}

void compose_duration(struct compose_reading *r, const struct yaml_node *map, const char *key,
                      uint32_t *ret_ms)
{
    const struct yaml_node *node = compose_get(map, key);
    int64_t us;

    if (!node)
        return;
    if (units_duration_us(compose_value(r, node), &us) || us < 1000 ||
        us / 1000 > (int64_t)24 * 3600 * 1000)
        spec_error(r->errors, node->at, "%s: a time is 30s or 1m30s, up to a day", key);
    else
        *ret_ms = (uint32_t)(us / 1000);
}

/* ---- environment ---- */

static const char *in_folder(const struct compose_reading *r, struct bytes path)
{
    const struct compose_world *world = r->text.world;
    const char *home = world->variable(world->arg, "HOME");

    if (path.len && path.data[0] == '/')
        return arena_str(r->text.mem, path);
    if (home && (bytes_starts(path, bytes_str("~/")) || bytes_equal_str(path, "~")))
        return arena_printf(r->text.mem, "%s" BYTES_FMT, home,
                            BYTES_ARG(bytes_of(path.data + 1, path.len - 1)));
    while (bytes_starts(path, bytes_str("./")))
        path = bytes_of(path.data + 2, path.len - 2);
    if (!path.len || bytes_equal_str(path, "."))
        return world->folder;
    return arena_printf(r->text.mem, "%s/" BYTES_FMT, world->folder, BYTES_ARG(path));
}

static uint32_t read_env_file(struct compose_reading *r, const struct yaml_node *node,
                              struct pair *env, uint32_t n)
{
    const struct yaml_node *path = node->kind == YAML_MAP ? yaml_get(node, "path") : node;
    const struct yaml_node *required = node->kind == YAML_MAP ? yaml_get(node, "required") : NULL;
    struct buf text = {0};
    struct pair p;

    if (!path)
        return n;
    const char *name = in_folder(r, compose_value(r, path));

    if (!r->text.world->read(r->text.world->arg, name, &text)) {
        if (!required || !bytes_equal_str(required->text, "false"))
            spec_error(r->errors, path->at, "env_file: there is no %s", name);
        return n;
    }
    struct bytes rest = arena_bytes(r->text.mem, buf_bytes(&text));

    buf_deinit(&text);
    while (compose_env_line(&r->text, &rest, &p))
        n = put_pair(env, n, SERVICE_SPEC_ENV_MAX_ITEMS, p);
    return n;
}

void compose_environment(struct compose_reading *r, const struct yaml_node *service,
                         struct service_spec *ret)
{
    const struct yaml_node *file = compose_get(service, "env_file");
    const struct yaml_node *own = compose_get(service, "environment");
    struct pair *env = arena_array(r->text.mem, SERVICE_SPEC_ENV_MAX_ITEMS, sizeof(*env));
    uint32_t n = 0;

    if (file && file->kind == YAML_LIST) {
        for (const struct yaml_node *item = file->items; item; item = item->next)
            n = read_env_file(r, item, env, n);
    } else if (file && file->kind != YAML_NULL) {
        n = read_env_file(r, file, env, n);
    }
    if (own)
        n = compose_pairs(r, own, env, n, SERVICE_SPEC_ENV_MAX_ITEMS);
    for (uint32_t i = 0; i < n; i++)
        env[i].value = compose_literal(r->text.mem, env[i].value);
    ret->env = env;
    ret->env_n = n;
}

/* ---- volumes ---- */

static bool is_true(struct compose_reading *r, const struct yaml_node *node)
{
    return node && bytes_equal_str(compose_value(r, node), "true");
}

/* {type: bind, source: ./x, target: /x, read_only: true}. False: it is left out. */
static bool read_long_volume(struct compose_reading *r, const struct yaml_node *node,
                             struct volume_spec *ret)
{
    const struct yaml_node *type = yaml_get(node, "type"), *source = yaml_get(node, "source");
    const struct yaml_node *target = yaml_get(node, "target");

    if (!target || (type && bytes_equal_str(type->text, "tmpfs")))
        return false;
    *ret = (struct volume_spec){.at = compose_value(r, target),
                                .read_only = is_true(r, yaml_get(node, "read_only"))};
    if (source && type && bytes_equal_str(type->text, "bind"))
        ret->host = bytes_str(in_folder(r, compose_value(r, source)));
    return true;
}

/* SOURCE:TARGET:ro, SOURCE:TARGET or TARGET. Whatever is no path is the name of a volume. */
static bool read_short_volume(struct compose_reading *r, const struct yaml_node *node,
                              struct volume_spec *ret)
{
    struct bytes parts[3] = {{0}}, text = compose_value(r, node);
    size_t n = 0;

    for (size_t i = 0, begin = 0; i <= text.len && n < 3; i++) {
        if (i < text.len && text.data[i] != ':')
            continue;
        parts[n++] = bytes_of(text.data + begin, i - begin);
        begin = i + 1;
    }
    if (n == 2 && parts[1].len && parts[1].data[0] != '/') { /* TARGET:ro */
        parts[2] = parts[1];
        n = 1;
    }
    *ret = (struct volume_spec){.at = n == 1 ? parts[0] : parts[1]};
    for (size_t i = 0; i + 2 <= parts[2].len; i++)
        ret->read_only = ret->read_only || memcmp(parts[2].data + i, "ro", 2) == 0;
    if (n > 1 && parts[0].len && strchr("./~", parts[0].data[0]))
        ret->host = bytes_str(in_folder(r, parts[0]));
    return ret->at.len && ret->at.data[0] == '/';
}

/* What stands before the first colon, or under `source`; empty: the volume has no name. */
static struct bytes source_of(const struct yaml_node *volume)
{
    const struct yaml_node *source = volume->kind == YAML_MAP ? yaml_get(volume, "source") : NULL;
    const uint8_t *colon =
        volume->text.len ? memchr(volume->text.data, ':', volume->text.len) : NULL;

    if (source)
        return source->text;
    return colon && volume->text.data[0] != '/'
               ? bytes_of(volume->text.data, (size_t)(colon - volume->text.data))
               : (struct bytes){0};
}

/* The first service before this one that has a volume of this name; NULL: none. */
static const struct yaml_node *sharer(const struct compose_reading *r,
                                      const struct yaml_node *service, struct bytes name)
{
    for (const struct yaml_node *other = r->services->items; other && other != service;
         other = other->next) {
        const struct yaml_node *list = compose_get(other, "volumes");

        for (const struct yaml_node *item = list ? list->items : NULL; item; item = item->next) {
            if (bytes_equal(source_of(item), name))
                return other;
        }
    }
    return NULL;
}

static void tell_of_volume(struct compose_reading *r, const struct yaml_node *service,
                           const struct volume_spec *v, struct bytes name)
{
    const struct yaml_node *other = name.len && !v->host.len ? sharer(r, service, name) : NULL;

    if (other)
        compose_note(r, service->key,
                     "the volume " BYTES_FMT " is not shared with " BYTES_FMT
                     ": each has a folder of its own; "
                     "to share one, give both a host's folder and one of them place.with",
                     BYTES_ARG(name), BYTES_ARG(other->key));
    if (v->host.len)
        compose_note(r, service->key, BYTES_FMT " has to be on every host that runs it",
                     BYTES_ARG(v->host));
}

void compose_volumes(struct compose_reading *r, const struct yaml_node *service,
                     struct service_spec *ret)
{
    const struct yaml_node *list = compose_get(service, "volumes");
    struct volume_spec *volumes =
        arena_array(r->text.mem, CONTAINER_SPEC_VOLUMES_MAX_ITEMS, sizeof(*volumes));
    uint32_t n = 0;

    for (const struct yaml_node *item = list ? list->items : NULL; item; item = item->next) {
        bool good = n < CONTAINER_SPEC_VOLUMES_MAX_ITEMS &&
                    (item->kind == YAML_MAP ? read_long_volume(r, item, &volumes[n])
                                            : read_short_volume(r, item, &volumes[n]));

        if (good)
            tell_of_volume(r, service, &volumes[n], source_of(item));
        else
            compose_note(r, service->key, "a volume is left out, in line %u", item->at.line);
        if (good && !volumes[n].host.len)
            ret->data = DATA_KIND_STATE;
        n += good;
    }
    ret->container.volumes = volumes;
    ret->container.volumes_n = n;
}

/* ---- health ---- */

/* [CMD, prog, arg], [CMD-SHELL, text] or a text for the shell. Returns how many; 0: there is no check. */
static uint32_t read_test(struct compose_reading *r, const struct yaml_node *test,
                          struct bytes *argv)
{
    uint32_t n = 0;

    if (test->kind == YAML_TEXT) {
        argv[0] = bytes_str("/bin/sh");
        argv[1] = bytes_str("-c");
        argv[2] = compose_value(r, test);
        return 3;
    }
    n = compose_list(r, test, argv + 1, CHECK_SPEC_ARGV_MAX_ITEMS - 1);
    if (n == 2 && bytes_equal_str(argv[1], "CMD-SHELL")) {
        argv[0] = bytes_str("/bin/sh");
        argv[1] = bytes_str("-c");
        return 3;
    }
    if (n < 2 || !bytes_equal_str(argv[1], "CMD"))
        return 0;
    memmove(argv, argv + 2, (n - 1) * sizeof(*argv));
    return n - 1;
}

void compose_healthcheck(struct compose_reading *r, const struct yaml_node *service,
                         struct service_spec *ret)
{
    const struct yaml_node *map = compose_get(service, "healthcheck");
    const struct yaml_node *test = map && map->kind == YAML_MAP ? compose_get(map, "test") : NULL;
    struct bytes *argv = arena_array(r->text.mem, CHECK_SPEC_ARGV_MAX_ITEMS, sizeof(*argv));
    uint64_t retries;

    if (!test || is_true(r, compose_get(map, "disable")))
        return;
    ret->check.argv_n = read_test(r, test, argv);
    if (!ret->check.argv_n)
        return;
    for (uint32_t i = 0; i < ret->check.argv_n; i++)
        argv[i] = compose_literal(r->text.mem, argv[i]);
    ret->check.kind = CHECK_KIND_EXEC;
    ret->check.argv = argv;
    ret->check.every_ms = ret->check.timeout_ms = 30000; /* as Compose has it */
    compose_duration(r, map, "interval", &ret->check.every_ms);
    compose_duration(r, map, "timeout", &ret->check.timeout_ms);
    const struct yaml_node *node = compose_get(map, "retries");

    if (node && !units_whole(compose_value(r, node), &retries) && retries && retries <= 1000)
        ret->check.fail = (uint32_t)retries;
}

/* ---- how many, and how much ---- */

static void read_limit(struct compose_reading *r, const struct yaml_node *map, const char *key,
                       bool (*read)(struct bytes text, uint64_t *ret), uint64_t *ret)
{
    const struct yaml_node *node = map && map->kind == YAML_MAP ? compose_get(map, key) : NULL;
    uint64_t value;

    if (!node)
        return;
    if (read(compose_value(r, node), &value))
        *ret = value;
    else
        spec_error(r->errors, node->at, "%s: this is no number that is known here", key);
}

static bool read_cpus(struct bytes text, uint64_t *ret)
{
    return units_millis(text, ret) == 0;
}

static bool read_count(struct bytes text, uint64_t *ret)
{
    return units_whole(text, ret) == 0 && *ret <= UINT32_MAX;
}

static bool read_pids(struct bytes text, uint64_t *ret)
{
    *ret = 0;
    return bytes_equal_str(text, "-1") || read_count(text, ret);
}

void compose_deploy(struct compose_reading *r, const struct yaml_node *service,
                    struct service_spec *ret)
{
    const struct yaml_node *deploy = compose_get(service, "deploy");
    const struct yaml_node *limits = compose_find(service, "deploy.resources.limits");
    const struct yaml_node *claims = compose_find(service, "deploy.resources.reservations");
    const struct yaml_node *mode = compose_find(service, "deploy.mode");
    uint64_t count = ret->count, processes = 0;

    read_limit(r, service, "scale", read_count, &count);
    read_limit(r, deploy, "replicas", read_count, &count);
    read_limit(r, service, "mem_limit", compose_size, &ret->limits.memory_bytes);
    read_limit(r, limits, "memory", compose_size, &ret->limits.memory_bytes);
    read_limit(r, service, "cpus", read_cpus, &ret->limits.cpu_millis);
    read_limit(r, limits, "cpus", read_cpus, &ret->limits.cpu_millis);
    read_limit(r, service, "pids_limit", read_pids, &processes);
    read_limit(r, limits, "pids", read_pids, &processes);
    read_limit(r, claims, "memory", compose_size, &ret->resources.memory_bytes);
    read_limit(r, claims, "cpus", read_cpus, &ret->resources.cpu_millis);
    ret->count = (uint32_t)count;
    ret->limits.processes = (uint32_t)processes;
    ret->every_host = mode && bytes_equal_str(compose_value(r, mode), "global");
}

/* NAME:ADDRESS, NAME=ADDRESS, or a map. host-gateway is the host itself. */
uint32_t compose_extra_hosts(struct compose_reading *r, const struct yaml_node *service,
                             struct pair *ret, uint32_t max)
{
    const struct yaml_node *list = compose_get(service, "extra_hosts");
    uint32_t n = 0;

    for (const struct yaml_node *item = list ? list->items : NULL; item && n < max;
         item = item->next) {
        struct bytes text = compose_value(r, item);
        struct pair p = {item->key, text};
        size_t i = 0;

        while (i < text.len && text.data[i] != ':' && text.data[i] != '=')
            i++;
        if (list->kind == YAML_LIST && i < text.len)
            p = (struct pair){bytes_of(text.data, i),
                              bytes_of(text.data + i + 1, text.len - i - 1)};
        if (bytes_equal_str(p.value, "host-gateway"))
            p.value = bytes_str("${addr}");
        if (p.key.len && p.value.len)
            ret[n++] = p;
    }
    return n;
}
