#include "control/commands/vet_secrets.h"

#include "base/label.h"

static bool vet_use(const struct state *state, const struct secret_use *use, struct buf *why)
{
    if (!label_is_variable(use->variable))
        buf_printf(why, "there can be no variable " BYTES_FMT, BYTES_ARG(use->variable));
    else if (!state_get(state, TABLE_ID_SECRET, use->name))
        buf_printf(why,
                   "there is no secret " BYTES_FMT ": set it first, by `kith secret set " BYTES_FMT
                   "`",
                   BYTES_ARG(use->name), BYTES_ARG(use->name));
    else
        return true;
    return false;
}

bool vet_secrets(const struct state *state, const struct apply *request, struct vet_error *err)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];

        for (uint32_t j = 0; j < spec->secrets_n; j++) {
            if (!vet_use(state, &spec->secrets[j], &err->text)) {
                err->service = spec->name;
                return false;
            }
        }
    }
    return true;
}
