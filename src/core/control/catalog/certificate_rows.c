#include "core/control/catalog/certificate_rows.h"

#include "core/control/catalog/replicas.h"
#include "core/pki/keys.h"
#include "core/state/hash.h"
#include "core/wire/ingress_names.h"
#include "lib/base/ascii.h"

#include <string.h>

#define ACCOUNT_NAME    "the account key"
#define COMMON_NAME_MAX 64 /* lego 4.9 uses the name as the common name */

/* ---- rows ---- */

struct https_settings certificate_read_settings(const struct state *state, struct arena *mem)
{
    struct https_settings s;
    struct wire_error err;
    struct row row;

    if (!state_get_into(state, TABLE_ID_CLUSTER, bytes_str(HTTPS_KEY), &row) ||
        https_settings_decode(&s, arena_bytes(mem, row.value), mem, &err))
        return (struct https_settings){0};
    return s;
}

bool certificate_settings_use_secret(const struct state *state, struct bytes secret)
{
    struct arena mem = {0};
    struct https_dns dns = certificate_read_settings(state, &mem).dns;
    bool uses = false;

    for (uint32_t i = 0; i < dns.secrets_n; i++)
        uses = uses || bytes_equal(dns.secrets[i].value, secret);
    arena_deinit(&mem);
    return uses;
}

static bool has_rows(const struct state *state)
{
    return state_walk(state, TABLE_ID_CERTIFICATE, &(struct row){0});
}

bool certificates_are_used(const struct catalog *c, const struct state *state)
{
    return ingress_claims_have_certificates(c) || has_rows(state) ||
           state_get_into(state, TABLE_ID_CLUSTER, bytes_str(HTTPS_KEY), &(struct row){0});
}

/* Users choose the names, so the hash has to resist collisions. */
struct ulid certificate_id(struct bytes name)
{
    struct key32 hash;
    struct ulid id;

    keys_mac(&hash, /* secret= */ (struct bytes){0}, "kith certificate", name);
    memcpy(id.b, hash.b, sizeof(id.b));
    id.b[0] = CERTIFICATE_ID_PREFIX;
    return id;
}

struct certificate_row certificate_row_get(const struct state *state, const struct ulid *id,
                                           struct arena *mem)
{
    struct certificate_row ret;
    struct wire_error err;
    struct row row;

    if (!state_get_into(state, TABLE_ID_CERTIFICATE, ulid_bytes(id), &row) ||
        certificate_row_decode(&ret, arena_bytes(mem, row.value), mem, &err))
        return (struct certificate_row){0};
    return ret;
}

static void read_row(struct site_certificate *cert, const struct state *state,
                     const struct https_settings *s, struct arena *mem)
{
    struct certificate_row *row = &cert->row;

    cert->id = certificate_id(cert->name);
    *row = certificate_row_get(state, &cert->id, mem);
    row->name = cert->name;
    if (row->directory == hash64(s->directory))
        return;
    row->directory = hash64(s->directory);
    row->failures = 0;
    row->outcome = ACME_OUTCOME_DONE;
    row->error = row->problem = (struct bytes){0};
    row->next_ms = row->unreachable_ms = row->skip_check_from_ms = 0;
}

/* ---- certificate sources ---- */

static bool has_valid_labels(struct bytes name)
{
    for (struct bytes rest; name.len; name = rest) {
        rest = ingress_name_parent(name);
        size_t len = name.len - (rest.len ? rest.len + 1 : 0);

        if (!len || name.data[0] == '-' || name.data[len - 1] == '-')
            return false;
    }
    return true;
}

/* No top-level domain starts with a digit. */
static bool is_ip_address(struct bytes name)
{
    while (ingress_name_parent(name).len)
        name = ingress_name_parent(name);
    return ascii_is_digit(name.data[0]);
}

static bool has_private_tld(struct bytes name)
{
    static const char *const domains[] = {"arpa",    "corp", "example", "home",      "internal",
                                          "invalid", "lan",  "local",   "localhost", "test"};

    for (size_t i = 0; i < sizeof(domains) / sizeof(*domains); i++) {
        if (ingress_name_is_in(name, bytes_str(domains[i])))
            return true;
    }
    return false;
}

static const char *why_not_issued(struct bytes name, const struct https_settings *s)
{
    if (ingress_name_is_any(name))
        return "no CA issues for all names: list the names that need HTTPS, or use your own certificate";
    if (is_ip_address(name))
        return "Kith orders no certificate for an IP address: use a DNS name, or your own certificate";
    if (!ingress_name_parent(name).len)
        return "no CA issues for a name without a dot: use a full DNS name, or your own certificate";
    if (!has_valid_labels(name))
        return "no CA issues for a name with an empty label, or with a hyphen at either end of one";
    if (name.len > COMMON_NAME_MAX)
        return "lego orders only names of up to 64 characters: use a wildcard, or your own certificate";
    if (!s->account)
        return "automatic HTTPS is off: run " HTTPS_ENABLE_HINT;
    if (bytes_equal_str(s->directory, HTTPS_DIRECTORY) && has_private_tld(name))
        return "Let's Encrypt does not issue for this top-level domain: use a public name, a private CA, or your own certificate";
    return NULL;
}

static bool needs_dns(struct bytes name, const struct https_dns *dns)
{
    for (uint32_t i = 0; i < dns->zones_n; i++) {
        if (ingress_name_is_in(name, dns->zones[i]))
            return true;
    }
    return ingress_name_is_wildcard(name);
}

static void choose_challenge(struct site_certificate *cert, const struct https_settings *s)
{
    cert->why_none = why_not_issued(cert->name, s);
    if (cert->why_none)
        return;
    if (!needs_dns(cert->name, &s->dns))
        cert->source = CERTIFICATE_HTTP;
    else if (!s->dns.provider.len)
        cert->why_none =
            "a wildcard needs the DNS challenge: run `kith certs dns PROVIDER`, or use your own certificate";
    else if (cert->author.len)
        cert->why_none =
            "the name needs the cluster's DNS credentials: an administrator has to apply the service once";
    else
        cert->source = CERTIFICATE_DNS;
}

static struct site_certificate certificate_for_claim(const struct catalog *c,
                                                     const struct state *state,
                                                     const struct https_settings *s,
                                                     const struct ingress_claim *claim,
                                                     struct arena *mem)
{
    struct site_certificate cert = {.name = claim->route.name,
                                    .service = claim->service,
                                    .name_claim = claim->name_claim,
                                    .author = claim->author};

    for (; claim; claim = ingress_claims_next_sharer(c, claim)) {
        if (!claim->author.len)
            cert.author = claim->author;
        if (claim->certificate.len && !cert.secret.len) {
            cert.secret = claim->certificate;
            cert.service = claim->service;
        }
    }
    read_row(&cert, state, s, mem);
    if (!cert.secret.len) {
        if (replicas_find_partner(c, cert.service, &(struct ulid){0}))
            cert.why_none = "the active cluster of its realm orders it";
        else
            choose_challenge(&cert, s);
        return cert;
    }
    cert.source = CERTIFICATE_SECRET;
    /* A secret's major version is the time when its value was set. */
    cert.version = hash64_pair(cert.secret, ulid_bytes(&cert.name_claim)) +
                   state_major(state, TABLE_ID_SECRET, cert.secret);
    return cert;
}

struct certificates certificates_list(const struct catalog *c, const struct state *state,
                                      struct arena *mem)
{
    struct certificates all = {.settings = certificate_read_settings(state, mem),
                               .account.name = bytes_str(ACCOUNT_NAME)};
    const struct ingress_claim *claim = NULL;
    uint32_t count = 0;

    all.account.source = all.settings.account ? CERTIFICATE_ACCOUNT : CERTIFICATE_NONE;
    read_row(&all.account, state, &all.settings, mem);
    while ((claim = ingress_claims_next_name(c, claim)) != NULL)
        count++;
    all.items = arena_array(mem, count, sizeof(*all.items));
    while ((claim = ingress_claims_next_name(c, claim)) != NULL)
        all.items[all.n++] = certificate_for_claim(c, state, &all.settings, claim, mem);
    return all;
}

struct site_certificate *certificates_find(struct certificates *all, const struct ulid *id)
{
    for (uint32_t i = 0; i < all->n; i++) {
        if (ulid_equal(&all->items[i].id, id))
            return &all->items[i];
    }
    return ulid_equal(&all->account.id, id) ? &all->account : NULL;
}

/* ---- served certificates ---- */

bool certificate_uses_acme(const struct site_certificate *cert)
{
    return cert->source == CERTIFICATE_HTTP || cert->source == CERTIFICATE_DNS;
}

bool certificate_is_served(const struct site_certificate *cert, int64_t now_ms)
{
    const struct certificate_row *row = &cert->row;

    if (ulid_is_zero(&row->secret_id))
        return false;
    if (row->imported) /* the previous owner of a name knows the imported key */
        return cert->source != CERTIFICATE_NONE && ulid_equal(&row->name_claim, &cert->name_claim);
    return cert->source != CERTIFICATE_NONE || now_ms < row->not_after_ms;
}

static void update_worst_age(struct certificate_age *worst, const struct certificate_row *row,
                             int64_t now_ms)
{
    int64_t life_ms = row->not_after_ms - row->not_before_ms;
    int64_t left_ms = row->not_after_ms > now_ms ? row->not_after_ms - now_ms : 0;
    uint32_t used =
        life_ms > 0 && left_ms < life_ms ? (uint32_t)((life_ms - left_ms) * 1000 / life_ms) : 0;

    worst->left_ms = left_ms < worst->left_ms ? left_ms : worst->left_ms;
    worst->used_permille = used > worst->used_permille ? used : worst->used_permille;
}

bool certificate_find_worst_age(struct certificate_age *ret, const struct catalog *c,
                                const struct state *state, const struct service *s, int64_t now_ms)
{
    const struct service_spec *spec = serving_spec(c, s);
    struct arena mem = {0};

    if (!spec || !ingress_names_count(&spec->mesh) || !has_rows(state))
        return false;
    struct https_settings settings = certificate_read_settings(state, &mem);

    *ret = (struct certificate_age){.left_ms = INT64_MAX};
    for (uint32_t i = 0; i < ingress_names_count(&spec->mesh); i++) {
        const struct ingress_claim *claim =
            ingress_claims_find_name(c, ingress_route_of(spec, i, &mem).name);

        if (!claim || ingress_claims_winner(c, s, i))
            continue;
        struct site_certificate cert = certificate_for_claim(c, state, &settings, claim, &mem);

        if (certificate_uses_acme(&cert) && cert.row.outcome == ACME_OUTCOME_FAILED)
            ret->order_failed = true;
        if (certificate_is_served(&cert, now_ms))
            update_worst_age(ret, &cert.row, now_ms);
    }
    arena_deinit(&mem);
    return ret->left_ms != INT64_MAX;
}
