#include "core/control/host/local_secrets.h"

#include "core/control/secrets/sealing.h"
#include "core/control/stacks/bundles.h"
#include "lib/base/name_syntax.h"

static bool mounts_cluster_secret(const struct mount_spec *m)
{
    return m->kind == MOUNT_KIND_SECRET && !bytes_starts(m->secret, bytes_str(SEALED_FILE_PREFIX));
}

static void add_secret_args(struct run_secret *all, uint32_t *n, const char *placeholder,
                            const struct bytes *words, uint32_t words_n)
{
    for (uint32_t k = 0; k < words_n; k++)
        all[(*n)++] = (struct run_secret){.use.name = bytes_str(placeholder), .value = words[k]};
}

/* Adds the encrypted parts of a specification: environment, files and command lines. See run_secret in
 * proto/run.toml for what distinguishes them. */
static void add_bundle(struct run_secret *all, uint32_t *n, const struct bundle *b)
{
    for (uint32_t k = 0; k < b->env_n; k++)
        all[(*n)++] = (struct run_secret){.use.variable = b->env[k].name, .value = b->env[k].value};
    for (uint32_t k = 0; k < b->files_n; k++) {
        if (b->files[k].name.len <= SECRET_USE_NAME_MAX)
            all[(*n)++] =
                (struct run_secret){.use.name = b->files[k].name, .value = b->files[k].value};
    }
    add_secret_args(all, n, SEALED_ENTRYPOINT, b->entrypoint, b->entrypoint_n);
    add_secret_args(all, n, SEALED_COMMAND, b->command, b->command_n);
    add_secret_args(all, n, SEALED_HEALTHCHECK, b->healthcheck, b->healthcheck_n);
    add_secret_args(all, n, SEALED_PRE_STOP, b->pre_stop, b->pre_stop_n);
}

static bool add_secret(const struct context *c, const struct turn *t, struct local_instance *i,
                       struct run_secret *all, struct secret_use use, struct arena *mem)
{
    struct run_secret *secret = &all[i->launch.secrets_n];
    const char *why = sealing_open(&secret->value, c, t->state, use.name, mem);

    secret->use = use;
    if (why)
        local_instance_set_reason(i, "waits for the secret " BYTES_FMT ", which %s",
                                  BYTES_ARG(use.name), why);
    else
        i->launch.secrets_n++;
    return !why;
}

bool local_secrets_decrypt(struct context *c, struct turn *t, struct local_instance *i,
                           struct arena *mem)
{
    const struct service_spec *spec = i->spec;
    struct bundle b;
    const char *why = bundles_open_part(&b, c, t->state, spec->stack.name, &spec->sealed, mem);
    struct run_secret *all =
        arena_array(mem,
                    1 + spec->secrets_n + spec->container.mounts_n + b.env_n + b.files_n +
                        b.entrypoint_n + b.command_n + b.healthcheck_n + b.pre_stop_n,
                    sizeof(*all));
    bool decrypted = !why;

    i->launch.secrets = all;
    i->launch.secrets_n = 0;
    if (why)
        local_instance_set_reason(i, "waits for its sealed environment: %s", why);
    add_bundle(all, &i->launch.secrets_n, &b);
    for (uint32_t k = 0; decrypted && k < spec->secrets_n; k++)
        decrypted = add_secret(c, t, i, all, spec->secrets[k], mem);
    for (uint32_t k = 0; decrypted && k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (mounts_cluster_secret(m))
            decrypted = add_secret(c, t, i, all, (struct secret_use){.name = m->secret}, mem);
    }
    /* A missing registry login is not an error: the image may already be here, or on another host. */
    struct run_secret login = {.use.name = spec->container.login};

    if (decrypted && login.use.name.len &&
        !sealing_open(&login.value, c, t->state, login.use.name, mem))
        all[i->launch.secrets_n++] = login;
    if (!decrypted) {
        local_secrets_wipe(i);
        local_instance_publish(c, t, i);
    }
    return decrypted;
}

void local_secrets_wipe(struct local_instance *i)
{
    for (uint32_t k = 0; k < i->launch.secrets_n; k++) {
        if (i->launch.secrets[k].value.len)
            keys_wipe((void *)(uintptr_t)i->launch.secrets[k].value.data,
                      i->launch.secrets[k].value.len);
    }
    i->launch.secrets = NULL;
    i->launch.secrets_n = 0;
}

bool local_secrets_must_wait(struct context *c, struct turn *t, struct local_instance *i)
{
    struct arena mem = {0};
    bool awaits = !local_secrets_decrypt(c, t, i, &mem);

    local_secrets_wipe(i);
    arena_deinit(&mem);
    return awaits;
}
