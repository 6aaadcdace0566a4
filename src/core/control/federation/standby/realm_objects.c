#include "core/control/federation/standby/realm_objects.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/residency.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/stack_contents.h"
#include "core/control/storage/backup_orders.h"
#include "core/wire/gen/image.h"
#include "core/wire/text.h"

struct object_scan {
    const struct catalog *catalog;
    const struct turn *turn;
    const struct realm *realm;
    const struct bridge *to;
    struct residency_row rules;
    struct arena *mem;
};

static struct bytes find_service_rule(const struct object_scan *scan, const struct service *s)
{
    return egress_find_service_rule(s->row.name, target_spec(scan->catalog, s), scan->to,
                                    &scan->rules);
}

static bool is_shared_service(const struct object_scan *scan, const struct service *s)
{
    return service_exists(scan->catalog, s) && service_has_spec(s) &&
           realm_has_service(&scan->realm->row, s->row.name) && !find_service_rule(scan, s).len;
}

/* A snapshot has all volumes of a set, so a rule for one of them, or for one of their services, withholds them all. */
static struct bytes find_volume_rule(const struct object_scan *scan, const struct volume *v)
{
    struct volume_group group = volumes_group(scan->catalog, v->name, scan->mem);
    struct bytes rule = {0};

    for (uint32_t k = 0; k < group.names_n && !rule.len; k++) {
        const struct volume *other = volumes_find(&scan->catalog->volumes, group.names[k]);

        if (other)
            rule = egress_find_volume_rule(other->name, other->stack, other->service, scan->to,
                                           &scan->rules);
        if (other && !rule.len)
            rule = egress_find_volume_rule(inventory_original_name(other), other->stack,
                                           other->service, scan->to, &scan->rules);
    }
    for (uint32_t k = 0; k < group.services_n && !rule.len; k++)
        rule = find_service_rule(scan, group.services[k]);
    return rule;
}

static bool is_shared_volume(const struct object_scan *scan, const struct volume *v)
{
    return volume_is_pooled(v) && bytes_equal(v->pool.realm, scan->realm->name) &&
           !find_volume_rule(scan, v).len;
}

/* ---- the manifest ---- */

struct source_list {
    struct replica_source items[REPLICA_MANIFEST_SOURCES_MAX_ITEMS];
    uint32_t count;
};

static_assert(REPLICA_MANIFEST_SOURCES_MAX_ITEMS > COPIES_VOLUMES_MAX,
              "a manifest has room for every set, and for the first problems");

static void add_source(struct source_list *list, const struct object_scan *scan,
                       struct replica_source source)
{
    source.problem = wire_text_sanitize(scan->mem, source.problem, REPLICA_SOURCE_PROBLEM_MAX);
    if (list->count < REPLICA_MANIFEST_SOURCES_MAX_ITEMS)
        list->items[list->count++] = source;
}

/* A copy that the standby cluster has not reported yet may be outdated too. */
static bool is_copy_outdated(const struct object_scan *scan, const struct ulid *set,
                             const struct copy_row *home)
{
    if (ulid_is_zero(&home->restored))
        return false;
    struct replica_report report =
        replicas_read_data(scan->turn->state, scan->realm->name, scan->mem).report;
    struct copy_snapshot copy = {.id = replicas_find_progress(&report, set).snapshot};

    return copy_is_before_restore(home, &copy);
}

static void add_set(struct source_list *list, const struct object_scan *scan,
                    const struct volume *first)
{
    const struct catalog *c = scan->catalog;
    struct copy_row home = copy_row_of(c->state, &first->home, &first->pool.set, scan->mem);
    struct replica_source source = {.set = first->pool.set,
                                    .base = first->pool.base,
                                    .superseded = first->pool.superseded,
                                    .verify = first->pool.verify};
    bool went_back = copy_status_find_ahead(c, first) != NULL;

    source.volumes_n = replicas_list_volumes(&source.volumes, &c->volumes, first, scan->mem);
    if (ulid_equal(&home.snapshot.generation, &first->pool.generation) && !went_back)
        source.snapshot = home.snapshot;
    /* A home of an earlier version neither waits for the standby cluster nor keeps all that it has sent there. */
    if (members_feature_level(c->members) >= FEATURE_RESILIENCE)
        source.gap = home.gap;
    else
        source.snapshot.ancestors_n = 0;
    source.problem = !node_is_alive(c, &first->home) ? bytes_str("its host is down")
                     : went_back ? bytes_str("its data went back in time: see `kith volumes` there")
                                 : home.error;
    source.outdated = !went_back && is_copy_outdated(scan, &source.set, &home);
    if (source.outdated)
        source.problem = bytes_str(arena_printf(
            scan->mem,
            "a restore or an import has replaced the data since the last copy%s" BYTES_FMT,
            source.problem.len ? ", and " : "", BYTES_ARG(source.problem)));
    add_source(list, scan, source);
}

static void add_problem(struct source_list *list, const struct object_scan *scan, struct bytes name,
                        const char *problem)
{
    struct replica_volume *volume = arena_alloc(scan->mem, sizeof(*volume));

    volume->name = arena_bytes(scan->mem, name);
    add_source(
        list, scan,
        (struct replica_source){.volumes = volume, .volumes_n = 1, .problem = bytes_str(problem)});
}

static const char *why_not_shared(const struct object_scan *scan, const struct volume *v)
{
    struct volume_group group = volumes_group(scan->catalog, v->name, scan->mem);
    struct bytes rule = find_volume_rule(scan, v);

    if (rule.len)
        return arena_printf(scan->mem, "the residency rule " BYTES_FMT " withholds it",
                            BYTES_ARG(rule));
    for (uint32_t k = 0; k < group.services_n; k++) {
        if (!realm_has_service(&scan->realm->row, group.services[k]->row.name))
            return "a service outside the realm mounts it too: add that service to the realm";
    }
    return v->conversion_failed ? arena_str(scan->mem, v->note)
                                : "it is still moving into the pool";
}

/* For the data of a service that are no volume. */
static const char *why_not_copied(const struct object_scan *scan, const struct service *s)
{
    const struct catalog *c = scan->catalog;
    const struct service_spec *spec = target_spec(c, s);
    struct bytes host_path = service_data_find_pinning_path(spec);
    bool has_directory = service_data_has(spec, DATA_DIRECTORIES) && !s->is_job;
    struct placement *p;

    if (host_path.len)
        return arena_printf(scan->mem, "it writes to the host's " BYTES_FMT ": use a named volume",
                            BYTES_ARG(host_path));
    if (has_directory && !replicas_pools_directory(c, s))
        return "each of its instances has its own data: use one instance, a named volume, or `data: cache`";
    if (has_directory && service_first_placement(s) && !volumes_directory_of(&c->volumes, spec))
        return "its data directory is still moving into the pool";
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!has_directory && slot_data_is_pinned(c, p))
            return "it has modified a shipped file: use a named volume";
    }
    return NULL;
}

static void add_problems(struct source_list *list, const struct object_scan *scan,
                         const struct service *s)
{
    const struct catalog *c = scan->catalog;
    const char *why = why_not_copied(scan, s);

    if (why)
        add_problem(list, scan, s->row.name, why);
    VOLUME_USES_FOREACH (m, &c->volumes, target_spec(c, s)) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v && !is_shared_volume(scan, v))
            add_problem(list, scan, v->name, why_not_shared(scan, v));
    }
}

static void list_passwords(struct replica_manifest *manifest, const struct context *c,
                           const struct object_scan *scan)
{
    struct password_checksum *items =
        arena_array(scan->mem, REPLICA_MANIFEST_PASSWORDS_MAX_ITEMS, sizeof(*items));
    const struct service *s;

    manifest->passwords = items;
    SERVICES_FOREACH(s, scan->catalog)
    {
        if (!s->has_backup || !is_shared_service(scan, s))
            continue;
        struct bytes secret =
            arena_bytes(scan->mem, serving_spec(scan->catalog, s)->backup->password);
        uint32_t k = 0;

        while (k < manifest->passwords_n && !bytes_equal(items[k].secret, secret))
            k++;
        if (k == manifest->passwords_n && k < REPLICA_MANIFEST_PASSWORDS_MAX_ITEMS)
            items[manifest->passwords_n++] = (struct password_checksum){
                secret, backup_password_checksum(c, scan->turn, secret, scan->mem)};
    }
}

static bool is_restored(const struct object_scan *scan, const struct volume *v)
{
    struct volume_group group = volumes_group(scan->catalog, v->name, scan->mem);
    struct slot first = slot_ordinal(0);

    for (uint32_t k = 0; k < group.services_n; k++) {
        if (backup_status_of(scan->turn->state, &group.services[k]->id, &first, scan->mem).restored)
            return true;
    }
    return false;
}

static void list_restored(struct replica_manifest *manifest, const struct object_scan *scan)
{
    struct ulid *ids = arena_array(scan->mem, REPLICA_MANIFEST_RESTORED_MAX_ITEMS, sizeof(*ids));
    const struct volumes *all = &scan->catalog->volumes;

    manifest->restored = ids;
    for (uint32_t k = 0;
         k < all->count && manifest->restored_n < REPLICA_MANIFEST_RESTORED_MAX_ITEMS; k++) {
        if (is_shared_volume(scan, &all->items[k]) && is_restored(scan, &all->items[k]))
            ids[manifest->restored_n++] = all->items[k].id;
    }
}

struct replica_manifest realm_objects_list_data(const struct context *c, const struct turn *t,
                                                const struct realm *realm, const struct bridge *to,
                                                struct arena *mem)
{
    struct object_scan scan = {
        .catalog = &c->catalog, .turn = t, .realm = realm, .to = to, .mem = mem};
    struct source_list *list = arena_alloc(mem, sizeof(*list));
    const struct volumes *all = &c->catalog.volumes;
    const struct service *s;

    residency_read(t, &scan.rules, mem);
    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (is_shared_volume(&scan, v) && copy_set_first(all, &v->pool.set) == v)
            add_set(list, &scan, v);
    }
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (is_shared_service(&scan, s))
            add_problems(list, &scan, s);
    }
    struct replica_manifest manifest = {
        .epoch = realm->row.epoch, .sources = list->items, .sources_n = list->count};

    list_passwords(&manifest, c, &scan);
    list_restored(&manifest, &scan);
    return manifest;
}

/* ---- what residency rules withhold ---- */

static void visit_withheld(const struct object_scan *scan, const struct service *s,
                           withheld_visitor *visit, void *arg)
{
    const struct catalog *c = scan->catalog;
    struct bytes rule = find_service_rule(scan, s);

    if (rule.len)
        visit(arg, s->row.name, rule);
    VOLUME_USES_FOREACH (m, &c->volumes, s->replicated ? target_spec(c, s) : NULL) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v && (rule = find_volume_rule(scan, v)).len)
            visit(arg, v->name, rule);
    }
}

void realm_objects_walk_withheld(const struct context *c, const struct turn *t,
                                 const struct bridge *to, withheld_visitor *visit, void *arg)
{
    struct arena mem = {0};
    struct realm realm;
    struct object_scan scan = {
        .catalog = &c->catalog, .turn = t, .realm = &realm, .to = to, .mem = &mem};
    const struct service *s;

    residency_read(t, &scan.rules, &mem);
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (service_exists(&c->catalog, s) &&
            realm_rows_find_service(t->state, s->row.name, &realm, &mem) && realm.row.active &&
            bytes_equal(realm.row.bridge, to->name))
            visit_withheld(&scan, s, visit, arg);
    }
    arena_deinit(&mem);
}

/* ---- requests ---- */

static bool find_set(struct realm_object *ret, const struct object_scan *scan,
                     const struct ulid *set)
{
    const struct volume *first = copy_set_first(&scan->catalog->volumes, set);

    if (!first || !is_shared_volume(scan, first))
        return false;
    ret->subject = arena_printf(scan->mem, "volume:" BYTES_FMT, BYTES_ARG(first->name));
    ret->host = node_is_alive(scan->catalog, &first->home) ? first->home : (struct ulid){0};
    return true;
}

struct item_search {
    const struct object_scan *scan;
    struct spec_item wanted;
    struct bytes service; /* a shared one that uses the item */
};

static void compare_item(void *arg, const struct stack_item *use)
{
    struct item_search *search = arg;
    const struct object_scan *scan = search->scan;
    struct bytes name = use->service ? use->service->row.name : use->spec->name;

    if (search->service.len || use->item.kind != search->wanted.kind ||
        !bytes_equal(use->item.id, search->wanted.id))
        return;
    if (use->service ? is_shared_service(scan, use->service)
                     : realm_has_service(&scan->realm->row, name) &&
                           !egress_find_service_rule(name, use->spec, scan->to, &scan->rules).len)
        search->service = arena_bytes(scan->mem, name);
}

static bool find_item(struct realm_object *ret, const struct object_scan *scan,
                      enum spec_item_kind kind, struct bytes id)
{
    struct item_search search = {.scan = scan, .wanted = {.kind = kind, .id = id}};

    stack_contents_walk(scan->catalog, scan->turn, /* stack= */ (struct bytes){0}, compare_item,
                        &search);
    if (!search.service.len)
        return false;
    ret->subject =
        arena_printf(scan->mem, "%s:" BYTES_FMT, kind == SPEC_ITEM_IMAGE ? "image" : "files",
                     BYTES_ARG(search.service));
    ret->host = stack_contents_find_host(scan->catalog, &search.wanted);
    return true;
}

static bool find_in_realm(struct realm_object *ret, const struct object_scan *scan,
                          const struct stream_open *open)
{
    struct copy_stream_header copy;
    struct image_stream_header image;
    struct data_stream_header data;
    struct wire_error err;

    if (bytes_equal_str(open->purpose, STREAM_PURPOSE_COPY))
        return !copy_stream_header_decode(&copy, open->header, scan->mem, &err) && !copy.saved &&
               find_set(ret, scan, &copy.set);
    if (bytes_equal_str(open->purpose, STREAM_PURPOSE_IMAGE))
        return !image_stream_header_decode(&image, open->header, scan->mem, &err) &&
               find_item(ret, scan, SPEC_ITEM_IMAGE, image.reference);
    return bytes_equal_str(open->purpose, STREAM_PURPOSE_DATA) &&
           !data_stream_header_decode(&data, open->header, scan->mem, &err) &&
           bytes_equal_str(data.service, BLOBS_SERVICE) &&
           find_item(ret, scan, SPEC_ITEM_FILES, data.slot);
}

/* The active cluster defines the services of a standby, and could name any of its images in them. So a standby
 * shares nothing. */
bool realm_objects_find(struct realm_object *ret, const struct context *c, const struct turn *t,
                        const struct bridge *to, const struct stream_open *open, struct arena *mem)
{
    struct realm realm;
    struct object_scan scan = {
        .catalog = &c->catalog, .turn = t, .realm = &realm, .to = to, .mem = mem};

    residency_read(t, &scan.rules, mem);
    for (struct row row = {0}; realm_rows_next(t->state, &row, &realm, mem);) {
        if (bytes_equal(realm.row.bridge, to->name) && realm.row.active && realm.row.interval_ms &&
            find_in_realm(ret, &scan, open))
            return true;
    }
    return false;
}
