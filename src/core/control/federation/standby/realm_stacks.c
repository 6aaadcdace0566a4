#include "core/control/federation/standby/realm_stacks.h"

#include "core/control/federation/bridges.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/https/certificate_store.h"
#include "core/control/secrets/sealing.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/stacks/stack_variables.h"
#include "core/state/hash.h"
#include "core/wire/image_reference.h"

#include <string.h>

bool realm_stacks_has_table(enum table_id table)
{
    return table == TABLE_ID_STACK || table == TABLE_ID_RELEASE || table == TABLE_ID_SECRET ||
           table == TABLE_ID_CERTIFICATE;
}

/* ---- which rows belong to the realm ---- */

/* Returns the stack of a row in table `stack`. It is empty if the row has none, or its key contradicts its value. */
static struct bytes read_stack_name(const struct realm_row *realm, struct bytes key,
                                    struct bytes value, struct arena *mem)
{
    struct stack_row row;
    struct wire_error err;
    bool agrees;

    if (!key.len || stack_row_decode(&row, value, mem, &err))
        return (struct bytes){0};
    struct bytes name = bytes_of(key.data + 1, key.len - 1);

    switch (key.data[0]) {
    case STACK_SERVICE:
        agrees = realm_has_service(realm, name);
        break;
    case STACK_VOLUME:
    case STACK_NETWORK:
        agrees = true;
        break;
    case STACK_PUSHED_TAG:
        agrees = image_reference_owner(name).kind == IMAGE_OWNER_STACK &&
                 bytes_equal(image_reference_owner(name).name, row.name);
        break;
    case STACK_SOURCE:
        agrees =
            bytes_starts(name, bytes_str(arena_printf(mem, BYTES_FMT "/", BYTES_ARG(row.name))));
        break;
    default:
        agrees = bytes_equal(name, row.name);
    }
    return agrees ? row.name : (struct bytes){0};
}

/* Each cluster imports a user's certificate from its own secret. */
static bool has_certificate(const struct realm_row *realm, const struct site_certificate *cert)
{
    return cert && cert->service && cert->source != CERTIFICATE_SECRET &&
           realm_has_service(realm, cert->service->row.name);
}

static bool has_secret(const struct context *c, const struct turn *t, const struct realm_row *realm,
                       struct bytes name, struct arena *mem)
{
    struct stack_names stacks = stack_list_owned(t->state, STACK_ITSELF, (struct bytes){0}, mem);

    for (uint32_t k = 0; k < stacks.count; k++) {
        if (realm_has_stack(realm, stacks.items[k]) &&
            (bytes_starts(name, bundles_secret_prefix(stacks.items[k], mem)) ||
             bytes_starts(name, stack_variables_secret_prefix(stacks.items[k], mem))))
            return true;
    }
    struct certificates all = certificates_list(&c->catalog, t->state, mem);

    for (uint32_t k = 0; k < all.n; k++) {
        if (has_certificate(realm, &all.items[k]) &&
            bytes_starts(name, certificate_store_secret_prefix(&all.items[k].id, mem)))
            return true;
    }
    return false;
}

/* ---- listing ---- */

struct row_walk {
    const struct state *state;
    const struct realm_row *realm;
    const struct bridge *to;
    const struct residency_row *rules;
    realm_row_visitor *visit;
    void *arg;
    struct arena mem;
};

static void visit_prefix(const struct row_walk *w, enum table_id table, struct bytes prefix)
{
    for (const struct row *row = state_first(w->state, table, prefix); row;
         row = state_next(w->state, row, prefix))
        w->visit(w->arg, row);
}

/* The source, the key and the variables of a stack reveal all its services. */
static bool is_stack_withheld(struct row_walk *w, const struct catalog *c, struct bytes stack)
{
    const struct service *s;

    if (!w->rules->rules_n)
        return false;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = s->replicated ? target_spec(c, s) : NULL;

        if (spec && bytes_equal(spec->stack.name, stack) &&
            egress_find_service_rule(s->row.name, spec, w->to, w->rules).len)
            return true;
    }
    return egress_find_stack_rule(stack, w->to, w->rules).len > 0;
}

static void walk_stacks(struct row_walk *w, const struct catalog *c)
{
    for (struct row row = {0}; state_walk(w->state, TABLE_ID_STACK, &row);) {
        struct bytes stack = read_stack_name(w->realm, row.key, row.value, &w->mem);

        if (!realm_has_stack(w->realm, stack) || is_stack_withheld(w, c, stack))
            continue;
        w->visit(w->arg, &row);
        if (row.key.data[0] != STACK_ITSELF)
            continue;
        visit_prefix(w, TABLE_ID_RELEASE, releases_key_prefix(stack, &w->mem));
        visit_prefix(w, TABLE_ID_SECRET, bundles_secret_prefix(stack, &w->mem));
        visit_prefix(w, TABLE_ID_SECRET, stack_variables_secret_prefix(stack, &w->mem));
    }
}

static void walk_certificates(struct row_walk *w, const struct catalog *c)
{
    struct certificates all = certificates_list(c, w->state, &w->mem);

    for (uint32_t k = 0; k < all.n; k++) {
        const struct site_certificate *cert = &all.items[k];

        if (!has_certificate(w->realm, cert) || cert->row.imported ||
            egress_find_service_rule(cert->service->row.name, target_spec(c, cert->service), w->to,
                                     w->rules)
                .len)
            continue;
        visit_prefix(w, TABLE_ID_SECRET, certificate_store_secret_prefix(&cert->id, &w->mem));
        if (!ulid_is_zero(&cert->row.secret_id))
            visit_prefix(w, TABLE_ID_CERTIFICATE, ulid_bytes(&cert->id));
    }
}

void realm_stacks_walk(const struct context *c, const struct turn *t, const struct realm_row *realm,
                       const struct bridge *to, const struct residency_row *rules,
                       realm_row_visitor *visit, void *arg)
{
    struct row_walk w = {t->state, realm, to, rules, visit, arg, .mem = {0}};

    walk_stacks(&w, &c->catalog);
    walk_certificates(&w, &c->catalog);
    arena_deinit(&w.mem);
}

uint64_t realm_stacks_hash_value(const struct row *row)
{
    struct certificate_row cert;
    struct secret_row secret;
    struct wire_error err;
    struct arena mem = {0};
    struct bytes shared = row->value;

    if (row->table == TABLE_ID_SECRET && !secret_row_decode(&secret, row->value, &mem, &err))
        shared = secret.value;
    if (row->table == TABLE_ID_CERTIFICATE &&
        !certificate_row_decode(&cert, row->value, &mem, &err))
        shared = ulid_bytes(&cert.secret_id);
    uint64_t hash = hash64(shared);

    arena_deinit(&mem);
    return hash;
}

/* ---- sending and receiving ---- */

bool realm_stacks_export(struct copy_item *item, const struct context *c, const struct turn *t,
                         const struct bridge *to, struct arena *mem)
{
    uint8_t box[SEALED_KEY_BYTES];
    struct secret_row secret;
    struct buf value = {0};
    struct key32 key;

    if (item->table != TABLE_ID_SECRET)
        return true;
    bool is_sealed = keyring_read_secret(&secret, t->state, item->key) &&
                     keyring_open_value_key(&key, t->state, &c->host_key_pair, &secret) &&
                     sealed_key_make(box, &key, &to->row.gateway, &c->host_key_pair.secret);

    keys_wipe(&key, sizeof(key));
    if (!is_sealed)
        return false;
    secret.key = bytes_of(box, sizeof(box));
    secret.sealed_to = to->row.gateway;
    secret_row_encode(&value, &secret);
    item->value = arena_bytes(mem, buf_bytes(&value));
    buf_deinit(&value);
    return true;
}

static void import_secret(const struct context *c, struct turn *t, const struct copy_item *item,
                          struct arena *mem)
{
    struct curve_pair gateway;
    struct secret_row secret, present;
    struct wire_error err;
    struct key32 key;

    if (secret_row_decode(&secret, item->value, mem, &err) ||
        (keyring_read_secret(&present, t->state, item->key) &&
         bytes_equal(present.value, secret.value)))
        return;
    bridges_derive_gateway_keys(&gateway, &t->ring->secret);
    if (sealed_key_open(&key, secret.key, &gateway))
        (void)sealing_put(c, t, item->key, secret, &key);
    keys_wipe(&gateway, sizeof(gateway));
    keys_wipe(&key, sizeof(key));
}

static void import_certificate(const struct context *c, struct turn *t,
                               const struct realm_row *realm, const struct copy_item *item,
                               struct arena *mem)
{
    struct certificates all = certificates_list(&c->catalog, t->state, mem);
    struct certificate_row remote;
    struct wire_error err;

    if (certificate_row_decode(&remote, item->value, mem, &err))
        return;
    struct ulid id = certificate_id(remote.name);
    const struct site_certificate *cert = certificates_find(&all, &id);

    if (has_certificate(realm, cert))
        (void)certificate_store_put(t, &id,
                                    (struct certificate_row){.name = remote.name,
                                                             .fence = cert->row.fence,
                                                             .secret_id = remote.secret_id,
                                                             .not_before_ms = remote.not_before_ms,
                                                             .not_after_ms = remote.not_after_ms,
                                                             .issuer = remote.issuer,
                                                             .issued_by = remote.issued_by,
                                                             .account = all.settings.account});
}

/* A volume or network of a local stack keeps its owner. */
static void import_stack_row(struct context *c, struct turn *t, const struct realm_row *realm,
                             const struct copy_item *item, struct arena *mem)
{
    if (!realm_has_stack(realm, read_stack_name(realm, item->key, item->value, mem)))
        return;
    const struct row *present = state_get(t->state, TABLE_ID_STACK, item->key);

    if (!present ||
        realm_has_stack(realm, read_stack_name(realm, present->key, present->value, mem)))
        (void)context_put(c, t, TABLE_ID_STACK, item->key, item->value, /* major= */ 0);
}

void realm_stacks_import(struct context *c, struct turn *t, const struct realm_row *realm,
                         const struct copy_item *item, struct arena *mem)
{
    struct release_row release;
    struct wire_error err;

    if (!realm->interval_ms)
        return;
    if (item->table == TABLE_ID_STACK)
        import_stack_row(c, t, realm, item, mem);
    else if (item->table == TABLE_ID_CERTIFICATE)
        import_certificate(c, t, realm, item, mem);
    else if (item->table == TABLE_ID_SECRET && has_secret(c, t, realm, item->key, mem))
        import_secret(c, t, item, mem);
    else if (item->table == TABLE_ID_RELEASE &&
             !release_row_decode(&release, item->value, mem, &err) &&
             realm_has_stack(realm, release.stack))
        release_overwrite(c, t, &release, item->value);
}

void realm_stacks_delete(struct context *c, struct turn *t, enum table_id table, struct bytes key)
{
    struct arena mem = {0};
    struct ulid id;

    if (table == TABLE_ID_SECRET) {
        (void)sealing_delete(t, key);
    } else if (table == TABLE_ID_RELEASE) {
        release_delete_row(c, t, key);
    } else if (table == TABLE_ID_CERTIFICATE) {
        memcpy(id.b, key.data, sizeof(id.b));
        (void)certificate_store_clear(t, &id, certificate_row_get(t->state, &id, &mem));
    } else {
        (void)context_delete(c, t, table, key, /* major= */ 0);
    }
    arena_deinit(&mem);
}
