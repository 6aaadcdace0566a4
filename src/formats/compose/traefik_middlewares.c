/* Traefik's middlewares, as keys of a route. A route applies its keys in a fixed order, and each only once. */
#include "formats/compose/traefik_internal.h"

#include "formats/compose/scalars.h"

#include <string.h>
#include <strings.h>

#define CHAIN_MAX   32u
#define HEADERS_MAX 64u
#define DAY_S       86400

struct middleware {
    struct traefik *t;
    struct compose_context *c;
    struct traefik_chain *chain;
    const struct tree *group, *first; /* `first` stands for the middleware in errors */
    const char *type;
    struct tree *used; /* the keys of the options that were read */
};

static const struct tree *take_option(struct middleware *m, const char *name)
{
    const struct tree *option = tree_get(m->group, arena_printf(m->c->mem, "%s.%s", m->type, name));

    if (option)
        tree_put(m->c, m->used, option->key, TREE_NULL, "");
    return option;
}

/* Never returns NULL. An unset variable must not turn a protection off. */
static const struct tree *require_option(struct middleware *m, const char *name)
{
    const struct tree *option = take_option(m, name);

    if (option && option->text[strspn(option->text, ", \t\r\n")])
        return option;
    traefik_refuse(m->t, option ? option : m->first, "the middleware needs a value for %s", name);
    return traefik_new_option(m->t, m->first->key_literal, "", m->first->at);
}

static bool take_bool(struct middleware *m, const char *name)
{
    return traefik_read_bool(m->t, take_option(m, name), false);
}

static struct tree *value_of(struct middleware *m, const struct tree *option)
{
    return tree_scalar(m->c, TREE_TEXT, option->text, option->at);
}

static void copy_option(struct middleware *m, struct tree *map, const char *key,
                        const struct tree *option)
{
    if (option && *option->text)
        tree_set(m->c, map, key, value_of(m, option));
}

static void copy_list(struct middleware *m, struct tree *map, const char *key,
                      const struct tree *option)
{
    struct tree *list = traefik_read_list(m->t, option);

    if (list->count)
        tree_set(m->c, map, key, list);
}

static struct tree *set_key(struct middleware *m, const char *key, struct tree *value)
{
    if (tree_get(m->chain->keys, key))
        traefik_refuse(m->t, m->first,
                       "a route has only one %s, and an earlier middleware has set it", key);
    return tree_set(m->c, m->chain->keys, key, value);
}

static struct tree *set_map(struct middleware *m, const char *key)
{
    return set_key(m, key, tree_new(m->c, TREE_MAP, m->first->at));
}

/* ---- access ---- */

static void apply_allowlist(struct middleware *m)
{
    set_key(m, "allow_from", traefik_read_list(m->t, require_option(m, "sourcerange")));
}

static void apply_rate_limit(struct middleware *m)
{
    const struct tree *period = take_option(m, "period");
    int64_t average = traefik_read_int(m->t, take_option(m, "average"), 0),
            burst = traefik_read_int(m->t, take_option(m, "burst"), 1), number;

    if (!average) /* Traefik then has no limit */
        return;
    struct tree *limit = set_map(m, "rate_limit");

    tree_put(m->c, limit, "requests", TREE_INT,
             arena_printf(m->c->mem, "%lld", (long long)average));
    tree_put(m->c, limit, "burst", TREE_INT,
             arena_printf(m->c->mem, "%lld", burst > 1 ? (long long)burst : 1));
    if (period && scalars_parse_int(period->text, &number))
        tree_put(m->c, limit, "per", TREE_TEXT,
                 arena_printf(m->c->mem, "%llds", (long long)number));
    else if (period && scalars_parse_duration(period->text, &number))
        tree_put(m->c, limit, "per", TREE_TEXT,
                 arena_printf(m->c->mem, "%lldms", (long long)(number / 1000000)));
    else if (period)
        traefik_refuse(m->t, period, "write a duration, such as 1m");
}

static void read_users_file(struct middleware *m, const struct tree *option, struct tree *users)
{
    const char *local = traefik_locate_file(m->t, option->text);
    struct bytes text;

    if (!local || !*local) {
        traefik_refuse(
            m->t, option,
            "the Traefik service does not mount it from the project: list the users in basicauth.users");
        return;
    }
    if (!compose_read(m->c, &m->t->project->files, local, /* as_text= */ true, option->at, &text))
        return;
    for (char *rest = arena_str(m->c->mem, text), *line; (line = strsep(&rest, "\r\n")) != NULL;) {
        if (*line && *line != '#')
            tree_append(m->c, users, tree_scalar(m->c, TREE_TEXT, line, option->at));
    }
}

static void apply_basic_auth(struct middleware *m)
{
    const struct tree *file = take_option(m, "usersfile");
    struct tree *auth = set_map(m, "basic_auth");
    struct tree *users =
        tree_set(m->c, auth, "users", traefik_read_list(m->t, take_option(m, "users")));

    if (file)
        read_users_file(m, file, users);
    if (!users->count)
        traefik_refuse(m->t, m->first, "the middleware has no users");
    tree_put(m->c, auth, "realm", TREE_TEXT, "traefik"); /* browsers save passwords by realm */
    copy_option(m, auth, "realm", take_option(m, "realm"));
    copy_option(m, auth, "user_header", take_option(m, "headerfield"));
    if (take_bool(m, "removeheader"))
        tree_put(m->c, auth, "remove_header", TREE_BOOL, "true");
}

static const char *resolve_container(struct middleware *m, const struct tree *address,
                                     const char *host)
{
    const struct tree *service = traefik_find_service(m->t, host);

    if (service)
        return service->key;
    if (!*host || strpbrk(host, ".[@"))
        traefik_refuse(m->t, address,
                       "write http://SERVICE:PORT/PATH, with a service of the cluster");
    traefik_note(
        m->t, m->group->text, host,
        "this authentication service is not in the stack: it must be a full name, STACK-SERVICE");
    return host;
}

static void apply_forward_auth(struct middleware *m)
{
    const struct tree *address = require_option(m, "address"), *header;
    struct tree *auth = set_map(m, "forward_auth");
    const char *rest = traefik_skip_prefix(address->text, "http://");
    size_t len = rest ? strcspn(rest, "/?") : 0;
    char *port = arena_str(m->c->mem, bytes_of(rest ? rest : "", len));

    auth->at = address->at;
    tree_put(m->c, auth, "service", TREE_TEXT, resolve_container(m, address, strsep(&port, ":")));
    tree_put(m->c, auth, "port", TREE_TEXT, port ? port : "80");
    if (rest && rest[len])
        tree_put(m->c, auth, "path", TREE_TEXT,
                 arena_printf(m->c->mem, "%s%s", rest[len] == '?' ? "/" : "", rest + len));
    copy_list(m, auth, "copy_headers", take_option(m, "authresponseheaders"));
    copy_list(m, auth, "copy_cookies", take_option(m, "addauthcookiestoresponse"));
    TREE_EACH (header, tree_get(m->chain->keys, "request_headers")) {
        if (strcasecmp(header->key, "X-Forwarded-Proto") != 0)
            traefik_refuse(m->t, address,
                           "Kith sets %.64s only after the authentication: reorder the middlewares",
                           header->key);
    }
}

/* ---- redirects and paths ---- */

static void apply_redirect_scheme(struct middleware *m)
{
    const struct tree *scheme = require_option(m, "scheme"), *port = take_option(m, "port");
    const char *status = take_bool(m, "permanent") ? "301" : "302";

    if (strcmp(scheme->text, "https") != 0)
        traefik_refuse(m->t, scheme, "Kith redirects only to https");
    if (port && *port->text && strcmp(port->text, "443") != 0)
        traefik_refuse(m->t, port, "remove it, and run `kith ingress set --https-port`");
    if (!m->chain->https_status)
        m->chain->https_status = status;
}

static struct tree *read_substitution(struct middleware *m)
{
    struct tree *map = tree_new(m->c, TREE_MAP, m->first->at);

    copy_option(m, map, "regex", require_option(m, "regex"));
    copy_option(m, map, "replacement", require_option(m, "replacement"));
    return map;
}

static void apply_redirect_regex(struct middleware *m)
{
    const char *status = take_bool(m, "permanent") ? "301" : "302";

    if (tree_get(m->chain->keys, "basic_auth") || tree_get(m->chain->keys, "forward_auth"))
        traefik_note(m->t, m->group->text, m->group->key,
                     "Kith sends this redirect before it authenticates the client");
    struct tree *redirect = read_substitution(m),
                *earlier = tree_get(m->chain->keys, "redirect_to");

    tree_put(m->c, redirect, "status", TREE_INT, status);
    if (earlier && earlier->kind == TREE_MAP) {
        struct tree *list = tree_new(m->c, TREE_LIST, earlier->at);

        tree_append(m->c, list, tree_copy(m->c, earlier));
        earlier = tree_set(m->c, m->chain->keys, "redirect_to", list);
    }
    if (earlier)
        tree_append(m->c, earlier, redirect);
    else
        set_key(m, "redirect_to", redirect);
}

static void apply_strip_prefix(struct middleware *m)
{
    set_key(m, "strip_prefix", traefik_read_list(m->t, require_option(m, "prefixes")));
}

static void apply_replace_path(struct middleware *m)
{
    set_key(m, "replace_path", value_of(m, require_option(m, "path")));
}

static void apply_replace_path_regex(struct middleware *m)
{
    set_key(m, "replace_path", read_substitution(m));
}

static void apply_add_prefix(struct middleware *m)
{
    set_key(m, "add_prefix", value_of(m, require_option(m, "prefix")));
}

/* ---- headers ---- */

/* The last middleware wins in a request, and the first in a response. */
static void set_header(struct middleware *m, bool request, const char *name, const char *value,
                       const struct tree *option)
{
    struct tree *headers = tree_ensure(m->c, m->chain->keys,
                                       request ? "request_headers" : "response_headers", TREE_MAP),
                *earlier;

    TREE_EACH (earlier, headers) {
        if (strcasecmp(earlier->key, name) == 0)
            break;
    }
    if (headers->count == HEADERS_MAX)
        traefik_refuse(m->t, option, "the route has too many headers");
    else if (!earlier || request)
        tree_set(m->c, headers, earlier ? earlier->key : name,
                 tree_scalar(m->c, TREE_TEXT, value, option->at));
}

static void apply_hsts(struct middleware *m)
{
    const struct tree *option = take_option(m, "stsseconds");
    int64_t seconds = traefik_read_int(m->t, option, 0);
    bool subdomains = take_bool(m, "stsincludesubdomains"), preload = take_bool(m, "stspreload");

    (void)take_bool(m, "forcestsheader"); /* Kith always sends it; browsers ignore it over HTTP */
    if (option && seconds)
        set_header(m, /* request= */ false, "Strict-Transport-Security",
                   arena_printf(m->c->mem, "max-age=%lld%s%s", (long long)seconds,
                                subdomains ? "; includeSubDomains" : "",
                                preload ? "; preload" : ""),
                   option);
}

static void copy_origin_regexes(struct middleware *m, struct tree *cors)
{
    const struct tree *regexes = traefik_read_list(
                          m->t, take_option(m, "accesscontrolalloworiginlistregex")),
                      *regex;
    struct buf joined = {0};

    TREE_EACH (regex, regexes)
        buf_printf(&joined, regexes->count > 1 ? "%s(?:%s)" : "%s%s", regex_i ? "|" : "",
                   regex->text);
    if (joined.len)
        tree_put(m->c, cors, "origin_regex", TREE_TEXT, arena_str(m->c->mem, buf_bytes(&joined)));
    buf_deinit(&joined);
}

static void apply_cors(struct middleware *m)
{
    struct tree *cors = tree_new(m->c, TREE_MAP, m->first->at);

    copy_list(m, cors, "origins", take_option(m, "accesscontrolalloworiginlist"));
    copy_origin_regexes(m, cors);
    if (!cors->count) /* browsers then ignore the other headers, which only get a note */
        return;
    int64_t seconds = traefik_read_int(m->t, take_option(m, "accesscontrolmaxage"), 0);

    copy_list(m, cors, "methods", take_option(m, "accesscontrolallowmethods"));
    copy_list(m, cors, "headers", take_option(m, "accesscontrolallowheaders"));
    copy_list(m, cors, "expose_headers", take_option(m, "accesscontrolexposeheaders"));
    if (take_bool(m, "accesscontrolallowcredentials"))
        tree_put(m->c, cors, "credentials", TREE_BOOL, "true");
    if (seconds > 0) /* browsers keep a preflight for a day at most */
        tree_put(m->c, cors, "max_age", TREE_TEXT,
                 arena_printf(m->c->mem, "%llds", (long long)(seconds < DAY_S ? seconds : DAY_S)));
    (void)take_bool(m, "addvaryheader"); /* Kith adds it whenever it is needed */
    set_key(m, "cors", cors);
}

static void apply_headers(struct middleware *m)
{
    static const struct {
        const char *option, *header;
        const char *value; /* NULL: that of the option */
    } security[] = {
        {"customframeoptionsvalue", "X-Frame-Options", NULL},
        {"framedeny", "X-Frame-Options", "DENY"},
        {"custombrowserxssvalue", "X-XSS-Protection", NULL},
        {"browserxssfilter", "X-XSS-Protection", "1; mode=block"},
        {"contenttypenosniff", "X-Content-Type-Options", "nosniff"},
        {"contentsecuritypolicy", "Content-Security-Policy", NULL},
        {"contentsecuritypolicyreportonly", "Content-Security-Policy-Report-Only", NULL},
        {"referrerpolicy", "Referrer-Policy", NULL},
        {"featurepolicy", "Feature-Policy", NULL},
        {"permissionspolicy", "Permissions-Policy", NULL},
    };
    const struct tree *option;

    TREE_EACH (option, m->group) {
        const char *request = traefik_skip_prefix(option->key, "headers.customrequestheaders.");
        const char *name =
            request ? request : traefik_skip_prefix(option->key, "headers.customresponseheaders.");

        if (!name)
            continue;
        tree_put(m->c, m->used, option->key, TREE_NULL, "");
        name = option->key_literal + strlen(option->key_literal) - strlen(name); /* as written */
        set_header(m, request != NULL, name, option->text, option);
    }
    for (size_t i = 0; i < sizeof(security) / sizeof(*security); i++) {
        option = take_option(m, security[i].option);
        if (option &&
            (security[i].value ? traefik_read_bool(m->t, option, false) : *option->text != '\0'))
            set_header(m, /* request= */ false, security[i].header,
                       security[i].value ? security[i].value : option->text, option);
    }
    apply_hsts(m);
    apply_cors(m);
    if (take_bool(m, "sslredirect") && !m->chain->https_status)
        m->chain->https_status = "301";
}

/* ---- all types ---- */

static void apply_compress(struct middleware *m)
{
    tree_put(m->c, m->used, "compress", TREE_NULL, "");
    if (traefik_read_bool(m->t, tree_get(m->group, "compress"), true))
        tree_put(m->c, m->chain->keys, "compress", TREE_BOOL, "true");
}

static void apply_chain(struct middleware *m)
{
    traefik_apply_middlewares(m->t, m->chain, require_option(m, "middlewares"));
}

static const struct middleware_type {
    const char *name;
    void (*apply)(struct middleware *m);
    const char *no_effect;  /* the options that only get a note */
    const char *later_keys; /* Kith applies these later, and the order matters */
} types[] = {
    {"addprefix", apply_add_prefix, "", ""},
    {"basicauth", apply_basic_auth, "", ""},
    {"chain", apply_chain, "", ""},
    {"compress", apply_compress, "compress", ""},
    {"forwardauth", apply_forward_auth,
     "forwardauth.trustforwardheader forwardauth.maxresponsebodysize",
     "strip_prefix replace_path add_prefix"},
    {"headers", apply_headers,
     "headers.sslhost headers.sslforcehost headers.sslproxyheaders headers.hostsproxyheaders headers.addvaryheader "
     "headers.accesscontrolallowmethods headers.accesscontrolallowheaders headers.accesscontrolexposeheaders "
     "headers.accesscontrolallowcredentials headers.accesscontrolmaxage",
     ""},
    {"ipallowlist", apply_allowlist, "ipallowlist.rejectstatuscode", ""},
    {"ipwhitelist", apply_allowlist, "", ""},
    {"ratelimit", apply_rate_limit, "", ""},
    {"redirectregex", apply_redirect_regex, "", "strip_prefix replace_path add_prefix"},
    {"redirectscheme", apply_redirect_scheme, "", ""},
    {"replacepath", apply_replace_path, "", "add_prefix"},
    {"replacepathregex", apply_replace_path_regex, "", "add_prefix"},
    {"retry", NULL, "retry", ""},
    {"stripprefix", apply_strip_prefix, "stripprefix.forceslash", "replace_path add_prefix"},
};

static const struct middleware_type *find_type(const char *key)
{
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        if (traefik_is_among(key, types[i].name))
            return &types[i];
    }
    return NULL;
}

static void apply_middleware(struct traefik *t, struct traefik_chain *chain,
                             const struct tree *group)
{
    const struct tree *first = group->items[0], *item;
    const struct middleware_type *type = find_type(first->key);

    if (!type) {
        traefik_refuse(
            t, first,
            "Kith has no such middleware: take it off its routers if they are safe without it");
        return;
    }
    struct middleware m = {
        t, t->c, chain, group, first, type->name, tree_new(t->c, TREE_MAP, first->at)};

    TREE_EACH (item, chain->keys) {
        if (traefik_is_among(item->key, type->later_keys))
            traefik_refuse(t, first, "Kith would apply it before %s: reorder the middlewares",
                           item->key);
    }
    if (type->apply)
        type->apply(&m);
    TREE_EACH (item, group) {
        if (!compose_charge_text(t->c, item->at, strlen(item->key_literal) + strlen(item->text)) ||
            tree_get(m.used, item->key))
            continue;
        if (traefik_is_among(item->key, type->no_effect))
            traefik_note_no_effect(t, group, item);
        else
            traefik_refuse(t, item, "Kith's %s has no such option", type->name);
    }
}

void traefik_apply_middlewares(struct traefik *t, struct traefik_chain *chain,
                               const struct tree *option)
{
    const struct tree *names = traefik_read_list(t, option), *name;

    TREE_EACH (name, names) {
        const struct tree *group = traefik_find_group(t, t->middlewares, name->text);

        if (++chain->length > CHAIN_MAX || t->c->exhausted) {
            traefik_refuse(t, option,
                           "a router has more than %u middlewares, or a chain contains itself",
                           CHAIN_MAX);
            return;
        }
        if (group)
            apply_middleware(t, chain, group);
        else
            traefik_refuse(
                t, option,
                "nothing that Kith has read defines the middleware %.64s: name Traefik's directory in x-kith.traefik.project, or define it in x-kith.traefik.labels",
                name->text);
    }
}
