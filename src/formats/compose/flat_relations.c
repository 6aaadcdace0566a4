/*
 * In Compose each service has its own address, and finds all others by name. On the host's network Kith has to know
 * each service's dependencies and ports, so both are inferred from arguments and variables.
 */
#include "formats/compose/flat.h"

#include "formats/compose/short_syntax.h"
#include "lib/base/ipaddr.h"
#include "lib/base/name_index.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static bool is_word_part(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-';
}

/* Finds the first whole-word match in `text` at or after `from`, such as "cache" in "redis://cache:6379". */
static const char *find_word(const char *text, const char *from, const char *word)
{
    for (const char *at = strstr(from, word); at && *word; at = strstr(at + 1, word)) {
        if ((at == text || !is_word_part(at[-1])) && !is_word_part(at[strlen(word)]))
            return at;
    }
    return NULL;
}

/* Returns 5432 for ":5432/shop". Returns 0 if the text is not a port, such as the password in user:1234@host. */
static uint16_t parse_port_suffix(const char *text)
{
    char *end;

    if (*text != ':' || !isdigit((unsigned char)text[1]))
        return 0;
    unsigned long port = strtoul(text + 1, &end, 10);

    return port <= UINT16_MAX && *end != '@' && !is_word_part(*end) ? (uint16_t)port : 0;
}

/* How a name occurs in the arguments and variables of services. */
struct mentions {
    bool any, as_host;
    uint16_t ports[SERVICE_SPEC_PORTS_MAX_ITEMS];
    uint32_t ports_n;
};

static bool has_port(const struct mentions *m, uint16_t port)
{
    for (uint32_t i = 0; i < m->ports_n; i++) {
        if (m->ports[i] == port)
            return true;
    }
    return false;
}

static void search_texts(struct mentions *m, const struct tree *texts, const char *name)
{
    const struct tree *item;

    TREE_EACH (item, texts) {
        const char *text = item->text;

        for (const char *at = find_word(text, text, name); at; at = find_word(text, at + 1, name)) {
            uint16_t port = parse_port_suffix(at + strlen(name));

            m->any = true;
            m->as_host |= port || texts->kind == TREE_LIST || strcasestr(item->key, "host") ||
                          strcmp(text, name) != 0;
            if (port && !has_port(m, port) && m->ports_n < SERVICE_SPEC_PORTS_MAX_ITEMS)
                m->ports[m->ports_n++] = port;
        }
    }
}

static void search_service(struct mentions *m, const struct tree *service, const char *name)
{
    search_texts(m, tree_get(service, "entrypoint"), name);
    search_texts(m, tree_get(service, "command"), name);
    search_texts(m, tree_get(service, "environment"), name);
}

/* ---- which services may mention each other ---- */

/* A list of service indexes, in ascending order. */
struct service_list {
    struct service_ref *first, *last;
    uint32_t count;
};

struct service_ref {
    struct service_ref *next;
    uint32_t value;
};

/* An inverted index, which avoids comparing all pairs of services: a name is searched for only in the services that
 * contain its first word. */
struct flat_index {
    struct name_index words;         /* word -> struct service_list: the services that contain it */
    struct service_list *candidates; /* for each service, the services that it may mention */
};

static void append_service(struct service_list *list, uint32_t value, struct arena *mem)
{
    if (list->last && list->last->value == value)
        return;
    struct service_ref *ref = arena_alloc(mem, sizeof(*ref));

    ref->value = value;
    *(list->last ? &list->last->next : &list->first) = ref;
    list->last = ref;
    list->count++;
}

static struct bytes first_word(const char *text)
{
    size_t len = 0;

    while (*text && !is_word_part(*text))
        text++;
    while (is_word_part(text[len]))
        len++;
    return bytes_of(text, len);
}

static void index_words(struct flat_index *index, const char *text, uint32_t service,
                        struct arena *mem)
{
    for (struct bytes word; (word = first_word(text)).len > 0;
         text = (const char *)word.data + word.len) {
        struct service_list *list =
            (struct service_list *)(uintptr_t)name_index_find(&index->words, word);

        if (!list) {
            list = arena_alloc(mem, sizeof(*list));
            (void)name_index_add(&index->words, word, list, mem);
        }
        append_service(list, service, mem);
    }
}

static const struct service_ref *find_candidates(const struct flat_index *index, const char *name)
{
    const struct service_list *list = name_index_find(&index->words, first_word(name));

    return list ? list->first : NULL;
}

static struct flat_index *index_services(const struct tree *services, struct arena *mem)
{
    static const char *const searched[] = {"entrypoint", "command", "environment"};
    struct flat_index *index = arena_alloc(mem, sizeof(*index));
    const struct tree *service, *item;

    index->candidates = arena_array(mem, services->count, sizeof(*index->candidates));
    TREE_EACH (service, services) {
        for (size_t k = 0; k < sizeof(searched) / sizeof(*searched); k++) {
            TREE_EACH (item, tree_get(service, searched[k]))
                index_words(index, item->text, service_i, mem);
        }
        TREE_EACH (item, tree_get(service, "depends_on"))
            index_words(index, item->key, service_i, mem);
    }
    TREE_EACH (service, services) {
        const char *names[] = {service->key, tree_text(service, "container_name")};

        for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++) {
            for (const struct service_ref *n = find_candidates(index, names[k]); n; n = n->next)
                append_service(&index->candidates[n->value], service_i, mem);
        }
    }
    return index;
}

/* ---- ports ---- */

/* Adds `port`, unless `inside`, the port within the container, is already listed. */
static void add_port(struct flattening *f, struct service_spec *spec, struct port_spec *ports,
                     uint16_t inside, struct port_spec port)
{
    static const uint16_t web[] = {80, 3000, 5000, 8000, 8080};
    const char *name = arena_printf(f->c->mem, "p%u", inside);

    for (uint32_t i = 0; i < spec->ports_n; i++) {
        if ((ports[i].container_port ? ports[i].container_port : ports[i].port) != inside)
            continue;
        if (port.container_port && port.port != ports[i].port)
            flat_add_note(f, f->services->items[spec - f->specs],
                          "omitted: a second host port for %u", inside);
        return;
    }
    for (size_t i = 0; i < sizeof(web) / sizeof(*web) && !spec->ports_n; i++)
        name = web[i] == inside ? "http" : name;
    port.name = bytes_str(name);
    if (spec->ports_n < SERVICE_SPEC_PORTS_MAX_ITEMS)
        ports[spec->ports_n++] = port;
    else
        flat_add_note(f, f->services->items[spec - f->specs], "omitted: ports after the first %d",
                      SERVICE_SPEC_PORTS_MAX_ITEMS);
}

/* The published port becomes the host port, unless other services connect to the container's port. */
static struct port_spec map_published_port(struct flattening *f, const struct tree *service,
                                           const struct tree *item,
                                           const struct mentions *mentioned)
{
    uint16_t inside = (uint16_t)tree_int(item, "target", 0);
    const char *published = tree_text(item, "published"), *address = tree_text(item, "host_ip");
    uint32_t first = 0, last = 0;

    if (*published &&
        (!short_syntax_parse_ports(published, &first, &last) || first != last || !first))
        first = inside;
    struct port_spec port = {.port = (uint16_t)first,
                             .container_port = first == inside ? 0 : inside};

    if (port.container_port && has_port(mentioned, inside)) {
        flat_add_note(
            f, service,
            "it listens on port %u of its host, not on %s, because other services use that port",
            inside, *published ? published : "a free one");
        port = (struct port_spec){.port = inside};
    }
    if (*address && strcmp(address, "0.0.0.0") != 0)
        flat_add_note(f, service, "port %u listens on all addresses of its host, not only on %s",
                      port.port ? port.port : inside,
                      ipaddr_is_localhost(bytes_str(address)) ? "the loopback" : address);
    return port;
}

static void add_exposed(struct flattening *f, struct service_spec *spec, struct port_spec *ports,
                        const char *text)
{
    uint32_t first, last;

    if (!short_syntax_parse_ports(arena_str(f->c->mem, bytes_of(text, strcspn(text, "/"))), &first,
                                  &last))
        return;
    for (uint32_t port = first;
         port && port <= last && port <= first + SERVICE_SPEC_PORTS_MAX_ITEMS; port++)
        add_port(f, spec, ports, (uint16_t)port, (struct port_spec){.port = (uint16_t)port});
}

static void find_ports(struct flattening *f, const struct tree *service, struct service_spec *spec,
                       const struct image_metadata *image)
{
    struct port_spec *ports = arena_array(f->c->mem, SERVICE_SPEC_PORTS_MAX_ITEMS, sizeof(*ports));
    struct mentions mentioned = {0};
    const struct tree *item;

    spec->ports = ports;
    for (const struct service_ref *n = find_candidates(f->index, service->key); n; n = n->next) {
        if (f->services->items[n->value] != service)
            search_service(&mentioned, f->services->items[n->value], service->key);
    }
    TREE_EACH (item, tree_get(service, "ports"))
        add_port(f, spec, ports, (uint16_t)tree_int(item, "target", 0),
                 map_published_port(f, service, item, &mentioned));
    TREE_EACH (item, tree_get(service, "expose"))
        add_exposed(f, spec, ports, item->text);
    search_texts(&mentioned, tree_find(service, "healthcheck.test"), "localhost");
    search_texts(&mentioned, tree_find(service, "healthcheck.test"), "127.0.0.1");
    for (uint32_t i = 0; i < mentioned.ports_n; i++)
        add_port(f, spec, ports, mentioned.ports[i],
                 (struct port_spec){.port = mentioned.ports[i]});
    /* Fall back to the image's ports. Otherwise two databases could share a host, and the first would answer for
     * both. */
    if (spec->ports_n || !image)
        return;
    for (uint32_t i = 0; i < image->ports_n; i++)
        add_exposed(f, spec, ports, arena_str(f->c->mem, image->ports[i]));
}

/* ---- needs, wants and names ---- */

static void add_host(struct service_spec *spec, struct pair *hosts, const char *name,
                     const char *value)
{
    for (uint32_t i = 0; i < spec->container.extra_hosts_n; i++) {
        if (bytes_equal_str(hosts[i].key, name))
            return;
    }
    hosts[spec->container.extra_hosts_n++] = (struct pair){bytes_str(name), bytes_str(value)};
}

/* A database with MARIADB_DATABASE=wordpress does not use the service wordpress that depends on it. */
static bool uses_service(const struct tree *service, const struct tree *other, const char *name)
{
    struct mentions m = {0};

    search_service(&m, service, name);
    return m.as_host || (m.any && !tree_get(tree_get(other, "depends_on"), service->key));
}

static void find_relations(struct flattening *f, const struct tree *service,
                           struct service_spec *spec)
{
    struct arena *mem = f->c->mem;
    const struct tree *extra = tree_get(service, "extra_hosts"),
                      *links = tree_get(service, "links"), *item, *link;
    const struct service_list *others = &f->index->candidates[spec - f->specs];
    struct bytes *needs = arena_array(mem, others->count, sizeof(*needs));
    struct bytes *wants = arena_array(mem, others->count, sizeof(*wants));
    struct pair *hosts =
        arena_array(mem, tree_count(extra) + tree_count(links) + 2 * others->count, sizeof(*hosts));

    TREE_EACH (item, extra) {
        const char *address = strchr(item->text, '=') + 1;

        add_host(spec, hosts, arena_str(mem, bytes_of(item->text, strcspn(item->text, "="))),
                 strcmp(address, "host-gateway") == 0 ? "${addr}" : address);
    }
    for (const struct service_ref *n = others->first; n; n = n->next) {
        item = f->services->items[n->value];
        struct bytes name = f->specs[n->value].name;
        bool needed = tree_get(tree_get(service, "depends_on"), item->key) != NULL;
        bool by_alias = uses_service(service, item, tree_text(item, "container_name"));

        if (item == service || (!needed && !by_alias && !uses_service(service, item, item->key)))
            continue;
        const char *endpoint = arena_printf(mem, "${endpoint." BYTES_FMT "}", BYTES_ARG(name));

        *(needed ? &needs[spec->needs_n++] : &wants[spec->wants_n++]) = name;
        add_host(spec, hosts, item->key, endpoint);
        if (by_alias)
            add_host(spec, hosts, tree_text(item, "container_name"), endpoint);
        TREE_EACH (link, links) {
            size_t len = strcspn(link->text, ":");

            if (link->text[len] && bytes_equal_str(bytes_of(link->text, len), item->key))
                add_host(spec, hosts, link->text + len + 1, endpoint);
        }
    }
    spec->needs = needs;
    spec->wants = wants;
    spec->container.extra_hosts = hosts;
}

void flat_infer_relations(struct flattening *f, uint32_t i, const struct image_metadata *image)
{
    if (!f->index)
        f->index = index_services(f->services, f->c->mem);
    find_ports(f, f->services->items[i], &f->specs[i], image);
    find_relations(f, f->services->items[i], &f->specs[i]);
}
