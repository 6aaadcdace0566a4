#ifndef KITH_VIEW_SLA_REPORT_H
#define KITH_VIEW_SLA_REPORT_H
/*
 * How well services met their SLOs (`sla:`) over a day, a week and a month: as a table, HTML, JSON and CSV.
 *
 * Percentages refer to the measured time, which excludes the time that the queried host was down. The error budget is
 * what the SLO allows to be missed in the whole period, minus what was missed. It is negative when it is used up.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

enum { SLA_DAY, SLA_WEEK, SLA_MONTH, SLA_SPANS };

#define SLA_UNKNOWN UINT32_MAX

struct sla_kept {
    uint32_t share_ppm; /* SLA_UNKNOWN: nothing was measured */
    int64_t left_ms;    /* of the budget */
};

struct sla_service {
    struct bytes name;
    uint32_t available_ppm, latency_p95_ms; /* promised; 0: not */
    struct sla_kept available[SLA_SPANS], in_time[SLA_SPANS];
    uint64_t cost_cents; /* a month, as things run now; 0: no host has a cost */
};

struct sla_report {
    const struct sla_service *services;
    uint32_t services_n;
    int64_t at_ms;
    bool only_month;
};

extern const struct sla_span {
    const char *name;
    int64_t ms;
} sla_spans[SLA_SPANS];

/* Out of figures in percent, of one or several series that count alike. `promised_ppm`: of the time. */
struct sla_kept sla_kept(const struct history_values_series *const *series, uint32_t n,
                         uint32_t promised_ppm, int64_t span_ms);

void sla_report_table(struct buf *out, const struct sla_report *r);
void sla_report_json(struct buf *out, const struct sla_report *r);
/* A text that a spreadsheet could take for a formula begins with an apostrophe. */
void sla_report_csv(struct buf *out, const struct sla_report *r);
void sla_report_html(struct buf *out, const struct sla_report *r);

#endif
