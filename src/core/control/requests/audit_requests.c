#include "core/control/requests/audit_requests.h"

#include "core/auth/authority.h"
#include "core/control/audit/audit.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"

struct request_ctx {
    struct host_queries *queries;
    struct context *context;
    struct turn *turn;
    const struct incoming *in;
    struct host_query query;
};

/* ---- settings ---- */

static void get_settings(const struct request_ctx *req)
{
    struct audit_settings current = audit_load_settings(req->turn->state);
    struct buf out = {0};

    audit_settings_encode(&out, &current);
    reply_send(req->turn, req->in, WIRE_AUDIT_SETTINGS, &out);
    buf_deinit(&out);
}

/* Returns an error message, or NULL if the settings are valid. */
static const char *validate_settings(const struct context *c, const struct audit_settings *settings)
{
    struct wire_error err;

    if (members_feature_level(c->catalog.members) < FEATURE_AUDIT)
        return "some hosts run a version that has no audit log: upgrade them first";
    if (settings->size_bytes < AUDIT_SIZE_MIN)
        return "each host keeps at least 64KiB of its audit log";
    if (settings->age_ms < AUDIT_AGE_MIN / KITH_MS)
        return "each host keeps its audit log for at least 1m";
    if (wire_check(&audit_settings_struct, settings, &err) != 0)
        return "each host keeps at most 1024TiB of its audit log, and for 100 years at most";
    return NULL;
}

static void reply_settings_stored(const struct request_ctx *req,
                                  const struct put_audit_settings *request)
{
    struct audit_settings current = audit_load_settings(req->turn->state);
    struct confirm_rows rows = {0};
    struct buf text = {0}, out = {0};

    if (current.enabled) {
        buf_str(&text, "the audit log is on (");
        audit_print_settings(&text, current.size_bytes, current.age_ms, current.all);
        buf_str(&text, "): `kith audit` shows it");
    } else {
        buf_str(&text, "the audit log is off; existing lines are kept");
    }
    done_encode(&out, &(struct done){.text = buf_bytes(&text)});
    buf_deinit(&text);
    if (request->ack.kind != ACK_KIND_LOCAL)
        confirm_add_local_writes(&rows, req->turn);
    confirm_respond(req->context, req->turn, req->in, &request->ack, &rows, WIRE_DONE,
                    buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void put_settings(const struct request_ctx *req, const struct put_audit_settings *request)
{
    struct turn *t = req->turn;
    struct audit_settings settings = audit_load_settings(t->state);
    struct buf value = {0};

    settings.enabled = request->enabled;
    settings.all = request->enabled && request->all;
    settings.size_bytes = request->size_bytes ? request->size_bytes : settings.size_bytes;
    settings.age_ms = request->age_ms ? request->age_ms : settings.age_ms;
    settings.changed_ms = t->wall_us / KITH_MS;
    settings.changed_by = wire_text_clip(req->in->who.name, AUDIT_SETTINGS_CHANGED_BY_MAX);
    const char *why = validate_settings(req->context, &settings);

    if (why) {
        turn_fail(t, req->in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    audit_settings_encode(&value, &settings);
    if (state_put(t->state, TABLE_ID_AUDIT, bytes_str(AUDIT_SETTINGS_KEY), buf_bytes(&value),
                  /* major= */ 0, /* expires_ms= */ 0) != 0)
        turn_fail(t, req->in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        reply_settings_stored(req, request);
    buf_deinit(&value);
}

/* ---- lines and heads ---- */

/* An empty name means this host. If there is no such host, fails the request and returns NULL. */
static const struct member *find_host(struct request_ctx *req, struct bytes name)
{
    const struct members *all = req->context->catalog.members;
    const struct member *m =
        name.len ? members_find(all, name) : members_get(all, &req->context->self);

    if (!m)
        host_query_fail(req->turn, &req->query, FAIL_CODE_NOT_FOUND,
                        "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                        BYTES_ARG(name));
    return m;
}

/* Returns true if this host must handle the request. Otherwise forwards or fails it. */
static bool route_to_host(struct request_ctx *req, struct bytes name, enum wire_kind kind)
{
    if (req->query.forwarded || !name.len)
        return true;
    const struct member *m = find_host(req, name);

    if (!m || ulid_equal(&m->id, &req->context->self))
        return m != NULL;
    req->query.node = m->id;
    if (m->row && m->row->feature_level < FEATURE_AUDIT)
        host_query_fail(req->turn, &req->query, FAIL_CODE_NOT_FOUND,
                        "its version of kithd has no audit log");
    else
        host_query_forward(req->queries, req->context, req->turn, req->in, &req->query, kind);
    return false;
}

static void get_page(struct request_ctx *req, const struct get_audit *request)
{
    struct audit *a = req->context->audit;

    if (!route_to_host(req, request->node, WIRE_GET_AUDIT) ||
        !host_query_register(req->queries, req->context, req->turn, &req->query))
        return;
    if (request->part == AUDIT_PART_RESIDENCY && !request->file)
        audit_write_transfers(a, req->turn);
    audit_read(a, req->turn, req->query.id, req->in->payload);
}

/* Responds with signed heads (latest hashes) of a host's audit hash chain. For this host's own chain it signs the
 * current head. For another host's chain it returns the heads that this host has recorded. */
static void get_heads(struct request_ctx *req, const struct get_audit_heads *request,
                      struct arena *mem)
{
    struct audit *a = req->context->audit;
    struct turn *t = req->turn;
    struct buf note = {0}, out = {0};

    if (!route_to_host(req, request->node, WIRE_GET_AUDIT_HEADS))
        return;
    const struct member *subject = find_host(req, request->log_owner);

    if (!subject)
        return;
    struct audit_heads witnessed = peer_heads_get(
        &a->peer_heads, &subject->id, t->wall_us / KITH_MS - (int64_t)a->settings.age_ms, mem);

    if (ulid_equal(&subject->id, &a->self) && a->chain.number)
        audit_sign_head(a, t, &note);
    struct bytes own = buf_bytes(&note);
    uint64_t previous_wait = effects_wait(t->out, own.len ? state_unstored_token(t->state) : 0);

    audit_heads_encode(&out, own.len
                                 ? &(struct audit_heads){.signed_heads = &own, .signed_heads_n = 1}
                                 : &witnessed);
    host_query_reply(t, &req->query, WIRE_AUDIT_HEADS, buf_bytes(&out));
    effects_wait(t->out, previous_wait);
    buf_deinit(&note);
    buf_deinit(&out);
}

/* Only acknowledges. The authorizer writes the audit line, and holds this response until the line is on disk. */
static void ack_bus_change(const struct request_ctx *req)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){0});
    reply_send(req->turn, req->in, WIRE_DONE, &out);
    buf_deinit(&out);
}

void audit_requests_receive(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind, bool forwarded)
{
    struct request_ctx req = {r, c, t, in, host_query_begin(r, in, forwarded)};
    const struct wire_struct *type = frame_kind(kind)->type;
    struct arena mem = {0};
    void *request = arena_alloc(&mem, type->size);
    struct wire_error err;

    if (wire_decode(request, type, in->payload, &mem, &err) != 0)
        host_query_fail(t, &req.query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (kind == WIRE_GET_AUDIT)
        get_page(&req, request);
    else if (kind == WIRE_GET_AUDIT_HEADS)
        get_heads(&req, request, &mem);
    else if (kind == WIRE_GET_AUDIT_SETTINGS)
        get_settings(&req);
    else if (kind == WIRE_BUS_CHANGE)
        ack_bus_change(&req);
    else
        put_settings(&req, request);
    arena_deinit(&mem);
}

void audit_requests_complete(struct host_queries *r, struct context *c, struct turn *t,
                             const struct event_audited *e)
{
    struct audit_page page;
    struct wire_error err;
    struct buf out = {0};
    struct host_query query;

    audit_on_flush_done(c->audit, t, e);
    if (!e->request || !host_query_take(r, e->request, &query))
        return;
    if (e->read_error.len || audit_page_decode(&page, e->response, /* mem= */ NULL, &err) != 0) {
        host_query_fail(t, &query, FAIL_CODE_REJECTED, "its audit log cannot be read: " BYTES_FMT,
                        BYTES_ARG(e->read_error));
        return;
    }
    page.lag_reason = wire_text_clip(buf_bytes(&c->audit->flush_error), AUDIT_PAGE_LAG_REASON_MAX);
    audit_page_encode(&out, &page);
    host_query_reply(t, &query, WIRE_AUDIT_PAGE, buf_bytes(&out));
    buf_deinit(&out);
}
