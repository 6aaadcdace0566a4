#include "core/control/https/certificate_status.h"

#include "core/control/https/acme_orders.h"
#include "core/control/https/certificate_store.h"
#include "core/control/https/order_policy.h"
#include "core/wire/text.h"

bool certificate_status_is_failing(const struct site_certificate *cert, int64_t now_ms)
{
    const struct certificate_row *row = &cert->row;

    if (cert->source == CERTIFICATE_SECRET)
        return row->source == cert->version && row->refusal.len;
    /* The first checks of a new name fail until HAProxy runs. */
    return certificate_uses_acme(cert) &&
           (row->error.len ||
            (row->problem.len && now_ms >= row->unreachable_ms + ORDER_MINUTE_MS));
}

const char *certificate_find_obstacle(const struct context *c, const struct state *state,
                                      const struct certificates *all)
{
    if (!all->settings.account)
        return NULL;
    if (members_feature_level(c->catalog.members) < FEATURE_HTTPS)
        return "some hosts run a version without automatic HTTPS: upgrade them";
    if (!quorum_has_majority(quorum_of(&c->catalog)))
        return "nothing is ordered without a majority of the voters: bring back the missing hosts";
    if (acme_orders_lack_lego(c, state))
        return "lego 4 is not installed on any host, and Kith cannot use lego 5: run `apt install lego` on the ingress hosts";
    if (all->account.row.account == all->settings.account &&
        certificate_store_check(c, state, &all->account))
        return "this host cannot open the account key yet: if that lasts, run `kith certs disable` and enable it again";
    return NULL;
}

static const char *remedy_text(const struct site_certificate *cert)
{
    switch (cert->row.outcome) {
    case ACME_OUTCOME_RATE_LIMITED:
        return "The CA has limited the rate: Kith waits until the next attempt";
    case ACME_OUTCOME_NOT_STARTED:
        return "No order was placed: check that the hosts reach the CA, and --ca and --ca-cert of `kith certs enable`";
    case ACME_OUTCOME_CA_BUSY:
        return "The CA is busy: Kith tries again within minutes";
    case ACME_OUTCOME_NO_LEGO:
    case ACME_OUTCOME_UNSUPPORTED:
    case ACME_OUTCOME_INTERRUPTED:
        return "Kith orders again";
    default:
        return cert->source == CERTIFICATE_DNS
                   ? "Check the provider and its credentials (`kith certs dns`), then run `kith certs retry`"
                   : "Check that port 80 of every address of the name is open to the CA, then run `kith certs retry`";
    }
}

static void add_sentence(struct buf *out, struct bytes sentence)
{
    if (sentence.len)
        buf_printf(out, "%s" BYTES_FMT, out->len ? ". " : "", BYTES_ARG(sentence));
}

static void add_explanation(struct buf *out, const struct site_certificate *cert, int64_t now_ms)
{
    const struct certificate_row *row = &cert->row;

    if (cert->source == CERTIFICATE_NONE) {
        add_sentence(out, bytes_str(cert->why_none));
    } else if (cert->source != CERTIFICATE_SECRET) {
        add_sentence(out, row->problem);
        add_sentence(out, row->error);
        if (row->error.len)
            add_sentence(out, bytes_str(remedy_text(cert)));
    } else if (certificate_status_is_failing(cert, now_ms) ||
               (row->source == cert->version && now_ms >= row->not_after_ms)) {
        buf_printf(
            out,
            "the secret " BYTES_FMT " cannot be used: " BYTES_FMT
            ". Replace it with `kith secret set " BYTES_FMT " FILE`",
            BYTES_ARG(cert->secret),
            BYTES_ARG(row->refusal.len ? row->refusal : bytes_str("the certificate has expired")),
            BYTES_ARG(cert->secret));
    }
}

static const char *state_of(const struct context *c, const struct site_certificate *cert,
                            bool blocked, int64_t now_ms)
{
    const struct observed_lease *lease = acme_orders_find_unfinished(&c->catalog, cert);
    bool served = certificate_is_served(cert, now_ms);

    if (served && now_ms >= cert->row.not_after_ms)
        return "expired";
    if (lease && !blocked)
        return "ordering";
    if (blocked || certificate_status_is_failing(cert, now_ms))
        return "failing";
    return served ? "valid" : cert->source == CERTIFICATE_NONE ? "off" : "pending";
}

static struct bytes source_of(const struct site_certificate *cert, struct arena *mem)
{
    if (cert->source == CERTIFICATE_SECRET)
        return bytes_str(arena_printf(mem, "secret:" BYTES_FMT, BYTES_ARG(cert->secret)));
    return bytes_str(cert->source == CERTIFICATE_HTTP  ? "http"
                     : cert->source == CERTIFICATE_DNS ? "dns"
                                                       : "");
}

struct certificate_info certificate_describe(const struct context *c, const struct turn *t,
                                             const struct certificates *all,
                                             const struct site_certificate *cert,
                                             const char *obstacle, struct arena *mem)
{
    int64_t now_ms = t->wall_us / KITH_MS, due_ms = order_policy_due_ms(cert, &all->settings);
    bool served = certificate_is_served(cert, now_ms);
    bool blocked = obstacle && certificate_uses_acme(cert) && due_ms <= now_ms;
    struct buf message = {0};

    if (blocked) {
        add_sentence(&message, bytes_str(obstacle));
    } else if (served && certificate_store_check(c, t->state, cert)) {
        blocked = true;
        add_sentence(
            &message,
            bytes_str(
                "this host cannot open the certificate yet: if that lasts, run `kith certs retry NAME --force`"));
    }
    add_explanation(&message, cert, now_ms);
    struct certificate_info info = {
        .name = cert->name,
        .service = cert->service->row.name,
        .state = bytes_str(state_of(c, cert, blocked, now_ms)),
        .source = source_of(cert, mem),
        .issuer = served ? cert->row.issuer : (struct bytes){0},
        .expires_ms = served ? cert->row.not_after_ms : 0,
        .next_ms = due_ms == ORDER_NEVER ? 0
                   : due_ms > now_ms     ? due_ms
                                         : now_ms,
        .message = wire_text_sanitize(mem, buf_bytes(&message), CERTIFICATE_INFO_MESSAGE_MAX)};

    buf_deinit(&message);
    return info;
}
