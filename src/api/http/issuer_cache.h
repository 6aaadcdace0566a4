#ifndef KITH_HTTP_ISSUER_CACHE_H
#define KITH_HTTP_ISSUER_CACHE_H
/*
 * This host's copy of each issuer's metadata and signing keys. Only the HTTP thread calls it. Fetches run in a worker,
 * and only when a login needs one, so an unused issuer costs nothing.
 *
 * Keys start as those of the issuer's row. If the row has `refresh` set, a successful fetch replaces them all, so a key
 * that the issuer has withdrawn is no longer trusted. A failed fetch keeps the keys. Fetched keys are saved in
 * ISSUER_CACHE_DIR/NAME.json, so they survive a restart while the issuer is down. They are not replicated: writing the
 * row could overwrite an administrator's concurrent change.
 */
#include "core/wire/gen/access.h"
#include "lib/base/time.h"

#include <jansson.h>

#define ISSUER_CACHE_DIR    "issuers"       /* in the data directory */
#define ISSUER_FETCH_GAP_US (2 * KITH_SEC)  /* minimum per issuer */
#define ISSUER_MAX_AGE_US   (5 * KITH_MIN)  /* or the issuer's max-age, if that is less */
#define ISSUER_RETRY_US     (30 * KITH_SEC) /* replaces the maximum age after a failed fetch */

struct issuer_cache;

struct issuer_state { /* borrowed until the next call */
    struct bytes keys;
    const json_t *metadata; /* NULL: no fetch has succeeded */
    struct bytes problem;   /* why the last fetch failed, as untrusted text; empty: it did not */
    kith_time fetched_us;   /* when the last finished fetch had started; 0: there was none */
    kith_time expires_us;   /* from then on, a login should fetch first */
};

struct issuer_cache *issuer_cache_new(const char *data_directory);
void issuer_cache_free(struct issuer_cache *c);

/* Resets the entry if the row's URL, keys or `refresh` have changed. */
struct issuer_state issuer_cache_get(struct issuer_cache *c, const struct login_row *row);
/* Starts a fetch, unless one is running or has started within ISSUER_FETCH_GAP_US. */
void issuer_cache_refresh(struct issuer_cache *c, const struct login_row *row, kith_time now_us);
/* Drops the entry and the saved keys of a removed issuer. */
void issuer_cache_forget(struct issuer_cache *c, struct bytes name);

#endif
