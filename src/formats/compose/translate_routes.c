/* What the routes under x-kith refer to in their Compose project: secrets and other services. */
#include "formats/compose/translation.h"

#include "core/wire/htpasswd.h"
#include "core/wire/ingress_names.h"
#include "core/wire/placeholder.h"
#include "core/wire/route_lookup.h"
#include "core/wire/route_loops.h"
#include "formats/spec/keys/route_keys.h"
#include "lib/base/name_syntax.h"

#include <string.h>

/* Adds the file to `files`, the bundle's passwords, unless it is there. Returns its name. */
static struct bytes add_passwords(struct translation *t, struct bundle_entry *files,
                                  struct bytes text, const struct tree *source)
{
    struct buf why = {0};
    uint32_t i = 0;

    /* Only the host can check the value of a secret variable. */
    if (!strstr(arena_str(t->mem, text), PLACEHOLDER_PREFIX) && !htpasswd_check(text, &why))
        compose_error(t->c, source->at, "%s: the users of basic_auth: %s", t->service->key,
                      buf_cstr(&why));
    buf_deinit(&why);
    while (i < t->bundle->passwords_n && !bytes_equal(files[i].value, text))
        i++;
    files[i] =
        (struct bundle_entry){bytes_str(arena_printf(t->mem, SEALED_FILE_PREFIX "%u", i)), text};
    t->bundle->passwords = files;
    t->bundle->passwords_n += i == t->bundle->passwords_n;
    return files[i].name;
}

static struct bytes join_users(struct arena *mem, const struct tree *users)
{
    const struct tree *item;
    struct buf lines = {0};

    if (tree_is_scalar(users))
        return bytes_str(users->text);
    TREE_EACH (item, users)
        buf_printf(&lines, "%s\n", tree_is_scalar(item) ? item->text : ":");
    struct bytes text = arena_bytes(mem, buf_bytes(&lines));

    buf_deinit(&lines);
    return text;
}

/* The scalar of a key's short form, or of `key` in its long form; or NULL. */
static struct tree *find_scalar(struct tree *setting, const char *key)
{
    struct tree *node = setting && setting->kind == TREE_MAP ? tree_get(setting, key) : setting;

    return node && tree_is_scalar(node) ? node : NULL;
}

static void replace_scalar(struct translation *t, struct tree *node, struct bytes text)
{
    node->kind = TREE_TEXT;
    node->text = arena_str(t->mem, text);
    node->literal = NULL;
}

static void resolve_passwords(struct translation *t, struct bundle_entry *files, struct tree *auth)
{
    struct tree *name = find_scalar(auth, "secret");
    const struct tree *users = tree_get(auth, "users") ? tree_remove(auth, "users") : NULL;
    const struct tree *declared =
        name ? tree_get(tree_get(t->project->model, "secrets"), name->text) : NULL;

    if (users && name)
        compose_error(t->c, users->key_at, "basic_auth has both secret and users: remove one");
    else if (users)
        tree_put(t->c, auth, "secret", TREE_TEXT,
                 arena_str(t->mem, add_passwords(t, files, join_users(t->mem, users), users)));
    else if (declared && tree_is_true(declared, "external"))
        replace_scalar(t, name, translation_external_secret(t, declared));
    else if (declared)
        replace_scalar(t, name,
                       add_passwords(t, files, translation_read_secret(t, declared), name));
    else if (name)
        compose_error(
            t->c, name->at,
            "basic_auth: there is no secret %s: declare it under the top-level `secrets`, with `external: true` for a secret of the cluster",
            name->text);
}

void translate_route_references(struct translation *t, struct tree *ingress)
{
    bool list = ingress && ingress->kind == TREE_LIST;
    uint32_t count = list ? ingress->count : ingress != NULL;
    struct bundle_entry *files = arena_array(t->mem, count, sizeof(*files));

    for (uint32_t i = 0; i < count; i++) {
        const struct tree *route = list ? ingress->items[i] : ingress;
        struct tree *service = find_scalar(tree_get(route, "forward_auth"), "service");

        resolve_passwords(t, files, tree_get(route, "basic_auth"));
        if (service && (translation_spec_of(t, service->text) ||
                        tree_get(t->project->inactive, service->text)))
            replace_scalar(t, service, translation_full_name(t, service->text));
    }
}

/* ---- across services ---- */

/* The daemon refuses the route if no port can be chosen here. */
static void add_to_mesh(struct translation *t, const struct route_forward_auth *auth)
{
    for (uint32_t i = 0; auth->service.len && i < t->result->count; i++) {
        struct service_spec *spec = &t->result->specs[i];

        if (!bytes_equal(spec->name, auth->service) || spec->mesh.kind != MESH_KIND_NONE)
            continue;
        const struct port_spec *port =
            !auth->port.len && spec->ports_n == 1 ? spec->ports : route_find_port(spec, auth->port);

        if (port)
            spec->mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .port = port->name};
    }
}

static void note_published_port(struct translation *t, const struct service_spec *spec,
                                const struct route_spec *r)
{
    const struct port_spec *port = route_find_port(spec, r->port.len ? r->port : spec->mesh.port);
    const struct tree *item;

    if (!port || !route_is_protected(r))
        return;
    TREE_EACH (item, spec->network.publish_n ? tree_get(t->service, "ports") : NULL) {
        if (tree_is(item, "protocol", "tcp") &&
            tree_int(item, "target", 0) == port->container_port &&
            !tree_is(item, "host_ip", "127.0.0.1") && !tree_is(item, "host_ip", "::1"))
            translation_note(
                t,
                "port %u is also published, which bypasses the protection of its route; use `expose` in place of `ports`",
                port->container_port);
    }
}

static const struct mesh_spec *find_best_service(const void *arg, struct bytes name,
                                                 struct bytes path)
{
    const struct translated *all = arg;
    const struct mesh_spec *best = NULL;
    size_t best_rank = 0;

    for (uint32_t i = 0; i < all->count; i++) {
        size_t rank = route_lookup(&all->specs[i].mesh, name, path).rank;

        if (rank > best_rank) {
            best = &all->specs[i].mesh;
            best_rank = rank;
        }
    }
    return best;
}

void translate_route_relations(struct translation *t)
{
    const struct tree *service;

    t->result->ingress_positions = arena_array(t->mem, t->result->count, sizeof(struct pair));
    TREE_EACH (service, tree_get(t->project->model, "services")) {
        const struct service_spec *spec = translation_spec_of(t, service->key);
        const struct tree *ingress = tree_find(service, "x-kith.ingress");
        struct compose_at at = ingress ? ingress->key_at : service->key_at;

        if (!spec || t->c->errors_n)
            continue;
        struct route_problem loop = route_loops_check(&spec->mesh, find_best_service, t->result);

        if (loop.key)
            compose_error(t->c, at, "%s: ingress.%s: %s", service->key, loop.key, loop.text);
        if (at.source)
            t->result->ingress_positions[spec - t->result->specs] =
                routes_position(spec->name, at.source->path, at.at, t->mem);
        t->service = service;
        for (uint32_t i = 0; i < spec->mesh.routes_n; i++) {
            add_to_mesh(t, &spec->mesh.routes[i].forward_auth);
            note_published_port(t, spec, &spec->mesh.routes[i]);
        }
    }
    t->service = NULL;
}
