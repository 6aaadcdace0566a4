#include "addons/earn/cashbook.h"

#include "addons/earn/raw_json.h"

#include <string.h>

#define BACKOFF_MOST_S (15 * INT64_C(60))
#define RETRY_MOST_S   (6 * HOUR_S)
#define MONTH_TURN_S   INT64_C(300) /* Assumed maximum clock skew between a node and its poller. */

static const struct stored_field stake_fields[] = {
    STORED_NUMBER_OF(stake, id, COUNT_MOST), STORED_MONEY_OF(stake, owed), {0}};

static const struct stored_field reading_fields[] = {
    STORED_TEXT_OF(reading, node),
    STORED_MONEY_OF(reading, counted),
    STORED_MONEY_OF(reading, before),
    STORED_MONEY_OF(reading, held),
    STORED_MONEY_OF(reading, owed),
    STORED_MONEY_OF(reading, paid),
    STORED_LIST_OF(reading, stakes, STAKES_MAX, stake_fields),
    STORED_NUMBER_OF(reading, disk_bytes, COUNT_MOST),
    STORED_NUMBER_OF(reading, egress_bytes, COUNT_MOST),
    STORED_NUMBER_OF(reading, uptime_s, COUNT_MOST),
    STORED_NUMBER_OF(reading, tasks, COUNT_MOST),
    STORED_NUMBER_OF(reading, peers, COUNT_MOST),
    STORED_NUMBER_OF(reading, health, NODE_BARRED),
    STORED_TEXT_OF(reading, remark),
    {0},
};

static const struct stored_field sum_fields[] = {
    STORED_NUMBER_OF(period_sum, of, MOMENT_MOST / DAY_S), STORED_MONEY_OF(period_sum, sum), {0}};

const struct stored_field cashbook_fields[] = {
    STORED_NUMBER_OF(cashbook, account, COUNT_MOST),
    STORED_TEXT_OF(cashbook, host),
    STORED_NUMBER_OF(cashbook, tried_s, MOMENT_MOST),
    STORED_NUMBER_OF(cashbook, next_s, MOMENT_MOST),
    STORED_NUMBER_OF(cashbook, took_ms, COUNT_MOST),
    STORED_NUMBER_OF(cashbook, failures, COUNT_MOST),
    STORED_TEXT_OF(cashbook, trouble),
    STORED_NUMBER_OF(cashbook, since_s, MOMENT_MOST),
    STORED_NUMBER_OF(cashbook, at_s, MOMENT_MOST),
    STORED_NUMBER_OF(cashbook, readings, COUNT_MOST),
    STORED_ONE_OF(cashbook, last, reading_fields),
    STORED_MONEY_OF(cashbook, earned),
    STORED_LIST_OF(cashbook, days, BOOK_DAYS, sum_fields),
    STORED_LIST_OF(cashbook, months, BOOK_MONTHS, sum_fields),
    {0},
};

/* ---- sums ---- */

static void add_to(struct period_sum *sums, size_t *n, size_t most, int64_t of, money m)
{
    size_t at = 0;

    while (at < *n && sums[at].of < of)
        at++;
    if (at < *n && sums[at].of == of) {
        sums[at].sum = money_clamp(sums[at].sum + m);
        return;
    }
    if (!m || (*n == most && at == 0))
        return;
    if (*n == most) {
        memmove(sums, sums + 1, --*n * sizeof(*sums));
        at--;
    }
    memmove(sums + at + 1, sums + at, ((*n)++ - at) * sizeof(*sums));
    sums[at] = (struct period_sum){of, money_clamp(m)};
}

static money sum_of(const struct period_sum *sums, size_t n, int64_t of)
{
    while (n--) {
        if (sums[n].of == of)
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
static void earn(struct cashbook *b, money m, int64_t from_s, int64_t to_s)
{
    b->earned = money_clamp(b->earned + m);
    do {
        int64_t day = from_s / DAY_S, end_s = (day + 1) * DAY_S, left_s = to_s - from_s;
        money share = left_s > 0 && end_s < to_s ? m * (end_s - from_s) / left_s : m;

        add_to(b->days, &b->days_n, BOOK_DAYS, day, share);
        add_to(b->months, &b->months_n, BOOK_MONTHS, month_of(from_s), share);
        m -= share;
        from_s = end_s;
    } while (from_s < to_s);
}

/* ---- readings ---- */

static void enter_months(struct cashbook *b, const struct reading *r, int64_t now_s)
{
    int64_t month = month_of(now_s), begin_s = month_begin_s(month);

    if (b->at_s >= begin_s) {
        earn(b, r->before - b->last.before, begin_s - 1, begin_s); /* a late correction */
        earn(b, r->counted - b->last.counted, b->at_s, now_s);
        return;
    }
    if (month_of(b->at_s) == month - 1)
        earn(b, r->before - b->last.counted, b->at_s, begin_s);
    else
        earn(b, r->before, month_begin_s(month - 1), begin_s);
    earn(b, r->counted, begin_s, now_s);
}

/* If a stake's balance fell by half or more, it was paid out, and the whole new balance counts as earned. A smaller
 * drop is a response from an older block: it is subtracted, and the next reading adds it back. */
static money stakes_earned(const struct reading *was, const struct reading *is)
{
    money ret = 0;

    for (size_t i = 0; i < is->stakes_n; i++) {
        money before = 0;

        for (size_t k = 0; k < was->stakes_n; k++)
            before = was->stakes[k].id == is->stakes[i].id ? was->stakes[k].owed : before;
        ret += is->stakes[i].owed - (is->stakes[i].owed > before / 2 ? before : 0);
    }
    return money_clamp(ret);
}

void cashbook_enter(struct cashbook *b, const struct account *a, const struct reading *r,
                    int64_t now_s)
{
    enum counting counter = adapters[a->protocol]->counter;
    bool goes_on = b->at_s && bytes_equal_str(bytes_str(b->last.node), r->node);

    b->tried_s = now_s;
    /* The previous poller's clock may have been ahead. */
    now_s = now_s > b->at_s ? now_s : b->at_s;
    if (goes_on && counter == COUNTS_MONTH) {
        enter_months(b, r, now_s);
    } else if (goes_on && counter == COUNTS_STAKES) {
        earn(b, stakes_earned(&b->last, r), b->at_s, now_s);
    } else if (goes_on && r->counted >= b->last.counted) {
        earn(b, r->counted - b->last.counted, b->at_s, now_s);
    } else if (!b->at_s && counter == COUNTS_MONTH) {
        add_to(b->months, &b->months_n, BOOK_MONTHS, month_of(now_s) - 1, r->before);
        add_to(b->months, &b->months_n, BOOK_MONTHS, month_of(now_s), r->counted);
    }
    b->since_s = b->at_s ? b->since_s : now_s;
    b->at_s = now_s;
    b->last = *r;
    b->readings++;
    b->failures = 0;
    b->trouble[0] = 0;
}

void cashbook_fail(struct cashbook *b, const char *trouble, int64_t now_s)
{
    b->tried_s = now_s;
    b->failures++;
    text_keep(b->trouble, sizeof(b->trouble), bytes_str(trouble));
}

void cashbook_schedule(struct cashbook *b, const struct account *a, int64_t retry_s,
                       uint64_t random)
{
    int64_t wait_s = a->every_s;

    for (int64_t i = 1; i < b->failures && 2 * wait_s <= BACKOFF_MOST_S; i++)
        wait_s *= 2;
    if (retry_s > wait_s)
        wait_s = retry_s < RETRY_MOST_S ? retry_s : RETRY_MOST_S;
    wait_s = wait_s > a->every_s ? wait_s : a->every_s;
    b->next_s = b->tried_s + wait_s + 1 + (int64_t)(random % (uint64_t)(wait_s / 10));

    /* Avoid polling near the turn of a month, when it is unclear which month the node reports. */
    int64_t turn_s = month_begin_s(month_of(b->next_s + MONTH_TURN_S));

    if (adapters[a->protocol]->counter == COUNTS_MONTH && b->next_s < turn_s + MONTH_TURN_S)
        b->next_s = turn_s + MONTH_TURN_S;
}
