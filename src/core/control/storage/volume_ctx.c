#include "core/control/storage/volume_ctx.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/host/data_dirs.h"
#include "core/control/placement/scheduler.h"
#include "core/control/storage/stored_rows.h"
#include "core/wire/text.h"
#include "lib/base/volume_names.h"

#include <stdarg.h>

bool volume_ctx_check_deadline(struct volume_ctx *w, kith_time at_us)
{
    if (w->turn->now_us >= at_us)
        return true;
    w->deadline_us = kith_time_min(w->deadline_us, at_us);
    return false;
}

void volume_ctx_start_pass(struct volume_ctx *w, struct task *task, const struct volume *v,
                           enum data_pass pass)
{
    struct ulid_text id = ulid_text(&v->id);
    bool is_directory = volume_is_directory(v->name);
    const char *service = is_directory ? arena_str(&w->draft.mem, volume_directory_service(v->name))
                                       : VOLUMES_SERVICE;
    struct bytes slot = is_directory ? volume_directory_slot(v->name) : bytes_str(id.s);
    bool checked = data_dirs_are_checked(w->context) && v->state != VOLUME_STATE_REMOVING;

    task_set_running(task,
                     stored_rows_transfer(w->context, w->turn, service,
                                          (struct effect_move_data){.pass = pass,
                                                                    .slot = slot,
                                                                    .from = v->home,
                                                                    .lineage = v->id,
                                                                    .checked = checked,
                                                                    .seed = v->seed,
                                                                    .keep_times = v->imported}));
}

void volume_ctx_set_note(struct volume_ctx *w, const struct volume *v, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct bytes note = wire_text_format(&w->draft.mem, VOLUME_NOTE_MAX, format, args);

    va_end(args);
    if (!bytes_equal(note, v->note))
        volume_draft_edit(&w->draft, v)->note = note;
}

void volume_ctx_remove(struct volume_ctx *w, const struct volume *v)
{
    const struct ulid *hosts;
    uint32_t n = copy_retaining_hosts(&hosts, w->turn->state, &v->id, &w->draft.mem);

    volume_draft_remove(&w->draft, v);
    struct volume *next = volume_draft_edit(&w->draft, v);

    for (uint32_t k = 0; k < n && next->leftovers_n < VOLUME_LEFTOVERS_MAX_ITEMS; k++)
        volume_draft_set_leftover(&w->draft, next, &hosts[k], /* on= */ true);
    const struct members *members = w->context->catalog.members;

    for (const struct member *m = members_first(members);
         m && next->leftovers_n < VOLUME_LEFTOVERS_MAX_ITEMS; m = members_next(members, m)) {
        if (inventory_retains_volume(w->turn->state, &m->id, &v->id))
            volume_draft_set_leftover(&w->draft, next, &m->id, /* on= */ true);
    }
}

const struct service *volume_ctx_find_service(struct volume_ctx *w, const struct volume *v)
{
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, v->name, &w->draft.mem);

    for (uint32_t k = 0; k < group.services_n; k++) {
        if (service_mounts_volume(c, group.services[k], v->name))
            return group.services[k];
    }
    return NULL;
}

static bool find_target(struct volume_ctx *w, const struct service *s, const struct ulid *wanted,
                        struct ulid *ret)
{
    struct slot first = slot_ordinal(0);

    return scheduler_pick_target(w->scheduler, w->context, w->turn,
                                 catalog_get(&w->context->catalog, &s->id), &first, wanted, ret);
}

const struct service *volume_ctx_find_unplaceable(struct volume_ctx *w,
                                                  const struct volume_group *group,
                                                  const struct ulid *node)
{
    struct ulid ignored;

    for (uint32_t k = 0; k < group->services_n; k++) {
        const struct service *s = group->services[k];

        if (service_is_active(&w->context->catalog, s) && !service_is_placed_on(s, node) &&
            !find_target(w, s, node, &ignored))
            return s;
    }
    return NULL;
}

bool volume_ctx_is_candidate(struct volume_ctx *w, const struct volume_group *group,
                             const struct ulid *except, const struct ulid *node)
{
    return !ulid_equal(node, except) && node_is_alive(&w->context->catalog, node) &&
           !drains_has(&w->context->drains, node) &&
           !stalled_nodes_has(&w->context->catalog.stalled_nodes, w->context->catalog.members,
                              node) &&
           !volume_ctx_find_unplaceable(w, group, node);
}

static uint32_t count_volumes_on(const struct volume_ctx *w, const struct ulid *node)
{
    const struct volume *v;
    uint32_t ret = 0;

    VOLUMES_FOREACH (v, w)
        ret += ulid_equal(volume_destination(v), node);
    return ret;
}

bool volume_ctx_choose_host(struct volume_ctx *w, const struct volume_group *group,
                            const struct ulid *except, struct ulid *ret)
{
    const struct members *members = w->context->catalog.members;
    uint32_t fewest = UINT32_MAX;

    /* Prefer the scheduler's choice for the first service, then the candidate with the fewest volumes. */
    if (group->services_n && find_target(w, group->services[0], /* wanted= */ NULL, ret) &&
        volume_ctx_is_candidate(w, group, except, ret))
        return true;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        uint32_t count = count_volumes_on(w, &m->id);

        if (count < fewest && volume_ctx_is_candidate(w, group, except, &m->id)) {
            fewest = count;
            *ret = m->id;
        }
    }
    return fewest != UINT32_MAX;
}
