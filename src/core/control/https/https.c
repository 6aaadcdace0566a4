#include "core/control/https/https.h"

#include "core/control/https/certificate_status.h"
#include "core/control/https/dns_settings.h"
#include "core/state/table_schema.h"

void https_deinit(struct https *h)
{
    dns_settings_deinit(h);
    served_certs_deinit(&h->served);
}

static void schedule_now(struct https *h, struct context *c, const struct turn *t)
{
    h->deadline_us = t->now_us;
    c->deadline_us = kith_time_min(c->deadline_us, t->now_us);
}

static bool is_relevant(const struct row *row)
{
    if (row->table == TABLE_ID_LEASE) /* only those of certificate orders */
        return row->key.len && row->key.data[0] == CERTIFICATE_ID_PREFIX;
    return table_feeds(row->table, FEEDS_HTTPS);
}

void https_on_row(struct https *h, struct context *c, const struct turn *t, const struct row *row)
{
    if (is_relevant(row) && (h->has_certificates || certificates_are_used(&c->catalog, t->state)))
        schedule_now(h, c, t);
}

void https_set_listening(struct https *h, const struct context *c, struct turn *t, bool listens)
{
    bool changed = listens != h->ingress_listens;
    struct arena mem = {0};

    h->ingress_listens = listens;
    if (!changed || !certificates_are_used(&c->catalog, t->state))
        return;
    struct certificates all = certificates_list(&c->catalog, t->state, &mem);

    served_certs_update(&h->served, c, t, &all, listens);
    arena_deinit(&mem);
}

void https_on_result(struct https *h, struct context *c, struct turn *t,
                     const struct acme_result *result)
{
    struct arena mem = {0};
    struct certificates all = certificates_list(&c->catalog, t->state, &mem);

    acme_orders_on_result(&h->orders, c, t, &all, result);
    certificate_import_on_result(&h->import, c, t, &all, result);
    arena_deinit(&mem);
    dns_settings_on_result(h, c, t, result);
    schedule_now(h, c, t);
}

static struct https_totals count_totals(const struct certificates *all, int64_t now_ms)
{
    struct https_totals totals = {0};

    for (const struct site_certificate *cert = all->items; cert < all->items + all->n; cert++) {
        int64_t end_ms = cert->row.not_after_ms;

        totals.failing += certificate_status_is_failing(cert, now_ms);
        if (!certificate_is_served(cert, now_ms))
            continue;
        totals.valid += now_ms < end_ms;
        if (!totals.first_expiry_ms || end_ms < totals.first_expiry_ms)
            totals.first_expiry_ms = end_ms;
    }
    return totals;
}

kith_time https_reconcile(struct https *h, struct key_store *store, struct context *c,
                          struct turn *t)
{
    bool was_used = h->has_certificates;
    struct arena mem = {0};

    if (t->now_us < h->deadline_us)
        return h->deadline_us;
    h->has_certificates = certificates_are_used(&c->catalog, t->state);
    h->deadline_us = h->has_certificates ? t->now_us + HTTPS_POLL : KITH_NEVER;
    if (!h->has_certificates && !was_used)
        return h->deadline_us;
    struct certificates all = certificates_list(&c->catalog, t->state, &mem);

    served_certs_update(&h->served, c, t, &all, h->ingress_listens);
    h->totals = count_totals(&all, t->wall_us / KITH_MS);
    h->deadline_us =
        kith_time_min(h->deadline_us, acme_orders_reconcile(&h->orders, store, c, t, &all));
    arena_deinit(&mem);
    return h->deadline_us;
}
