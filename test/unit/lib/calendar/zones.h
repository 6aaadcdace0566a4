#ifndef KITH_TEST_CALENDAR_ZONES_H
#define KITH_TEST_CALENDAR_ZONES_H
/* This host's zones. A test without them is skipped. */
#include "lib/calendar/tz.h"

struct tz *
zones_load(const char *name); /* the caller frees it; fails the test when it cannot be read */

#endif
