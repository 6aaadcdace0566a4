#include "core/control/requests/data_exposure.h"

#include "core/control/catalog/service_status.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/placement/data_risks.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/backup_list.h"
#include "lib/base/duration.h"

struct exposure_report {
    struct text_reply *lines;
    const struct catalog *catalog;
    const struct turn *turn;
    const struct ulid *lost;
    uint32_t lost_n;
    uint32_t omitted;
    struct arena mem;
};

static bool is_host_selected(const struct exposure_report *report, const struct ulid *node)
{
    for (uint32_t k = 0; k < report->lost_n; k++) {
        if (ulid_equal(&report->lost[k], node))
            return true;
    }
    return !report->lost_n;
}

/* Returns false, and counts the entry as omitted, if no line is left. The last line is reserved for that count. */
static bool reserve_line(struct exposure_report *report)
{
    bool fits = report->lines->count + 1 < WHY_LINES_MAX_ITEMS;

    report->omitted += !fits;
    return fits;
}

static void print_backup(struct buf *out, const struct exposure_report *report, int64_t saved_ms)
{
    int64_t now_ms = report->turn->wall_us / KITH_MS;

    if (saved_ms <= 0) {
        buf_str(out, "no backup");
        return;
    }
    buf_str(out, "the last backup is ");
    duration_print_ms(out, now_ms > saved_ms ? (uint64_t)(now_ms - saved_ms) : 0);
    buf_str(out, " old");
}

static void print_copy(struct buf *out, struct exposure_report *report, const struct volume *v)
{
    struct failover_prediction prediction = data_risks_predict_failover(
        report->catalog, report->turn, v, report->lost_n ? report->lost : &v->home,
        report->lost_n ? report->lost_n : 1, &report->mem);

    if (!prediction.has_copy) {
        buf_str(out, "no standby copy");
        if (v->pool.realm.len)
            buf_printf(out, " in this cluster (see `kith realm verify " BYTES_FMT "`)",
                       BYTES_ARG(v->pool.realm));
        return;
    }
    buf_printf(out, "the copy on " BYTES_FMT " is ",
               BYTES_ARG(node_name(report->catalog, &prediction.standby)));
    duration_print_ms(out, prediction.age_ms);
    if (prediction.obstacle)
        buf_printf(out, " old, and needs `kith volume promote` (%s)", prediction.obstacle);
    else
        buf_str(out, " old, and takes over automatically");
}

static int64_t last_backup_ms(const struct exposure_report *report, const struct volume *v)
{
    const struct service *user;
    int64_t last_ms = 0;

    SERVICES_FOREACH(user, report->catalog)
    {
        int64_t saved_ms = service_exists(report->catalog, user)
                               ? backup_list_last_backup_ms(report->turn, user, v)
                               : 0;

        last_ms = saved_ms > last_ms ? saved_ms : last_ms;
    }
    return last_ms;
}

static void add_line(struct exposure_report *report, const char *what, const struct ulid *node,
                     struct buf *text)
{
    text_reply_add(report->lines, "%s on " BYTES_FMT "%s: %s", what,
                   BYTES_ARG(node_display_name(report->catalog, node)),
                   node_is_alive(report->catalog, node) ? "" : ", which is down", buf_cstr(text));
    buf_deinit(text);
}

static void add_volume(struct exposure_report *report, const struct volume *v)
{
    struct buf text = {0};

    if (v->state == VOLUME_STATE_REMOVING || !is_host_selected(report, &v->home) ||
        !reserve_line(report))
        return;
    print_copy(&text, report, v);
    buf_str(&text, "; ");
    print_backup(&text, report, report->catalog->with_backup_n ? last_backup_ms(report, v) : 0);
    add_line(report, arena_printf(&report->mem, "volume " BYTES_FMT, BYTES_ARG(v->name)), &v->home,
             &text);
}

static void add_directories(struct exposure_report *report, const struct service *service)
{
    const struct backup_scope *scopes;

    if (!service_exists(report->catalog, service) ||
        serving_spec(report->catalog, service)->data != DATA_KIND_PERSISTENT ||
        volumes_directory_of(&report->catalog->volumes, serving_spec(report->catalog, service)))
        return;
    for (uint32_t k = 0, n = backup_list_scopes(&scopes, report->catalog, service, &report->mem);
         k < n; k++) {
        const struct backup_scope *scope = &scopes[k];
        struct buf text = {0};

        if (!scope->parts[0].directory.len || !is_host_selected(report, &scope->node) ||
            !reserve_line(report))
            continue;
        print_backup(&text, report,
                     backup_status_of(report->turn->state, &service->id, &scope->slot, &report->mem)
                         .saved_ms);
        add_line(report,
                 arena_printf(&report->mem, "data of " BYTES_FMT "/" BYTES_FMT,
                              BYTES_ARG(service->row.name), BYTES_ARG(scope->slot_name)),
                 &scope->node, &text);
    }
}

static void add_modified_files(struct exposure_report *report, const struct service *service)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(service))
    {
        struct buf text = {0};

        if (!slot_data_is_pinned(report->catalog, p))
            continue;
        struct data_location data = slot_data_locate(report->catalog, p);

        if (!is_host_selected(report, &data.node) || !reserve_line(report))
            continue;
        print_backup(&text, report, 0);
        add_line(report,
                 arena_printf(&report->mem, "modified files of " BYTES_FMT "/%u",
                              BYTES_ARG(service->row.name), slot_number(&p->slot)),
                 &data.node, &text);
    }
}

void data_exposure_add(struct text_reply *l, const struct context *c, const struct turn *t,
                       const struct ulid *lost, uint32_t lost_n)
{
    struct exposure_report report = {
        .lines = l, .catalog = &c->catalog, .turn = t, .lost = lost, .lost_n = lost_n};
    const struct service *service;

    for (uint32_t k = 0; k < c->catalog.volumes.count; k++)
        add_volume(&report, &c->catalog.volumes.items[k]);
    SERVICES_FOREACH(service, &c->catalog)
    {
        add_directories(&report, service);
        add_modified_files(&report, service);
        arena_reset(&report.mem);
    }
    if (report.omitted)
        text_reply_add(
            l, "%u more volumes and data directories: see `kith volumes` and `kith backups`",
            report.omitted);
    arena_deinit(&report.mem);
}
