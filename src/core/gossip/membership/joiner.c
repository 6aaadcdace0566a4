#include "core/gossip/membership/joiner.h"

#include "core/gossip/membership/first_start.h"
#include "core/gossip/membership/seeds.h"
#include "core/pki/certificate.h"
#include "lib/base/mem.h"

#include <string.h>

/* Delay from when a newcomer starts to open its connections until its first sync. By then it receives broadcasts. */
#define FIRST_SYNC_DELAY (200 * KITH_MS)

/* All insecure peers default to this cluster id, because they have no keys that distinguish clusters. */
static const struct ulid insecure_cluster = {"\0insecure  kith"};

struct joiner {
    struct gossip_ctx *core;
    struct admit *admit;
    struct rekey *rekey;
    struct self_member *self;
    struct seeds seeds;
    struct buf certificate; /* encoded; empty if there is none */
    struct buf name;
    struct key32 sign_public;
    struct key32 ring_public;
    bool can_send_hello;     /* the credentials for a hello are available */
    struct ulid accepted_by; /* the member that accepted the hello; zero if no sync is pending */
    bool must_announce;      /* this peer has yet to announce itself to that member */
    kith_time warn_at_us;    /* when to warn that no seed has responded */
};

struct joiner *joiner_new(struct gossip_ctx *core, struct admit *admit, struct rekey *rekey,
                          struct self_member *self)
{
    struct joiner *j = mem_alloc(sizeof(*j));
    j->core = core;
    j->admit = admit;
    j->rekey = rekey;
    j->self = self;
    return j;
}

void joiner_free(struct joiner *j)
{
    seeds_deinit(&j->seeds);
    buf_deinit(&j->certificate);
    buf_deinit(&j->name);
    mem_free(j);
}

int joiner_add_seed(struct joiner *j, struct turn *t, struct bytes addr)
{
    return seeds_add_address(&j->seeds, t->now_us, addr);
}

static struct bytes find_local_row(const struct event_start *start, const char *name)
{
    for (size_t i = 0; i < start->local_rows_n; i++) {
        if (bytes_equal_str(start->local_rows[i].name, name))
            return start->local_rows[i].value;
    }
    return (struct bytes){0};
}

static bool load_key(const struct event_start *start, const char *name, struct key32 *ret)
{
    struct bytes value = find_local_row(start, name);
    if (value.len != sizeof(ret->b))
        return false;
    memcpy(ret->b, value.data, sizeof(ret->b));
    return true;
}

static void store_key(struct turn *t, const char *name, const struct key32 *key)
{
    state_put_local(t->state, bytes_str(name), bytes_of(key->b, sizeof(key->b)));
}

/* The public key lets the daemon connect, but not bind. */
static void emit_ring_public(struct turn *t, const struct key32 *public_key)
{
    struct effect effect = {.kind = EFFECT_RING, .ring.ring_public = *public_key};
    effects_add(t->out, &effect);
}

static void set_issuer(struct joiner *j, const struct ulid *cluster, const struct key32 *issuer)
{
    admit_set_issuer(j->admit, cluster, issuer);
    rekey_set_issuer(j->rekey, issuer);
}

static void set_cluster(struct turn *t, const struct ulid *cluster)
{
    t->post->cluster = *cluster;
    state_set_cluster(t->state, cluster);
}

/* Stores the ring's key pair. The sockets may be bound once it is on disk. */
static void become_member(struct joiner *j, struct turn *t, const struct key32 *ring_secret)
{
    store_key(t, "ring/public", &j->ring_public);
    store_key(t, "ring/secret", ring_secret);
    admit_set_ring(j->admit, &j->ring_public, ring_secret);
    rekey_activate(j->rekey, t, &(struct curve_pair){j->ring_public, *ring_secret},
                   state_token(t->state));
    j->core->is_member = true;
}

/* A founder has no peer to admit it, so it writes its own admission row. */
static void join_as_founder(struct joiner *j, struct turn *t, const struct token *token)
{
    struct curve_pair token_pair;
    if (token->rotated.len > 0) {
        keys_curve_pair_from_secret(&token_pair, &token->secret);
        rekey_apply_rotations(j->rekey, t, token->rotated, &token_pair);
        keys_wipe(&token_pair, sizeof(token_pair));
    }
    become_member(j, t, &token->ring_secret);
    struct admission_row row = {
        .id = j->core->self,
        .kind = PRINCIPAL_KIND_NODE,
        .key = j->sign_public,
        .name = buf_bytes(&j->name),
        .certificate = buf_bytes(&j->certificate),
        .admitted_by = j->core->self,
        .admitted_ms = t->wall_us / KITH_MS,
    };
    admit_self(j->admit, t, &row);
}

bool joiner_has_stored_keys(const struct event_start *start)
{
    struct key32 key;
    return load_key(start, "ring/public", &key) && load_key(start, "ring/secret", &key) &&
           load_key(start, "ring/issuer", &key) &&
           find_local_row(start, "cluster/id").len == sizeof(struct ulid);
}

/* Whether the host was given a join token from a key rotation newer than its stored keys. */
static bool has_newer_token(const struct event_start *start)
{
    struct token token;
    struct grant grant;
    struct arena mem = {0};
    bool is_newer = start->token.len > 0 &&
                    token_open(&token, &grant, start->token, /* wall_ms= */ 0, &mem) == 0 &&
                    grant.kind == PRINCIPAL_KIND_NODE &&
                    token.rotation > peer_keyring_stored_count(start) &&
                    bytes_equal(ulid_bytes(&grant.cluster), find_local_row(start, "cluster/id"));
    arena_deinit(&mem);
    return is_newer;
}

/* Starts with the keys that a previous run stored. Returns false if they are missing or outdated. */
static bool start_with_stored_keys(struct joiner *j, struct turn *t,
                                   const struct event_start *start)
{
    struct key32 issuer, secret;
    struct ulid id;
    if (!joiner_has_stored_keys(start) || has_newer_token(start))
        return false;
    (void)load_key(start, "ring/public", &j->ring_public);
    (void)load_key(start, "ring/secret", &secret);
    (void)load_key(start, "ring/issuer", &issuer);
    memcpy(id.b, find_local_row(start, "cluster/id").data, sizeof(id.b));
    set_cluster(t, &id);
    set_issuer(j, &id, &issuer);
    admit_set_ring(j->admit, &j->ring_public, &secret);
    rekey_activate(j->rekey, t, &(struct curve_pair){j->ring_public, secret}, /* wait= */ 0);
    struct bytes certificate = find_local_row(start, "ring/certificate");
    buf_append(&j->certificate, certificate.data, certificate.len);
    j->can_send_hello = certificate.len > 0;
    j->core->is_member = true;
    return true;
}

/* Stores the token's seeds: a member no longer needs its token, but may need the seeds to find the cluster again. */
static void store_token_seeds(struct joiner *j, struct turn *t, const struct token *token)
{
    struct buf all = {0};
    for (uint32_t i = 0; i < token->seeds_n; i++) {
        buf_append(&all, token->seeds[i].data, token->seeds[i].len);
        buf_byte(&all, 0);
    }
    state_put_local(t->state, bytes_str(SEEDS_LOCAL), buf_bytes(&all));
    seeds_add_stored(&j->seeds, t->now_us, buf_bytes(&all));
    buf_deinit(&all);
}

/* Handles a token given to a host that is already a member. Even an expired token may have newer seeds. A token of
 * another cluster causes a warning. */
static void refresh_token_seeds(struct joiner *j, struct turn *t, const struct event_start *start)
{
    struct token token;
    struct grant grant;
    struct arena mem = {0};
    if (token_open(&token, &grant, start->token, /* wall_ms= */ 0, &mem) != 0)
        ; /* a member can ignore an invalid token */
    else if (ulid_equal(&grant.cluster, &t->post->cluster))
        store_token_seeds(j, t, &token);
    else
        effect_log(t->out, LOG_WARN_,
                   "the token is ignored, because this data directory belongs to another cluster: "
                   "to join the token's cluster, set --data to an empty directory");
    arena_deinit(&mem);
}

static void make_certificate(struct joiner *j, struct turn *t, const struct event_start *start,
                             const struct token *token, const struct grant *grant)
{
    struct sign_pair pair = {.public_key = start->sign_public};
    memcpy(pair.secret, start->sign_secret, sizeof(pair.secret));
    struct certificate_subject subject = {
        .id = start->node, .pair = &pair, .name = start->name, .issued_ms = t->wall_us / KITH_MS};
    certificate_make(&j->certificate, token, grant, &subject);
    keys_wipe(&pair, sizeof(pair));
}

/* The admitting peer checks the token's expiry, because this host's clock may be wrong, especially on first boot. No
 * peer checks a founder, so an expired founder's token is downgraded to an ordinary one. */
static int open_token(struct turn *t, const struct event_start *start, struct token *ret,
                      struct grant *ret_grant, struct arena *mem)
{
    int problem = token_open(ret, ret_grant, start->token, t->wall_us / KITH_MS, mem);
    if (problem != TOKEN_EXPIRED)
        return problem;
    problem = token_open(ret, ret_grant, start->token, /* wall_ms= */ 0, mem);
    keys_wipe(&ret->ring_secret, sizeof(ret->ring_secret));
    effect_log(t->out, LOG_WARN_,
               "the token has expired by this host's clock: if the clock is right, the host cannot "
               "join, and needs a new token from `kith cluster join-token`");
    return problem;
}

static void start_with_token(struct joiner *j, struct turn *t, const struct event_start *start)
{
    struct token token;
    struct grant grant;
    struct arena mem = {0};
    int problem = open_token(t, start, &token, &grant, &mem);
    if (problem == 0 && grant.kind != PRINCIPAL_KIND_NODE) {
        effect_log(t->out, LOG_ERROR_,
                   "cannot join: this token is for a person or an application; create a join token "
                   "with `kith cluster join-token`");
    } else if (problem != 0) {
        effect_log(t->out, LOG_ERROR_, "cannot join: %s", token_problem_text(problem));
    } else {
        make_certificate(j, t, start, &token, &grant);
        j->ring_public = token.ring_public;
        j->can_send_hello = true;
        set_cluster(t, &grant.cluster);
        set_issuer(j, &grant.cluster, &grant.issuer);
        state_put_local(t->state, bytes_str("cluster/id"), ulid_bytes(&grant.cluster));
        store_key(t, "ring/issuer", &grant.issuer);
        state_put_local(t->state, bytes_str("ring/certificate"), buf_bytes(&j->certificate));
        if (!joiner_has_stored_keys(start))
            first_start_begin(j->core, t, /* founder= */ !key32_is_zero(&token.ring_secret),
                              start->token_reused);
        if (key32_is_zero(&token.ring_secret))
            emit_ring_public(t, &j->ring_public);
        else
            join_as_founder(j, t, &token);
        store_token_seeds(j, t, &token);
    }
    arena_deinit(&mem);
}

/* A host that restarted empty or has outdated keys must send a hello first, so it uses the members it knows as
 * seeds. */
static void add_members_as_seeds(struct joiner *j, struct turn *t)
{
    const struct member *m = members_first(j->core->members);

    for (int n = 0; m && n < JOINER_MEMBER_SEEDS; m = members_next(j->core->members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_PROBE);

        if (ulid_equal(&m->id, &j->core->self) || m->state != MEMBER_STATE_ALIVE || uri.len == 0)
            continue;
        (void)seeds_add(&j->seeds, t->now_us, uri);
        n++;
    }
}

void joiner_start(struct joiner *j, struct turn *t, const struct event_start *start)
{
    buf_append(&j->name, start->name.data, start->name.len);
    j->sign_public = start->sign_public;
    seeds_start(&j->seeds, start);
    first_start_load(j->core, start);
    if (start->insecure) {
        set_cluster(t, ulid_is_zero(&start->cluster) ? &insecure_cluster : &start->cluster);
        j->can_send_hello = true;
        j->core->is_member = true;
    } else if (start_with_stored_keys(j, t, start)) {
        seeds_add_stored(&j->seeds, t->now_us, find_local_row(start, SEEDS_LOCAL));
        if (start->token.len > 0)
            refresh_token_seeds(j, t, start);
    } else if (start->token.len > 0) {
        start_with_token(j, t, start);
    } else {
        effect_log(t->out, LOG_ERROR_,
                   "cannot join: no token was given and this data directory belongs to no cluster; "
                   "create a token with `kith cluster join-token`");
    }
    for (uint32_t i = 0; i < start->seeds_n; i++)
        (void)seeds_add(&j->seeds, t->now_us, start->seeds[i]);
    if (j->core->forgotten_stamp != 0 || !j->core->is_member)
        add_members_as_seeds(j, t);
    seeds_stagger(&j->seeds, t->now_us, t->rng);
    first_start_update(j->core, t, &j->seeds);
    bool may_wait = j->can_send_hello && (j->seeds.n > 0 || !j->core->is_member);
    j->warn_at_us = may_wait ? t->now_us + JOINER_WARN_AFTER : KITH_NEVER;
}

static void handle_hello_refused(struct joiner *j, struct turn *t, const struct incoming *in)
{
    struct hello_refused r;
    struct arena mem = {0};
    struct wire_error err;
    if (hello_refused_decode(&r, in->payload, &mem, &err) == 0) {
        refusal_log_record(&j->core->refusal_log, t, REFUSAL_HELLO, in->from,
                           "refuses to admit this host: " BYTES_FMT, BYTES_ARG(r.why));
        struct seed *seed = seeds_find(&j->seeds, in->from);
        if (r.final && seed)
            seed->next_check_us = t->now_us + SEEDS_REFUSED_DELAY;
    }
    arena_deinit(&mem);
}

/* Schedules an immediate announcement to the member that accepted the hello, and a sync for the rows that hello_ok
 * does not carry. A peer that knew no members delays opening its connections, and syncs only afterwards so that it
 * misses no update in between. */
static void schedule_first_sync(struct joiner *j, const struct turn *t, const struct incoming *in)
{
    struct gossip_ctx *c = j->core;
    if (members_alive_count(c->members) <= 1) {
        c->connect_after_us = t->now_us + NEWCOMERS_CONNECT_DELAY;
        c->connect_after_max_us = t->now_us + NEWCOMERS_CONNECT_DELAY_MAX;
        buf_reset(&c->seed_uri);
        buf_append(&c->seed_uri, in->from.data, in->from.len);
    }
    j->accepted_by = in->who.id;
    j->must_announce = true;
}

static kith_time first_sync_at_us(const struct joiner *j)
{
    if (ulid_is_zero(&j->accepted_by))
        return KITH_NEVER;
    return j->core->connect_after_us == 0 ? 0 : j->core->connect_after_us + FIRST_SYNC_DELAY;
}

/* A seed has accepted the hello. Stores the ring's secret if this peer is not a member yet, and merges the
 * membership rows. */
static void handle_hello_ok(struct joiner *j, struct turn *t, const struct incoming *in)
{
    struct hello_ok ok;
    struct arena mem = {0};
    struct wire_error err;
    bool secret_missing = false;
    struct seed *seed = seeds_find(&j->seeds, in->from);
    if (hello_ok_decode(&ok, in->payload, &mem, &err) != 0) {
        refusal_log_record(&j->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    } else if (seed && ulid_equal(&ok.cluster, &t->post->cluster)) {
        seeds_record_response(seed, t->now_us, &in->who.id);
        rekey_apply_rotations(j->rekey, t, ok.rotated, /* recipient= */ NULL);
        if (!j->core->is_member) {
            const struct key32 *ring =
                ok.rotated.len > 0 ? &rekey_keyring(j->rekey)->ring.public_key : &j->ring_public;
            secret_missing = key32_is_zero(&ok.ring_secret) || !keys_equal(&ok.ring_public, ring);
            if (!secret_missing)
                become_member(j, t, &ok.ring_secret);
        }
        if (!secret_missing)
            schedule_first_sync(j, t, in);
        for (uint32_t i = 0; !secret_missing && i < ok.rows_n; i++)
            (void)state_merge(t->state, ok.rows[i]); /* outdated rows are ignored */
        if (!secret_missing && !ok.voters_pending)
            first_start_end(j->core, t);
        first_start_update(j->core, t, &j->seeds);
    }
    arena_deinit(&mem);
}

bool joiner_receive(struct joiner *j, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind == WIRE_HELLO_OK)
        handle_hello_ok(j, t, in);
    else if (in->envelope->kind == WIRE_HELLO_REFUSED)
        handle_hello_refused(j, t, in);
    else
        return false;
    if (j->core->first_start.awaited_seeds.len == 0)
        j->warn_at_us = KITH_NEVER;
    return true;
}

/* The correlation id is the seed's index plus 1, so that joiner_receive_own() can identify a seed that leads back to
 * this peer. */
static void send_hello(struct joiner *j, struct turn *t, struct seed *s)
{
    struct hello hello = {.certificate = buf_bytes(&j->certificate),
                          .name = buf_bytes(&j->name),
                          .feature_level = FEATURE_LEVEL};
    struct buf payload = {0};
    hello_encode(&payload, &hello);
    post_send(t->post, t->out, bytes_str(s->uri), WIRE_HELLO, buf_bytes(&payload),
              /* correlation= */ (uint64_t)(s - j->seeds.list) + 1);
    buf_deinit(&payload);
    j->core->counts.hellos_sent++;
}

void joiner_receive_own(struct joiner *j, struct turn *t, const struct envelope *own)
{
    if (own->kind != WIRE_HELLO || own->correlation == 0 || own->correlation > j->seeds.n)
        return;
    seeds_record_response(&j->seeds.list[own->correlation - 1], t->now_us, &j->core->self);
    first_start_update(j->core, t, &j->seeds);
}

/* Other hosts are still joining: delay this peer's connections so that their handshakes go first. */
static void postpone_connections(struct gossip_ctx *c, kith_time now_us)
{
    if (now_us < c->connect_after_us)
        c->connect_after_us =
            kith_time_min(now_us + NEWCOMERS_CONNECT_DELAY, c->connect_after_max_us);
}

void joiner_on_change(struct joiner *j, struct turn *t, const struct ulid *member)
{
    if (member && j->core->frame_from_seed)
        postpone_connections(j->core, t->now_us);
    if (j->core->first_start.stage == FIRST_START_OVER)
        return;
    first_start_update(j->core, t, &j->seeds);
    if (!member || !gossip_ctx_is_alive(j->core, member))
        return;
    for (uint32_t i = 0; i < j->seeds.n; i++) { /* the member may be an awaited seed */
        struct seed *seed = &j->seeds.list[i];

        if (first_start_awaits_seed(j->core, seed))
            seed->next_check_us =
                kith_time_min(seed->next_check_us, t->now_us + JOINER_RETRY_DELAY);
    }
}

/* Repeats hourly until a seed responds. */
static void warn_no_seed(struct joiner *j, struct turn *t)
{
    struct buf names = {0};
    if (members_alive_count(j->core->members) <= 1 && seeds_list_unreachable(&j->seeds, &names))
        effect_log(
            t->out, LOG_WARN_,
            "%s: none of the seeds answers (%s); check that kithd runs there and that no firewall "
            "blocks its ports. After `kith cluster rotate` this host may need a new token",
            j->core->is_member ? "this host is alone" : "cannot join yet", buf_cstr(&names));
    else if (!j->core->is_member && seeds_all_lead_to(&j->seeds, &j->core->self))
        effect_log(t->out, LOG_WARN_,
                   "cannot join yet: this host is its only seed; add another with --seed or `kith "
                   "host join ADDR`");
    if (j->core->first_start.awaited_seeds.len > 0)
        effect_log(
            t->out, LOG_WARN_,
            "this host started empty and waits for its seeds (%s): until all of them answer, "
            "it runs no jobs and grants no locks. If the cluster is new and they will not "
            "come, run `kith cluster voters reset`",
            buf_cstr(&j->core->first_start.awaited_seeds));
    buf_deinit(&names);
    j->warn_at_us = t->now_us + KITH_HOUR;
}

static void try_seed(struct joiner *j, struct turn *t, struct seed *s)
{
    struct gossip_ctx *c = j->core;
    bool may_retry = seeds_may_retry(s, c->members, t->rng);
    bool has_no_member = c->is_member && seeds_needs_hello(&j->seeds, s, c->members, t->now_us);
    bool needs_response =
        !c->is_member || first_start_awaits_seed(c, s) || first_start_must_requery(c);

    if (needs_response || (has_no_member && may_retry))
        send_hello(j, t, s);
    seeds_reschedule(s, t->now_us, needs_response || has_no_member, c->is_member, t->rng);
}

/* A newcomer uses the connection of its hello. A returning member uses a regular, lasting connection. */
static void announce_self(struct joiner *j, struct turn *t)
{
    j->must_announce = false;
    if (j->core->connect_after_us > t->now_us)
        self_member_send_to_seed(j->self, t, buf_bytes(&j->core->seed_uri));
    else
        self_member_send_row(j->self, t,
                             gossip_ctx_member_uri(j->core, &j->accepted_by, ADDR_ROLE_BULK));
}

void joiner_on_time(struct joiner *j, struct turn *t)
{
    if (t->now_us >= j->warn_at_us)
        warn_no_seed(j, t);
    if (j->must_announce)
        announce_self(j, t);
    if (t->now_us >= first_sync_at_us(j)) {
        struct bytes uri = gossip_ctx_member_uri(j->core, &j->accepted_by, ADDR_ROLE_BULK);
        if (uri.len > 0)
            sync_with(j->core->sync, t, uri);
        j->accepted_by = (struct ulid){{0}};
    }
    for (uint32_t i = 0; j->can_send_hello && !j->core->leaving && i < j->seeds.n; i++) {
        if (j->seeds.list[i].next_check_us <= t->now_us)
            try_seed(j, t, &j->seeds.list[i]);
    }
}

kith_time joiner_deadline(const struct joiner *j)
{
    kith_time at_us = first_sync_at_us(j);
    if (j->must_announce)
        return 0;
    if (j->can_send_hello && !j->core->leaving)
        at_us = kith_time_min(at_us, seeds_deadline(&j->seeds));
    return kith_time_min(at_us, j->warn_at_us);
}
