/*
 * One struct per node, made of what its member row and its verdict say. The row's content is held on to,
 * and what is decoded from it stays with it, so that all who share the content share that as well.
 */
#include "state/members.h"

#include "base/mem.h"
#include "base/tree.h"
#include "base/ulid_index.h"
#include "state/content.h"

#include <assert.h>
#include <string.h>

/* One block: the lists of the row follow it, so that nothing of it lies in the scratch memory. */
struct decoded {
    struct member_row row;
    struct member_addr addrs[];
};

struct node {
    struct member member; /* first: a struct member of this module is a node */
    TREE_ENTRY(node) by_id;
    struct content *content; /* of its row, which member.row is decoded from */
    uint64_t verdict_incarnation;
    uint64_t verdict_stamp;
    kith_time
        doubt_us; /* its verdict came late, and does not count before; wall clock. 0: it counts */
    uint32_t alive_slot;   /* place in the list of the living, plus one; 0: not in it */
    bool accused;          /* a verdict is known */
    bool accused_for_good; /* it says forgotten */
    bool remembered;       /* its row is the last run's: it may have ended meanwhile, and said so */
};

/* As for rows (table.h). */
_Static_assert(sizeof(struct node) <= 128, "what a peer keeps of its own for each member is small");

static int compare_nodes(const struct node *a, const struct node *b)
{
    return ulid_compare(&a->member.id, &b->member.id);
}

TREE_DEFINE(node_tree, node, by_id, compare_nodes)

struct members {
    struct node_tree nodes;  /* in order */
    struct ulid_index index; /* the same, to find one */
    size_t count, dead;
    kith_time due_us; /* nobody's time is over before, as members_overdue() means it; wall clock */
    kith_time start_us;  /* when the last run's rows had been read; wall clock */
    struct node **alive; /* for drawing one; in no order that means anything */
    size_t alive_n, alive_cap;
    struct content *former; /* what the last ret_before points to */
    struct arena scratch;
};

struct members *members_new(void)
{
    struct members *m = mem_alloc(sizeof(*m));

    m->due_us = KITH_NEVER;
    return m;
}

void members_free(struct members *m)
{
    struct node *n, *next;

    if (!m)
        return;
    TREE_FOREACH_SAFE(n, node_tree, &m->nodes, next)
    {
        TREE_REMOVE(node_tree, &m->nodes, n);
        content_release(n->content);
        mem_free(n);
    }
    content_release(m->former);
    ulid_index_deinit(&m->index);
    mem_free(m->alive);
    arena_deinit(&m->scratch);
    mem_free(m);
}

/* ---- what the rows say ---- */

/* Leaves out those of a role that this version does not know. Returns how many are left. */
static uint32_t known_addrs(struct member_addr *addrs, uint32_t n)
{
    struct wire_error err;
    uint32_t known = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (wire_check(&member_addr_struct, &addrs[i], &err) == 0)
            addrs[known++] = addrs[i];
    }
    return known;
}

/* Copies a list to where the row's block goes on. */
static void *take_along(uint8_t **at, const void *list, size_t bytes)
{
    void *copy = *at;

    if (bytes > 0)
        memcpy(copy, list, bytes);
    *at += bytes;
    return copy;
}

/* What the row's content says, decoded by the first to ask. NULL: it is deleted. */
static const struct member_row *decode(struct members *m, const struct row *row)
{
    struct content *content = content_of(row);
    struct member_row r;
    struct wire_error err;

    if (row->flags & ROW_TOMBSTONE)
        return NULL;
    struct decoded *made = content_made(content);
    if (made)
        return &made->row;
    arena_reset(&m->scratch);
    int res = wire_decode_later(&r, &member_row_struct, row->value, &m->scratch, &err);
    assert(res == 0); /* checked before the state took it in */
    (void)res;
    size_t addrs_bytes = r.addrs_n * sizeof(*r.addrs), tags_bytes = r.tags_n * sizeof(*r.tags);
    size_t models_bytes = r.capacity.models_n * sizeof(*r.capacity.models);
    struct decoded *d = mem_alloc(sizeof(*d) + addrs_bytes + tags_bytes + models_bytes);
    uint8_t *at = (uint8_t *)d->addrs;

    d->row = r;
    d->row.addrs = take_along(&at, r.addrs, addrs_bytes);
    d->row.addrs_n = known_addrs(d->addrs, r.addrs_n);
    d->row.tags = take_along(&at, r.tags, tags_bytes);
    d->row.capacity.models = take_along(&at, r.capacity.models, models_bytes);
    d->row.claims.models = NULL; /* claims are of amounts alone */
    d->row.claims.models_n = 0;
    content_keep(content, d);
    return &d->row;
}

static bool same_addresses(const struct member_row *a, const struct member_row *b)
{
    if (a->addrs_n != b->addrs_n)
        return false;
    for (uint32_t i = 0; i < a->addrs_n; i++)
        if (a->addrs[i].role != b->addrs[i].role || !bytes_equal(a->addrs[i].uri, b->addrs[i].uri))
            return false;
    return true;
}

static void take_member_row(struct members *m, struct node *n, const struct row *row)
{
    const struct member_row *before = n->member.row; /* stays as long as m->former */

    m->former = n->content;
    n->content = content_reference(content_of(row));
    n->member.row = decode(m, row);
    n->member.incarnation = n->member.row ? row->version.major : 0;
    if (!before || !n->member.row || !same_addresses(before, n->member.row))
        n->member.way = 0;
}

/* It is dead here, or has become alive since. */
static bool was_away(const struct members *m, const struct ulid *id, kith_time since_us)
{
    const struct member *member = members_get(m, id);

    return member && (member->state != MEMBER_STATE_ALIVE || member->changed_wall_us >= since_us);
}

/* Said long ago, by one that was away since, about one that was alive here all the while. */
static bool is_doubtful(const struct members *m, const struct node *n, const struct row *row,
                        const struct verdict_row *v, kith_time wall_us)
{
    kith_time said_us = v->at_ms * KITH_MS;

    return n->accused && !v->forgotten && n->member.state == MEMBER_STATE_ALIVE &&
           said_us + MEMBERS_LATE < wall_us && n->member.changed_wall_us < said_us &&
           was_away(m, &row->origin, said_us);
}

static void take_verdict(struct members *m, struct node *n, const struct row *row,
                         kith_time wall_us)
{
    struct verdict_row v = {0};
    struct wire_error err;

    n->accused = (row->flags & ROW_TOMBSTONE) == 0;
    if (n->accused) {
        arena_reset(&m->scratch);
        int r = verdict_row_decode(&v, row->value, &m->scratch, &err);
        assert(r == 0);
        (void)r;
        n->accused = !v.withdrawn;
    }
    n->doubt_us = is_doubtful(m, n, row, &v, wall_us) ? wall_us + MEMBERS_DOUBT : 0;
    m->due_us = n->doubt_us ? kith_time_min(m->due_us, n->doubt_us) : m->due_us;
    n->accused_for_good = v.forgotten;
    n->verdict_incarnation = row->version.major;
    n->verdict_stamp = row->version.minor;
}

/* It is forgotten until it has begun again, whatever its incarnation. */
static bool is_forgotten(const struct node *n)
{
    const struct member_row *row = n->member.row;

    return n->accused && n->accused_for_good && (!row || row->anew < n->verdict_stamp);
}

static bool stands(const struct node *n, uint64_t incarnation)
{
    return is_forgotten(n) ||
           (n->accused && n->doubt_us == 0 && n->verdict_incarnation >= incarnation);
}

static enum member_state derive(const struct node *n)
{
    const struct member *m = &n->member;

    if (!m->row)
        return n->accused ? MEMBER_STATE_DEAD : MEMBER_STATE_UNKNOWN;
    if (m->row->left && !stands(n, m->incarnation + 1))
        return MEMBER_STATE_LEFT; /* whoever said goodbye is not to be called dead for its silence */
    return m->row->back_ms > 0 || stands(n, m->incarnation) ? MEMBER_STATE_DEAD
                                                            : MEMBER_STATE_ALIVE;
}

/* ---- those that said that they come back ---- */

static kith_time expected_us(const struct members *m, const struct node *n)
{
    const struct member_row *row = n->member.row;
    kith_time by_word_us = 0, by_start_us = 0;

    if (n->member.state != MEMBER_STATE_DEAD || n->member.forgotten || !row)
        return 0;
    if (row->back_ms > 0)
        by_word_us = kith_time_min(row->ended_ms * KITH_MS, n->member.changed_wall_us) +
                     row->back_ms * KITH_MS;
    if (n->remembered)
        by_start_us = m->start_us + MEMBERS_AWAIT;
    return by_word_us > by_start_us ? by_word_us : by_start_us;
}

static void expect(struct members *m, struct node *n, kith_time wall_us)
{
    kith_time at_us = expected_us(m, n);

    n->member.restarting = wall_us < at_us;
    if (n->member.restarting)
        m->due_us = kith_time_min(m->due_us, at_us);
}

kith_time members_back_us(const struct members *m, const struct member *member)
{
    return member->restarting ? expected_us(m, (const struct node *)member) : 0;
}

void members_remembered(struct members *m, kith_time wall_us)
{
    struct node *n;

    m->start_us = wall_us;
    TREE_FOREACH (n, node_tree, &m->nodes)
        n->remembered = n->member.state == MEMBER_STATE_ALIVE;
}

void members_heard(struct members *m, const struct ulid *id, const struct ulid *boot,
                   kith_time wall_us)
{
    if (wall_us >= m->start_us + MEMBERS_AWAIT)
        return;
    const struct node *n = (const struct node *)members_get(m, id);

    if (!n || !n->remembered || !n->member.row || !ulid_equal(&n->member.row->boot, boot))
        return;
    m->start_us = wall_us - MEMBERS_AWAIT;
    m->due_us = kith_time_min(m->due_us, wall_us);
}

/* ---- the living ---- */

static void list_alive(struct members *m, struct node *n)
{
    bool alive = n->member.state == MEMBER_STATE_ALIVE;

    if (alive == (n->alive_slot != 0))
        return;
    if (alive) {
        if (m->alive_n == m->alive_cap) {
            m->alive_cap = m->alive_cap ? 2 * m->alive_cap : 16;
            m->alive = mem_grow(m->alive, m->alive_cap, sizeof(struct node *));
        }
        m->alive[m->alive_n++] = n;
        n->alive_slot = (uint32_t)m->alive_n;
        return;
    }
    struct node *last = m->alive[--m->alive_n];
    m->alive[n->alive_slot - 1] = last;
    last->alive_slot = n->alive_slot;
    n->alive_slot = 0;
}

const struct member *members_draw(const struct members *m, struct rng *rng,
                                  const struct ulid *except)
{
    const struct node *spared = (const struct node *)members_get(m, except);
    size_t skip = spared && spared->alive_slot ? spared->alive_slot - 1 : SIZE_MAX;
    size_t n = m->alive_n - (skip != SIZE_MAX);

    if (n == 0)
        return NULL;
    size_t i = (size_t)rng_below(rng, n);
    return &m->alive[i + (i >= skip)]->member;
}

static bool is_dead(const struct member *m)
{
    return m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten;
}

/* ---- changes ---- */

/* What follows from what is known of a node by now. */
static void judge(struct members *m, struct node *n, kith_time wall_us)
{
    struct member *member = &n->member;
    enum member_state before = member->state;
    bool was_dead = is_dead(member);

    member->state = derive(n);
    member->forgotten = is_forgotten(n);
    if (member->state != before)
        member->changed_wall_us = wall_us;
    expect(m, n, wall_us);
    list_alive(m, n);
    m->dead += (size_t)is_dead(member) - (size_t)was_dead;
}

bool members_overdue(struct members *m, kith_time wall_us, struct member *ret_before)
{
    struct node *n;

    if (wall_us < m->due_us)
        return false;
    m->due_us = KITH_NEVER;
    TREE_FOREACH (n, node_tree, &m->nodes) {
        if (!n->member.restarting && !n->doubt_us)
            continue;
        *ret_before = n->member;
        if (wall_us >= n->doubt_us)
            n->doubt_us = 0;
        else
            m->due_us = kith_time_min(m->due_us, n->doubt_us);
        judge(m, n, wall_us);
        if (n->member.restarting != ret_before->restarting ||
            n->member.state != ret_before->state) {
            m->due_us = wall_us; /* there may be more */
            return true;
        }
    }
    return false;
}

kith_time members_deadline_wall(const struct members *m)
{
    return m->due_us;
}

static struct node *find(const struct members *m, const struct ulid *id)
{
    return (struct node *)(uintptr_t)ulid_index_find(&m->index, id);
}

static struct node *find_or_add(struct members *m, const struct ulid *id)
{
    struct node *n = find(m, id);

    if (n)
        return n;
    n = mem_alloc(sizeof(*n));
    n->member.id = *id;
    TREE_INSERT(node_tree, &m->nodes, n);
    ulid_index_add(&m->index, &n->member.id);
    m->count++;
    return n;
}

bool members_changed(struct members *m, const struct row *row, kith_time wall_us,
                     struct member *ret_before)
{
    struct ulid id;

    if (row->table != TABLE_ID_MEMBER && row->table != TABLE_ID_VERDICT)
        return false;
    content_release(m->former);
    m->former = NULL;
    assert(row->key.len == sizeof(id.b));
    memcpy(id.b, row->key.data, sizeof(id.b));
    struct node *n = find_or_add(m, &id);
    struct member *member = &n->member;

    *ret_before = *member;
    if (row->table == TABLE_ID_MEMBER) {
        take_member_row(m, n, row);
        n->remembered = n->remembered && member->incarnation == ret_before->incarnation;
    } else {
        take_verdict(m, n, row, wall_us);
    }
    judge(m, n, wall_us);
    return row->table == TABLE_ID_MEMBER || member->state != ret_before->state ||
           member->forgotten != ret_before->forgotten;
}

/* ---- reading ---- */

const struct member *members_get(const struct members *m, const struct ulid *id)
{
    struct node *n = find(m, id);

    return n ? &n->member : NULL;
}

const struct member *members_find(const struct members *m, struct bytes name_or_id)
{
    const struct member *alive = NULL, *any = NULL;
    size_t alive_n = 0, any_n = 0;
    struct ulid id;

    if (ulid_parse(&id, name_or_id) == 0)
        return members_get(m, &id);
    for (const struct member *at = members_first(m); at; at = members_next(m, at)) {
        if (!at->row || !bytes_equal(at->row->name, name_or_id))
            continue;
        any = at;
        any_n++;
        if (at->state == MEMBER_STATE_ALIVE) {
            alive = at;
            alive_n++;
        }
    }
    if (alive_n > 0)
        return alive_n == 1 ? alive : NULL;
    return any_n == 1 ? any : NULL;
}

const struct member *members_first(const struct members *m)
{
    struct node *n = TREE_FIRST(node_tree, (struct node_tree *)(uintptr_t)&m->nodes);

    return n ? &n->member : NULL;
}

const struct member *members_next(const struct members *m, const struct member *member)
{
    struct node *n = TREE_NEXT(node_tree, NULL, (struct node *)(uintptr_t)member);

    (void)m;
    return n ? &n->member : NULL;
}

size_t members_alive(const struct members *m)
{
    return m->alive_n;
}

size_t members_dead(const struct members *m)
{
    return m->dead;
}

size_t members_count(const struct members *m)
{
    return m->count;
}

uint32_t members_feature(const struct members *m)
{
    uint32_t lowest = UINT32_MAX;

    for (const struct member *at = members_first(m); at; at = members_next(m, at)) {
        bool counts = at->row && !at->forgotten && at->state != MEMBER_STATE_LEFT;

        if (counts && at->row->feature < lowest)
            lowest = at->row->feature;
    }
    return lowest == UINT32_MAX ? 0 : lowest;
}

void members_use_way(struct members *m, const struct ulid *id, uint32_t way)
{
    struct node *n = find(m, id);

    if (n)
        n->member.way = way;
}

/* ---- addresses ---- */

uint32_t member_ways(const struct member *member)
{
    uint32_t n = 0;

    for (uint32_t i = 0; member->row && i < member->row->addrs_n; i++)
        n += member->row->addrs[i].role == ADDR_ROLE_PROBE;
    return n;
}

struct bytes member_uri_of_way(const struct member *member, enum addr_role role, uint32_t way)
{
    struct bytes uri = {0};

    for (uint32_t i = 0; member->row && i < member->row->addrs_n; i++) {
        if (member->row->addrs[i].role != role)
            continue;
        uri = member->row->addrs[i].uri;
        if (way-- == 0)
            break;
    }
    return uri;
}

struct bytes member_uri(const struct member *member, enum addr_role role)
{
    return member_uri_of_way(member, role, member->way);
}
