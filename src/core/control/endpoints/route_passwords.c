#include "core/control/endpoints/route_passwords.h"

#include "core/control/secrets/sealing.h"
#include "core/control/stacks/bundles.h"
#include "core/state/hash.h"
#include "core/wire/htpasswd.h"
#include "lib/base/name_syntax.h"

static bool is_in_bundle(struct bytes secret)
{
    return bytes_starts(secret, bytes_str(SEALED_FILE_PREFIX));
}

/* As sealing_open(). */
static const char *open_file(struct bytes *ret, const struct context *c, const struct state *state,
                             const struct service_spec *spec, struct bytes secret,
                             struct arena *mem)
{
    struct bundle bundle;

    if (!is_in_bundle(secret))
        return sealing_open(ret, c, state, secret, mem);
    if (bundles_open_part(&bundle, c, state, spec->stack.name, &spec->mesh.route_secrets, mem))
        return "cannot be decrypted on this host";
    for (uint32_t i = 0; i < bundle.passwords_n; i++) {
        if (bytes_equal(bundle.passwords[i].name, secret)) {
            *ret = bundle.passwords[i].value;
            return NULL;
        }
    }
    return "is not in the deployed Compose file";
}

void route_passwords_fill(struct lookup_mesh *m, const struct context *c, const struct state *state,
                          const struct service_spec *spec, struct arena *mem)
{
    struct bytes *files = arena_array(mem, m->spec.routes_n, sizeof(*files));

    for (uint32_t i = 0; i < m->spec.routes_n; i++) {
        struct bytes secret = m->spec.routes[i].basic_auth.secret, text;

        if (secret.len && !open_file(&text, c, state, spec, secret, mem))
            files[i] = text;
    }
    m->passwords = files;
    m->passwords_n = m->spec.routes_n;
}

bool route_passwords_check(const struct context *c, const struct state *state,
                           const struct service_spec *spec, bool must_open, struct buf *why)
{
    struct arena mem = {0};
    struct buf problem = {0};
    bool ok = true;

    for (uint32_t i = 0; ok && i < spec->mesh.routes_n; i++) {
        struct bytes secret = spec->mesh.routes[i].basic_auth.secret, text;

        if (!secret.len)
            continue;
        const char *closed = open_file(&text, c, state, spec, secret, &mem);

        ok = closed ? !must_open : htpasswd_check(text, &problem);
        if (!ok)
            buf_printf(why, "ingress.basic_auth: the secret " BYTES_FMT "%s %s", BYTES_ARG(secret),
                       closed ? "" : ":", closed ? closed : buf_cstr(&problem));
    }
    buf_deinit(&problem);
    arena_deinit(&mem);
    return ok;
}

/* 0 if no route of the service has a password. */
static uint64_t hash_secrets(const struct state *state, const struct service_spec *spec)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; spec && i < spec->mesh.routes_n; i++) {
        struct bytes secret = spec->mesh.routes[i].basic_auth.secret;

        if (!secret.len)
            continue;
        const struct row *row = state_get(
            state, TABLE_ID_SECRET, is_in_bundle(secret) ? spec->mesh.route_secrets.key : secret);

        hash += hash64_pair(secret, row ? row->value : (struct bytes){0});
    }
    return hash;
}

void route_passwords_poll(uint64_t *hash, const struct context *c, const struct state *state)
{
    const struct service *s;
    struct row box = {0};
    uint64_t now = 0;

    SERVICES_FOREACH(s, &c->catalog)
    {
        now += hash_secrets(state, serving_spec(&c->catalog, s));
    }
    while (now && state_walk(state, TABLE_ID_SEALING_KEY, &box))
        now += hash64_pair(box.key, box.value);
    if (now == *hash)
        return;
    *hash = now;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (hash_secrets(state, serving_spec(&c->catalog, s)))
            lookup_changes_add_name(c->catalog.lookup_changes, s->row.name);
    }
}
