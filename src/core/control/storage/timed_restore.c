#include "core/control/storage/timed_restore.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/stacks/serving.h"
#include "core/control/storage/backup_orders.h"
#include "core/wire/gen/run.h"
#include "lib/calendar/civil.h"

#define SECOND_MS INT64_C(1000)
#define HOUR_MS   (UINT64_C(3600) * 1000)

static bool has_live_wal(const struct service *s, const struct service_spec *spec,
                         const struct backup_status_row *status)
{
    return (status->wal.state == WAL_STATE_CONTINUOUS || status->wal.state == WAL_STATE_FILLING) &&
           !backup_is_new_repository(s, spec->backup, status);
}

/* ---- orders ---- */

struct postgres_backup *timed_restore_describe(const struct catalog *c, const struct service *s,
                                               const struct backup_status_row *status,
                                               struct arena *mem)
{
    const struct service_spec *spec = serving_spec(c, s);

    if (!spec_syncs_postgres(spec) || !spec->backup)
        return NULL;
    struct backup_retention keep = serving_backup_retention(c, s);
    uint64_t last_ms = keep.last ? (keep.last - 1) * (uint64_t)spec->backup->interval_ms : 0;
    struct postgres_backup *ret = arena_alloc(mem, sizeof(*ret));

    ret->window_ms = keep.hourly * HOUR_MS > last_ms ? keep.hourly * HOUR_MS : last_ms;
    ret->restored = status->restored;
    ret->status.replaced_ms = status->wal.replaced_ms;
    if (has_live_wal(s, spec, status))
        ret->status.mark = status->wal.mark;
    return ret;
}

/* Only what the image needs to run, since that is all that the replay may use. */
static struct run_intent make_intent(const struct service_spec *spec, struct arena *mem)
{
    struct mount_spec *mounts = arena_array(mem, spec->container.mounts_n + 1, sizeof(*mounts));
    struct run_intent intent = {
        .service = spec->name,
        .limits = spec->limits,
        .container = {.image = spec->container.image,
                      .digest = spec->container.digest,
                      .login = spec->container.login,
                      .hardened = spec->container.hardened || spec->container.hardened_default,
                      .no_apparmor = spec->container.no_apparmor,
                      .mounts = mounts}};

    VOLUME_MOUNTS_FOREACH (m, spec) {
        if (!m->read_only && !m->subpath.len)
            mounts[intent.container.mounts_n++] =
                (struct mount_spec){.kind = MOUNT_KIND_HOST,
                                    .target = m->target,
                                    .host = backup_volume_dir_name(spec, m->volume, mem)};
    }
    return intent;
}

const char *timed_restore_complete_fetch(struct backup_order *order, const struct context *c,
                                         const struct turn *t, const struct service *s,
                                         const struct backup_request_row *request,
                                         struct arena *mem)
{
    const struct service_spec *spec = serving_spec(&c->catalog, s);
    struct postgres_backup *database = arena_alloc(mem, sizeof(*database));

    if (order->postgres) {
        *database = *order->postgres;
        database->is_own = bytes_equal(request->source.repository,
                                       backup_source_of(spec->backup, s->row.name, mem).repository);
    }
    if (order->postgres || request->replays)
        order->postgres = database;
    if (!request->replays)
        return NULL;
    struct run_intent intent = make_intent(spec, mem);

    return backup_order_encode_intent(&database->replay, c, t, &intent, mem);
}

/* ---- the source of a clone ---- */

bool timed_restore_needs_backup(const struct catalog *c, const struct service *source,
                                int64_t at_ms, struct arena *mem)
{
    const struct service_spec *spec = source ? serving_spec(c, source) : NULL;
    const struct slot first = slot_ordinal(0);
    const struct backup_scope *scopes;

    if (!spec_syncs_postgres(spec) || !spec->backup || !service_exists(c, source))
        return false;
    struct backup_status_row status = backup_status_of(c->state, &source->id, &first, mem);

    return has_live_wal(source, spec, &status) && status.wal.mark.time_ms < at_ms &&
           status.activity < BACKUP_ACTIVITY_FETCHING &&
           backup_list_scopes(&scopes, c, source, mem) && node_is_alive(c, &scopes->node);
}

/* The two requests may arrive in either order, so the other one counts as pending until both expire. */
bool timed_restore_must_wait(const struct catalog *c, const struct turn *t,
                             const struct backup_request_row *request, struct arena *mem)
{
    const struct slot first = slot_ordinal(0);

    if (!timed_restore_needs_backup(c, catalog_get(c, &request->awaited), request->at_ms, mem))
        return false;
    struct backup_status_row status = backup_status_of(c->state, &request->awaited, &first, mem);

    return ulid_equal(&status.request, &request->id) ? status.outcome == BACKUP_OUTCOME_PENDING
                                                     : t->wall_us / KITH_MS < request->until_ms;
}

/* ---- for display ---- */

static void add_whole_seconds(struct restore_window *all, uint32_t *count, struct restore_window w)
{
    w.from_ms += (SECOND_MS - w.from_ms % SECOND_MS) % SECOND_MS;
    w.until_ms -= w.until_ms % SECOND_MS;
    if (w.from_ms > 0 && w.from_ms <= w.until_ms)
        all[(*count)++] = w;
}

void timed_restore_list_windows(struct backup_info *info, const struct catalog *c,
                                const struct service *s, const struct backup_status_row *status,
                                int64_t now_ms, struct arena *mem)
{
    const struct service_spec *spec = serving_spec(c, s);
    const struct wal_status *wal = &status->wal;

    if (!spec_syncs_postgres(spec) || !spec->backup ||
        backup_is_new_repository(s, spec->backup, status))
        return;
    struct restore_window *all = arena_array(mem, wal->windows_n + 1, sizeof(*all));
    struct restore_window live = {wal->mark.time_ms, now_ms};
    bool is_open = has_live_wal(s, spec, status) && info->state != BACKUP_STATE_UNAVAILABLE &&
                   live.from_ms > 0 && live.from_ms <= now_ms;

    info->windows = all;
    for (uint32_t k = 0; k < wal->windows_n; k++) {
        if (!is_open || wal->windows[k].until_ms < wal->mark.time_ms)
            add_whole_seconds(all, &info->windows_n, wal->windows[k]);
        else if (wal->windows[k].from_ms < live.from_ms)
            live.from_ms = wal->windows[k].from_ms;
    }
    uint32_t closed = info->windows_n;

    if (is_open)
        add_whole_seconds(all, &info->windows_n, live);
    info->window_is_open = info->windows_n > closed;
}

const char *timed_restore_explain(const struct service_spec *spec,
                                  const struct backup_status_row *status)
{
    if (!spec_syncs_postgres(spec))
        return NULL;
    if (status->wal.state == WAL_STATE_BROKEN)
        return "the WAL does not continue the last backup, so the next one opens a new window";
    if (status->wal.state == WAL_STATE_UNUSABLE)
        return "the last backup opens no window. That needs a primary with its own pg_wal, a PGDATA "
               "of letters, digits and ._-, and a `pause` on hosts without btrfs";
    return NULL;
}

void timed_restore_print_result(struct buf *out, const struct backup_result *result)
{
    buf_str(out, "restored ");
    if (result->replayed_ms) {
        buf_str(out, "the database to ");
        civil_print(out, result->replayed_ms);
        buf_str(out, ", and any other files from ");
    }
    buf_printf(out, "snapshot " BYTES_FMT " of ", BYTES_ARG(result->snapshot));
    civil_print(out, result->time_ms);
    if (result->text.len)
        buf_printf(out, "; " BYTES_FMT, BYTES_ARG(result->text));
}
