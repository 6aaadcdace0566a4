/*
 * Each node has one struct, derived from its member row and its verdict. The node holds a reference to the row's
 * content. The decoded row is cached in the content, which is reference-counted, so simulated hosts that hold the same
 * row decode it only once.
 */
#include "core/state/members.h"

#include "core/state/content.h"
#include "lib/base/mem.h"
#include "lib/base/ulid_index.h"

#include <assert.h>
#include <string.h>

#define CHUNK_NODES 32u
#define NO_NODE     UINT32_MAX

/* A single allocation. The row's lists follow the struct, so nothing points into scratch memory. */
struct decoded {
    struct member_row row; /* must be first: member.row is cast to struct decoded */
    struct content *content;
    struct member_addr addrs[];
};

/* Nodes are numbered in order of arrival and never removed, so their numbers are used instead of pointers. */
struct node {
    struct member member;     /* must be first: members are cast to nodes */
    uint32_t next;            /* number of the next node in id order */
    uint32_t alive_slot : 31; /* index in members.alive plus one; 0 if not alive */
    /* The member was alive according to the stored rows. It may have announced a stop while this host was down. */
    uint32_t alive_at_load : 1;
};

/* A simulation of 10,000 peers has 100 million of these. */
static_assert(sizeof(struct node) <= 56, "what a peer keeps of its own for each member is small");

/* The decoded verdict about a member. Most members have none. */
struct verdict_entry {
    struct ulid id; /* must be first, for the ulid_index */
    uint64_t incarnation, stamp;
    kith_time grace_until_us; /* a stale verdict is ignored until this wall-clock time; else 0 */
    bool active;              /* neither deleted nor withdrawn */
    bool forgets;             /* the verdict has `forgotten` set */
};

struct members {
    struct node **chunks;
    uint32_t *by_id; /* all node numbers, sorted by id */
    uint32_t *alive; /* numbers of the live nodes, unordered, for random picks */
    size_t capacity; /* of `by_id` and `alive` */
    size_t count, alive_n, dead_n;
    struct ulid_index nodes, verdicts;
    kith_time due_us;         /* members_expire() has no work before this wall-clock time */
    kith_time grace_start_us; /* wall-clock start of MEMBERS_START_GRACE */
    struct content *previous; /* keeps the row of the last `ret_before` valid */
    struct arena scratch;
};

static struct node *node_at(const struct members *m, uint32_t number)
{
    return number == NO_NODE ? NULL : &m->chunks[number / CHUNK_NODES][number % CHUNK_NODES];
}

static struct node *first_node(const struct members *m)
{
    return m->count ? node_at(m, m->by_id[0]) : NULL;
}

/* Returns the index of an id in by_id, or the index at which to insert it. */
static size_t rank_of(const struct members *m, const struct ulid *id)
{
    size_t low = 0, high = m->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (ulid_compare(&node_at(m, m->by_id[middle])->member.id, id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct verdict_entry *find_verdict(const struct members *m, const struct node *n)
{
    return (struct verdict_entry *)(uintptr_t)ulid_index_find(&m->verdicts, &n->member.id);
}

/* Returns the content that the node references for its member row, or NULL if it has no row. */
static struct content *node_content(const struct node *n)
{
    return n->member.row ? ((const struct decoded *)n->member.row)->content : NULL;
}

struct members *members_new(void)
{
    struct members *m = mem_alloc(sizeof(*m));

    m->due_us = KITH_NEVER;
    return m;
}

void members_free(struct members *m)
{
    if (!m)
        return;
    for (struct node *n = first_node(m); n; n = node_at(m, n->next)) {
        struct verdict_entry *a = find_verdict(m, n);

        if (a)
            ulid_index_remove(&m->verdicts, &a->id);
        mem_free(a);
        content_release(node_content(n));
    }
    for (size_t i = 0; i * CHUNK_NODES < m->count; i++)
        mem_free(m->chunks[i]);
    mem_free(m->chunks);
    mem_free(m->by_id);
    mem_free(m->alive);
    ulid_index_deinit(&m->nodes);
    ulid_index_deinit(&m->verdicts);
    content_release(m->previous);
    arena_deinit(&m->scratch);
    mem_free(m);
}

/* ---- decoding rows ---- */

/* Removes the addresses whose role this release does not know. Returns how many remain. */
static uint32_t filter_known_addrs(struct member_addr *addrs, uint32_t n)
{
    struct wire_error err;
    uint32_t known = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (wire_check(&member_addr_struct, &addrs[i], &err) == 0)
            addrs[known++] = addrs[i];
    }
    return known;
}

/* Copies a list to *at, advances *at, and returns the copy. */
static void *copy_list(uint8_t **at, const void *list, size_t bytes)
{
    void *copy = *at;

    if (bytes > 0)
        memcpy(copy, list, bytes);
    *at += bytes;
    return copy;
}

/* Returns the decoded row, which the first caller caches in the content. Returns NULL for a tombstone. */
static const struct member_row *decode_member_row(struct members *m, const struct row *row)
{
    struct content *content = content_of(row);
    struct member_row r;
    struct wire_error err;

    if (row->flags & ROW_TOMBSTONE)
        return NULL;
    struct decoded *cached = content_decoded(content);
    if (cached)
        return &cached->row;
    arena_reset(&m->scratch);
    int res = wire_decode_lenient(&r, &member_row_struct, row->value, &m->scratch, &err);
    assert(res == 0); /* the state validated the row */
    (void)res;
    size_t addrs_bytes = r.addrs_n * sizeof(*r.addrs), tags_bytes = r.tags_n * sizeof(*r.tags);
    size_t models_bytes = r.capacity.models_n * sizeof(*r.capacity.models);
    size_t emulates_bytes = r.emulates_n * sizeof(*r.emulates);
    size_t public_bytes = r.public_addresses_n * sizeof(*r.public_addresses);
    struct decoded *d = mem_alloc(sizeof(*d) + addrs_bytes + tags_bytes + models_bytes +
                                  emulates_bytes + public_bytes);
    uint8_t *at = (uint8_t *)d->addrs;

    d->row = r; /* its lists are in the scratch arena, so each one must be copied */
    d->content = content;
    d->row.addrs = copy_list(&at, r.addrs, addrs_bytes);
    d->row.addrs_n = filter_known_addrs(d->addrs, r.addrs_n);
    d->row.tags = copy_list(&at, r.tags, tags_bytes);
    d->row.capacity.models = copy_list(&at, r.capacity.models, models_bytes);
    d->row.emulates = copy_list(&at, r.emulates, emulates_bytes);
    d->row.public_addresses = copy_list(&at, r.public_addresses, public_bytes);
    d->row.allocatable.models = NULL; /* resource claims have only amounts */
    d->row.allocatable.models_n = 0;
    content_set_decoded(content, d);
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

static void apply_member_row(struct members *m, struct node *n, const struct row *row)
{
    const struct member_row *before = n->member.row; /* kept valid by m->previous */

    m->previous = node_content(n);
    n->member.row = decode_member_row(m, row);
    if (n->member.row)
        (void)content_reference(content_of(row));
    n->member.incarnation = n->member.row ? row->version.major : 0;
    if (!before || !n->member.row || !same_addresses(before, n->member.row))
        n->member.path = 0;
}

/* Whether the member is not alive, or became alive at or after `since_us`. */
static bool was_unreachable(const struct members *m, const struct ulid *id, kith_time since_us)
{
    const struct member *member = members_get(m, id);

    return member && (member->state != MEMBER_STATE_ALIVE || member->changed_wall_us >= since_us);
}

/* Whether the verdict is old, its author has been unreachable since writing it, and its subject was alive here the
 * whole time. */
static bool is_stale_verdict(const struct members *m, const struct node *n, const struct row *row,
                             const struct verdict_row *v, kith_time wall_us)
{
    kith_time issued_us = v->at_ms * KITH_MS;

    return !v->forgotten && n->member.state == MEMBER_STATE_ALIVE &&
           issued_us + MEMBERS_STALE_VERDICT < wall_us && n->member.changed_wall_us < issued_us &&
           was_unreachable(m, &row->origin, issued_us);
}

static void apply_verdict(struct members *m, struct node *n, const struct row *row,
                          kith_time wall_us)
{
    struct verdict_entry *a = find_verdict(m, n);
    struct verdict_row v = {0};
    struct wire_error err;

    if (!a) {
        a = mem_alloc(sizeof(*a));
        a->id = n->member.id;
        ulid_index_add(&m->verdicts, &a->id);
    }
    a->active = (row->flags & ROW_TOMBSTONE) == 0;
    if (a->active) {
        arena_reset(&m->scratch);
        int r = verdict_row_decode(&v, row->value, &m->scratch, &err);
        assert(r == 0);
        (void)r;
        a->active = !v.withdrawn;
    }
    a->grace_until_us =
        a->active && is_stale_verdict(m, n, row, &v, wall_us) ? wall_us + MEMBERS_REFUTE_GRACE : 0;
    m->due_us = a->grace_until_us ? kith_time_min(m->due_us, a->grace_until_us) : m->due_us;
    a->forgets = v.forgotten;
    a->incarnation = row->version.major;
    a->stamp = row->version.minor;
}

/* A member stays forgotten, regardless of its incarnation, until it starts over with empty state (`reset_stamp` is the
 * timestamp of that). `a` may be NULL, here and below. */
static bool is_forgotten(const struct member *m, const struct verdict_entry *a)
{
    return a && a->active && a->forgets && (!m->row || m->row->reset_stamp < a->stamp);
}

static bool verdict_applies(const struct member *m, const struct verdict_entry *a,
                            uint64_t incarnation)
{
    return is_forgotten(m, a) ||
           (a && a->active && a->grace_until_us == 0 && a->incarnation >= incarnation);
}

/* row->return_within_ms is the downtime that a member announced when it stopped. */
static enum member_state derive_state(const struct member *m, const struct verdict_entry *a)
{
    if (!m->row)
        return a && a->active ? MEMBER_STATE_DEAD : MEMBER_STATE_UNKNOWN;
    if (m->row->left && !verdict_applies(m, a, m->incarnation + 1))
        return MEMBER_STATE_LEFT; /* a member that has left is expected to be silent */
    return m->row->return_within_ms > 0 || verdict_applies(m, a, m->incarnation)
               ? MEMBER_STATE_DEAD
               : MEMBER_STATE_ALIVE;
}

/* ---- restarting members ---- */

static kith_time restart_deadline_us(const struct members *m, const struct node *n)
{
    const struct member_row *row = n->member.row;
    kith_time announced_us = 0, grace_us = 0;

    if (n->member.state != MEMBER_STATE_DEAD || n->member.forgotten || !row)
        return 0;
    if (row->return_within_ms > 0)
        announced_us = kith_time_min(row->shutdown_ms * KITH_MS, n->member.changed_wall_us) +
                       row->return_within_ms * KITH_MS;
    if (n->alive_at_load)
        grace_us = m->grace_start_us + MEMBERS_START_GRACE;
    return announced_us > grace_us ? announced_us : grace_us;
}

static void update_restarting(struct members *m, struct node *n, kith_time wall_us)
{
    kith_time at_us = restart_deadline_us(m, n);

    n->member.restarting = wall_us < at_us;
    if (n->member.restarting)
        m->due_us = kith_time_min(m->due_us, at_us);
}

kith_time members_restart_deadline(const struct members *m, const struct member *member)
{
    return member->restarting ? restart_deadline_us(m, (const struct node *)member) : 0;
}

void members_finish_load(struct members *m, kith_time wall_us)
{
    m->grace_start_us = wall_us;
    for (struct node *n = first_node(m); n; n = node_at(m, n->next))
        n->alive_at_load = n->member.state == MEMBER_STATE_ALIVE;
}

void members_on_frame(struct members *m, const struct ulid *id, const struct ulid *boot,
                      kith_time wall_us)
{
    if (wall_us >= m->grace_start_us + MEMBERS_START_GRACE)
        return;
    const struct node *n = (const struct node *)members_get(m, id);

    if (!n || !n->alive_at_load || !n->member.row || !ulid_equal(&n->member.row->boot, boot))
        return;
    m->grace_start_us = wall_us - MEMBERS_START_GRACE;
    m->due_us = kith_time_min(m->due_us, wall_us);
}

/* ---- live members ---- */

static void update_alive_list(struct members *m, struct node *n)
{
    bool alive = n->member.state == MEMBER_STATE_ALIVE;

    if (alive == (n->alive_slot != 0))
        return;
    if (alive) {
        m->alive[m->alive_n++] = m->by_id[rank_of(m, &n->member.id)];
        n->alive_slot = m->alive_n & INT32_MAX;
        return;
    }
    uint32_t last = m->alive[--m->alive_n];
    m->alive[n->alive_slot - 1] = last;
    node_at(m, last)->alive_slot = n->alive_slot;
    n->alive_slot = 0;
}

const struct member *members_pick_random(const struct members *m, struct rng *rng,
                                         const struct ulid *except)
{
    const struct node *excluded = (const struct node *)members_get(m, except);
    size_t skip = excluded && excluded->alive_slot ? excluded->alive_slot - 1u : SIZE_MAX;
    size_t n = m->alive_n - (skip != SIZE_MAX);

    if (n == 0)
        return NULL;
    size_t i = (size_t)rng_below(rng, n);
    return &node_at(m, m->alive[i + (i >= skip)])->member;
}

static bool is_dead(const struct member *m)
{
    return m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten;
}

/* ---- changes ---- */

/* Recomputes the node's state from its member row and verdict. `was_dead` is is_dead() before they changed. */
static void update_member_state(struct members *m, struct node *n, bool was_dead, kith_time wall_us)
{
    struct member *member = &n->member;
    enum member_state before = member->state;
    const struct verdict_entry *a = find_verdict(m, n);

    member->state = derive_state(member, a);
    member->forgotten = is_forgotten(member, a);
    if (member->state != before)
        member->changed_wall_us = wall_us;
    update_restarting(m, n, wall_us);
    update_alive_list(m, n);
    m->dead_n += (size_t)is_dead(member) - (size_t)was_dead;
}

bool members_expire(struct members *m, kith_time wall_us, struct member *ret_before)
{
    if (wall_us < m->due_us)
        return false;
    m->due_us = KITH_NEVER;
    for (struct node *n = first_node(m); n; n = node_at(m, n->next)) {
        struct verdict_entry *a = find_verdict(m, n);
        kith_time grace_until_us = a ? a->grace_until_us : 0;

        if (!n->member.restarting && !grace_until_us)
            continue;
        *ret_before = n->member;
        if (wall_us < grace_until_us)
            m->due_us = kith_time_min(m->due_us, grace_until_us);
        else if (a)
            a->grace_until_us = 0;
        update_member_state(m, n, is_dead(ret_before), wall_us);
        if (n->member.restarting != ret_before->restarting ||
            n->member.state != ret_before->state) {
            m->due_us = wall_us; /* more members may be due */
            return true;
        }
    }
    return false;
}

kith_time members_deadline_wall(const struct members *m)
{
    return m->due_us;
}

static struct node *find_node(const struct members *m, const struct ulid *id)
{
    return (struct node *)(uintptr_t)ulid_index_find(&m->nodes, id);
}

static void reserve_node(struct members *m)
{
    if (m->count == m->capacity) {
        m->capacity += (m->capacity / 8 / CHUNK_NODES + 1) * CHUNK_NODES;
        m->chunks = mem_grow(m->chunks, m->capacity / CHUNK_NODES, sizeof(struct node *));
        m->by_id = mem_grow(m->by_id, m->capacity, sizeof(*m->by_id));
        m->alive = mem_grow(m->alive, m->capacity, sizeof(*m->alive));
    }
    if (m->count % CHUNK_NODES == 0)
        m->chunks[m->count / CHUNK_NODES] = mem_alloc(CHUNK_NODES * sizeof(struct node));
}

static struct node *find_or_add(struct members *m, const struct ulid *id)
{
    struct node *n = find_node(m, id);

    if (n)
        return n;
    uint32_t number = (uint32_t)m->count;
    size_t rank = rank_of(m, id);

    reserve_node(m);
    n = node_at(m, number);
    n->member.id = *id;
    n->next = rank < m->count ? m->by_id[rank] : NO_NODE;
    if (rank > 0)
        node_at(m, m->by_id[rank - 1])->next = number;
    memmove(m->by_id + rank + 1, m->by_id + rank, (m->count - rank) * sizeof(*m->by_id));
    m->by_id[rank] = number;
    ulid_index_add(&m->nodes, &n->member.id);
    m->count++;
    return n;
}

bool members_apply_row(struct members *m, const struct row *row, kith_time wall_us,
                       struct member *ret_before)
{
    struct ulid id;

    if (row->table != TABLE_ID_MEMBER && row->table != TABLE_ID_VERDICT)
        return false;
    content_release(m->previous);
    m->previous = NULL;
    assert(row->key.len == sizeof(id.b));
    memcpy(id.b, row->key.data, sizeof(id.b));
    struct node *n = find_or_add(m, &id);
    struct member *member = &n->member;

    *ret_before = *member;
    if (row->table == TABLE_ID_MEMBER) {
        apply_member_row(m, n, row);
        n->alive_at_load = n->alive_at_load && member->incarnation == ret_before->incarnation;
    } else {
        apply_verdict(m, n, row, wall_us);
    }
    update_member_state(m, n, is_dead(ret_before), wall_us);
    return row->table == TABLE_ID_MEMBER || member->state != ret_before->state ||
           member->forgotten != ret_before->forgotten;
}

/* ---- reading ---- */

const struct member *members_get(const struct members *m, const struct ulid *id)
{
    struct node *n = find_node(m, id);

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
    struct node *n = first_node(m);

    return n ? &n->member : NULL;
}

const struct member *members_next(const struct members *m, const struct member *member)
{
    struct node *n = node_at(m, ((const struct node *)member)->next);

    return n ? &n->member : NULL;
}

size_t members_alive_count(const struct members *m)
{
    return m->alive_n;
}

size_t members_dead_count(const struct members *m)
{
    return m->dead_n;
}

size_t members_count(const struct members *m)
{
    return m->count;
}

const struct member *members_find_oldest_release(const struct members *m)
{
    const struct member *oldest = NULL;

    for (const struct member *at = members_first(m); at; at = members_next(m, at)) {
        bool counts = at->row && !at->forgotten && at->state != MEMBER_STATE_LEFT;

        if (counts && (!oldest || at->row->feature_level < oldest->row->feature_level))
            oldest = at;
    }
    return oldest;
}

uint32_t members_feature_level(const struct members *m)
{
    const struct member *oldest = members_find_oldest_release(m);

    return oldest ? oldest->row->feature_level : 0;
}

void members_use_path(struct members *m, const struct ulid *id, uint32_t path)
{
    struct node *n = find_node(m, id);

    if (n)
        n->member.path = (uint16_t)path;
}

/* ---- addresses ---- */

uint32_t member_path_count(const struct member *member)
{
    uint32_t n = 0;

    for (uint32_t i = 0; member->row && i < member->row->addrs_n; i++)
        n += member->row->addrs[i].role == ADDR_ROLE_PROBE;
    return n;
}

struct bytes member_uri_of_path(const struct member *member, enum addr_role role, uint32_t path)
{
    struct bytes uri = {0};

    for (uint32_t i = 0; member->row && i < member->row->addrs_n; i++) {
        if (member->row->addrs[i].role != role)
            continue;
        uri = member->row->addrs[i].uri;
        if (path-- == 0)
            break;
    }
    return uri;
}

struct bytes member_uri(const struct member *member, enum addr_role role)
{
    return member_uri_of_path(member, role, member->path);
}
