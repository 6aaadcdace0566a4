#include "core/control/host/disk_pressure.h"

#include "core/control/alerts/alert_text.h"
#include "core/control/host/eviction.h"
#include "core/control/host/top_users.h"
#include "core/wire/gen/run.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"

#define CHANGE_DIVISOR 8 /* a change of the free space by this part is considerable */
#define CHANGE_MIN     (UINT64_C(1) << 20)
#define CRITICAL_INTERVAL                                                                          \
    (5 * KITH_SEC)        /* a volume can grow inside its pool without any such change */
#define PAUSE_FACTOR   20 /* as in disk_limit.h */
#define SURVEY_TIMEOUT (10 * KITH_MIN)
#define ALERT_WAIT     (20 * KITH_SEC) /* for the names of the users */
#define RELIEF_WAIT    (2 * KITH_SEC)  /* for the space of an evicted container */
#define LAYER_DIVISOR  4 /* deleting less than this part of the reserve is not worth a restart */

struct disk_user {
    struct ulid id;
    enum measure_scope scope;
    struct bytes name;
    uint64_t bytes, recent_bytes;
    bool is_measured;
};

struct user_list {
    struct disk_user *items;
    size_t count, capacity;
    struct arena mem;
};

/* The repeated measurement of all layers, or of all data. */
struct survey {
    struct disk_level disk, disk_at_start; /* the latter is zeroed before the first one */
    struct user_list pending, users; /* of the one in progress, and of the last complete one */
    size_t awaited;
    kith_time began_us, repeat_us;
    kith_time critical_us; /* since when the disk is critical */
    bool is_current;       /* `users` were measured since then */
};

struct disk_pressure {
    struct survey layers, data;
    bool shares_disk;
    uint32_t window_s; /* 0: the daemon has not reported yet */
};

static void clear_list(struct user_list *list)
{
    mem_free(list->items);
    arena_deinit(&list->mem);
    *list = (struct user_list){0};
}

static void clear_survey(struct survey *s)
{
    clear_list(&s->pending);
    clear_list(&s->users);
    *s = (struct survey){0};
}

struct disk_pressure *disk_pressure_new(void)
{
    return mem_alloc(sizeof(struct disk_pressure));
}

void disk_pressure_free(struct disk_pressure *d)
{
    clear_survey(&d->layers);
    clear_survey(&d->data);
    mem_free(d);
}

/* ---- measuring ---- */

static bool is_due(const struct survey *s, kith_time now_us)
{
    uint64_t before = s->disk_at_start.free, free = s->disk.free;
    uint64_t change = before > free ? before - free : free - before;

    if (s->awaited)
        return now_us >= s->began_us + SURVEY_TIMEOUT;
    return !s->disk_at_start.low || change >= before / CHANGE_DIVISOR + CHANGE_MIN ||
           (s->disk.critical && (!s->is_current || now_us >= s->repeat_us));
}

/* Returns true if a survey begins, whose users the caller then adds. */
static bool update_survey(struct survey *s, const struct disk_level *disk, kith_time now_us)
{
    if (!disk->low) {
        clear_survey(s);
        return false;
    }
    if (!s->disk.critical) {
        s->critical_us = now_us;
        s->is_current = false;
    }
    s->disk = *disk;
    if (!is_due(s, now_us))
        return false;
    clear_list(&s->pending);
    s->awaited = 0;
    s->began_us = now_us;
    s->disk_at_start = *disk;
    return true;
}

static void finish_survey(struct survey *s, kith_time now_us)
{
    kith_time pause_us = s->disk.lost >= CHANGE_MIN ? CRITICAL_INTERVAL : KITH_MIN;

    clear_list(&s->users);
    s->users = s->pending;
    s->pending = (struct user_list){0};
    s->is_current = s->disk_at_start.critical;
    s->repeat_us = now_us + kith_time_max(pause_us, (now_us - s->began_us) * PAUSE_FACTOR);
}

static struct survey *survey_of(struct disk_pressure *d, enum measure_scope scope)
{
    return scope == MEASURE_SCOPE_LAYER ? &d->layers : &d->data;
}

static void measure_user(struct disk_pressure *d, struct turn *t, enum measure_scope scope,
                         const struct ulid *id, struct bytes name)
{
    struct survey *s = survey_of(d, scope);
    struct user_list *list = &s->pending;
    struct effect_measure_disk request = {
        .id = *id, .scope = (uint8_t)scope, .recent_s = d->window_s};

    MEM_RESERVE_ONE(list->items, list->count, list->capacity);
    list->items[list->count++] =
        (struct disk_user){.id = *id, .scope = scope, .name = arena_bytes(&list->mem, name)};
    s->awaited++;
    if (scope == MEASURE_SCOPE_VOLUME && volume_is_directory(name))
        request.directory = name;
    effects_add(t->out, &(struct effect){.kind = EFFECT_MEASURE_DISK, .measure_disk = request});
}

static void measure_layers(const struct local_instances *locals, struct disk_pressure *d,
                           struct turn *t)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->spec && i->spec->container.image.len && (i->pid || !i->scheduled_run_ms))
            measure_user(d, t, MEASURE_SCOPE_LAYER, &i->id, i->spec->name);
    }
    if (!d->layers.awaited)
        finish_survey(&d->layers, t->now_us);
}

static void measure_data(const struct local_instances *locals, struct context *c, struct turn *t)
{
    const struct volumes *volumes = &c->catalog.volumes;
    struct disk_pressure *d = c->disk_pressure;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->spec && i->pid && !volumes_directory_of(volumes, i->spec))
            measure_user(d, t, MEASURE_SCOPE_DIRECTORY, &i->id, i->spec->name);
    }
    for (uint32_t k = 0; k < volumes->count; k++) {
        const struct volume *v = &volumes->items[k];

        if (ulid_equal(&v->home, &c->self))
            measure_user(d, t, MEASURE_SCOPE_VOLUME, &v->id, v->name);
    }
    if (!d->data.awaited)
        finish_survey(&d->data, t->now_us);
}

void disk_pressure_on_event(struct local_instances *locals, struct context *c, struct turn *t,
                            const struct event_pressure *e)
{
    struct disk_pressure *d = c->disk_pressure;

    if (!e->disks_n)
        return;
    const struct disk_level *data_disk = &e->disks[e->disks_n - 1];

    c->dirty |= data_disk->critical != d->data.disk.critical;
    d->window_s = e->window_s;
    d->shares_disk = e->disks_n == 1;
    if (update_survey(&d->layers, &e->disks[0], t->now_us))
        measure_layers(locals, d, t);
    if (update_survey(&d->data, data_disk, t->now_us))
        measure_data(locals, c, t);
}

/* ---- decisions ---- */

static bool can_evict(const struct context *c, const struct local_instance *i,
                      const struct survey *s)
{
    /* After an eviction during the survey, the size is that of a layer that is gone. */
    return i && (i->phase == PHASE_UP || i->phase == PHASE_IDLE) &&
           i->eviction.last_us < s->began_us && eviction_is_allowed(c, i);
}

static void evict_largest_writer(struct local_instances *locals, struct context *c, struct turn *t)
{
    const struct survey *s = &c->disk_pressure->layers;
    uint64_t least_bytes = s->disk.reserve / LAYER_DIVISOR, written_bytes = 0;
    const struct disk_user *worst = NULL;

    for (size_t k = 0; k < s->users.count; k++) {
        const struct disk_user *u = &s->users.items[k];
        const struct local_instance *i = local_instance_find(locals, &u->id);

        if (i && i->eviction.count && t->now_us < i->eviction.last_us + RELIEF_WAIT)
            return;
        if (u->bytes < least_bytes || u->recent_bytes < CHANGE_MIN || !can_evict(c, i, s))
            continue;
        written_bytes += u->recent_bytes;
        if (!worst || u->recent_bytes > worst->recent_bytes)
            worst = u;
    }
    if (!worst)
        return;
    /* Whatever has used the space before, this layer may be taking the rest. */
    bool is_last_resort = s->disk.free < s->disk.reserve && worst->recent_bytes >= least_bytes;

    if (written_bytes >= s->disk_at_start.lost / 2 || is_last_resort)
        eviction_begin(c, t, local_instance_find(locals, &worst->id), worst->bytes);
}

static struct disk_user *find_user(const struct user_list *list, const struct ulid *id,
                                   enum measure_scope scope)
{
    for (size_t k = 0; k < list->count; k++) {
        if (list->items[k].scope == scope && ulid_equal(&list->items[k].id, id))
            return &list->items[k];
    }
    return NULL;
}

void disk_pressure_on_measured(struct local_instances *locals, struct context *c, struct turn *t,
                               const struct event_disk_measured *e)
{
    struct survey *s = survey_of(c->disk_pressure, e->scope);
    struct disk_user *u = find_user(&s->pending, &e->instance, e->scope);

    if (!u || u->is_measured)
        return;
    u->is_measured = true;
    u->bytes = e->bytes;
    u->recent_bytes = e->recent_bytes;
    if (--s->awaited)
        return;
    finish_survey(s, t->now_us);
    c->dirty = true;
    if (e->scope == MEASURE_SCOPE_LAYER && s->disk.critical)
        evict_largest_writer(locals, c, t);
}

bool disk_pressure_blames_volume(const struct context *c, const struct ulid *volume, bool before)
{
    const struct survey *s = &c->disk_pressure->data;
    const struct disk_user *u = find_user(&s->users, volume, MEASURE_SCOPE_VOLUME);

    if (!s->disk.critical)
        return before && !c->disk_pressure->window_s;
    if (!u)
        return before;
    bool has_most = u->bytes >= (s->disk.total - s->disk.free) / 2;

    /* A pool grows ahead of its volumes, so even a sole writer does not account for all of the loss. */
    return has_most && (before || u->recent_bytes >= s->disk.lost / 4 + CHANGE_MIN);
}

/* ---- reports ---- */

static void add_users(struct top_users *top, const struct survey *s)
{
    static const char *const prefixes[] = {[MEASURE_SCOPE_LAYER] = "the writable layer of ",
                                           [MEASURE_SCOPE_DIRECTORY] = "the data directory of ",
                                           [MEASURE_SCOPE_VOLUME] = "the volume "};

    for (size_t k = 0; k < s->users.count; k++) {
        const struct disk_user *u = &s->users.items[k];

        top_users_add(top, prefixes[u->scope], u->name, u->bytes);
    }
}

static void print_users(struct buf *out, const struct disk_pressure *d, const struct survey *s)
{
    uint64_t used = s->disk.total - s->disk.free;
    struct top_users top = {0};

    if (d->shares_disk || s == &d->layers)
        add_users(&top, &d->layers);
    if (d->shares_disk || s == &d->data)
        add_users(&top, &d->data);
    if (used > top.total_bytes)
        top_users_add(&top, "", bytes_str("other files"), used - top.total_bytes);
    top_users_print(out, &top);
    top_users_deinit(&top);
}

void disk_pressure_print_users(struct buf *out, const struct context *c)
{
    print_users(out, c->disk_pressure, &c->disk_pressure->layers);
}

void disk_pressure_print_shortage(struct buf *out, const struct context *c, kith_time now_us)
{
    const struct disk_pressure *d = c->disk_pressure;
    const struct survey *s = d->data.disk.critical ? &d->data : &d->layers;
    bool has_users = s->is_current && (!d->shares_disk || d->layers.is_current);

    if (!s->disk.critical || (!has_users && now_us < s->critical_us + ALERT_WAIT))
        return;
    alert_text_print_value(out, s->disk.free, METRIC_UNIT_BYTES);
    buf_str(out, s == &d->data && !d->shares_disk ? " are free on its data disk" : " are free");
    print_users(out, d, s);
}
