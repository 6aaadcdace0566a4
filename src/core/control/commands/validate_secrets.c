#include "core/control/commands/validate_secrets.h"

#include "core/wire/ingress_names.h"
#include "lib/base/backup_target.h"
#include "lib/base/name_syntax.h"

/* For a secret that is not an environment variable, callers pass the placeholder variable "_". */
static bool validate_secret_use(const struct state *state, const struct secret_use *use,
                                struct buf *why)
{
    if (!label_is_variable(use->variable))
        buf_printf(why, BYTES_FMT " is not a valid variable name", BYTES_ARG(use->variable));
    else if (!label_is_valid(use->name) || !state_get(state, TABLE_ID_SECRET, use->name))
        buf_printf(why,
                   "there is no secret " BYTES_FMT ": set it first with `kith secret set " BYTES_FMT
                   "`",
                   BYTES_ARG(use->name), BYTES_ARG(use->name));
    else
        return true;
    return false;
}

static bool validate_backup_secrets(const struct state *state, const struct backup_spec *backup,
                                    struct buf *why)
{
    struct secret_use use = {.variable = bytes_str("_"), .name = backup->password};

    if (bytes_equal_str(use.name, BACKUP_PASSWORD_SECRET) &&
        !state_get(state, TABLE_ID_SECRET, use.name)) {
        buf_str(why, "backups need a password: run `kith backups init` first");
        return false;
    }
    if (!validate_secret_use(state, &use, why))
        return false;
    use.name = backup->credentials;
    return !use.name.len || validate_secret_use(state, &use, why);
}

static bool validate_route_secrets(const struct state *state, const struct service_spec *spec,
                                   struct buf *why)
{
    for (uint32_t k = 0; k < ingress_routes_count(&spec->mesh); k++) {
        struct route_spec r = ingress_routes_get(&spec->mesh, k);
        struct secret_use certificate = {.variable = bytes_str("_"), .name = r.certificate};
        struct secret_use users = {.variable = bytes_str("_"), .name = r.basic_auth.secret};
        bool in_bundle =
            spec->stack.name.len && bytes_starts(users.name, bytes_str(SEALED_FILE_PREFIX));

        if (certificate.name.len && !validate_secret_use(state, &certificate, why))
            return false;
        if (users.name.len && !in_bundle && !state_get(state, TABLE_ID_SECRET, users.name)) {
            buf_str(why, "ingress.basic_auth: ");
            return validate_secret_use(state, &users, why);
        }
    }
    return true;
}

bool validate_secrets(const struct state *state, const struct apply *request,
                      struct validate_error *err)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];

        for (uint32_t j = 0; j < spec->secrets_n; j++) {
            if (!validate_secret_use(state, &spec->secrets[j], &err->text)) {
                err->service = spec->name;
                return false;
            }
        }
        if (spec->backup && !validate_backup_secrets(state, spec->backup, &err->text)) {
            err->service = spec->name;
            return false;
        }
        if (!validate_route_secrets(state, spec, &err->text)) {
            err->service = spec->name;
            return false;
        }
        for (uint32_t j = 0; j < spec->container.mounts_n; j++) {
            const struct mount_spec *m = &spec->container.mounts[j];
            struct secret_use use = {.variable = bytes_str("_"), .name = m->secret};

            if (m->kind == MOUNT_KIND_SECRET &&
                !bytes_starts(m->secret, bytes_str(SEALED_FILE_PREFIX)) &&
                !validate_secret_use(state, &use, &err->text)) {
                err->service = spec->name;
                return false;
            }
        }
    }
    return true;
}
