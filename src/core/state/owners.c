#include "core/state/owners.h"

#include "core/state/hash.h"
#include "core/state/state_internal.h"
#include "lib/base/mem.h"

#include <sodium.h>
#include <string.h>

#define SWEEP_MIN 16u /* originals checked per sweep, plus twice the number newly added */

/* The signature fields of a member row. `signs_since` is the first incarnation in which the node signed. */
struct signer {
    struct key32 key;
    uint64_t signs_since, incarnation;
};

struct owners {
    uint8_t secret[SIGNATURE_SECRET_BYTES];
    uint64_t signs_since;
    struct signature_cache *cache; /* owned, unless the contents are shared */
    struct content *member;        /* reference to the member row of the last lookup, or NULL */
    struct signer signer;          /* cached from `member` */
    /* References to the unsigned originals of signed records. Other modules may have referenced them before signing.
     * Those modules expect a row to stay readable for the rest of the step after they release it, as it does while
     * the state holds it. */
    struct content **originals;
    size_t originals_n, originals_cap, sweep_cursor, originals_added;
    /* Sweep in the next step. Sweeping after every frame of a burst would cost a cache line per original. */
    bool sweep_due;
    struct arena mem; /* scratch for one verification or one signature */
};

void owners_free(struct state *s)
{
    if (!s->owners)
        return;
    sodium_memzero(s->owners->secret, sizeof(s->owners->secret));
    if (!s->config.shared)
        mem_free(s->owners->cache);
    content_release(s->owners->member);
    while (s->owners->originals_n)
        content_release(s->owners->originals[--s->owners->originals_n]);
    mem_free(s->owners->originals);
    arena_deinit(&s->owners->mem);
    mem_free(s->owners);
}

bool owners_table_is_signed(enum table_id table)
{
    return table_rule(table) == RULE_OWN && table != TABLE_ID_COMMAND_EVENT;
}

/* ---- signing keys ---- */

static bool is_member_row(const struct row *row)
{
    return row->table == TABLE_ID_MEMBER && bytes_equal_str(row->ns, STATE_NAMESPACE);
}

/* Returns false if the member row names no key. */
static bool read_signer(struct owners *o, const struct row *member, struct signer *ret)
{
    struct member_row decoded;
    struct wire_error err;

    if (row_is_tombstone(member) ||
        wire_decode_lenient(&decoded, &member_row_struct, member->value, &o->mem, &err) != 0)
        return false;
    *ret = (struct signer){decoded.signer, decoded.signs_since, member->version.major};
    return !key32_is_zero(&decoded.signer);
}

static bool find_signer(struct state *s, const struct ulid *node, struct signer *ret)
{
    struct owners *o = s->owners;
    struct content *c =
        table_find(&s->table, TABLE_ID_MEMBER, bytes_str(STATE_NAMESPACE), ulid_bytes(node));

    if (!c)
        return false;
    if (c != o->member) {
        content_release(o->member);
        o->member = content_reference(c);
        o->signer = (struct signer){0};
        (void)read_signer(o, content_row(c, &o->mem), &o->signer);
    }
    *ret = o->signer;
    return !key32_is_zero(&ret->key);
}

/* Returns 0, STATE_UNPROVEN if no admission of the key has arrived yet, or STATE_FORGED if the key is invalid or
 * belongs to another node. */
static int check_admission(struct state *s, const struct ulid *node, const struct key32 *key)
{
    struct admission_row decoded;
    struct wire_error err;
    struct key32 curve;
    struct row row;

    if (crypto_sign_ed25519_pk_to_curve25519(curve.b, key->b) != 0)
        return STATE_FORGED;
    if (!state_get_into(s, TABLE_ID_ADMISSION, bytes_of(curve.b, sizeof(curve.b)), &row) ||
        wire_decode_lenient(&decoded, &admission_row_struct, row.value, &s->owners->mem, &err) != 0)
        return STATE_UNPROVEN;
    return ulid_equal(&decoded.id, node) ? 0 : STATE_FORGED;
}

/* ---- verification ---- */

static int verify_row(struct owners *o, const struct row *row, const struct signer *signer,
                      int64_t *ret_ms)
{
    return signature_check(row->record, &signer->key, o->cache, &o->mem, ret_ms);
}

static int refuse_row(struct state *s, const struct row *row, enum owners_refusal reason)
{
    struct refused_row *refused = arena_alloc(s->views, sizeof(*refused));

    refused->reason = reason;
    refused->row = *row;
    row_rebase(&refused->row, arena_bytes(s->views, row->record));
    *(s->refused ? &s->refused_last->next : &s->refused) = refused;
    s->refused_last = refused;
    return reason == OWNERS_FORGED ? STATE_FORGED : STATE_UNPROVEN;
}

/* Verifies the member row of a node whose key is not known yet. */
static int verify_first_member_row(struct state *s, const struct row *row)
{
    struct signer signer;
    int64_t signed_ms;

    if (!read_signer(s->owners, row, &signer))
        return 0;
    int r = check_admission(s, &row->origin, &signer.key);

    if (r == 0 && verify_row(s->owners, row, &signer, &signed_ms) != 0)
        r = STATE_FORGED;
    return r == STATE_FORGED ? refuse_row(s, row, OWNERS_FORGED) : r;
}

/* Whether tombstones up to `signed_ms` were garbage-collected. This peer must also have confirmed its tombstones up
 * to that time. Otherwise it may have joined later, and could be missing any row. */
static bool is_before_collection(const struct state *s, int64_t signed_ms)
{
    return signed_ms <= s->collected_ms && signed_ms <= s->confirmed_ms;
}

int owners_verify_row(struct state *s, const struct row *row, bool is_held, bool trusted)
{
    struct signer signer;
    int64_t signed_ms;

    arena_reset(&s->owners->mem);
    if (!find_signer(s, &row->origin, &signer))
        return is_member_row(row) ? verify_first_member_row(s, row) : 0;
    if (row->version.major < signer.signs_since)
        return 0;

    int r = verify_row(s->owners, row, &signer, &signed_ms);
    if (r == 0 && !is_held && !trusted && is_before_collection(s, signed_ms))
        return refuse_row(s, row, OWNERS_REPLAYED);
    if (r == 0)
        return 0;

    struct signer other;
    /* An earlier release that starts from an old copy of its data directory may reach exactly the same incarnation. */
    bool is_later = row->version.major + is_member_row(row) > signer.incarnation &&
                    row->version.major <= signer.incarnation + STATE_INCARNATION_JUMP_MAX;
    if (r != SIGNATURE_NONE || !is_later ||
        (is_member_row(row) && read_signer(s->owners, row, &other)))
        return refuse_row(s, row, OWNERS_FORGED);
    if (trusted)
        return is_member_row(row) ? 0 : STATE_UNPROVEN;
    return refuse_row(s, row, OWNERS_UNSIGNED);
}

const struct refused_row *owners_take_refused(struct state *s)
{
    const struct refused_row *first = s->refused;

    s->refused = NULL;
    return first;
}

/* ---- rows that were accepted unverified ---- */

/* Iterates over the node's rows in all signed tables. Pass NULL as `after` for the first row. */
static struct content *next_row_of_node(struct state *s, const struct ulid *node,
                                        struct content *after)
{
    struct bytes ns = bytes_str(STATE_NAMESPACE);
    unsigned table = after ? content_table(after) : 0;
    struct content *c = after ? table_next(&s->table, after) : NULL;

    while (!c || !bytes_equal(content_ns(c), ns) ||
           !bytes_starts(content_key(c), ulid_bytes(node))) {
        if (++table == TABLE_COUNT)
            return NULL;
        c = owners_table_is_signed((enum table_id)table)
                ? table_seek(&s->table, (enum table_id)table, ns, ulid_bytes(node))
                : NULL;
    }
    return c;
}

static void drop_forged(struct state *s, const struct ulid *node)
{
    struct signer signer;
    struct row row;
    int64_t signed_ms;

    if (!find_signer(s, node, &signer))
        return;
    for (struct content *c = next_row_of_node(s, node, NULL); c; c = next_row_of_node(s, node, c)) {
        arena_reset(&s->owners->mem);
        content_read(c, &row);
        if (row.version.major >= signer.signs_since && !is_member_row(&row) &&
            verify_row(s->owners, &row, &signer, &signed_ms) != 0)
            state_drop(s, c);
    }
}

void owners_on_row_accepted(struct state *s, const struct row *row, struct content *old)
{
    struct owners *o = s->owners;
    struct signer now, before;
    struct row previous;

    if (!is_member_row(row))
        return;
    owners_sign(s);

    bool signs = read_signer(o, row, &now);
    uint64_t since = signs ? now.signs_since : row->version.major + 1;
    /* This host has lost its state, and has received its member row from before the loss. */
    if (ulid_equal(&row->origin, &s->config.self) && since > o->signs_since)
        o->signs_since = since;
    if (old)
        content_read(old, &previous);
    if (signs && (!old || !read_signer(o, &previous, &before) || before.signs_since > since))
        drop_forged(s, &row->origin);
}

/* ---- signing ---- */

static void retain_original(struct owners *o, struct content *c)
{
    MEM_RESERVE_ONE(o->originals, o->originals_n, o->originals_cap);
    o->originals[o->originals_n++] = content_reference(c);
    o->originals_added++;
}

void owners_sweep(struct state *s)
{
    struct owners *o = s->owners;

    if (!o->sweep_due)
        return;
    o->sweep_due = false;
    for (size_t left = SWEEP_MIN + 2 * o->originals_added; left > 0 && o->originals_n > 0; left--) {
        o->sweep_cursor = (o->sweep_cursor + 1) % o->originals_n;
        if (content_references(o->originals[o->sweep_cursor]) > 1)
            continue;
        content_release(o->originals[o->sweep_cursor]);
        o->originals[o->sweep_cursor] = o->originals[--o->originals_n];
    }
    o->originals_added = 0;
}

static void sign_batch(struct state *s, struct content *const *contents, size_t n)
{
    struct bytes records[SIGNATURE_RECORDS_MAX];
    struct row row;

    arena_reset(&s->owners->mem);
    for (size_t i = 0; i < n; i++)
        records[i] = content_record(contents[i]);
    signature_make(records, n, state_unconfirmed_ms(s), s->owners->secret, &s->owners->mem);
    for (size_t i = 0; i < n; i++) {
        content_read(contents[i], &row);
        row_rebase(&row, records[i]);
        row.hash = hash64(row.record);
        retain_original(s->owners, contents[i]);
        state_swap_encoding(s, &row, contents[i]);
    }
}

void owners_sign(struct state *s)
{
    struct content *contents[SIGNATURE_RECORDS_MAX];
    size_t n;

    while (s->owners && (n = batch_take_unsigned(&s->batch, contents, SIGNATURE_RECORDS_MAX)) > 0)
        sign_batch(s, contents, n);
    if (s->owners)
        s->owners->sweep_due = true;
}

void owners_supersede(struct state *s, const struct row *refused)
{
    const struct row *current = state_get_any(s, refused->table, refused->key);
    struct row tombstone = {.table = refused->table,
                            .key = refused->key,
                            .flags = ROW_TOMBSTONE,
                            .expires_ms = refused->expires_ms};

    state_rewrite(s, current ? current : &tombstone);
}

void owners_fill_member_row(const struct state *s, struct member_row *row)
{
    if (!s->owners)
        return;
    memcpy(row->signer.b, s->owners->secret + SIGNATURE_SECRET_BYTES - sizeof(row->signer.b),
           sizeof(row->signer.b));
    row->signs_since = s->owners->signs_since;
}

/* ---- start ---- */

/* A signed row of this incarnation wins over any backdated forgery. The member row is skipped, since it is rewritten
 * anyway. */
static void rewrite_own_rows(struct state *s)
{
    const struct ulid *self = &s->config.self;
    struct row row;

    for (struct content *c = next_row_of_node(s, self, NULL); c; c = next_row_of_node(s, self, c)) {
        arena_reset(&s->owners->mem);
        content_read(c, &row);
        if (!is_member_row(&row) && (row.version.major < s->owners->signs_since ||
                                     !signature_is_present(row.record, &s->owners->mem)))
            state_rewrite(s, &row);
    }
}

void owners_start(struct state *s, const uint8_t secret[SIGNATURE_SECRET_BYTES])
{
    struct bytes self = ulid_bytes(&s->config.self);
    struct owners *o = s->owners = mem_alloc(sizeof(*o));
    struct signer before;

    memcpy(o->secret, secret, sizeof(o->secret));
    o->cache = s->config.shared ? contents_signature_cache(s->config.shared)
                                : mem_alloc(sizeof(*o->cache));
    if (find_signer(s, &s->config.self, &before)) {
        o->signs_since = before.signs_since;
    } else if (state_get_any(s, TABLE_ID_MEMBER, self) ||
               state_get_any(s, TABLE_ID_VERDICT, self)) {
        o->signs_since = s->config.incarnation;
        for (struct row member = {0}; state_walk(s, TABLE_ID_MEMBER, &member);)
            drop_forged(s, &member.origin);
    }
    rewrite_own_rows(s);
}
