#include "control/host/unsealing.h"

#include "control/common/context.h"
#include "control/secrets/keyring.h"

/* NULL, or why it cannot be opened. */
static const char *unseal(struct bytes *ret, const struct context *c, const struct turn *t,
                          struct bytes name, struct arena *mem)
{
    struct secret_row secret;
    struct key32 key;

    if (!keyring_secret(&secret, t->state, name))
        return "is not set";
    if (!keyring_value_key(&key, t->state, &c->own_key, &secret))
        return "is not sealed to this host yet: a host that holds it has to be up, or it has to be "
               "set again";
    bool opens = sealed_value_open(ret, name, secret.value, &key, mem);

    keys_wipe(&key, sizeof(key));
    return opens ? NULL : "is damaged and has to be set again";
}

bool unsealing_begin(struct context *c, struct turn *t, struct local *i, struct arena *mem)
{
    const struct service_spec *spec = i->spec;
    struct run_secret *all = arena_array(mem, spec->secrets_n, sizeof(*all));

    i->run.secrets = all;
    for (i->run.secrets_n = 0; i->run.secrets_n < spec->secrets_n; i->run.secrets_n++) {
        struct run_secret *one = &all[i->run.secrets_n];

        one->use = spec->secrets[i->run.secrets_n];
        const char *why = unseal(&one->value, c, t, one->use.name, mem);

        if (why) {
            unsealing_end(i);
            local_say(i, "waits for the secret " BYTES_FMT ", which %s", BYTES_ARG(one->use.name),
                      why);
            local_write(c, t, i);
            return false;
        }
    }
    return true;
}

void unsealing_end(struct local *i)
{
    for (uint32_t k = 0; k < i->run.secrets_n; k++)
        keys_wipe((void *)(uintptr_t)i->run.secrets[k].value.data, i->run.secrets[k].value.len);
    i->run.secrets = NULL;
    i->run.secrets_n = 0;
}

bool unsealing_awaits(struct context *c, struct turn *t, struct local *i)
{
    struct arena mem = {0};
    bool awaits = i->spec->secrets_n && !unsealing_begin(c, t, i, &mem);

    unsealing_end(i);
    arena_deinit(&mem);
    return awaits;
}
