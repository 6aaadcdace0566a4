#ifndef KITH_BUS_RULE_SUBJECT_H
#define KITH_BUS_RULE_SUBJECT_H
/* The subjects that rules send to: words separated by dots, each of which may be {a field}. */
#include "base/bytes.h"

bool rule_subject_ok(struct bytes text);

#endif
