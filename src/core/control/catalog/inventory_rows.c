#include "core/control/catalog/inventory_rows.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/wire/fault_text.h"

#include <string.h>

#define OLD_ID_LEN 8 /* of the id in the name of a replaced named volume */

struct inventory inventory_of(const struct state *state, const struct ulid *node, struct arena *mem)
{
    const struct ulid key[2] = {*node};
    const struct row *row = state_get(state, TABLE_ID_STORED, bytes_of(key, sizeof(key)));
    struct stored_row stored;
    struct inventory ret;
    struct wire_error err;

    if (!row || stored_row_decode(&stored, arena_bytes(mem, row->value), mem, &err) != 0 ||
        inventory_decode(&ret, stored.inventory, mem, &err) != 0)
        return (struct inventory){0};
    return ret;
}

enum data_fault inventory_find_fault(const struct state *state, const struct ulid *node,
                                     const struct ulid *lineage)
{
    struct arena mem = {0};
    struct inventory all = inventory_of(state, node, &mem);
    enum data_fault fault = DATA_FAULT_NONE;

    for (uint32_t k = 0; k < all.faults_n; k++) {
        if (ulid_equal(&all.faults[k].id, lineage))
            fault = all.faults[k].fault;
    }
    arena_deinit(&mem);
    return fault;
}

bool inventory_lacks_disk(const struct catalog *c, const struct ulid *node)
{
    return node_is_alive(c, node) && inventory_find_fault(c->state, node, node) != DATA_FAULT_NONE;
}

const char *inventory_explain_fault(const struct catalog *c, const struct ulid *node,
                                    const struct ulid *lineage, struct bytes name,
                                    struct arena *mem)
{
    enum data_fault fault = inventory_find_fault(c->state, node, lineage);
    const struct volume *v = volumes_get(&c->volumes, lineage);

    if (inventory_lacks_disk(c, node))
        return "is missing, because " INVENTORY_NO_DISK;
    if (v && inventory_is_abandoned(c, v))
        return arena_printf(
            mem,
            "is missing from the disk, and was replaced: unless that disk returns, run `kith volume rm " BYTES_FMT
            "`",
            BYTES_ARG(name));
    if (v && volume_is_pooled(v) && fault == DATA_FAULT_FOREIGN)
        return arena_printf(
            mem,
            FAULT_TEXT_UNLINKED
            ": `kith volume adopt " BYTES_FMT
            "` copies the files that replaced the link into the pool. To continue with the pool's data, first move those files away",
            BYTES_ARG(name));
    const char *remedy =
        fault == DATA_FAULT_MISSING
            ? "mount that disk"
            : arena_printf(mem,
                           "if the files are the right ones, run `kith volume adopt " BYTES_FMT "`",
                           BYTES_ARG(name));

    return arena_printf(
        mem,
        "%s: %s. Otherwise `kith restore` brings back a backup, and `kith %s move " BYTES_FMT
        " --empty` starts without the data",
        data_fault_text(fault), remedy, v ? "volume" : "instance", BYTES_ARG(name));
}

struct bytes inventory_directory_name(struct bytes service, struct bytes slot, struct arena *mem)
{
    return bytes_str(
        arena_printf(mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(service), BYTES_ARG(slot)));
}

struct bytes inventory_original_name(const struct volume *v)
{
    static const char infix[] = ".old-";
    struct ulid_text id = ulid_text(&v->id);
    size_t id_len = volume_is_directory(v->name) ? ULID_TEXT_LEN : OLD_ID_LEN;

    if (v->name.len <= strlen(infix) + id_len)
        return v->name;
    size_t len = v->name.len - strlen(infix) - id_len;
    bool is_old =
        memcmp(v->name.data + len, infix, strlen(infix)) == 0 &&
        memcmp(v->name.data + v->name.len - id_len, id.s + ULID_TEXT_LEN - id_len, id_len) == 0;

    return is_old ? bytes_of(v->name.data, len) : v->name;
}

bool inventory_is_abandoned(const struct catalog *c, const struct volume *v)
{
    return inventory_original_name(v).len < v->name.len && node_is_alive(c, &v->home) &&
           !inventory_lacks_disk(c, &v->home) &&
           inventory_find_fault(c->state, &v->home, &v->id) == DATA_FAULT_MISSING;
}

bool inventory_is_volume(const struct volumes *all, const struct retained_data *data)
{
    const struct volume *v = volumes_get(all, &data->origin.id);

    return v && (bytes_equal(data->path, v->name) ||
                 bytes_equal_str(volume_directory_slot(data->path), ulid_text(&v->id).s));
}

/* A path in the pool has only the lineage. */
static struct bytes find_directory(const struct catalog *c, const struct data_ref *origin,
                                   struct arena *mem)
{
    const struct volume *v = replicas_get_volume(c, &origin->id, mem);

    if (v)
        return volume_is_directory(v->name) ? inventory_original_name(v) : (struct bytes){0};
    for (const struct member *m = members_first(c->members); m && !origin->directory.len;
         m = members_next(c->members, m)) {
        const struct ulid key[] = {m->id, origin->id};
        const struct row *row = state_get(c->state, TABLE_ID_DATA, bytes_of(key, sizeof(key)));
        struct data_row data;
        struct wire_error err;

        if (row && data_row_decode(&data, row->value, mem, &err) == 0)
            return inventory_directory_name(data.service, data.slot, mem);
    }
    return origin->directory;
}

uint32_t inventory_list_retained(const struct retained_item **ret, const struct catalog *c,
                                 struct arena *mem)
{
    struct buf found = {0};

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        struct inventory all = inventory_of(c->state, &m->id, mem);

        for (uint32_t k = 0; k < all.retained_n; k++) {
            struct retained_item item = {.node = m->id, .data = all.retained[k]};

            item.data.origin.directory = find_directory(c, &item.data.origin, mem);
            buf_append(&found, &item, sizeof(item));
        }
    }
    uint32_t n = (uint32_t)(found.len / sizeof(**ret));
    struct retained_item *items = arena_array(mem, n + 1, sizeof(*items));

    if (n)
        memcpy(items, found.data, found.len);
    buf_deinit(&found);
    *ret = items;
    return n;
}

bool inventory_retains_volume(const struct state *state, const struct ulid *node,
                              const struct ulid *volume)
{
    struct arena mem = {0};
    struct inventory all = inventory_of(state, node, &mem);
    bool found = false;

    for (uint32_t k = 0; k < all.retained_n; k++)
        found |= all.retained[k].reason != RETAINED_REASON_STANDBY &&
                 ulid_equal(&all.retained[k].origin.id, volume);
    arena_deinit(&mem);
    return found;
}
