/* The commands for data residency: `kith residency` and `kith cluster place`. */
#include "client/connection/operator_dir.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/files.h"
#include "core/wire/text.h"
#include "formats/spec/residency_file.h"
#include "formats/view/view.h"

#define CONTEXT "kith place" /* see core/control/federation/residency.h */

static int read_rules(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return residency_file_read(ret, text, mem, errors);
}

static int show(struct kith *k)
{
    int status;
    const struct residency *says =
        ask(k, WIRE_GET_RESIDENCY, &(struct get_residency){0}, WIRE_RESIDENCY, &status);

    if (!says)
        return status;
    view_answer(&k->out, WIRE_RESIDENCY, says, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    if (says->place.len)
        kith_tell("this cluster is in " BYTES_FMT, BYTES_ARG(says->place));
    else
        kith_tell("this cluster has no location: set one with `kith cluster place EU/DE`");
    return status;
}

int kith_residency(struct kith *k)
{
    const char *path = kith_word(k, 0);
    struct put_residency request = {0};
    struct arena mem = {0}; /* the file must outlive resets of k->mem */

    if (!path)
        return show(k);
    int status = files_read_other(path, read_rules, &request, &mem, "the rules were not changed");

    if (status == KITH_DONE)
        status = ask_and_show(k, WIRE_PUT_RESIDENCY, &request, WIRE_DONE, VIEW_LIST);
    arena_deinit(&mem);
    return status;
}

int kith_cluster_place(struct kith *k)
{
    struct place_body says = {.place = bytes_str(kith_word(k, 0))};
    uint8_t signature[KEYS_SIGNATURE_BYTES];
    struct cluster_keys keys;
    struct sign_pair issuer;
    struct buf body = {0};

    if (says.place.len == 0 || says.place.len > PLACE_BODY_PLACE_MAX || !wire_text_ok(says.place))
        return kith_usage(k, "PLACE must be a location such as EU or EU/DE, up to %d bytes",
                          PLACE_BODY_PLACE_MAX);
    int status = operator_dir_read_cluster(&k->conn, &keys);

    if (status)
        return status;
    says.cluster = keys.cluster;
    place_body_encode(&body, &says);
    keys_sign_pair(&issuer, &keys.issuer_seed);
    keys_sign(signature, CONTEXT, buf_bytes(&body), &issuer);
    keys_wipe(&issuer, sizeof(issuer));
    keys_wipe(&keys, sizeof(keys));
    struct signed_part part = {.body = buf_bytes(&body),
                               .signature = bytes_of(signature, sizeof(signature))};

    status = ask_and_show(k, WIRE_PUT_RESIDENCY, &(struct put_residency){.place = &part}, WIRE_DONE,
                          VIEW_LIST);
    buf_deinit(&body);
    return status;
}
