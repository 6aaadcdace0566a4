#ifndef KITH_CONTROL_FLAG_REPORTS_H
#define KITH_CONTROL_FLAG_REPORTS_H
/*
 * Collects the outcomes that applications report for users in the canary rollout of a feature flag. Reports are counted
 * in memory for each arm (variant), and written to this host's row of table flag_tally at most every
 * FLAG_REPORTS_INTERVAL, or less often in a large cluster. So a report costs no write, and a killed daemon loses the
 * last seconds of reports. Each step of a rollout counts from zero.
 */
#include "core/control/catalog/flag_rows.h"
#include "core/control/common/context.h"
#include "core/flags/flag_tally.h"
#include "core/flags/flag_words.h"

#define FLAG_REPORTS_INTERVAL KITH_SEC
/* Write interval per live host, so that the cluster writes about 20 rows a second for a flag. */
#define FLAG_REPORTS_PER_HOST (50 * KITH_MS)
/* The request counts of a busy canary are halved this often, so that a long healthy history cannot hide recent
 * errors. */
#define FLAG_REPORTS_HALF_LIFE (5 * KITH_MIN)
/* Counts are halved only if every arm has this many requests. */
#define FLAG_REPORTS_DECAY_MIN 4000u

struct flag_counts;

struct flag_reports { /* valid and empty when zeroed */
    struct flag_counts *first;
};

void flag_reports_deinit(struct flag_reports *r);

/* Counts the reports. Returns how many concerned users of a running canary. */
uint32_t flag_reports_record(struct flag_reports *r, const struct context *c, const struct turn *t,
                             const struct flag_state *flag, const struct report_flag *request);
/* Writes the counts that are due. Call about once a second. */
void flag_reports_flush(struct flag_reports *r, struct context *c, struct turn *t);
/* Discards the counts of an earlier step or canary after a flag has changed. `flag` is NULL if it was removed. */
void flag_reports_on_change(struct flag_reports *r, struct context *c, struct turn *t,
                            struct bytes name, const struct flag_state *flag);

/* Adds up the rows of all hosts. */
void flag_reports_sum(const struct context *c, const struct turn *t, const struct flag_state *flag,
                      struct flag_tally ret[FLAG_ARMS]);

#endif
