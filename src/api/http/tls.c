#include "api/http/tls.h"

#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <assert.h>
#include <dirent.h>
#include <stdlib.h>
#include <string.h>

struct cert_pair {              /* the result of one load of the files */
    struct cert_pair *previous; /* kept until tls_close(), because handshakes may still use it */
    gnutls_pcert_st chain[TLS_CHAIN_MAX];
    unsigned chain_n;
    gnutls_privkey_t key;
    gnutls_x509_crt_t leaf; /* for checking host names and the expiry */
};

struct tls {
    const char *certificate, *key; /* paths */
    struct cert_pair *latest;
};

static struct tls *in_use; /* see tls.h */
static _Atomic int64_t expires_s;

/* ---- reading ---- */

static void pair_free(struct cert_pair *p)
{
    for (unsigned i = 0; i < p->chain_n; i++)
        gnutls_pcert_deinit(&p->chain[i]);
    if (p->key)
        gnutls_privkey_deinit(p->key);
    if (p->leaf)
        gnutls_x509_crt_deinit(p->leaf);
    mem_free(p);
}

static int read_pem_file(struct buf *ret, const char *path, struct buf *why)
{
    int r = file_read(ret, path, TLS_FILE_MAX);

    if (r < 0)
        buf_printf(why, "cannot read %s: %s", path, strerror(-r));
    else if (r != 0)
        buf_printf(why, "%s: %s", path,
                   r == FILE_ABSENT ? "there is no such file" : "it is too long");
    return r != 0;
}

/* Checks that the key matches the certificate. GnuTLS does so when both are loaded into credentials. */
static int check_key_matches(const gnutls_datum_t *certificate, const gnutls_datum_t *key)
{
    gnutls_certificate_credentials_t both;
    int r = gnutls_certificate_allocate_credentials(&both);

    if (r < 0)
        return r;
    r = gnutls_certificate_set_x509_key_mem(both, certificate, key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(both);
    return r < 0 ? r : 0;
}

static int import_pair(struct cert_pair *p, const struct buf *certificate, const struct buf *key)
{
    const gnutls_datum_t chain = {certificate->data, (unsigned)certificate->len};
    const gnutls_datum_t secret = {key->data, (unsigned)key->len};
    unsigned n = TLS_CHAIN_MAX;
    int r = check_key_matches(&chain, &secret);

    if (r == 0)
        r = gnutls_pcert_list_import_x509_raw(p->chain, &n, &chain, GNUTLS_X509_FMT_PEM, 0);
    if (r < 0)
        return r;
    p->chain_n = n;
    r = gnutls_pcert_export_x509(&p->chain[0], &p->leaf);
    if (r < 0)
        return r;
    r = gnutls_privkey_init(&p->key);
    return r < 0 ? r
                 : gnutls_privkey_import_x509_raw(p->key, &secret, GNUTLS_X509_FMT_PEM,
                                                  /* password= */ NULL, /* flags= */ 0);
}

int tls_reload(struct tls *t, struct buf *why)
{
    struct buf certificate = {0}, key = {0};
    int bad = read_pem_file(&certificate, t->certificate, why) || read_pem_file(&key, t->key, why);

    if (!bad) {
        struct cert_pair *p = mem_alloc(sizeof(*p));
        int r = import_pair(p, &certificate, &key);

        bad = r < 0;
        if (bad) {
            buf_printf(why, "%s, %s: %s", t->certificate, t->key, gnutls_strerror(r));
            pair_free(p);
        } else {
            p->previous = t->latest;
            t->latest = p;
            expires_s = gnutls_x509_crt_get_expiration_time(p->leaf);
        }
    }
    gnutls_memset(key.data, 0, key.len);
    buf_deinit(&certificate);
    buf_deinit(&key);
    return bad;
}

static int check_file(const char *path, struct buf *why)
{
    struct buf text = {0};
    int bad = read_pem_file(&text, path, why);

    if (!bad) {
        const gnutls_datum_t both = {text.data, (unsigned)text.len};
        int r = check_key_matches(&both, &both);

        bad = r < 0;
        if (bad)
            buf_printf(why, "%s has no certificate with its key in PEM: %s", path,
                       gnutls_strerror(r));
    }
    gnutls_memset(text.data, 0, text.len);
    buf_deinit(&text);
    return bad;
}

/* scandir() filter for the files that HAProxy loads as certificates. */
static int is_cert_file(const struct dirent *entry)
{
    static const char *const others[] = {".key", ".issuer", ".ocsp", ".sctl"};
    const char *end = strrchr(entry->d_name, '.');

    for (size_t i = 0; end && i < sizeof(others) / sizeof(others[0]); i++) {
        if (strcmp(end, others[i]) == 0)
            return 0;
    }
    return entry->d_name[0] != '.';
}

int tls_check(const char *path, struct buf *why)
{
    struct dirent **names;
    int bad = 0, count = scandir(path, &names, is_cert_file, alphasort);

    if (count < 0)
        return check_file(path, why);
    if (count == 0)
        buf_printf(why, "%s has no file", path);
    for (int i = 0; i < count; i++) {
        struct buf file = {0};

        buf_printf(&file, "%s/%s", path, names[i]->d_name);
        bad = bad || check_file(buf_cstr(&file), why);
        buf_deinit(&file);
        free(names[i]);
    }
    free(names);
    return bad || count == 0;
}

struct tls *tls_open(const char *certificate, const char *key, struct buf *why)
{
    struct tls *t = mem_alloc(sizeof(*t));

    assert(!in_use);
    t->certificate = certificate;
    t->key = key;
    if (tls_reload(t, why) == 0)
        return in_use = t;
    mem_free(t);
    return NULL;
}

void tls_close(struct tls *t)
{
    if (!t)
        return;
    for (struct cert_pair *p = t->latest, *previous; p; p = previous) {
        previous = p->previous;
        pair_free(p);
    }
    in_use = NULL;
    expires_s = 0;
    mem_free(t);
}

int64_t tls_expires_s(void)
{
    return expires_s;
}

bool tls_matches_host(const struct tls *t, const char *name)
{
    return gnutls_x509_crt_check_hostname(t->latest->leaf, name) != 0;
}

int tls_retrieve_certificate(gnutls_session_t session, const gnutls_datum_t *issuers, int issuers_n,
                             const gnutls_pk_algorithm_t *kinds, int kinds_n, gnutls_pcert_st **ret,
                             unsigned *ret_n, gnutls_privkey_t *ret_key)
{
    struct cert_pair *p = in_use->latest;

    (void)session, (void)issuers, (void)issuers_n, (void)kinds, (void)kinds_n;
    *ret = p->chain;
    *ret_n = p->chain_n;
    *ret_key = p->key;
    return 0;
}
