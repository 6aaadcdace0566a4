#include "core/control/requests/data_exposure.h"

#include "core/control/catalog/service_status.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/placement/data_risks.h"
#include "core/control/storage/backup_list.h"
#include "lib/base/duration.h"

struct survey {
    struct lines *lines;
    const struct catalog *catalog;
    const struct turn *turn;
    const struct ulid *lost;
    uint32_t lost_n;
    uint32_t omitted;
    struct arena mem;
};

static bool is_host_selected(const struct survey *s, const struct ulid *node)
{
    for (uint32_t k = 0; k < s->lost_n; k++) {
        if (ulid_equal(&s->lost[k], node))
            return true;
    }
    return !s->lost_n;
}

/* Returns false, and counts the entry as omitted, if no line is left. The last line is reserved for that count. */
static bool reserve_line(struct survey *s)
{
    bool fits = s->lines->count + 1 < WHY_LINES_MAX_ITEMS;

    s->omitted += !fits;
    return fits;
}

static void print_backup(struct buf *out, const struct survey *s, int64_t saved_ms)
{
    int64_t now_ms = s->turn->wall_us / KITH_MS;

    if (saved_ms <= 0) {
        buf_str(out, "no backup");
        return;
    }
    buf_str(out, "the last backup is ");
    duration_print_ms(out, now_ms > saved_ms ? (uint64_t)(now_ms - saved_ms) : 0);
    buf_str(out, " old");
}

static void print_copy(struct buf *out, struct survey *s, const struct volume *v)
{
    struct failover_prediction prediction = data_risks_predict_failover(
        s->catalog, s->turn, v, s->lost_n ? s->lost : &v->home, s->lost_n ? s->lost_n : 1, &s->mem);

    if (!prediction.has_copy) {
        buf_str(out, "no standby copy");
        return;
    }
    buf_printf(out, "the copy on " BYTES_FMT " is ",
               BYTES_ARG(node_name(s->catalog, &prediction.standby)));
    duration_print_ms(out, prediction.age_ms);
    if (prediction.obstacle)
        buf_printf(out, " old, and needs `kith volume promote` (%s)", prediction.obstacle);
    else
        buf_str(out, " old, and takes over automatically");
}

static int64_t last_backup_ms(const struct survey *s, const struct volume *v)
{
    const struct service *user;
    int64_t last_ms = 0;

    SERVICES_FOREACH(user, s->catalog)
    {
        int64_t saved_ms =
            service_exists(s->catalog, user) ? backup_list_saved_ms(s->turn, user, v) : 0;

        last_ms = saved_ms > last_ms ? saved_ms : last_ms;
    }
    return last_ms;
}

static void add_line(struct survey *s, const char *what, const struct ulid *node, struct buf *text)
{
    lines_add(s->lines, "%s on " BYTES_FMT "%s: %s", what,
              BYTES_ARG(node_display_name(s->catalog, node)),
              node_is_alive(s->catalog, node) ? "" : ", which is down", buf_cstr(text));
    buf_deinit(text);
}

static void add_volume(struct survey *s, const struct volume *v)
{
    struct buf text = {0};

    if (v->state == VOLUME_STATE_REMOVING || !is_host_selected(s, &v->home) || !reserve_line(s))
        return;
    print_copy(&text, s, v);
    buf_str(&text, "; ");
    print_backup(&text, s, s->catalog->backed_up_n ? last_backup_ms(s, v) : 0);
    add_line(s, arena_printf(&s->mem, "volume " BYTES_FMT, BYTES_ARG(v->name)), &v->home, &text);
}

static void add_directories(struct survey *s, const struct service *service)
{
    const struct backup_scope *scopes;

    if (!service_exists(s->catalog, service) ||
        service_spec(s->catalog, service)->data != DATA_KIND_STATE ||
        volumes_directory_of(&s->catalog->volumes, service_spec(s->catalog, service)))
        return;
    for (uint32_t k = 0, n = backup_list_scopes(&scopes, s->catalog, service, &s->mem); k < n;
         k++) {
        const struct backup_scope *scope = &scopes[k];
        struct buf text = {0};

        if (!scope->parts[0].directory.len || !is_host_selected(s, &scope->node) ||
            !reserve_line(s))
            continue;
        print_backup(
            &text, s,
            backup_status_of(s->turn->state, &service->id, &scope->slot, &s->mem).saved_ms);
        add_line(s,
                 arena_printf(&s->mem, "data of " BYTES_FMT "/" BYTES_FMT,
                              BYTES_ARG(service->row.name), BYTES_ARG(scope->slot_name)),
                 &scope->node, &text);
    }
}

void data_exposure_add(struct lines *l, const struct context *c, const struct turn *t,
                       const struct ulid *lost, uint32_t lost_n)
{
    struct survey s = {
        .lines = l, .catalog = &c->catalog, .turn = t, .lost = lost, .lost_n = lost_n};
    const struct service *service;

    for (uint32_t k = 0; k < c->catalog.volumes.count; k++)
        add_volume(&s, &c->catalog.volumes.items[k]);
    SERVICES_FOREACH(service, &c->catalog)
    {
        add_directories(&s, service);
        arena_reset(&s.mem);
    }
    if (s.omitted)
        lines_add(l, "%u more volumes and data directories: see `kith volumes` and `kith backups`",
                  s.omitted);
    arena_deinit(&s.mem);
}
