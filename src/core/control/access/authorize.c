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
struct visit {
    struct control *control;
    struct turn *turn;
    struct incoming *in;
    struct authority_subject *who;
    bool by_roles;     /* permissions come only from the caller's roles, not from its kind of key */
    bool by_http;      /* the HTTP server does the rate limiting and response filtering itself */
    struct key32 hash; /* hash of the caller's token */
};

void authorizer_deinit(struct authorizer *d)
{
    mem_free(d->who);
    subscriptions_deinit(&d->subscriptions);
    recording_deinit(&d->recording);
}

void authorizer_start(struct control *c, const struct turn *t)
{
    static const enum table_id tables[] = {TABLE_ID_ROLE, TABLE_ID_TOKEN, TABLE_ID_LOGIN,
                                           TABLE_ID_APP_TOKEN, TABLE_ID_STACK};

    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct row row = {0};

        while (state_walk(t->state, tables[i], &row))
            rolebook_take(&c->context.rolebook, row.table, row.key, row.value);
    }
}

void authorizer_row(struct control *c, const struct turn *t, const struct row *row)
{
    rolebook_take(&c->context.rolebook, row->table, row->key, row->value);
    keyfeed_touch(&c->store.keyfeed, row->table, row->key);
    subscriptions_doubt(&c->door.subscriptions);
    bus_holders_row(&c->door.bus, &c->context, t, row);
}

/* ---- recording decisions ---- */

static void log_bad_token(struct authorizer *d, struct turn *t, const struct access_decision *says)
{
    d->unlogged += says->more;
    if (t->now_us < d->quiet_us) {
        d->unlogged++;
        return;
    }
    effect_log(t->out, LOG_WARN_,
               "refused a request from " BYTES_FMT ": " BYTES_FMT
               " (%llu more since the last such line; the next one comes in a minute or later)",
               BYTES_ARG(says->from.len ? says->from : bytes_str("this host")),
               BYTES_ARG(says->why), (unsigned long long)d->unlogged);
    d->quiet_us = t->now_us + AUTHORIZER_QUIET;
    d->unlogged = 0;
}

/* Every change and every refusal passes through here. `in` is the request or, for a refusal by the HTTP server, the
 * message that reports it. */
static void door_decided(struct control *c, struct turn *t, const struct incoming *in,
                         const struct access_decision *says)
{
    recording_take(&c->door.recording, c->context.audit, t, in, says);
    if (says->allowed)
        return;
    c->context.counts.access_refused += 1 + says->more;
    if (says->bad_token)
        log_bad_token(&c->door, t, says);
}

static struct access_decision decision_of(const struct incoming *in,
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
static bool refuse(const struct visit *v, enum fail_code code, const char *why, bool bad_token)
{
    struct access_decision says = decision_of(v->in, v->who);

    says.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    says.bad_token = bad_token;
    door_decided(v->control, v->turn, v->in, &says);
    turn_fail(v->turn, v->in, code, "%s", why);
    return false;
}

/* Refuses a permitted request that would exceed a quota. Always returns false. */
static bool refuse_excess(const struct visit *v, const struct needs *n, const char *why)
{
    struct access_decision says = decision_of(v->in, v->who);

    says.why = wire_text_clip(bytes_str(why), ACCESS_DECISION_WHY_MAX);
    says.needs = n->items;
    says.needs_n = n->count < AUDIT_LINE_OBJECTS ? n->count : AUDIT_LINE_OBJECTS;
    door_decided(v->control, v->turn, v->in, &says);
    turn_fail(v->turn, v->in, FAIL_CODE_REJECTED, "%s", why);
    return false;
}

static void tell_verdict(const struct visit *v, const struct access_rule *needs, uint32_t n,
                         const struct authority_verdict *verdict)
{
    struct access_decision says = decision_of(v->in, v->who);

    says.allowed = verdict->allowed;
    says.needs = needs;
    says.needs_n = n;
    says.role = verdict->role;
    says.rule = verdict->rule;
    door_decided(v->control, v->turn, v->in, &says);
}

static bool refuse_need(const struct visit *v, const struct access_rule *need,
                        const struct need_cause *cause, const struct authority_verdict *verdict)
{
    bool hidden = cause->is_owner && !may(v->who, ACCESS_RIGHT_SEE, need->on, /* why= */ NULL);
    struct access_rule shown = *need;
    struct buf text = {0};

    tell_verdict(v, need, 1, verdict);
    if (hidden)
        shown.on.name = bytes_str("<owner>");
    access_explain(&text, v->who, &shown, verdict);
    if (cause->what)
        buf_printf(&text, "; " BYTES_FMT " needs that for %s", BYTES_ARG(cause->service),
                   cause->what);
    if (hidden)
        buf_str(&text, "; you may not see the owner, so ask an administrator");
    turn_fail(v->turn, v->in, FAIL_CODE_NOT_ALLOWED, "Permission denied: %s", buf_cstr(&text));
    buf_deinit(&text);
    return false;
}

void control_turned_away(struct control *c, struct turn *t, const struct incoming *in)
{
    if (in->envelope->lane != WIRE_LANE_CLIENT || in->who.kind == PRINCIPAL_KIND_NODE ||
        in->who.kind == PRINCIPAL_KIND_NOBODY)
        return;
    struct access_decision says = decision_of(in, /* who= */ NULL);

    says.why = bytes_str("this kind of key may not make that request");
    door_decided(c, t, in, &says);
}

static void take_decision(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct access_decision says;
    struct wire_error err;

    if (access_decision_decode(&says, in->payload, &mem, &err) == 0 && !says.allowed)
        door_decided(c, t, in, &says);
    arena_deinit(&mem);
}

/* ---- authentication ---- */

static void by_key(const struct visit *v)
{
    struct bytes role =
        bytes_str(v->in->who.kind == PRINCIPAL_KIND_CLIENT ? ROLEBOOK_CLIENT : ROLEBOOK_ADMIN);

    rolebook_subject(&v->control->context.rolebook, v->in->who.name, &role, 1, v->who);
}

static enum bearer_problem by_token(struct visit *v, const struct bearing *b)
{
    struct rolebook *rolebook = &v->control->context.rolebook;
    enum bearer_problem problem = BEARER_GOOD;

    if (v->by_http && b->anonymous) {
        struct bytes viewer = bytes_str("viewer");

        if (rolebook->anonymous)
            rolebook_anonymous(rolebook, v->who);
        else /* see http_auth_wrap() */
            rolebook_subject(rolebook, bytes_str(ROLEBOOK_ANONYMOUS), &viewer, 1, v->who);
        return BEARER_GOOD;
    }
    if (v->by_http)
        v->hash = b->holder;
    else
        problem = bearer_hash_text(&v->hash, b->token, &v->turn->post->cluster);
    if (!problem)
        return rolebook_holder(rolebook, &v->hash, v->turn->wall_us, v->who);
    rolebook_subject(rolebook, (struct bytes){0}, /* roles= */ NULL, 0, v->who);
    return problem;
}

/* Replaces a `bearing` message with the request that it wraps, and authenticates the caller. Returns false if the
 * request is refused. */
static bool unwrap(struct visit *v)
{
    struct incoming *in = v->in;
    struct authorizer *d = &v->control->door;
    bool local = in->who.kind == PRINCIPAL_KIND_LOCAL;
    struct wire_error err;
    struct bearing b;

    if (bearing_decode(&b, in->payload, /* mem= */ NULL, &err)) {
        reply_bad(v->turn, in, &err);
        return false;
    }
    d->envelope = *in->envelope;
    d->envelope.kind = b.kind;
    in->envelope = &d->envelope;
    in->payload = b.payload;
    if (local && b.from.len)
        in->from = b.from;
    v->by_http = local && (b.anonymous || !key32_is_zero(&b.holder));
    v->by_roles = !local || v->by_http || b.token.len > 0;
    if (!v->by_roles) {
        by_key(v);
        return true;
    }
    enum bearer_problem problem = by_token(v, &b);

    in->who = (struct principal){PRINCIPAL_KIND_OPERATOR, in->who.id, v->who->name};
    if (!in->who.name.len && v->who->token)
        in->who.name = v->who->token->accessor;
    return !problem ||
           refuse(v, FAIL_CODE_NOT_ALLOWED, bearer_problem_text(problem), /* bad_token= */ true);
}

/* Applies to an unwrapped request the protocol checks that a plain frame must pass. */
static bool is_request(const struct incoming *in)
{
    const struct wire_kind_info *info = frame_kind(in->envelope->kind);
    enum authority_verb verb = authority_verb_of(in->envelope->kind);

    return info && in->payload.len <= info->max_bytes && verb != AUTHORITY_HELLO &&
           info->kind != WIRE_ACCESS_DECISION && authority_sends(in->who.kind, verb);
}

/* ---- authorization ---- */

static bool may_change(enum authority_verb verb)
{
    return verb != AUTHORITY_READ && verb != AUTHORITY_LOGS && verb != AUTHORITY_PUBLISH &&
           verb != AUTHORITY_SUBSCRIBE;
}

/* Returns whether the request really is a change. change_keys is also used to read keys, and get_bus_key counts only
 * if it asks to manage the bus. */
static bool needs_to_write(const struct needs *n, const struct incoming *in)
{
    bool bus = in->envelope->kind == WIRE_GET_BUS_KEY;
    uint32_t i = 0;

    while (i < n->count && n->items[i].may < (bus ? ACCESS_RIGHT_RUN : ACCESS_RIGHT_WRITE))
        i++;
    return i < n->count || (!bus && authority_verb_of(in->envelope->kind) != AUTHORITY_KEYS);
}

static bool lacks_room(const struct visit *v)
{
    const struct audit *a = v->control->context.audit;
    uint16_t kind = v->in->envelope->kind;

    return audit_is_full(a) && recording_wants(a, kind) && kind != WIRE_PUT_AUDIT_SETTINGS;
}

static bool judge(const struct visit *v, struct needs *n, bool changes)
{
    struct authority_verdict first = {.allowed = true}, verdict;
    struct wire_error err;
    enum needs_result found = needs_find(n, v->in, &err);

    if (found == NEEDS_UNREADABLE) {
        if (v->by_roles)
            reply_bad(v->turn, v->in, &err);
        return !v->by_roles; /* the request's handler reports the same error */
    }
    if (found == NEEDS_UNTAUGHT && v->in->who.kind == PRINCIPAL_KIND_CLIENT)
        return true; /* a client key may do whatever the protocol check lets it send */
    for (uint32_t i = 0; i < n->count; i++) {
        if (!may(v->who, n->items[i].may, n->items[i].on, &verdict))
            return refuse_need(v, &n->items[i], &n->causes[i], &verdict);
        if (i == 0)
            first = verdict;
    }
    const char *excess = quotas_excess(&v->control->context, v->turn, v->in, v->who, &n->mem);

    if (excess)
        return refuse_excess(v, n, excess);
    if (!changes || !needs_to_write(n, v->in))
        return true;
    if (lacks_room(v))
        return refuse(
            v, FAIL_CODE_NOT_READY,
            "this host cannot write its audit log, so it refuses changes: see its log, use another host, or run `kith audit off`",
            /* bad_token= */ false);
    tell_verdict(v, n->items, n->count, &first);
    return true;
}

/* Enforces the request rate limit of the caller's roles. Returns false if the request is refused. */
static bool pass_limits(const struct visit *v)
{
    uint16_t kind = v->in->envelope->kind;
    bool answered = kind != WIRE_TAKEN && kind != WIRE_UNSUBSCRIBE;

    return v->by_http || !answered || authority_keeps_pace(v->who, v->turn->now_us) ||
           refuse(v, FAIL_CODE_BUSY,
                  "this token exceeds the request rate limit of its roles: slow down",
                  /* bad_token= */ false);
}

/* Closes the exec session that a refused request continues, because a caller that lost the permission cannot close
 * it. Always returns false. */
static bool end_exec(const struct visit *v)
{
    struct incoming end = *v->in;
    struct arena mem = {0};
    struct buf payload = {0};
    struct wire_error err;
    struct exec asked;

    if (end.envelope->kind == WIRE_EXEC && v->who->token &&
        exec_decode(&asked, end.payload, &mem, &err) == 0 && !asked.argv_n && !asked.profile_ms) {
        exec_encode(&payload, &(struct exec){.instance = asked.instance,
                                             .session = asked.session,
                                             .end = true,
                                             .daemon = asked.daemon,
                                             .node = asked.node});
        end.payload = buf_bytes(&payload);
        end.route = 0; /* discard any pending output */
        exec_ask(&v->control->reads, &v->control->context, v->turn, &end, /* forwarded= */ false);
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
    return false;
}

static bool admit(struct visit *v)
{
    struct incoming *in = v->in;
    bool changes =
        may_change(authority_verb_of(in->envelope->kind)) || in->envelope->kind == WIRE_GET_BUS_KEY;
    bool admin = authority_is_admin(v->who);
    struct needs n = {.control = v->control, .turn = v->turn, .who = v->who};

    in->rights = v->who;
    if (v->by_roles && !pass_limits(v))
        return false;
    if (v->by_roles && !v->by_http && !admin)
        in->sift = response_filter_apply;
    /* An admin's change is examined only for its audit line and for role quotas. */
    bool matters =
        changes && (v->by_roles || recording_wants(v->control->context.audit, in->envelope->kind));
    bool good = (admin && !matters) || judge(v, &n, changes);

    arena_deinit(&n.mem);
    if (good && v->by_roles && !v->by_http && in->envelope->kind == WIRE_SUBSCRIBE &&
        !subscriptions_note(&v->control->door.subscriptions, in, &v->hash, v->turn->now_us))
        return refuse(v, FAIL_CODE_BUSY, "this host has too many subscriptions",
                      /* bad_token= */ false);
    return good || end_exec(v);
}

bool control_admit(struct control *c, struct turn *t, struct incoming *in)
{
    uint16_t kind = in->envelope->kind;

    if (in->envelope->lane != WIRE_LANE_CLIENT ||
        (in->who.kind == PRINCIPAL_KIND_NODE && kind != WIRE_BEARING))
        return true;
    if (kind == WIRE_ACCESS_DECISION) {
        take_decision(c, t, in);
        return false;
    }
    if (!c->door.who)
        c->door.who = mem_alloc(sizeof(*c->door.who));
    struct visit v = {.control = c, .turn = t, .in = in, .who = c->door.who};

    if (kind != WIRE_BEARING)
        by_key(&v);
    else if (!unwrap(&v))
        return end_exec(&v);
    else if (!is_request(in))
        return refuse(&v, FAIL_CODE_NOT_ALLOWED, "this request cannot be made with a token",
                      /* bad_token= */ false);
    return admit(&v);
}

bool control_take_unsubscribe(struct control *c, struct turn *t, struct incoming *ret)
{
    return subscriptions_take_end(&c->door.subscriptions, &c->context.rolebook, t, ret);
}
