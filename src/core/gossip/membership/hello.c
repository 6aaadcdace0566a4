#include "core/gossip/membership/hello.h"

#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/first_start.h"
#include "core/state/revoked_keys.h"
#include "lib/base/mem.h"

#define RELEASE_TABLE_LEVEL 5 /* the first feature level that has table release */

static const struct token_rate key_rate = {ADMIT_HELLOS_KEY, ADMIT_HELLOS_KEY_BURST};
static const struct token_rate total_rate = {ADMIT_HELLOS_ALL, ADMIT_HELLOS_ALL_BURST};

int hello_put_admission(struct turn *t, const struct key32 *curve, const struct admission_row *row)
{
    struct buf value = {0};
    admission_row_encode(&value, row);
    int r = state_put(t->state, TABLE_ID_ADMISSION, bytes_of(curve->b, sizeof(curve->b)),
                      buf_bytes(&value), /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
    return r;
}

static void refuse_hello(struct hello_context *h, struct turn *t, const struct incoming *in,
                         const char *why, bool final)
{
    h->core->counts.hellos_refused++;
    refusal_log_record(&h->core->refusal_log, t, REFUSAL_HELLO, in->from, "hello refused: %s", why);
    struct hello_refused refused = {.why = bytes_str(why), .final = final};
    struct buf payload = {0};
    hello_refused_encode(&payload, &refused);
    post_reply(t->post, t->out, in->route, WIRE_HELLO_REFUSED, buf_bytes(&payload),
               in->envelope->correlation);
    buf_deinit(&payload);
}

/* Appends a table's records while they fit into `bytes_left`. Returns the new count. */
static size_t collect_records(struct turn *t, enum table_id table, struct bytes *records, size_t n,
                              size_t *bytes_left)
{
    const struct row *row = state_first(t->state, table, (struct bytes){0});
    for (; row && n < HELLO_ROWS_MAX; row = state_next(t->state, row, (struct bytes){0})) {
        if (row->record.len > *bytes_left)
            break;
        *bytes_left -= row->record.len;
        records[n++] = row->record;
    }
    return n;
}

/* The response is held back until all pending writes are on disk. Only nodes get the ring's secret and the rows:
 * clients query what they need. */
static void send_hello_ok(struct hello_context *h, struct turn *t, const struct incoming *in,
                          const struct key32 *key, bool node)
{
    bool is_rotated = h->keyring->chain.n > 0;
    struct buf rotations = {0};
    struct bytes *records = mem_alloc(HELLO_ROWS_MAX * sizeof(*records));
    size_t bytes_left = HELLO_ROWS_BYTES;
    size_t n = 0;

    if (node) { /* voters first, so that newcomers cannot mistake themselves for a majority */
        n = collect_records(t, TABLE_ID_VOTERS, records, n, &bytes_left);
        n = collect_records(t, TABLE_ID_ADMISSION, records, n, &bytes_left);
        n = collect_records(t, TABLE_ID_MEMBER, records, n, &bytes_left);
        n = collect_records(t, TABLE_ID_VERDICT, records, n, &bytes_left);
    }
    if (node && is_rotated)
        (void)peer_keyring_serialize(&rotations, h->keyring, t->state, key);

    struct hello_ok ok = {
        .cluster = t->post->cluster,
        .ring_public = is_rotated ? h->keyring->ring.public_key : h->ring_public,
        .rotated = buf_bytes(&rotations),
        .ring_secret = node ? h->ring_secret : (struct key32){{0}},
        .rows = records,
        .rows_n = (uint32_t)n,
        .voters_pending = node && !h->core->insecure && first_start_expects_voters(h->core, t),
    };
    struct buf payload = {0};
    hello_ok_encode(&payload, &ok);
    uint64_t store_token = state_unstored_token(t->state);
    uint64_t previous_wait = effects_wait(t->out, store_token);
    post_reply(t->post, t->out, in->route, WIRE_HELLO_OK, buf_bytes(&payload),
               in->envelope->correlation);
    effects_wait(t->out, previous_wait);
    if (node)
        newcomers_add(&h->core->newcomers, t->now_us, in->route, store_token);
    keys_wipe(payload.data, payload.len);
    buf_deinit(&payload);
    buf_deinit(&rotations);
    mem_free(records);
}

static void admit_sender(struct hello_context *h, struct turn *t, const struct incoming *in,
                         struct bytes certificate, const struct certificate_facts *facts)
{
    struct admission_row row = {
        .id = facts->body.id,
        .kind = facts->body.kind,
        .key = facts->body.key,
        .name = facts->body.name,
        .roles = facts->body.roles,
        .roles_n = facts->body.roles_n,
        .certificate = certificate,
        .admitted_by = h->core->self,
        .admitted_ms = t->wall_us / KITH_MS,
    };
    if (hello_put_admission(t, &facts->curve, &row) != 0) {
        refuse_hello(h, t, in, "this host cannot write now: check its clock, or use another host",
                     false);
        return;
    }
    h->core->counts.hellos_admitted++;
    effect_log(t->out, LOG_INFO_, "admitted %s " BYTES_FMT ", which is at " BYTES_FMT,
               principal_kind_name(row.kind), BYTES_ARG(row.name), BYTES_ARG(in->from));
    send_hello_ok(h, t, in, &facts->curve, row.kind == PRINCIPAL_KIND_NODE);
}

/* One older host turns off releases for the whole cluster, and the next deploy deletes them. A member is never refused,
 * so it can be downgraded. */
static bool is_too_old(const struct hello_context *h, const struct turn *t,
                       const struct hello *hello, const struct certificate_facts *facts)
{
    const struct member *oldest = members_find_oldest_release(h->core->members);

    if (facts->body.kind != PRINCIPAL_KIND_NODE || facts->allows_older ||
        hello->feature_level >= RELEASE_TABLE_LEVEL ||
        (oldest && oldest->row->feature_level < RELEASE_TABLE_LEVEL))
        return false;
    return state_first(t->state, TABLE_ID_RELEASE, (struct bytes){0}) != NULL;
}

static bool is_token_revoked(const struct turn *t, const struct hello *hello, struct arena *mem)
{
    struct grant grant = revoked_keys_read_grant(hello->certificate, mem);

    return revoked_keys_cover_grant(revoked_keys_load(t->state, mem), &grant,
                                    /* used_ms= */ INT64_MAX);
}

static void verify_hello(struct hello_context *h, const struct hello_sender *sender, struct turn *t,
                         const struct incoming *in, const struct hello *hello, struct arena *mem)
{
    struct certificate_facts facts;
    /* An admitted key stays valid after its token has expired or the issuer was rotated. */
    struct certificate_trust trust = h->trust;
    if (!sender->admitted)
        trust.endorser = h->keyring->issuer;
    /* A host that joined after a recovery does not know the issuer of those that were admitted before it. */
    if (h->keyring->recovery)
        trust.issuers[0] = sender->admitted
                               ? revoked_keys_read_grant(hello->certificate, mem).issuer
                               : h->keyring->root;
    int64_t at = sender->admitted ? CERTIFICATE_ANY_TIME : t->wall_us / KITH_MS;
    int problem = certificate_verify(&facts, hello->certificate, &trust, at, mem);
    if (problem != 0)
        refuse_hello(h, t, in, certificate_problem_text(problem), true);
    else if (!keys_equal(&facts.curve, &sender->key) ||
             !ulid_equal(&facts.body.id, &in->envelope->sender))
        refuse_hello(h, t, in, "the certificate does not belong to the key that sent it", true);
    else if (sender->admitted)
        send_hello_ok(h, t, in, &sender->key, facts.body.kind == PRINCIPAL_KIND_NODE);
    else if (is_token_revoked(t, hello, mem))
        refuse_hello(
            h, t, in,
            "the join token was created before a key was revoked: create a new one with `kith cluster join-token`",
            true);
    else if (is_too_old(h, t, hello, &facts))
        refuse_hello(
            h, t, in,
            "the new host's version of Kith lacks releases, which the cluster uses: upgrade it, "
            "or use a token from `kith cluster join-token --allow-older`",
            true);
    else
        admit_sender(h, t, in, hello->certificate, &facts);
}

void hello_receive(struct hello_context *h, const struct hello_sender *sender, struct turn *t,
                   const struct incoming *in)
{
    struct token_bucket *key_bucket = &h->key_buckets[sender->key.b[0] % HELLO_BUCKETS];
    if (in->route == 0 || !h->core->is_member)
        return;
    /* No rate limit: without verification or rows, this costs no more than any other request. */
    if (sender->known_client) {
        send_hello_ok(h, t, in, &sender->key, /* node= */ false);
        return;
    }
    if (members_count(h->core->members) >= HELLO_LARGE_MEMBERS &&
        newcomers_has(&h->core->newcomers, in->route, t->now_us - HELLO_LARGE_INTERVAL))
        return;
    /* With --insecure there are no keys, so only the shared bucket applies. Only loopback can exhaust it. */
    if ((!h->core->insecure &&
         !token_bucket_take(key_bucket, key_rate, t->now_us, 1, /* reserve_permille= */ 0)) ||
        !token_bucket_take(&h->total_bucket, total_rate, t->now_us, 1, /* reserve_permille= */ 0)) {
        refusal_log_record(&h->core->refusal_log, t, REFUSAL_RATE, in->from,
                           "sends hellos faster than the rate limit");
        return;
    }
    struct hello hello;
    struct arena mem = {0};
    struct wire_error err;
    if (hello_decode(&hello, in->payload, &mem, &err) != 0)
        refusal_log_record(&h->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    else if (h->core->insecure)
        send_hello_ok(h, t, in, &sender->key, /* node= */ true);
    else if (sender->revoked)
        refuse_hello(
            h, t, in,
            "this key was revoked: its owner needs a new join token, and a host also an empty data directory",
            true);
    else
        verify_hello(h, sender, t, in, &hello, &mem);
    arena_deinit(&mem);
}
