#ifndef KITH_EARN_DESK_H
#define KITH_EARN_DESK_H
/*
 * The state of the host that makes the decisions: what the pools earn, which moves were made, and their outcomes.
 *
 * A proposal succeeded if the pools that it changed gain at least half of the predicted amount in their first
 * measurement after it. A proposal that was rolled back did not succeed. The confidence in a proposal is the success
 * rate of the last DESK_TRIALS of its size, and 0 until there have been DESK_TRIALS_LEAST.
 */
#include "addons/earn/gauge.h"
#include "addons/earn/reallocation.h"

#define DESK_MOVES        32
#define DESK_TRIALS       200
#define DESK_TRIALS_LEAST 5

struct track_record {
    char outcomes[DESK_TRIALS + 1]; /* '1' and '0', the oldest first */
};

struct desk { /* a zeroed one is empty */
    struct gauge gauges[PROTOCOLS];
    struct reallocation moves[DESK_MOVES]; /* the oldest first */
    struct reallocation loan;              /* of room to ordinary services; it is always put back */
    struct track_record tracks[SIZE_CLASSES];
    size_t gauges_n, moves_n, tracks_n;
    int64_t wish; /* the last that a person had, and why it was refused; empty: it was not */
    char refusal[REMARK_SIZE];
};

extern const struct stored_field desk_fields[];

/* Goes on with the measures, and judges the proposals that can be judged now. */
void desk_look(struct desk *d, const struct scene *s, const money rates[PROTOCOLS]);

struct reallocation *desk_add(struct desk *d);  /* an empty one */
struct reallocation *desk_open(struct desk *d); /* one that is not over; NULL: there is none */

/* Up to a tenth of the capacity, up to a quarter, or more. */
int64_t desk_size_class(int64_t moved, int64_t capacity);
int64_t desk_confidence_ppm(const struct desk *d, int64_t size_class);

/* The rates in a JSON object such as {"GLM": "0.25"}, which may be empty; that of the chosen currency itself is 1.
 * False: the text is no such object. */
bool rates_read(money ret[PROTOCOLS], const char *currency, struct bytes text);

#endif
