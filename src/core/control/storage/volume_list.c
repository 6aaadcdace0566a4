#include "core/control/storage/volume_list.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/standbys.h"
#include "core/control/catalog/transition.h"
#include "core/control/common/reply.h"
#include "core/control/host/volume_limit.h"
#include "core/control/storage/backup_list.h"
#include "core/control/storage/stored_rows.h"
#include "core/wire/text.h"

#include <stdlib.h>

static int compare_names(const void *a, const void *b)
{
    const struct volume_info *x = a, *y = b;
    int order = bytes_compare(x->name, y->name);

    return order ? order : ulid_compare(&x->id, &y->id);
}

static struct volume_info describe_volume(const struct context *c, const struct turn *t,
                                          const struct volume *v)
{
    const struct member *home = members_get(c->catalog.members, &v->home);
    struct stored_row size;
    bool is_measured = stored_rows_read(t, &v->home, ulid_bytes(&v->id), &size);

    return (struct volume_info){
        .id = v->id,
        .name = v->name,
        .stack = v->stack,
        .state = v->state,
        .host = node_name(&c->catalog, &v->home),
        .home = v->home,
        .seed = v->seed,
        .syncing = v->incoming.len > 0,
        .host_state = home ? home->state : MEMBER_STATE_UNKNOWN,
        .target = ulid_is_zero(&v->target) ? bytes_str("") : node_name(&c->catalog, &v->target),
        .bytes = is_measured ? size.bytes : 0,
        .emptied = is_measured && size.emptied_from_bytes,
        .note = v->note,
        .owner = v->service};
}

static void describe_fault(struct volume_info *info, const struct catalog *c, struct arena *mem)
{
    enum data_fault fault = inventory_find_fault(c->state, &info->home, &info->id);
    bool is_cause = (fault == DATA_FAULT_FOREIGN && node_is_alive(c, &info->home)) ||
                    inventory_is_abandoned(c, volumes_get(&c->volumes, &info->id));

    if (is_cause || (fault != DATA_FAULT_NONE && !info->problem.len))
        info->problem = wire_text_clip(
            bytes_str(arena_printf(
                mem, "it %s", inventory_explain_fault(c, &info->home, &info->id, info->name, mem))),
            VOLUME_INFO_PROBLEM_MAX);
}

static void describe_realm_copy(struct volume_info *info, const struct catalog *c,
                                const struct turn *t, const struct volume *v, struct arena *mem)
{
    struct copy_info *copy = standbys_describe_cluster(c, v, t->wall_us / KITH_MS, mem);

    info->realm_copy = copy;
    if (copy && copy->error.len && !info->problem.len)
        info->problem = bytes_str(arena_printf(mem, "the standby cluster " BYTES_FMT ": " BYTES_FMT,
                                               BYTES_ARG(copy->host), BYTES_ARG(copy->error)));
}

/* In a standby cluster. Returns false if it has no copy of such a volume. */
static bool describe_replica(struct volume_info *info, const struct catalog *c,
                             const struct turn *t, struct bytes name, struct arena *mem)
{
    struct replica_copy held;
    struct realm realm;
    const struct replica_volume *v = replicas_find_volume(c, name, &held, mem);

    if (!v || !realm_rows_find(c->state, held.row.replica->realm, &realm, mem))
        return false;
    struct copy_info *copy = arena_alloc(mem, sizeof(*copy));

    *copy = standbys_describe_copy(
        &held.row, replicas_is_current(&realm.row, held.row.replica->epoch),
        !ulid_equal(&held.row.check.realm_request, &realm.row.verify), t->wall_us / KITH_MS);
    if (held.row.check.error.len) /* passes also fail whenever the other cluster is away */
        copy->error = held.row.check.error;
    copy->host = node_name(c, &held.node);
    copy->up = node_is_alive(c, &held.node);
    *info = (struct volume_info){.id = v->id,
                                 .name = v->name,
                                 .stack = v->stack,
                                 .state = VOLUME_STATE_READY,
                                 .owner = v->service,
                                 .set = held.set,
                                 .realm_copy = copy};
    return true;
}

static void add_mounting_services(const struct catalog *c, struct volume_info *info,
                                  const struct service *const *services, uint32_t services_n,
                                  struct arena *mem)
{
    struct bytes *names = arena_array(mem, services_n + 1, sizeof(*names));

    info->services = names;
    for (uint32_t k = 0; k < services_n && info->services_n < VOLUME_INFO_SERVICES_MAX_ITEMS; k++) {
        if (info->state != VOLUME_STATE_REMOVING &&
            service_mounts_volume(c, services[k], info->name))
            names[info->services_n++] = services[k]->row.name;
        info->limit_bytes =
            volume_limit_lower(info->limit_bytes, startable_spec(c, services[k]), info->name);
    }
}

static void describe_excess(struct volume_info *info, const struct catalog *c,
                            const struct volume *v, struct arena *mem)
{
    struct buf text = {0};

    if (!info->services_n || !info->limit_bytes || info->bytes <= info->limit_bytes)
        return;
    if (info->problem.len)
        buf_printf(&text, BYTES_FMT "; ", BYTES_ARG(info->problem));
    volume_limit_print_excess(&text, c, v, info->bytes, info->limit_bytes);
    info->problem = arena_bytes(mem, wire_text_clip(buf_bytes(&text), VOLUME_INFO_PROBLEM_MAX));
    buf_deinit(&text);
}

static uint32_t count_wanted_copies(const struct catalog *c, const struct volume *v,
                                    const struct service *const *services, uint32_t services_n)
{
    uint32_t max = 0;

    for (uint32_t k = 0; c->with_copies_n && v->state != VOLUME_STATE_REMOVING && k < services_n;
         k++) {
        const struct service_spec *spec =
            services[k]->has_copies ? startable_spec(c, services[k]) : NULL;

        if (spec && spec->copies && spec->copies->count > max && spec_mounts_volume(spec, v->name))
            max = spec->copies->count;
    }
    return max;
}

static const struct service **list_mounting_services(const struct catalog *c, uint32_t *ret_n,
                                                     struct arena *mem)
{
    const struct service *s,
        **services = arena_array(mem, c->with_row_n + 1, sizeof(const struct service *));

    *ret_n = 0;
    SERVICES_FOREACH(s, c)
    {
        if (c->volumes.count && service_exists(c, s) &&
            (spec_uses_volumes(&c->volumes, target_spec(c, s)) ||
             spec_uses_volumes(&c->volumes, startable_spec(c, s))))
            services[(*ret_n)++] = s;
    }
    return services;
}

uint32_t volume_list_metrics(struct volume_metrics **ret, const struct context *c,
                             const struct turn *t, struct arena *mem)
{
    const struct volumes *all = &c->catalog.volumes;
    uint32_t n = 0, services_n = 0;
    const struct service **services =
        c->catalog.with_copies_n ? list_mounting_services(&c->catalog, &services_n, mem) : NULL;

    *ret = arena_array(mem, all->count + 1, sizeof(**ret));
    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (v->state == VOLUME_STATE_REMOVING || volumes_find(all, v->name) != v)
            continue;
        struct volume_info info = describe_volume(c, t, v);

        copy_status_describe(&info, &c->catalog, t, v,
                             count_wanted_copies(&c->catalog, v, services, services_n), mem);
        (*ret)[n++] = (struct volume_metrics){
            .name = v->name,
            .stack = v->stack,
            .owner = v->service,
            .bytes = info.bytes,
            .available = ulid_is_zero(&v->home) || node_is_alive(&c->catalog, &v->home) ||
                         node_is_restarting(&c->catalog, &v->home),
            .copies_wanted = info.copies_wanted,
            .copies = info.copies,
            .copies_n = info.copies_n};
    }
    return n;
}

static void describe_incidents(struct volume_info *info, const struct catalog *c,
                               const struct incidents *all, struct arena *mem)
{
    uint32_t first = 0, end;

    while (first < all->count && !ulid_equal(&all->items[first].volume->id, &info->id))
        first++;
    for (end = first; end < all->count && ulid_equal(&all->items[end].volume->id, &info->id);)
        end++;
    if (end - first > VOLUME_INFO_LOST_WRITES_MAX_ITEMS)
        first = end - VOLUME_INFO_LOST_WRITES_MAX_ITEMS;
    struct incident_info *list = arena_array(mem, end - first + 1, sizeof(*list));

    info->lost_writes = list;
    for (const struct incident *at = all->items + first; at < all->items + end; at++)
        list[info->lost_writes_n++] = (struct incident_info){
            .host = ulid_is_zero(&at->loss.node) ? (struct bytes){0} : node_name(c, &at->loss.node),
            .from_ms = at->loss.from_ms,
            .until_ms = at->loss.until_ms,
            .retained = at->retained,
            .text = bytes_str(incidents_describe(c, at, mem))};
    /* The note of the promotion has only the age of the copy. */
    if (end > first && all->items[end - 1].loss.thawed)
        info->note = bytes_str("lost the writes of a forced thaw: `kith status` has the time span");
}

static void send_volume_list(const struct context *c, struct turn *t, const struct incoming *in,
                             const struct get_volumes *request, struct arena *mem)
{
    const struct volumes *all = &c->catalog.volumes;
    const struct volume *requested = volumes_find(all, request->name);
    struct volume_info *infos = arena_array(mem, all->count + 1, sizeof(*infos));
    uint32_t count = 0, services_n;
    const struct service **services = list_mounting_services(&c->catalog, &services_n, mem);
    struct incidents incidents = incidents_list(&c->catalog, mem);
    struct buf out = {0};

    for (uint32_t k = 0; k < all->count; k++) {
        if ((request->stack.len && !bytes_equal(request->stack, all->items[k].stack)) ||
            (request->name.len && &all->items[k] != requested))
            continue;
        infos[count] = describe_volume(c, t, &all->items[k]);
        for (uint32_t u = 0; u < services_n; u++) {
            int64_t saved_ms = backup_list_last_backup_ms(t, services[u], &all->items[k]);

            if (saved_ms > infos[count].backup_ms)
                infos[count].backup_ms = saved_ms;
        }
        copy_status_describe(&infos[count], &c->catalog, t, &all->items[k],
                             count_wanted_copies(&c->catalog, &all->items[k], services, services_n),
                             mem);
        describe_incidents(&infos[count], &c->catalog, &incidents, mem);
        describe_fault(&infos[count], &c->catalog, mem);
        describe_realm_copy(&infos[count], &c->catalog, t, &all->items[k], mem);
        add_mounting_services(&c->catalog, &infos[count], services, services_n, mem);
        describe_excess(&infos[count++], &c->catalog, &all->items[k], mem);
    }
    if (request->replica && !count)
        count = describe_replica(infos, &c->catalog, t, request->name, mem);
    qsort(infos, count, sizeof(*infos), compare_names);
    volume_list_encode(&out, &(struct volume_list){.volumes = infos, .volumes_n = count});
    reply_send(t, in, WIRE_VOLUME_LIST, &out);
    buf_deinit(&out);
}

void handle_get_volumes(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_volumes request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_volumes_decode(&request, in->payload, &mem, &err) != 0)
        reply_malformed(t, in, &err);
    else
        send_volume_list(c, t, in, &request, &mem);
    arena_deinit(&mem);
}
