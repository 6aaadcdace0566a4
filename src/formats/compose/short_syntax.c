#include "formats/compose/short_syntax.h"

#include "formats/compose/scalars.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static struct tree *wrap_in_map(struct compose_context *c, const char *key, struct tree *value)
{
    struct tree *map = tree_new(c, TREE_MAP, value->at);

    tree_set(c, map, key, value);
    return map;
}

static const char *without_brackets(struct arena *mem, const char *address)
{
    size_t len = strlen(address);

    if (len < 2 || address[0] != '[' || address[len - 1] != ']')
        return address;
    return arena_str(mem, bytes_of(address + 1, len - 2));
}

/* ---- ports ---- */

bool short_syntax_parse_ports(const char *text, uint32_t *ret_first, uint32_t *ret_last)
{
    char *end;

    if (!isdigit((unsigned char)*text))
        return false;
    unsigned long first = strtoul(text, &end, 10), last = first;

    if (*end == '-' && isdigit((unsigned char)end[1]))
        last = strtoul(end + 1, &end, 10);
    *ret_first = (uint32_t)first;
    *ret_last = (uint32_t)last;
    return !*end && first <= last && last <= UINT16_MAX;
}

/* Truncates `text` at its last separator, and returns the part after it, or NULL if there is no separator. */
static char *split_last(char *text, char separator)
{
    char *at = strrchr(text, separator);

    if (at)
        *at++ = '\0';
    return at;
}

struct port_parts {
    const char *address, *published, *target, *protocol;
};

static struct port_parts split_port(struct arena *mem, const char *port)
{
    char *text = arena_str(mem, bytes_str(port)), *protocol = split_last(text, '/');
    const char *target = split_last(text, ':'), *published = target ? split_last(text, ':') : NULL;

    for (char *p = protocol; p && *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return (struct port_parts){.address = published ? without_brackets(mem, text) : "",
                               .published = published ? published
                                            : target  ? text
                                                      : "",
                               .target = target ? target : text,
                               .protocol = protocol && *protocol ? protocol : "tcp"};
}

static void expand_port(struct compose_context *c, const struct tree *item, struct tree *ports)
{
    struct port_parts p = split_port(c->mem, item->text);
    uint32_t first, last, host_first = 0, host_last = 0;
    struct in6_addr address;

    if (!short_syntax_parse_ports(p.target, &first, &last) || !first ||
        (*p.published && !short_syntax_parse_ports(p.published, &host_first, &host_last)) ||
        (*p.published && first != last && last - first != host_last - host_first) ||
        (*p.address &&
         inet_pton(strchr(p.address, ':') ? AF_INET6 : AF_INET, p.address, &address) != 1)) {
        compose_error(c, item->at,
                      "ports: invalid port \"%s\": write [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL], "
                      "with ranges of equal length",
                      item->text);
        return;
    }
    for (uint32_t i = 0; i <= last - first && !c->exhausted; i++) {
        struct tree *port = tree_new(c, TREE_MAP, item->at);

        tree_put(c, port, "target", TREE_INT, arena_printf(c->mem, "%u", first + i));
        tree_put(c, port, "protocol", TREE_TEXT, p.protocol);
        if (*p.address)
            tree_put(c, port, "host_ip", TREE_TEXT, p.address);
        if (*p.published)
            tree_put(c, port, "published", TREE_TEXT,
                     first == last && host_first != host_last
                         ? p.published
                         : arena_printf(c->mem, "%u", host_first + i));
        tree_append(c, ports, port);
    }
}

/* ---- mounts and devices ---- */

static void set_mount_option(struct compose_context *c, struct tree *mount, const char *option)
{
    const char *kind = option + (*option == 'r');

    if (strcmp(option, "ro") == 0 || strcmp(option, "rw") == 0)
        tree_put(c, mount, "read_only", TREE_BOOL, option[1] == 'o' ? "true" : "false");
    else if (strcmp(option, "nocopy") == 0)
        tree_put(c, tree_ensure(c, mount, "volume", TREE_MAP), "nocopy", TREE_BOOL, "true");
    else if (strcmp(option, "z") == 0 || strcmp(option, "Z") == 0)
        tree_put(c, tree_ensure(c, mount, "bind", TREE_MAP), "selinux", TREE_TEXT, option);
    else if (!strcmp(kind, "shared") || !strcmp(kind, "slave") || !strcmp(kind, "private"))
        tree_put(c, tree_ensure(c, mount, "bind", TREE_MAP), "propagation", TREE_TEXT, option);
    else if (strcmp(option, "cached") != 0 && strcmp(option, "delegated") != 0 &&
             strcmp(option, "consistent") != 0)
        compose_warn(c, mount->at, "volumes: the unknown option \"%s\" is ignored, as in Docker",
                     option);
}

static struct tree *expand_volume(struct compose_context *c, const struct tree *item)
{
    struct tree *parts = scalars_split(c, item->text, ':', item->at), *part;
    struct tree *mount = tree_new(c, TREE_MAP, item->at);
    const char *source = parts->count > 1 ? parts->items[0]->text : "";
    bool bind = *source && strchr("./~", *source), valid = parts->count <= 3;

    TREE_EACH (part, parts)
        valid = valid && *part->text;
    if (!valid)
        compose_error(c, item->at, "volumes: invalid mount \"%s\": write [SOURCE:]TARGET[:OPTIONS]",
                      item->text);
    tree_put(c, mount, "type", TREE_TEXT, bind ? "bind" : "volume");
    tree_put(c, mount, "source", TREE_TEXT, source);
    tree_put(c, mount, "target", TREE_TEXT, parts->items[parts->count > 1]->text);
    tree_ensure(c, mount, bind ? "bind" : "volume", TREE_MAP);
    parts = parts->count == 3 ? scalars_split(c, parts->items[2]->text, ',', item->at) : NULL;
    TREE_EACH (part, parts)
        set_mount_option(c, mount, part->text);
    return mount;
}

static struct tree *expand_device(struct compose_context *c, const struct tree *item)
{
    const struct tree *parts = scalars_split(c, item->text, ':', item->at);
    struct tree *device = tree_new(c, TREE_MAP, item->at);

    if (parts->count > 3)
        compose_error(c, item->at, "devices: write SOURCE[:TARGET[:PERMISSIONS]]");
    tree_put(c, device, "source", TREE_TEXT, parts->items[0]->text);
    tree_put(c, device, "target", TREE_TEXT, parts->items[parts->count > 1]->text);
    tree_put(c, device, "permissions", TREE_TEXT, parts->count > 2 ? parts->items[2]->text : "rwm");
    return device;
}

static struct tree *expand_items(struct compose_context *c, const struct compose_key *key,
                                 struct tree *value)
{
    struct tree *list = tree_new(c, TREE_LIST, value->at), *item;

    if (key->syntax == SYNTAX_FIRST_KEY && tree_is_scalar(value))
        tree_append(c, list, wrap_in_map(c, key->keys[0].name, tree_copy(c, value)));
    else if (value->kind != TREE_LIST)
        return value;
    TREE_EACH (item, value) {
        if (!tree_is_scalar(item) || item->tag == TREE_RESET)
            tree_append(c, list, item);
        else if (key->syntax == SYNTAX_PORT)
            expand_port(c, item, list);
        else if (key->syntax == SYNTAX_VOLUME)
            tree_append(c, list, expand_volume(c, item));
        else if (key->syntax == SYNTAX_DEVICE)
            tree_append(c, list, expand_device(c, item));
        else
            tree_append(c, list, wrap_in_map(c, key->keys[0].name, item));
    }
    return list;
}

/* ---- others ---- */

static void add_host(struct compose_context *c, struct tree *list, const char *name,
                     const char *address, struct compose_at at)
{
    if (!*name || !*address)
        compose_error(c, at, "extra_hosts: write NAME=ADDRESS");
    address = without_brackets(c->mem, address);
    tree_append(c, list,
                tree_scalar(c, TREE_TEXT, arena_printf(c->mem, "%s=%s", name, address), at));
}

static struct tree *expand_hosts(struct compose_context *c, struct tree *value)
{
    struct tree *list = tree_new(c, TREE_LIST, value->at), *item, *address;

    TREE_EACH (item, value) {
        size_t len = strcspn(item->text, strchr(item->text, '=') ? "=" : ":");

        if (value->kind == TREE_LIST)
            add_host(c, list, arena_str(c->mem, bytes_of(item->text, len)),
                     item->text + len + (item->text[len] != '\0'), item->at);
        else if (item->kind != TREE_LIST)
            add_host(c, list, item->key, item->text, item->at);
        TREE_EACH (address, item)
            add_host(c, list, item->key, address->text, address->at);
    }
    if (tree_is_scalar(value))
        compose_error(c, value->at, "extra_hosts must be a list or a mapping");
    return list;
}

static struct tree *expand_names(struct compose_context *c, struct tree *list, bool dependencies)
{
    struct tree *map = tree_new(c, TREE_MAP, list->at), *item;

    TREE_EACH (item, list) {
        if (!tree_is_scalar(item))
            return list;
        struct tree *entry = tree_set(c, map, item->text,
                                      tree_new(c, dependencies ? TREE_MAP : TREE_NULL, item->at));

        if (dependencies) {
            tree_put(c, entry, "condition", TREE_TEXT, "service_started");
            tree_put(c, entry, "required", TREE_BOOL, "true");
        }
    }
    return map;
}

static struct tree *expand_test(struct compose_context *c, const struct tree *value)
{
    struct tree *list = tree_new(c, TREE_LIST, value->at);

    tree_append(c, list, tree_scalar(c, TREE_TEXT, "CMD-SHELL", value->at));
    tree_append(c, list, tree_scalar(c, TREE_TEXT, value->text, value->at));
    return list;
}

static struct tree *expand_gpus(struct compose_context *c, const struct tree *value)
{
    struct tree *list = tree_new(c, TREE_LIST, value->at);

    tree_append(c, list, wrap_in_map(c, "count", tree_scalar(c, TREE_INT, "-1", value->at)));
    return list;
}

struct tree *short_syntax_expand(struct compose_context *c, const struct compose_key *key,
                                 struct tree *parent, struct tree *value)
{
    bool all = strcmp(value->text, "all") == 0;

    switch (key->syntax) {
    case SYNTAX_FIRST_KEY:
        if (key->type == COMPOSE_OBJECTS)
            return expand_items(c, key, value);
        return tree_is_scalar(value) ? wrap_in_map(c, key->keys[0].name, tree_copy(c, value))
                                     : value;
    case SYNTAX_PORT:
    case SYNTAX_VOLUME:
    case SYNTAX_DEVICE:
        return expand_items(c, key, value);
    case SYNTAX_DEPENDS_ON:
    case SYNTAX_NAMES:
        return value->kind == TREE_LIST ? expand_names(c, value, key->syntax == SYNTAX_DEPENDS_ON)
                                        : value;
    case SYNTAX_EXTERNAL:
        if (tree_get(value, "name"))
            tree_put(c, parent, "name", TREE_TEXT, tree_text(value, "name"));
        return value->kind == TREE_MAP ? tree_scalar(c, TREE_BOOL, "true", value->at) : value;
    case SYNTAX_GPUS:
        return all ? expand_gpus(c, value) : value;
    case SYNTAX_COUNT:
        return all ? tree_scalar(c, TREE_INT, "-1", value->at) : value;
    case SYNTAX_HOSTS:
        return expand_hosts(c, value);
    case SYNTAX_TEST:
        return tree_is_scalar(value) ? expand_test(c, value) : value;
    default:
        return value;
    }
}
