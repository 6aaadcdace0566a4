#include "core/state/votes.h"

#include "lib/base/arena.h"

/* Returns false if there is no voter set. */
static bool read_voter_set(const struct state *s, struct voters_row *ret, struct arena *mem)
{
    const struct row *row = state_get(s, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY));
    struct wire_error err;

    return row && voters_row_decode(ret, row->value, mem, &err) == 0;
}

bool votes_can_cast(const struct voter *voter, const struct member *m)
{
    if (!m)
        return true;
    if (m->state == MEMBER_STATE_UNKNOWN || m->forgotten)
        return false;
    /* `reset_stamp` is when the host last restarted with an empty state, and `store_id` identifies its on-disk
     * store. */
    return !m->row ||
           (m->row->reset_stamp == voter->reset_stamp &&
            (!m->row->store_id || !voter->store_id || m->row->store_id == voter->store_id));
}

uint32_t votes_voter_count(const struct state *s)
{
    struct arena mem = {0};
    struct voters_row set;
    uint32_t count = read_voter_set(s, &set, &mem) ? set.voters_n : 0;

    arena_deinit(&mem);
    return count;
}

bool votes_is_voter(const struct state *s, const struct member *m)
{
    struct arena mem = {0};
    struct voters_row set;
    bool has = !read_voter_set(s, &set, &mem);

    for (uint32_t i = 0; !has && i < set.voters_n; i++)
        has = ulid_equal(&set.voters[i].node, &m->id) && votes_can_cast(&set.voters[i], m);
    arena_deinit(&mem);
    return has;
}

bool votes_is_in_stalled_set(const struct state *s, const struct members *members,
                             const struct ulid *node)
{
    struct arena mem = {0};
    struct voters_row set;
    uint32_t alive = 0;
    bool listed = false;

    if (!read_voter_set(s, &set, &mem))
        set.voters_n = 0;
    for (uint32_t i = 0; i < set.voters_n; i++) {
        const struct member *m = members_get(members, &set.voters[i].node);

        listed = listed || ulid_equal(&set.voters[i].node, node);
        alive += m && m->state == MEMBER_STATE_ALIVE && votes_can_cast(&set.voters[i], m);
    }
    arena_deinit(&mem);
    return listed && alive <= set.voters_n / 2;
}
