/* `kith certs`. */
#include "client/admin/certificate_files.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"
#include "lib/os/file.h"

#include <limits.h>
#include <string.h>

#define DNS_TEST_TIMEOUT_MS 90000
#define IMPORT_TIMEOUT_MS   30000

static int cmd_certs(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_CERTIFICATES, &(struct get_certificates){0},
                            WIRE_CERTIFICATE_LIST, VIEW_LIST);
}

static int cmd_certs_settings(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_HTTPS, &(struct get_https){0}, WIRE_HTTPS_INFO, VIEW_ONE);
}

static int send_change(struct kith *k, enum wire_kind kind, const void *request)
{
    struct wire_error err;

    if (wire_check(frame_kind(kind)->type, request, &err))
        return kith_usage(k, "%s: %s", err.field, err.why);
    return cli_request_show(k, kind, request, WIRE_DONE, VIEW_LIST);
}

int verbs_read_ca_certificates(struct kith *k, const char *path, struct bytes *ret)
{
    struct buf text = {0};
    int r = file_read(&text, path, ENABLE_HTTPS_CA_CERTIFICATES_MAX);

    *ret = arena_bytes(&k->mem, buf_bytes(&text));
    buf_deinit(&text);
    if (r == FILE_TOO_LONG)
        return kith_failed("%s has more than %d bytes: give only the CA's root certificate", path,
                           ENABLE_HTTPS_CA_CERTIFICATES_MAX);
    if (r != 0 || !ret->len)
        return kith_failed("cannot read %s: %s", path,
                           r < 0 ? strerror(-r)
                           : r   ? "there is no such file"
                                 : "it is empty");
    return KITH_DONE;
}

static int cmd_certs_enable(struct kith *k)
{
    const struct args *a = &k->args;
    struct enable_https r = {.accept_terms = args_has(a, FLAG_ACCEPT_TERMS),
                             .email = bytes_str(kith_word(k, 0)),
                             .directory = bytes_str(a->text[FLAG_CA] ? a->text[FLAG_CA] : "")};
    int status = a->text[FLAG_CA_CERT]
                     ? verbs_read_ca_certificates(k, a->text[FLAG_CA_CERT], &r.ca_certificates)
                     : KITH_DONE;

    return status ? status : send_change(k, WIRE_ENABLE_HTTPS, &r);
}

static int cmd_certs_disable(struct kith *k)
{
    return send_change(k, WIRE_DISABLE_HTTPS, &(struct disable_https){0});
}

static int cmd_certs_dns(struct kith *k)
{
    const struct args *a = &k->args;
    const char *provider = kith_word(k, 0);
    struct https_dns d = {.provider = bytes_str(strcmp(provider, "none") == 0 ? "" : provider),
                          .skip_propagation = args_has(a, FLAG_NO_DNS_CHECK)};

    if (!args_read_pairs(a, FLAG_SECRET, &d.secrets, &d.secrets_n, &k->mem) ||
        !args_read_pairs(a, FLAG_ENV, &d.variables, &d.variables_n, &k->mem))
        return kith_usage(k, "--secret takes VARIABLE=NAME, and --env takes VARIABLE=VALUE");
    if (!args_split_list(a, FLAG_ZONE, HTTPS_DNS_ZONES_MAX, HTTPS_DNS_ZONES_MAX_ITEMS, &d.zones,
                         &d.zones_n, &k->mem) ||
        !args_split_list(a, FLAG_RESOLVER, HTTPS_DNS_RESOLVERS_MAX, HTTPS_DNS_RESOLVERS_MAX_ITEMS,
                         &d.resolvers, &d.resolvers_n, &k->mem))
        return kith_usage(k, "--zone takes at most %d domains, and --resolver at most %d addresses",
                          HTTPS_DNS_ZONES_MAX_ITEMS, HTTPS_DNS_RESOLVERS_MAX_ITEMS);
    struct put_https_dns request = {.dns = d, .test = !args_has(a, FLAG_FORCE)};
    int status;
    const struct done *done = cli_request_long(k, WIRE_PUT_HTTPS_DNS, &request, WIRE_DONE,
                                               cli_timeout_ms(k, DNS_TEST_TIMEOUT_MS), &status);

    if (!done)
        return status;
    view_response(&k->out, WIRE_DONE, done, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

static int cmd_certs_retry(struct kith *k)
{
    const char *name = kith_word(k, 0);

    return send_change(k, WIRE_RETRY_CERTIFICATES,
                       &(struct retry_certificates){.name = bytes_str(name ? name : ""),
                                                    .force = args_has(&k->args, FLAG_FORCE)});
}

/* ---- importing ---- */

static void add_import_row(struct kith *k, json_t *rows, const struct certificate_file *file,
                           struct bytes name, const char *result, struct bytes message)
{
    json_array_append_new(
        rows,
        json_pack("{ss ss ss ss}", "certificate",
                  arena_str(&k->mem, wire_text_sanitize(&k->mem, bytes_str(file->label), PATH_MAX)),
                  "name", arena_str(&k->mem, name), "result", result, "message",
                  arena_str(&k->mem, message)));
}

/* Adds the number of names that it covers to *covered. An invalid certificate is no error, because acme.json keeps
 * expired ones. */
static int import_file(struct kith *k, json_t *rows, const struct certificate_file *file,
                       uint32_t *covered)
{
    struct import_certificate request = {file->pem};
    struct wire_error err;

    if (wire_check(&import_certificate_struct, &request, &err)) {
        add_import_row(k, rows, file, bytes_str(""), "invalid",
                       bytes_str("it is no text, or has more than 32 KiB"));
        return KITH_DONE;
    }
    struct conn_result result = cli_request_once(k, WIRE_IMPORT_CERTIFICATE, &request,
                                                 cli_timeout_ms(k, IMPORT_TIMEOUT_MS));
    const struct failed *refusal =
        result.result == KITH_CLIENT_OK && result.kind == WIRE_FAILED ? result.response : NULL;
    int status = KITH_DONE;

    if (refusal && refusal->code == FAIL_CODE_REJECTED) {
        add_import_row(k, rows, file, bytes_str(""), "invalid", refusal->text);
        return KITH_DONE;
    }
    /* The second attempt waits for a busy daemon, and reports any other failure. */
    const struct certificate_imported *done =
        result.result == KITH_CLIENT_OK && result.kind == WIRE_CERTIFICATE_IMPORTED
            ? result.response
            : cli_request(k, WIRE_IMPORT_CERTIFICATE, &request, WIRE_CERTIFICATE_IMPORTED, &status);

    if (!done)
        return status;
    for (uint32_t i = 0; i < done->imported_n; i++)
        add_import_row(k, rows, file, done->imported[i], "imported", bytes_str(""));
    for (uint32_t i = 0; i < done->kept_n; i++)
        add_import_row(k, rows, file, done->kept[i], "kept",
                       bytes_str("the name has its own certificate, or one that lasts as long"));
    if (!done->imported_n && !done->kept_n)
        add_import_row(k, rows, file, bytes_str(""), "unused",
                       bytes_str("it covers no ingress name; import it again after the deploy"));
    *covered += done->imported_n + done->kept_n;
    return KITH_DONE;
}

static int warn_of_uncovered(struct kith *k)
{
    int status;
    const struct certificate_list *all = cli_request(
        k, WIRE_GET_CERTIFICATES, &(struct get_certificates){0}, WIRE_CERTIFICATE_LIST, &status);

    for (uint32_t i = 0; all && i < all->certificates_n; i++) {
        if (!all->certificates[i].expires_ms)
            kith_progress("warning: " BYTES_FMT " has no certificate yet",
                          BYTES_ARG(all->certificates[i].name));
    }
    return all ? KITH_DONE : status;
}

static int cmd_certs_import(struct kith *k)
{
    static const char *const columns[] = {"certificate", "name", "result", "message", NULL};
    struct certificate_file *file;
    uint32_t covered = 0;
    int status = certificate_files_read(&file, k->args.words, (size_t)k->args.words_n, &k->mem);
    json_t *rows = json_array();

    for (; file && !status; file = file->next)
        status = import_file(k, rows, file, &covered);
    if (status) {
        json_decref(rows);
        return status;
    }
    if ((status = object_show_rows(k, rows, columns)))
        return status;
    return covered ? warn_of_uncovered(k)
                   : kith_failed("no certificate is valid for an ingress name");
}

static const struct verb verbs[] = {
    {"certs enable", "EMAIL", 1, 1, F(ACCEPT_TERMS) | F(CA) | F(CA_CERT),
     "order a certificate for each ingress name, automatically",
     "The CA gets the e-mail address. The terms of Let's Encrypt are at\n"
     "https://letsencrypt.org/repository/. The ingress hosts need Debian's lego. After a change of --ca,\n"
     "every certificate is ordered again.\n",
     "kith certs enable ops@shop.example --accept-terms", cmd_certs_enable},
    {"certs disable", "", 0, 0, 0, "stop ordering certificates, and discard the account key",
     "Certificates that were ordered are served until they expire.\n", "kith certs disable",
     cmd_certs_disable},
    {"certs dns", "PROVIDER", 1, 1,
     F(SECRET) | F(ENV) | F(ZONE) | F(RESOLVER) | F(NO_DNS_CHECK) | F(FORCE),
     "set up the DNS challenge, which wildcards need",
     "`lego dnshelp` lists the providers and their variables. The command replaces all earlier DNS\n"
     "settings. The provider `none` removes them. The provider is tested first, unless you add --force.\n",
     "kith certs dns cloudflare --secret CF_DNS_API_TOKEN=dns-token", cmd_certs_dns},
    {"certs import", "FILE...", 1, 64, 0,
     "serve another proxy's certificates until Kith has its own",
     "A FILE is Traefik's acme.json, a chain or a key in PEM, or - for standard input. Each certificate is\n"
     "served for the current ingress names that it covers, until one is ordered or it expires. The command\n"
     "fails only if no certificate covers a name.\n",
     "kith certs import letsencrypt/acme.json", cmd_certs_import},
    {"certs retry", "[NAME]", 0, 1, F(FORCE),
     "retry the order for a name, or for all failing names",
     "With --force a name is ordered even if its certificate is valid, it does not seem to lead to this\n"
     "cluster, or the CA has asked to wait.\n",
     "kith certs retry shop.example", cmd_certs_retry},
    {"certs settings", "", 0, 0, 0, "show the CA, the e-mail address and the DNS provider", NULL,
     "kith certs settings", cmd_certs_settings},
    {"certs", "", 0, 0, 0, "list the certificates of the ingress names", NULL, "kith certs",
     cmd_certs},
};

const struct verb_table verbs_of_certs = {verbs, sizeof(verbs) / sizeof(*verbs)};
