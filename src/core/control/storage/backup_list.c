#include "core/control/storage/backup_list.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/common/reply.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/drill_results.h"
#include "core/control/storage/timed_restore.h"
#include "core/wire/text.h"

#include <stdlib.h>

struct listing {
    const struct context *c;
    const struct turn *t;
    struct drill_results drills;
    struct buf items; /* array of struct backup_info */
    struct arena mem;
};

static bool is_restore_pending(struct listing *l, const struct service *s,
                               const struct backup_scope *scope,
                               const struct backup_status_row *status)
{
    struct backup_request_row request;

    return backup_find_request(&request, l->t, &s->id, &scope->slot, status, &l->mem) &&
           request.restore;
}

/* No backup is attempted without the pool, so the status records no failure. */
static struct bytes find_pool_fault(struct listing *l, const struct backup_scope *scope)
{
    struct bytes fault = {0};

    for (uint32_t k = 0; k < scope->parts_n && !fault.len; k++) {
        const struct volume *v = volumes_get(&l->c->catalog.volumes, &scope->parts[k].id);

        if (v && volume_is_pooled(v))
            fault = copy_row_of(l->t->state, &v->home, &v->pool.set, &l->mem).fault;
    }
    return fault;
}

static const char *find_drill_failure(struct listing *l, const struct service *s)
{
    const struct service_spec *spec = serving_spec(&l->c->catalog, s);

    return spec->backup ? drill_results_find_failure(l->drills, &l->c->catalog, spec, &l->mem)
                        : NULL;
}

static enum backup_state state_of(struct listing *l, const struct service *s,
                                  const struct backup_scope *scope,
                                  const struct backup_status_row *status)
{
    const struct backup_spec *backup = serving_spec(&l->c->catalog, s)->backup;

    if (!node_is_alive(&l->c->catalog, &scope->node))
        return BACKUP_STATE_UNAVAILABLE;
    if (status->activity >= BACKUP_ACTIVITY_FETCHING || is_restore_pending(l, s, scope, status))
        return BACKUP_STATE_RESTORING;
    if (!backup)
        return BACKUP_STATE_OFF;
    if (backup_has_failed(status) || find_pool_fault(l, scope).len || status->verify_error.len ||
        find_drill_failure(l, s))
        return BACKUP_STATE_FAILED;
    if (backup_is_overdue(backup, backup_age_ms(s, status, l->t->wall_us / KITH_MS)))
        return BACKUP_STATE_OVERDUE;
    if (status->activity == BACKUP_ACTIVITY_SAVING)
        return BACKUP_STATE_RUNNING;
    return status->failures || backup_is_new_repository(s, backup, status) ? BACKUP_STATE_PENDING
                                                                           : BACKUP_STATE_OK;
}

static struct bytes message_of(struct listing *l, const struct service *s,
                               const struct backup_scope *scope,
                               const struct backup_status_row *status)
{
    const struct service_spec *spec = serving_spec(&l->c->catalog, s);
    struct data_item omitted = {0};
    struct bytes fault = find_pool_fault(l, scope);
    const char *drill = find_drill_failure(l, s), *text = NULL;

    if (is_restore_pending(l, s, scope, status))
        return bytes_str("a restore waits for its host, and expires after a minute");
    if (!node_is_alive(&l->c->catalog, &scope->node))
        return bytes_str("the host with its data is down");
    if (fault.len)
        return wire_text_clip(fault, BACKUP_INFO_MESSAGE_MAX);

    if (spec->backup && status->verify_error.len && !status->message.len)
        return status->verify_error;
    if (drill && !status->failures && !status->suspension.snapshot.len && !status->verify_error.len)
        return bytes_str(drill);
    if (status->message.len || !spec->backup)
        return spec->backup ? status->message : (struct bytes){0};
    if (status->saved_ms && backup_is_new_repository(s, spec->backup, status))
        text =
            "the last backup is at the former target, or under the former name, which --from reads";
    else if (timed_restore_explain(spec, status))
        text = timed_restore_explain(spec, status);
    else if (service_data_next(spec, service_data_kinds(DATA_OPERATION_BACKUP, DATA_OMITTED),
                               &omitted))
        text = service_data_explain(&omitted, DATA_OPERATION_BACKUP, &l->mem);
    else if (!status->saved_ms && status->activity == BACKUP_ACTIVITY_IDLE)
        text = "the first backup waits for a healthy instance, and for that of the first slot";
    return wire_text_sanitize(&l->mem, bytes_str(text ? text : ""), BACKUP_INFO_MESSAGE_MAX);
}

static bool is_lost(const struct catalog *c, const struct volume *v)
{
    return !node_is_alive(c, &v->home) || copy_status_home_lacks_set(c, v) ||
           inventory_find_fault(c->state, &v->home, &v->id) == DATA_FAULT_MISSING;
}

/* Returns the first name among the tied volumes, since they are replaced together. */
static struct bytes find_lost_volume(struct listing *l, const struct backup_scope *scope)
{
    const struct catalog *c = &l->c->catalog;
    const struct volume *v = volumes_get(&c->volumes, &scope->parts[scope->parts_n - 1].id);

    if (!v || !is_lost(c, v))
        return (struct bytes){0};
    struct volume_group group = volumes_group(c, v->name, &l->mem);

    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *tied = volumes_find(&c->volumes, group.names[k]);

        if (tied && ulid_equal(&tied->home, &v->home) && is_lost(c, tied) &&
            bytes_compare(tied->name, v->name) < 0)
            v = tied;
    }
    return v->name;
}

static bool has_lost_directory(const struct catalog *c, const struct service *s,
                               const struct backup_scope *scope)
{
    if (!scope->parts[0].directory.len || volumes_get(&c->volumes, &scope->parts[0].id))
        return false;
    struct data_location data = slot_data_locate(c, catalog_placement(s, &scope->slot));

    if (!node_is_alive(c, &data.node))
        return !ulid_is_zero(&data.node);
    /* A running instance may still have its data, and cannot be held. */
    return inventory_find_fault(c->state, &data.node, &data.lineage) == DATA_FAULT_MISSING &&
           !slot_best_instance(c, s, &scope->slot);
}

/* Whether a restore now would be cancelled by a move, such as that into the pool. */
static bool is_settling(const struct catalog *c, const struct service *s,
                        const struct backup_scope *scope)
{
    const struct service_spec *spec = serving_spec(c, s);

    for (uint32_t k = 0; k < scope->parts_n; k++) {
        const struct volume *v = volumes_get(&c->volumes, &scope->parts[k].id);

        if (v && (v->state != VOLUME_STATE_READY || volume_awaits_pool(c, spec, v)))
            return true;
    }
    return scope->moving;
}

static struct backup_info describe_backup(struct listing *l, const struct service *s,
                                          const struct backup_scope *scope,
                                          const struct backup_status_row *status)
{
    const struct service_spec *spec = serving_spec(&l->c->catalog, s);
    struct bytes *parts = arena_array(&l->mem, scope->parts_n, sizeof(*parts));
    int64_t now_ms = l->t->wall_us / KITH_MS;

    for (uint32_t k = 0; k < scope->parts_n; k++)
        parts[k] = scope->parts[k].name;
    return (struct backup_info){
        .service = s->row.name,
        .slot = scope->slot_name,
        .host = node_name(&l->c->catalog, &scope->node),
        .state = state_of(l, s, scope, status),
        .repository = spec->backup ? backup_source_of(spec->backup, s->row.name, &l->mem).repository
                                   : (struct bytes){0},
        .parts = parts,
        .parts_n = scope->parts_n,
        .saved_ms = status->saved_ms,
        .age_ms = status->saved_ms ? backup_age_ms(s, status, now_ms) : 0,
        .next_ms = spec->backup ? backup_next_ms(s, spec->backup, status, now_ms) : 0,
        .snapshot = status->snapshot,
        .paused_ms = status->paused_ms,
        .message = message_of(l, s, scope, status),
        .verified_ms = status->verified_ms,
        .verify_error = status->verify_error,
        .expiry_suspended = status->suspension.snapshot.len > 0,
        /* The host of a running instance has returned before its data were replaced. */
        .held = restore_holds_cover(l->t->state, spec, &scope->slot) &&
                !slot_best_instance(&l->c->catalog, s, &scope->slot),
        .lost_volume = find_lost_volume(l, scope),
        .lost_directory = has_lost_directory(&l->c->catalog, s, scope),
        .password = spec->backup ? spec->backup->password : (struct bytes){0},
        .request = status->request,
        .outcome = status->outcome,
        .interrupted = status->interrupted,
        .result = status->outcome == BACKUP_OUTCOME_PENDING ? (struct bytes){0} : status->result};
}

static struct backup_info describe_without_data(struct listing *l, const struct service *s,
                                                const struct slot *slot)
{
    const struct service_spec *spec = serving_spec(&l->c->catalog, s);

    return (struct backup_info){
        .service = s->row.name,
        .held = restore_holds_cover(l->t->state, spec, slot),
        .settling = !s->is_job && (!s->has_count || s->count.count || service_is_per_host(s)),
        .password = spec && spec->backup ? spec->backup->password : (struct bytes){0},
        .message = bytes_str("the service has no data yet")};
}

/* A client that did not see such a slot would release it, and it would start empty. */
static void add_held_without_host(struct listing *l, const struct service *s,
                                  const struct backup_scope *scopes, uint32_t n)
{
    const struct service_spec *spec = serving_spec(&l->c->catalog, s);
    uint32_t count = service_count_in_effect(s).count;

    if (!spec || !service_data_has_directory(spec) || s->is_job || service_is_per_host(s))
        return;
    for (uint32_t number = 0, k = 0; number < count; number++) {
        struct slot slot = slot_ordinal(number);
        struct backup_info info = describe_without_data(l, s, &slot);

        if (k < n && slot_compare(&scopes[k].slot, &slot) == 0) {
            k++;
        } else if (info.held) {
            info.slot = bytes_str(arena_printf(&l->mem, "%u", number));
            info.message = bytes_str("its restore waits for a host");
            buf_append(&l->items, &info, sizeof(info));
        }
    }
}

static void add_service(struct listing *l, const struct service *s)
{
    const struct backup_scope *scopes;
    uint32_t n = backup_list_scopes(&scopes, &l->c->catalog, s, &l->mem);
    const struct slot first = slot_ordinal(0);
    size_t len_before = l->items.len;
    struct backup_info info;

    for (uint32_t k = 0; k < n; k++) {
        struct backup_status_row status =
            backup_status_of(l->t->state, &s->id, &scopes[k].slot, &l->mem);

        info = describe_backup(l, s, &scopes[k], &status);
        info.settling = info.held && is_settling(&l->c->catalog, s, &scopes[k]);
        timed_restore_list_windows(&info, &l->c->catalog, s, &status, l->t->wall_us / KITH_MS,
                                   &l->mem);
        buf_append(&l->items, &info, sizeof(info));
    }
    add_held_without_host(l, s, scopes, n);
    info = describe_without_data(l, s, &first);
    if (l->items.len == len_before && s->has_backup && !replicas_awaits_data(&l->c->catalog, s))
        buf_append(&l->items, &info, sizeof(info));
}

static int compare_backups(const void *a, const void *b)
{
    const struct backup_info *x = a, *y = b;
    int order = bytes_compare(x->service, y->service);

    if (order || x->slot.len != y->slot.len)
        return order ? order : (int)x->slot.len - (int)y->slot.len;
    return bytes_compare(x->slot, y->slot);
}

static void send_listing(struct listing *l, struct turn *t, const struct incoming *in)
{
    struct bytes copy = buf_bytes(&l->items);
    size_t n = copy.len / sizeof(struct backup_info);
    struct buf out = {0};

    if (n > BACKUP_LIST_BACKUPS_MAX_ITEMS) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "there are too many backups to list: name a service");
        return;
    }
    if (n)
        qsort(l->items.data, n, sizeof(struct backup_info), compare_backups);
    backup_list_encode(&out, &(struct backup_list){(const void *)copy.data, (uint32_t)n});
    reply_send(t, in, WIRE_BACKUP_LIST, &out);
    buf_deinit(&out);
}

void backup_list_respond(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct listing l = {.c = c, .t = t};
    struct get_backups request;
    struct wire_error err;
    const struct service *s;

    l.drills = drill_results_read(t->state, &l.mem);
    if (get_backups_decode(&request, in->payload, &l.mem, &err) != 0) {
        reply_malformed(t, in, &err);
    } else if (!request.service.len) {
        SERVICES_FOREACH(s, &c->catalog)
        {
            if (s->has_backup && service_exists(&c->catalog, s))
                add_service(&l, s);
        }
        send_listing(&l, t, in);
    } else if ((s = catalog_find(&c->catalog, request.service)) != NULL &&
               service_exists(&c->catalog, s)) {
        add_service(&l, s);
        send_listing(&l, t, in);
    } else {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request.service));
    }
    buf_deinit(&l.items);
    arena_deinit(&l.mem);
}

int64_t backup_list_last_backup_ms(const struct turn *t, const struct service *s,
                                   const struct volume *v)
{
    struct slot first = slot_ordinal(0);
    struct arena mem = {0};
    struct backup_status_row status = s->has_backup
                                          ? backup_status_of(t->state, &s->id, &first, &mem)
                                          : (struct backup_status_row){0};
    int64_t saved_ms = 0;

    for (uint32_t k = 0; k < status.volumes_n; k++) {
        if (ulid_equal(&status.volumes[k], &v->id))
            saved_ms = status.saved_ms;
    }
    arena_deinit(&mem);
    return saved_ms;
}

struct backup_metrics backup_list_metrics(const struct context *c, const struct turn *t,
                                          const struct service *s)
{
    struct arena mem = {0};
    const struct backup_scope *scopes;
    uint32_t n = backup_list_scopes(&scopes, &c->catalog, s, &mem);
    struct backup_metrics ret = {.service = s->row.name, .complete = n > 0};

    for (uint32_t k = 0; k < n && ret.complete; k++) {
        struct backup_status_row status = backup_status_of(t->state, &s->id, &scopes[k].slot, &mem);
        uint64_t age_ms = backup_age_ms(s, &status, t->wall_us / KITH_MS);

        ret.complete = status.saved_ms != 0;
        ret.age_ms = age_ms > ret.age_ms ? age_ms : ret.age_ms;
    }
    arena_deinit(&mem);
    return ret;
}
