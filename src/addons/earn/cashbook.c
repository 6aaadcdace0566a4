#include "addons/earn/cashbook.h"

#include "addons/earn/raw_json.h"

#include <string.h>

#define BACKOFF_MAX_S (15 * INT64_C(60))
#define RETRY_MAX_S   (6 * HOUR_S)
#define MONTH_TURN_S  INT64_C(300) /* Assumed maximum clock skew between a node and its poller. */

static const struct stored_field stake_fields[] = {
    STORED_NUMBER_OF(stake, id, EARN_COUNT_MAX), STORED_MONEY_OF(stake, owed), {0}};

static const struct stored_field reading_fields[] = {
    STORED_TEXT_OF(reading, node),
    STORED_MONEY_OF(reading, counted),
    STORED_MONEY_OF(reading, before),
    STORED_MONEY_OF(reading, held),
    STORED_MONEY_OF(reading, owed),
    STORED_MONEY_OF(reading, paid),
    STORED_LIST_OF(reading, stakes, STAKES_MAX, stake_fields),
    STORED_NUMBER_OF(reading, disk_bytes, EARN_COUNT_MAX),
    STORED_NUMBER_OF(reading, egress_bytes, EARN_COUNT_MAX),
    STORED_NUMBER_OF(reading, uptime_s, EARN_COUNT_MAX),
    STORED_NUMBER_OF(reading, tasks, EARN_COUNT_MAX),
    STORED_NUMBER_OF(reading, peers, EARN_COUNT_MAX),
    STORED_NUMBER_OF(reading, health, NODE_BARRED),
    STORED_TEXT_OF(reading, remark),
    {0},
};

static const struct stored_field sum_fields[] = {
    STORED_NUMBER_OF(period_sum, of, TIMESTAMP_MAX_S / DAY_S),
    STORED_MONEY_OF(period_sum, sum),
    {0}};

const struct stored_field cashbook_fields[] = {
    STORED_NUMBER_OF(cashbook, account, EARN_COUNT_MAX),
    STORED_TEXT_OF(cashbook, host),
    STORED_NUMBER_OF(cashbook, tried_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(cashbook, next_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(cashbook, took_ms, EARN_COUNT_MAX),
    STORED_NUMBER_OF(cashbook, failures, EARN_COUNT_MAX),
    STORED_TEXT_OF(cashbook, trouble),
    STORED_NUMBER_OF(cashbook, since_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(cashbook, at_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(cashbook, readings, EARN_COUNT_MAX),
    STORED_ONE_OF(cashbook, last, reading_fields),
    STORED_MONEY_OF(cashbook, earned),
    STORED_LIST_OF(cashbook, days, BOOK_DAYS, sum_fields),
    STORED_LIST_OF(cashbook, months, BOOK_MONTHS, sum_fields),
    {0},
};

/* ---- sums ---- */

static void add_to_period(struct period_sum *sums, size_t *n, size_t max, int64_t period, money m)
{
    size_t at = 0;

    while (at < *n && sums[at].of < period)
        at++;
    if (at < *n && sums[at].of == period) {
        sums[at].sum = money_clamp(sums[at].sum + m);
        return;
    }
    if (!m || (*n == max && at == 0))
        return;
    if (*n == max) {
        memmove(sums, sums + 1, --*n * sizeof(*sums));
        at--;
    }
    memmove(sums + at + 1, sums + at, ((*n)++ - at) * sizeof(*sums));
    sums[at] = (struct period_sum){period, money_clamp(m)};
}

static money sum_of(const struct period_sum *sums, size_t n, int64_t period)
{
    while (n--) {
        if (sums[n].of == period)
            return sums[n].sum;
    }
    return 0;
}

money cashbook_day(const struct cashbook *b, int64_t day)
{
    return sum_of(b->days, b->days_n, day);
}

money cashbook_month(const struct cashbook *b, int64_t month)
{
    return sum_of(b->months, b->months_n, month);
}

/* Spreads an amount over the days of an interval. Each share is computed from the remainder, so rounding loses
 * nothing. */
static void spread_earnings(struct cashbook *b, money m, int64_t from_s, int64_t to_s)
{
    b->earned = money_clamp(b->earned + m);
    do {
        int64_t day = from_s / DAY_S, end_s = (day + 1) * DAY_S, left_s = to_s - from_s;
        money share = left_s > 0 && end_s < to_s ? m * (end_s - from_s) / left_s : m;

        add_to_period(b->days, &b->days_n, BOOK_DAYS, day, share);
        add_to_period(b->months, &b->months_n, BOOK_MONTHS, month_of(from_s), share);
        m -= share;
        from_s = end_s;
    } while (from_s < to_s);
}

/* ---- readings ---- */

static void add_monthly_reading(struct cashbook *b, const struct reading *r, int64_t now_s)
{
    int64_t month = month_of(now_s), begin_s = month_begin_s(month);

    if (b->at_s >= begin_s) {
        /* a late correction */
        spread_earnings(b, r->before - b->last.before, begin_s - 1, begin_s);
        spread_earnings(b, r->counted - b->last.counted, b->at_s, now_s);
        return;
    }
    if (month_of(b->at_s) == month - 1)
        spread_earnings(b, r->before - b->last.counted, b->at_s, begin_s);
    else
        spread_earnings(b, r->before, month_begin_s(month - 1), begin_s);
    spread_earnings(b, r->counted, begin_s, now_s);
}

/* If a stake's balance fell by half or more, it was paid out, and the whole new balance counts as earned. A smaller
 * drop is a response from an older block: it is subtracted, and the next reading adds it back. */
static money stakes_earned(const struct reading *was, const struct reading *now)
{
    money ret = 0;

    for (size_t i = 0; i < now->stakes_n; i++) {
        money before = 0;

        for (size_t k = 0; k < was->stakes_n; k++)
            before = was->stakes[k].id == now->stakes[i].id ? was->stakes[k].owed : before;
        ret += now->stakes[i].owed - (now->stakes[i].owed > before / 2 ? before : 0);
    }
    return money_clamp(ret);
}

void cashbook_add_reading(struct cashbook *b, const struct account *a, const struct reading *r,
                          int64_t now_s)
{
    enum counting counter = adapters[a->protocol]->counter;
    bool same_node = b->at_s && bytes_equal_str(bytes_str(b->last.node), r->node);

    b->tried_s = now_s;
    /* The previous poller's clock may have been ahead. */
    now_s = now_s > b->at_s ? now_s : b->at_s;
    if (same_node && counter == COUNTS_MONTH) {
        add_monthly_reading(b, r, now_s);
    } else if (same_node && counter == COUNTS_STAKES) {
        spread_earnings(b, stakes_earned(&b->last, r), b->at_s, now_s);
    } else if (same_node && r->counted >= b->last.counted) {
        spread_earnings(b, r->counted - b->last.counted, b->at_s, now_s);
    } else if (!b->at_s && counter == COUNTS_MONTH) {
        add_to_period(b->months, &b->months_n, BOOK_MONTHS, month_of(now_s) - 1, r->before);
        add_to_period(b->months, &b->months_n, BOOK_MONTHS, month_of(now_s), r->counted);
    }
    b->since_s = b->at_s ? b->since_s : now_s;
    b->at_s = now_s;
    b->last = *r;
    b->readings++;
    b->failures = 0;
    b->trouble[0] = 0;
}

void cashbook_add_failure(struct cashbook *b, const char *trouble, int64_t now_s)
{
    b->tried_s = now_s;
    b->failures++;
    text_sanitize(b->trouble, sizeof(b->trouble), bytes_str(trouble));
}

void cashbook_schedule(struct cashbook *b, const struct account *a, int64_t retry_s,
                       uint64_t random)
{
    int64_t wait_s = a->every_s;

    for (int64_t i = 1; i < b->failures && 2 * wait_s <= BACKOFF_MAX_S; i++)
        wait_s *= 2;
    if (retry_s > wait_s)
        wait_s = retry_s < RETRY_MAX_S ? retry_s : RETRY_MAX_S;
    wait_s = wait_s > a->every_s ? wait_s : a->every_s;
    b->next_s = b->tried_s + wait_s + 1 + (int64_t)(random % (uint64_t)(wait_s / 10));

    /* Avoid polling near the turn of a month, when it is unclear which month the node reports. */
    int64_t turn_s = month_begin_s(month_of(b->next_s + MONTH_TURN_S));

    if (adapters[a->protocol]->counter == COUNTS_MONTH && b->next_s < turn_s + MONTH_TURN_S)
        b->next_s = turn_s + MONTH_TURN_S;
}
