#ifndef KITH_HISTORY_LAYOUT_H
#define KITH_HISTORY_LAYOUT_H
/*
 * The layout of the history file in memory. Its size is fixed when it is created.
 *
 *     head       the file's type and dimensions
 *     entries    one for each column: which series has it, and since when
 *     marks      for each ring, one per row: the row's number, its time, and its checksums
 *     rows       for each ring: the values of all columns side by side, 4 bytes each (packed_value.h)
 *
 * All values of one moment are stored together, so that a sample changes four pages and not four per series. A row is
 * written between two updates of its mark. A row that was not written completely, or reached the disk only in part, has
 * wrong checksums and reads as a gap. Numbers are in this machine's byte order, and a file with another byte order is
 * not read.
 */
#include <stddef.h>
#include <stdint.h>

#define LAYOUT_VERSION     1u
#define LAYOUT_RINGS       4
#define LAYOUT_NAME_MAX    227 /* bytes of a series' name */
#define LAYOUT_COLUMNS_MAX 4096u
#define LAYOUT_ROWS_MAX    65536u

/* A ring is a ring buffer of rows at one time resolution. Each ring's step is a multiple of the previous ring's, and
 * ring 0 spans more than one step of the last ring. */
struct layout_shape {
    uint32_t columns;
    struct {
        uint32_t step_s, rows;
    } rings[LAYOUT_RINGS];
};

struct layout_entry {
    uint32_t last_write_step; /* time of the last write, in steps of the last ring */
    uint32_t checksum;        /* covers the following fields, which never change */
    /* Rows with a lower number belong to the column's previous series. */
    uint32_t since[LAYOUT_RINGS];
    uint8_t unit;    /* opaque */
    uint8_t adds_up; /* coarser steps hold the sum instead of the mean */
    uint8_t reserved[2];
    uint8_t name_len; /* 0 if the column is free */
    char name[LAYOUT_NAME_MAX];
};

struct layout_mark {
    uint32_t number;   /* sequence number within the ring, from 1; 0 if the row is unused */
    uint32_t step;     /* time since 1970, in steps of the ring */
    uint32_t checksum; /* covers `number` and `step` */
    uint32_t row_checksum;
};

struct layout { /* pointers into the file's memory */
    struct layout_shape shape;
    struct layout_entry *entries;
    struct layout_mark *marks[LAYOUT_RINGS];
    uint32_t *rows[LAYOUT_RINGS];
};

/* Returns the file size, or 0 if the shape is invalid. */
size_t layout_bytes(const struct layout_shape *shape);

/* Initializes an empty file. `memory` must be zeroed, and aligned for any type. */
void layout_format(void *memory, const struct layout_shape *shape);

enum { LAYOUT_FOREIGN = 1, LAYOUT_OTHER_VERSION = 2 };
/* Points *ret into `memory` and returns 0. Returns LAYOUT_FOREIGN if it is not a history file or its header is
 * damaged, or LAYOUT_OTHER_VERSION. */
int layout_read(struct layout *ret, void *memory, size_t bytes);

uint32_t *layout_row(const struct layout *l, unsigned ring, uint32_t number);
struct layout_mark *layout_mark(const struct layout *l, unsigned ring, uint32_t number);

/* Returns whether the mark at index `at` has a valid checksum and belongs at that index. */
bool layout_mark_is_valid(const struct layout *l, unsigned ring, uint32_t at);
bool layout_row_is_valid(const struct layout *l, unsigned ring, uint32_t number);
/* Call before and after changing a row. In between, the row reads as a gap. */
void layout_row_begin(const struct layout *l, unsigned ring, uint32_t number);
void layout_row_commit(const struct layout *l, unsigned ring, uint32_t number, uint32_t step);

bool layout_entry_is_valid(const struct layout_entry *e);
void layout_entry_commit(struct layout_entry *e);

#endif
