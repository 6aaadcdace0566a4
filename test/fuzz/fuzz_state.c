/*
 * Input from other peers: valid, corrupt or invented records of all kinds, and anti-entropy frames. Afterwards the
 * digest must match the stored rows. A modified signed record must never verify.
 */
#include "core/pki/keys.h"
#include "core/state/rows_internal.h"
#include "core/state/signature.h"
#include "core/state/sync.h"
#include "rows.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    const uint8_t *data;
    size_t left;
};

static uint8_t take(struct input *in)
{
    if (in->left == 0)
        return 0;
    in->left--;
    return *in->data++;
}

static struct bytes take_bytes(struct input *in)
{
    size_t len = take(in);

    if (len > in->left)
        len = in->left;
    struct bytes b = bytes_of(in->data, len);
    in->data += len;
    in->left -= len;
    return b;
}

/* A good record, of which some bytes may be changed. */
static void make_record(struct input *in, struct buf *out)
{
    struct rng rng;

    rng_seed(&rng, take(in));
    random_record(out, &rng, WALL);
    for (int i = take(in) % 4; i > 0; i--) {
        size_t at = take(in);

        if (at < out->len)
            out->data[at] = take(in);
    }
}

static void receive(struct sync *sync, struct turn *t, uint8_t kind, struct bytes payload)
{
    struct envelope envelope = {.kind = (uint16_t)(WIRE_SYNC_COMPARE + kind % 8), .correlation = 1};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE},
                          .envelope = &envelope,
                          .payload = payload,
                          .route = 1};

    assert(sync_receive(sync, t, &in));
}

static void one_step(struct input *in, struct state *s, struct sync *sync, struct turn *t)
{
    struct buf record = {0};
    uint8_t what = take(in);

    if (what < 128) {
        make_record(in, &record);
        (void)state_merge(s, buf_bytes(&record));
    } else if (what < 160) {
        (void)state_merge(s, take_bytes(in));
    } else if (what < 240) {
        receive(sync, t, what, take_bytes(in));
    } else {
        state_begin_step(s, WALL + what * KITH_SEC, 0);
        state_on_timer(s);
    }
    buf_deinit(&record);
}

static void check_digest(const struct state *s)
{
    uint64_t digest = 0;
    size_t count = 0;

    for (uint32_t i = 1; i < TABLE_COUNT; i++) {
        struct table_walk walk;
        struct content *c = table_walk(&walk, state_table(s), (enum table_id)i);

        for (; c; c = table_walk_next(&walk), count++)
            digest ^= c->digest.hash;
    }
    assert(digest == state_digest(s) && count == state_count(s));
}

/* The input is laid over a signed record from some place on, and may go beyond its end. */
static void check_signature(struct input in)
{
    static struct signature_cache memo;
    static struct sign_pair pair;
    static struct arena kept;
    static struct bytes good[3];
    struct arena mem = {0};
    struct buf record = {0};
    int64_t at_ms;

    if (good[0].len == 0) {
        record_encode(&record, &(struct record){.namespace = bytes_str(STATE_NAMESPACE),
                                                .table = TABLE_ID_COORD,
                                                .origin = id_of(1)});
        good[0] = good[1] = good[2] = buf_bytes(&record);
        keys_make_sign_pair(&pair, &(struct key32){{1}});
        signature_make(good, 3, WALL / KITH_MS, pair.secret, &kept);
        buf_reset(&record);
    }
    buf_append(&record, good[2].data, good[2].len);
    size_t at = take(&in) % record.len;
    for (struct bytes over = take_bytes(&in); over.len > 0; over.data++, over.len--, at++) {
        if (at == record.len)
            buf_byte(&record, 0);
        record.data[at] = *over.data;
    }
    bool passes = signature_check(buf_bytes(&record), &pair.public_key, &memo, &mem, &at_ms) == 0;
    assert(passes == bytes_equal(buf_bytes(&record), good[2]));
    buf_deinit(&record);
    arena_deinit(&mem);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    struct state *s = node_new(1);
    struct members *members = members_new();
    struct sync *sync = sync_new(members);
    struct effects out = {0};
    struct post post = {.cluster = id_of(200), .self = id_of(1), .boot = id_of(9)};
    struct turn t = {.state = s, .out = &out, .post = &post};

    check_signature(in);
    while (in.left > 0) {
        one_step(&in, s, sync, &t);
        effects_reset(&out);
    }
    check_digest(s);
    effects_deinit(&out);
    sync_free(sync);
    members_free(members);
    state_free(s);
    return 0;
}
