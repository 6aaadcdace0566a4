#include "core/control/access/authorize.h"

#include "core/auth/access_text.h"
#include "core/auth/bus_keys.h"
#include "core/auth/response_filter.h"
#include "core/control/access/quotas.h"
#include "core/control/access/required_permissions.h"
#include "core/control/access/user_keys.h"
#include "core/control/audit/audit.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/pki/rotation.h"
#include "core/state/hash.h"
#include "core/state/revoked_keys.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

/* The state of authorizing one request. */
struct admission {
    struct control *control;
    struct turn *turn;
    struct incoming *in;
    struct authority_subject *caller;
    bool uses_roles; /* permissions come only from the caller's roles, not from its kind of key */
    bool via_http;   /* the HTTP server does the rate limiting and response filtering itself */
    struct key32 token_hash; /* hash of the caller's token */
};

void authorizer_deinit(struct authorizer *auth)
{
    mem_free(auth->caller);
    buf_deinit(&auth->user_name);
    subscriptions_deinit(&auth->subscriptions);
    audit_recorder_deinit(&auth->recorder);
}

void authorizer_start(struct control *c, const struct turn *t)
{
    static const enum table_id tables[] = {TABLE_ID_ROLE, TABLE_ID_TOKEN, TABLE_ID_LOGIN,
                                           TABLE_ID_APP_TOKEN, TABLE_ID_STACK};

    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct row row = {0};

        while (state_walk(t->state, tables[i], &row))
            rolebook_apply_row(&c->context.rolebook, row.table, row.key, row.value);
    }
}

void authorizer_on_row(struct control *c, const struct turn *t, const struct row *row)
{
    rolebook_apply_row(&c->context.rolebook, row->table, row->key, row->value);
    keyfeed_mark_changed(&c->kv.keyfeed, row->table, row->key);
    subscriptions_recheck(&c->authorizer.subscriptions);
    bus_tokens_on_row(&c->authorizer.bus_tokens, &c->context, t, row);
    if (row->table == TABLE_ID_TOKEN)
        c->authorizer.revocations_applied = false;
}

void authorizer_on_key_row(struct control *c, const struct row *row)
{
    struct admission_row admission;
    struct arena mem = {0};
    struct wire_error err;

    c->authorizer.revocations_applied = false;
    if (row->table == TABLE_ID_ADMISSION &&
        admission_row_decode(&admission, row->value, &mem, &err) == 0 && admission.revoked)
        subscriptions_expire(&c->authorizer.subscriptions, &admission.id);
    arena_deinit(&mem);
}

void authorizer_reconcile_keys(struct control *c, struct turn *t)
{
    struct authorizer *auth = &c->authorizer;
    struct context *ctx = &c->context;
    struct bus_users *users = &ctx->catalog.bus_users;

    if (t->ring && !key32_is_zero(&t->ring->secret) &&
        (key32_is_zero(&ctx->bus_key) || auth->rotations_seen != t->ring->rotations)) {
        bus_keys_derive(&ctx->bus_key, &t->ring->secret);
        users->key_id =
            rotation_find_addon_change((struct rotations){t->ring->chain, t->ring->rotations});
        auth->rotations_seen = t->ring->rotations;
        auth->revocations_applied = false;
        ctx->dirty = ctx->dirty || t->ring->rotations;
    }
    if (auth->revocations_applied)
        return;
    uint32_t generation = user_keys_enforce(ctx, t);

    auth->revocations_applied = true;
    ctx->dirty = ctx->dirty || generation != users->generation;
    users->generation = generation;
}

/* ---- recording decisions ---- */

static void log_bad_token(struct authorizer *auth, struct turn *t,
                          const struct access_decision *decision)
{
    /* `suppressed` counts further refusals that this decision stands for. */
    auth->unlogged_count += decision->suppressed;
    if (t->now_us < auth->next_log_us) {
        auth->unlogged_count++;
        return;
    }
    effect_log(t->out, LOG_WARN_,
               "refused a request from " BYTES_FMT ": " BYTES_FMT
               " (%llu more since the last such line; the next one comes in a minute or later)",
               BYTES_ARG(decision->from.len ? decision->from : bytes_str("this host")),
               BYTES_ARG(decision->why), (unsigned long long)auth->unlogged_count);
    auth->next_log_us = t->now_us + AUTHORIZER_LOG_INTERVAL;
    auth->unlogged_count = 0;
}

/* Every change and every refusal passes through here. `in` is the request or, for a refusal by the HTTP server, the
 * message that reports it. */
static void record_decision(struct control *c, struct turn *t, const struct incoming *in,
                            const struct access_decision *decision)
{
    audit_recorder_add(&c->authorizer.recorder, c->context.audit, t, in, decision);
    if (decision->allowed)
        return;
    c->context.counters.access_refused += 1 + decision->suppressed;
    if (decision->bad_token)
        log_bad_token(&c->authorizer, t, decision);
}

static struct access_decision make_decision(const struct incoming *in,
                                            const struct authority_subject *who)
{
    return (struct access_decision){
        .caller = who ? who->name : in->who.name,
        .accessor = who && who->token ? who->token->accessor : (struct bytes){0},
        .from = wire_text_clip(in->from, ACCESS_DECISION_FROM_MAX),
        .operation = bytes_str(frame_kind_name(in->envelope->kind)),
    };
}

/* Refuses the request for a reason other than a rule. Always returns false. */
static bool refuse_request(const struct admission *adm, enum fail_code code, const char *why,
                           bool bad_token)
{
    struct access_decision decision = make_decision(adm->in, adm->caller);

    decision.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    decision.bad_token = bad_token;
    record_decision(adm->control, adm->turn, adm->in, &decision);
    turn_fail(adm->turn, adm->in, code, "%s", why);
    return false;
}

/* Refuses a permitted request that would exceed a quota. Always returns false. */
static bool refuse_over_quota(const struct admission *adm, const struct needs *n, const char *why)
{
    struct access_decision decision = make_decision(adm->in, adm->caller);

    decision.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    decision.required = n->items;
    decision.required_n = n->count < AUDIT_LINE_OBJECTS ? n->count : AUDIT_LINE_OBJECTS;
    record_decision(adm->control, adm->turn, adm->in, &decision);
    turn_fail(adm->turn, adm->in, FAIL_CODE_REJECTED, "%s", why);
    return false;
}

static void record_verdict(const struct admission *adm, const struct access_rule *needs, uint32_t n,
                           const struct authority_verdict *verdict)
{
    struct access_decision decision = make_decision(adm->in, adm->caller);

    decision.allowed = verdict->allowed;
    decision.required = needs;
    decision.required_n = n;
    decision.role = verdict->role;
    decision.rule = verdict->rule;
    record_decision(adm->control, adm->turn, adm->in, &decision);
}

/* Refuses the request because the caller lacks `need`. The message omits the name of an owner that the caller may
 * not see. Always returns false. */
static bool refuse_permission(const struct admission *adm, const struct access_rule *need,
                              const struct need_cause *cause,
                              const struct authority_verdict *verdict)
{
    bool hidden = cause->is_owner && !authority_allows(adm->caller, ACCESS_PERMISSION_SEE,
                                                       need->object, /* why= */ NULL);
    struct access_rule redacted = *need;
    struct buf text = {0};

    record_verdict(adm, need, 1, verdict);
    if (hidden)
        redacted.object.name = bytes_str("<owner>");
    access_explain(&text, adm->caller, &redacted, verdict);
    if (cause->reason)
        buf_printf(&text, "; " BYTES_FMT " needs that for %s", BYTES_ARG(cause->service),
                   cause->reason);
    if (hidden)
        buf_str(&text, "; you may not see the owner, so ask an administrator");
    turn_fail(adm->turn, adm->in, FAIL_CODE_NOT_ALLOWED, "Permission denied: %s", buf_cstr(&text));
    buf_deinit(&text);
    return false;
}

void control_record_refusal(struct control *c, struct turn *t, const struct incoming *in)
{
    if (in->envelope->lane != WIRE_LANE_CLIENT || in->who.kind == PRINCIPAL_KIND_NODE ||
        in->who.kind == PRINCIPAL_KIND_UNAUTHENTICATED)
        return;
    struct access_decision decision = make_decision(in, /* who= */ NULL);

    decision.why = bytes_str("this kind of key may not make that request");
    record_decision(c, t, in, &decision);
}

static void record_http_refusal(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct access_decision decision;
    struct wire_error err;

    if (access_decision_decode(&decision, in->payload, &mem, &err) == 0 && !decision.allowed)
        record_decision(c, t, in, &decision);
    arena_deinit(&mem);
}

/* ---- authentication ---- */

static void authenticate_key(const struct admission *adm)
{
    struct bytes role =
        bytes_str(adm->in->who.kind == PRINCIPAL_KIND_CLIENT ? ROLEBOOK_CLIENT : ROLEBOOK_ADMIN);

    rolebook_make_subject(&adm->control->context.rolebook, adm->in->who.name, &role, 1,
                          adm->caller);
}

static enum bearer_problem authenticate_token(struct admission *adm, const struct bearer_request *b)
{
    struct rolebook *rolebook = &adm->control->context.rolebook;
    enum bearer_problem problem = BEARER_GOOD;

    if (adm->via_http && b->anonymous) {
        struct bytes viewer = bytes_str("viewer");

        if (rolebook->has_anonymous)
            rolebook_anon_subject(rolebook, adm->caller);
        else /* see http_auth_wrap() */
            rolebook_make_subject(rolebook, bytes_str(ROLEBOOK_ANONYMOUS), &viewer, 1, adm->caller);
        return BEARER_GOOD;
    }
    if (adm->via_http)
        adm->token_hash = b->token_hash;
    else
        problem = bearer_hash_text(&adm->token_hash, b->token, &adm->turn->post->cluster);
    if (!problem)
        return rolebook_token_subject(rolebook, &adm->token_hash, adm->turn->wall_us, adm->caller);
    rolebook_make_subject(rolebook, (struct bytes){0}, /* roles= */ NULL, 0, adm->caller);
    return problem;
}

/* Replaces a `bearer_request` message with the request that it wraps, and authenticates the caller. Returns false if
 * the request is refused. */
static bool unwrap_request(struct admission *adm)
{
    struct incoming *in = adm->in;
    struct authorizer *auth = &adm->control->authorizer;
    bool local = in->who.kind == PRINCIPAL_KIND_LOCAL;
    struct wire_error err;
    struct bearer_request b;

    if (bearer_request_decode(&b, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(adm->turn, in, &err);
        return false;
    }
    auth->envelope = *in->envelope;
    auth->envelope.kind = b.kind;
    in->envelope = &auth->envelope;
    in->payload = b.payload;
    if (local && b.from.len)
        in->from = b.from;
    adm->via_http = local && (b.anonymous || !key32_is_zero(&b.token_hash));
    adm->uses_roles = !local || adm->via_http || b.token.len > 0;
    if (!adm->uses_roles) {
        if (b.user.len) {
            buf_reset(&auth->user_name);
            buf_printf(&auth->user_name, BYTES_FMT NAME_UNVERIFIED, BYTES_ARG(b.user));
            in->who.name = buf_bytes(&auth->user_name);
        }
        authenticate_key(adm);
        return true;
    }
    enum bearer_problem problem = authenticate_token(adm, &b);

    in->who = (struct principal){PRINCIPAL_KIND_OPERATOR, in->who.id, adm->caller->name};
    if (!in->who.name.len && adm->caller->token)
        in->who.name = adm->caller->token->accessor;
    return !problem || refuse_request(adm, FAIL_CODE_NOT_ALLOWED, bearer_problem_text(problem),
                                      /* bad_token= */ true);
}

/* Applies to an unwrapped request the protocol checks that a plain frame must pass. */
static bool is_valid_inner_request(const struct incoming *in)
{
    const struct wire_kind_info *info = frame_kind(in->envelope->kind);
    enum authority_verb verb = authority_verb_of(in->envelope->kind);

    return info && in->payload.len <= info->max_bytes && verb != AUTHORITY_HELLO &&
           info->kind != WIRE_ACCESS_DECISION && authority_may_send(in->who.kind, verb);
}

/* ---- authorization ---- */

static bool is_mutating_verb(enum authority_verb verb)
{
    return verb != AUTHORITY_READ && verb != AUTHORITY_LOGS && verb != AUTHORITY_PUBLISH &&
           verb != AUTHORITY_SUBSCRIBE;
}

/* Returns whether the request really is a change. change_keys is also used to read keys, and get_bus_key counts only
 * if it asks to manage the bus. */
static bool is_write_request(const struct needs *n, const struct incoming *in)
{
    bool bus = in->envelope->kind == WIRE_GET_BUS_KEY;
    uint32_t i = 0;

    while (i < n->count &&
           n->items[i].permission < (bus ? ACCESS_PERMISSION_RUN : ACCESS_PERMISSION_WRITE))
        i++;
    return i < n->count || (!bus && authority_verb_of(in->envelope->kind) != AUTHORITY_KEYS);
}

static bool is_blocked_by_audit(const struct admission *adm)
{
    const struct audit *a = adm->control->context.audit;
    uint16_t kind = adm->in->envelope->kind;

    return audit_is_full(a) && audit_recorder_covers(a, kind) && kind != WIRE_PUT_AUDIT_SETTINGS;
}

/* Checks the required permissions and the quotas, and records the decision for a change. Returns false after sending
 * an error response. */
static bool check_permissions(const struct admission *adm, struct needs *n, bool is_mutating)
{
    struct authority_verdict first = {.allowed = true}, verdict;
    struct wire_error err;
    enum needs_result found = needs_collect(n, adm->in, &err);

    if (found == NEEDS_MALFORMED) {
        if (adm->uses_roles)
            reply_malformed(adm->turn, adm->in, &err);
        return !adm->uses_roles; /* the request's handler reports the same error */
    }
    if (found == NEEDS_UNDECLARED && adm->in->who.kind == PRINCIPAL_KIND_CLIENT)
        return true; /* a client key may do whatever the protocol check lets it send */
    for (uint32_t i = 0; i < n->count; i++) {
        if (!authority_allows(adm->caller, n->items[i].permission, n->items[i].object, &verdict))
            return refuse_permission(adm, &n->items[i], &n->causes[i], &verdict);
        if (i == 0)
            first = verdict;
    }
    const char *quota_error =
        quotas_check(&adm->control->context, adm->turn, adm->in, adm->caller, &n->mem);

    if (quota_error)
        return refuse_over_quota(adm, n, quota_error);
    if (!is_mutating || !is_write_request(n, adm->in))
        return true;
    if (is_blocked_by_audit(adm))
        return refuse_request(
            adm, FAIL_CODE_NOT_READY,
            "this host cannot write its audit log, so it refuses changes: see its log, use another host, or run `kith audit off`",
            /* bad_token= */ false);
    record_verdict(adm, n->items, n->count, &first);
    return true;
}

/* Enforces the request rate limit of the caller's roles. Returns false if the request is refused. */
static bool check_rate_limit(const struct admission *adm)
{
    uint16_t kind = adm->in->envelope->kind;
    bool has_response = kind != WIRE_DELIVERY_ACK && kind != WIRE_UNSUBSCRIBE;

    return adm->via_http || !has_response ||
           authority_count_request(adm->caller, adm->turn->now_us) ||
           refuse_request(adm, FAIL_CODE_BUSY,
                          "this token exceeds the request rate limit of its roles: slow down",
                          /* bad_token= */ false);
}

static void close_exec_session(const struct admission *adm, const struct exec *request)
{
    struct incoming end = *adm->in;
    struct buf payload = {0};

    exec_encode(&payload, &(struct exec){.instance = request->instance,
                                         .session = request->session,
                                         .cancel = true,
                                         .daemon = request->daemon,
                                         .dashboard = request->dashboard,
                                         .node = request->node});
    end.payload = buf_bytes(&payload);
    end.route = 0; /* discard any pending output */
    exec_on_request(&adm->control->pending_reads, &adm->control->context, adm->turn, &end,
                    /* forwarded= */ false);
    buf_deinit(&payload);
}

/* A caller that has lost the permission cannot close its session, so the refusal does that. It must not close the
 * session of another token. One that is forgotten here ends by its idle timeout. Returns `allowed`. */
static bool track_exec_session(const struct admission *adm, bool allowed)
{
    struct arena mem = {0};
    struct wire_error err;
    struct exec request;

    if (adm->in->envelope->kind == WIRE_EXEC && adm->caller->token &&
        exec_decode(&request, adm->in->payload, &mem, &err) == 0) {
        uint64_t hash = hash64_pair(ulid_bytes(&request.session),
                                    bytes_of(adm->token_hash.b, sizeof(adm->token_hash.b)));
        uint64_t *slot = &adm->control->authorizer.exec_sessions[hash % AUTHORIZER_EXEC_SESSIONS];

        hash += hash64(request.instance);
        if (allowed)
            *slot = hash;
        else if (*slot == hash && !request.argv_n && !request.command && !request.profile_ms)
            close_exec_session(adm, &request);
    }
    arena_deinit(&mem);
    return allowed;
}

static bool authorize_request(struct admission *adm)
{
    struct incoming *in = adm->in;
    bool is_mutating = is_mutating_verb(authority_verb_of(in->envelope->kind)) ||
                       in->envelope->kind == WIRE_GET_BUS_KEY;
    bool admin = authority_is_admin(adm->caller);
    struct needs n = {.control = adm->control, .turn = adm->turn, .caller = adm->caller};

    adm->caller->is_releasing = needs_is_release_request(in->envelope->kind);
    in->permissions = adm->caller;
    if (adm->uses_roles && !check_rate_limit(adm))
        return false;
    if (adm->uses_roles && !adm->via_http && !admin)
        in->filter = response_filter_apply;
    /* An admin's change is examined only for its audit line and for role quotas. */
    bool must_examine =
        is_mutating &&
        (adm->uses_roles || audit_recorder_covers(adm->control->context.audit, in->envelope->kind));
    bool allowed = (admin && !must_examine) || check_permissions(adm, &n, is_mutating);

    arena_deinit(&n.mem);
    if (allowed && in->who.kind != PRINCIPAL_KIND_LOCAL && !adm->via_http &&
        in->envelope->kind == WIRE_SUBSCRIBE &&
        !subscriptions_track(&adm->control->authorizer.subscriptions, in, &adm->token_hash,
                             adm->turn->now_us))
        return refuse_request(adm, FAIL_CODE_BUSY, "this host has too many subscriptions",
                              /* bad_token= */ false);
    return track_exec_session(adm, allowed);
}

bool control_authorize(struct control *c, struct turn *t, struct incoming *in)
{
    uint16_t kind = in->envelope->kind;

    if (in->envelope->lane != WIRE_LANE_CLIENT ||
        (in->who.kind == PRINCIPAL_KIND_NODE && kind != WIRE_BEARER_REQUEST))
        return true;
    if (kind == WIRE_ACCESS_DECISION) {
        record_http_refusal(c, t, in);
        return false;
    }
    if (!c->authorizer.caller)
        c->authorizer.caller = mem_alloc(sizeof(*c->authorizer.caller));
    struct admission adm = {.control = c, .turn = t, .in = in, .caller = c->authorizer.caller};

    if (kind != WIRE_BEARER_REQUEST)
        authenticate_key(&adm);
    else if (!unwrap_request(&adm))
        return track_exec_session(&adm, /* allowed= */ false);
    else if (!is_valid_inner_request(in))
        return refuse_request(&adm, FAIL_CODE_NOT_ALLOWED,
                              "this request cannot be made with a token",
                              /* bad_token= */ false);
    return authorize_request(&adm);
}

bool authorizer_check_as(struct control *c, struct turn *t, struct incoming *in, struct bytes role)
{
    if (!c->authorizer.caller)
        c->authorizer.caller = mem_alloc(sizeof(*c->authorizer.caller));
    struct admission adm = {c, t, in, c->authorizer.caller, .uses_roles = true};

    rolebook_make_subject(&c->context.rolebook, in->who.name, &role, 1, adm.caller);
    return authorize_request(&adm);
}

bool authorizer_check_follow_up(struct control *c, struct turn *t, struct incoming *in)
{
    if (!in->permissions) /* it comes from a host */
        return true;
    struct admission adm = {.control = c, .turn = t, .in = in, .caller = c->authorizer.caller};

    return authorize_request(&adm);
}

bool control_take_unsubscribe(struct control *c, struct turn *t, struct incoming *ret)
{
    return subscriptions_pop_revoked(&c->authorizer.subscriptions, &c->context.rolebook, t, ret);
}
