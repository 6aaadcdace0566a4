#include "spec/compose_service.h"

#include "spec/compose_parts.h"

#include <assert.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>

/* ---- the map, with what is merged into it ---- */

static const struct yaml_node *get_merged(const struct yaml_node *map, const char *key,
                                          unsigned depth)
{
    const struct yaml_node *found = yaml_get(map, key), *merged = yaml_get(map, "<<");

    if (found || !merged || depth > 8)
        return found;
    if (merged->kind == YAML_MAP)
        return get_merged(merged, key, depth + 1);
    for (const struct yaml_node *one = merged->items; one && !found; one = one->next)
        found = one->kind == YAML_MAP ? get_merged(one, key, depth + 1) : NULL;
    return found;
}

const struct yaml_node *compose_get(const struct yaml_node *map, const char *key)
{
    return get_merged(map, key, 0);
}

const struct yaml_node *compose_find(const struct yaml_node *map, const char *path)
{
    char key[32];

    for (size_t len; map && *path; path += len + (path[len] == '.')) {
        len = strcspn(path, ".");
        assert(len < sizeof(key));
        memcpy(key, path, len);
        key[len] = '\0';
        map = map->kind == YAML_MAP ? compose_get(map, key) : NULL;
    }
    return map;
}

void compose_note(struct compose_reading *r, struct bytes name, const char *format, ...)
{
    va_list args;

    buf_printf(&r->notes, BYTES_FMT ": ", BYTES_ARG(name));
    va_start(args, format);
    buf_vprintf(&r->notes, format, args);
    va_end(args);
    buf_byte(&r->notes, '\n');
}

bool compose_is_optional(const struct yaml_node *service)
{
    const struct yaml_node *profiles = compose_get(service, "profiles");

    return profiles && profiles->kind == YAML_LIST && profiles->items;
}

/* ---- keys ---- */

static void read_image(struct compose_reading *r, const struct yaml_node *service,
                       struct service_spec *ret)
{
    const struct yaml_node *image = compose_get(service, "image");

    if (!image) {
        spec_error(r->errors, service->key_at,
                   "services." BYTES_FMT ": it has no image: build one, and name it: image: NAME",
                   BYTES_ARG(service->key));
        return;
    }
    ret->container.image = compose_value(r, image);
    if (compose_get(service, "build"))
        compose_note(r, service->key, "build: left out, image is taken");
}

static void refuse_privileged(struct compose_reading *r, const struct yaml_node *service)
{
    const struct yaml_node *node = compose_get(service, "privileged");

    if (node && bytes_equal_str(compose_value(r, node), "true"))
        spec_error(r->errors, node->key_at,
                   "privileged: a container of Kith never has the host's rights; run it as a "
                   "program, by run: {exec: [...]}");
}

/* An entry point takes the place of the image's program and its arguments; a command of the arguments alone. */
static void read_program(struct compose_reading *r, const struct yaml_node *service,
                         struct service_spec *ret)
{
    struct bytes *argv = arena_array(r->text.mem, SERVICE_SPEC_ARGV_MAX_ITEMS, sizeof(*argv));
    const struct yaml_node *entry = compose_get(service, "entrypoint");
    const struct yaml_node *command = compose_get(service, "command");

    if (entry && entry->kind != YAML_NULL)
        ret->argv_n = compose_list(r, entry, argv, SERVICE_SPEC_ARGV_MAX_ITEMS);
    else
        ret->container.arguments = command && command->kind != YAML_NULL;
    if (ret->argv_n == 1 && !argv[0].len) /* [""]: none, not even the image's */
        ret->argv_n = 0;
    if (command && command->kind != YAML_NULL)
        ret->argv_n +=
            compose_list(r, command, argv + ret->argv_n, SERVICE_SPEC_ARGV_MAX_ITEMS - ret->argv_n);
    for (uint32_t i = 0; i < ret->argv_n; i++)
        argv[i] = compose_literal(r->text.mem, argv[i]);
    ret->argv = argv;
}

static struct bytes read_text(struct compose_reading *r, const struct yaml_node *service,
                              const char *key)
{
    const struct yaml_node *node = compose_get(service, key);

    return node ? compose_value(r, node) : (struct bytes){0};
}

static void read_labels(struct compose_reading *r, const struct yaml_node *service,
                        struct service_spec *ret)
{
    const struct yaml_node *labels = compose_get(service, "labels");
    struct pair *meta = arena_array(r->text.mem, SERVICE_SPEC_META_MAX_ITEMS, sizeof(*meta));

    if (!labels)
        return;
    ret->meta_n = compose_pairs(r, labels, meta, 0, SERVICE_SPEC_META_MAX_ITEMS);
    ret->meta = meta;
}

/* no, always, unless-stopped, on-failure and on-failure:3. Without a word it is started again, as all of Kith's. */
static void read_restart(struct compose_reading *r, const struct yaml_node *service,
                         struct service_spec *ret)
{
    static const char failure[] = "on-failure";
    const struct yaml_node *condition = compose_find(service, "deploy.restart_policy.condition");
    struct bytes text = condition ? compose_value(r, condition) : read_text(r, service, "restart");

    if (bytes_equal_str(text, "no") || bytes_equal_str(text, "none") ||
        bytes_equal_str(text, "false"))
        ret->on_exit = ON_EXIT_NEVER;
    if (!bytes_starts(text, bytes_str(failure)))
        return;
    ret->on_exit = ON_EXIT_ON_FAILURE;
    for (size_t i = strlen(failure) + 1; i < text.len && ret->restart.max < 100000; i++)
        ret->restart.max = ret->restart.max * 10 + (uint32_t)(text.data[i] - '0') % 10;
}

static void read_stop(struct compose_reading *r, const struct yaml_node *service,
                      struct service_spec *ret)
{
    static const struct {
        const char *name;
        uint8_t number;
    } signals[] = {{"TERM", SIGTERM}, {"INT", SIGINT},   {"QUIT", SIGQUIT}, {"HUP", SIGHUP},
                   {"USR1", SIGUSR1}, {"USR2", SIGUSR2}, {"KILL", SIGKILL}};
    struct bytes name = read_text(r, service, "stop_signal");

    if (bytes_starts(name, bytes_str("SIG")))
        name = bytes_of(name.data + 3, name.len - 3);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        if (bytes_equal_str(name, signals[i].name))
            ret->stop.signal = signals[i].number;
    }
    compose_duration(r, service, "stop_grace_period", &ret->stop.grace_ms);
}

/* ---- what is left out ---- */

static bool is_known(struct bytes key)
{
    /* The last line: what Kith does anyhow, or what nobody misses. */
    static const char *const keys[] = {"<<",
                                       "image",
                                       "build",
                                       "command",
                                       "entrypoint",
                                       "environment",
                                       "env_file",
                                       "volumes",
                                       "ports",
                                       "expose",
                                       "depends_on",
                                       "links",
                                       "healthcheck",
                                       "restart",
                                       "labels",
                                       "user",
                                       "working_dir",
                                       "stop_signal",
                                       "stop_grace_period",
                                       "deploy",
                                       "scale",
                                       "mem_limit",
                                       "cpus",
                                       "pids_limit",
                                       "extra_hosts",
                                       "privileged",
                                       "container_name",
                                       "init",
                                       "tty",
                                       "stdin_open",
                                       "pull_policy",
                                       "hostname",
                                       "logging"};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (bytes_equal_str(key, keys[i]))
            return true;
    }
    return bytes_starts(key, bytes_str("x-"));
}

/* Of the maps that are read, the keys that are: each between spaces. */
static const struct {
    const char *path, *known;
} parts[] = {{"healthcheck", " test interval timeout retries disable "},
             {"deploy", " replicas mode resources restart_policy "},
             {"deploy.restart_policy", " condition "},
             {"deploy.resources", " limits reservations "},
             {"deploy.resources.limits", " cpus memory pids "},
             {"deploy.resources.reservations", " cpus memory "}};

static void list_parts_left_out(struct buf *names, const struct yaml_node *service)
{
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const struct yaml_node *map = compose_find(service, parts[i].path);

        for (const struct yaml_node *item = map && map->kind == YAML_MAP ? map->items : NULL; item;
             item = item->next) {
            if (!bytes_equal_str(item->key, "<<") &&
                !compose_names(bytes_str(parts[i].known), item->key))
                buf_printf(names, ", %s." BYTES_FMT, parts[i].path, BYTES_ARG(item->key));
        }
    }
}

static void tell_left_out(struct compose_reading *r, const struct yaml_node *service)
{
    struct buf names = {0};

    for (const struct yaml_node *item = service->items; item; item = item->next) {
        if (!is_known(item->key))
            buf_printf(&names, ", " BYTES_FMT, BYTES_ARG(item->key));
    }
    list_parts_left_out(&names, service);
    if (names.len)
        compose_note(r, service->key, "left out: %s", buf_cstr(&names) + 2);
    buf_deinit(&names);
}

void compose_service(struct compose_reading *r, const struct yaml_node *service,
                     struct service_spec *ret)
{
    read_image(r, service, ret);
    refuse_privileged(r, service);
    read_program(r, service, ret);
    compose_environment(r, service, ret);
    compose_volumes(r, service, ret);
    compose_ports(r, service, ret);
    compose_healthcheck(r, service, ret);
    compose_deploy(r, service, ret);
    read_labels(r, service, ret);
    read_restart(r, service, ret);
    read_stop(r, service, ret);
    ret->user = read_text(r, service, "user");
    ret->container.workdir = read_text(r, service, "working_dir");
    tell_left_out(r, service);
}

/* ---- relations ---- */

bool compose_is_word_part(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
}

size_t compose_behind(struct bytes text, struct bytes word, size_t from)
{
    for (size_t i = from; i + word.len <= text.len; i++) {
        if (memcmp(text.data + i, word.data, word.len) == 0 &&
            (i == 0 || !compose_is_word_part(text.data[i - 1])) &&
            (i + word.len == text.len || !compose_is_word_part(text.data[i + word.len])))
            return i + word.len;
    }
    return 0;
}

bool compose_names(struct bytes text, struct bytes word)
{
    return compose_behind(text, word, 0) != 0;
}

static bool is_named(const struct service_spec *spec, struct bytes word)
{
    bool found = false;

    for (uint32_t i = 0; i < spec->argv_n && !found; i++)
        found = compose_names(spec->argv[i], word);
    for (uint32_t i = 0; i < spec->env_n && !found; i++)
        found = compose_names(spec->env[i].value, word);
    return found;
}

/* `service: {condition: ...}`, or an item of a list; also NAME:ALIAS of links. */
static bool is_listed(const struct yaml_node *list, struct bytes name)
{
    for (const struct yaml_node *item = list ? list->items : NULL; item; item = item->next) {
        struct bytes said = list->kind == YAML_MAP ? item->key : item->text;

        if (bytes_equal(said, name) ||
            (said.len > name.len && bytes_starts(said, name) && said.data[name.len] == ':'))
            return true;
    }
    return false;
}

static void add_host(struct service_spec *ret, struct pair *hosts, struct bytes name,
                     struct bytes value)
{
    for (uint32_t i = 0; i < ret->container.hosts_n; i++) {
        if (bytes_equal(hosts[i].key, name))
            return;
    }
    if (ret->container.hosts_n < CONTAINER_SPEC_HOSTS_MAX_ITEMS)
        hosts[ret->container.hosts_n++] = (struct pair){name, value};
}

static void refuse_unknown_needs(struct compose_reading *r, const struct yaml_node *depends)
{
    for (const struct yaml_node *item = depends ? depends->items : NULL; item; item = item->next) {
        struct bytes name = depends->kind == YAML_MAP ? item->key : item->text;

        if (!bytes_equal_str(name, "<<") && !yaml_get(r->services, arena_str(r->text.mem, name)) &&
            !compose_find(item, "required"))
            spec_error(r->errors, item->at,
                       "depends_on: there is no service " BYTES_FMT " in this file",
                       BYTES_ARG(name));
    }
}

void compose_relations(struct compose_reading *r, const struct yaml_node *service,
                       struct service_spec *ret)
{
    struct arena *mem = r->text.mem;
    const struct yaml_node *depends = compose_get(service, "depends_on");
    const struct yaml_node *links = compose_get(service, "links");
    struct bytes *needs = arena_array(mem, r->services->count, sizeof(*needs));
    struct bytes *wants = arena_array(mem, r->services->count, sizeof(*wants));
    struct pair *hosts = arena_array(mem, CONTAINER_SPEC_HOSTS_MAX_ITEMS, sizeof(*hosts));

    refuse_unknown_needs(r, depends);
    ret->container.hosts_n = compose_extra_hosts(r, service, hosts, CONTAINER_SPEC_HOSTS_MAX_ITEMS);
    for (const struct yaml_node *other = r->services->items; other; other = other->next) {
        struct bytes name = compose_name(mem, other->key);
        struct bytes alias =
            other->kind == YAML_MAP ? read_text(r, other, "container_name") : (struct bytes){0};
        bool needed = is_listed(depends, other->key) || is_listed(links, other->key);
        bool by_alias = alias.len && is_named(ret, alias);

        if (other == service || other->kind != YAML_MAP || compose_is_optional(other) ||
            (!needed && !by_alias && !is_named(ret, other->key)))
            continue;
        if (needed && ret->needs_n < SERVICE_SPEC_NEEDS_MAX_ITEMS)
            needs[ret->needs_n++] = name;
        else if (!needed && ret->wants_n < SERVICE_SPEC_WANTS_MAX_ITEMS)
            wants[ret->wants_n++] = name;
        struct bytes value =
            bytes_str(arena_printf(mem, "${endpoint." BYTES_FMT "}", BYTES_ARG(name)));

        add_host(ret, hosts, other->key, value);
        if (by_alias)
            add_host(ret, hosts, alias, value);
    }
    ret->needs = needs;
    ret->wants = wants;
    ret->container.hosts = hosts;
}
