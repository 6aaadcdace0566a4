#ifndef KITH_EARN_CASHBOOK_H
#define KITH_EARN_CASHBOOK_H
/*
 * The record of one account: its last reading, its earnings by day and by month, and the time of its next poll.
 *
 * Only the difference between two readings of the same node counts as earnings, spread evenly over the time between
 * them. What a node had counted before its first reading belongs to no day and no hour. It is included in the monthly
 * sums only if the node counts by the month. A book stores the reading that its sums go up to. So if two hosts briefly
 * poll the same account, nothing is counted twice, whichever writes last.
 */
#include "addons/earn/adapter.h"
#include "addons/earn/stored.h"

#define BOOK_DAYS      93
#define BOOK_MONTHS    120
#define BOOK_SNAPSHOTS 1000

struct period_sum {
    int64_t of; /* day or month since 1970 */
    money sum;
};

struct cashbook {    /* A zeroed struct is empty. */
    int64_t account; /* The account's id. */
    char host[NAME_SIZE];
    /* The times of the last and the next poll, and the duration of the last. */
    int64_t tried_s, next_s, took_ms;
    int64_t failures; /* Consecutive failed polls; `trouble` is the last error. */
    char trouble[REMARK_SIZE];
    int64_t since_s, at_s; /* Times of the first and last readings; 0 if there is none. */
    int64_t readings;
    struct reading last;
    money earned;                                           /* Between since_s and at_s. */
    struct period_sum days[BOOK_DAYS], months[BOOK_MONTHS]; /* the oldest first */
    size_t days_n, months_n;
};

extern const struct stored_field cashbook_fields[];

void cashbook_add_reading(struct cashbook *b, const struct account *a, const struct reading *r,
                          int64_t now_s);
void cashbook_add_failure(struct cashbook *b, const char *trouble, int64_t now_s);
/* Schedules the next poll after a reading or failure: the account's interval, with exponential backoff after
 * failures, or the node's `retry_s` if longer. `random` adds up to 10 % jitter. */
void cashbook_schedule(struct cashbook *b, const struct account *a, int64_t retry_s,
                       uint64_t random);

money cashbook_day(const struct cashbook *b, int64_t day);
money cashbook_month(const struct cashbook *b, int64_t month);

#endif
