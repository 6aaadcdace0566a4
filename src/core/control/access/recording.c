#include "core/control/access/recording.h"

#include "core/auth/access_text.h"
#include "core/auth/bearer.h"
#include "core/control/audit/audit.h"
#include "core/wire/frame.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/heal.h"
#include "core/wire/telemetry_rules.h"

/* Objects that put_roles names, besides those of its permissions. */
#define NAMED_MAX PUT_ROLES_ROLES_MAX_ITEMS
#define NAMED_FEW 3 /* the same for other requests: a token's name, accessor and issuer */

void recording_deinit(struct recording *r)
{
    arena_deinit(&r->mem);
}

bool recording_wants(const struct audit *a, uint16_t kind)
{
    enum authority_verb verb = authority_verb_of(kind);

    switch (kind) {
    case WIRE_PUT_AUDIT_SETTINGS:
        return true;
    case WIRE_PLAN_PARCELS: /* replication batches are counted at the bridge */
    case WIRE_CARRY_PARCEL:
        return false;
    case WIRE_REPORT_ENDPOINT:
    case WIRE_RENEW_SESSION:
    case WIRE_GIVE_FIGURES:
    case WIRE_PUT_BLOB: /* the change that uses the blob is audited */
    case WIRE_PUT_LAYER:
    case WIRE_RESOLVE_IMAGES:
    case WIRE_REPORT_FLAG:
        return a->settings.on && a->settings.all;
    default:
        return a->settings.on && verb != AUTHORITY_HELLO && verb != AUTHORITY_ANSWER &&
               verb != AUTHORITY_NOTHING;
    }
}

/* ---- fields from the decision ---- */

static struct bytes kept(struct recording *r, struct buf *text)
{
    struct bytes ret = arena_bytes(&r->mem, buf_bytes(text));

    buf_reset(text);
    return ret;
}

/* Skips recent duplicates. A request often needs many permissions on one object, and they are mostly adjacent. */
static void add_object(struct recording *r, struct buf *text)
{
    uint32_t at = r->objects_n > AUDIT_LINE_OBJECTS ? r->objects_n - AUDIT_LINE_OBJECTS : 0;

    while (at < r->objects_n && !bytes_equal(r->objects[at], buf_bytes(text)))
        at++;
    if (at == r->objects_n)
        r->objects[r->objects_n++] = kept(r, text);
    buf_reset(text);
}

static void take_needs(struct recording *r, const struct access_decision *says, uint32_t room)
{
    struct buf text = {0};

    r->objects = arena_array(&r->mem, says->needs_n + room, sizeof(*r->objects));
    r->objects_n = 0;
    for (uint32_t i = 0; i < says->needs_n; i++) {
        const struct access_rule *need = &says->needs[i];

        if (says->allowed && need->on.kind == OBJECT_KIND_KEY && need->may < ACCESS_RIGHT_WRITE)
            continue; /* the transaction only read this key */
        if (!r->objects_n)
            r->entry.right = bytes_str(access_right_name(need->may));
        access_print_object(&text, &need->on);
        add_object(r, &text);
    }
    r->needed_n = r->objects_n;
    if (says->role.len) {
        buf_printf(&text, BYTES_FMT ": ", BYTES_ARG(says->role));
        access_print_rule(&text, &says->rule);
        r->entry.rule = kept(r, &text);
    }
    buf_deinit(&text);
}

/* Formats the caller's address. For the daemon's socket, ZeroMQ reports localhost:UID:GID:PID. */
static struct bytes place_of(struct recording *r, struct bytes from)
{
    struct bytes numbers[3] = {{0}}, prefix = bytes_str("localhost:");
    size_t n = 0;

    if (!bytes_starts(from, prefix))
        return from.len ? arena_bytes(&r->mem, from) : bytes_str("socket");
    for (size_t i = prefix.len - 1; i < from.len; i++) {
        if (from.data[i] == ':' && n < 3)
            numbers[n++] = bytes_of(from.data + i + 1, 0);
        else
            numbers[n - 1].len++;
    }
    if (n < 3)
        return arena_bytes(&r->mem, from);
    return bytes_str(arena_printf(&r->mem, "uid " BYTES_FMT " pid " BYTES_FMT,
                                  BYTES_ARG(numbers[0]), BYTES_ARG(numbers[2])));
}

static void begin(struct recording *r, const struct incoming *in,
                  const struct access_decision *says)
{
    arena_reset(&r->mem);
    r->entry = (struct audit_entry){.trace = ulid_is_zero(&says->trace) ? in->envelope->trace
                                                                        : says->trace,
                                    .verb = arena_bytes(&r->mem, says->verb),
                                    .who = arena_bytes(&r->mem, says->who),
                                    .accessor = arena_bytes(&r->mem, says->accessor),
                                    .from = place_of(r, says->from),
                                    .result = bytes_str(says->allowed ? "allowed" : "refused"),
                                    .why = says->why};
    take_needs(r, says, in->envelope->kind == WIRE_PUT_ROLES ? NAMED_MAX : NAMED_FEW);
}

/* The holder of a key chooses its own name, so the key's id is logged in place of a token's accessor. */
static void name_key(struct recording *r, const struct incoming *in,
                     const struct access_decision *says)
{
    if (!says->accessor.len && !says->bad_token && in->who.kind != PRINCIPAL_KIND_LOCAL &&
        !ulid_is_zero(&in->who.id))
        r->entry.accessor = arena_bytes(&r->mem, bytes_str(ulid_text(&in->who.id).s));
}

/* Writes one line for every AUDIT_LINE_OBJECTS objects. */
static void write_lines(struct recording *r, struct audit *a, struct turn *t)
{
    uint32_t at = 0;

    do {
        uint32_t left = r->objects_n - at;

        r->entry.objects = r->objects + at;
        r->entry.objects_n = left < AUDIT_LINE_OBJECTS ? left : AUDIT_LINE_OBJECTS;
        audit_write(a, t, r->entry);
        at += r->entry.objects_n;
    } while (at < r->objects_n);
}

/* ---- fields from the request ---- */

struct telling {
    struct recording *to;
    bool by_host; /* the caller is the daemon itself or the owner of its socket */
    struct buf detail;
};

static void name(struct telling *x, const char *kind, struct bytes text)
{
    struct buf object = {0};

    buf_printf(&object, "%s:" BYTES_FMT, kind, BYTES_ARG(text));
    if (text.len)
        add_object(x->to, &object);
    buf_deinit(&object);
}

static void tell_change(struct telling *x, const struct change *request)
{
    x->to->entry.verb = bytes_str(command_kind_name(request->kind));
    x->to->entry.command = request->id;
    if (request->kind == COMMAND_KIND_SCALE)
        buf_printf(&x->detail, "to %u", (unsigned)request->count);
    else if (request->kind == COMMAND_KIND_UNDO && !ulid_is_zero(&request->command))
        buf_printf(&x->detail, "of the command %s", ulid_text(&request->command).s);
    else if (request->purge)
        buf_str(&x->detail, "with its data");
    if (request->why.len)
        buf_printf(&x->detail, "%s" BYTES_FMT, x->detail.len ? ", " : "", BYTES_ARG(request->why));
}

static void tell_batch(struct telling *x, const struct submit_batch *request)
{
    x->to->entry.command = request->id;
    for (uint32_t i = 0; i < request->steps_n; i++) {
        const struct change *change = request->steps[i].change;

        buf_printf(&x->detail, "%s%s", i ? ", " : "",
                   command_kind_name(change ? change->kind : COMMAND_KIND_APPLY));
    }
}

/* The request needs a permission on everything, but affects one stream. */
static void tell_bus_change(struct telling *x, const struct bus_change *request)
{
    x->to->entry.verb = bytes_str(bus_change_kind_name(request->kind));
    x->to->objects_n = 0;
    name(x, "stream", request->name);
    x->to->needed_n = x->to->objects_n;
}

static void tell_keys(struct telling *x, const struct change_keys *request)
{
    uint64_t told = 0;

    for (uint32_t i = 0; i < request->ops_n; i++) {
        uint64_t bit = UINT64_C(1) << ((unsigned)request->ops[i].kind % 64);

        if (!(told & bit))
            buf_printf(&x->detail, "%s%s", told ? ", " : "",
                       key_op_kind_name(request->ops[i].kind));
        told |= bit;
    }
}

static void tell_roles(struct telling *x, const struct put_roles *request)
{
    for (uint32_t i = 0; i < request->roles_n; i++)
        name(x, "role", request->roles[i].name);
}

/* The daemon creates the token for a sign-in, but the line is attributed to the user. */
static void tell_sign_in(struct telling *x, const struct token_row *token, struct bytes accessor)
{
    struct audit_entry *entry = &x->to->entry;

    name(x, "issuer", token->login);
    entry->verb = bytes_str("login");
    entry->who = token->name;
    entry->accessor = accessor;
    entry->right = entry->rule = (struct bytes){0};
}

static void tell_token(struct telling *x, const struct put_token *request)
{
    const struct token_row *token = &request->token;
    struct bytes accessor = token->accessor,
                 hash = bytes_of(request->hash.b, sizeof(request->hash.b));

    if (!accessor.len && !request->change)
        accessor = arena_bytes(&x->to->mem, bytes_str(bearer_uuid(hash).s));
    name(x, "token", token->name);
    name(x, "token", accessor);
    if (x->by_host && token->login.len && !request->change)
        tell_sign_in(x, token, accessor);
    for (uint32_t i = 0; i < token->roles_n; i++)
        buf_printf(&x->detail, "%s" BYTES_FMT, i ? ", " : "roles ", BYTES_ARG(token->roles[i]));
}

static void tell_revocation(struct telling *x, const struct revoke_token *request)
{
    name(x, "token", request->token.len ? request->token : x->to->entry.who);
    if (!request->token.len)
        name(x, "token", x->to->entry.accessor);
}

static void tell_settings(struct telling *x, const struct put_audit_settings *request)
{
    x->to->entry.verb = bytes_str(request->on ? "audit_on" : "audit_off");
    if (request->on)
        audit_print_settings(&x->detail, request->size_bytes, request->age_ms, request->all);
}

static void tell_residency(struct telling *x, const struct put_residency *request)
{
    if (request->place)
        buf_str(&x->detail, "the cluster's place");
    else
        buf_printf(&x->detail, "rules: %u", (unsigned)request->rules_n);
}

/* Lists the destinations, unless the settings are invalid: a rejected URL may contain a password. */
static void tell_telemetry(struct telling *x, const struct telemetry_settings *s)
{
    uint32_t sinks = telemetry_rules_sinks(s);
    struct buf why = {0};
    bool valid = telemetry_rules_check(s, &why);

    buf_deinit(&why);
    buf_str(&x->detail, sinks ? "" : "off");
    for (unsigned i = 0; valid && i < TELEMETRY_SINKS; i++) {
        enum telemetry_sink sink = (enum telemetry_sink)i;

        if (!(sinks & TELEMETRY_SINK_BIT(sink)))
            continue;
        buf_str(&x->detail, x->detail.len ? ", " : "");
        if (sink == TELEMETRY_SINK_SYSLOG && s->syslog.len)
            buf_printf(&x->detail, "syslog " BYTES_FMT, BYTES_ARG(s->syslog));
        else if (!telemetry_rules_url(&x->detail, s, sink))
            buf_str(&x->detail, telemetry_sink_name(sink));
    }
}

static void tell_login(struct telling *x, const struct put_login *request)
{
    name(x, "issuer", request->login.name);
    buf_str(&x->detail, request->drop ? "removed" : "");
}

/* Logs only the program name, because arguments may contain passwords. Returns false if the request continues an
 * existing session. */
static bool tell_exec(struct telling *x, const struct exec *request)
{
    struct bytes program = request->argv_n ? request->argv[0] : bytes_str("the profiler");
    size_t len = 0;

    while (len < program.len && (!request->argv_n || program.data[len] > ' ') &&
           program.data[len] != '=')
        len++;
    buf_append(&x->detail, program.data, len);
    return request->argv_n || request->profile_ms;
}

/* Returns false if the request should not be logged. */
static bool tell(struct telling *x, enum wire_kind kind, const void *request)
{
    if (kind == WIRE_CHANGE)
        tell_change(x, request);
    else if (kind == WIRE_APPLY)
        x->to->entry.command = ((const struct apply *)request)->id;
    else if (kind == WIRE_SUBMIT_BATCH)
        tell_batch(x, request);
    else if (kind == WIRE_MAINTAIN)
        buf_str(&x->detail, ((const struct maintain *)request)->on ? "on" : "off");
    else if (kind == WIRE_BUS_CHANGE)
        tell_bus_change(x, request);
    else if (kind == WIRE_CHANGE_KEYS)
        tell_keys(x, request);
    else if (kind == WIRE_PUT_ROLES)
        tell_roles(x, request);
    else if (kind == WIRE_DROP_ROLE)
        name(x, "role", ((const struct drop_role *)request)->name);
    else if (kind == WIRE_PUT_TOKEN)
        tell_token(x, request);
    else if (kind == WIRE_REVOKE_TOKEN)
        tell_revocation(x, request);
    else if (kind == WIRE_PUT_LOGIN)
        tell_login(x, request);
    else if (kind == WIRE_FORGET)
        name(x, "node", ((const struct forget *)request)->node);
    else if (kind == WIRE_PUT_REALM)
        name(x, "realm", ((const struct put_realm *)request)->name);
    else if (kind == WIRE_DROP_REALM)
        name(x, "realm", ((const struct drop_realm *)request)->name);
    else if (kind == WIRE_TAKE_REALM)
        name(x, "realm", ((const struct take_realm *)request)->name);
    else if (kind == WIRE_PUT_AUDIT_SETTINGS)
        tell_settings(x, request);
    else if (kind == WIRE_PUT_TELEMETRY)
        tell_telemetry(x, &((const struct put_telemetry *)request)->settings);
    else if (kind == WIRE_PUT_RESIDENCY)
        tell_residency(x, request);
    else if (kind == WIRE_PUT_HEAL_FLOWS)
        buf_str(&x->detail, ((const struct put_heal_flows *)request)->flows.on ? "on" : "off");
    else if (kind == WIRE_GET_BUS)
        /* With a token and no service, it only queries the servers' addresses. */
        return ((const struct get_bus *)request)->service.len || !x->to->entry.accessor.len;
    return kind != WIRE_EXEC || tell_exec(x, request);
}

static bool describe(struct recording *r, const struct incoming *in)
{
    const struct wire_kind_info *info = frame_kind(in->envelope->kind);
    struct telling x = {.to = r, .by_host = in->who.kind == PRINCIPAL_KIND_LOCAL};
    struct wire_error err;
    bool wanted = true;

    if (!info ||
        (authority_verb_of(info->kind) == AUTHORITY_REGISTER && info->kind != WIRE_MAINTAIN))
        return true; /* registrations are frequent, and their permissions describe them fully */
    void *request = arena_alloc(&r->mem, info->type->size);

    if (wire_decode(request, info->type, in->payload, &r->mem, &err) == 0)
        wanted = tell(&x, info->kind, request);
    r->entry.detail = kept(r, &x.detail);
    buf_deinit(&x.detail);
    return wanted;
}

/* ---- refusals ---- */

static void take_refusal(struct audit *a, struct turn *t, const struct incoming *in,
                         const struct access_decision *says)
{
    struct recording r = {0};

    audit_refusals_omit(&a->refusals, t->now_us, says->more + audit_is_full(a));
    if (audit_is_full(a) ||
        !(says->bad_token ? audit_refusals_admit_token(&a->refusals, t->now_us, says->accessor)
                          : audit_refusals_admit(&a->refusals, t->now_us, says->accessor.len > 0)))
        return;
    begin(&r, in, says);
    if (in->envelope->kind == WIRE_CHANGE || in->envelope->kind == WIRE_CHANGE_KEYS ||
        in->envelope->kind == WIRE_BUS_CHANGE)
        (void)describe(&r, in);
    r.entry.command = (struct ulid){{0}}; /* no command was created */
    name_key(&r, in, says);
    write_lines(&r, a, t);
    recording_deinit(&r);
}

void recording_take(struct recording *r, struct audit *a, struct turn *t, const struct incoming *in,
                    const struct access_decision *says)
{
    if (!says->allowed && a->settings.on)
        take_refusal(a, t, in, says);
    if (!says->allowed || !recording_wants(a, in->envelope->kind))
        return;
    recording_finish(r, a, t);
    begin(r, in, says);
    r->open = describe(r, in);
    name_key(r, in, says);
    r->route = in->route;
    r->correlation = in->envelope->correlation;
    r->effects_from = t->out->count;
}

/* ---- the outcome of a change ---- */

/* Returns the failure code of the response sent in this step, or 0 if there is no response or no failure. Also
 * records the command id from the response. */
static enum fail_code read_answer(struct recording *r, const struct turn *t)
{
    struct wire_error err;
    struct changed changed;
    struct failed failed;
    struct frame frame;

    for (size_t i = r->effects_from; i < t->out->count; i++) {
        const struct effect *e = &t->out->items[i];

        if (e->kind != EFFECT_REPLY || e->reply.route != r->route ||
            frame_unpack(&frame, e->reply.frame, &t->post->cluster, &err) != 0 ||
            frame.envelope.correlation != r->correlation)
            continue;
        if (frame.envelope.kind == WIRE_CHANGED &&
            changed_decode(&changed, frame.payload, &r->mem, &err) == 0)
            r->entry.command = changed.command;
        if (frame.envelope.kind == WIRE_FAILED &&
            failed_decode(&failed, frame.payload, &r->mem, &err) == 0)
            return failed.code == FAIL_CODE_UNCONFIRMED ? 0 : failed.code;
    }
    return 0;
}

/* Delays the change's outgoing effects until its audit line is on disk. */
static void hold_effects(const struct recording *r, struct turn *t)
{
    for (size_t i = r->effects_from; i < t->out->count; i++) {
        struct effect *e = &t->out->items[i];

        if (e->kind == EFFECT_REPLY || e->kind == EFFECT_SEND || e->kind == EFFECT_EXEC ||
            e->kind == EFFECT_BACKUP)
            e->wait = state_token(t->state);
    }
}

void recording_finish(struct recording *r, struct audit *a, struct turn *t)
{
    if (!r->open)
        return;
    enum fail_code code = read_answer(r, t);
    /* Clients retry these, so they are rate limited. */
    bool again = code == FAIL_CODE_NOT_READY || code == FAIL_CODE_BUSY;

    r->open = false;
    if (code) {
        r->entry.result = bytes_str("failed");
        r->entry.why = bytes_str(fail_code_name(code));
        r->entry.command = (struct ulid){{0}};
        /* A string given as a token's name may be the secret token itself. */
        r->objects_n = r->needed_n;
    }
    if (code &&
        (!a->settings.on || (again && !audit_refusals_admit(&a->refusals, t->now_us, true))))
        return;
    write_lines(r, a, t);
    if (!code)
        hold_effects(r, t);
}
