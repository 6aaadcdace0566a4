#include "metrics/store/layout.h"

#include <string.h>

#define MAGIC      0x6b69746868697374u /* "kithhist", lowest byte last */
#define HEAD_BYTES 4096u               /* a full page, so that the data after it is page-aligned */

struct head {
    uint64_t magic;
    uint32_t version;
    struct layout_shape shape;
    uint32_t checksum; /* covers the preceding fields */
};

/* Detects truncation, reordering and bit flips. It is not cryptographic. */
static uint32_t compute_checksum(uint32_t seed, const void *data, size_t bytes)
{
    uint64_t sum = seed ^ 0x9e3779b97f4a7c15u;
    const uint8_t *p = data;
    uint32_t word;

    for (; bytes >= sizeof(word); bytes -= sizeof(word), p += sizeof(word)) {
        memcpy(&word, p, sizeof(word));
        sum = (sum ^ word) * 0xff51afd7ed558ccdu;
        sum ^= sum >> 32;
    }
    return (uint32_t)sum;
}

static size_t row_bytes(const struct layout_shape *shape)
{
    return shape->columns * sizeof(uint32_t);
}

static bool is_valid_shape(const struct layout_shape *shape)
{
    if (shape->columns == 0 || shape->columns > LAYOUT_COLUMNS_MAX)
        return false;
    for (unsigned i = 0; i < LAYOUT_RINGS; i++) {
        uint32_t step_s = shape->rings[i].step_s, before = i ? shape->rings[i - 1].step_s : 1;

        if (step_s == 0 || step_s > 86400 || step_s % before != 0 || shape->rings[i].rows == 0 ||
            shape->rings[i].rows > LAYOUT_ROWS_MAX)
            return false;
    }
    return (uint64_t)shape->rings[0].step_s * shape->rings[0].rows >
           shape->rings[LAYOUT_RINGS - 1].step_s;
}

size_t layout_bytes(const struct layout_shape *shape)
{
    size_t bytes = HEAD_BYTES + shape->columns * sizeof(struct layout_entry);

    if (!is_valid_shape(shape))
        return 0;
    for (unsigned i = 0; i < LAYOUT_RINGS; i++)
        bytes += shape->rings[i].rows * (sizeof(struct layout_mark) + row_bytes(shape));
    return bytes;
}

void layout_format(void *memory, const struct layout_shape *shape)
{
    struct head head;

    memset(&head, 0, sizeof(head));
    head.magic = MAGIC;
    head.version = LAYOUT_VERSION;
    head.shape = *shape;
    head.checksum = compute_checksum(0, &head, offsetof(struct head, checksum));
    memcpy(memory, &head, sizeof(head));
}

int layout_read(struct layout *ret, void *memory, size_t bytes)
{
    uint8_t *p = memory;
    struct head head;

    if (bytes < HEAD_BYTES)
        return LAYOUT_FOREIGN;
    memcpy(&head, p, sizeof(head));
    if (head.magic != MAGIC)
        return LAYOUT_FOREIGN;
    if (head.version != LAYOUT_VERSION)
        return LAYOUT_OTHER_VERSION;
    if (head.checksum != compute_checksum(0, &head, offsetof(struct head, checksum)) ||
        layout_bytes(&head.shape) != bytes)
        return LAYOUT_FOREIGN;
    ret->shape = head.shape;
    p += HEAD_BYTES;
    ret->entries = (struct layout_entry *)(void *)p;
    p += head.shape.columns * sizeof(struct layout_entry);
    for (unsigned i = 0; i < LAYOUT_RINGS; i++) {
        ret->marks[i] = (struct layout_mark *)(void *)p;
        p += head.shape.rings[i].rows * sizeof(struct layout_mark);
    }
    for (unsigned i = 0; i < LAYOUT_RINGS; i++) {
        ret->rows[i] = (uint32_t *)(void *)p;
        p += head.shape.rings[i].rows * row_bytes(&head.shape);
    }
    return 0;
}

/* ---- rows ---- */

uint32_t *layout_row(const struct layout *l, unsigned ring, uint32_t number)
{
    return l->rows[ring] + (size_t)(number % l->shape.rings[ring].rows) * l->shape.columns;
}

struct layout_mark *layout_mark(const struct layout *l, unsigned ring, uint32_t number)
{
    return &l->marks[ring][number % l->shape.rings[ring].rows];
}

static uint32_t mark_checksum(const struct layout_mark *m)
{
    return compute_checksum(0, m, offsetof(struct layout_mark, checksum));
}

static uint32_t row_checksum(const struct layout *l, unsigned ring, uint32_t number)
{
    return compute_checksum(number, layout_row(l, ring, number), row_bytes(&l->shape));
}

bool layout_mark_is_valid(const struct layout *l, unsigned ring, uint32_t at)
{
    const struct layout_mark *m = &l->marks[ring][at];

    return m->number != 0 && m->number % l->shape.rings[ring].rows == at &&
           m->checksum == mark_checksum(m);
}

bool layout_row_is_valid(const struct layout *l, unsigned ring, uint32_t number)
{
    const struct layout_mark *m = layout_mark(l, ring, number);

    return m->number == number && number != 0 && m->checksum == mark_checksum(m) &&
           m->row_checksum == row_checksum(l, ring, number);
}

/* The fences keep the compiler from reordering the writes, so a process that is killed leaves them in program order. */
void layout_row_begin(const struct layout *l, unsigned ring, uint32_t number)
{
    layout_mark(l, ring, number)->row_checksum++;
    __atomic_signal_fence(__ATOMIC_SEQ_CST);
}

void layout_row_commit(const struct layout *l, unsigned ring, uint32_t number, uint32_t step)
{
    struct layout_mark *m = layout_mark(l, ring, number);

    __atomic_signal_fence(__ATOMIC_SEQ_CST);
    m->number = number;
    m->step = step;
    m->checksum = mark_checksum(m);
    m->row_checksum = row_checksum(l, ring, number);
    __atomic_signal_fence(__ATOMIC_SEQ_CST);
}

/* ---- entries ---- */

static uint32_t entry_checksum(const struct layout_entry *e)
{
    return compute_checksum(0, &e->since, sizeof(*e) - offsetof(struct layout_entry, since));
}

bool layout_entry_is_valid(const struct layout_entry *e)
{
    return e->name_len != 0 && e->name_len <= LAYOUT_NAME_MAX && e->checksum == entry_checksum(e);
}

void layout_entry_commit(struct layout_entry *e)
{
    e->checksum = entry_checksum(e);
}
