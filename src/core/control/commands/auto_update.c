#include "core/control/commands/auto_update.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/commands/image_update.h"
#include "core/control/control_internal.h"
#include "core/control/placement/coordinator.h"
#include "core/control/services/schedule.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/storage/image_tags.h"
#include "core/state/cluster_time.h"
#include "core/wire/gen/image.h"
#include "core/wire/image_reference.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#define RESOLVE_TIMEOUT_S 60
#define RETRY_TIME        (5 * KITH_SEC) /* while a check is due, but not on this host or not yet */

static struct job_spec job_of(const struct update_schedule *schedule)
{
    return (struct job_spec){.kind = schedule->cron.len ? JOB_KIND_CRON : JOB_KIND_EVERY,
                             .cron = schedule->cron,
                             .interval_ms = schedule->every_ms};
}

const char *auto_update_configure(struct context *c, struct turn *t, struct bytes stack,
                                  const struct update_schedule *schedule, struct arena *mem)
{
    const char *read_only = realm_why_stack_is_read_only(t->state, stack, mem);
    struct job_spec job = job_of(schedule);

    if (read_only)
        return read_only;
    if (!schedule->cron.len && !schedule->every_ms) {
        stack_row_delete(c, t, STACK_UPDATE_SCHEDULE, stack);
        stack_row_delete(c, t, STACK_UPDATE_STATUS, stack);
        return NULL;
    }
    const struct release_row *r = release_read_target(t->state, stack, mem);
    const char *why = schedule->cron.len && schedule->every_ms ? "give either cron or an interval"
                                                               : schedule_validate(&job);

    if (why || !r)
        return why ? why : "the stack has no release: run `kith deploy` first";
    for (uint32_t k = 0; k < schedule->services_n; k++) {
        if (!release_find_service(r, stack_full_name(mem, stack, schedule->services[k])))
            return arena_printf(mem, "the stack has no service " BYTES_FMT,
                                BYTES_ARG(schedule->services[k]));
    }
    stack_row_put(c, t, STACK_UPDATE_SCHEDULE, stack,
                  &(struct stack_row){.name = stack,
                                      .updates = &(struct update_status){
                                          .schedule = *schedule,
                                          .since_ms = cluster_time_now(t->state) / KITH_MS}});
    return NULL;
}

const struct update_status *auto_update_describe(const struct turn *t, struct bytes stack,
                                                 struct arena *mem)
{
    struct stack_row settings, last;
    struct schedule times;

    if (!stack_row_get(t->state, STACK_UPDATE_SCHEDULE, stack, &settings, mem) || !settings.updates)
        return NULL;
    struct update_status *ret = arena_alloc(mem, sizeof(*ret));
    struct job_spec job = job_of(&settings.updates->schedule);

    if (schedule_validate(&job))
        return NULL;
    if (stack_row_get(t->state, STACK_UPDATE_STATUS, stack, &last, mem) && last.updates)
        *ret = *last.updates;
    ret->schedule = settings.updates->schedule;
    ret->since_ms = settings.updates->since_ms;
    int64_t after_ms = cluster_time_is_future(t->state, ret->since_ms) ? 0 : ret->since_ms;

    if (ret->checked_ms > after_ms && !cluster_time_is_future(t->state, ret->checked_ms))
        after_ms = ret->checked_ms;
    schedule_compute(&job, /* tz= */ NULL, ret->since_ms, after_ms,
                     cluster_time_now(t->state) / KITH_MS, &times);
    ret->next_ms = times.due_ms ? times.due_ms : times.next_ms == INT64_MAX ? 0 : times.next_ms;
    return ret;
}

/* ---- one check ---- */

struct check_run {
    struct image_update update;
    struct stack_row stack;
    struct update_status status;
};

static bool read_check(struct check_run *ret, struct control *c, struct turn *t, struct bytes stack,
                       struct arena *mem)
{
    const struct update_status *status = auto_update_describe(t, stack, mem);

    if (!status)
        return false;
    *ret = (struct check_run){.update = {c, t, .mem = mem}, .status = *status};
    return status->next_ms && stack_row_get(t->state, STACK_ITSELF, stack, &ret->stack, mem);
}

static void store_status(const struct check_run *run)
{
    stack_row_put(&run->update.control->context, run->update.turn, STACK_UPDATE_STATUS,
                  run->stack.name,
                  &(struct stack_row){.name = run->stack.name, .updates = &run->status});
}

static void finish_check(struct check_run *run, const char *problem)
{
    run->status.checked_ms = cluster_time_now(run->update.turn->state) / KITH_MS;
    run->status.problem =
        wire_text_sanitize(run->update.mem, bytes_str(problem), UPDATE_STATUS_PROBLEM_MAX);
    store_status(run);
}

/* Returns false if the check has to wait, or is over because updates are paused. */
static bool begin_check(struct check_run *run)
{
    struct image_update *u = &run->update;
    const struct catalog *c = &u->control->context.catalog;

    if (!coordinator_is_self(c, &run->stack.id) || !quorum_has_majority(quorum_of(c)) ||
        realm_why_stack_is_read_only(c->state, run->stack.name, u->mem))
        return false;
    const struct release_row *newest = release_read_newest(u->turn->state, run->stack.name, u->mem);

    if (newest && release_is_open(newest))
        return false;
    const char *why = image_update_begin(u, run->stack.name);

    /* The next `kith deploy` takes the stack's digests, and must not get the one that has failed. */
    if (!why && newest && ulid_equal(&newest->id, &run->status.release)) {
        run->stack.images = u->source.images;
        run->stack.images_n = u->source.images_n;
        stack_row_put(&u->control->context, u->turn, STACK_ITSELF, run->stack.name, &run->stack);
    }
    if (why)
        finish_check(run, arena_printf(u->mem, "paused until the next deploy, because %s", why));
    return !why;
}

static void resolve_tags(struct auto_update *a, struct check_run *run)
{
    const struct image_update *u = &run->update;
    struct bytes *references = arena_array(u->mem, u->source.images_n, sizeof(*references));
    struct resolve_images request = {
        .references = references, .stack = run->stack.name, .timeout_s = RESOLVE_TIMEOUT_S};

    for (uint32_t k = 0; k < u->source.images_n; k++) {
        if (image_update_covers(u, &run->status.schedule, &u->source.images[k]))
            references[request.references_n++] = u->source.images[k].reference;
    }
    if (!request.references_n) {
        finish_check(run, "no selected service has a tag in a registry");
        return;
    }
    a->task_id =
        image_tags_resolve_for(&u->control->context, u->turn, &request, u->specs, u->specs_n);
    a->stack_id = run->stack.id;
}

/* No digest is released twice, which covers failures as well as rollbacks by hand. */
static bool was_tried(const struct check_run *run, struct bytes digest)
{
    for (uint32_t k = 0; k < run->status.tried_n; k++) {
        if (bytes_equal(run->status.tried[k], digest))
            return true;
    }
    return false;
}

static void remember_digest(struct update_status *status, struct bytes digest, struct arena *mem)
{
    struct bytes *tried = arena_array(mem, status->tried_n + 1, sizeof(*tried));

    tried[0] = digest;
    for (uint32_t k = 0; k < status->tried_n; k++)
        tried[k + 1] = status->tried[k];
    status->tried = tried;
    status->tried_n += status->tried_n < UPDATE_STATUS_TRIED_MAX_ITEMS;
}

static const struct image_metadata *find_current(const struct check_run *run,
                                                 struct bytes reference)
{
    for (uint32_t k = 0; k < run->update.source.images_n; k++) {
        const struct image_metadata *image = &run->update.source.images[k];

        if (bytes_equal(image->reference, reference) &&
            image_update_covers(&run->update, &run->status.schedule, image))
            return image;
    }
    return NULL;
}

static void release_first_change(struct check_run *run, const struct resolved_images *found)
{
    const char *problem = "";

    for (uint32_t k = 0; k < found->images_n; k++) {
        const struct image_metadata *next = &found->images[k],
                                    *current = find_current(run, next->reference);

        if (!current || bytes_equal(current->digest, next->digest))
            continue;
        const char *why =
            !next->digest.len ? "no host can read its tag"
            : was_tried(run, next->digest)
                ? "its newest digest was tried before, and is skipped"
                : image_update_release(&run->update, current, next, &run->status.release);

        if (!why) {
            remember_digest(&run->status, next->digest, run->update.mem);
            store_status(run);
            return;
        }
        problem = arena_printf(run->update.mem, "%s%s" BYTES_FMT " is not updated: %s", problem,
                               *problem ? "; " : "",
                               BYTES_ARG(image_reference_strip_login(next->reference)), why);
    }
    finish_check(run, problem);
}

/* ---- events ---- */

void auto_update_on_row(struct auto_update *u, struct context *c, const struct row *row)
{
    if ((row->table == TABLE_ID_STACK && row->key.len &&
         row->key.data[0] == STACK_UPDATE_SCHEDULE) ||
        (row->table == TABLE_ID_RELEASE && u->deadline_us != KITH_NEVER)) {
        u->deadline_us = 0;
        c->dirty = true;
    }
}

void auto_update_on_result(struct control *c, struct turn *t, const struct event_data_moved *e)
{
    struct auto_update *a = &c->auto_update;

    if (!a->task_id || a->task_id != e->number)
        return;
    struct arena mem = {0};
    struct stack_names stacks =
        stack_list_owned(t->state, STACK_UPDATE_SCHEDULE, (struct bytes){0}, &mem);
    struct resolved_images found;
    struct wire_error err;
    struct check_run run;

    for (uint32_t k = 0; k < stacks.count; k++) {
        if (!read_check(&run, c, t, stacks.items[k], &mem) ||
            !ulid_equal(&run.stack.id, &a->stack_id) || !begin_check(&run))
            continue;
        if (e->why.len || resolved_images_decode(&found, e->result, &mem, &err))
            finish_check(
                &run, arena_printf(&mem, "cannot resolve the tags: %s", arena_str(&mem, e->why)));
        else
            release_first_change(&run, &found);
    }
    *a = (struct auto_update){0};
    arena_deinit(&mem);
}

kith_time auto_update_reconcile(struct control *c, struct turn *t)
{
    struct auto_update *a = &c->auto_update;

    if (a->task_id || c->context.halting)
        return KITH_NEVER;
    if (t->now_us < a->deadline_us)
        return a->deadline_us;
    struct arena mem = {0};
    struct stack_names stacks =
        stack_list_owned(t->state, STACK_UPDATE_SCHEDULE, (struct bytes){0}, &mem);
    /* The limit covers steps of the wall clock. */
    kith_time wait_us = KITH_MIN;
    struct check_run run, oldest = {0};

    for (uint32_t k = 0; k < stacks.count; k++) {
        if (!read_check(&run, c, t, stacks.items[k], &mem))
            continue;
        kith_time left_us = run.status.next_ms * KITH_MS - cluster_time_now(t->state);

        wait_us = kith_time_min(wait_us, left_us > 0 ? left_us : RETRY_TIME);
        if (left_us <= 0 &&
            (!oldest.update.live || run.status.checked_ms < oldest.status.checked_ms) &&
            begin_check(&run))
            oldest = run;
    }
    if (oldest.update.live)
        resolve_tags(a, &oldest);
    a->deadline_us = stacks.count ? t->now_us + wait_us : KITH_NEVER;
    arena_deinit(&mem);
    return a->deadline_us;
}
