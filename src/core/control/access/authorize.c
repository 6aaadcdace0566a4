#include "core/control/access/authorize.h"

#include "core/auth/access_text.h"
#include "core/auth/response_filter.h"
#include "core/control/access/quotas.h"
#include "core/control/access/required_permissions.h"
#include "core/control/audit/audit.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

/* The state of authorizing one request. */
struct admission {
    struct control *control;
    struct turn *turn;
    struct incoming *in;
    struct authority_subject *who;
    bool by_roles;     /* permissions come only from the caller's roles, not from its kind of key */
    bool by_http;      /* the HTTP server does the rate limiting and response filtering itself */
    struct key32 hash; /* hash of the caller's token */
};

void authorizer_deinit(struct authorizer *auth)
{
    mem_free(auth->who);
    subscriptions_deinit(&auth->subscriptions);
    recording_deinit(&auth->recording);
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
    keyfeed_mark_changed(&c->store.keyfeed, row->table, row->key);
    subscriptions_recheck(&c->authorizer.subscriptions);
    bus_holders_on_row(&c->authorizer.bus, &c->context, t, row);
}

/* ---- recording decisions ---- */

static void log_bad_token(struct authorizer *auth, struct turn *t,
                          const struct access_decision *decision)
{
    /* `more` counts further refusals that this decision stands for. */
    auth->unlogged += decision->more;
    if (t->now_us < auth->next_log_us) {
        auth->unlogged++;
        return;
    }
    effect_log(t->out, LOG_WARN_,
               "refused a request from " BYTES_FMT ": " BYTES_FMT
               " (%llu more since the last such line; the next one comes in a minute or later)",
               BYTES_ARG(decision->from.len ? decision->from : bytes_str("this host")),
               BYTES_ARG(decision->why), (unsigned long long)auth->unlogged);
    auth->next_log_us = t->now_us + AUTHORIZER_LOG_INTERVAL;
    auth->unlogged = 0;
}

/* Every change and every refusal passes through here. `in` is the request or, for a refusal by the HTTP server, the
 * message that reports it. */
static void record_decision(struct control *c, struct turn *t, const struct incoming *in,
                            const struct access_decision *decision)
{
    recording_add_decision(&c->authorizer.recording, c->context.audit, t, in, decision);
    if (decision->allowed)
        return;
    c->context.counts.access_refused += 1 + decision->more;
    if (decision->bad_token)
        log_bad_token(&c->authorizer, t, decision);
}

static struct access_decision make_decision(const struct incoming *in,
                                            const struct authority_subject *who)
{
    return (struct access_decision){
        .who = who ? who->name : in->who.name,
        .accessor = who && who->token ? who->token->accessor : (struct bytes){0},
        .from = wire_text_clip(in->from, ACCESS_DECISION_FROM_MAX),
        .verb = bytes_str(frame_kind_name(in->envelope->kind)),
    };
}

/* Refuses the request for a reason other than a rule. Always returns false. */
static bool refuse_request(const struct admission *adm, enum fail_code code, const char *why,
                           bool bad_token)
{
    struct access_decision decision = make_decision(adm->in, adm->who);

    decision.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    decision.bad_token = bad_token;
    record_decision(adm->control, adm->turn, adm->in, &decision);
    turn_fail(adm->turn, adm->in, code, "%s", why);
    return false;
}

/* Refuses a permitted request that would exceed a quota. Always returns false. */
static bool refuse_over_quota(const struct admission *adm, const struct needs *n, const char *why)
{
    struct access_decision decision = make_decision(adm->in, adm->who);

    decision.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    decision.needs = n->items;
    decision.needs_n = n->count < AUDIT_LINE_OBJECTS ? n->count : AUDIT_LINE_OBJECTS;
    record_decision(adm->control, adm->turn, adm->in, &decision);
    turn_fail(adm->turn, adm->in, FAIL_CODE_REJECTED, "%s", why);
    return false;
}

static void record_verdict(const struct admission *adm, const struct access_rule *needs, uint32_t n,
                           const struct authority_verdict *verdict)
{
    struct access_decision decision = make_decision(adm->in, adm->who);

    decision.allowed = verdict->allowed;
    decision.needs = needs;
    decision.needs_n = n;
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
    bool hidden =
        cause->is_owner && !authority_allows(adm->who, ACCESS_RIGHT_SEE, need->on, /* why= */ NULL);
    struct access_rule redacted = *need;
    struct buf text = {0};

    record_verdict(adm, need, 1, verdict);
    if (hidden)
        redacted.on.name = bytes_str("<owner>");
    access_explain(&text, adm->who, &redacted, verdict);
    if (cause->what)
        buf_printf(&text, "; " BYTES_FMT " needs that for %s", BYTES_ARG(cause->service),
                   cause->what);
    if (hidden)
        buf_str(&text, "; you may not see the owner, so ask an administrator");
    turn_fail(adm->turn, adm->in, FAIL_CODE_NOT_ALLOWED, "Permission denied: %s", buf_cstr(&text));
    buf_deinit(&text);
    return false;
}

void control_record_refusal(struct control *c, struct turn *t, const struct incoming *in)
{
    if (in->envelope->lane != WIRE_LANE_CLIENT || in->who.kind == PRINCIPAL_KIND_NODE ||
        in->who.kind == PRINCIPAL_KIND_NOBODY)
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

    rolebook_make_subject(&adm->control->context.rolebook, adm->in->who.name, &role, 1, adm->who);
}

static enum bearer_problem authenticate_token(struct admission *adm, const struct bearing *b)
{
    struct rolebook *rolebook = &adm->control->context.rolebook;
    enum bearer_problem problem = BEARER_GOOD;

    if (adm->by_http && b->anonymous) {
        struct bytes viewer = bytes_str("viewer");

        if (rolebook->has_anonymous)
            rolebook_anon_subject(rolebook, adm->who);
        else /* see http_auth_wrap() */
            rolebook_make_subject(rolebook, bytes_str(ROLEBOOK_ANONYMOUS), &viewer, 1, adm->who);
        return BEARER_GOOD;
    }
    if (adm->by_http)
        adm->hash = b->holder;
    else
        problem = bearer_hash_text(&adm->hash, b->token, &adm->turn->post->cluster);
    if (!problem)
        return rolebook_token_subject(rolebook, &adm->hash, adm->turn->wall_us, adm->who);
    rolebook_make_subject(rolebook, (struct bytes){0}, /* roles= */ NULL, 0, adm->who);
    return problem;
}

/* Replaces a `bearing` message with the request that it wraps, and authenticates the caller. Returns false if the
 * request is refused. */
static bool unwrap_request(struct admission *adm)
{
    struct incoming *in = adm->in;
    struct authorizer *auth = &adm->control->authorizer;
    bool local = in->who.kind == PRINCIPAL_KIND_LOCAL;
    struct wire_error err;
    struct bearing b;

    if (bearing_decode(&b, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(adm->turn, in, &err);
        return false;
    }
    auth->envelope = *in->envelope;
    auth->envelope.kind = b.kind;
    in->envelope = &auth->envelope;
    in->payload = b.payload;
    if (local && b.from.len)
        in->from = b.from;
    adm->by_http = local && (b.anonymous || !key32_is_zero(&b.holder));
    adm->by_roles = !local || adm->by_http || b.token.len > 0;
    if (!adm->by_roles) {
        authenticate_key(adm);
        return true;
    }
    enum bearer_problem problem = authenticate_token(adm, &b);

    in->who = (struct principal){PRINCIPAL_KIND_OPERATOR, in->who.id, adm->who->name};
    if (!in->who.name.len && adm->who->token)
        in->who.name = adm->who->token->accessor;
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

    while (i < n->count && n->items[i].may < (bus ? ACCESS_RIGHT_RUN : ACCESS_RIGHT_WRITE))
        i++;
    return i < n->count || (!bus && authority_verb_of(in->envelope->kind) != AUTHORITY_KEYS);
}

static bool is_blocked_by_audit(const struct admission *adm)
{
    const struct audit *a = adm->control->context.audit;
    uint16_t kind = adm->in->envelope->kind;

    return audit_is_full(a) && recording_is_audited(a, kind) && kind != WIRE_PUT_AUDIT_SETTINGS;
}

/* Checks the required permissions and the quotas, and records the decision for a change. Returns false after sending
 * an error response. */
static bool check_permissions(const struct admission *adm, struct needs *n, bool changes)
{
    struct authority_verdict first = {.allowed = true}, verdict;
    struct wire_error err;
    enum needs_result found = needs_collect(n, adm->in, &err);

    if (found == NEEDS_UNREADABLE) {
        if (adm->by_roles)
            reply_malformed(adm->turn, adm->in, &err);
        return !adm->by_roles; /* the request's handler reports the same error */
    }
    if (found == NEEDS_UNDECLARED && adm->in->who.kind == PRINCIPAL_KIND_CLIENT)
        return true; /* a client key may do whatever the protocol check lets it send */
    for (uint32_t i = 0; i < n->count; i++) {
        if (!authority_allows(adm->who, n->items[i].may, n->items[i].on, &verdict))
            return refuse_permission(adm, &n->items[i], &n->causes[i], &verdict);
        if (i == 0)
            first = verdict;
    }
    const char *excess =
        quotas_check(&adm->control->context, adm->turn, adm->in, adm->who, &n->mem);

    if (excess)
        return refuse_over_quota(adm, n, excess);
    if (!changes || !is_write_request(n, adm->in))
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
    bool has_response = kind != WIRE_TAKEN && kind != WIRE_UNSUBSCRIBE;

    return adm->by_http || !has_response || authority_count_request(adm->who, adm->turn->now_us) ||
           refuse_request(adm, FAIL_CODE_BUSY,
                          "this token exceeds the request rate limit of its roles: slow down",
                          /* bad_token= */ false);
}

/* Closes the exec session that a refused request continues, because a caller that lost the permission cannot close
 * it. Always returns false. */
static bool close_exec_session(const struct admission *adm)
{
    struct incoming end = *adm->in;
    struct arena mem = {0};
    struct buf payload = {0};
    struct wire_error err;
    struct exec request;

    if (end.envelope->kind == WIRE_EXEC && adm->who->token &&
        exec_decode(&request, end.payload, &mem, &err) == 0 && !request.argv_n &&
        !request.profile_ms) {
        exec_encode(&payload, &(struct exec){.instance = request.instance,
                                             .session = request.session,
                                             .end = true,
                                             .daemon = request.daemon,
                                             .node = request.node});
        end.payload = buf_bytes(&payload);
        end.route = 0; /* discard any pending output */
        exec_on_request(&adm->control->reads, &adm->control->context, adm->turn, &end,
                        /* forwarded= */ false);
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
    return false;
}

static bool authorize_request(struct admission *adm)
{
    struct incoming *in = adm->in;
    bool changes = is_mutating_verb(authority_verb_of(in->envelope->kind)) ||
                   in->envelope->kind == WIRE_GET_BUS_KEY;
    bool admin = authority_is_admin(adm->who);
    struct needs n = {.control = adm->control, .turn = adm->turn, .who = adm->who};

    in->permissions = adm->who;
    if (adm->by_roles && !check_rate_limit(adm))
        return false;
    if (adm->by_roles && !adm->by_http && !admin)
        in->filter = response_filter_apply;
    /* An admin's change is examined only for its audit line and for role quotas. */
    bool must_examine =
        changes &&
        (adm->by_roles || recording_is_audited(adm->control->context.audit, in->envelope->kind));
    bool allowed = (admin && !must_examine) || check_permissions(adm, &n, changes);

    arena_deinit(&n.mem);
    if (allowed && adm->by_roles && !adm->by_http && in->envelope->kind == WIRE_SUBSCRIBE &&
        !subscriptions_track(&adm->control->authorizer.subscriptions, in, &adm->hash,
                             adm->turn->now_us))
        return refuse_request(adm, FAIL_CODE_BUSY, "this host has too many subscriptions",
                              /* bad_token= */ false);
    return allowed || close_exec_session(adm);
}

bool control_authorize(struct control *c, struct turn *t, struct incoming *in)
{
    uint16_t kind = in->envelope->kind;

    if (in->envelope->lane != WIRE_LANE_CLIENT ||
        (in->who.kind == PRINCIPAL_KIND_NODE && kind != WIRE_BEARING))
        return true;
    if (kind == WIRE_ACCESS_DECISION) {
        record_http_refusal(c, t, in);
        return false;
    }
    if (!c->authorizer.who)
        c->authorizer.who = mem_alloc(sizeof(*c->authorizer.who));
    struct admission adm = {.control = c, .turn = t, .in = in, .who = c->authorizer.who};

    if (kind != WIRE_BEARING)
        authenticate_key(&adm);
    else if (!unwrap_request(&adm))
        return close_exec_session(&adm);
    else if (!is_valid_inner_request(in))
        return refuse_request(&adm, FAIL_CODE_NOT_ALLOWED,
                              "this request cannot be made with a token",
                              /* bad_token= */ false);
    return authorize_request(&adm);
}

bool control_take_unsubscribe(struct control *c, struct turn *t, struct incoming *ret)
{
    return subscriptions_pop_revoked(&c->authorizer.subscriptions, &c->context.rolebook, t, ret);
}
