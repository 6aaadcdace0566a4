#include "core/mesh/haproxy_route_table.h"

#include "core/mesh/haproxy_route.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_rules.h"
#include "lib/base/ascii.h"

#include <stdlib.h>

#define NAMES_MAP "names.map" /* a name, and `open` or `guarded` */
/* A prefix of NAME:PATH?, and a backend. No path has a question mark, so that marks its end. */
#define ROUTES_MAP "routes.map"
#define LOOSE_MAP  "loose.map"

/* ---- rules ---- */

#define SET "  http-request set-var"
#define REFUSE                                                                                     \
    "  http-request return status 400 content-type text/plain string \"ambiguous path\\n\" if guarded "

static bool has_protected_route(struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (haproxy_route_has_protected(s))
            return true;
    }
    return false;
}

static bool has_any_name(struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (ingress_names_have_any(&s->spec))
            return true;
    }
    return false;
}

/* A host name, or an IP address. By now its first label may have become a wildcard. */
#define IS_PLAIN_NAME                                                                              \
    " { var(txn.name) -m reg '^([*]|[-_a-z0-9]+)([.][-_a-z0-9]+)*$|^[[][.:0-9a-f]+[]]$' }"

/* No pattern must match user@admin.shop.example, which an application may read as a protected name. */
void haproxy_route_table_write_name(struct buf *out, struct mesh *m)
{
    buf_str(out, "  acl known var(txn.site) -m found\n");
    buf_str(out, SET "(txn.site) var(txn.name),map_str(" NAMES_MAP ")\n");
    buf_printf(out, SET "(txn.name) 'var(txn.name),regsub(\"^%s+[.]\",\"*.\")' unless known\n",
               has_protected_route(m) ? "[-_a-z0-9]" : "[^.]");
    buf_str(out, SET "(txn.site) var(txn.name),map_str(" NAMES_MAP ") unless known\n");
    if (!has_any_name(m))
        return;
    buf_printf(out, SET "(txn.name) str(" INGRESS_ANY_NAME ") if !known%s\n",
               has_protected_route(m) ? IS_PLAIN_NAME : "");
    buf_str(out, SET "(txn.site) var(txn.name),map_str(" NAMES_MAP ") unless known\n");
}

/* Keep loosen_path() in step with these converters. If one fails, its variable stays unset. */
#define DROP_PARAMETERS ",regsub(\"[;?#][^/]*\",\"\",g)"
#define DECODE                                                                                     \
    ",regsub(\"%(?:25)+(?=[0-9a-f]{2})\",\"%\",gi),url_dec,lower,regsub(\"\\x5c\",\"/\",g)"
#define DROP_SPACES   ",regsub(\"[\\x01-\\x20]+\",\"\",g)"
#define TRIM_SEGMENTS ",regsub(\"(?<![.])[.]++(?=/|$)\",\"\",g),regsub(\"//+\",\"/\",g)"

static void write_loose_lookup(struct buf *out, const char *variable, const char *first)
{
    buf_printf(out, SET "(%s) 'path%s%s' if guarded unusual\n", variable, first,
               DECODE DROP_PARAMETERS DROP_SPACES);
    buf_printf(out, REFUSE "unusual !{ var(%s) -m found }\n", variable);
    buf_printf(out, REFUSE "unusual { var(%s) -m reg '/[.][.]?(/|$)' }\n", variable);
    buf_printf(out, SET "(txn.loose) 'var(%s)%s' if guarded unusual\n", variable, TRIM_SEGMENTS);
    buf_str(out, REFUSE "!{ var(txn.name),concat(:,txn.loose,?),map_beg(" LOOSE_MAP
                        "),strcmp(txn.route) eq 0 }\n");
}

/* Servlet containers drop parameters before they decode, and others afterwards. IIS and some PHP frameworks take the
 * path from a header. */
static void write_guard(struct buf *out)
{
    buf_str(out,
            "  acl guarded var(txn.guarded) -m found\n  acl unusual var(txn.unusual) -m found\n");
    buf_str(out, SET "(txn.guarded) var(txn.route) if { var(txn.site) -m str guarded }\n");
    buf_str(out, REFUSE "!{ url -i -m reg '^(https?://[-_.:a-z0-9]+)?/' }\n");
    buf_str(out, SET "(txn.loose) path,lower if guarded\n");
    buf_str(out, SET
            "(txn.unusual) bool(true) if guarded { path -m reg '[^-_./A-Za-z0-9]|[./]/|[.]$' }\n");
    buf_str(out, REFUSE "unusual { path -m reg '%(?:25)*+00|^.{8192}' }\n");
    write_loose_lookup(out, "txn.decoded", "");
    write_loose_lookup(out, "txn.servlet", DROP_PARAMETERS);
    buf_str(
        out,
        "  http-request del-header '^x[-_](original|rewrite)[-_](ur[il]|method)$' -m reg if guarded\n");
}

void haproxy_route_table_write_path(struct buf *out, struct mesh *m)
{
    buf_str(out, SET "(txn.path) path\n");
    buf_str(out, SET "(txn.route) var(txn.name),concat(:,txn.path,?),map_beg(" ROUTES_MAP
                     ") if known\n");
    if (has_protected_route(m))
        write_guard(out);
}

/* ---- maps ---- */

/* Decodes the byte at *at, however often it was encoded, and advances *at. */
static uint8_t take_decoded(struct bytes path, size_t *at)
{
    uint8_t c = path.data[(*at)++];

    while (c == '%' && *at + 2 <= path.len && ascii_hex_value(path.data[*at]) >= 0 &&
           ascii_hex_value(path.data[*at + 1]) >= 0) {
        c = (uint8_t)(16 * ascii_hex_value(path.data[*at]) + ascii_hex_value(path.data[*at + 1]));
        *at += 2;
    }
    return c;
}

/* `is_whole` is false for a prefix, whose last segment may go on. */
static struct bytes loosen_path(struct bytes path, bool is_whole, struct arena *mem)
{
    uint8_t *loose = arena_alloc(mem, path.len + 1);
    bool in_parameters = false;
    size_t len = 0;

    for (size_t at = 0; at < path.len;) {
        uint8_t c = take_decoded(path, &at);

        c = c == '\\' ? '/' : c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
        in_parameters = c != '/' && (in_parameters || c == ';' || c == '?' || c == '#');
        while (c == '/' && len && (loose[len - 1] == '.' || loose[len - 1] == '/'))
            len--;
        if (!in_parameters && c > ' ')
            loose[len++] = c;
    }
    while (is_whole && len && loose[len - 1] == '.')
        len--;
    return bytes_of(loose, len);
}

struct entry {
    struct bytes name, key, backend;
    enum path_match match;
    bool is_protected;
};

struct table {
    struct entry *entries;
    uint32_t count;
    bool loose;
    struct arena mem;
};

static void add_entry(struct table *t, struct entry e, struct bytes path, const char *end)
{
    e.key = bytes_str(arena_printf(&t->mem, BYTES_FMT "%s", BYTES_ARG(path), end));
    t->entries[t->count++] = e;
}

/* Adds at most two entries. */
static void add_name(struct table *t, const struct mesh_service *s, uint32_t index)
{
    uint32_t route = ingress_names_route(&s->spec, index);
    struct route_spec r = ingress_routes_get(&s->spec, route);
    struct entry e = {.name =
                          ingress_name_normalize(ingress_names_get(&s->spec, index).host, &t->mem),
                      .backend = bytes_str(haproxy_route_backend(s, route, &t->mem)),
                      .match = route_match(&r),
                      .is_protected = route_is_protected(&r)};
    struct bytes path = t->loose
                            ? loosen_path(route_path(&r), e.match != PATH_MATCH_PREFIX, &t->mem)
                            : route_path(&r);

    if (!e.name.len)
        return;
    if (!path.len || e.match == PATH_MATCH_PREFIX) {
        add_entry(t, e, path, "");
        return;
    }
    add_entry(t, e, path, "?");
    if (e.match == PATH_MATCH_SUBTREE) {
        add_entry(t, e, path, "/");
    } else if (t->loose && e.is_protected) { /* many applications ignore a trailing slash */
        bool has_slash = path.data[path.len - 1] == '/';

        e.match = PATH_MATCH_PREFIX; /* yields to a route for exactly that path */
        add_entry(t, e, bytes_of(path.data, path.len - has_slash), has_slash ? "?" : "/?");
    }
}

/* A key comes before its prefixes, so the first match is the longest. The first of equal keys is the one to keep. */
static int compare_entries(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    int order = bytes_compare(x->name, y->name);

    order = order ? order : bytes_compare(y->key, x->key);
    order = order ? order : (int)y->match - (int)x->match;
    order = order ? order : (int)y->is_protected - (int)x->is_protected;
    return order ? order : bytes_compare(x->backend, y->backend);
}

static void fill_table(struct table *t, struct mesh *m)
{
    struct mesh_service *s;
    size_t names = 0;

    TREE_FOREACH (s, mesh_services, &m->services)
        names += ingress_names_count(&s->spec);
    t->entries = arena_array(&t->mem, 2 * names, sizeof(*t->entries));
    TREE_FOREACH (s, mesh_services, &m->services) {
        for (uint32_t i = 0, n = haproxy_route_is_served(s) ? ingress_names_count(&s->spec) : 0;
             i < n; i++)
            add_name(t, s, i);
    }
    if (t->count > 1)
        qsort(t->entries, t->count, sizeof(*t->entries), compare_entries);
}

/* The loose table has only the guarded names, and writes no `names`. */
static void write_table(struct buf *paths, struct buf *names, struct mesh *m, bool loose)
{
    struct table t = {.loose = loose};

    fill_table(&t, m);
    for (uint32_t first = 0, end = 0; first < t.count; first = end) {
        struct bytes name = t.entries[first].name;
        bool guarded = false;

        for (; end < t.count && bytes_equal(t.entries[end].name, name); end++)
            guarded = guarded || t.entries[end].is_protected;
        if (!loose)
            buf_printf(names, BYTES_FMT " %s\n", BYTES_ARG(name), guarded ? "guarded" : "open");
        for (uint32_t i = first; i < end && (guarded || !loose); i++) {
            const struct entry *e = &t.entries[i];

            if (i == first || !bytes_equal(e->key, t.entries[i - 1].key))
                buf_printf(paths, BYTES_FMT ":" BYTES_FMT " " BYTES_FMT "\n", BYTES_ARG(name),
                           BYTES_ARG(e->key), BYTES_ARG(e->backend));
        }
    }
    arena_deinit(&t.mem);
}

void haproxy_route_table_add_files(struct haproxy_files *f, struct mesh *m)
{
    struct buf paths = {0}, names = {0};

    write_table(&paths, &names, m, /* loose= */ false);
    haproxy_files_add(f, NAMES_MAP, &names);
    haproxy_files_add(f, ROUTES_MAP, &paths);
    write_table(&paths, &names, m, /* loose= */ true);
    haproxy_files_add(f, LOOSE_MAP, &paths);
    buf_deinit(&paths);
    buf_deinit(&names);
}
