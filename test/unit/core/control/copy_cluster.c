#include "copy_cluster.h"

#include "test.h"

#include <string.h>

#define LOOK (500 * KITH_MS)

static bool is_alive_at(const struct node *at, const struct node *n)
{
    const struct member *m = members_get(at->members, &n->id);

    return m && m->state == MEMBER_STATE_ALIVE;
}

static bool has_left(const struct node *n)
{
    const struct member *m = members_get(n->members, &n->id);

    return m && m->state == MEMBER_STATE_LEFT;
}

/* Each byte of `silences` counts the consecutive checks in which one host was unreachable. */
static void detect(struct node *n, uint64_t silences)
{
    struct world *w = n->world;
    uint64_t next = 0;

    for (unsigned k = 0; n->up && k < w->nodes_n; k++) {
        const struct node *other = &w->nodes[k];
        uint64_t looks = (silences >> 8 * k & 0xff) + 1;

        if (!is_alive_at(n, other) || (other->up && !other->cut_from[n->index] && !n->cut_from[k]))
            continue;
        if (looks >= CLUSTER_DETECTION / LOOK)
            world_dead(w, k, n->index);
        else
            next |= looks << 8 * k;
    }
    if (n->up && !is_alive_at(n, n) && !has_left(n))
        world_revive(w, n->index);
    if (n->index == 0)
        world_repair(w);
    world_timer(n, LOOK, detect, next);
}

struct world *cluster_new(unsigned hosts)
{
    struct world *w = world_new(hosts);

    w->pools = pool_disks_new(w);
    w->repairs = true;
    for (unsigned k = 0; k < hosts; k++)
        world_timer(&w->nodes[k], (kith_time)k * LOOK / hosts, detect, 0);
    return w;
}

void cluster_free(struct world *w)
{
    pool_disks_check(w);
    if (world_logged(w, "WRONG", 0))
        world_complain(w, "no rule of volumes is broken");
    assert_int_equal(world_logged(w, "WRONG", 0), 0);
    world_free(w);
}

struct service_spec cluster_spec(struct world *w, const char *service, const char *names,
                                 uint32_t copies, bool manual)
{
    struct service_spec spec = world_spec(service, 1, NULL);
    struct mount_spec *mounts = arena_array(&w->kept, strlen(names), sizeof(*mounts));
    struct copies_spec *policy = arena_alloc(&w->kept, sizeof(*policy));

    spec.container = (struct container_spec){
        .image = bytes_str("image"), .mounts = mounts, .mounts_n = (uint32_t)strlen(names)};
    spec.env_n = spec.ports_n = 0;
    spec.argv_n = 1;
    spec.check = (struct check_spec){.kind = CHECK_KIND_NONE};
    if (strchr(names, '0'))
        spec.data = DATA_KIND_PERSISTENT;
    for (uint32_t k = 0; names[k]; k++)
        mounts[k] = (struct mount_spec){
            .kind = names[k] == '0' ? MOUNT_KIND_SLOT : MOUNT_KIND_VOLUME,
            .target = bytes_str(arena_printf(&w->kept, "/%c", names[k])),
            .volume = bytes_str(arena_printf(&w->kept, "%c%c", names[k], names[k]))};
    *policy = (struct copies_spec){.count = copies,
                                   .interval_ms = CLUSTER_EVERY / KITH_MS,
                                   .max_loss_ms = CLUSTER_MAX_LOSS / KITH_MS,
                                   .manual = manual};
    spec.copies = copies ? policy : NULL;
    return spec;
}

void cluster_ask(struct world *w, unsigned node, enum volume_action action, const char *name,
                 const char *host)
{
    struct buf out = {0};

    change_volume_encode(&out, &(struct change_volume){.action = action,
                                                       .name = bytes_str(name),
                                                       .host = bytes_str(host)});
    world_request(w, node, WIRE_CHANGE_VOLUME, buf_bytes(&out));
    buf_deinit(&out);
}

void cluster_power_off(struct world *w, unsigned node)
{
    if (w->nodes[node].up)
        world_crash(w, node);
    world_darken(w, node);
}

void cluster_isolate(struct world *w, unsigned node)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[node].cut_from[k] = w->nodes[k].cut_from[node] = k != node;
}

void cluster_advance_ids(struct world *w, unsigned node)
{
    struct node *n = &w->nodes[node];
    struct ulid id;

    assert_int_equal(ulid_next(&n->ulids, &id, w->now_us + 1000 * KITH_HOUR, &n->rng), 0);
}

void cluster_heal(struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        memset(w->nodes[k].cut_from, 0, sizeof(w->nodes[k].cut_from));
}

const struct volume *cluster_volume(struct world *w, unsigned node, const char *name)
{
    return volumes_find(&w->nodes[node].control->context.catalog.volumes, bytes_str(name));
}

const struct volume_info *cluster_info(struct world *w, unsigned node, const char *name)
{
    const struct volume_list *list =
        world_question(w, node, WIRE_GET_VOLUMES, &(struct get_volumes){.name = bytes_str(name)});

    assert_true(list && list->volumes_n == 1);
    return list->volumes;
}

unsigned cluster_index(const struct world *w, const struct ulid *id)
{
    unsigned k = 0;

    while (!ulid_equal(&w->nodes[k].id, id))
        assert_true(++k < w->nodes_n);
    return k;
}
