#include "core/gossip/membership/first_start.h"

#include "core/state/hash.h"
#include "lib/base/plant.h"

#include <string.h>

enum { STORED_FOUNDER = 1, STORED_TOKEN_REUSED = 2 }; /* bits of FIRST_START_LOCAL */

void first_start_load(struct gossip_ctx *core, const struct event_start *start)
{
    for (size_t i = 0; i < start->local_rows_n; i++) {
        struct bytes name = start->local_rows[i].name, value = start->local_rows[i].value;

        if (bytes_equal_str(name, FIRST_START_STORE) && value.len == sizeof(core->store_id))
            memcpy(&core->store_id, value.data, sizeof(core->store_id));
        if (bytes_equal_str(name, FIRST_START_LOCAL) && value.len == 1 && !start->insecure) {
            core->first_start.stage = FIRST_START_WAITS;
            core->first_start.founder = value.data[0] & STORED_FOUNDER;
            core->first_start.token_reused = value.data[0] & STORED_TOKEN_REUSED;
        }
    }
}

void first_start_begin(struct gossip_ctx *core, struct turn *t, bool founder, bool token_reused)
{
    uint8_t byte = founder ? STORED_FOUNDER | (token_reused ? STORED_TOKEN_REUSED : 0) : 0;

    core->first_start.stage = FIRST_START_WAITS;
    core->first_start.founder = founder;
    core->first_start.token_reused = token_reused;
    core->store_id = hash64(ulid_bytes(&core->boot_id)) | 1;
    state_put_local(t->state, bytes_str(FIRST_START_LOCAL), bytes_of(&byte, 1));
    state_put_local(t->state, bytes_str(FIRST_START_STORE),
                    bytes_of(&core->store_id, sizeof(core->store_id)));
}

void first_start_end(struct gossip_ctx *core, struct turn *t)
{
    if (core->first_start.stage == FIRST_START_OVER)
        return;
    core->first_start.stage = FIRST_START_OVER;
    buf_reset(&core->first_start.awaited_seeds);
    state_put_local(t->state, bytes_str(FIRST_START_LOCAL), (struct bytes){0});
}

static bool has_voter_set(const struct turn *t)
{
    return state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY)) != NULL;
}

bool first_start_awaits_seed(const struct gossip_ctx *core, const struct seed *seed)
{
    return core->first_start.stage != FIRST_START_OVER && core->first_start.founder &&
           !ulid_equal(&seed->responder, &core->self) &&
           !gossip_ctx_is_alive(core, &seed->responder);
}

/* No seed can tell whether the cluster that this host has created still exists. */
static void refuse_to_found(struct first_start *f, struct turn *t)
{
    f->founder = false;
    f->stage = FIRST_START_WAITS;
    effect_log(t->out, LOG_WARN_,
               "this host started empty with a founder's token that it has used before, so it "
               "creates no second cluster: run `kith host join ADDR` with another member, or `kith "
               "cluster voters reset` if none is left");
}

void first_start_update(struct gossip_ctx *core, struct turn *t, const struct seeds *seeds)
{
    struct first_start *f = &core->first_start;
    bool is_only_seed = true;

    if (f->stage != FIRST_START_OVER && has_voter_set(t))
        first_start_end(core, t);
    if (f->stage == FIRST_START_OVER || !f->founder)
        return;
    buf_reset(&f->awaited_seeds);
    for (uint32_t i = 0; i < seeds->n; i++) {
        struct seed seed = seeds->list[i];

        if (ulid_is_zero(&seed.responder))
            seed.responder = seeds_alias_responder(seeds, &seed);
        is_only_seed = is_only_seed && ulid_equal(&seed.responder, &core->self);
        if (first_start_awaits_seed(core, &seed))
            buf_printf(&f->awaited_seeds, "%s%s", f->awaited_seeds.len ? ", " : "", seed.uri);
    }
    f->stage = f->awaited_seeds.len ? FIRST_START_WAITS : FIRST_START_MAY_FOUND;
    if (is_only_seed && f->token_reused)
        refuse_to_found(f, t);
    else if ((is_only_seed && gossip_ctx_count_others(core) == 0) || PLANTED(PLANT_FOUNDER_ALONE))
        first_start_end(core, t);
}

static bool can_have_voter_set(const struct gossip_ctx *core)
{
    return members_alive_count(core->members) + members_dead_count(core->members) <= VOTERS_MAX &&
           members_feature_level(core->members) >= FEATURE_VOTERS;
}

bool first_start_must_requery(const struct gossip_ctx *core)
{
    return core->first_start.stage == FIRST_START_WAITS && !can_have_voter_set(core);
}

bool first_start_expects_voters(const struct gossip_ctx *core, const struct turn *t)
{
    return !has_voter_set(t) &&
           (core->first_start.stage != FIRST_START_OVER || can_have_voter_set(core));
}
