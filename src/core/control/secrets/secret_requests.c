#include "core/control/secrets/secret_requests.h"

#include "core/control/catalog/certificate_rows.h"
#include "core/control/catalog/dns_rows.h"
#include "core/control/catalog/spec_items.h"
#include "core/control/catalog/telemetry_rows.h"
#include "core/control/common/reply.h"
#include "core/control/secrets/secret_versions.h"
#include "lib/base/name_syntax.h"

#define NAMED_MAX 3 /* services listed in one message */

/* The services that use a secret. */
struct secret_users {
    struct bytes names[SECRET_INFO_SERVICES_MAX_ITEMS];
    uint32_t n;
};

static void find_users(struct secret_users *ret, const struct context *c, struct bytes name)
{
    struct service *s;

    ret->n = 0;
    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec =
            s->has_row && s->row.desired != DESIRED_REMOVED ? target_spec(&c->catalog, s) : NULL;
        bool uses = spec && (spec_items_contain(spec, SPEC_ITEM_SECRET, name) ||
                             (s->transition && spec_items_contain(serving_spec(&c->catalog, s),
                                                                  SPEC_ITEM_SECRET, name)));

        if (uses && ret->n < SECRET_INFO_SERVICES_MAX_ITEMS)
            ret->names[ret->n++] = s->row.name;
    }
}

static void print_users(struct buf *out, const struct secret_users *u)
{
    for (uint32_t k = 0; k < u->n && k < NAMED_MAX; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? ", " : "", BYTES_ARG(u->names[k]));
    if (u->n > NAMED_MAX)
        buf_str(out, " and others");
}

/* ---- list ---- */

/* Caches the last count, since nearly all secrets are sealed to the same key. */
struct holder_count_cache {
    struct key32 key;
    uint32_t n;
};

static uint32_t count_holders(struct holder_count_cache *last, const struct context *c,
                              const struct turn *t, const struct key32 *key)
{
    struct keyring_box b;

    if (keys_equal(&last->key, key))
        return last->n;
    *last = (struct holder_count_cache){.key = *key};
    for (struct row row = {0}; keyring_walk(t->state, &row, &b);) {
        struct bytes host = bytes_of(b.id.recipient.b, sizeof(b.id.recipient.b));
        struct row admission;

        last->n += keys_equal(&b.id.key, key) &&
                   (keys_equal(&b.id.recipient, &c->host_key_pair.public_key) ||
                    state_get_into(t->state, TABLE_ID_ADMISSION, host, &admission));
    }
    return last->n;
}

static uint32_t count_secrets(const struct turn *t)
{
    uint32_t n = 0;

    for (struct row row = {0}; state_walk(t->state, TABLE_ID_SECRET, &row);)
        n += label_is_valid(row.key); /* other names are internal secrets */
    return n;
}

static void list_secrets(const struct sealing *s, const struct context *c, struct turn *t,
                         const struct incoming *in, struct arena *mem)
{
    struct secret_info *all = arena_array(mem, count_secrets(t), sizeof(*all));
    struct secret_list response = {.secrets = all, .seal_to = c->host_key_pair.public_key};
    struct holder_count_cache last = {0};
    struct secret_row secret;
    struct buf out = {0};
    struct secret_users users;

    for (struct row row = {0}; response.secrets_n < SECRET_LIST_SECRETS_MAX_ITEMS &&
                               state_walk(t->state, TABLE_ID_SECRET, &row);) {
        if (!label_is_valid(row.key) || !keyring_read_secret(&secret, t->state, row.key))
            continue;
        find_users(&users, c, row.key);
        struct bytes *names = arena_array(mem, users.n, sizeof(*names));

        for (uint32_t k = 0; k < users.n; k++)
            names[k] = users.names[k];
        all[response.secrets_n] = (struct secret_info){
            .name = row.key,
            .set_ms = secret.set_ms,
            .set_by = secret.set_by,
            .services = names,
            .services_n = users.n,
            .hosts = s->insecure ? (uint32_t)members_alive_count(c->catalog.members)
                                 : count_holders(&last, c, t, &secret.sealed_to)};
        secret_versions_describe(&all[response.secrets_n++], &c->catalog, t->state, mem);
    }
    secret_list_encode(&out, &response);
    reply_send(t, in, WIRE_SECRET_LIST, &out);
    buf_deinit(&out);
}

/* ---- set and rm ---- */

static void reply_after_write(struct turn *t, const struct incoming *in, int write_result,
                              const struct buf *text)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){.text = buf_bytes(text)});
    if (write_result != 0)
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "this host cannot write now (is its clock right?): use another host");
    else
        turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

/* Returns an error message, or NULL if the secret may be set. */
static const char *validate_set(const struct context *c, const struct turn *t, struct bytes name)
{
    if (!label_is_valid(name))
        return "a secret's name has 1 to 63 lower case letters, digits and inner hyphens";
    if (members_feature_level(c->catalog.members) < FEATURE_SECRETS)
        return "hosts with an earlier version of Kith do not support secrets: upgrade them first";
    if (!state_get(t->state, TABLE_ID_SECRET, name) &&
        count_secrets(t) >= SECRET_LIST_SECRETS_MAX_ITEMS)
        return "a cluster has 4096 secrets at most: remove one first";
    return NULL;
}

static void set_secret(const struct sealing *s, const struct context *c, struct turn *t,
                       const struct incoming *in, const struct put_secret *request)
{
    const char *error = validate_set(c, t, request->name);
    struct secret_row secret = {.value = request->value, .set_ms = t->wall_us / KITH_MS};
    struct buf text = {0};
    struct secret_users users;
    struct key32 key;

    if (!error && !sealed_key_open(&key, request->key, &c->host_key_pair))
        error = "the secret was sealed for a different host: set it again";
    if (error) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", error);
        return;
    }
    if (in->who.name.len <= SECRET_ROW_SET_BY_MAX)
        secret.set_by = in->who.name;
    find_users(&users, c, request->name);
    buf_printf(&text, "the secret " BYTES_FMT " is set", BYTES_ARG(request->name));
    if (users.n) {
        buf_str(&text, "; running instances keep the previous value until they restart: ");
        print_users(&text, &users);
    }
    if (s->insecure)
        buf_str(&text, ". This cluster runs with --insecure and has no keys, so anybody who can "
                       "read its registry can open its secrets");
    reply_after_write(t, in, sealing_put(c, t, request->name, secret, &key), &text);
    keys_wipe(&key, sizeof(key));
    buf_deinit(&text);
}

static const struct login_row *find_issuer_using(const struct context *c, struct bytes name)
{
    const struct rolebook_entry *e = rolebook_first(&c->rolebook, TABLE_ID_LOGIN);

    while (e && !bytes_equal(e->login.client_secret, name))
        e = rolebook_next(e);
    return e ? &e->login : NULL;
}

static void remove_secret(const struct context *c, struct turn *t, const struct incoming *in,
                          struct bytes name)
{
    const struct login_row *issuer = find_issuer_using(c, name);
    struct buf text = {0};
    struct secret_users users;

    find_users(&users, c, name);
    if (!label_is_valid(name) || !state_get(t->state, TABLE_ID_SECRET, name)) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no secret " BYTES_FMT ": `kith secret ls` lists them", BYTES_ARG(name));
    } else if (certificate_settings_use_secret(t->state, name)) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the secret " BYTES_FMT
                  " is used by the DNS challenge: change that with `kith certs dns` first",
                  BYTES_ARG(name));
    } else if (dns_rows_use_secret(t->state, name)) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the secret " BYTES_FMT
                  " is used for DNS records: change that with `kith ingress dns` first",
                  BYTES_ARG(name));
    } else if (telemetry_rows_use_secret(t->state, name)) {
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            "the secret " BYTES_FMT
            " is the value of a telemetry header: change that with `kith cluster telemetry set` first",
            BYTES_ARG(name));
    } else if (issuer) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the secret " BYTES_FMT " is used by the issuer " BYTES_FMT
                  ": change or remove the issuer first",
                  BYTES_ARG(name), BYTES_ARG(issuer->name));
    } else if (users.n) {
        print_users(&text, &users);
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the secret " BYTES_FMT " is used by %s: remove it from the service file first",
                  BYTES_ARG(name), buf_cstr(&text));
    } else {
        buf_printf(&text, "the secret " BYTES_FMT " is removed", BYTES_ARG(name));
        reply_after_write(t, in, sealing_delete(t, name), &text);
    }
    buf_deinit(&text);
}

void handle_secret_request(const struct sealing *s, const struct context *c, struct turn *t,
                           const struct incoming *in)
{
    struct arena mem = {0};
    struct wire_error err;
    struct put_secret put;
    struct drop_secret rm;
    uint32_t kind = in->envelope->kind;

    if (kind == WIRE_GET_SECRETS)
        list_secrets(s, c, t, in, &mem);
    else if (kind == WIRE_PUT_SECRET && put_secret_decode(&put, in->payload, &mem, &err) == 0)
        set_secret(s, c, t, in, &put);
    else if (kind == WIRE_DROP_SECRET && drop_secret_decode(&rm, in->payload, &mem, &err) == 0)
        remove_secret(c, t, in, rm.name);
    else
        reply_malformed(t, in, &err);
    arena_deinit(&mem);
}
