/* Traefik's labels and flags: their values, and messages about them. */
#include "formats/compose/traefik_internal.h"

#include "formats/compose/scalars.h"
#include "lib/base/ascii.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

char *traefik_to_lower(struct traefik *t, const char *text)
{
    char *lower = arena_str(t->c->mem, bytes_str(text));

    for (char *p = lower; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return lower;
}

const char *traefik_skip_prefix(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool traefik_is_among(const char *key, const char *names)
{
    while (*names) {
        size_t len = strcspn(names, " ");

        if (strncmp(key, names, len) == 0 && (!key[len] || key[len] == '.' || key[len] == '['))
            return true;
        names += len + (names[len] == ' ');
    }
    return false;
}

struct tree *traefik_new_option(struct traefik *t, const char *name, const char *value,
                                struct compose_at at)
{
    struct tree *option = tree_scalar(t->c, TREE_TEXT, value, at);

    option->key_literal = name;
    return option;
}

void traefik_add_to_group(struct traefik *t, struct tree *groups, const char *path,
                          struct tree *option, const char *owner)
{
    char *key = traefik_to_lower(t, path);
    struct tree *group = tree_ensure(t->c, groups, strsep(&key, "."), TREE_MAP);
    const struct tree *earlier = tree_get(group, key ? key : "");

    if (earlier && strcmp(earlier->text, option->text) != 0)
        traefik_refuse(t, option, "it is set twice, with different values");
    group->text = owner;
    tree_set(t->c, group, key ? key : "", option);
}

struct tree *traefik_read_list(struct traefik *t, const struct tree *option)
{
    struct tree *list = tree_new(t->c, TREE_LIST, option ? option->at : t->setting->at), *item;

    if (!option || !compose_charge_text(t->c, option->at, strlen(option->text)))
        return list;
    const struct tree *parts = scalars_split(t->c, option->text, ',', option->at);

    TREE_EACH (item, parts) {
        item->text = arena_str(t->c->mem, ascii_trim(bytes_str(item->text), " \t\r\n"));
        if (*item->text)
            tree_append(t->c, list, item);
    }
    return list;
}

bool traefik_read_bool(struct traefik *t, const struct tree *option, bool otherwise)
{
    if (!option)
        return otherwise;
    const char *text = traefik_to_lower(t, option->text);

    if (!traefik_is_among(text, "true t 1 false f 0"))
        traefik_refuse(t, option, "write true or false");
    return traefik_is_among(text, "true t 1");
}

int64_t traefik_read_int(struct traefik *t, const struct tree *option, int64_t otherwise)
{
    int64_t value = otherwise;

    if (option && !scalars_parse_int(option->text, &value))
        traefik_refuse(t, option, "write a whole number");
    return value;
}

const struct tree *traefik_find_group(struct traefik *t, const struct tree *groups,
                                      const char *reference)
{
    char *provider = traefik_to_lower(t, reference);
    const struct tree *qualified = strchr(provider, '@') ? tree_get(groups, provider) : NULL,
                      *group = tree_get(groups, strsep(&provider, "@"));

    if (qualified)
        return qualified;
    return group && (!provider || !*group->text || traefik_is_among(provider, "docker swarm"))
               ? group
               : NULL;
}

const struct tree *traefik_find_service(struct traefik *t, const char *host)
{
    const struct tree *service = tree_get(t->project->enabled, host);

    if (service || !*host)
        return service;
    TREE_EACH (service, t->project->enabled) {
        if (tree_is(service, "container_name", host) || tree_is(service, "hostname", host))
            break;
    }
    return service;
}

void traefik_refuse(struct traefik *t, const struct tree *option, const char *format, ...)
{
    struct buf message = {0};
    va_list args;

    buf_printf(&message, "%.200s cannot be translated: ", option->key_literal);
    va_start(args, format);
    buf_vprintf(&message, format, args);
    va_end(args);
    /* A middleware is read again for each router and entry point. */
    if (!t->c->errors_n || !strstr(buf_cstr(&t->c->errors), buf_cstr(&message)))
        compose_error(t->c, option->at, "%s", buf_cstr(&message));
    buf_deinit(&message);
}

void traefik_note(struct traefik *t, const char *service, const char *item, const char *text)
{
    struct tree *services = tree_ensure(t->c, t->project->notes, text, TREE_MAP);

    if (!*service && !*item)
        return;
    struct tree *items = tree_ensure(t->c, services, *service ? service : "x-kith", TREE_MAP);

    if (*item)
        tree_put(t->c, items, item, TREE_NULL, "");
}

void traefik_note_no_effect(struct traefik *t, const struct tree *group, const struct tree *option)
{
    traefik_note(t, group->text, option->key_literal, "this setting of Traefik has no effect");
}
