#include "core/control/kv/paxos/voters_reset.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/kv/paxos/voter_reconfig.h"
#include "core/state/journal.h"

#define NAMES_BYTES 256u /* so that the warning always fits into the response */
#define RISKS                                                                                      \
    "If the missing voters still run, or start again where they cannot reach this host, they "     \
    "remain a second majority: locks, jobs and services with `partition: quorum` can then run "    \
    "twice. Acknowledged writes that only the missing voters have are lost. Make sure that they "  \
    "are off and stay off, then run `kith cluster voters reset --force` on one host"

/* This host first, so that it is included in a cluster of any size. */
static uint32_t list_alive(const struct context *c, const struct member *self, struct voter *ret)
{
    uint32_t n = 0;

    ret[n++] = voter_from_member(self);
    for (const struct member *m = members_first(c->catalog.members); m && n < VOTERS_MAX;
         m = members_next(c->catalog.members, m)) {
        if (m != self && m->state == MEMBER_STATE_ALIVE && m->row && !m->row->resigns &&
            m->row->feature_level >= FEATURE_VOTERS)
            ret[n++] = voter_from_member(m);
    }
    return n;
}

static const char *names_of(const struct context *c, const struct voters_row *set,
                            struct arena *mem)
{
    struct buf names = {0};
    uint32_t i = 0;

    for (; i < set->voters_n && names.len < NAMES_BYTES; i++)
        buf_printf(&names, "%s" BYTES_FMT, i ? ", " : "",
                   BYTES_ARG(node_name(&c->catalog, &set->voters[i].node)));
    if (i < set->voters_n)
        buf_printf(&names, " and %u more", set->voters_n - i);
    const char *ret = arena_printf(mem, "%s", buf_cstr(&names));

    buf_deinit(&names);
    return ret;
}

static bool write_set(struct context *c, struct turn *t, const struct voters_row *set)
{
    struct bytes key = bytes_str(VOTERS_KEY);
    struct buf value = {0};

    voters_row_encode(&value, set);
    int r = context_put(c, t, TABLE_ID_VOTERS, key, buf_bytes(&value),
                        state_major(t->state, TABLE_ID_VOTERS, key) + VOTERS_RESET_VERSION_STEP);

    buf_deinit(&value);
    c->dirty = true;
    return r == 0;
}

static void reset_voter_set(struct context *c, struct turn *t, const struct incoming *in,
                            const struct member *self, bool force, struct arena *mem)
{
    struct voter list[VOTERS_MAX];
    struct voters_row set = {.number = c->catalog.voters.sequence + 1, .voters = list};

    set.voters_n = list_alive(c, self, list);
    const char *names = names_of(c, &set, mem);

    if (!force) {
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            "nothing was changed. This would reduce the voters to %s, without the consent of a majority. " RISKS,
            names);
        return;
    }
    if (!write_set(c, t, &set)) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot write now: try another");
        return;
    }
    struct done done = {.text = bytes_str(arena_printf(mem, "the voters are now %s", names))};
    struct buf out = {0};

    journal_add(t->journal, t->wall_us / KITH_MS, "voters-reset", self->row->name,
                BYTES_FMT " overrode the majority: the voters are now %s", BYTES_ARG(in->who.name),
                names);
    effect_log(t->out, LOG_WARN_, "an operator overrode the majority: the voters are now %s",
               names);
    done_encode(&out, &done);
    turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

void voters_reset_receive(struct context *c, struct turn *t, const struct incoming *in)
{
    const struct member *self = members_get(c->catalog.members, &c->self);
    struct reset_voters request;
    struct wire_error err;
    struct arena mem = {0};

    if (reset_voters_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!self || !self->row)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined its cluster yet");
    else if (quorum_has_majority(quorum_of(&c->catalog)))
        turn_fail(
            t, in, FAIL_CODE_REJECTED, "%s",
            quorum_describe(&mem, &c->catalog, "no reset is needed, a majority is alive: ", ""));
    else
        reset_voter_set(c, t, in, self, request.force, &mem);
    arena_deinit(&mem);
}
