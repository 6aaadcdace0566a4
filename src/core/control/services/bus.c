#include "core/control/services/bus.h"

#include "core/auth/bus_keys.h"
#include "core/auth/bus_permissions.h"
#include "core/control/catalog/service_status.h"
#include "core/control/services/functions_json.h"
#include "core/control/services/spec_vars.h"
#include "core/state/hash.h"
#include "core/wire/config_rules.h"
#include "lib/base/subject.h"

#include <stdlib.h>
#include <string.h>

/* Size of a token user's two lines without the permissions, plus the end of the accounts block. */
#define TOKEN_USER_BYTES 512u

/* Size budget for the users of all services. The rest of the file is for the server's own settings. */
#define SERVICES_BYTES (FILE_SPEC_TEXT_MAX - 8192u)
#define KEYS_BYTES     128u /* size of a user's key and password */

/* JetStream API subjects for a stream. The stream name replaces the %, or else is appended. No wildcard may precede
 * the name: that would allow creating a consumer with that name on any other stream. */
static const char *const inspect_subjects[] = {
    "$JS.API.STREAM.INFO.",
    "$JS.API.CONSUMER.INFO.%.*",
    "$JS.API.CONSUMER.NAMES.",
    "$JS.API.CONSUMER.LIST.",
    NULL,
};
static const char *const consume_subjects[] = {
    "$JS.API.STREAM.MSG.GET.",
    "$JS.API.DIRECT.GET.",
    "$JS.API.DIRECT.GET.%.>",
    "$JS.API.CONSUMER.CREATE.",
    "$JS.API.CONSUMER.CREATE.%.>",
    "$JS.API.CONSUMER.DURABLE.CREATE.%.*",
    "$JS.API.CONSUMER.DELETE.%.*",
    "$JS.API.CONSUMER.MSG.NEXT.%.*",
    "$JS.ACK.%.>",
    "$JS.FC.%.>",
    NULL,
};

bool bus_stream_is_exportable(struct bytes name)
{
    return subject_is_stream(name) && !memchr(name.data, '@', name.len) &&
           !bytes_equal_str(name, "DEAD") && !bytes_starts(name, bytes_str("KITH-")) &&
           !bytes_starts(name, bytes_str("KV_KITH-"));
}

bool bus_value_is_allowed(const struct service_spec *spec, struct bytes what)
{
    if (bytes_equal_str(what, "accounts") || bytes_equal_str(what, "certificate"))
        return bytes_equal_str(spec->name, BUS_SERVICE);
    if (bytes_equal_str(what, "functions"))
        return spec->functions_n || spec->bus.original.len;
    if (bytes_equal_str(what, "callable"))
        return bytes_equal_str(spec->name, BUS_RULE_HELPER);
    return bytes_equal_str(what, "authority") ||
           ((bytes_equal_str(what, "key") || bytes_equal_str(what, "password")) &&
            (spec->bus.enabled || bytes_equal_str(spec->name, BUS_SERVICE)));
}

/* ---- accounts ---- */

/* Permission for a subject includes all versions of the function with that name. */
#define ALL_VERSIONS SUBJECT_VERSIONED "*."

struct subject_list {
    struct buf *out;
    bool has_items;
};

static void add_subject(struct subject_list *l, const char *prefix, struct bytes text,
                        const char *suffix)
{
    buf_printf(l->out, "%s\"%s" BYTES_FMT "%s\"", l->has_items ? ", " : "", prefix, BYTES_ARG(text),
               suffix);
    l->has_items = true;
}

/* The stream name replaces the '%' in `subject`, or is appended if there is none. */
static void add_stream(struct subject_list *l, const char *subject, struct bytes stream)
{
    const char *percent = subject;

    while (*percent && *percent != '%')
        percent++;
    struct buf before = {0};

    buf_append(&before, subject, (size_t)(percent - subject));
    add_subject(l, buf_cstr(&before), stream, *percent ? percent + 1 : "");
    buf_deinit(&before);
}

static void add_streams(struct subject_list *l, const char *const *subjects,
                        const struct bytes *streams, uint32_t n)
{
    for (uint32_t k = 0; k < n; k++) {
        for (size_t i = 0; subjects[i]; i++)
            add_stream(l, subjects[i], streams[k]);
    }
}

/* The MQTT topic orders/# maps to both orders.> and orders in NATS. Messages that need an acknowledgement are
 * delivered on $MQTT.sub.>. */
static void add_mqtt(struct subject_list *l, const struct bus_spec *bus)
{
    for (uint32_t k = 0; k < bus->subscribe_n; k++) {
        struct bytes subject = bus->subscribe[k];

        if (subject.len > 2 && subject.data[subject.len - 1] == '>')
            add_subject(l, "", bytes_of(subject.data, subject.len - 2), "");
    }
    add_subject(l, "", bytes_str("$MQTT.sub.>"), "");
}

/* `inboxes` is from print_caller_inboxes(). */
static void print_permissions(struct buf *out, const struct service_spec *spec, bool mqtt,
                              bool versions, struct bytes inboxes)
{
    const struct bus_spec *bus = &spec->bus;
    struct subject_list l = {out, false};

    buf_str(out, ", permissions: {publish: [");
    for (uint32_t k = 0; k < bus->publish_n; k++) {
        add_subject(&l, "", bus->publish[k], "");
        add_subject(&l, "later.", bus->publish[k], ""); /* delayed delivery */
        if (versions)
            add_subject(&l, ALL_VERSIONS, bus->publish[k], "");
    }
    if (spec->functions_n) /* heartbeats for calls in progress */
        add_subject(&l, "", bytes_str(BUS_ALIVE ">"), "");
    for (uint32_t k = 0; k < spec->functions_n; k++)
        add_subject(&l, BUS_REPLY, spec->functions[k].name, "");
    buf_append(out, inboxes.data, inboxes.len);
    if (!mqtt && functions_json_uses_cache(spec)) {
        add_subject(&l, BUS_CACHE_PUT, spec->name, ".*");
        add_subject(&l, BUS_CACHE_GET, spec->name, ".*");
    }
    if (bus->streams_n)
        add_subject(&l, "", bytes_str("$JS.API.INFO"), "");
    if (bytes_equal_str(spec->name, BUS_SERVICE)) { /* for addons/bus/server/bus_meter.h */
        add_subject(&l, "", bytes_str("$JS.API.CONSUMER.INFO.*.*"), "");
        add_subject(&l, "", bytes_str("$JS.API.STREAM.INFO.KITH-LATER"), "");
        add_subject(&l, "", bytes_str(BUS_CACHE_CREATE), "");
    }
    add_streams(&l, inspect_subjects, bus->streams, bus->streams_n);
    add_streams(&l, consume_subjects, bus->streams, bus->streams_n);
    /* an empty list allows all */
    buf_str(out, l.has_items ? "], subscribe: [" : "\"_\"], subscribe: [");
    l.has_items = false;
    for (uint32_t k = 0; k < bus->subscribe_n; k++)
        add_subject(&l, "", bus->subscribe[k], "");
    if (mqtt)
        add_mqtt(&l, bus);
    for (uint32_t k = 0; k < spec->functions_n; k++)
        add_subject(&l, "", spec->functions[k].name, "");
    for (uint32_t k = 0; versions && k < spec->functions_n; k++)
        add_subject(&l, ALL_VERSIONS, spec->functions[k].name, "");
    if (spec->functions_n) /* discovery subjects of NATS micro services */
        add_subject(&l, "", bytes_str("$SRV.>"), "");
    add_subject(&l, "_INBOX.", spec->name, ".>");
    buf_str(out, "], allow_responses: true}");
}

static void add_subjects(struct subject_list *l, const char *prefix, const struct bus_subjects *s)
{
    for (uint32_t k = 0; k < s->count; k++)
        add_subject(l, prefix, s->items[k], "");
}

static void add_denied(struct subject_list *l, const struct bus_subjects *denied, bool delayed,
                       bool versions)
{
    buf_str(l->out, denied->count ? "], deny: [" : "");
    l->has_items = false;
    add_subjects(l, "", denied);
    if (delayed)
        add_subjects(l, "later.", denied);
    if (versions)
        add_subjects(l, ALL_VERSIONS, denied);
    buf_str(l->out, "]}");
    l->has_items = false;
}

static struct bytes format_permissions(const struct bus_permissions *perms, struct bytes user,
                                       const char *edition, bool mqtt, struct arena *mem)
{
    struct buf text = {0}, *out = &text;
    struct subject_list l = {out, false};
    /* The text without an edition is hashed, and earlier releases must get the same hash. */
    bool versions = *edition && !mqtt;

    buf_str(out, ", permissions: {publish: {allow: [");
    add_subject(&l, "_INBOX.", user, arena_printf(mem, ".*.%s", edition));
    add_subjects(&l, "", &perms->publish.allow);
    add_subjects(&l, "later.", &perms->publish.allow);
    if (versions)
        add_subjects(&l, ALL_VERSIONS, &perms->publish.allow);
    if (perms->visible_streams.count)
        add_subject(&l, "", bytes_str("$JS.API.INFO"), "");
    if (perms->visible_streams.count && bytes_equal_str(perms->visible_streams.items[0], "*")) {
        add_subject(&l, "", bytes_str("$JS.API.STREAM.NAMES"), "");
        add_subject(&l, "", bytes_str("$JS.API.STREAM.LIST"), "");
    }
    add_streams(&l, inspect_subjects, perms->visible_streams.items, perms->visible_streams.count);
    add_streams(&l, consume_subjects, perms->readable_streams.items, perms->readable_streams.count);
    add_denied(&l, &perms->publish.deny, /* delayed= */ true, versions);
    buf_str(out, ", subscribe: {allow: [");
    add_subject(&l, "_INBOX.", user, ".>");
    add_subject(&l, BUS_ALIVE "_INBOX.", user, ".>");
    if (mqtt)
        add_subject(&l, "", bytes_str("$MQTT.sub.>"), "");
    add_subjects(&l, "", &perms->subscribe.allow);
    add_denied(&l, &perms->subscribe.deny, /* delayed= */ false, /* versions= */ false);
    /* A read-only user may not reply to requests either. */
    buf_str(out, perms->publish.allow.count ? ", allow_responses: true}" : "}");
    struct bytes kept = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return kept;
}

struct bytes bus_user_describe(struct bus_user *u, const struct bus_permissions *perms,
                               struct arena *mem)
{
    if (perms->all)
        return (struct bytes){0};
    uint64_t hash = hash64(format_permissions(perms, u->name, "", /* mqtt= */ false, mem));
    const char *edition = arena_printf(mem, "%016llx", (unsigned long long)hash);

    u->permissions = format_permissions(perms, u->name, edition, /* mqtt= */ false, mem);
    u->mqtt_permissions = format_permissions(perms, u->name, edition, /* mqtt= */ true, mem);
    return bytes_str(edition);
}

/* `bus` is the root key from which the users' keys are derived. If it is NULL, prints the name instead of the user's
 * key. */
static void print_user(struct buf *out, const struct key32 *bus, struct bytes name)
{
    buf_str(out, "    {nkey: ");
    if (bus)
        bus_keys_print_user(out, bus, name);
    else
        buf_append(out, name.data, name.len);
}

/* A second entry for the same user. MQTT clients cannot sign with an nkey, so they get a password that is valid only
 * for MQTT. */
static void print_mqtt_user(struct buf *out, const struct key32 *bus, struct bytes name)
{
    buf_printf(out,
               "    {user: \"" BYTES_FMT "\", allowed_connection_types: [\"MQTT\"], password: \"",
               BYTES_ARG(name));
    if (bus)
        bus_keys_print_password(out, bus, name);
    buf_byte(out, '"');
}

static bool is_mqtt_enabled(const struct catalog *c)
{
    const struct service *s = catalog_find(c, bytes_str(BUS_SERVICE));
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    for (uint32_t k = 0; spec && k < spec->ports_n; k++) {
        if (bytes_equal_str(spec->ports[k].name, BUS_MQTT))
            return true;
    }
    return false;
}

static void print_service(struct buf *out, const struct key32 *bus, const struct service_spec *spec,
                          bool mqtt, bool versions, struct bytes inboxes)
{
    bool unrestricted =
        bytes_equal_str(spec->name, BUS_HELPER) || bytes_equal_str(spec->name, BUS_RULE_HELPER);

    print_user(out, bus, spec->name);
    if (!unrestricted)
        print_permissions(out, spec, /* mqtt= */ false, versions, inboxes);
    buf_str(out, "}\n");
    if (!mqtt || unrestricted)
        return;
    print_mqtt_user(out, bus, spec->name);
    print_permissions(out, spec, /* mqtt= */ true, /* versions= */ false, (struct bytes){0});
    buf_str(out, "}\n");
}

/* Returns NULL if the service has no bus user. An alias has none, since a server refuses two users of one name. */
static const struct service_spec *user_spec(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = startable_spec(c, s);

    if (spec && !spec->bus.enabled)
        spec = serving_spec(c, s);
    return spec && spec->bus.enabled && service_exists(c, s) ? spec : NULL;
}

static bool has_functions(const struct catalog *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (user_spec(c, s) && user_spec(c, s)->functions_n)
            return true;
    }
    return false;
}

struct user_size {
    size_t bytes;
    struct bytes name;
};

static int compare_sizes(const void *a, const void *b)
{
    const struct user_size *x = a, *y = b;

    if (x->bytes != y->bytes)
        return x->bytes < y->bytes ? -1 : 1;
    return bytes_compare(x->name, y->name);
}

static struct user_size measure_user(const struct service_spec *spec, bool mqtt, bool versions)
{
    struct buf text = {0};

    print_service(&text, /* bus= */ NULL, spec, mqtt, versions, (struct bytes){0});
    struct user_size size = {text.len + KEYS_BYTES, spec->name};

    buf_deinit(&text);
    return size;
}

/* Returns the smallest user that does not fit into the file, or a size of 0 if all fit. The largest users are
 * excluded, because they cause the overflow. */
static struct user_size find_first_too_large(const struct catalog *c, bool mqtt, bool versions)
{
    const struct service *s;
    struct buf all = {0};
    struct user_size found = {0};

    SERVICES_FOREACH(s, c)
    {
        if (!user_spec(c, s))
            continue;
        struct user_size size = measure_user(user_spec(c, s), mqtt, versions);

        buf_append(&all, &size, sizeof(size));
    }
    struct user_size *sizes = (void *)all.data;
    size_t n = all.len / sizeof(*sizes), sum = 0;

    if (n > 1)
        qsort(sizes, n, sizeof(*sizes), compare_sizes);
    for (size_t i = 0; i < n && !found.bytes; i++) {
        if ((sum += sizes[i].bytes) > SERVICES_BYTES)
            found = sizes[i];
    }
    buf_deinit(&all);
    return found;
}

/* Revalidates the subjects: a specification stored by an earlier release may have invalid ones. */
static bool is_excluded(const struct service_spec *spec, const struct user_size *too_large,
                        bool mqtt, struct buf *why)
{
    if (!config_rules_check_bus(spec, why))
        return true;
    if (!too_large->bytes)
        return false;
    struct user_size size = measure_user(spec, mqtt, /* versions= */ false);

    if (compare_sizes(&size, too_large) < 0)
        return false;
    buf_str(
        why,
        "the permissions of all services exceed the size of the server's configuration, and its own are among "
        "the largest; use wildcards or fewer streams under `messages`");
    return true;
}

bool bus_is_excluded(const struct catalog *c, const struct service *s, struct buf *why)
{
    if (!user_spec(c, s))
        return false;
    bool mqtt = is_mqtt_enabled(c);
    struct user_size too_large = find_first_too_large(c, mqtt, /* versions= */ false);

    return is_excluded(user_spec(c, s), &too_large, mqtt, why);
}

/* A user that does not fit into the file is omitted, and so has no access. */
static void print_token_user(struct buf *out, const struct key32 *bus, const struct bus_user *u,
                             bool mqtt)
{
    if (bus &&
        out->len + u->permissions.len + (mqtt ? u->mqtt_permissions.len : 0) + TOKEN_USER_BYTES >
            FILE_SPEC_TEXT_MAX)
        return;
    print_user(out, bus, u->name);
    buf_printf(out, BYTES_FMT "}\n", BYTES_ARG(u->permissions));
    if (!mqtt)
        return;
    print_mqtt_user(out, bus, u->name);
    buf_printf(out, BYTES_FMT "}\n", BYTES_ARG(u->mqtt_permissions));
}

struct key32 bus_user_root_key(const struct catalog *c, const struct key32 *bus, struct bytes user)
{
    struct key32 key = *bus;
    struct buf generation = {0};

    if (!c->bus_users.generation || !bytes_equal_str(user, BUS_OPERATOR))
        return key;
    buf_printf(&generation, "%u", (unsigned)c->bus_users.generation);
    keys_mac(&key, bytes_of(bus->b, sizeof(bus->b)), "kith bus operator", buf_bytes(&generation));
    buf_deinit(&generation);
    return key;
}

static void print_operator(struct buf *out, const struct catalog *c, const struct key32 *bus,
                           bool mqtt)
{
    struct bytes name = bytes_str(BUS_OPERATOR);
    struct key32 key = {{0}};

    if (bus)
        key = bus_user_root_key(c, bus, name);
    else if (c->bus_users.generation)
        buf_printf(out, "%u", (unsigned)c->bus_users.generation);
    print_user(out, bus ? &key : NULL, name);
    buf_str(out, "}\n");
    if (mqtt) {
        print_mqtt_user(out, bus ? &key : NULL, name);
        buf_str(out, "}\n");
    }
    keys_wipe(&key, sizeof(key));
}

/* ---- replies to calls ---- */

static bool service_may_call(const struct bus_spec *bus, struct bytes function)
{
    for (uint32_t k = 0; k < bus->publish_n; k++) {
        if (subject_matches(bus->publish[k], function))
            return true;
    }
    return false;
}

/* Whether a subject of the next list in `*text` matches. Advances `*text` to the end of that list. */
static bool take_matching_list(struct bytes *text, struct bytes function)
{
    size_t at = 0, from = 0;
    bool is_quoted = false, found = false;

    for (; at < text->len && (is_quoted || text->data[at] != ']'); at++) {
        if (text->data[at] != '"')
            continue;
        if (is_quoted && subject_matches(bytes_of(text->data + from, at - from), function))
            found = true;
        is_quoted = !is_quoted;
        from = at + 1;
    }
    *text = at < text->len ? bytes_of(text->data + at, text->len - at) : (struct bytes){0};
    return found;
}

/* The row of a token's user has only the text of format_permissions(), which starts with the lists for publishing. */
static bool token_may_call(const struct bus_user *u, struct bytes function)
{
    struct bytes text = u->permissions;

    if (!take_matching_list(&text, function))
        return false;
    if (!bytes_starts(text, bytes_str("], deny: [")))
        return true;
    text = bytes_of(text.data + 1, text.len - 1);
    return !take_matching_list(&text, function);
}

/* A reload of the accounts cancels what allow_responses has granted, so a worker needs a lasting permission for the
 * inboxes of its callers. The text continues a list of subjects. */
static void print_caller_inboxes(struct buf *out, const struct catalog *c,
                                 const struct service_spec *worker)
{
    const struct function_spec *end = worker->functions + worker->functions_n, *f;
    struct subject_list l = {out, true};
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *caller = user_spec(c, s);

        for (f = worker->functions; caller && f < end && !service_may_call(&caller->bus, f->name);)
            f++;
        if (caller && f < end)
            add_subject(&l, "_INBOX.", caller->name, ".>");
    }
    for (uint32_t i = 0; i < c->bus_users.count; i++) {
        for (f = worker->functions; f < end && !token_may_call(&c->bus_users.items[i], f->name);)
            f++;
        if (f < end)
            add_subject(&l, "_INBOX.", c->bus_users.items[i].name, ".>");
    }
}

/* ---- the file ---- */

/*
 * `room` is the number of bytes for the inboxes of callers. A worker whose list does not fit gets none.
 *
 * The system account is not configured, so servers use their built-in one. On each reload, nats-server 2.9.10
 * replaces all configured accounts, but keeps registering its own subscriptions in the previous system account. A
 * server that connects later would not learn of these subscriptions, and its responses to stream requests would be
 * lost.
 */
static void print_users(struct buf *out, const struct catalog *c, const struct key32 *bus,
                        size_t room)
{
    const struct service *s;
    bool mqtt = is_mqtt_enabled(c);
    struct user_size too_large =
        bus ? find_first_too_large(c, mqtt, /* versions= */ false) : (struct user_size){0};
    /* No service loses its access to make room for the subjects of versions. */
    bool versions =
        has_functions(c) && !(bus && find_first_too_large(c, mqtt, /* versions= */ true).bytes);
    struct buf why = {0}, inboxes = {0};

    buf_str(out, "accounts {\n  APP: {jetstream: enabled, users: [\n");
    print_operator(out, c, bus, mqtt);
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = user_spec(c, s);

        if (!spec || is_excluded(spec, &too_large, mqtt, &why))
            continue;
        buf_reset(&inboxes);
        if (spec->functions_n && room)
            print_caller_inboxes(&inboxes, c, spec);
        if (inboxes.len > room)
            buf_reset(&inboxes);
        room -= inboxes.len;
        print_service(out, bus, spec, mqtt, versions, buf_bytes(&inboxes));
    }
    buf_deinit(&inboxes);
    buf_deinit(&why);
    for (uint32_t i = 0; i < c->bus_users.count; i++)
        print_token_user(out, bus, &c->bus_users.items[i], mqtt);
    buf_str(out, "  ]}\n}\n");
}

/* The inboxes grow with workers times callers, so they get only the space that all users have left. */
static void print_accounts(struct buf *out, const struct catalog *c, const struct key32 *bus)
{
    size_t start = out->len;

    print_users(out, c, bus, /* room= */ bus ? 0 : SIZE_MAX);
    if (!bus || !has_functions(c) || out->len >= SERVICES_BYTES)
        return;
    size_t room = SERVICES_BYTES - out->len;

    out->len = start;
    print_users(out, c, bus, room);
}

/* ---- variables ---- */

static void print_functions(struct buf *out, const struct spec_vars *v)
{
    struct buf revision = {0};
    struct key32 secret;

    buf_printf(&revision, BYTES_FMT " %s %llu", BYTES_ARG(v->service), ulid_text(&v->spec_id).s,
               (unsigned long long)v->restart_stamp);
    keys_mac(&secret, bytes_of(v->bus_key->b, sizeof(v->bus_key->b)), "kith cache secret",
             buf_bytes(&revision));
    functions_json_print(out, v->catalog, v->spec, &secret);
    buf_deinit(&revision);
}

void bus_value_print(struct buf *out, const struct spec_vars *v, struct bytes what)
{
    if (!v->bus_key || key32_is_zero(v->bus_key))
        return;
    if (bytes_equal_str(what, "accounts"))
        print_accounts(out, v->catalog, v->bus_key);
    else if (bytes_equal_str(what, "certificate"))
        bus_keys_print_cert(out, v->bus_key, v->addr);
    else if (bytes_equal_str(what, "authority"))
        bus_keys_print_ca(out, v->bus_key);
    else if (bytes_equal_str(what, "key"))
        bus_keys_print_seed(out, v->bus_key, v->service);
    else if (bytes_equal_str(what, "password"))
        bus_keys_print_password(out, v->bus_key, v->service);
    else if (bytes_equal_str(what, "functions") && v->spec)
        print_functions(out, v);
    else if (bytes_equal_str(what, "callable"))
        functions_json_print_all(out, v->catalog);
}

void bus_value_print_mutable(struct buf *out, const struct catalog *c, struct bytes what)
{
    if (bytes_equal_str(what, "accounts"))
        print_accounts(out, c, /* bus= */ NULL);
    else if (bytes_equal_str(what, "callable"))
        functions_json_print_all(out, c);
}
