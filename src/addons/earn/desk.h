#ifndef KITH_EARN_DESK_H
#define KITH_EARN_DESK_H
/*
 * The desk is the stored state of the host that decides about reallocations: the measured earnings of each pool (the
 * service that runs one protocol's nodes), past reallocations (moves), and their outcomes.
 *
 * A proposal succeeded if the pools that it changed gain at least half of the predicted amount in their first
 * measurement after it. A proposal that was rolled back did not succeed. The confidence in a proposal is the success
 * rate of the last DESK_OUTCOMES_MAX of its size, and 0 until there have been DESK_OUTCOMES_MIN.
 */
#include "addons/earn/gauge.h"
#include "addons/earn/reallocation.h"

#define DESK_MOVES        32
#define DESK_OUTCOMES_MAX 200
#define DESK_OUTCOMES_MIN 5

struct track_record {
    char outcomes[DESK_OUTCOMES_MAX + 1]; /* '1' for success and '0' for failure, oldest first. */
};

struct desk { /* A zeroed struct is empty. */
    struct gauge gauges[PROTOCOLS];
    struct reallocation moves[DESK_MOVES]; /* the oldest first */
    struct reallocation loan; /* Capacity lent to ordinary services; always rolled back. */
    struct track_record tracks[SIZE_CLASSES];
    size_t gauges_n, moves_n, tracks_n;
    int64_t wish; /* Id of the user's last request. `refusal` is why it was refused, or empty. */
    char refusal[REMARK_SIZE];
};

extern const struct stored_field desk_fields[];

/* Updates the measurements, and evaluates the proposals whose outcome is now known. */
void desk_update(struct desk *d, const struct earn_snapshot *s, const money rates[PROTOCOLS]);

struct reallocation *desk_add_move(struct desk *d);  /* Appends an empty move. */
struct reallocation *desk_find_open(struct desk *d); /* The unfinished reallocation, or NULL. */

/* Returns 0 for up to a tenth of the capacity, 1 for up to a quarter, and otherwise 2. */
int64_t desk_size_class(int64_t moved, int64_t capacity);
int64_t desk_confidence_ppm(const struct desk *d, int64_t size_class);

/* Parses exchange rates from a JSON object such as {"GLM": "0.25"}. A missing rate is 0, and that of `currency`
 * itself is 1. Returns false if the text is not an object. */
bool rates_read(money ret[PROTOCOLS], const char *currency, struct bytes text);

#endif
