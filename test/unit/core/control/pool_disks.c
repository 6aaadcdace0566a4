#include "pool_disks.h"

#include "core/control/catalog/copy_rows.h"
#include "core/wire/fault_text.h"
#include "core/wire/gen/backup.h"
#include "lib/base/mem.h"

#include "sync_model.h"
#include "test.h"

#include <string.h>

#define VOLUMES_MOST    12
#define SUBVOLUMES_MOST 64
#define WRITERS_MOST    32
#define TASKS_MOST      16
#define TASK_STEP       (20 * KITH_MS) /* between a task's work, its clean-up and its answer */

/* The contents of a directory are the number of its last commit. 0: it does not exist. */
struct commit {
    uint32_t parent, volume;
    kith_time at_us;
    bool has_child, must_stay;
};

struct subvolume { /* a zeroed one is unused */
    struct ulid set, id;
    bool is_snapshot;
    bool is_saved; /* by a snapshot_order */
    struct data_label label;
    uint32_t contents[VOLUMES_MOST];
};

struct writer {
    struct ulid instance; /* zero: unused */
    uint32_t pid, volume;
    uint32_t *contents;
};

struct running_task {
    uint64_t serial; /* 0: unused */
    uint64_t number, boots;
    struct bytes workspace;
    struct pool_order order;
    struct node *from;
    const struct snapshot_order *saving; /* instead of `order` */
    const struct ulid *paused;           /* instances */
    uint32_t paused_n;
    bool pauses, needs_pause, unchanged;
    struct ulid unchanged_generation;
    unsigned step;
    uint64_t decision; /* the table of volumes that it was ordered by */
    struct sync_report sync;
    bool moves; /* it opens a generation after a planned move */
};

struct disk {
    uint32_t plain[VOLUMES_MOST];
    struct ulid links[VOLUMES_MOST]; /* to a generation, in place of a plain directory */
    bool mounted;
    struct subvolume subvolumes[SUBVOLUMES_MOST];
    struct writer writers[WRITERS_MOST];
    struct running_task tasks[TASKS_MOST];
};

struct pool_disks {
    struct world *world;
    struct pool_settings settings;
    struct pool_counts counts;
    struct disk disks[WORLD_NODES_MAX], saved;
    struct ulid volumes[VOLUMES_MOST];
    uint32_t heads[VOLUMES_MOST];     /* what the next writer has to find */
    uint64_t decisions[VOLUMES_MOST]; /* the table of volumes by which that was last changed */
    uint32_t volumes_n;
    bool has_directory;
    uint32_t directory; /* among `volumes` */
    struct commit *commits;
    uint32_t commits_n;
    uint64_t serial;
    struct buf kept_aside; /* of uint32_t: plain directories that made way for a link */
    struct backup_model *backups;
    struct sync_model *sync;
    uint32_t database; /* among `volumes` */
    struct arena mem;
};

#define EACH(item, array)                                                                          \
    for (typeof(&(array)[0]) item = (array); item < (array) + sizeof(array) / sizeof((array)[0]);  \
         item++)

struct pool_disks *pool_disks_new(struct world *w)
{
    struct pool_disks *d = mem_alloc(sizeof(*d));

    d->world = w;
    d->settings.slowdown = 1;
    d->commits = mem_alloc(sizeof(*d->commits));
    d->commits_n = 1;
    return d;
}

void pool_disks_free(struct pool_disks *d)
{
    if (!d)
        return;
    mem_free(d->commits);
    mem_free(d->sync);
    buf_deinit(&d->kept_aside);
    arena_deinit(&d->mem);
    mem_free(d);
}

struct pool_settings *pool_disks_settings(struct world *w)
{
    return &w->pools->settings;
}

struct pool_counts pool_disks_counts(const struct world *w)
{
    return w->pools->counts;
}

static struct disk *disk_of(const struct node *n)
{
    return &n->world->pools->disks[n->index];
}

static uint32_t volume_index(struct pool_disks *d, const struct ulid *id)
{
    for (uint32_t k = 0; k < d->volumes_n; k++) {
        if (ulid_equal(&d->volumes[k], id))
            return k;
    }
    assert_true(d->volumes_n < VOLUMES_MOST);
    d->volumes[d->volumes_n] = *id;
    return d->volumes_n++;
}

static void complain(const struct node *n, const char *what)
{
    world_say(n->world, "WRONG %s@%s", what, n->name);
}

/* ---- subvolumes ---- */

static struct subvolume *find(struct disk *disk, const struct ulid *id, bool is_snapshot)
{
    EACH(s, disk->subvolumes)
    {
        if (!ulid_is_zero(id) && ulid_equal(&s->id, id) && s->is_snapshot == is_snapshot)
            return s;
    }
    return NULL;
}

/* `source` NULL: it is empty. */
static struct subvolume *add(struct disk *disk, const struct ulid *set, const struct ulid *id,
                             bool is_snapshot, const struct subvolume *source)
{
    struct subvolume *s = disk->subvolumes;

    while (!ulid_is_zero(&s->id))
        assert_true(++s < disk->subvolumes + SUBVOLUMES_MOST);
    if (source)
        *s = *source;
    s->set = *set;
    s->id = *id;
    s->is_snapshot = is_snapshot;
    return s;
}

/* What the volume's path leads to. NULL: nothing. */
static uint32_t *resolve(struct disk *disk, uint32_t volume)
{
    struct subvolume *generation = find(disk, &disk->links[volume], /* is_snapshot= */ false);

    if (disk->plain[volume])
        return &disk->plain[volume];
    return disk->mounted && generation && generation->contents[volume]
               ? &generation->contents[volume]
               : NULL;
}

struct pool_usage pool_disks_usage(const struct world *w, unsigned node)
{
    struct pool_usage usage = {0};

    EACH(plain, w->pools->disks[node].plain)
    usage.directories += *plain != 0;
    EACH(s, w->pools->disks[node].subvolumes)
    {
        usage.snapshots += s->is_snapshot;
        usage.generations += !s->is_snapshot && !ulid_is_zero(&s->id);
    }
    return usage;
}

/* ---- commits ---- */

static void append(struct pool_disks *d, uint32_t volume, uint32_t *contents)
{
    d->commits = mem_grow(d->commits, d->commits_n + 1, sizeof(*d->commits));
    d->commits[d->commits_n] =
        (struct commit){.parent = *contents, .volume = volume, .at_us = d->world->now_us};
    d->commits[*contents].has_child = true;
    if (d->heads[volume] == *contents)
        d->heads[volume] = d->commits_n;
    *contents = d->commits_n++;
}

static bool includes(const struct pool_disks *d, uint32_t contents, uint32_t commit)
{
    while (contents > commit)
        contents = d->commits[contents].parent;
    return contents == commit;
}

static bool is_writing(struct node *n, const struct writer *writer)
{
    const struct process *p = writer->pid ? shell_find(n, &writer->instance) : NULL;

    return p && p->running && p->pid == writer->pid;
}

static bool is_committing(struct node *n, const struct writer *writer)
{
    return is_writing(n, writer) && !shell_find(n, &writer->instance)->lease.frozen;
}

static bool has_writer(struct node *n, uint32_t volume)
{
    EACH(writer, disk_of(n)->writers)
    {
        if (writer->volume == volume && is_writing(n, writer))
            return true;
    }
    return false;
}

/* Writers commit whenever something could observe it, which is the same as all the time. */
void pool_disks_commit(struct node *n)
{
    EACH(writer, disk_of(n)->writers)
    {
        if (!is_committing(n, writer) || n->world->pools->settings.idle)
            continue;
        append(n->world->pools, writer->volume, writer->contents);
        sync_model_on_commit(n, writer->contents);
    }
}

void pool_disks_power_off(struct node *n)
{
    pool_disks_commit(n);
    sync_model_on_power_off(n);
    disk_of(n)->mounted = false;
}

struct sync_model **pool_disks_sync_model(struct world *w)
{
    return &w->pools->sync;
}

bool pool_disks_includes(const struct world *w, uint32_t contents, uint32_t commit)
{
    return includes(w->pools, contents, commit);
}

struct ulid pool_disks_volume_at(struct node *n, const uint32_t *contents)
{
    return n->world->pools->volumes[n->world->pools->commits[*contents].volume];
}

static bool is_on_a_disk(const struct pool_disks *d, uint32_t commit)
{
    uint32_t volume = d->commits[commit].volume;
    const uint32_t *aside = (const uint32_t *)(const void *)d->kept_aside.data;

    for (size_t k = 0; k < d->kept_aside.len / sizeof(*aside); k++) {
        if (includes(d, aside[k], commit))
            return true;
    }
    EACH(disk, d->disks)
    {
        if (includes(d, disk->plain[volume], commit))
            return true;
        EACH(s, disk->subvolumes)
        {
            if (includes(d, s->contents[volume], commit))
                return true;
        }
    }
    return false;
}

static void erase(struct node *n, uint32_t *contents)
{
    struct pool_disks *d = n->world->pools;
    uint32_t last = *contents;

    EACH(writer, disk_of(n)->writers)
    {
        if (writer->contents == contents && is_writing(n, writer))
            complain(n, "a volume is deleted while in use");
    }
    *contents = 0;
    if (last && !d->settings.allows_deletion && !is_on_a_disk(d, last))
        complain(n, "the only copy of a commit is deleted");
}

void pool_disks_check(struct world *w)
{
    const struct pool_disks *d = w->pools;

    for (uint32_t k = 1; k < d->commits_n && !d->settings.allows_deletion; k++) {
        if ((!d->commits[k].has_child || d->commits[k].must_stay) && !is_on_a_disk(d, k))
            world_say(w, "WRONG commit %u is on no disk", k);
    }
}

void pool_disks_save(struct world *w, unsigned node)
{
    pool_disks_commit(&w->nodes[node]);
    w->pools->saved = w->pools->disks[node];
}

void pool_disks_revert(struct world *w, unsigned node)
{
    struct pool_disks *d = w->pools;

    memcpy(d->disks[node].subvolumes, d->saved.subvolumes, sizeof(d->saved.subvolumes));
    for (uint32_t k = 0; k < d->volumes_n; k++) {
        for (; !is_on_a_disk(d, d->heads[k]); d->heads[k] = d->commits[d->heads[k]].parent)
            d->commits[d->heads[k]].has_child = true;
        d->commits[d->heads[k]].must_stay = true;
    }
}

static void check_sole_writer(struct node *n, uint32_t volume)
{
    struct world *w = n->world;

    for (unsigned k = 0; k < w->nodes_n && !w->pools->settings.allows_two_writers; k++) {
        EACH(writer, w->pools->disks[k].writers)
        {
            if (k != n->index && writer->volume == volume && is_committing(&w->nodes[k], writer))
                complain(n, "two hosts write to a volume");
        }
    }
}

void pool_disks_thaw(struct node *n)
{
    const struct pool_disks *d = n->world->pools;

    EACH(writer, disk_of(n)->writers)
    {
        if (!is_committing(n, writer))
            continue;
        check_sole_writer(n, writer->volume);
        if (*writer->contents != d->heads[writer->volume] && !d->settings.allows_two_writers)
            complain(n, "a writer continues on an outdated volume");
    }
}

static void add_writer(struct node *n, const struct ulid *instance, uint32_t volume)
{
    struct world *w = n->world;
    uint32_t *contents = resolve(disk_of(n), volume);
    struct writer *writer = disk_of(n)->writers;

    check_sole_writer(n, volume);
    if (!contents) {
        complain(n, "a start on a missing volume");
        return;
    }
    if (*contents != w->pools->heads[volume] && !w->pools->settings.allows_two_writers)
        complain(n, "a start on an outdated volume");
    while (is_writing(n, writer))
        assert_true(++writer < disk_of(n)->writers + WRITERS_MOST);
    *writer = (struct writer){*instance, n->processes->pid, volume, contents};
    append(w->pools, volume, contents);
}

/* `id` names what this host has of the directory, or else a new one. */
static void claim(struct node *n, const struct ulid *id, bool empty)
{
    struct pool_disks *d = n->world->pools;

    if (d->has_directory && resolve(disk_of(n), d->directory) &&
        (!empty || ulid_equal(&d->volumes[d->directory], id))) {
        d->volumes[d->directory] = *id;
        return;
    }
    if (d->has_directory && d->commits[d->heads[d->directory]].parent &&
        !d->settings.allows_deletion)
        complain(n, "a data directory that was written to begins again");
    d->has_directory = true;
    d->directory = volume_index(d, id);
    append(d, d->directory, &disk_of(n)->plain[d->directory]);
}

struct ulid pool_disks_directory(struct node *n, const struct effect_start *e)
{
    struct pool_disks *d = n->world->pools;
    bool whatever = ulid_is_zero(&e->lineage);

    if (!e->has_lineage)
        return (struct ulid){0};
    if (whatever && d->has_directory && resolve(disk_of(n), d->directory))
        return d->volumes[d->directory];
    if (!whatever && (e->lineage_created || !ulid_equal(&e->lineage, &e->instance)))
        return e->lineage;
    claim(n, &e->instance, /* empty= */ true);
    return e->instance;
}

void pool_disks_start(struct node *n, const struct effect_start *e)
{
    struct ulid directory = pool_disks_directory(n, e);

    if (e->has_lineage)
        add_writer(n, &e->instance, volume_index(n->world->pools, &directory));
    for (uint32_t k = 0; k < e->container.mounts_n; k++) {
        struct ulid id;

        if (e->container.mounts[k].kind != MOUNT_KIND_VOLUME)
            continue;
        assert_int_equal(ulid_parse(&id, e->container.mounts[k].volume), 0);
        uint32_t volume = volume_index(n->world->pools, &id);

        add_writer(n, &e->instance, volume);
        if (k || !e->postgres.enabled || !n->world->pools->sync)
            continue;
        n->world->pools->database = volume;
        sync_model_on_start(n, &e->instance, resolve(disk_of(n), volume));
    }
}

static void put_aside(struct node *n, uint32_t volume)
{
    uint32_t *plain = &disk_of(n)->plain[volume];

    if (*plain && has_writer(n, volume))
        complain(n, "a volume is replaced while in use");
    if (*plain)
        buf_append(&n->world->pools->kept_aside, plain, sizeof(*plain));
    *plain = 0;
}

bool pool_disks_pass(struct node *n, struct node *from, const struct effect_move_data *e)
{
    struct pool_disks *d = n->world->pools;
    struct disk *disk = disk_of(n);
    uint32_t volume = volume_index(d, &e->lineage);

    if (e->pass == DATA_PASS_CREATE && !resolve(disk, volume))
        append(d, volume, &disk->plain[volume]);
    if (e->pass == DATA_PASS_GIVE_UP || e->pass == DATA_PASS_CREATE)
        return true;
    if (has_writer(n, volume))
        complain(n, "a volume is replaced while in use");
    erase(n, &disk->plain[volume]);
    disk->links[volume] = (struct ulid){0};
    if (e->pass == DATA_PASS_REMOVE)
        return true;
    const uint32_t *source = from ? resolve(disk_of(from), volume) : NULL;

    if (source && e->pass == DATA_PASS_LAST)
        disk->plain[volume] = *source;
    return source != NULL;
}

/* ---- backups ---- */

struct backup_model **pool_disks_backup_model(struct world *w)
{
    return &w->pools->backups;
}

bool pool_disks_has_volume(struct node *n, const struct ulid *id)
{
    return resolve(disk_of(n), volume_index(n->world->pools, id)) != NULL;
}

bool pool_disks_is_written(struct node *n, const struct ulid *id, const struct ulid *paused,
                           uint32_t paused_n)
{
    EACH(writer, disk_of(n)->writers)
    {
        bool runs = is_writing(n, writer) && writer->volume == volume_index(n->world->pools, id);

        for (uint32_t k = 0; k < paused_n; k++)
            runs &= !ulid_equal(&paused[k], &writer->instance);
        if (runs)
            return true;
    }
    return false;
}

void pool_disks_replace(struct node *n, const struct ulid *id, bool is_directory)
{
    struct pool_disks *d = n->world->pools;
    uint32_t volume = volume_index(d, id), *contents = resolve(disk_of(n), volume);

    if (!contents || *contents == d->heads[volume]) /* otherwise a failover has overtaken it */
        d->heads[volume] = 0;
    sync_model_forget_commits(n->world);
    if (contents)
        buf_append(&d->kept_aside, contents, sizeof(*contents));
    else
        contents = &disk_of(n)->plain[volume];
    *contents = 0;
    append(d, volume, contents);
    if (is_directory) {
        d->has_directory = true;
        d->directory = volume;
    }
}

/* ---- tasks; each returns why it has failed, or NULL ---- */

/* A new generation decides what the volume's history is from now on. */
static void follow(struct node *n, const struct running_task *task, uint32_t volume,
                   uint32_t contents)
{
    struct pool_disks *d = n->world->pools;
    uint32_t head = d->heads[volume], first_lost = head;

    if (task->decision < d->decisions[volume]) /* this host has not heard of a later failover */
        return;
    d->decisions[volume] = task->decision;
    d->heads[volume] = contents;
    if (includes(d, contents, head))
        return;
    while (!includes(d, contents, d->commits[first_lost].parent))
        first_lost = d->commits[first_lost].parent;
    d->counts.failovers++;
    d->counts.lost_us = d->commits[head].at_us - d->commits[first_lost].at_us;
    if (task->moves)
        complain(n, "a move has lost commits");
    if (d->settings.max_loss_us && d->counts.lost_us > d->settings.max_loss_us)
        complain(n, "a failover has lost more than max_loss");
}

static const char *open_generation(struct node *n, const struct running_task *task)
{
    const struct pool_order *order = &task->order;
    struct disk *disk = disk_of(n);
    struct subvolume *generation = find(disk, &order->generation, /* is_snapshot= */ false);
    const struct subvolume *base = find(disk, &order->snapshot.id, /* is_snapshot= */ true);
    bool is_new = !generation;

    if (is_new && !base && order->volumes_n)
        complain(n, "a copy that does not exist is promoted");
    if (is_new && !base)
        return "no such snapshot";
    if (is_new) {
        struct subvolume draft = *base;
        const char *why = ulid_is_zero(&order->sync.offer.session)
                              ? NULL
                              : sync_model_merge(n, &order->sync.offer.session,
                                                 &draft.contents[n->world->pools->database]);

        if (why)
            return why;
        generation = add(disk, &order->set, &order->generation, /* is_snapshot= */ false, &draft);
    }
    for (uint32_t k = 0; k < order->volumes_n; k++) {
        uint32_t volume = volume_index(n->world->pools, &order->volumes[k]);

        if (!generation->contents[volume]) {
            complain(n, "a generation lacks a volume");
            continue;
        }
        if (is_new)
            follow(n, task, volume, generation->contents[volume]);
        put_aside(n, volume);
        disk->links[volume] = generation->id;
    }
    return NULL;
}

static const char *take_snapshot(struct node *n, const struct pool_order *order)
{
    struct disk *disk = disk_of(n);
    const struct subvolume *generation = find(disk, &order->generation, /* is_snapshot= */ false);

    if (!generation)
        return "no such generation";
    if (!find(disk, &order->snapshot.id, /* is_snapshot= */ true))
        (void)add(disk, &order->set, &order->snapshot.id, /* is_snapshot= */ true, generation);
    return NULL;
}

static const char *receive(struct node *n, struct node *from, const struct pool_order *order)
{
    const struct subvolume *sent =
        find(disk_of(from), &order->snapshot.id, /* is_snapshot= */ true);

    if (!from->up || from->cut_from[n->index] || n->cut_from[from->index])
        return "the connection was lost";
    if (!sent)
        return "the home has no such snapshot";
    if (n->world->pools->settings.faults[from->index])
        return "the home cannot read the snapshot";
    if (find(disk_of(n), &sent->id, /* is_snapshot= */ true))
        return NULL;
    const struct subvolume *diverged =
        find(disk_of(n), &order->diverged.id, /* is_snapshot= */ true);

    if (diverged && !find(disk_of(n), &order->diverged.generation, /* is_snapshot= */ false))
        (void)add(disk_of(n), &order->set, &diverged->id, /* is_snapshot= */ false, diverged);
    add(disk_of(n), &order->set, &sent->id, /* is_snapshot= */ true, sent)->is_saved = order->saved;
    return NULL;
}

/* The other cluster is not modelled, so its snapshots have no commits. */
static const char *receive_replica(struct node *n, const struct pool_order *order)
{
    if (!find(disk_of(n), &order->snapshot.id, /* is_snapshot= */ true))
        (void)add(disk_of(n), &order->set, &order->snapshot.id, /* is_snapshot= */ true, NULL);
    return NULL;
}

static const char *convert(struct node *n, const struct pool_order *order)
{
    struct disk *disk = disk_of(n);
    uint32_t volume = volume_index(n->world->pools, &order->volume);
    uint32_t *source = resolve(disk, volume), *target = &disk->plain[volume];
    struct subvolume *generation = find(disk, &order->generation, /* is_snapshot= */ false);

    if (!source)
        return "no such volume";
    if (!ulid_is_zero(&order->set) && !generation)
        generation = add(disk, &order->set, &order->generation, /* is_snapshot= */ false, NULL);
    if (generation)
        target = &generation->contents[volume];
    if (order->task == POOL_TASK_PREPARE || source == target)
        return NULL;
    uint32_t contents = *source;

    erase(n, target);
    *target = contents;
    erase(n, source);
    disk->links[volume] = order->generation;
    return NULL;
}

static void remove_volume(struct node *n, const struct pool_order *order)
{
    EACH(s, disk_of(n)->subvolumes)
    {
        if (!s->is_snapshot)
            erase(n, &s->contents[volume_index(n->world->pools, &order->volume)]);
    }
}

static bool has_something_to_lose(struct disk *disk, const struct pool_order *order,
                                  const struct subvolume *generation)
{
    const struct subvolume *base = find(disk, &order->base, /* is_snapshot= */ true);
    bool has_data = false;

    EACH(contents, generation->contents)
    has_data |= *contents != 0;
    return has_data && !ulid_equal(&generation->id, &order->superseded) &&
           !(base && memcmp(base->contents, generation->contents, sizeof(base->contents)) == 0);
}

static bool is_kept(struct disk *disk, const struct pool_order *order, const struct subvolume *s)
{
    bool kept = s->is_saved || ulid_equal(&s->id, &order->snapshot.id);

    if (!s->is_snapshot)
        return ulid_equal(&s->id, &order->generation) || has_something_to_lose(disk, order, s);
    for (uint32_t k = 0; k < order->keep_n; k++)
        kept |= ulid_equal(&s->id, &order->keep[k]);
    return kept;
}

static void clean_up(struct node *n, struct running_task *task)
{
    const struct pool_order *order = &task->order;

    if (order->task != POOL_TASK_SNAPSHOT && order->task != POOL_TASK_RECEIVE &&
        order->task != POOL_TASK_DROP)
        return;
    EACH(s, disk_of(n)->subvolumes)
    {
        if (!ulid_equal(&s->set, &order->set) || is_kept(disk_of(n), order, s))
            continue;
        if (!s->is_snapshot && !ulid_equal(&s->id, &order->superseded))
            task->unchanged_generation = s->id;
        for (uint32_t k = 0; k < VOLUMES_MOST && !s->is_snapshot; k++)
            erase(n, &s->contents[k]);
        *s = (struct subvolume){0};
    }
}

static void restore(struct node *n, struct subvolume *generation, const struct subvolume *source)
{
    assert_non_null(source);
    for (uint32_t k = 0; k < n->world->pools->volumes_n; k++) {
        if (!source->contents[k])
            continue;
        if (has_writer(n, k))
            complain(n, "a volume is restored while in use");
        n->world->pools->heads[k] = generation->contents[k] = source->contents[k];
    }
    world_say(n->world, "data replaced@%s", n->name);
}

static void save(struct node *n, const struct snapshot_order *order)
{
    struct disk *disk = disk_of(n);
    struct subvolume *live = find(disk, &order->generation, /* is_snapshot= */ false);
    bool creates = !ulid_is_zero(&order->create), restores = !ulid_is_zero(&order->source);

    if (!ulid_is_zero(&order->clone) &&
        !find(disk, &order->origin.snapshot, /* is_snapshot= */ true))
        complain(n, "a clone lacks its snapshot");
    if (!ulid_is_zero(&order->clone) && ulid_is_zero(&order->set)) /* it has a history of its own */
        (void)pool_disks_pass(
            n, /* from= */ NULL,
            &(struct effect_move_data){.pass = DATA_PASS_CREATE, .lineage = order->clone});
    for (uint32_t k = 0; k < order->remove_n + creates; k++) {
        struct subvolume *s = find(disk, k < order->remove_n ? &order->remove[k] : &order->create,
                                   /* is_snapshot= */ true);

        if (s && !(restores && live && ulid_equal(&s->id, &live->label.restore)))
            *s = (struct subvolume){0};
    }
    if (!live || (restores && ulid_equal(&live->label.restore, &order->create)))
        return;
    if (creates)
        add(disk, &order->set, &order->create, /* is_snapshot= */ true, live)->is_saved = true;
    if (restores)
        restore(n, live, find(disk, &order->source, /* is_snapshot= */ true));
    if (order->label)
        live->label = *order->label;
    if (restores)
        live->label.restore = order->create;
}

static void encode_saved(struct buf *out, struct node *n, const struct snapshot_order *order)
{
    const struct subvolume *live = find(disk_of(n), &order->generation, /* is_snapshot= */ false);
    struct ulid ids[SUBVOLUMES_MOST];
    struct snapshot_result result = {.present = ids};

    if (live)
        result.label = live->label;
    EACH(s, disk_of(n)->subvolumes)
    {
        if (s->is_saved)
            ids[result.present_n++] = s->id;
    }
    snapshot_result_encode(out, &result);
}

/* Whether the task copies a generation in a plain pool that has a writer which it has not paused. */
static bool has_unpaused_writer(struct node *n, const struct running_task *task)
{
    const struct snapshot_order *saving = task->saving;
    const struct subvolume *live =
        find(disk_of(n), saving ? &saving->generation : &task->order.generation,
             /* is_snapshot= */ false);

    if (!live || !n->world->pools->settings.pause_ms[n->index] ||
        (saving ? ulid_is_zero(&saving->create) : task->order.task != POOL_TASK_SNAPSHOT))
        return false;
    EACH(writer, disk_of(n)->writers)
    {
        bool runs = is_writing(n, writer) && writer->contents == &live->contents[writer->volume];

        for (uint32_t k = 0; k < task->paused_n; k++)
            runs &= !ulid_equal(&task->paused[k], &writer->instance);
        if (runs)
            return true;
    }
    return false;
}

/* pool_convert_switch() needs no space to repeat a switch that has happened. */
static bool is_repeated_switch(struct node *n, const struct pool_order *order)
{
    return order->task == POOL_TASK_SWITCH &&
           ulid_equal(&disk_of(n)->links[volume_index(n->world->pools, &order->volume)],
                      &order->generation);
}

static bool is_unchanged(struct node *n, const struct ulid *generation, const struct ulid *snapshot)
{
    const struct subvolume *now = find(disk_of(n), generation, /* is_snapshot= */ false);
    const struct subvolume *then = find(disk_of(n), snapshot, /* is_snapshot= */ true);

    return now && then && memcmp(now->contents, then->contents, sizeof(now->contents)) == 0;
}

static const char *work(struct node *n, struct running_task *task)
{
    const struct pool_order *order = &task->order;

    if ((n->world->pools->settings.failing[n->index] & POOL_TASK_BIT(order->task)) &&
        !is_repeated_switch(n, order))
        return "no space left on device";
    if (order->task == POOL_TASK_PROBE)
        return NULL;
    if (n->world->pools->settings.faults[n->index])
        return "input/output error";
    disk_of(n)->mounted = true;
    pool_disks_commit(n);
    task->needs_pause = has_unpaused_writer(n, task);
    if (task->needs_pause && task->pauses)
        complain(n, "a writer is not paused for a snapshot");
    if (task->needs_pause)
        return NULL;
    if (task->saving)
        save(n, task->saving);
    switch (order->task) {
    case POOL_TASK_OPEN:
        return open_generation(n, task);
    case POOL_TASK_SNAPSHOT:
        task->unchanged = is_unchanged(n, &order->generation, &order->previous.id);
        return take_snapshot(n, order);
    case POOL_TASK_RECEIVE:
        return task->from ? receive(n, task->from, order) : receive_replica(n, order);
    case POOL_TASK_PREPARE:
    case POOL_TASK_SWITCH:
        return convert(n, order);
    case POOL_TASK_CLAIM:
        claim(n, &order->volume, order->empty);
        return NULL;
    case POOL_TASK_REMOVE:
        remove_volume(n, order);
        return NULL;
    default:
        return NULL;
    }
}

static void add_findings(struct pool_result *result, struct node *n, const struct pool_order *order)
{
    struct pool_settings *settings = &n->world->pools->settings;
    unsigned *damaged = &settings->damaged[n->index];

    if (*damaged && !ulid_is_zero(&order->repair))
        (*damaged)--;
    if (*damaged && order->task == POOL_TASK_VERIFY)
        result->damage = bytes_str("Input/output error");
    result->repaired = order->repair;
    result->sets = settings->stray_set;
    result->sets_n = settings->stray_set != NULL;
}

static void report_history(struct pool_result *result, struct node *n,
                           const struct pool_order *order, struct ulid ids[SUBVOLUMES_MOST])
{
    EACH(s, disk_of(n)->subvolumes)
    {
        if (!s->is_snapshot || s->is_saved || !ulid_equal(&s->set, &order->set))
            continue;
        if (ulid_compare(&s->id, &result->newest) > 0)
            result->newest = s->id;
        if (order->task == POOL_TASK_SNAPSHOT || order->task == POOL_TASK_OPEN) {
            result->snapshot.ancestors = ids;
            ids[result->snapshot.ancestors_n++] = s->id;
        }
    }
}

/* After report_history(). */
static void report_fault(struct pool_result *result, const struct node *n,
                         const struct pool_order *order)
{
    if (n->world->pools->settings.faults[n->index] == DISK_LACKS_POOL)
        result->fault = bytes_str(FAULT_TEXT_SET_MISSING);
    else if (n->world->pools->settings.faults[n->index])
        result->fault = bytes_str("its disk fails");
    else if (n->world->pools->settings.is_full[n->index])
        result->fault = bytes_str(FAULT_TEXT_DISK_FULL);
    else if (ulid_compare(&result->newest, &order->snapshot.id) < 0)
        result->fault = bytes_str("its latest copy is missing");
}

static void report_batch(struct pool_result *all, struct node *n, const struct pool_order *batch)
{
    struct arena *mem = &n->world->pools->mem;
    struct bytes *results = arena_array(mem, batch->batch_n + 1, sizeof(*results));

    all->batch = results;
    for (; all->batch_n < batch->batch_n; all->batch_n++) {
        struct ulid ancestors[SUBVOLUMES_MOST];
        struct pool_result result = {0};
        struct pool_order order;
        struct buf encoded = {0};
        struct wire_error err;

        assert_int_equal(pool_order_decode(&order, batch->batch[all->batch_n], mem, &err), 0);
        report_history(&result, n, &order, ancestors);
        report_fault(&result, n, &order);
        result.unchanged = is_unchanged(n, &order.generation, &order.snapshot.id);
        pool_result_encode(&encoded, &result);
        results[all->batch_n] = arena_bytes(mem, buf_bytes(&encoded));
        buf_deinit(&encoded);
    }
}

static void answer(struct node *n, struct running_task *task, const char *why)
{
    struct pool_result result = {.since_ms = n->world->now_us / KITH_MS};
    struct pending p = {.kind = PENDING_EVENT, .event.kind = EVENT_DATA_MOVED};
    const struct pool_order *order = &task->order;
    uint32_t pause_ms = n->world->pools->settings.pause_ms[n->index];
    struct ulid aside[VOLUMES_MOST], ancestors[SUBVOLUMES_MOST];
    struct buf encoded = {0};

    if (order->task == POOL_TASK_SNAPSHOT || order->task == POOL_TASK_RECEIVE)
        result.snapshot = order->snapshot;
    report_history(&result, n, order, ancestors);
    report_fault(&result, n, order);
    report_batch(&result, n, order);
    result.unchanged = task->unchanged;
    result.unchanged_generation = task->unchanged_generation;
    result.sync = task->sync;
    EACH(s, disk_of(n)->subvolumes)
    result.retained += !s->is_snapshot && !ulid_is_zero(&s->id) &&
                       ulid_equal(&s->set, &order->set) && !ulid_equal(&s->id, &order->generation);
    result.retained_volumes = aside;
    for (uint32_t k = 0; k < n->world->pools->volumes_n; k++) {
        bool has = false;

        EACH(s, disk_of(n)->subvolumes)
        has |= !s->is_snapshot && s->contents[k] && ulid_equal(&s->set, &order->set) &&
               !ulid_equal(&s->id, &order->generation);
        if (has)
            aside[result.retained_volumes_n++] = n->world->pools->volumes[k];
    }
    if (!why)
        add_findings(&result, n, order);
    if (pause_ms)
        result.fallback = bytes_str("the kernel has no btrfs");
    result.paused_ms = task->pauses ? pause_ms : 0;
    if (task->needs_pause && task->saving)
        snapshot_result_encode(&encoded, &(struct snapshot_result){.needs_pause = true});
    else if (task->needs_pause)
        pool_result_encode(&encoded, &(struct pool_result){.needs_pause = true});
    else if (task->saving)
        encode_saved(&encoded, n, task->saving);
    else
        pool_result_encode(&encoded, &result);
    p.event.data_moved = (struct event_data_moved){
        .number = task->number,
        .bytes = 1000,
        .why = bytes_str(why ? why : ""),
        .result =
            arena_bytes(&n->world->pools->mem, why ? (struct bytes){0} : buf_bytes(&encoded))};
    if (order->task != POOL_TASK_PROBE)
        world_say(n->world, "pool %s%s%s@%s",
                  order->task == POOL_TASK_SYNC ? sync_step_name(order->sync.step)
                                                : pool_task_name(order->task),
                  why ? " failed: " : "", why ? why : "", n->name);
    world_later(n->world, n->index, LATENCY, p);
    buf_deinit(&encoded);
    *task = (struct running_task){0};
}

static bool is_running(const struct node *n, const struct running_task *task)
{
    return task->serial && n->up && task->boots == n->boots;
}

/* Returns false while the step has to wait. */
static bool take_sync_step(struct node *n, struct running_task *task)
{
    const struct subvolume *copy =
        find(disk_of(n), &task->order.snapshot.id, /* is_snapshot= */ true);
    const char *why = NULL;

    if ((n->world->pools->settings.stalled_steps & 1u << task->order.sync.step) ||
        !sync_model_run_step(n, &task->order, copy ? copy->contents[n->world->pools->database] : 0,
                             &task->sync, &why))
        return false;
    answer(n, task, why);
    return true;
}

static void take_step(struct node *n, uint64_t serial)
{
    EACH(task, disk_of(n)->tasks)
    {
        if (task->serial != serial || !is_running(n, task))
            continue;
        if (n->world->pools->settings.faults[n->index] == DISK_HANGS ||
            (task->step == 2 &&
             (n->world->pools->settings.late[n->index] & POOL_TASK_BIT(task->order.task)))) {
            world_timer(n, KITH_SEC, take_step, serial);
            return;
        }
        if (task->order.task == POOL_TASK_SYNC) {
            if (!take_sync_step(n, task))
                world_timer(n, 5 * TASK_STEP, take_step, serial);
            return;
        }
        bool killed = n->world->pools->settings.killed[n->index] & POOL_TASK_BIT(task->order.task);
        const char *why = task->step == 0 ? work(n, task) : killed ? "killed by signal 9" : NULL;

        if (why || task->step == 2) {
            answer(n, task, why);
            return;
        }
        if (task->step++ == 1 && !task->order.saved)
            clean_up(n, task);
        world_timer(n, TASK_STEP * n->world->pools->settings.slowdown, take_step, serial);
    }
}

unsigned pool_disks_running(const struct world *w, unsigned node)
{
    unsigned all = 0;

    EACH(task, w->pools->disks[node].tasks)
    {
        if (is_running(&w->nodes[node], task) && task->order.task != POOL_TASK_PROBE)
            all |= POOL_TASK_BIT(task->order.task);
    }
    return all;
}

void pool_disks_task(struct node *n, const struct effect_data_backup *e)
{
    struct pool_disks *d = n->world->pools;
    struct running_task *task = NULL;
    struct backup_order order;
    struct wire_error err;

    EACH(other, disk_of(n)->tasks)
    {
        if (!is_running(n, other) || bytes_equal(other->workspace, e->workspace))
            *(task = other) = (struct running_task){0};
    }
    if (!e->order.len)
        return;
    assert_non_null(task);
    assert_int_equal(backup_order_decode(&order, arena_bytes(&d->mem, e->order), &d->mem, &err), 0);
    *task = (struct running_task){.serial = ++d->serial,
                                  .number = e->number,
                                  .boots = n->boots,
                                  .workspace = arena_bytes(&d->mem, e->workspace),
                                  .order = order.pool,
                                  .paused = order.instances,
                                  .paused_n = order.instances_n,
                                  .pauses = order.pause_ms > 0};
    d->counts.tasks += order.pool.task != POOL_TASK_PROBE;
    d->counts.probes += order.pool.task == POOL_TASK_PROBE;
    d->counts.pauses += task->pauses;
    if (order.task == BACKUP_TASK_SNAPSHOTS) {
        struct snapshot_order *saving = arena_alloc(&d->mem, sizeof(*saving));

        *saving = order.snapshots;
        task->saving = saving;
    }
    for (unsigned k = 0; k < n->world->nodes_n; k++) {
        if (ulid_equal(&n->world->nodes[k].id, &e->from))
            task->from = &n->world->nodes[k];
    }
    const struct volumes *all = &n->control->context.catalog.volumes;
    const struct volume *first = copy_set_first(all, &order.pool.set);

    task->decision = all->sequence;
    task->moves = first && !ulid_is_zero(&first->pool.superseded);
    bool copies = task->from || order.pool.task == POOL_TASK_PREPARE;

    kith_time takes_ms = task->pauses ? d->settings.pause_ms[n->index] : copies ? 300 : 40;

    world_timer(n, takes_ms * KITH_MS * d->settings.slowdown, take_step, task->serial);
}
