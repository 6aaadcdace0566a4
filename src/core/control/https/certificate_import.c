#include "core/control/https/certificate_import.h"

#include "core/control/https/certificate_store.h"

void certificate_import_start(struct certificate_import *import, struct turn *t,
                              const struct incoming *in, const struct certificates *all,
                              struct bytes pem)
{
    struct arena mem = {0};
    struct bytes *names = arena_array(&mem, all->n, sizeof(*names));
    struct effect_acme e = {
        .id = turn_ulid(t), .task = ACME_TASK_IMPORT, .pem = pem, .names = names};

    if (!ulid_is_zero(&import->id))
        waiter_fail(&import->client, t, FAIL_CODE_NOT_READY,
                    bytes_str("another import has replaced this one: try again"));
    for (; e.names_n < all->n && e.names_n < EFFECT_ACME_NAMES_MAX_ITEMS; e.names_n++)
        names[e.names_n] = all->items[e.names_n].name;
    *import = (struct certificate_import){e.id, waiter_of(in)};
    effects_add(t->out, &(struct effect){.kind = EFFECT_ACME, .acme = e});
    arena_deinit(&mem);
}

static bool has_better(const struct site_certificate *cert, const struct acme_result *result,
                       int64_t now_ms)
{
    const struct certificate_row *row = &cert->row;

    return cert->source == CERTIFICATE_SECRET || (certificate_is_served(cert, now_ms) &&
                                                  (row->not_after_ms >= result->not_after_ms ||
                                                   (row->issued_by && now_ms < row->not_after_ms)));
}

static int store_for_names(struct certificate_imported *ret, const struct context *c,
                           struct turn *t, struct certificates *all,
                           const struct acme_result *result, struct arena *mem)
{
    struct bytes *imported = arena_array(mem, result->names_n, sizeof(*imported)),
                 *kept = arena_array(mem, result->names_n, sizeof(*kept));
    int r = 0;

    *ret = (struct certificate_imported){.imported = imported, .kept = kept};
    for (uint32_t k = 0; k < result->names_n && r == 0; k++) {
        struct ulid id = certificate_id(result->names[k]);
        struct site_certificate *cert = certificates_find(all, &id);

        if (!cert) /* its service was removed meanwhile */
            continue;
        if (has_better(cert, result, t->wall_us / KITH_MS)) {
            kept[ret->kept_n++] = cert->name;
            continue;
        }
        cert->row.imported = false; /* that marks the copy of a secret */
        cert->row.source = 0;
        r = certificate_store_replace(c, t, &id, cert->row, result);
        imported[ret->imported_n++] = cert->name;
    }
    return r;
}

void certificate_import_on_result(struct certificate_import *import, const struct context *c,
                                  struct turn *t, struct certificates *all,
                                  const struct acme_result *result)
{
    struct certificate_imported response;
    struct arena mem = {0};
    struct buf out = {0};

    if (ulid_is_zero(&import->id) || !ulid_equal(&import->id, &result->id))
        return;
    if (result->outcome != ACME_OUTCOME_DONE) {
        waiter_fail(&import->client, t, FAIL_CODE_REJECTED, result->error);
    } else if (store_for_names(&response, c, t, all, result, &mem)) {
        waiter_fail(&import->client, t, FAIL_CODE_NOT_READY,
                    bytes_str("this host cannot store the certificate now; try again"));
    } else {
        certificate_imported_encode(&out, &response);
        waiter_respond_stored(&import->client, t, WIRE_CERTIFICATE_IMPORTED, buf_bytes(&out));
    }
    *import = (struct certificate_import){0};
    buf_deinit(&out);
    arena_deinit(&mem);
}
