#include "core/control/federation/standby/takeover_check.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/network/port_claims.h"
#include "core/control/placement/ranking.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_contents.h"
#include "core/control/storage/backup_orders.h"
#include "core/wire/image_reference.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"

#include <stdarg.h>

#define ENABLE_HINT                                                                                \
    "this realm copies only definitions: see `--every` in `kith realm create --help`"

enum severity { REMOVABLE, FATAL };

struct check {
    const struct context *context;
    const struct turn *turn;
    const struct realm *realm;
    struct replica_manifest manifest;
    struct ranking usage;
    struct takeover_obstacles found;
    struct arena *mem;
};

static void add_obstacle(struct check *k, enum severity severity, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void add_obstacle(struct check *k, enum severity severity, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct bytes text = wire_text_format(k->mem, REPLICA_REPORT_MISSING_MAX, format, args);

    va_end(args);
    if (severity == FATAL && !k->found.fatal.len)
        k->found.fatal = text;
    for (uint32_t i = 0; i < k->found.count; i++) {
        if (bytes_equal(k->found.items[i], text))
            return;
    }
    if (k->found.count < REPLICA_REPORT_MISSING_MAX_ITEMS)
        k->found.items[k->found.count++] = text;
}

/* ---- data ---- */

static const char *describe_cause(const struct check *k, const struct replica_source *source,
                                  const struct replica_copy *copy)
{
    if (copy->row.unfit)
        return arena_printf(k->mem, ": the last pass to " BYTES_FMT " failed: " BYTES_FMT,
                            BYTES_ARG(node_display_name(&k->context->catalog, &copy->node)),
                            BYTES_ARG(copy->row.error));
    if (source->problem.len)
        return arena_printf(k->mem, ": in the active cluster, " BYTES_FMT,
                            BYTES_ARG(source->problem));
    return "";
}

/* As a move does, a requested takeover waits for the first replacement of a damaged copy. */
static bool awaits_repair(const struct check *k, const struct copy_row *row)
{
    return k->realm->row.wants_takeover && copy_is_damaged(row) && !row->check.persistent;
}

static void check_volume(struct check *k, const struct replica_source *source,
                         const struct replica_copy *copy, const struct replica_volume *v)
{
    const struct catalog *c = &k->context->catalog;
    const struct volume *local = volumes_find(&c->volumes, v->name);
    struct copies_spec policy = {.interval_ms = k->realm->row.interval_ms,
                                 .max_loss_ms = UINT32_MAX};
    const char *name = arena_str(k->mem, v->name), *cause = describe_cause(k, source, copy);

    if (ulid_is_zero(&source->set))
        add_obstacle(k, FATAL, "the data of %s are not copied%s", name, cause);
    else if (local && !replicas_is_superseded(c->state, local))
        add_obstacle(
            k, FATAL,
            "the standby cluster has a volume %s of its own: remove it with `kith volume rm`",
            name);
    else if (!copy->row.replica || !replicas_is_current(&k->realm->row, copy->row.replica->epoch) ||
             !copy_has_volume(&copy->row.snapshot, &v->id))
        add_obstacle(k, FATAL, "the volume %s has not arrived yet%s", name, cause);
    else if (!node_is_alive(c, &copy->node))
        add_obstacle(k, FATAL, "the copy of the volume %s is on " BYTES_FMT ", which is down", name,
                     BYTES_ARG(node_display_name(c, &copy->node)));
    else if (source->outdated)
        add_obstacle(k, FATAL, "the copy of the volume %s is outdated%s", name, cause);
    else if (awaits_repair(k, &copy->row) && !*cause)
        return;
    else if (copy->row.check.error.len)
        add_obstacle(k, copy_is_damaged(&copy->row) ? FATAL : REMOVABLE,
                     "the volume %s on " BYTES_FMT ": " BYTES_FMT "%s", name,
                     BYTES_ARG(node_display_name(c, &copy->node)), BYTES_ARG(copy->row.check.error),
                     cause);
    else if (*cause ||
             copy_is_behind(&policy, copy_age_ms(&copy->row.snapshot, k->turn->wall_us / KITH_MS)))
        add_obstacle(k, REMOVABLE, "the copy of the volume %s is behind%s", name, cause);
}

static void check_data(struct check *k)
{
    const struct catalog *c = &k->context->catalog;

    if (!replicas_is_current(&k->realm->row, k->manifest.epoch)) {
        add_obstacle(k, FATAL, "the active cluster has not listed its volumes yet");
        return;
    }
    for (uint32_t i = 0; i < k->manifest.sources_n; i++) {
        const struct replica_source *source = &k->manifest.sources[i];
        struct replica_copy copy = {0};

        if (replicas_is_retired(c, source, k->mem))
            continue;
        (void)replicas_find_newest(c, &source->set, /* live_only= */ false, &copy, k->mem);
        for (uint32_t j = 0; j < source->volumes_n; j++)
            check_volume(k, source, &copy, &source->volumes[j]);
    }
    if (k->manifest.sources_n && !quorum_has_majority(quorum_of(c)))
        add_obstacle(k, REMOVABLE,
                     "the standby cluster needs a majority of its voters to take over volumes");
}

/* The other cluster must learn nothing about a secret that the realm does not use. */
static bool is_backup_password(const struct check *k, struct bytes secret)
{
    const struct catalog *c = &k->context->catalog;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->has_backup && realm_has_service(&k->realm->row, s->row.name) &&
            bytes_equal(serving_spec(c, s)->backup->password, secret))
            return true;
    }
    return false;
}

static void check_passwords(struct check *k)
{
    for (uint32_t i = 0; i < k->manifest.passwords_n; i++) {
        const struct password_checksum *remote = &k->manifest.passwords[i];
        uint32_t own = is_backup_password(k, remote->secret)
                           ? backup_password_checksum(k->context, k->turn, remote->secret, k->mem)
                           : 0;

        if (own && remote->checksum && own != remote->checksum)
            add_obstacle(
                k, REMOVABLE,
                "backups would fail, because the secret " BYTES_FMT
                " differs between the clusters. "
                "If the standby cluster needs its value for other backups, name another secret in `backup.password`",
                BYTES_ARG(remote->secret));
    }
}

/* ---- what a service refers to ---- */

/* An image in a registry can still be pulled later. */
static void check_content(struct check *k, const struct service_spec *spec,
                          const struct spec_item *item)
{
    struct ulid host = stack_contents_find_host(&k->context->catalog, item);
    bool is_copied = k->realm->row.interval_ms > 0, is_image = item->kind == SPEC_ITEM_IMAGE;
    struct bytes name = is_image      ? image_reference_without_owner(spec->container.image)
                        : item->mount ? item->mount->target
                                      : item->id;

    if (ulid_is_zero(&host) && (is_copied || !item->external))
        add_obstacle(k, item->external ? REMOVABLE : FATAL,
                     BYTES_FMT " needs the %s " BYTES_FMT ", which the standby cluster %s",
                     BYTES_ARG(spec->name), is_image ? "image" : "files of", BYTES_ARG(name),
                     is_copied ? "has not received yet" : "lacks: " ENABLE_HINT);
}

static void check_item(struct check *k, const struct service_spec *spec,
                       const struct spec_item *item)
{
    const struct catalog *c = &k->context->catalog;
    bool is_copied = k->realm->row.interval_ms > 0;

    if (item->kind == SPEC_ITEM_IMAGE || item->kind == SPEC_ITEM_FILES)
        check_content(k, spec, item);
    else if (item->kind == SPEC_ITEM_SECRET && !state_get(c->state, TABLE_ID_SECRET, item->id))
        add_obstacle(k, REMOVABLE,
                     BYTES_FMT
                     " needs the secret " BYTES_FMT
                     ": give it the same value in the standby cluster, with `kith secret set`",
                     BYTES_ARG(spec->name), BYTES_ARG(item->id));
    else if (item->kind == SPEC_ITEM_KEY && !state_get(c->state, TABLE_ID_SECRET, item->id))
        add_obstacle(k, FATAL, "the standby cluster lacks the key of the stack " BYTES_FMT "%s",
                     BYTES_ARG(spec->stack.name), is_copied ? "" : ": " ENABLE_HINT);
    else if (!is_copied && (item->kind == SPEC_ITEM_VOLUME
                                ? !volumes_find(&c->volumes, item->id)
                                : item->kind == SPEC_ITEM_SLOT_DATA && spec->stack.name.len &&
                                      service_data_has_directory(spec)))
        add_obstacle(k, FATAL, BYTES_FMT " would start with an empty volume: " ENABLE_HINT,
                     BYTES_ARG(spec->name));
}

static void check_dependency(struct check *k, const struct service_spec *spec, struct bytes name)
{
    if (!catalog_find(&k->context->catalog, name))
        add_obstacle(k, REMOVABLE,
                     BYTES_FMT " needs the service " BYTES_FMT
                               ": apply it in the standby cluster, or add it to the realm",
                     BYTES_ARG(spec->name), BYTES_ARG(name));
}

static void check_references(struct check *k, const struct service_spec *spec)
{
    struct spec_items list = spec_items_list(spec, k->mem);
    struct bytes stack = spec->stack.name;
    const struct release_row *release = release_read_newest(k->turn->state, stack, k->mem);

    if (release && release_is_open(release)) /* a takeover would interrupt its migrations */
        add_obstacle(k, REMOVABLE, "a release of " BYTES_FMT " is in progress", BYTES_ARG(stack));
    if (stack.len && k->realm->row.interval_ms && !realm_has_stack(&k->realm->row, stack))
        add_obstacle(k, REMOVABLE,
                     "the realm has only a part of the stack " BYTES_FMT
                     ": give it --services \"" BYTES_FMT "-*\"",
                     BYTES_ARG(stack), BYTES_ARG(stack));
    for (uint32_t i = 0; i < list.count; i++)
        check_item(k, spec, &list.items[i]);
    for (uint32_t i = 0; i < spec->needs_n; i++)
        check_dependency(k, spec, spec->needs[i]);
    for (uint32_t i = 0; i < spec->depends_on_n; i++) {
        if (!spec->depends_on[i].optional)
            check_dependency(k, spec, spec->depends_on[i].service);
    }
}

/* ---- ports, names and hosts ---- */

static void check_claims(struct check *k, const struct service *s, const struct service_spec *spec)
{
    const struct catalog *c = &k->context->catalog;
    const struct service *other;

    for (uint32_t i = 0; i < ingress_names_count(&spec->mesh); i++) {
        const struct ingress_claim *winner = ingress_claims_winner(c, s, i);

        if (winner && !realm_has_service(&k->realm->row, winner->service->row.name))
            add_obstacle(k, REMOVABLE,
                         BYTES_FMT " needs the name " BYTES_FMT
                                   ", which another service has in the standby cluster",
                         BYTES_ARG(spec->name), BYTES_ARG(winner->route.name));
    }
    for (uint32_t i = 0; i < spec->network.publish_n; i++) {
        const struct published_port *own = &spec->network.publish[i];

        SERVICES_FOREACH(other, c)
        {
            const struct published_port *taken =
                port_claims_find(port_claims_published(c, other), own);

            if (taken && !realm_has_service(&k->realm->row, other->row.name))
                add_obstacle(k, REMOVABLE,
                             BYTES_FMT
                             " needs the port %u, which another service has in the standby cluster",
                             BYTES_ARG(spec->name), port_overlap(taken, own));
        }
    }
}

/* Returns zero if the service mounts no volume that has a replica. */
static struct ulid find_data_host(const struct check *k, const struct service_spec *spec)
{
    struct replica_copy copy;

    for (uint32_t i = 0; i < k->manifest.sources_n; i++) {
        const struct replica_source *source = &k->manifest.sources[i];

        for (uint32_t j = 0; j < source->volumes_n; j++) {
            if (spec_mounts_volume(spec, source->volumes[j].name) &&
                replicas_find_newest(&k->context->catalog, &source->set, /* live_only= */ true,
                                     &copy, k->mem))
                return copy.node;
        }
    }
    return (struct ulid){0};
}

/* Reserves one instance, so that the services have to fit together. `only` may be zero. */
static bool reserve_host(struct check *k, const struct service *s, const struct service_spec *spec,
                         const struct ulid *only)
{
    const struct ranked_host *best = NULL;

    ranking_select_service(&k->usage, &k->context->catalog, s);
    for (size_t i = 0; i < k->usage.count; i++) {
        const struct ranked_host *h = &k->usage.hosts[i];

        if ((ulid_is_zero(only) || ulid_equal(only, &h->node)) && !h->fails_constraints &&
            !drains_has(&k->context->drains, &h->node) && ranking_host_fits(h, spec) &&
            (!best || ranking_compare_hosts(spec, h, best) < 0))
            best = h;
    }
    if (best && !s->is_job && k->realm->row.interval_ms)
        ranking_reserve(&k->usage, &best->node, spec);
    return best != NULL;
}

static void check_hosts(struct check *k, const struct service *s, const struct service_spec *spec,
                        const struct ulid *data_host)
{
    if (service_is_per_host(s) || reserve_host(k, s, spec, data_host))
        return;
    if (ulid_is_zero(data_host))
        add_obstacle(
            k, REMOVABLE,
            "no host of the standby cluster has the tags and the free resources for " BYTES_FMT
            ": add a host, or change the service",
            BYTES_ARG(spec->name));
    else
        add_obstacle(
            k, REMOVABLE,
            BYTES_FMT
            " has the data of " BYTES_FMT
            ", but cannot run it: free resources there, or drain it so that another host gets the copy",
            BYTES_ARG(node_display_name(&k->context->catalog, data_host)), BYTES_ARG(spec->name));
}

/* ---- all services ---- */

/* The catalog shows a standby copy as stopped; its row has the state in the active cluster. */
static bool should_run(const struct check *k, const struct service *s)
{
    struct service_row stored;
    struct wire_error err;
    struct row row;

    return s->has_row && realm_has_service(&k->realm->row, s->row.name) &&
           state_get_into(k->turn->state, TABLE_ID_SERVICE, ulid_bytes(&s->id), &row) &&
           service_row_decode(&stored, row.value, k->mem, &err) == 0 &&
           stored.desired == DESIRED_RUNNING &&
           (!s->has_count || s->count.count > 0 || s->is_job || service_is_per_host(s));
}

static void check_services(struct check *k, bool with_data)
{
    const struct catalog *c = &k->context->catalog;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = should_run(k, s) ? serving_spec(c, s) : NULL;
        struct ulid data_host = find_data_host(k, spec);

        if (!spec || ulid_is_zero(&data_host) == with_data)
            continue;
        check_references(k, spec);
        check_claims(k, s, spec);
        check_hosts(k, s, spec, &data_host);
    }
}

struct takeover_obstacles takeover_check(const struct context *c, const struct turn *t,
                                         const struct realm *realm, struct arena *mem)
{
    struct check k = {.context = c,
                      .turn = t,
                      .realm = realm,
                      .usage.mem = mem,
                      .found.items =
                          arena_array(mem, REPLICA_REPORT_MISSING_MAX_ITEMS, sizeof(struct bytes)),
                      .mem = mem};

    if (realm->row.interval_ms) {
        k.manifest = replicas_read_data(t->state, realm->name, mem).manifest;
        check_data(&k);
        check_passwords(&k);
    }
    /* Services with data have no choice of hosts, so they reserve first. */
    check_services(&k, /* with_data= */ true);
    check_services(&k, /* with_data= */ false);
    return k.found;
}
