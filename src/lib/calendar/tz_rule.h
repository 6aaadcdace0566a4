#ifndef KITH_CALENDAR_TZ_RULE_H
#define KITH_CALENDAR_TZ_RULE_H
/*
 * The rule that applies after the last transition that a zone's file lists, such as CET-1CEST,M3.5.0,M10.5.0/3:
 * POSIX.1-2017, 8.3, variable TZ, with hours from -167 to 167 (RFC 9636, 3.3.2).
 */
#include "lib/calendar/tz.h"

struct tz_change {
    /* 'M': month, week and weekday; 'J': 1-based day without 29 February; 'D': 0-based day. */
    char kind;
    uint32_t month, week, day; /* for 'M', `day` is a weekday */
    int32_t time_s;
};

struct tz_rule {
    /* standard and daylight saving offsets; equal if there is no DST */
    int32_t offset_s, dst_offset_s;
    struct tz_change begin, end;
};

/* Returns false if the rule is malformed. */
bool tz_rule_parse(struct tz_rule *ret, struct bytes text);
struct tz_span tz_rule_span(const struct tz_rule *r, int64_t at_s);

#endif
