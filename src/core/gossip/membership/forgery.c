#include "core/gossip/membership/forgery.h"

#include "core/pki/keys.h"
#include "lib/base/mem.h"

/* A refused row that awaits confirmation by its owner. */
struct pending_row {
    enum owners_refusal reason;
    enum table_id table;
    struct ulid owner;
    uint64_t incarnation;
    struct buf key, sender;
    kith_time since_us, check_at_us;
    bool owner_seen; /* a frame from the owner arrived after `since_us` */
};

struct forgery {
    struct gossip_ctx *core;
    struct self_member *self;
    struct pending_row pending[FORGERY_PENDING_MAX];
    size_t pending_n;
};

/* The verified sender of a frame. */
struct row_sender {
    const struct member *member; /* NULL: only its address is known */
    struct bytes name;
};

struct forgery *forgery_new(struct gossip_ctx *core, struct self_member *self)
{
    struct forgery *f = mem_alloc(sizeof(*f));

    f->core = core;
    f->self = self;
    return f;
}

static void remove_pending(struct forgery *f, struct pending_row *p)
{
    buf_deinit(&p->key);
    buf_deinit(&p->sender);
    *p = f->pending[--f->pending_n];
}

void forgery_free(struct forgery *f)
{
    while (f->pending_n > 0)
        remove_pending(f, &f->pending[0]);
    mem_free(f);
}

/* ---- identifying the sender ---- */

/* Any member can respond in another's name, and can admit its own key under another's id. But it cannot use the
 * other's key, or respond at the address that the other has signed. */
static bool is_from_member(const struct event_frame *frame, const struct member_row *row)
{
    struct key32 curve;

    if (frame->socket != SOCKET_SUB && frame->route != 0)
        return key32_is_zero(&row->signer) ||
               (keys_curve_public(&curve, &row->signer) == 0 && keys_equal(&curve, &frame->key));
    for (uint32_t i = 0; i < row->addrs_n; i++) {
        if (bytes_equal(row->addrs[i].uri, frame->from))
            return true;
    }
    return false;
}

static struct row_sender verify_sender(const struct gossip_ctx *core,
                                       const struct event_frame *frame, const struct ulid *sender)
{
    const struct member *m = members_get(core->members, sender);

    if (m && m->row && is_from_member(frame, m->row))
        return (struct row_sender){m, m->row->name};
    return (struct row_sender){NULL, frame->from};
}

#define COMPROMISE_HINT                                                                            \
    ". Unless the sender runs an earlier version, which forwards rows unchecked, it may be "       \
    "compromised: see `kith host rm --revoke`"

/* All cases share one format string, so that the refusal log reports each sender only once. */
static void log_refused_row(struct gossip_ctx *core, struct turn *t, struct bytes sender,
                            enum table_id table, const struct ulid *owner, const char *why)
{
    struct ulid_text text;
    struct bytes name = gossip_ctx_member_name(core, owner, &text);

    refusal_log_record(&core->refusal_log, t, REFUSAL_OWNER, sender,
                       "sends a row in the name of " BYTES_FMT " (table %s), which is refused: %s",
                       BYTES_ARG(name), table_id_name(table), why);
}

static const char *const refusal_reasons[] = {
    [OWNERS_FORGED] = "that host did not sign it" COMPROMISE_HINT,
    [OWNERS_UNSIGNED] = "that host neither signed it nor confirms it" COMPROMISE_HINT,
    [OWNERS_REPLAYED] = "it is old, and that host no longer has it" COMPROMISE_HINT,
};

/* ---- confirmation by the owner ---- */

static void sync_with_owner(struct forgery *f, struct turn *t, struct pending_row *p)
{
    sync_with(f->core->sync, t, gossip_ctx_member_uri(f->core, &p->owner, ADDR_ROLE_BULK));
    p->check_at_us = t->now_us + FORGERY_SYNC_TIMEOUT;
}

static void request_confirmation(struct forgery *f, struct turn *t, struct bytes sender,
                                 const struct refused_row *r)
{
    for (size_t i = 0; i < f->pending_n; i++) {
        if (ulid_equal(&f->pending[i].owner, &r->row.origin) &&
            bytes_equal(buf_bytes(&f->pending[i].sender), sender))
            return;
    }
    if (f->pending_n == FORGERY_PENDING_MAX)
        return;
    struct pending_row *p = &f->pending[f->pending_n++];

    *p = (struct pending_row){.reason = r->reason,
                              .table = r->row.table,
                              .owner = r->row.origin,
                              .incarnation = r->row.version.major,
                              .since_us = t->now_us};
    buf_append(&p->key, r->row.key.data, r->row.key.len);
    buf_append(&p->sender, sender.data, sender.len);
    sync_with_owner(f, t, p);
}

/* On the first frame from an owner, syncs again with a full timeout: the earlier sync may have been lost in a
 * partition that has just healed. */
static void mark_owner_seen(struct forgery *f, struct turn *t, const struct event_frame *frame,
                            const struct ulid *sender)
{
    for (struct pending_row *p = f->pending; p < f->pending + f->pending_n; p++) {
        if (p->owner_seen || !ulid_equal(&p->owner, sender) ||
            !verify_sender(f->core, frame, sender).member)
            continue;
        p->owner_seen = true;
        sync_with_owner(f, t, p);
    }
}

static bool is_owner_unreachable(const struct forgery *f, const struct turn *t,
                                 const struct ulid *owner)
{
    for (const struct pending_row *p = f->pending; p < f->pending + f->pending_n; p++) {
        if (ulid_equal(&p->owner, owner) && !p->owner_seen &&
            t->now_us - p->since_us >= FORGERY_OWNER_TIMEOUT)
            return true;
    }
    return false;
}

/* A row that seemed replayed is confirmed if its key exists now. An unsigned row is confirmed unless its owner is
 * known to have signed its rows at that incarnation. */
static bool was_confirmed(const struct forgery *f, const struct turn *t,
                          const struct pending_row *p)
{
    const struct member *m = members_get(f->core->members, &p->owner);

    if (p->reason == OWNERS_REPLAYED)
        return state_get(t->state, p->table, buf_bytes(&p->key)) != NULL;
    return !m || !m->row || key32_is_zero(&m->row->signer) || m->row->signs_since > p->incarnation;
}

/* Handles the timeout of a sync. Returns false if the entry is finished and can be removed. */
static bool check_pending(struct forgery *f, struct turn *t, struct pending_row *p)
{
    if (was_confirmed(f, t, p))
        return false;
    log_refused_row(f->core, t, buf_bytes(&p->sender), p->table, &p->owner,
                    p->owner_seen ? refusal_reasons[p->reason]
                                  : "only that host can confirm it, and it does not answer");
    if (p->owner_seen || t->now_us - p->since_us >= FORGERY_PENDING_TTL)
        return false;
    sync_with_owner(f, t, p);
    return true;
}

void forgery_on_time(struct forgery *f, struct turn *t)
{
    for (size_t i = f->pending_n; i-- > 0;) {
        if (f->pending[i].check_at_us <= t->now_us && !check_pending(f, t, &f->pending[i]))
            remove_pending(f, &f->pending[i]);
    }
}

kith_time forgery_deadline(const struct forgery *f)
{
    kith_time at_us = KITH_NEVER;

    for (size_t i = 0; i < f->pending_n; i++)
        at_us = kith_time_min(at_us, f->pending[i].check_at_us);
    return at_us;
}

/* ---- handling a refused row ---- */

/* Corrects a refused row in this peer's name. Peers that verify signatures refuse an unsigned row anyway, so (except
 * for member rows) it is overwritten only if its sender does not verify. */
static void correct_own_row(struct forgery *f, struct turn *t, const struct row_sender *source,
                            const struct refused_row *r)
{
    uint64_t incarnation = r->row.version.major;

    if (r->reason == OWNERS_REPLAYED) {
        owners_supersede(t->state, &r->row);
    } else if (r->row.table == TABLE_ID_MEMBER) {
        self_member_refute_forgery(f->self, t, incarnation);
    } else if (source->member && key32_is_zero(&source->member->row->signer)) {
        self_member_refute_forgery(f->self, t, incarnation);
        if (incarnation < state_incarnation(t->state))
            owners_supersede(t->state, &r->row);
    }
}

static void trust_row(const struct forgery *f, struct turn *t, const struct row_sender *source,
                      const struct refused_row *r)
{
    struct ulid_text text;
    struct bytes name = gossip_ctx_member_name(f->core, &r->row.origin, &text);

    if (owners_merge_trusted(t->state, r->row.record) == 0 && r->reason == OWNERS_UNSIGNED &&
        r->row.table == TABLE_ID_MEMBER)
        effect_log(
            t->out, LOG_WARN_,
            BYTES_FMT
            " was downgraded to a version that does not sign its rows, according to " BYTES_FMT,
            BYTES_ARG(name), BYTES_ARG(source->name));
}

static void handle_refused_row(struct forgery *f, struct turn *t, const struct row_sender *source,
                               const struct refused_row *r)
{
    const struct ulid *owner = &r->row.origin;
    bool own = ulid_equal(owner, &f->core->self);

    if (own)
        correct_own_row(f, t, source, r);
    if (own || r->reason == OWNERS_FORGED)
        log_refused_row(f->core, t, source->name, r->row.table, owner, refusal_reasons[r->reason]);
    else if ((source->member && ulid_equal(&source->member->id, owner)) ||
             is_owner_unreachable(f, t, owner))
        trust_row(f, t, source, r);
    else
        request_confirmation(f, t, source->name, r);
}

void forgery_process_refused(struct forgery *f, struct turn *t, const struct event_frame *frame,
                             const struct ulid *sender)
{
    const struct refused_row *r = owners_take_refused(t->state);

    mark_owner_seen(f, t, frame, sender);
    if (!r)
        return;
    for (struct row_sender source = verify_sender(f->core, frame, sender); r; r = r->next)
        handle_refused_row(f, t, &source, r);
}
