/* Traefik's static configuration. Like Traefik, it uses the first source that exists: a file, flags, or variables. */
#include "formats/compose/traefik_internal.h"

#include <string.h>

#define ENTRY_POINTS_MAX 64u

static void set_flag(struct traefik *t, const char *name, const char *value, struct compose_at at)
{
    tree_set(t->c, t->flags, traefik_to_lower(t, name), traefik_new_option(t, name, value, at));
}

/* A flag is --NAME=VALUE, --NAME VALUE or --NAME. A repeated list of middlewares adds to the earlier one. */
static void read_flags(struct traefik *t, const struct tree *words)
{
    const struct tree *word;

    TREE_EACH (word, words) {
        const struct tree *next = tree_item(words, word_i + 1);

        if (*word->text != '-')
            continue;
        char *rest = arena_str(t->c->mem, bytes_str(word->text + strspn(word->text, "-")));
        const char *name = strsep(&rest, "=");
        const char *value = rest ? rest : next && *next->text != '-' ? next->text : "true";
        const struct tree *earlier = tree_get(t->flags, traefik_to_lower(t, name));

        if (earlier && strstr(earlier->key, ".middlewares") &&
            compose_charge_text(t->c, word->at, strlen(earlier->text)))
            value = arena_printf(t->c->mem, "%s,%s", earlier->text, value);
        set_flag(t, name, value, word->at);
    }
}

static void read_variables(struct traefik *t)
{
    const struct tree *variable;

    TREE_EACH (variable, tree_get(t->proxy, "environment")) {
        const char *rest = traefik_skip_prefix(variable->key, "TRAEFIK_");

        if (!rest)
            continue;
        char *name = traefik_to_lower(t, rest);

        for (char *p = name; (p = strchr(p, '_')) != NULL;)
            *p = '.';
        set_flag(t, name, variable->text, variable->key_at);
    }
}

static void read_proxy(struct traefik *t)
{
    static const char *const stems[] = {"/etc/traefik/traefik", "/root/.config/traefik",
                                        "/traefik"};
    static const char *const extensions[] = {"toml", "yaml", "yml"};
    const struct tree *first = tree_item(tree_get(t->proxy, "command"), 0);

    if (tree_get(t->proxy, "build") || tree_get(t->proxy, "entrypoint") ||
        (first && *first->text != '-' && strcmp(first->text, "traefik") != 0))
        traefik_refuse_unread(t, "the custom image or start script of Traefik", t->proxy->key_at);
    read_flags(t, tree_get(t->proxy, "command"));
    if (!t->flags->count)
        read_variables(t);
    const struct tree *named = tree_remove(t->flags, "configfile");

    if (named && !traefik_read_config_file(t, named->text))
        traefik_refuse_unread(t, named->key_literal, named->at);
    for (size_t i = 0; !named && i < sizeof(stems) / sizeof(*stems); i++) {
        for (size_t k = 0; k < sizeof(extensions) / sizeof(*extensions); k++) {
            if (traefik_read_config_file(t,
                                         arena_printf(t->c->mem, "%s.%s", stems[i], extensions[k])))
                return;
        }
    }
}

/* ---- what the flags mean ---- */

const struct tree *traefik_get_provider_flag(struct traefik *t, const char *name)
{
    const struct tree *flag =
        tree_get(t->flags, arena_printf(t->c->mem, "providers.docker.%s", name));

    return flag ? flag : tree_get(t->flags, arena_printf(t->c->mem, "providers.swarm.%s", name));
}

static void sort_flag(struct traefik *t, const struct tree *flag)
{
    const char *owner = t->proxy ? t->proxy->key : "",
               *rest = traefik_skip_prefix(flag->key, "entrypoints.");

    if (rest)
        traefik_add_to_group(t, t->entry_points, rest,
                             traefik_new_option(t, flag->key_literal, flag->text, flag->at), owner);
    else if (
        traefik_is_among(
            flag->key,
            "providers.docker providers.swarm providers.file providers.providersthrottleduration accesslog"))
        return;
    else if (traefik_is_among(flag->key, "providers"))
        traefik_refuse_unread(t, flag->key_literal, flag->at);
    else
        traefik_note(t, owner, arena_str(t->c->mem, bytes_of(flag->key, strcspn(flag->key, "."))),
                     "this setting of Traefik has no effect");
}

void traefik_read_static(struct traefik *t)
{
    const struct tree *item;

    if (t->proxy)
        read_proxy(t);
    read_flags(t, tree_get(t->setting, "command"));
    TREE_EACH (item, t->flags)
        sort_flag(t, item);
    if (t->proxy && !t->entry_points->count) /* Traefik's default */
        traefik_add_to_group(t, t->entry_points, "http.address",
                             traefik_new_option(t, "entrypoints", ":80", t->proxy->key_at),
                             t->proxy->key);
    TREE_EACH (item, tree_get(t->setting, "entrypoints"))
        tree_set(t->c, tree_ensure(t->c, t->entry_points, traefik_to_lower(t, item->key), TREE_MAP),
                 "x-kith", traefik_new_option(t, item->key, item->text, item->at));
    if (!t->entry_points->count) {
        traefik_note(
            t, "", "",
            "the stack has no Traefik service, whose entry points may have middlewares: name its directory in x-kith.traefik.project");
        tree_ensure(t->c, t->entry_points, "web", TREE_MAP);
        tree_ensure(t->c, t->entry_points, "websecure", TREE_MAP);
    }
    if (t->entry_points->count > ENTRY_POINTS_MAX)
        compose_error(t->c, t->setting->key_at, "Traefik has more than %u entry points",
                      ENTRY_POINTS_MAX);
}

static bool is_any_address(const char *host)
{
    return !*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ||
           strcmp(host, "[::]") == 0;
}

static enum traefik_exposure exposure_of_port(const char *port)
{
    return strcmp(port, "80") == 0    ? TRAEFIK_HTTP
           : strcmp(port, "443") == 0 ? TRAEFIK_HTTPS
                                      : TRAEFIK_INTERNAL;
}

/* Any other port than 80 and 443 may be behind a firewall. */
static enum traefik_exposure exposure_of_address(struct traefik *t, const char *address)
{
    char *protocol = arena_printf(t->c->mem, "%.64s", address), *host = strsep(&protocol, "/"),
         *port = strrchr(host, ':');
    const struct tree *item;

    if (!port || (protocol && strcmp(protocol, "tcp") != 0))
        return TRAEFIK_INTERNAL;
    *port++ = '\0';
    if (!is_any_address(host))
        return TRAEFIK_INTERNAL;
    if (!t->proxy || tree_is(t->proxy, "network_mode", "host"))
        return exposure_of_port(port);
    TREE_EACH (item, tree_get(t->proxy, "ports")) {
        enum traefik_exposure exposure = exposure_of_port(tree_text(item, "published"));

        if (exposure != TRAEFIK_INTERNAL && tree_is(item, "target", port) &&
            !tree_is(item, "protocol", "udp") && is_any_address(tree_text(item, "host_ip")))
            return exposure;
    }
    return TRAEFIK_INTERNAL;
}

enum traefik_exposure traefik_get_exposure(struct traefik *t, const char *entry_point)
{
    const struct tree *group = tree_get(t->entry_points, entry_point);

    if (tree_get(group, "x-kith"))
        return tree_is(group, "x-kith", "https") ? TRAEFIK_HTTPS : TRAEFIK_HTTP;
    if (t->proxy || tree_get(group, "address"))
        return exposure_of_address(t, tree_text(group, "address"));
    if (traefik_is_among(entry_point, "websecure web-secure https"))
        return TRAEFIK_HTTPS;
    return traefik_is_among(entry_point, "web http") ? TRAEFIK_HTTP : TRAEFIK_INTERNAL;
}
