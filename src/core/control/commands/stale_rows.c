#include "core/control/commands/stale_rows.h"

#include "core/control/catalog/service_names.h"
#include "core/control/catalog/versions.h"
#include "core/control/control_internal.h"
#include "core/control/services/references.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_contents.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct stale_scan {
    const struct catalog *catalog;
    const struct turn *turn;
    stale_row_fn *found;
    void *arg;
    /* Sorted ids of the versions and renamed services that commands refer to. */
    struct ulid *referenced;
    size_t referenced_n;
    struct arena mem; /* Reset after each row. */
};

static void report_stale(struct stale_scan *s, const struct row *row, struct bytes subject,
                         const char *why, const char *remedy)
{
    s->found(s->arg, &(struct stale_row){row, subject, why, remedy});
}

static struct ulid id_at(struct bytes key, size_t offset)
{
    struct ulid id = {{0}};

    if (key.len >= offset + sizeof(id.b))
        memcpy(id.b, key.data + offset, sizeof(id.b));
    return id;
}

static struct bytes format_id(struct stale_scan *s, const struct ulid *id)
{
    return arena_bytes(&s->mem, bytes_str(ulid_text(id).s));
}

static bool is_older(const struct stale_scan *s, const struct row *row, kith_time than_us)
{
    return hlc_wall_us(row->version.minor) + than_us < s->turn->wall_us;
}

/* ---- references from commands ---- */

static int compare_ids(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

static void add_referenced_id(struct stale_scan *s, const struct ulid *id)
{
    if (!(s->referenced_n & (s->referenced_n - 1))) /* The capacity doubles at each power of two. */
        s->referenced = mem_grow(s->referenced, s->referenced_n ? 2 * s->referenced_n : 1,
                                 sizeof(*s->referenced));
    s->referenced[s->referenced_n++] = *id;
}

static void scan_command(struct stale_scan *s, const struct row *row)
{
    struct command_row command;
    struct wire_error err;

    if (command_row_decode(&command, row->value, &s->mem, &err))
        return;
    for (uint32_t k = 0; k < command.changes_n; k++) {
        const struct property_change *a = &command.changes[k];

        if (a->property == PROPERTY_KIND_NAME)
            add_referenced_id(s, &a->subject);
        if (a->property == PROPERTY_KIND_VERSION)
            add_referenced_id(s, &a->from.id);
        if (a->property == PROPERTY_KIND_VERSION || a->property == PROPERTY_KIND_CREATED)
            add_referenced_id(s, &a->to.id);
    }
}

static bool is_referenced(const struct stale_scan *s, const struct ulid *id)
{
    size_t low = 0, high = s->referenced_n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (ulid_compare(&s->referenced[middle], id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < s->referenced_n && ulid_equal(&s->referenced[low], id);
}

/* ---- services ---- */

static bool is_service_absent(const struct stale_scan *s, const struct ulid *id)
{
    const struct service *service = catalog_get(s->catalog, id);

    return !service || (!service->has_row && !service->undecodable && !service->instances.count);
}

static void check_orphaned_row(struct stale_scan *s, const struct row *row)
{
    struct ulid id = id_at(row->key, 0);

    if (is_service_absent(s, &id) && is_older(s, row, STALE_MIN_AGE))
        report_stale(s, row, format_id(s, &id), "its service does not exist", NULL);
}

/* Rows of the tables spec and version. */
static void check_version(struct stale_scan *s, const struct row *row)
{
    struct ulid id = id_at(row->key, 0), version = id_at(row->key, sizeof(id.b));
    const struct service *service = catalog_get(s->catalog, &id);

    if ((!service || !service->has_row) && row->table == TABLE_ID_SPEC &&
        release_protects_spec_row(s->turn->state, row))
        return;
    if (!service || !service->has_row)
        check_orphaned_row(s, row);
    else if (service_has_spec(service) && is_older(s, row, STALE_MIN_AGE) &&
             !is_referenced(s, &version) &&
             !stack_contents_is_protected(s->catalog, s->turn->state, &id, &version))
        report_stale(s, row, service->row.name, "old versions that nothing refers to", NULL);
}

static void check_service(struct stale_scan *s, const struct row *row)
{
    struct ulid id = id_at(row->key, 0);
    const struct service *service = catalog_get(s->catalog, &id);
    const char *why = NULL;

    if (!service || !service->has_row)
        return;
    if (service_is_alias(s->catalog, service) &&
        service_names_next(s->catalog, &id, &(struct bytes){0}))
        why =
            "another service took its new name during a network partition: to keep it, `kith change undo` its rename";
    else if (service_is_alias(s->catalog, service))
        why = "it was created twice, and the other one is in effect";
    else if (service->row.desired == DESIRED_REMOVED && is_older(s, row, STALE_REMOVAL_TIMEOUT))
        why = "its removal is stuck";
    else if (!service_has_spec(service) && is_older(s, row, STALE_MIN_AGE))
        why = "its specification is missing";
    if (why)
        report_stale(s, row, service->row.name, why,
                     arena_printf(&s->mem, "kith service rm --force %s", ulid_text(&id).s));
}

/* Whether an instance still runs an older version that refers to this name. */
static bool is_used_by_instance(struct stale_scan *s, struct bytes name)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, &s->catalog->instances) {
        if (!ulid_equal(instance_spec(i), &i->service->row.spec) &&
            references_use_name(
                version_spec(s->turn->state, &i->service->id, instance_spec(i), &s->mem), name))
            return true;
    }
    return false;
}

static void check_name(struct stale_scan *s, const struct row *row)
{
    const struct service *service = catalog_find(s->catalog, row->key);
    const char *key;
    struct ulid id;

    if (!service_names_find(&s->catalog->names, row->key, &id) || !is_older(s, row, STALE_MIN_AGE))
        return;
    if (is_service_absent(s, &id))
        report_stale(s, row, row->key, "its service does not exist", NULL);
    else if (service && !bytes_equal(service->row.name, row->key) && !is_referenced(s, &id) &&
             !references_find_referrer(s->catalog, row->key, &key) &&
             !is_used_by_instance(s, row->key))
        report_stale(s, row, row->key, "a previous name that nothing refers to", NULL);
}

/* ---- hosts ---- */

static void check_host_row(struct stale_scan *s, const struct row *row)
{
    struct ulid node = id_at(row->key, 0);
    const struct member *m = members_get(s->catalog->members, &node);

    if (m && m->row && !m->forgotten && !m->restarting && m->state == MEMBER_STATE_DEAD)
        report_stale(s, row, m->row->name,
                     "its host is dead: forget it only if it and its data will not come back",
                     arena_printf(&s->mem, "kith host rm " BYTES_FMT, BYTES_ARG(m->row->name)));
}

static void check_data(struct stale_scan *s, const struct row *row)
{
    struct ulid lineage = id_at(row->key, sizeof(lineage.b));
    struct data_row data;
    struct wire_error err;

    if (data_row_decode(&data, row->value, &s->mem, &err))
        return;
    if (!references_data_owner(s->catalog, data.service))
        report_stale(
            s, row, data.service, "data of a service that was removed",
            arena_printf(&s->mem, "kith service rm --purge " BYTES_FMT, BYTES_ARG(data.service)));
    else if (data.retained)
        report_stale(s, row, data.service, "orphaned data that its slot no longer uses",
                     arena_printf(&s->mem, "kith instance data " BYTES_FMT " --remove %s",
                                  BYTES_ARG(data.service), ulid_text(&lineage).s));
}

static void walk_table(struct stale_scan *s, enum table_id table,
                       void (*visit)(struct stale_scan *s, const struct row *row))
{
    struct row row = {0};

    while (state_walk(s->turn->state, table, &row)) {
        visit(s, &row);
        arena_reset(&s->mem);
    }
}

void stale_rows_walk(const struct context *c, const struct turn *t, stale_row_fn *found, void *arg)
{
    struct stale_scan s = {.catalog = &c->catalog, .turn = t, .found = found, .arg = arg};

    walk_table(&s, TABLE_ID_COMMAND, scan_command);
    if (s.referenced_n)
        qsort(s.referenced, s.referenced_n, sizeof(*s.referenced), compare_ids);
    walk_table(&s, TABLE_ID_MEMBER, check_host_row);
    walk_table(&s, TABLE_ID_INSTANCE, check_host_row);
    walk_table(&s, TABLE_ID_REGISTRATION, check_host_row);
    walk_table(&s, TABLE_ID_SESSION, check_host_row);
    walk_table(&s, TABLE_ID_SERVICE, check_service);
    walk_table(&s, TABLE_ID_DATA, check_data);
    walk_table(&s, TABLE_ID_NAME, check_name);
    /* Specifications first: table version marks failed versions, and a specification without that mark would count
     * as good. */
    walk_table(&s, TABLE_ID_SPEC, check_version);
    walk_table(&s, TABLE_ID_VERSION, check_version);
    walk_table(&s, TABLE_ID_COUNT, check_orphaned_row);
    walk_table(&s, TABLE_ID_PLACEMENT, check_orphaned_row);
    walk_table(&s, TABLE_ID_CANARY, check_orphaned_row);
    walk_table(&s, TABLE_ID_SERVICE_ADDRESS, check_orphaned_row);
    mem_free(s.referenced);
    arena_deinit(&s.mem);
}

/* ---- collection ---- */

struct delete_list {
    struct {
        enum table_id table;
        struct bytes key;
        uint64_t major;
    } rows[STALE_COLLECT_MAX];
    uint32_t count, remaining;
    struct arena *mem;
};

static void add_collectable(void *arg, const struct stale_row *item)
{
    struct delete_list *all = arg;

    if (item->remedy)
        return;
    if (all->count == STALE_COLLECT_MAX) {
        all->remaining++;
        return;
    }
    all->rows[all->count].table = item->row->table;
    all->rows[all->count].key = arena_bytes(all->mem, item->row->key);
    all->rows[all->count++].major = item->row->version.major + 1;
}

void stale_rows_collect(struct cmd_txn *cmd)
{
    struct context *c = &cmd->control->context;
    struct delete_list *all = arena_alloc(&cmd->mem, sizeof(*all));

    /* The other side of a partition may refer to rows that are unreferenced here. */
    if (!quorum_has_majority(quorum_of(&c->catalog))) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NO_MAJORITY, "%s",
                  quorum_describe(&cmd->mem, &c->catalog,
                                  "collecting needs a majority of the voters: ", ""));
        return;
    }
    all->mem = &cmd->mem;
    stale_rows_walk(c, cmd->turn, add_collectable, all);
    for (uint32_t k = 0; k < all->count; k++)
        (void)context_delete(c, cmd->turn, all->rows[k].table, all->rows[k].key,
                             all->rows[k].major);
    if (all->count)
        buf_printf(&cmd->text, "collected %u row%s", all->count, all->count == 1 ? "" : "s");
    else
        buf_str(&cmd->text, "there is nothing to collect");
    if (all->remaining)
        buf_printf(&cmd->text, "; %u more remain for the next run", all->remaining);
    cmd->undo_log.why_irreversible = all->count ? "it deleted rows" : NULL;
    cmd_txn_accept(cmd);
}

static void delete_version(struct context *c, struct turn *t, const struct ulid *service,
                           const struct ulid *version)
{
    /* In the order of stale_rows_walk(). */
    static const enum table_id tables[] = {TABLE_ID_SPEC, TABLE_ID_VERSION};
    const struct ulid key[2] = {*service, *version};
    struct row row;

    for (size_t k = 0; k < sizeof(tables) / sizeof(tables[0]); k++) {
        if (state_get_into(t->state, tables[k], bytes_of(key, sizeof(key)), &row))
            (void)context_delete(c, t, tables[k], bytes_of(key, sizeof(key)),
                                 row.version.major + 1);
    }
}

void stale_rows_trim_versions(struct cmd_txn *cmd)
{
    struct context *c = &cmd->control->context;
    struct arena mem = {0};

    if (!quorum_has_majority(quorum_of(&c->catalog)))
        return;
    for (uint32_t k = 0; k < cmd->services_n; k++, arena_reset(&mem)) {
        struct ulid *versions;
        size_t count =
            stack_contents_list_surplus(&c->catalog, cmd->turn, &cmd->services[k], &versions, &mem);

        while (count)
            delete_version(c, cmd->turn, &cmd->services[k], &versions[--count]);
    }
    arena_deinit(&mem);
}
