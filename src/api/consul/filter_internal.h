#ifndef KITH_CONSUL_FILTER_INTERNAL_H
#define KITH_CONSUL_FILTER_INTERNAL_H
/* Shared by the filter's parser (filter.c) and its evaluation (filter_match.c). */
#include "api/consul/filter.h"

enum join { JOIN_TEST, JOIN_AND, JOIN_OR, JOIN_NOT };
enum test { TEST_EQUAL, TEST_IN, TEST_EMPTY, TEST_MATCHES };

struct filter {
    enum join join;
    const struct filter *a, *b; /* joined */
    enum test test;
    bool negated;
    enum filter_kind kind;
    struct bytes names[FILTER_NAMES_MAX];
    unsigned names_n;
    struct bytes value;
    const struct regex *pattern;
    bool *spoiled;
};

#endif
