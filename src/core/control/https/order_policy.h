#ifndef KITH_CONTROL_ORDER_POLICY_H
#define KITH_CONTROL_ORDER_POLICY_H
/*
 * Decides when to order a domain name's certificate from the ACME CA, and how a result changes the certificate's row.
 * All times are wall clock, in milliseconds.
 *
 * The numbers stay below the limits of Let's Encrypt: 5 failed validations per name and hour, 5 certificates per name
 * and week, 50 new certificates per domain and week, and 300 orders in 3 hours.
 */
#include "core/control/catalog/certificate_rows.h"

#define ORDER_NEVER     INT64_MAX
#define ORDER_MINUTE_MS INT64_C(60000)
#define ORDER_HOUR_MS   (60 * ORDER_MINUTE_MS)
#define ORDER_DAY_MS    (24 * ORDER_HOUR_MS)
#define ORDER_WEEK_MS   (7 * ORDER_DAY_MS)

#define ORDER_BACKOFF_MS    (15 * ORDER_MINUTE_MS) /* initial delay; doubles up to a day */
#define ORDER_CLUSTER_MAX   150u                   /* orders in 3 hours */
#define ORDER_TEAM_MAX      10u /* new names per week for one team (a set of roles) */
#define ORDER_NON_ADMIN_MAX 25u /* new names per week for all non-administrators together */

/* The time of the next attempt. It may be in the past. */
int64_t order_policy_due_ms(const struct site_certificate *cert, const struct https_settings *s);
/* The extra wait before taking over an order whose lease has expired on another host. `unfinished` is the number of
 * consecutive leases that ended without a result. */
int64_t order_policy_takeover_ms(const struct site_certificate *cert, uint64_t unfinished,
                                 int64_t now_ms);

/* Applies the result of a name's reachability check. Returns true if it should be ordered now. The row borrows from
 * the result. */
bool order_policy_on_check(struct certificate_row *row, const struct acme_result *result,
                           int64_t now_ms);
/* Counts an order in the row. Returns false if a budget is used up; the row then shows until when. Allocates the
 * row's strings and lists in mem. */
bool order_policy_begin(struct site_certificate *cert, const struct state *state, int64_t now_ms,
                        struct arena *mem);
/* Applies the result of an order, except for the certificate itself. The row borrows from the result. */
void order_policy_on_result(struct certificate_row *row, const struct acme_result *result,
                            const struct https_settings *s, int64_t now_ms);

/* Ends the backoff. Returns NULL, or the reason for refusing, in mem. */
const char *order_policy_retry(struct site_certificate *cert, bool force, int64_t now_ms,
                               struct arena *mem);

#endif
