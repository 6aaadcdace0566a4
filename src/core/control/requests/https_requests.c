#include "core/control/requests/https_requests.h"

#include "core/control/common/reply.h"
#include "core/control/https/certificate_status.h"
#include "core/control/https/certificate_store.h"
#include "core/control/https/dns_settings.h"
#include "core/control/https/order_policy.h"
#include "core/pki/armor.h"
#include "core/pki/x509.h"
#include "core/wire/config_rules.h"
#include "core/wire/frame.h"
#include "core/wire/ingress_names.h"
#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define SCHEME "https://"

struct call {
    struct https *https;
    struct context *c;
    struct turn *t;
    const struct incoming *in;
    struct certificates certs;
    struct arena mem;
};

/* ---- queries ---- */

static void list_certificates(struct call *call)
{
    const char *obstacle = certificate_find_obstacle(call->c, call->t->state, &call->certs);
    struct certificate_info *infos = arena_array(&call->mem, call->certs.n, sizeof(*infos));
    struct certificate_list response = {.certificates = infos};
    struct buf out = {0};

    for (uint32_t i = 0; i < call->certs.n && i < CERTIFICATE_LIST_CERTIFICATES_MAX_ITEMS; i++)
        infos[response.certificates_n++] = certificate_describe(
            call->c, call->t, &call->certs, &call->certs.items[i], obstacle, &call->mem);
    certificate_list_encode(&out, &response);
    reply_send(call->t, call->in, WIRE_CERTIFICATE_LIST, &out);
    buf_deinit(&out);
}

static void show_settings(struct call *call)
{
    const struct https_settings *s = &call->certs.settings;
    struct buf out = {0};

    https_info_encode(&out, &(struct https_info){.enabled = s->account != 0,
                                                 .email = s->email,
                                                 .directory = s->directory,
                                                 .provider = s->dns.provider,
                                                 .zones = s->dns.zones,
                                                 .zones_n = s->dns.zones_n});
    reply_send(call->t, call->in, WIRE_HTTPS_INFO, &out);
    buf_deinit(&out);
}

void https_explain(struct text_reply *l, const struct context *c, const struct turn *t,
                   const struct service *s)
{
    const struct service_spec *spec = serving_spec(&c->catalog, s);

    if (!spec || !ingress_names_count(&spec->mesh))
        return;
    struct certificates all = certificates_list(&c->catalog, t->state, &l->mem);
    const char *obstacle = certificate_find_obstacle(c, t->state, &all);

    for (uint32_t i = 0; i < ingress_names_count(&spec->mesh); i++) {
        struct ulid id = certificate_id(ingress_route_of(spec, i, &l->mem).name);
        const struct site_certificate *cert = certificates_find(&all, &id);

        if (!cert || ingress_claims_winner(&c->catalog, s, i))
            continue;
        struct certificate_info info = certificate_describe(c, t, &all, cert, obstacle, &l->mem);

        if (info.message.len || !info.expires_ms)
            text_reply_add(l, "HTTPS for " BYTES_FMT " is " BYTES_FMT "%s" BYTES_FMT,
                           BYTES_ARG(info.name), BYTES_ARG(info.state),
                           info.message.len ? ": " : "", BYTES_ARG(info.message));
    }
}

/* ---- changes ---- */

static void reject_request(struct call *call, const char *why)
{
    turn_fail(call->t, call->in, FAIL_CODE_REJECTED, "%s", why);
}

static void reply_after_write(struct call *call, int write_result, const char *text)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){.text = bytes_str(text)});
    if (write_result != 0)
        turn_fail(call->t, call->in, FAIL_CODE_NOT_READY,
                  "this host cannot store the change now; try again");
    else
        turn_reply(call->t, call->in, WIRE_DONE, buf_bytes(&out),
                   state_unstored_token(call->t->state));
    buf_deinit(&out);
}

static int store_settings(struct call *call)
{
    return certificate_store_put_settings(call->c, call->t, &call->certs.settings);
}

/* Returns the length of the prefix that consists of letters, digits and characters in `extra`. */
static size_t span_alnum(struct bytes text, const char *extra)
{
    size_t n = 0;

    for (; n < text.len; n++) {
        uint8_t c = text.data[n];

        if (!ascii_is_alnum(c) && !(c && strchr(extra, c)))
            break;
    }
    return n;
}

static struct bytes skip_bytes(struct bytes text, size_t n)
{
    return bytes_of(text.data + n, text.len - n);
}

/* Validation is strict because lego, the ACME client, uses the e-mail address and the URL's host as directory names. */
static bool is_email(struct bytes text)
{
    size_t at = span_alnum(text, ".+-_");

    return span_alnum(text, "") && at + 1 < text.len && text.data[at] == '@' &&
           span_alnum(skip_bytes(text, at + 1), ".-") == text.len - at - 1 &&
           ingress_name_parent(skip_bytes(text, at + 1)).len;
}

static bool is_acme_directory_url(struct bytes url)
{
    if (!bytes_starts(url, bytes_str(SCHEME)))
        return false;
    struct bytes rest = skip_bytes(url, strlen(SCHEME));
    size_t host = span_alnum(rest, ".-:[]");

    return span_alnum(rest, "[") && host < rest.len && config_rules_is_path(skip_bytes(rest, host));
}

static bool is_ca_bundle(struct bytes text)
{
    struct buf der = {0};
    bool valid = armor_read(&der, X509_LABEL, text) == 0;

    buf_deinit(&der);
    return valid;
}

static void handle_enable(struct call *call, const struct enable_https *r)
{
    struct https_settings *s = &call->certs.settings;

    s->email = r->email;
    s->directory = r->directory.len ? r->directory : bytes_str(HTTPS_DIRECTORY);
    s->ca_certificates = r->ca_certificates;
    if (!s->account)
        s->account = rng_u64(call->t->rng) | 1;
    if (!r->accept_terms)
        reject_request(
            call,
            r->directory.len
                ? "the CA issues only under its terms of service: read them, and add --accept-terms"
                : "Let's Encrypt issues only under its terms: read https://letsencrypt.org/repository/, and add --accept-terms");
    else if (!is_email(r->email))
        reject_request(call, "the CA needs an e-mail address, such as ops@shop.example");
    else if (!is_acme_directory_url(s->directory))
        reject_request(
            call,
            "--ca is the URL of an ACME directory, such as https://ca.example/acme/directory");
    else if (r->ca_certificates.len && !is_ca_bundle(r->ca_certificates))
        reject_request(call, "--ca-cert has no certificate in PEM: give the CA's root certificate");
    else
        reply_after_write(
            call, store_settings(call),
            "automatic HTTPS is on; `kith certs` shows the certificates as they are issued");
}

static void handle_disable(struct call *call)
{
    const struct site_certificate *account = &call->certs.account;
    int r = 0;

    if (call->certs.settings.account) {
        call->certs.settings.account = 0;
        r = store_settings(call);
    }
    if (r == 0 && !ulid_is_zero(&account->row.secret_id))
        r = certificate_store_clear(call->t, &account->id, account->row);
    reply_after_write(
        call, r,
        "automatic HTTPS is off; certificates that were ordered are served until they expire");
}

static const char *check_dns(struct call *call, const struct https_dns *dns)
{
    if (!dns->provider.len)
        return wire_is_zero(&https_dns_struct, dns) ? NULL
                                                    : "the provider `none` takes no other settings";
    if (!span_alnum(dns->provider, "") || span_alnum(dns->provider, "-") != dns->provider.len ||
        bytes_equal_str(dns->provider, "manual"))
        return "the provider is one that `lego dnshelp` lists, except manual";
    for (uint32_t i = 0; i < dns->zones_n; i++) {
        if (!config_rules_is_host(dns->zones[i]) || ingress_name_is_wildcard(dns->zones[i]))
            return "--zone is a domain, such as shop.example";
    }
    for (uint32_t i = 0; i < dns->resolvers_n; i++) {
        if (!span_alnum(dns->resolvers[i], "[") ||
            span_alnum(dns->resolvers[i], ".-:[]") != dns->resolvers[i].len)
            return "--resolver is an address and a port, such as 192.0.2.53:53";
    }
    return dns_settings_check_variables(dns, call->t->state, &call->mem);
}

static void put_dns(struct call *call, const struct put_https_dns *r)
{
    const struct https_dns *dns = &r->dns;
    struct bytes *zones = arena_array(&call->mem, dns->zones_n, sizeof(*zones));
    const char *why = check_dns(call, dns);

    for (uint32_t i = 0; i < dns->zones_n; i++)
        zones[i] = ingress_name_normalize(dns->zones[i], &call->mem);
    call->certs.settings.dns = *dns;
    call->certs.settings.dns.zones = zones;
    if (why)
        reject_request(call, why);
    else
        dns_settings_put(call->https, call->c, call->t, call->in, &call->certs.settings.dns,
                         r->test);
}

static void retry_one(struct call *call, struct bytes name, bool force)
{
    struct ulid id = certificate_id(ingress_name_normalize(name, &call->mem));
    struct site_certificate *cert = certificates_find(&call->certs, &id);

    if (!cert || !cert->service) {
        turn_fail(call->t, call->in, FAIL_CODE_NOT_FOUND,
                  "no service has the ingress name " BYTES_FMT ": `kith certs` lists the names",
                  BYTES_ARG(name));
        return;
    }
    const char *why = order_policy_retry(cert, force, call->t->wall_us / KITH_MS, &call->mem);

    if (why)
        reject_request(call,
                       arena_printf(&call->mem, BYTES_FMT ": %s", BYTES_ARG(cert->name), why));
    else
        reply_after_write(call, certificate_store_put(call->t, &id, cert->row),
                          "it is being retried; `kith certs` shows the result");
}

static void retry_failing(struct call *call)
{
    int64_t now_ms = call->t->wall_us / KITH_MS;
    unsigned tried = 0, waiting = 0;
    int r = 0;

    for (struct site_certificate *cert = call->certs.items;
         r == 0 && cert < call->certs.items + call->certs.n; cert++) {
        if (!certificate_status_is_failing(cert, now_ms) &&
            !(certificate_uses_acme(cert) && cert->row.problem.len))
            continue;
        if (order_policy_retry(cert, /* force= */ false, now_ms, &call->mem)) {
            waiting++;
            continue;
        }
        r = certificate_store_put(call->t, &cert->id, cert->row);
        tried++;
    }
    const char *rest =
        waiting ? arena_printf(&call->mem, "; %u must wait, and `kith certs retry NAME` shows why",
                               waiting)
                : "";

    reply_after_write(
        call, r,
        arena_printf(&call->mem, "failing names that are being retried: %u%s", tried, rest));
}

static void handle_retry(struct call *call, const struct retry_certificates *r)
{
    if (r->name.len)
        retry_one(call, r->name, r->force);
    else if (r->force)
        reject_request(call, "--force needs a name, because it counts against the CA's limits");
    else
        retry_failing(call);
}

static void dispatch_request(struct call *call, uint32_t kind, const void *request)
{
    if (kind == WIRE_GET_CERTIFICATES)
        list_certificates(call);
    else if (kind == WIRE_GET_HTTPS)
        show_settings(call);
    else if (members_feature_level(call->c->catalog.members) < FEATURE_HTTPS)
        reject_request(call,
                       "some hosts run a version without automatic HTTPS: upgrade them first");
    else if (kind == WIRE_ENABLE_HTTPS)
        handle_enable(call, request);
    else if (kind == WIRE_DISABLE_HTTPS)
        handle_disable(call);
    else if (kind == WIRE_PUT_HTTPS_DNS)
        put_dns(call, request);
    else if (kind == WIRE_IMPORT_CERTIFICATE)
        certificate_import_start(&call->https->import, call->t, call->in, &call->certs,
                                 ((const struct import_certificate *)request)->pem);
    else
        handle_retry(call, request);
}

void handle_https_request(struct https *https, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct call call = {.https = https, .c = c, .t = t, .in = in};
    const struct wire_struct *type = frame_kind(in->envelope->kind)->type;
    void *request = arena_alloc(&call.mem, type->size);
    struct wire_error err;

    call.certs = certificates_list(&c->catalog, t->state, &call.mem);
    if (wire_decode(request, type, in->payload, &call.mem, &err))
        reply_malformed(t, in, &err);
    else
        dispatch_request(&call, in->envelope->kind, request);
    arena_deinit(&call.mem);
}
