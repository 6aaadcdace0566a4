#include "core/control/https/served_certs.h"

#include "core/control/endpoints/ingress.h"
#include "core/control/https/certificate_store.h"
#include "core/state/hash.h"
#include "core/wire/ingress_names.h"
#include "lib/base/mem.h"

#include <stdlib.h>

void served_certs_deinit(struct served_certs *s)
{
    mem_free(s->sent);
}

static int compare_ids(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

/* Returns true if the mesh thread has this version, or gets it with *pem. Otherwise that thread keeps the previous
 * version. */
static bool decrypt_if_unsent(struct bytes *pem, const struct served_certs *s,
                              const struct context *c, const struct turn *t,
                              const struct site_certificate *cert, struct arena *mem)
{
    struct bytes value;

    if (s->sent_n &&
        bsearch(&cert->row.secret_id, s->sent, s->sent_n, sizeof(*s->sent), compare_ids))
        return true;
    if (certificate_store_open(&value, c, t->state, cert, mem))
        return false;
    *pem = value;
    return true;
}

/* A CDN that forces HTTPS needs a handshake before it can pass the challenge on. Without a proxy in front, a browser
 * would show a warning where it now falls back to HTTP. Returns a hash of the names. */
static uint64_t list_self_signed(struct effect_certificates *e, const struct turn *t,
                                 const struct certificates *all, uint32_t n, struct arena *mem)
{
    bool has_proxy = ingress_stored_settings(t->state, mem).trusted_proxies_n > 0;
    struct bytes *names = arena_array(mem, n, sizeof(*names));
    uint64_t hash = 0;

    e->self_signed = names;
    for (const struct site_certificate *cert = all->items; cert < all->items + n; cert++) {
        bool is_wanted = ingress_name_is_any(cert->name) ? all->settings.account != 0
                                                         : has_proxy && certificate_uses_acme(cert);

        if (!is_wanted || certificate_is_served(cert, t->wall_us / KITH_MS) ||
            e->self_signed_n == EFFECT_CERTIFICATES_SELF_SIGNED_MAX_ITEMS)
            continue;
        names[e->self_signed_n++] = cert->name;
        hash += hash64(cert->name);
    }
    return hash;
}

void served_certs_update(struct served_certs *s, const struct context *c, struct turn *t,
                         const struct certificates *all, bool listens)
{
    uint32_t n = listens ? all->n : 0;
    struct arena mem = {0};
    struct served_certificate *served = arena_array(&mem, n, sizeof(*served));
    struct bytes *challenges = arena_array(&mem, n, sizeof(*challenges));
    struct effect_certificates e = {.certificates = served,
                                    .challenges = challenges,
                                    .thumbprint = all->account.row.thumbprint};
    struct served_certs next = {.sent = mem_alloc((n + 1) * sizeof(*next.sent)),
                                .hash = list_self_signed(&e, t, all, n, &mem)};

    for (const struct site_certificate *cert = all->items; cert < all->items + n; cert++) {
        if (cert->source == CERTIFICATE_HTTP &&
            e.challenges_n < EFFECT_CERTIFICATES_CHALLENGES_MAX_ITEMS) {
            challenges[e.challenges_n++] = cert->name;
            next.hash += hash64_pair(cert->name, e.thumbprint);
        }
        if (!certificate_is_served(cert, t->wall_us / KITH_MS) ||
            e.certificates_n == EFFECT_CERTIFICATES_CERTIFICATES_MAX_ITEMS)
            continue;
        struct served_certificate *one = &served[e.certificates_n++];

        *one = (struct served_certificate){.id = cert->id, .name = cert->name};
        next.hash += hash64(ulid_bytes(&cert->id));
        if (!decrypt_if_unsent(&one->pem, s, c, t, cert, &mem))
            continue;
        next.sent[next.sent_n++] = cert->row.secret_id;
        next.hash += hash64(ulid_bytes(&cert->row.secret_id));
    }
    if (next.hash != s->hash)
        effects_add(t->out, &(struct effect){.kind = EFFECT_CERTIFICATES, .certificates = e});
    for (uint32_t i = 0; i < e.certificates_n; i++)
        certificate_store_wipe(served[i].pem);
    qsort(next.sent, next.sent_n, sizeof(*next.sent), compare_ids);
    served_certs_deinit(s);
    *s = next;
    arena_deinit(&mem);
}
