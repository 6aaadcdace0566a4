#ifndef KITH_HISTORY_INTERNAL_H
#define KITH_HISTORY_INTERNAL_H
/* What writing (history.c) and reading (window.c) share. */
#include "metrics/store/columns.h"

struct history {
    struct layout file;
    struct columns columns;
    uint32_t newest[LAYOUT_RINGS]; /* number of the row that was added last; 0: none */
    uint32_t *row;                 /* one that is being made */
    uint64_t *sums;                /* of each column, over the rows of a longer step */
    uint32_t *counts;
};

static inline uint64_t history_mean(uint64_t sum, uint32_t count)
{
    return (sum + count / 2) / count;
}

#endif
