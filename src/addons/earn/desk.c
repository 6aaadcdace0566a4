#include "addons/earn/desk.h"

#include "addons/earn/raw_json.h"

#include <string.h>

static const struct stored_field track_fields[] = {STORED_TEXT_OF(track_record, outcomes), {0}};

const struct stored_field desk_fields[] = {
    STORED_LIST_OF(desk, gauges, PROTOCOLS, gauge_fields),
    STORED_LIST_OF(desk, moves, DESK_MOVES, reallocation_fields),
    STORED_ONE_OF(desk, loan, reallocation_fields),
    STORED_LIST_OF(desk, tracks, SIZE_CLASSES, track_fields),
    STORED_NUMBER_OF(desk, wish, EARN_COUNT_MAX),
    STORED_TEXT_OF(desk, refusal),
    {0},
};

/* ---- confidence ---- */

int64_t desk_size_class(int64_t moved, int64_t capacity)
{
    return 10 * moved <= capacity ? 0 : 4 * moved <= capacity ? 1 : 2;
}

int64_t desk_confidence_ppm(const struct desk *d, int64_t size_class)
{
    int64_t n = 0, successes = 0;

    for (const char *c = d->tracks[size_class].outcomes; *c; c++, n++)
        successes += *c == '1';
    return n < DESK_OUTCOMES_MIN ? 0 : successes * MILLION / n;
}

/* Appends to the track record, and stores in r->trial whether the predicted gain was achieved. */
static void record_outcome(struct desk *d, struct reallocation *r, bool succeeded)
{
    char *outcomes = d->tracks[r->size_class].outcomes;
    size_t n = bytes_str(outcomes).len;

    if (n == DESK_OUTCOMES_MAX)
        memmove(outcomes, outcomes + 1, --n);
    outcomes[n] = succeeded ? '1' : '0';
    outcomes[n + 1] = 0;
    r->trial = succeeded ? PREDICTION_MET : PREDICTION_MISSED;
}

static void evaluate_outcome(struct desk *d, struct reallocation *r, const money rates[PROTOCOLS])
{
    bool known = true;
    worth gained = 0;

    for (struct pool_step *s = r->steps; s < r->steps + r->steps_n; s++) {
        const struct gauge *g = &d->gauges[s->protocol];
        worth step_worth = 0;

        if (!s->measured && g->units != s->units) {
            r->trial = PREDICTION_NONE; /* The pool was changed again, so the outcome is unknown. */
            return;
        }
        if (!s->measured && g->measured_s) {
            s->gained = money_clamp(s->gained + g->latest);
            s->measured = 1;
        }
        known = known && s->measured &&
                money_to_worth(&step_worth, s->gained, adapters[s->protocol]->currency.scale,
                               rates[s->protocol]);
        gained += step_worth;
    }
    if (known)
        record_outcome(d, r, 2 * gained >= r->promised);
}

void desk_update(struct desk *d, const struct earn_snapshot *s, const money rates[PROTOCOLS])
{
    d->gauges_n = PROTOCOLS;
    d->tracks_n = SIZE_CLASSES;
    for (int i = 0; i < PROTOCOLS; i++)
        gauge_update(&d->gauges[i], (enum protocol)i, s);
    for (struct reallocation *r = d->moves; r < d->moves + d->moves_n; r++) {
        if (r->trial == PREDICTION_OPEN && r->state == MOVE_DONE)
            evaluate_outcome(d, r, rates);
        else if (r->trial == PREDICTION_OPEN && r->state == MOVE_UNDONE)
            record_outcome(d, r, /* succeeded= */ false);
    }
}

/* ---- moves ---- */

struct reallocation *desk_add_move(struct desk *d)
{
    if (d->moves_n == DESK_MOVES)
        memmove(d->moves, d->moves + 1, --d->moves_n * sizeof(*d->moves));
    d->moves[d->moves_n] = (struct reallocation){0};
    return &d->moves[d->moves_n++];
}

struct reallocation *desk_find_open(struct desk *d)
{
    if (reallocation_is_open(&d->loan))
        return &d->loan;
    return d->moves_n && reallocation_is_open(&d->moves[d->moves_n - 1]) ? &d->moves[d->moves_n - 1]
                                                                         : NULL;
}

/* ---- rates ---- */

bool rates_read(money ret[PROTOCOLS], const char *currency, struct bytes text)
{
    struct arena mem = {0};
    struct bytes object = raw_validate(text, &mem);

    for (size_t i = 0; i < PROTOCOLS; i++) {
        const char *code = adapters[i]->currency.code;

        if (bytes_equal_str(bytes_str(code), currency))
            ret[i] = money_pow10(RATE_SCALE);
        else if (!raw_read_money(&ret[i], raw_member(object, code, &mem), RATE_SCALE, &mem) ||
                 ret[i] < 0)
            ret[i] = 0;
    }
    arena_deinit(&mem);
    return bytes_starts(object, bytes_str("{"));
}
