#include "volume_disks.h"

#include "lib/base/mem.h"
#include "world.h"

#include "test.h"

#define VOLUMES_MOST 32
#define WRITERS_MOST 4096

struct disk_volume {
    struct ulid id;
    uint64_t latest, copies[WORLD_NODES_MAX]; /* versions; 0: there is none */
};

struct volume_disks {
    struct disk_volume volumes[VOLUMES_MOST];
    struct {
        struct ulid instance;
        struct node *node;
        struct disk_volume *volume;
    } writers[WRITERS_MOST];
    uint32_t volumes_n, writers_n;
};

struct volume_disks *volume_disks_new(void)
{
    return mem_alloc(sizeof(struct volume_disks));
}

void volume_disks_free(struct volume_disks *d)
{
    mem_free(d);
}

static struct disk_volume *find(struct volume_disks *d, const struct ulid *id)
{
    for (uint32_t k = 0; k < d->volumes_n; k++) {
        if (ulid_equal(&d->volumes[k].id, id))
            return &d->volumes[k];
    }
    assert_true(d->volumes_n < VOLUMES_MOST);
    d->volumes[d->volumes_n].id = *id;
    return &d->volumes[d->volumes_n++];
}

/* A bit for each host on which a process has it. */
static unsigned writers_of(const struct volume_disks *d, const struct disk_volume *v)
{
    unsigned hosts = 0;

    for (uint32_t k = 0; k < d->writers_n; k++) {
        const struct process *p = d->writers[k].volume == v
                                      ? shell_find(d->writers[k].node, &d->writers[k].instance)
                                      : NULL;

        if (p && p->running)
            hosts |= 1u << d->writers[k].node->index;
    }
    return hosts;
}

void volume_disks_start(struct node *n, const struct effect_start *e)
{
    struct volume_disks *d = n->world->volumes;

    /* An instance that restarts in place may have other mounts now. */
    for (uint32_t k = 0; k < d->writers_n; k++) {
        if (d->writers[k].node == n && ulid_equal(&d->writers[k].instance, &e->instance))
            d->writers[k].volume = NULL;
    }
    for (uint32_t k = 0; k < e->container.mounts_n; k++) {
        struct ulid id;

        if (e->container.mounts[k].kind != MOUNT_KIND_VOLUME)
            continue;
        assert_int_equal(ulid_parse(&id, e->container.mounts[k].volume), 0);
        struct disk_volume *v = find(d, &id);

        if (!v->copies[n->index] || v->copies[n->index] != v->latest)
            world_say(n->world, "WRONG a start on a missing or outdated volume@%s", n->name);
        if (writers_of(d, v) & ~(1u << n->index))
            world_say(n->world, "WRONG two hosts write to a volume@%s", n->name);
        v->copies[n->index] = ++v->latest;
        assert_true(d->writers_n < WRITERS_MOST);
        d->writers[d->writers_n].instance = e->instance;
        d->writers[d->writers_n].node = n;
        d->writers[d->writers_n++].volume = v;
    }
}

bool volume_disks_pass(struct node *n, struct node *from, const struct effect_move_data *e)
{
    struct volume_disks *d = n->world->volumes;
    struct disk_volume *v = find(d, &e->lineage);
    uint64_t *here = &v->copies[n->index];

    if (e->pass == DATA_PASS_GIVE_UP)
        return true;
    if (e->pass == DATA_PASS_CREATE) {
        *here = *here ? *here : ++v->latest;
        return true;
    }
    if (writers_of(d, v) & 1u << n->index)
        world_say(n->world, "WRONG a volume is replaced while in use@%s", n->name);
    *here = 0; /* a copy begins by taking the directory from its place */
    if (e->pass == DATA_PASS_REMOVE)
        return true;
    if (!from || !v->copies[from->index])
        return false;
    if (e->pass == DATA_PASS_LAST) {
        *here = v->copies[from->index];
        if (writers_of(d, v) & 1u << from->index)
            v->copies[from->index] = ++v->latest;
    }
    return true;
}

uint32_t volume_disks_copies(const struct world *w)
{
    uint32_t count = 0;

    for (uint32_t k = 0; k < w->volumes->volumes_n; k++) {
        for (unsigned node = 0; node < WORLD_NODES_MAX; node++)
            count += w->volumes->volumes[k].copies[node] != 0;
    }
    return count;
}
