/* The commands for data residency: `kith cluster residency` and `kith cluster place`. A place is the geographic
 * location of a cluster, such as EU/DE. */
#include "client/connection/operator_dir.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "core/wire/text.h"
#include "formats/spec/residency_file.h"
#include "formats/view/view.h"

#define SIGNATURE_CONTEXT "kith place" /* see core/control/federation/residency.h */

static int read_rules(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return residency_file_read(ret, text, mem, errors);
}

static int show_residency(struct kith *k)
{
    int status;
    const struct residency *response =
        cli_request(k, WIRE_GET_RESIDENCY, &(struct get_residency){0}, WIRE_RESIDENCY, &status);

    if (!response)
        return status;
    view_response(&k->out, WIRE_RESIDENCY, response, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    if (response->warning.len)
        kith_progress("warning: " BYTES_FMT, BYTES_ARG(response->warning));
    if (response->location.len)
        kith_progress("this cluster is in " BYTES_FMT, BYTES_ARG(response->location));
    else
        kith_progress("this cluster has no location: set one with `kith cluster place EU/DE`");
    return status;
}

/* A daemon of version 0.3.0 accepts a rule, and drops the selectors that it does not know. */
static int verify_selectors(struct kith *k, const struct put_residency *request)
{
    const struct residency *stored = NULL;
    int status = KITH_DONE;

    for (uint32_t i = 0; i < request->rules_n; i++) {
        const struct residency_rule *rule = &request->rules[i];

        if (!rule->stacks_n && !rule->volumes_n)
            continue;
        if (!stored)
            stored = cli_request(k, WIRE_GET_RESIDENCY, &(struct get_residency){0}, WIRE_RESIDENCY,
                                 &status);
        if (!stored)
            break;
        if (i < stored->rules_n && !stored->rules[i].stacks_n && !stored->rules[i].volumes_n)
            return kith_failed(
                "this host runs an earlier version, and stored the rule " BYTES_FMT
                " without `stacks` and `volumes`: upgrade all hosts, or use `services`",
                BYTES_ARG(rule->name));
    }
    return status;
}

static int put_rules(struct kith *k, const struct put_residency *request)
{
    int status;
    const struct done *done = cli_request(k, WIRE_PUT_RESIDENCY, request, WIRE_DONE, &status);

    if (!done)
        return status;
    if (done->warning.len)
        kith_progress("warning: " BYTES_FMT, BYTES_ARG(done->warning));
    view_response(&k->out, WIRE_DONE, done, kith_style(k, VIEW_LIST));
    status = verify_selectors(k, request);
    return status ? status : kith_print(k);
}

int kith_residency(struct kith *k)
{
    const char *path = kith_word(k, 0);
    struct put_residency request = {0};
    struct arena mem = {0}; /* the file must outlive resets of k->mem */

    if (!path)
        return show_residency(k);
    int status = files_read_other(path, read_rules, &request, &mem, "the rules were not changed");

    if (status == KITH_DONE)
        status = put_rules(k, &request);
    arena_deinit(&mem);
    return status;
}

int kith_cluster_place(struct kith *k)
{
    struct location_body statement = {.location = bytes_str(kith_word(k, 0))};
    uint8_t signature[KEYS_SIGNATURE_BYTES];
    struct cluster_keys keys;
    struct sign_pair issuer;
    struct buf body = {0};

    if (statement.location.len == 0 || statement.location.len > LOCATION_BODY_LOCATION_MAX ||
        !wire_text_ok(statement.location))
        return kith_usage(k, "PLACE must be a location such as EU or EU/DE, up to %d bytes",
                          LOCATION_BODY_LOCATION_MAX);
    int status = operator_dir_read_cluster(&k->conn, &keys);

    if (status)
        return status;
    statement.cluster = keys.cluster;
    location_body_encode(&body, &statement);
    keys_make_sign_pair(&issuer, &keys.issuer_seed);
    keys_sign(signature, SIGNATURE_CONTEXT, buf_bytes(&body), &issuer);
    keys_wipe(&issuer, sizeof(issuer));
    keys_wipe(&keys, sizeof(keys));
    struct signed_part part = {.body = buf_bytes(&body),
                               .signature = bytes_of(signature, sizeof(signature))};

    status = cli_request_show(k, WIRE_PUT_RESIDENCY, &(struct put_residency){.location = &part},
                              WIRE_DONE, VIEW_LIST);
    buf_deinit(&body);
    return status;
}
