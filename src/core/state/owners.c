#include "core/state/owners.h"

#include "core/state/hash.h"
#include "core/state/state_internal.h"
#include "lib/base/mem.h"

#include <sodium.h>
#include <string.h>

#define TWINS_SWEPT 16u /* originals checked per sweep, plus twice the number newly added */

/* The signature fields of a member row. */
struct signer {
    struct key32 key;
    uint64_t since, incarnation;
};

struct owners {
    uint8_t secret[SIGNATURE_SECRET_BYTES];
    uint64_t since;
    struct signature_memo *memo; /* owned, unless the contents are shared */
    struct content *member;      /* reference to the member row of the last lookup, or NULL */
    struct signer signer;        /* cached from `member` */
    /* References to the unsigned originals of signed records. Other modules may have referenced them before signing.
     * Those modules expect a row to stay readable for the rest of the step after they release it, as it does while
     * the state holds it. */
    struct content **twins;
    size_t twins_n, twins_room, twins_at, twins_new;
    /* Sweep in the next step. Sweeping after every frame of a burst would cost a cache line per original. */
    bool sweeps;
    struct arena mem; /* scratch for one verification or one signature */
};

void owners_free(struct state *s)
{
    if (!s->owners)
        return;
    sodium_memzero(s->owners->secret, sizeof(s->owners->secret));
    if (!s->config.shared)
        mem_free(s->owners->memo);
    content_release(s->owners->member);
    while (s->owners->twins_n)
        content_release(s->owners->twins[--s->owners->twins_n]);
    mem_free(s->owners->twins);
    arena_deinit(&s->owners->mem);
    mem_free(s->owners);
}

bool owners_sign_table(enum table_id table)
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
    struct member_row says;
    struct wire_error err;

    if (row_is_tombstone(member) ||
        wire_decode_later(&says, &member_row_struct, member->value, &o->mem, &err) != 0)
        return false;
    *ret = (struct signer){says.signer, says.signs_since, member->version.major};
    return !key32_is_zero(&says.signer);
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
    struct admission_row says;
    struct wire_error err;
    struct key32 curve;
    struct row row;

    if (crypto_sign_ed25519_pk_to_curve25519(curve.b, key->b) != 0)
        return STATE_FORGED;
    if (!state_look(s, TABLE_ID_ADMISSION, bytes_of(curve.b, sizeof(curve.b)), &row) ||
        wire_decode_later(&says, &admission_row_struct, row.value, &s->owners->mem, &err) != 0)
        return STATE_UNPROVEN;
    return ulid_equal(&says.id, node) ? 0 : STATE_FORGED;
}

/* ---- verification ---- */

static int check(struct owners *o, const struct row *row, const struct signer *by, int64_t *ret_ms)
{
    return signature_check(row->record, &by->key, o->memo, &o->mem, ret_ms);
}

static int refuse(struct state *s, const struct row *row, enum owners_doubt doubt)
{
    struct refused_row *refused = arena_alloc(s->views, sizeof(*refused));

    refused->doubt = doubt;
    refused->row = *row;
    row_move(&refused->row, arena_bytes(s->views, row->record));
    *(s->refused ? &s->refused_last->next : &s->refused) = refused;
    s->refused_last = refused;
    return doubt == OWNERS_FORGED ? STATE_FORGED : STATE_UNPROVEN;
}

/* Verifies the member row of a node whose key is not known yet. */
static int judge_first(struct state *s, const struct row *row)
{
    struct signer by;
    int64_t signed_ms;

    if (!read_signer(s->owners, row, &by))
        return 0;
    int r = check_admission(s, &row->origin, &by.key);

    if (r == 0 && check(s->owners, row, &by, &signed_ms) != 0)
        r = STATE_FORGED;
    return r == STATE_FORGED ? refuse(s, row, OWNERS_FORGED) : r;
}

/* This peer must also have confirmed that time. Otherwise it may have joined later, and could be missing any row. */
static bool is_before_collection(const struct state *s, int64_t signed_ms)
{
    return signed_ms <= s->collected_ms && signed_ms <= s->confirmed_ms;
}

int owners_evaluate(struct state *s, const struct row *row, bool is_held, bool believed)
{
    struct signer by;
    int64_t signed_ms;

    arena_reset(&s->owners->mem);
    if (!find_signer(s, &row->origin, &by))
        return is_member_row(row) ? judge_first(s, row) : 0;
    if (row->version.major < by.since)
        return 0;

    int r = check(s->owners, row, &by, &signed_ms);
    if (r == 0 && !is_held && !believed && is_before_collection(s, signed_ms))
        return refuse(s, row, OWNERS_REPLAYED);
    if (r == 0)
        return 0;

    struct signer other;
    /* An earlier release that starts from an old copy of its data directory may reach exactly the same incarnation. */
    bool is_later = row->version.major + is_member_row(row) > by.incarnation &&
                    row->version.major <= by.incarnation + STATE_INCARNATION_LEAP;
    if (r != SIGNATURE_NONE || !is_later ||
        (is_member_row(row) && read_signer(s->owners, row, &other)))
        return refuse(s, row, OWNERS_FORGED);
    if (believed)
        return is_member_row(row) ? 0 : STATE_UNPROVEN;
    return refuse(s, row, OWNERS_UNSIGNED);
}

const struct refused_row *owners_take_refused(struct state *s)
{
    const struct refused_row *first = s->refused;

    s->refused = NULL;
    return first;
}

/* ---- rows that were accepted unverified ---- */

/* Iterates over the node's rows in all signed tables. Pass NULL as `after` for the first row. */
static struct content *next_of(struct state *s, const struct ulid *node, struct content *after)
{
    struct bytes ns = bytes_str(STATE_NAMESPACE);
    unsigned table = after ? content_table(after) : 0;
    struct content *c = after ? table_next(&s->table, after) : NULL;

    while (!c || !bytes_equal(content_ns(c), ns) ||
           !bytes_starts(content_key(c), ulid_bytes(node))) {
        if (++table == TABLE_COUNT)
            return NULL;
        c = owners_sign_table((enum table_id)table)
                ? table_from(&s->table, (enum table_id)table, ns, ulid_bytes(node))
                : NULL;
    }
    return c;
}

static void drop_forged(struct state *s, const struct ulid *node)
{
    struct signer by;
    struct row row;
    int64_t signed_ms;

    if (!find_signer(s, node, &by))
        return;
    for (struct content *c = next_of(s, node, NULL); c; c = next_of(s, node, c)) {
        arena_reset(&s->owners->mem);
        content_read(c, &row);
        if (row.version.major >= by.since && !is_member_row(&row) &&
            check(s->owners, &row, &by, &signed_ms) != 0)
            state_drop(s, c);
    }
}

void owners_accepted(struct state *s, const struct row *row, struct content *old)
{
    struct owners *o = s->owners;
    struct signer now, before;
    struct row former;

    if (!is_member_row(row))
        return;
    owners_sign(s);

    bool signs = read_signer(o, row, &now);
    uint64_t since = signs ? now.since : row->version.major + 1;
    /* This host has lost its state, and has received its member row from before the loss. */
    if (ulid_equal(&row->origin, &s->config.self) && since > o->since)
        o->since = since;
    if (old)
        content_read(old, &former);
    if (signs && (!old || !read_signer(o, &former, &before) || before.since > since))
        drop_forged(s, &row->origin);
}

/* ---- signing ---- */

static void keep_twin(struct owners *o, struct content *c)
{
    if (o->twins_n == o->twins_room) {
        o->twins_room = 2 * o->twins_room + TWINS_SWEPT;
        o->twins = mem_grow(o->twins, o->twins_room, sizeof(struct content *));
    }
    o->twins[o->twins_n++] = content_reference(c);
    o->twins_new++;
}

void owners_sweep(struct state *s)
{
    struct owners *o = s->owners;

    if (!o->sweeps)
        return;
    o->sweeps = false;
    for (size_t left = TWINS_SWEPT + 2 * o->twins_new; left > 0 && o->twins_n > 0; left--) {
        o->twins_at = (o->twins_at + 1) % o->twins_n;
        if (content_references(o->twins[o->twins_at]) > 1)
            continue;
        content_release(o->twins[o->twins_at]);
        o->twins[o->twins_at] = o->twins[--o->twins_n];
    }
    o->twins_new = 0;
}

static void sign_together(struct state *s, struct content *const *contents, size_t n)
{
    struct bytes records[SIGNATURE_RECORDS_MAX];
    struct row row;

    arena_reset(&s->owners->mem);
    for (size_t i = 0; i < n; i++)
        records[i] = content_record(contents[i]);
    signature_make(records, n, state_unconfirmed_ms(s), s->owners->secret, &s->owners->mem);
    for (size_t i = 0; i < n; i++) {
        content_read(contents[i], &row);
        row_move(&row, records[i]);
        row.hash = hash64(row.record);
        keep_twin(s->owners, contents[i]);
        state_exchange(s, &row, contents[i]);
    }
}

void owners_sign(struct state *s)
{
    struct content *contents[SIGNATURE_RECORDS_MAX];
    size_t n;

    while (s->owners && (n = batch_take_unsigned(&s->batch, contents, SIGNATURE_RECORDS_MAX)) > 0)
        sign_together(s, contents, n);
    if (s->owners)
        s->owners->sweeps = true;
}

void owners_overrule(struct state *s, const struct row *refused)
{
    const struct row *held = state_held(s, refused->table, refused->key);
    struct row gone = {.table = refused->table,
                       .key = refused->key,
                       .flags = ROW_TOMBSTONE,
                       .expires_ms = refused->expires_ms};

    state_write_again(s, held ? held : &gone);
}

void owners_describe(const struct state *s, struct member_row *row)
{
    if (!s->owners)
        return;
    memcpy(row->signer.b, s->owners->secret + SIGNATURE_SECRET_BYTES - sizeof(row->signer.b),
           sizeof(row->signer.b));
    row->signs_since = s->owners->since;
}

/* ---- start ---- */

/* A signed row of this incarnation wins over any backdated forgery. The member row is skipped, since it is rewritten
 * anyway. */
static void write_own_again(struct state *s)
{
    const struct ulid *self = &s->config.self;
    struct row row;

    for (struct content *c = next_of(s, self, NULL); c; c = next_of(s, self, c)) {
        arena_reset(&s->owners->mem);
        content_read(c, &row);
        if (!is_member_row(&row) && (row.version.major < s->owners->since ||
                                     !signature_is_there(row.record, &s->owners->mem)))
            state_write_again(s, &row);
    }
}

void owners_start(struct state *s, const uint8_t secret[SIGNATURE_SECRET_BYTES])
{
    struct bytes self = ulid_bytes(&s->config.self);
    struct owners *o = s->owners = mem_alloc(sizeof(*o));
    struct signer before;

    memcpy(o->secret, secret, sizeof(o->secret));
    o->memo = s->config.shared ? contents_memo(s->config.shared) : mem_alloc(sizeof(*o->memo));
    if (find_signer(s, &s->config.self, &before)) {
        o->since = before.since;
    } else if (state_held(s, TABLE_ID_MEMBER, self) || state_held(s, TABLE_ID_VERDICT, self)) {
        o->since = s->config.incarnation;
        for (struct row member = {0}; state_walk(s, TABLE_ID_MEMBER, &member);)
            drop_forged(s, &member.origin);
    }
    write_own_again(s);
}
