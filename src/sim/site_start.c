#include "sim/site_internal.h"

#include "base/mem.h"
#include "pki/token.h"

#include <string.h>

void site_make_token(struct site *s)
{
    struct site_world *w = s->w;
    struct key32 seed = {0};
    rng_bytes(w->rng, seed.b, sizeof(seed.b));
    struct bytes seeds[3];
    uint32_t seeds_n = 0;
    struct token_request request = {
        .issuer = &w->issuer,
        .cluster = w->cluster,
        .seed = seed,
        .kind = PRINCIPAL_KIND_NODE,
        .issued_ms = SITE_WALL_START / KITH_MS,
        .expires_ms = (SITE_WALL_START + 24 * KITH_HOUR) / KITH_MS,
        .ring_public = w->ring.public_key,
        .seeds = seeds,
        .seeds_n = seeds_n,
    };
    if (s->founder)
        request.ring_secret = w->ring.secret;
    ulid_next(&s->ulids, &request.id, SITE_WALL_START, w->rng);
    buf_reset(&s->token);
    token_make(&s->token, &request);
}

void site_make_start(struct site *s, struct event *ret, struct start_lists *lists)
{
    static const enum addr_role roles[] = {ADDR_ROLE_PROBE, ADDR_ROLE_PUB, ADDR_ROLE_BULK};
    struct site_world *w = s->w;
    uint32_t seeds_n = 0;
    for (size_t i = 0; i < 3 * (size_t)w->ways; i++)
        lists->addrs[i] = (struct member_addr){.role = roles[i % 3], .uri = bytes_str(s->uris[i])};
    for (uint32_t i = 0; i < w->sites_n && i < 3; i++)
        lists->seeds[seeds_n++] = bytes_str(w->sites[i]->uris[0]);
    *ret = (struct event){.kind = EVENT_START};
    ret->start = (struct event_start){
        .node = s->node,
        .boot = s->boot,
        .name = bytes_str(s->name),
        .host = bytes_str(s->host),
        .addrs = lists->addrs,
        .addrs_n = 3 * w->ways,
        .seeds = lists->seeds,
        .seeds_n = seeds_n,
        .capacity = {.cpu_millis = 64000, .memory_bytes = 64ull << 30, .disk_bytes = 1ull << 40},
        .port_low = 20000,
        .port_high = 20200,
        .sign_public = s->sign.public_key,
        .version = bytes_str("sim"),
        .tombstones_us = w->warm ? 0 : SITE_TOMBSTONES,
        .vote_away_us = w->replaces || w->churn ? SITE_VOTE_AWAY : 0,
    };
    memcpy(ret->start.sign_secret, s->sign.secret, sizeof(ret->start.sign_secret));
    if (w->warm) {
        ret->start.insecure = true;
        ret->start.cluster = w->cluster;
    } else {
        ret->start.token = buf_bytes(&s->token);
    }
}

void site_load_base(struct site *s, struct event_start *ret, struct arena *mem)
{
    const struct disk_base *base = s->w->base;
    struct bytes *records = arena_array(mem, base->count, sizeof(*records));
    for (size_t i = 0; i < base->count; i++) {
        struct bytes key = base->records[i].key;
        if (memcmp(key.data + key.len - sizeof(s->node.b), s->node.b, sizeof(s->node.b)) != 0)
            records[ret->records_n++] = base->records[i].value;
    }
    ret->records = records;
}

void site_foresee(struct site *s, struct buf *ret_key, struct buf *ret_value)
{
    struct event event;
    struct start_lists lists;
    struct effects effects = {0};
    struct peer *peer = peer_new(s->w->contents);
    ulid_next(&s->ulids, &s->boot, site_wall(s, 0), s->w->rng);
    site_make_start(s, &event, &lists);
    event.wall_us = site_wall(s, 0);
    struct event active = {.kind = EVENT_TIME, .wall_us = event.wall_us};
    if (peer_step(peer, &event, &effects) != 0 || peer_step(peer, &active, &effects) != 0)
        check_violation(s->w->check, s->index, 0, "peer_step failed");
    for (size_t i = 0; i < effects.count; i++) {
        const struct effect *e = &effects.items[i];
        for (uint32_t k = 0; e->kind == EFFECT_STORE && k < e->store.writes_n; k++) {
            const struct store_write *w = &e->store.writes[k];
            if (w->local || w->key.data[0] != TABLE_ID_MEMBER)
                continue;
            buf_append(ret_key, w->key.data, w->key.len);
            buf_append(ret_value, w->value.data, w->value.len);
        }
    }
    effects_deinit(&effects);
    peer_free(peer);
}
