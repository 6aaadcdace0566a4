#include "core/gossip/common/coordinates.h"

#include "core/state/state.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct neighbour {
    struct ulid id;
    TREE_ENTRY(neighbour) by_id;
    struct coord coord; /* as last reported */
    kith_time samples_us[COORDINATES_SAMPLES];
    uint32_t samples_n; /* total recorded */
    uint32_t probes;    /* total sent */
    kith_time seen_us;
};

static int compare_id(const struct neighbour *a, const struct neighbour *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_DEFINE(neighbour_tree, neighbour, by_id, compare_id)

struct coordinates {
    const struct ulid *self;
    struct vivaldi_self coord;
    struct neighbour_tree neighbours;
    uint32_t update_count;  /* number of updates of `coord` */
    kith_time mean_rtt_us;  /* round trip, smoothed over all neighbours */
    struct coord published; /* contents of this peer's row */
    /* Earliest next row write; KITH_NEVER until there are enough measurements. */
    kith_time publish_at_us;
    kith_time backoff_us;
};

struct coordinates *coordinates_new(const struct ulid *self)
{
    struct coordinates *c = mem_alloc(sizeof(*c));
    c->self = self;
    c->publish_at_us = KITH_NEVER;
    c->backoff_us = COORDINATES_BACKOFF_MIN;
    vivaldi_init(&c->coord);
    return c;
}

static void remove_neighbour(struct coordinates *c, struct neighbour *n)
{
    TREE_REMOVE(neighbour_tree, &c->neighbours, n);
    mem_free(n);
}

void coordinates_free(struct coordinates *c)
{
    struct neighbour *n, *next;
    TREE_FOREACH_SAFE(n, neighbour_tree, &c->neighbours, next)
    remove_neighbour(c, n);
    mem_free(c);
}

static struct neighbour *find_neighbour(const struct coordinates *c, const struct ulid *id)
{
    struct neighbour key = {.id = *id};
    struct neighbour_tree tree = c->neighbours;
    return TREE_FIND(neighbour_tree, &tree, &key);
}

static struct neighbour *touch_neighbour(struct coordinates *c, const struct turn *t,
                                         const struct ulid *id)
{
    struct neighbour *n = find_neighbour(c, id);
    if (!n) {
        n = mem_alloc(sizeof(*n));
        n->id = *id;
        TREE_INSERT(neighbour_tree, &c->neighbours, n);
    }
    n->seen_us = t->now_us;
    return n;
}

/* The lower median of the latest samples; 0 if there are none. */
static kith_time median_rtt_us(const struct neighbour *n)
{
    kith_time sorted_us[COORDINATES_SAMPLES];
    uint32_t count = n->samples_n < COORDINATES_SAMPLES ? n->samples_n : COORDINATES_SAMPLES;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = i;
        for (; at > 0 && sorted_us[at - 1] > n->samples_us[i]; at--)
            sorted_us[at] = sorted_us[at - 1];
        sorted_us[at] = n->samples_us[i];
    }
    return count > 0 ? sorted_us[(count - 1) / 2] : 0;
}

static void update_position(struct coordinates *c, struct turn *t, const struct coord *remote,
                            kith_time rtt_us)
{
    vivaldi_update(&c->coord, remote, rtt_us, t->rng);
    c->mean_rtt_us +=
        (rtt_us - c->mean_rtt_us) / (c->update_count < COORDINATES_MIN_UPDATES ? 2 : 16);
    c->update_count++;
}

void coordinates_fill_probe(struct coordinates *c, struct turn *t, const struct ulid *to,
                            struct probe *p)
{
    struct neighbour *n = touch_neighbour(c, t, to);
    if (n->probes++ >= COORDINATES_FIRST_PROBES && n->probes % COORDINATES_PROBE_STRIDE != 0)
        return;
    p->coord = vivaldi_to_coord(&c->coord);
    p->rtt_us = (uint64_t)median_rtt_us(n);
}

void coordinates_on_ack(struct coordinates *c, struct turn *t, const struct ulid *from,
                        const struct probe_ack *ack, kith_time rtt_us)
{
    struct neighbour *n = touch_neighbour(c, t, from);
    n->samples_us[n->samples_n++ % COORDINATES_SAMPLES] = rtt_us;
    if (!vivaldi_is_known(&ack->coord))
        return;
    n->coord = ack->coord;
    update_position(c, t, &n->coord, median_rtt_us(n));
}

void coordinates_on_probe(struct coordinates *c, struct turn *t, const struct ulid *from,
                          const struct probe *p, struct probe_ack *ack)
{
    if (!vivaldi_is_known(&p->coord) || ulid_is_zero(from))
        return;
    struct neighbour *n = touch_neighbour(c, t, from);
    n->coord = p->coord;
    if (p->rtt_us > 0 && p->rtt_us <= VIVALDI_RTT_MAX)
        update_position(c, t, &n->coord, (kith_time)p->rtt_us);
    ack->coord = vivaldi_to_coord(&c->coord);
}

static bool has_moved_enough(const struct coordinates *c, const struct coord *current)
{
    if (!vivaldi_is_known(&c->published))
        return true;
    uint64_t bound_us = (uint64_t)c->mean_rtt_us / 8;
    if (bound_us < COORDINATES_MOVE_MIN_US)
        bound_us = COORDINATES_MOVE_MIN_US;
    return vivaldi_moved_us(&c->published, current) > bound_us;
}

static void write_row(struct coordinates *c, struct turn *t, const struct coord *current)
{
    struct buf value = {0};
    coord_encode(&value, current);
    if (state_put(t->state, TABLE_ID_COORD, ulid_bytes(c->self), buf_bytes(&value),
                  /* major= */ 0, /* expires_ms= */ 0) == 0)
        c->published = *current;
    buf_deinit(&value);
}

void coordinates_on_time(struct coordinates *c, struct turn *t, size_t alive, bool loss)
{
    kith_time cycle_us = (kith_time)alive * COORDINATES_CLUSTER_INTERVAL;
    kith_time interval_us =
        cycle_us > COORDINATES_MEMBER_INTERVAL ? cycle_us : COORDINATES_MEMBER_INTERVAL;
    if (c->publish_at_us == KITH_NEVER && c->update_count >= COORDINATES_MIN_UPDATES)
        c->publish_at_us = t->now_us + (kith_time)rng_below(t->rng, (uint64_t)interval_us + 1);
    if (t->now_us < c->publish_at_us)
        return;
    struct neighbour *n, *next;
    TREE_FOREACH_SAFE(n, neighbour_tree, &c->neighbours, next)
    {
        if (t->now_us - n->seen_us > COORDINATES_PEER_TTL)
            remove_neighbour(c, n);
    }
    struct coord current = vivaldi_to_coord(&c->coord);
    kith_time wait_us = COORDINATES_BACKOFF_MIN;
    if (loss && cycle_us > COORDINATES_BACKOFF_MIN &&
        rng_below(t->rng, COORDINATES_LOSS_SLOWDOWN) != 0) {
        wait_us = interval_us;
    } else if (has_moved_enough(c, &current)) {
        write_row(c, t, &current);
        wait_us = c->backoff_us > interval_us ? c->backoff_us : interval_us;
        c->backoff_us = kith_time_min(2 * c->backoff_us, COORDINATES_BACKOFF_MAX);
    }
    /* Jitter of 25 %, so that peers that started together do not write together. */
    c->publish_at_us =
        t->now_us + wait_us * 3 / 4 + (kith_time)rng_below(t->rng, (uint64_t)wait_us / 2);
}

kith_time coordinates_deadline(const struct coordinates *c)
{
    return c->publish_at_us == KITH_NEVER && c->update_count >= COORDINATES_MIN_UPDATES
               ? 0
               : c->publish_at_us;
}

size_t coordinates_list_peers(const struct coordinates *c,
                              struct coordinates_peer ret[COORDINATES_PEERS_MAX])
{
    struct neighbour_tree tree = c->neighbours;
    struct neighbour *n;
    size_t count = 0;
    TREE_FOREACH (n, neighbour_tree, &tree) {
        if (count < COORDINATES_PEERS_MAX && vivaldi_is_known(&n->coord))
            ret[count++] = (struct coordinates_peer){n->id, n->coord};
    }
    return count;
}

struct coord coordinates_get(const struct coordinates *c, const struct state *state,
                             const struct ulid *id)
{
    struct coord coord = {0};
    struct wire_error err;
    if (ulid_equal(id, c->self))
        return c->update_count > 0 ? vivaldi_to_coord(&c->coord) : coord;
    const struct neighbour *n = find_neighbour(c, id);
    if (n && vivaldi_is_known(&n->coord))
        return n->coord;
    const struct row *row = state_get(state, TABLE_ID_COORD, ulid_bytes(id));
    if (row && row->value.len > 0 && coord_decode(&coord, row->value, /* mem= */ NULL, &err) != 0)
        coord = (struct coord){0};
    return coord;
}

uint64_t coordinates_rtt_us(const struct coordinates *c, const struct state *state,
                            const struct ulid *from, const struct ulid *to)
{
    struct coord here = coordinates_get(c, state, from), there = coordinates_get(c, state, to);
    return ulid_equal(from, to) ? 0 : vivaldi_rtt_us(&here, &there);
}
