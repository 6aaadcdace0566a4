#include "core/mesh/haproxy_https.h"

#include "core/pki/keys.h"
#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "lib/base/mem.h"

#include <string.h>

#define CHALLENGES  "challenges.list"
#define SELF_SIGNED "self-signed.pem"
/* A line of the list needs a name, or the certificate would be served for all of its own. */
#define NO_NAME "default.invalid"
#define SECURED "secured.list" /* the names that have a certificate */

enum loaded { LOADED_NONE, LOADED_OUTDATED, LOADED_CURRENT };

struct mesh_certificate {
    TREE_ENTRY(mesh_certificate) by_id;
    struct ulid id;
    struct buf name, file, pem;
    struct buf refusal; /* if not empty, the certificate is excluded */
    enum loaded loaded;
    bool seen;
};

static int compare_certificates(const struct mesh_certificate *a, const struct mesh_certificate *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(mesh_certificates, mesh_certificate, by_id, compare_certificates)

static void clear_certificate(struct mesh_https *h, struct mesh_certificate *c)
{
    h->refused -= c->refusal.len > 0;
    keys_wipe(c->pem.data, c->pem.len);
    buf_deinit(&c->pem);
    buf_deinit(&c->refusal);
}

static void remove_certificate(struct mesh_https *h, struct mesh_certificate *c)
{
    TREE_REMOVE(mesh_certificates, &h->certificates, c);
    h->count--;
    clear_certificate(h, c);
    buf_deinit(&c->name);
    buf_deinit(&c->file);
    mem_free(c);
}

void haproxy_https_deinit(struct mesh_https *h)
{
    struct mesh_certificate *c, *next;

    TREE_FOREACH_SAFE(c, mesh_certificates, &h->certificates, next)
    remove_certificate(h, c);
    buf_deinit(&h->thumbprint);
    buf_deinit(&h->challenges);
    buf_deinit(&h->self_signed);
    buf_deinit(&h->self_signed_lines);
}

/* ---- updates from the state machine ---- */

static void update_certificate(struct mesh_https *h, const struct served_certificate *given)
{
    struct mesh_certificate *c =
        TREE_FIND(mesh_certificates, &h->certificates, &(struct mesh_certificate){.id = given->id});

    if (!c && (!given->pem.len || !config_rules_is_route_host(given->name)))
        return;
    if (!c) {
        c = mem_alloc(sizeof(*c));
        c->id = given->id;
        buf_append(&c->name, given->name.data, given->name.len);
        buf_printf(&c->file, "https-%s.pem", ulid_text(&c->id).s);
        TREE_INSERT(mesh_certificates, &h->certificates, c);
        h->count++;
    }
    c->seen = true;
    if (!given->pem.len)
        return;
    clear_certificate(h, c);
    buf_append(&c->pem, given->pem.data, given->pem.len);
    c->loaded = c->loaded == LOADED_NONE ? LOADED_NONE : LOADED_OUTDATED;
    h->pending = true;
}

/* Returns true if the content has changed. */
static bool replace_text(struct buf *current, struct bytes text)
{
    if (bytes_equal(buf_bytes(current), text))
        return false;
    buf_reset(current);
    buf_append(current, text.data, text.len);
    return true;
}

static bool update_challenges(struct mesh_https *h, const struct effect_certificates *e)
{
    bool can_respond = config_rules_is_token(e->thumbprint);
    struct buf names = {0};

    for (uint32_t i = 0; can_respond && i < e->challenges_n; i++) {
        if (config_rules_is_host(e->challenges[i]))
            buf_printf(&names, BYTES_FMT "\n", BYTES_ARG(e->challenges[i]));
    }
    bool changed = replace_text(&h->thumbprint, names.len ? e->thumbprint : (struct bytes){0});

    changed = replace_text(&h->challenges, buf_bytes(&names)) || changed;
    buf_deinit(&names);
    return changed;
}

static bool update_self_signed(struct mesh_https *h, const struct effect_certificates *e)
{
    bool was_default = h->self_signed_is_default;
    struct buf names = {0};

    h->self_signed_is_default = false;
    for (uint32_t i = 0; h->self_signed.len && i < e->self_signed_n; i++) {
        h->self_signed_is_default |= ingress_name_is_any(e->self_signed[i]);
        if (config_rules_is_host(e->self_signed[i]))
            buf_printf(&names, SELF_SIGNED " " BYTES_FMT "\n", BYTES_ARG(e->self_signed[i]));
    }
    bool changed = replace_text(&h->self_signed_lines, buf_bytes(&names));

    buf_deinit(&names);
    return changed || was_default != h->self_signed_is_default;
}

static bool is_default(const struct mesh_certificate *c)
{
    return ingress_name_is_any(buf_bytes(&c->name));
}

/* The usable certificate of INGRESS_ANY_NAME, or NULL. */
static struct mesh_certificate *find_default(const struct mesh_https *h)
{
    struct mesh_certificate *c;

    TREE_FOREACH (c, mesh_certificates, (struct mesh_certificates *)(uintptr_t)&h->certificates) {
        if (is_default(c) && !c->refusal.len)
            return c;
    }
    return NULL;
}

bool haproxy_https_has_default(const struct mesh_https *h)
{
    return h->self_signed_is_default || find_default(h);
}

bool haproxy_https_update(struct mesh_https *h, const struct effect_certificates *e)
{
    bool had_any = haproxy_https_has_cert(h), reloads = update_challenges(h, e);
    struct mesh_certificate *c, *next;

    reloads = update_self_signed(h, e) || reloads;
    for (uint32_t i = 0; i < e->certificates_n; i++)
        update_certificate(h, &e->certificates[i]);
    TREE_FOREACH_SAFE(c, mesh_certificates, &h->certificates, next)
    {
        reloads =
            reloads || !c->seen || (is_default(c) && c->loaded == LOADED_NONE && !c->refusal.len);
        if (c->seen)
            c->seen = false;
        else
            remove_certificate(h, c);
    }
    return reloads || had_any != haproxy_https_has_cert(h);
}

bool haproxy_https_has_cert(const struct mesh_https *h)
{
    return h->count > h->refused || h->self_signed_lines.len || h->self_signed_is_default;
}

/* ---- the configuration ---- */

/* The pattern is strict because the token is echoed. Challenges for other names reach their service, which may have
 * its own ACME client. */
void haproxy_https_write_challenge(struct buf *out, const struct mesh_https *h)
{
    if (!h->challenges.len)
        return;
    buf_printf(
        out,
        "  acl challenge path_reg '^/[.]well-known/acme-challenge/[-_A-Za-z0-9]{22,128}$'\n"
        "  http-request return status 200 content-type text/plain hdr cache-control no-store "
        "lf-string \"%%[path,field(-1,/)]." BYTES_FMT
        "\" if challenge { var(txn.name) -m str -f " CHALLENGES " }\n",
        BYTES_ARG(buf_bytes(&h->thumbprint)));
}

/* A client that came through NAT or a proxy used another port than this host has, so it gets the default port. */
void haproxy_https_write_location(struct buf *out, struct bytes port)
{
    buf_str(
        out,
        "  acl insecure var(txn.proto) -m str http\n"
        "  http-request set-var(txn.server) 'var(txn.host),regsub(\":[0-9]*$\",\"\")' if insecure\n"
        "  http-request set-var-fmt(txn.secure) https://%[var(txn.server)] "
        "if insecure { var(txn.name) -m str -f " SECURED " }\n");
    if (!bytes_equal_str(port, "443"))
        buf_printf(
            out,
            "  http-request set-var-fmt(txn.secure) %%[var(txn.secure)]:" BYTES_FMT
            " if { var(txn.secure) -m found } { dst_port,sub(txn.port) -m int eq 0 } !{ var(txn.hop1) -m found } !{ fc_rcvd_proxy }\n",
            BYTES_ARG(port));
}

uint32_t haproxy_https_max_files(const struct mesh_https *h)
{
    return h->count + 4;
}

void haproxy_https_add_files(struct haproxy_files *f, struct mesh_https *h)
{
    struct buf text = {0}, list = {0}, names = {0};
    struct mesh_certificate *c = find_default(h);

    if (c || h->self_signed_is_default)
        buf_printf(&list, "%s " NO_NAME "\n", c ? buf_cstr(&c->file) : SELF_SIGNED);
    if (h->self_signed_lines.len || h->self_signed_is_default) {
        buf_append(&list, h->self_signed_lines.data, h->self_signed_lines.len);
        buf_append(&text, h->self_signed.data, h->self_signed.len);
        haproxy_files_add(f, SELF_SIGNED, &text);
    }
    buf_append(&text, h->challenges.data, h->challenges.len);
    if (text.len)
        haproxy_files_add(f, CHALLENGES, &text);
    TREE_FOREACH (c, mesh_certificates, &h->certificates) {
        c->loaded = h->configured && !c->refusal.len ? LOADED_CURRENT : LOADED_NONE;
        if (c->loaded == LOADED_NONE)
            continue;
        buf_append(&text, c->pem.data, c->pem.len);
        haproxy_files_add(f, buf_cstr(&c->file), &text);
        if (!is_default(c))
            buf_printf(&list, "%s %s\n", buf_cstr(&c->file), buf_cstr(&c->name));
        buf_printf(&names, "%s\n", buf_cstr(&c->name));
    }
    if (h->configured) {
        haproxy_files_add(f, HAPROXY_CERTIFICATES, &list);
        haproxy_files_add(f, SECURED, &names);
    }
    buf_deinit(&text);
    buf_deinit(&list);
    buf_deinit(&names);
}

/* ---- commands ---- */

/* A payload ends with an empty line. */
static void write_load_commands(struct buf *out, struct mesh_certificate *c)
{
    const char *file = buf_cstr(&c->file), *name = buf_cstr(&c->name);

    if (c->loaded == LOADED_NONE)
        buf_printf(out, "new ssl cert %s\n", file);
    buf_printf(out, "set ssl cert %s <<\n" BYTES_FMT "\ncommit ssl cert %s\n", file,
               BYTES_ARG(buf_bytes(&c->pem)), file);
    if (c->loaded == LOADED_NONE)
        buf_printf(
            out, "add ssl crt-list " HAPROXY_CERTIFICATES " <<\n%s %s\n\nadd acl " SECURED " %s\n",
            file, name, name);
    c->loaded = LOADED_CURRENT;
}

void haproxy_https_write_commands(struct buf *out, struct mesh_https *h)
{
    struct mesh_certificate *c;

    if (!h->configured || !h->pending)
        return;
    h->pending = false;
    TREE_FOREACH (c, mesh_certificates, &h->certificates) {
        if (!c->refusal.len &&
            (c->loaded == LOADED_OUTDATED || (c->loaded == LOADED_NONE && !is_default(c))))
            write_load_commands(out, c);
    }
}

/* ---- a certificate that HAProxy refuses ---- */

static bool has_substring(struct bytes text, struct bytes word)
{
    for (size_t at = 0; at + word.len <= text.len; at++) {
        if (!memcmp(text.data + at, word.data, word.len))
            return true;
    }
    return false;
}

bool haproxy_https_exclude_refused(struct mesh_https *h, const char *problem)
{
    struct mesh_certificate *c;

    TREE_FOREACH (c, mesh_certificates, &h->certificates) {
        if (c->refusal.len || !has_substring(bytes_str(problem), buf_bytes(&c->file)))
            continue;
        buf_printf(&c->refusal, "cannot use the certificate of %s; replace it. %s",
                   buf_cstr(&c->name), problem);
        h->refused++;
        return true;
    }
    return false;
}

struct bytes haproxy_https_refusal(const struct mesh_https *h)
{
    struct mesh_certificate *c;

    if (!h->refused)
        return (struct bytes){0};
    TREE_FOREACH (c, mesh_certificates, (struct mesh_certificates *)(uintptr_t)&h->certificates) {
        if (c->refusal.len)
            return buf_bytes(&c->refusal);
    }
    return (struct bytes){0};
}
