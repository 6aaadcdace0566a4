#include "core/control/access/audit_recorder.h"

#include "core/auth/access_text.h"
#include "core/auth/bearer.h"
#include "core/control/audit/audit.h"
#include "core/wire/frame.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/heal.h"
#include "core/wire/gen/rotation.h"
#include "core/wire/gen/source.h"
#include "core/wire/telemetry_rules.h"

/* Objects that put_roles names, besides those of its permissions. */
#define ROLE_OBJECTS_MAX  PUT_ROLES_ROLES_MAX_ITEMS
#define EXTRA_OBJECTS_MAX 3 /* the same for other requests: a token's name, accessor and issuer */

#define VARIABLE_NAMES_BYTES 256 /* the counts stand for further names */

void audit_recorder_deinit(struct audit_recorder *r)
{
    arena_deinit(&r->mem);
}

bool audit_recorder_covers(const struct audit *a, uint16_t kind)
{
    enum authority_verb verb = authority_verb_of(kind);

    switch (kind) {
    case WIRE_PUT_AUDIT_SETTINGS:
        return true;
    case WIRE_GET_REPLICATION_PLAN: /* replication batches are counted at the bridge */
    case WIRE_LOCAL_BRIDGE_BATCH:
        return false;
    case WIRE_REPORT_ENDPOINT:
    case WIRE_RENEW_SESSION:
    /* An application reports its metrics. */
    case WIRE_REPORT_APP_METRICS:
    case WIRE_PUT_BLOB: /* the change that uses the blob is audited */
    case WIRE_PUT_LAYER:
    case WIRE_RESOLVE_IMAGES:
    case WIRE_REPORT_FLAG:
        return a->settings.enabled && a->settings.all;
    default:
        return a->settings.enabled && verb != AUTHORITY_HELLO && verb != AUTHORITY_ANSWER &&
               verb != AUTHORITY_NOTHING;
    }
}

/* ---- fields from the decision ---- */

static struct bytes move_to_arena(struct audit_recorder *r, struct buf *text)
{
    struct bytes ret = arena_bytes(&r->mem, buf_bytes(text));

    buf_reset(text);
    return ret;
}

/* Skips recent duplicates. A request often needs many permissions on one object, and they are mostly adjacent. */
static void add_object(struct audit_recorder *r, struct buf *text)
{
    uint32_t at = r->objects_n > AUDIT_LINE_OBJECTS ? r->objects_n - AUDIT_LINE_OBJECTS : 0;

    while (at < r->objects_n && !bytes_equal(r->objects[at], buf_bytes(text)))
        at++;
    if (at == r->objects_n)
        r->objects[r->objects_n++] = move_to_arena(r, text);
    buf_reset(text);
}

static void add_permission_objects(struct audit_recorder *r, const struct access_decision *decision,
                                   uint32_t extra)
{
    struct buf text = {0};

    r->objects = arena_array(&r->mem, decision->required_n + extra, sizeof(*r->objects));
    r->objects_n = 0;
    for (uint32_t i = 0; i < decision->required_n; i++) {
        const struct access_rule *need = &decision->required[i];

        if (decision->allowed && need->object.kind == OBJECT_KIND_KEY &&
            need->permission < ACCESS_PERMISSION_WRITE)
            continue; /* the transaction only read this key */
        if (!r->objects_n)
            r->entry.permission = bytes_str(access_permission_name(need->permission));
        access_print_object(&text, &need->object);
        add_object(r, &text);
    }
    r->permission_objects_n = r->objects_n;
    if (decision->role.len) {
        buf_printf(&text, BYTES_FMT ": ", BYTES_ARG(decision->role));
        access_print_rule(&text, &decision->rule);
        r->entry.rule = move_to_arena(r, &text);
    }
    buf_deinit(&text);
}

/* Formats the caller's address. For the daemon's socket, ZeroMQ reports localhost:UID:GID:PID. */
static struct bytes format_origin(struct audit_recorder *r, struct bytes from)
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

static void begin_entry(struct audit_recorder *r, const struct incoming *in,
                        const struct access_decision *decision)
{
    arena_reset(&r->mem);
    r->entry = (struct audit_entry){.trace = ulid_is_zero(&decision->trace) ? in->envelope->trace
                                                                            : decision->trace,
                                    .verb = arena_bytes(&r->mem, decision->operation),
                                    .who = arena_bytes(&r->mem, decision->caller),
                                    .accessor = arena_bytes(&r->mem, decision->accessor),
                                    .from = format_origin(r, decision->from),
                                    .result = bytes_str(decision->allowed ? "allowed" : "refused"),
                                    .why = decision->why};
    add_permission_objects(
        r, decision, in->envelope->kind == WIRE_PUT_ROLES ? ROLE_OBJECTS_MAX : EXTRA_OBJECTS_MAX);
}

/* The holder of a key chooses its own name, so the key's id is logged in place of a token's accessor. */
static void set_key_accessor(struct audit_recorder *r, const struct incoming *in,
                             const struct access_decision *decision)
{
    if (!decision->accessor.len && !decision->bad_token && in->who.kind != PRINCIPAL_KIND_LOCAL &&
        !ulid_is_zero(&in->who.id))
        r->entry.accessor = arena_bytes(&r->mem, bytes_str(ulid_text(&in->who.id).s));
}

/* Writes one line for every AUDIT_LINE_OBJECTS objects. */
static void write_lines(struct audit_recorder *r, struct audit *a, struct turn *t)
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

/* The describe_*() functions add a request's objects and details to the recorder's current entry. */
struct entry_builder {
    struct audit_recorder *recorder;
    bool is_local; /* the caller is the daemon itself or the owner of its socket */
    struct buf detail;
};

static void add_named_object(struct entry_builder *d, const char *kind, struct bytes text)
{
    struct buf object = {0};

    buf_printf(&object, "%s:" BYTES_FMT, kind, BYTES_ARG(text));
    if (text.len)
        add_object(d->recorder, &object);
    buf_deinit(&object);
}

static void describe_change(struct entry_builder *d, const struct change *request)
{
    d->recorder->entry.verb = bytes_str(command_kind_name(request->kind));
    d->recorder->entry.command = request->id;
    if (request->kind == COMMAND_KIND_SCALE)
        buf_printf(&d->detail, "to %u", (unsigned)request->count);
    else if (request->kind == COMMAND_KIND_UNDO && !ulid_is_zero(&request->command))
        buf_printf(&d->detail, "of the command %s", ulid_text(&request->command).s);
    else if (request->purge)
        buf_str(&d->detail, "with its data");
    if (request->why.len)
        buf_printf(&d->detail, "%s" BYTES_FMT, d->detail.len ? ", " : "", BYTES_ARG(request->why));
}

static void describe_batch(struct entry_builder *d, const struct submit_batch *request)
{
    d->recorder->entry.command = request->id;
    for (uint32_t i = 0; i < request->steps_n; i++) {
        const struct change *change = request->steps[i].change;

        buf_printf(&d->detail, "%s%s", i ? ", " : "",
                   command_kind_name(change ? change->kind : COMMAND_KIND_APPLY));
    }
}

/* The request needs a permission on everything, but affects one stream. */
static void describe_bus_change(struct entry_builder *d, const struct bus_change *request)
{
    d->recorder->entry.verb = bytes_str(bus_change_kind_name(request->kind));
    d->recorder->objects_n = 0;
    add_named_object(d, "stream", request->name);
    d->recorder->permission_objects_n = d->recorder->objects_n;
}

static void describe_keys(struct entry_builder *d, const struct change_keys *request)
{
    uint64_t seen = 0;

    for (uint32_t i = 0; i < request->ops_n; i++) {
        uint64_t bit = UINT64_C(1) << ((unsigned)request->ops[i].kind % 64);

        if (!(seen & bit))
            buf_printf(&d->detail, "%s%s", seen ? ", " : "",
                       key_op_kind_name(request->ops[i].kind));
        seen |= bit;
    }
}

static void describe_roles(struct entry_builder *d, const struct put_roles *request)
{
    for (uint32_t i = 0; i < request->roles_n; i++)
        add_named_object(d, "role", request->roles[i].name);
}

/* The daemon creates the token for a sign-in, but the line is attributed to the user. */
static void describe_sign_in(struct entry_builder *d, const struct token_row *token,
                             struct bytes accessor)
{
    struct audit_entry *entry = &d->recorder->entry;

    add_named_object(d, "issuer", token->login);
    entry->verb = bytes_str("login");
    entry->who = token->name;
    entry->accessor = accessor;
    entry->permission = entry->rule = (struct bytes){0};
}

static void describe_token(struct entry_builder *d, const struct put_token *request)
{
    const struct token_row *token = &request->token;
    struct bytes accessor = token->accessor,
                 hash = bytes_of(request->hash.b, sizeof(request->hash.b));

    if (!accessor.len && !request->update)
        accessor = arena_bytes(&d->recorder->mem, bytes_str(bearer_uuid(hash).s));
    add_named_object(d, "token", token->name);
    add_named_object(d, "token", accessor);
    if (d->is_local && token->login.len && !request->update)
        describe_sign_in(d, token, accessor);
    for (uint32_t i = 0; i < token->roles_n; i++)
        buf_printf(&d->detail, "%s" BYTES_FMT, i ? ", " : "roles ", BYTES_ARG(token->roles[i]));
}

static void describe_revocation(struct entry_builder *d, const struct revoke_token *request)
{
    add_named_object(d, "token", request->token.len ? request->token : d->recorder->entry.who);
    if (!request->token.len)
        add_named_object(d, "token", d->recorder->entry.accessor);
}

static void describe_settings(struct entry_builder *d, const struct put_audit_settings *request)
{
    d->recorder->entry.verb = bytes_str(request->enabled ? "audit_on" : "audit_off");
    if (request->enabled)
        audit_print_settings(&d->detail, request->size_bytes, request->age_ms, request->all);
}

static void describe_residency(struct entry_builder *d, const struct put_residency *request)
{
    if (request->location)
        buf_str(&d->detail, "the cluster's place");
    else
        buf_printf(&d->detail, "rules: %u", (unsigned)request->rules_n);
}

/* Lists the destinations, unless the settings are invalid: a rejected URL may contain a password. */
static void describe_telemetry(struct entry_builder *d, const struct telemetry_settings *s)
{
    uint32_t sinks = telemetry_rules_sinks(s);
    struct buf why = {0};
    bool valid = telemetry_rules_check(s, &why);

    buf_deinit(&why);
    buf_str(&d->detail, sinks ? "" : "off");
    for (unsigned i = 0; valid && i < TELEMETRY_SINKS; i++) {
        enum telemetry_sink sink = (enum telemetry_sink)i;

        if (!(sinks & TELEMETRY_SINK_BIT(sink)))
            continue;
        buf_str(&d->detail, d->detail.len ? ", " : "");
        if (sink == TELEMETRY_SINK_SYSLOG && s->syslog.len)
            buf_printf(&d->detail, "syslog " BYTES_FMT, BYTES_ARG(s->syslog));
        else if (!telemetry_rules_print_url(&d->detail, s, sink))
            buf_str(&d->detail, telemetry_sink_name(sink));
    }
}

static void describe_login(struct entry_builder *d, const struct put_login *request)
{
    add_named_object(d, "issuer", request->login.name);
    buf_str(&d->detail, request->drop ? "removed" : "");
}

/* Logs only the program name and the user, because arguments and variables may contain passwords. Returns false if
 * the request continues an existing session. */
static bool describe_exec(struct entry_builder *d, const struct exec *request)
{
    const struct exec_command plain = {.argv = request->argv, .argv_n = request->argv_n};
    const struct exec_command *command = request->command ? request->command : &plain;
    struct bytes program = command->argv_n ? command->argv[0] : bytes_str("the profiler");
    size_t len = 0;

    while (len < program.len && (!command->argv_n || program.data[len] > ' ') &&
           program.data[len] != '=')
        len++;
    buf_append(&d->detail, program.data, len);
    if (command->user.len)
        buf_printf(&d->detail, " as " BYTES_FMT, BYTES_ARG(command->user));
    return request->command || request->argv_n || request->profile_ms;
}

static void describe_variables(struct entry_builder *d, const struct change_variables *request)
{
    if (request->from.len)
        buf_printf(&d->detail, "copied from " BYTES_FMT ", ", BYTES_ARG(request->from));
    buf_printf(&d->detail, "%u set, %u removed:", request->set_n, request->remove_n);
    for (uint32_t i = 0;
         i < request->set_n + request->remove_n && d->detail.len < VARIABLE_NAMES_BYTES; i++) {
        struct bytes name =
            i < request->set_n ? request->set[i].name : request->remove[i - request->set_n];

        buf_printf(&d->detail, " " BYTES_FMT, BYTES_ARG(name));
    }
}

/* Returns false if the request should not be logged. */
static bool describe_by_kind(struct entry_builder *d, enum wire_kind kind, const void *request)
{
    if (kind == WIRE_CHANGE)
        describe_change(d, request);
    else if (kind == WIRE_APPLY)
        d->recorder->entry.command = ((const struct apply *)request)->id;
    else if (kind == WIRE_CHANGE_VARIABLES)
        describe_variables(d, request);
    else if (kind == WIRE_SUBMIT_BATCH)
        describe_batch(d, request);
    else if (kind == WIRE_CANCEL_BATCH)
        d->recorder->entry.command = ((const struct cancel_batch *)request)->batch;
    else if (kind == WIRE_SET_MAINTENANCE)
        buf_str(&d->detail, ((const struct set_maintenance *)request)->enable ? "on" : "off");
    else if (kind == WIRE_BUS_CHANGE)
        describe_bus_change(d, request);
    else if (kind == WIRE_CHANGE_KEYS)
        describe_keys(d, request);
    else if (kind == WIRE_PUT_ROLES)
        describe_roles(d, request);
    else if (kind == WIRE_DROP_ROLE)
        add_named_object(d, "role", ((const struct drop_role *)request)->name);
    else if (kind == WIRE_PUT_TOKEN)
        describe_token(d, request);
    else if (kind == WIRE_REVOKE_TOKEN)
        describe_revocation(d, request);
    else if (kind == WIRE_REVOKE_USER_KEY)
        add_named_object(d, "person", ((const struct revoke_user_key *)request)->key);
    else if (kind == WIRE_PUT_LOGIN)
        describe_login(d, request);
    else if (kind == WIRE_FORGET)
        add_named_object(d, "node", ((const struct forget *)request)->node);
    else if (kind == WIRE_PUT_REALM)
        add_named_object(d, "realm", ((const struct put_realm *)request)->name);
    else if (kind == WIRE_DROP_REALM)
        add_named_object(d, "realm", ((const struct drop_realm *)request)->name);
    else if (kind == WIRE_TAKE_REALM)
        add_named_object(d, "realm", ((const struct take_realm *)request)->name);
    else if (kind == WIRE_PUT_AUDIT_SETTINGS)
        describe_settings(d, request);
    else if (kind == WIRE_PUT_TELEMETRY)
        describe_telemetry(d, &((const struct put_telemetry *)request)->settings);
    else if (kind == WIRE_PUT_RESIDENCY)
        describe_residency(d, request);
    else if (kind == WIRE_PUT_EVICTION)
        buf_str(&d->detail, ((const struct put_eviction *)request)->enabled ? "on" : "off");
    else if (kind == WIRE_PUT_HEAL_FLOWS)
        buf_str(&d->detail, ((const struct put_heal_flows *)request)->flows.enabled ? "on" : "off");
    else if (kind == WIRE_GET_BUS)
        /* With a token and no service, it only queries the servers' addresses. */
        return ((const struct get_bus *)request)->service.len || !d->recorder->entry.accessor.len;
    return kind != WIRE_EXEC || describe_exec(d, request);
}

static bool describe_request(struct audit_recorder *r, const struct incoming *in)
{
    const struct wire_kind_info *info = frame_kind(in->envelope->kind);
    struct entry_builder d = {.recorder = r, .is_local = in->who.kind == PRINCIPAL_KIND_LOCAL};
    struct wire_error err;
    bool should_log = true;

    if (!info ||
        (authority_verb_of(info->kind) == AUTHORITY_REGISTER && info->kind != WIRE_SET_MAINTENANCE))
        return true; /* registrations are frequent, and their permissions describe them fully */
    void *request = arena_alloc(&r->mem, info->type->size);

    if (wire_decode(request, info->type, in->payload, &r->mem, &err) == 0)
        should_log = describe_by_kind(&d, info->kind, request);
    r->entry.detail = move_to_arena(r, &d.detail);
    buf_deinit(&d.detail);
    return should_log;
}

/* ---- refusals ---- */

static void record_refusal(struct audit *a, struct turn *t, const struct incoming *in,
                           const struct access_decision *decision)
{
    struct audit_recorder r = {0};

    audit_refusals_omit(&a->refusals, t->now_us, decision->suppressed + audit_is_full(a));
    if (audit_is_full(a) ||
        !(decision->bad_token
              ? audit_refusals_admit_token(&a->refusals, t->now_us, decision->accessor)
              : audit_refusals_admit(&a->refusals, t->now_us, decision->accessor.len > 0)))
        return;
    begin_entry(&r, in, decision);
    if (in->envelope->kind == WIRE_CHANGE || in->envelope->kind == WIRE_CHANGE_KEYS ||
        in->envelope->kind == WIRE_BUS_CHANGE)
        (void)describe_request(&r, in);
    r.entry.command = (struct ulid){{0}}; /* no command was created */
    set_key_accessor(&r, in, decision);
    write_lines(&r, a, t);
    audit_recorder_deinit(&r);
}

void audit_recorder_add(struct audit_recorder *r, struct audit *a, struct turn *t,
                        const struct incoming *in, const struct access_decision *decision)
{
    if (!decision->allowed && a->settings.enabled)
        record_refusal(a, t, in, decision);
    if (!decision->allowed || !audit_recorder_covers(a, in->envelope->kind))
        return;
    audit_recorder_finish(r, a, t);
    begin_entry(r, in, decision);
    r->in_progress = describe_request(r, in);
    set_key_accessor(r, in, decision);
    r->route = in->route;
    r->correlation = in->envelope->correlation;
    r->first_effect = t->out->count;
}

/* ---- the outcome of a change ---- */

/* Returns the failure code of the response sent in this step, or 0 if there is no response or no failure. Also
 * records the command id from the response. */
static enum fail_code read_response(struct audit_recorder *r, const struct turn *t)
{
    struct wire_error err;
    struct changed changed;
    struct failed failed;
    struct frame frame;

    for (size_t i = r->first_effect; i < t->out->count; i++) {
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
static void delay_effects(const struct audit_recorder *r, struct turn *t)
{
    for (size_t i = r->first_effect; i < t->out->count; i++) {
        struct effect *e = &t->out->items[i];

        if (e->kind == EFFECT_REPLY || e->kind == EFFECT_SEND || e->kind == EFFECT_EXEC ||
            e->kind == EFFECT_BACKUP)
            e->wait = state_token(t->state);
    }
}

void audit_recorder_finish(struct audit_recorder *r, struct audit *a, struct turn *t)
{
    if (!r->in_progress)
        return;
    enum fail_code code = read_response(r, t);
    /* Clients retry these, so they are rate limited. */
    bool retryable = code == FAIL_CODE_NOT_READY || code == FAIL_CODE_BUSY;

    r->in_progress = false;
    if (code) {
        r->entry.result = bytes_str("failed");
        r->entry.why = bytes_str(fail_code_name(code));
        r->entry.command = (struct ulid){{0}};
        /* A string given as a token's name may be the secret token itself. */
        r->objects_n = r->permission_objects_n;
    }
    if (code && (!a->settings.enabled ||
                 (retryable && !audit_refusals_admit(&a->refusals, t->now_us, true))))
        return;
    write_lines(r, a, t);
    if (!code)
        delay_effects(r, t);
}
