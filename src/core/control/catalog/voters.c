#include "core/control/catalog/voters.h"

#include "core/control/catalog/catalog.h"
#include "core/control/catalog/service_status.h"
#include "lib/base/plant.h"

#include <string.h>

void voters_on_row(struct voters *v, const struct row *row)
{
    struct arena mem = {0};
    struct voters_row decoded;
    struct wire_error err;

    if (row->table == TABLE_ID_VOTERS && bytes_equal_str(row->key, VOTERS_KEY) &&
        !voters_row_decode(&decoded, row->value, &mem, &err)) {
        v->version = row->version.minor;
        v->sequence = decoded.number;
        v->n = decoded.voters_n;
        memcpy(v->list, decoded.voters, decoded.voters_n * sizeof(*v->list));
        memset(v->scores, 0, sizeof(v->scores));
    }
    arena_deinit(&mem);
}

uint32_t voters_find(const struct voters *v, const struct ulid *node)
{
    uint32_t i = 0;

    while (i < v->n && !ulid_equal(&v->list[i].node, node))
        i++;
    return i;
}

enum first_start_stage voters_start_stage(const struct catalog *c)
{
    return c->voters.first_start && !c->voters.version ? c->voters.first_start->stage
                                                       : FIRST_START_OVER;
}

bool voters_can_vote(const struct catalog *c, const struct ulid *node)
{
    const struct member *m = members_get(c->members, node);
    uint32_t at = voters_find(&c->voters, node);

    if (c->voters.version)
        return at < c->voters.n && votes_can_cast(&c->voters.list[at], m);
    return m && m->row &&
           (ulid_equal(node, &c->self) ||
            (!m->forgotten && (m->state == MEMBER_STATE_ALIVE || m->state == MEMBER_STATE_DEAD)));
}

/* ---- quorum ---- */

static bool has_left(const struct catalog *c, const struct ulid *node)
{
    const struct member *m = members_get(c->members, node);

    return m && m->state == MEMBER_STATE_LEFT && !ulid_equal(node, &c->self);
}

/* Every listed voter counts towards the size of a majority, whatever its state. Start with *at = 0. */
static const struct ulid *next_listed_voter(const struct catalog *c, uint32_t *at)
{
    /* A deliberate bug that tests can enable (plant.h). */
    while (PLANTED(PLANT_LEAVER_UNCOUNTED) && *at < c->voters.n &&
           has_left(c, &c->voters.list[*at].node))
        ++*at;
    return *at < c->voters.n ? &c->voters.list[(*at)++].node : NULL;
}

static const struct ulid *next_voting_member(const struct catalog *c, const struct member **m)
{
    do
        *m = *m ? members_next(c->members, *m) : members_first(c->members);
    while (*m && !voters_can_vote(c, &(*m)->id));
    return *m ? &(*m)->id : NULL;
}

struct voter_walk {
    uint32_t at;
    const struct member *member;
};

static const struct ulid *next_voter(const struct catalog *c, struct voter_walk *w)
{
    return c->voters.version ? next_listed_voter(c, &w->at) : next_voting_member(c, &w->member);
}

static bool is_live_voter(const struct catalog *c, const struct ulid *node)
{
    return node_is_alive(c, node) && voters_can_vote(c, node);
}

struct quorum quorum_of(const struct catalog *c)
{
    struct voter_walk w = {0};
    struct quorum q = {.bootstrapping = voters_start_stage(c) != FIRST_START_OVER};
    const struct ulid *node;

    while ((node = next_voter(c, &w)) != NULL) {
        q.total++;
        q.alive += is_live_voter(c, node);
    }
    return q;
}

/* -- messages -- */

#define NAMED_MAX 8u /* names per list; the rest are only counted */

static void print_voters(struct buf *out, const struct catalog *c, bool live, const char *before)
{
    struct voter_walk w = {0};
    const struct ulid *node;
    uint32_t n = 0;

    while ((node = next_voter(c, &w)) != NULL) {
        if (is_live_voter(c, node) != live || ++n > NAMED_MAX)
            continue;
        buf_printf(out, "%s" BYTES_FMT, n == 1 ? before : ", ",
                   BYTES_ARG(node_display_name(c, node)));
        if (!live && node_is_alive(c, node))
            buf_str(out, " (back, but without its vote)");
    }
    if (n > NAMED_MAX)
        buf_printf(out, " and %u more", n - NAMED_MAX);
}

static void print_first_start(struct buf *out, const struct first_start *f)
{
    buf_str(out, "this host started empty and has no voter set yet");
    if (f->awaited_seeds.len)
        buf_printf(out, ": it waits for its seeds " BYTES_FMT,
                   BYTES_ARG(buf_bytes(&f->awaited_seeds)));
}

const char *quorum_describe(struct arena *mem, const struct catalog *c, const char *before,
                            const char *after)
{
    struct quorum q = quorum_of(c);
    struct buf text = {0};

    if (!q.total) {
        buf_str(&text, "this host has not joined its cluster yet");
    } else if (q.bootstrapping) {
        print_first_start(&text, c->voters.first_start);
    } else {
        buf_printf(&text, "%u of %u voters are alive", q.alive, q.total);
        print_voters(&text, c, /* live= */ true, ": ");
        print_voters(&text, c, /* live= */ false, "; unreachable: ");
    }
    if (q.total && !quorum_has_majority(q))
        buf_str(&text, " (if hosts are permanently lost, see `kith cluster voters reset`)");
    const char *ret = arena_printf(mem, "%s%s%s", before, buf_cstr(&text), after);

    buf_deinit(&text);
    return ret;
}
