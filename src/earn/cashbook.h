#ifndef KITH_EARN_CASHBOOK_H
#define KITH_EARN_CASHBOOK_H
/*
 * What is known of one account: its last reading, what it earned by day and by month, and when it is asked next.
 *
 * Only the difference between two readings of the same node is earned, spread evenly over the time between them. What
 * a node had counted before its first reading belongs to no day and no hour; only where it counts by the month, the
 * sums of months have it. A book holds the reading that its sums go up to, so two hosts that poll an account for a
 * moment count nothing twice, whichever writes last.
 */
#include "earn/adapter.h"
#include "earn/stored.h"

#define BOOK_DAYS      93
#define BOOK_MONTHS    120
#define BOOK_SNAPSHOTS 1000

struct period_sum {
    int64_t of; /* day or month since 1970 */
    money sum;
};

struct cashbook {    /* a zeroed one is empty */
    int64_t account; /* its id */
    char host[NAME_SIZE];
    int64_t tried_s, next_s, took_ms;
    int64_t failures; /* in a row */
    char trouble[REMARK_SIZE];
    int64_t since_s, at_s; /* of the first reading and the last; 0: there was none */
    int64_t readings;
    struct reading last;
    money earned;                                           /* between the two */
    struct period_sum days[BOOK_DAYS], months[BOOK_MONTHS]; /* the oldest first */
    size_t days_n, months_n;
};

extern const struct stored_field cashbook_fields[];

void cashbook_enter(struct cashbook *b, const struct account *a, const struct reading *r,
                    int64_t now_s);
void cashbook_fail(struct cashbook *b, const char *trouble, int64_t now_s);
/* After either: the interval and up to a tenth more by `random`; longer after failures, and where the node asked for
 * that (`retry_s`). */
void cashbook_schedule(struct cashbook *b, const struct account *a, int64_t retry_s,
                       uint64_t random);

money cashbook_day(const struct cashbook *b, int64_t day);
money cashbook_month(const struct cashbook *b, int64_t month);

#endif
