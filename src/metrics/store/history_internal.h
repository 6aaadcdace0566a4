#ifndef KITH_HISTORY_INTERNAL_H
#define KITH_HISTORY_INTERNAL_H
/* State shared by the writer (history.c) and the reader (window.c). */
#include "metrics/store/columns.h"

struct history {
    struct layout file;
    struct columns columns;
    uint32_t newest[LAYOUT_RINGS]; /* number of each ring's newest row; 0 if it is empty */
    uint32_t *row;                 /* the row being built */
    uint64_t *sums;                /* per column, over the rows of one coarser step */
    uint32_t *counts;
};

static inline uint64_t history_mean(uint64_t sum, uint32_t count)
{
    return (sum + count / 2) / count;
}

#endif
