#include "core/control/requests/why_conflicts.h"

#include "core/control/commands/validate.h"
#include "core/control/network/port_claims.h"
#include "core/wire/ingress_names.h"

static struct bytes redact_name(const struct authority_subject *who, const struct service *s)
{
    return validate_has_permission(who, ACCESS_PERMISSION_SEE, s->row.name)
               ? s->row.name
               : bytes_str("another service");
}

static void explain_port_conflicts(struct text_reply *l, const struct catalog *c,
                                   const struct authority_subject *who, const struct service *s)
{
    struct port_claims own = port_claims_published(c, s);
    const struct service *other;

    if (!own.count)
        return;
    SERVICES_FOREACH(other, c)
    {
        struct port_claims theirs = port_claims_published(c, other == s ? NULL : other);

        for (uint32_t k = 0; k < own.count; k++) {
            const struct published_port *p = &own.items[k], *rival = port_claims_find(theirs, p);

            if (rival && port_claim_is_older(rival, other, p, s))
                text_reply_add(l,
                               "port %u/%s belongs to " BYTES_FMT
                               ", which published it first: choose another port",
                               port_overlap(rival, p), port_protocol_name(p->protocol),
                               BYTES_ARG(redact_name(who, other)));
        }
    }
}

void why_conflicts_explain(struct text_reply *l, const struct catalog *c,
                           const struct authority_subject *who, const struct service *s)
{
    const struct service_spec *spec = serving_spec(c, s);

    for (uint32_t k = 0; spec && k < ingress_names_count(&spec->mesh); k++) {
        const struct ingress_claim *winner = ingress_claims_winner(c, s, k);

        if (winner)
            text_reply_add(
                l,
                "it gets no requests from the ingress%s: " BYTES_FMT " belongs to " BYTES_FMT
                ", which has the older claim; choose another name or path and apply again",
                ingress_names_count(&spec->mesh) > 1 ? " for one name" : "",
                BYTES_ARG(winner->route.name), BYTES_ARG(redact_name(who, winner->service)));
    }
    explain_port_conflicts(l, c, who, s);
}
