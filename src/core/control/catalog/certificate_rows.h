#ifndef KITH_CONTROL_CERTIFICATE_ROWS_H
#define KITH_CONTROL_CERTIFICATE_ROWS_H
/*
 * Where the certificate of each ingress name comes from, and what table certificate says about it. Every host computes
 * the same from the registry. https/ordering.h writes the rows.
 *
 * The table has a row for each name, one for the account key, and one for each host that lacks lego.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/https.h"

#define HTTPS_KEY         "https" /* in table cluster */
#define HTTPS_DIRECTORY   "https://acme-v02.api.letsencrypt.org/directory"
#define HTTPS_ENABLE_HINT "`kith certs enable EMAIL --accept-terms`"
/* The first byte of an id: a time that no clock will show, so the id can be a key of table lease. */
#define CERTIFICATE_ID_MARK 0xfe

enum certificate_source {
    CERTIFICATE_NONE,
    CERTIFICATE_ACCOUNT, /* the account key is claimed and stored like a certificate */
    CERTIFICATE_SECRET,
    CERTIFICATE_HTTP,
    CERTIFICATE_DNS,
};

struct site_certificate { /* borrows from the catalog */
    struct ulid id;
    struct bytes name;
    const struct service *service;
    struct ulid name_claim;
    struct bytes author; /* as in mesh_spec */
    enum certificate_source source;
    const char *why_none;
    struct bytes secret;
    uint64_t version;           /* changes with that secret and with the claim */
    struct certificate_row row; /* without what it says about another CA than the present one */
};

struct certificates {
    struct https_settings settings;
    struct site_certificate account;
    struct site_certificate *items; /* of all names */
    uint32_t n;
};

/* False: the cluster has no settings, rows or secrets for HTTPS. */
bool certificates_are_used(const struct catalog *c, const struct state *state);

/* All results are in mem. */
bool certificate_settings_use_secret(const struct state *state, struct bytes secret);
struct certificates certificates_list(const struct catalog *c, const struct state *state,
                                      struct arena *mem);
/* NULL: no service has that name. */
struct site_certificate *certificates_find(struct certificates *all, const struct ulid *id);

/* Of a name in normal form. */
struct ulid certificate_id(struct bytes name);
/* A zeroed one if there is none. */
struct certificate_row certificate_row_get(const struct state *state, const struct ulid *id,
                                           struct arena *mem);

bool certificate_is_ordered(const struct site_certificate *cert);
/* Whether the ingress serves what is stored. An expired one is served while a successor is wanted, because falling back
 * to HTTP would hide the failure. */
bool certificate_is_served(const struct site_certificate *cert, int64_t now_ms);

struct certificate_age {
    int64_t left_ms;
    uint32_t used_permille; /* of the lifetime */
};

/* The worst values among the served certificates of a service. False: it has none. */
bool certificate_age_of(struct certificate_age *ret, const struct catalog *c,
                        const struct state *state, const struct service *s, int64_t now_ms);

#endif
