#include "core/control/requests/audit_requests.h"

#include "core/auth/authority.h"
#include "core/control/audit/audit.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"

struct request_ctx {
    struct reads *reads;
    struct context *context;
    struct turn *turn;
    const struct incoming *in;
    struct read_wait wait;
};

/* ---- settings ---- */

static void get_settings(const struct request_ctx *q)
{
    struct audit_settings current = audit_load_settings(q->turn->state);
    struct buf out = {0};

    audit_settings_encode(&out, &current);
    reply_send(q->turn, q->in, WIRE_AUDIT_SETTINGS, &out);
    buf_deinit(&out);
}

/* Returns an error message, or NULL if the settings are valid. */
static const char *validate_settings(const struct context *c, const struct audit_settings *wanted)
{
    struct wire_error err;

    if (members_feature_level(c->catalog.members) < FEATURE_AUDIT)
        return "some hosts run a version that has no audit log: upgrade them first";
    if (wanted->size_bytes < AUDIT_SIZE_MIN)
        return "each host keeps at least 64KiB of its audit log";
    if (wanted->age_ms < AUDIT_AGE_MIN / KITH_MS)
        return "each host keeps its audit log for at least 1m";
    if (wire_check(&audit_settings_struct, wanted, &err) != 0)
        return "each host keeps at most 1024TiB of its audit log, and for 100 years at most";
    return NULL;
}

static void reply_settings_stored(const struct request_ctx *q,
                                  const struct put_audit_settings *request)
{
    struct audit_settings current = audit_load_settings(q->turn->state);
    struct confirm_rows rows = {0};
    struct buf text = {0}, out = {0};

    if (current.on) {
        buf_str(&text, "the audit log is on (");
        audit_print_settings(&text, current.size_bytes, current.age_ms, current.all);
        buf_str(&text, "): `kith audit` shows it");
    } else {
        buf_str(&text, "the audit log is off; existing lines are kept");
    }
    done_encode(&out, &(struct done){.text = buf_bytes(&text)});
    buf_deinit(&text);
    if (request->ack.kind != ACK_KIND_HERE)
        confirm_add_local_writes(&rows, q->turn);
    confirm_respond(q->context, q->turn, q->in, &request->ack, &rows, WIRE_DONE, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void put_settings(const struct request_ctx *q, const struct put_audit_settings *request)
{
    struct turn *t = q->turn;
    struct audit_settings wanted = audit_load_settings(t->state);
    struct buf value = {0};

    wanted.on = request->on;
    wanted.all = request->on && request->all;
    wanted.size_bytes = request->size_bytes ? request->size_bytes : wanted.size_bytes;
    wanted.age_ms = request->age_ms ? request->age_ms : wanted.age_ms;
    wanted.changed_ms = t->wall_us / KITH_MS;
    wanted.changed_by = wire_text_clip(q->in->who.name, AUDIT_SETTINGS_CHANGED_BY_MAX);
    const char *why = validate_settings(q->context, &wanted);

    if (why) {
        turn_fail(t, q->in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    audit_settings_encode(&value, &wanted);
    if (state_put(t->state, TABLE_ID_AUDIT, bytes_str(AUDIT_SETTINGS), buf_bytes(&value),
                  /* major= */ 0, /* expires_ms= */ 0) != 0)
        turn_fail(t, q->in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        reply_settings_stored(q, request);
    buf_deinit(&value);
}

/* ---- lines and heads ---- */

/* An empty name means this host. If there is no such host, fails the request and returns NULL. */
static const struct member *find_host(struct request_ctx *q, struct bytes name)
{
    const struct members *all = q->context->catalog.members;
    const struct member *m =
        name.len ? members_find(all, name) : members_get(all, &q->context->self);

    if (!m)
        reads_fail(q->turn, &q->wait, FAIL_CODE_NOT_FOUND,
                   "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                   BYTES_ARG(name));
    return m;
}

/* Returns true if this host must handle the request. Otherwise forwards or fails it. */
static bool route_to_host(struct request_ctx *q, struct bytes name, enum wire_kind kind)
{
    if (q->wait.forwarded || !name.len)
        return true;
    const struct member *m = find_host(q, name);

    if (!m || ulid_equal(&m->id, &q->context->self))
        return m != NULL;
    q->wait.node = m->id;
    if (m->row && m->row->feature < FEATURE_AUDIT)
        reads_fail(q->turn, &q->wait, FAIL_CODE_NOT_FOUND, "its version of kithd has no audit log");
    else
        reads_forward(q->reads, q->context, q->turn, q->in, &q->wait, kind);
    return false;
}

static void get_page(struct request_ctx *q, const struct get_audit *request)
{
    struct audit *a = q->context->audit;

    if (!route_to_host(q, request->node, WIRE_GET_AUDIT) ||
        !reads_add(q->reads, q->context, q->turn, &q->wait))
        return;
    if (request->part == AUDIT_PART_RESIDENCY && !request->file)
        audit_write_outflow(a, q->turn);
    audit_read(a, q->turn, q->wait.id, q->in->payload);
}

/* Responds with signed heads (latest hashes) of a host's audit hash chain. For this host's own chain it signs the
 * current head. For another host's chain it returns the heads that this host has recorded. */
static void get_heads(struct request_ctx *q, const struct get_audit_heads *request,
                      struct arena *mem)
{
    struct audit *a = q->context->audit;
    struct turn *t = q->turn;
    struct buf note = {0}, out = {0};

    if (!route_to_host(q, request->node, WIRE_GET_AUDIT_HEADS))
        return;
    const struct member *subject = find_host(q, request->of);

    if (!subject)
        return;
    struct audit_heads witnessed = witness_get_heads(
        &a->witness, &subject->id, t->wall_us / KITH_MS - (int64_t)a->settings.age_ms, mem);

    if (ulid_equal(&subject->id, &a->self) && a->chain.number)
        audit_sign(a, t, &note);
    struct bytes own = buf_bytes(&note);
    uint64_t before = effects_wait(t->out, own.len ? state_unstored_token(t->state) : 0);

    audit_heads_encode(&out,
                       own.len ? &(struct audit_heads){.notes = &own, .notes_n = 1} : &witnessed);
    reads_reply(t, &q->wait, WIRE_AUDIT_HEADS, buf_bytes(&out));
    effects_wait(t->out, before);
    buf_deinit(&note);
    buf_deinit(&out);
}

/* Only acknowledges. The authorizer writes the audit line, and holds this response until the line is on disk. */
static void ack_bus_change(const struct request_ctx *q)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){0});
    reply_send(q->turn, q->in, WIRE_DONE, &out);
    buf_deinit(&out);
}

void audit_requests_receive(struct reads *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind, bool forwarded)
{
    struct request_ctx q = {r, c, t, in, reads_begin(r, in, forwarded)};
    const struct wire_struct *type = frame_kind(kind)->type;
    struct arena mem = {0};
    void *request = arena_alloc(&mem, type->size);
    struct wire_error err;

    if (wire_decode(request, type, in->payload, &mem, &err) != 0)
        reads_fail(t, &q.wait, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (kind == WIRE_GET_AUDIT)
        get_page(&q, request);
    else if (kind == WIRE_GET_AUDIT_HEADS)
        get_heads(&q, request, &mem);
    else if (kind == WIRE_GET_AUDIT_SETTINGS)
        get_settings(&q);
    else if (kind == WIRE_BUS_CHANGE)
        ack_bus_change(&q);
    else
        put_settings(&q, request);
    arena_deinit(&mem);
}

void audit_requests_complete(struct reads *r, struct context *c, struct turn *t,
                             const struct event_audited *e)
{
    struct audit_page page;
    struct wire_error err;
    struct buf out = {0};
    struct read_wait w;

    audit_on_flush_done(c->audit, t, e);
    if (!e->request || !reads_take(r, e->request, &w))
        return;
    if (e->unread.len || audit_page_decode(&page, e->answer, /* mem= */ NULL, &err) != 0) {
        reads_fail(t, &w, FAIL_CODE_REJECTED, "its audit log cannot be read: " BYTES_FMT,
                   BYTES_ARG(e->unread));
        return;
    }
    page.behind = wire_text_clip(buf_bytes(&c->audit->why), AUDIT_PAGE_BEHIND_MAX);
    audit_page_encode(&out, &page);
    reads_reply(t, &w, WIRE_AUDIT_PAGE, buf_bytes(&out));
    buf_deinit(&out);
}
