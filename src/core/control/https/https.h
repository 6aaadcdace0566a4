#ifndef KITH_CONTROL_HTTPS_H
#define KITH_CONTROL_HTTPS_H
/*
 * Automatic HTTPS on this host: it calls acme_orders.h and served_certs.h when a row that concerns them changes, when
 * one of their timers expires, and every HTTPS_POLL. In a cluster without certificates it has no timer and no memory.
 */
#include "core/control/https/acme_orders.h"
#include "core/control/https/certificate_import.h"
#include "core/control/https/served_certs.h"

#define HTTPS_POLL (1 * KITH_MIN) /* the wall clock may have been set */

struct https { /* valid when zeroed */
    struct acme_orders orders;
    struct served_certs served;
    struct certificate_import import;
    struct dns_settings_test *dns_test; /* NULL unless a DNS provider is being tested */
    bool has_certificates, ingress_listens;
    kith_time deadline_us;
    struct https_totals {
        uint32_t valid, failing;
        int64_t first_expiry_ms; /* 0: none is served */
    } totals;
};

void https_deinit(struct https *h);

/* Call for any changed row, after the catalog has been updated. */
void https_on_row(struct https *h, struct context *c, const struct turn *t, const struct row *row);
/* Sets whether this host's ingress listens. Its certificates are sent immediately, before HAProxy is configured. */
void https_set_listening(struct https *h, const struct context *c, struct turn *t, bool listens);
/* Handles EVENT_ACME. */
void https_on_result(struct https *h, struct context *c, struct turn *t,
                     const struct acme_result *result);
/* If due, updates the served certificates and advances the orders. Returns the next deadline. */
kith_time https_reconcile(struct https *h, struct key_store *store, struct context *c,
                          struct turn *t);

#endif
