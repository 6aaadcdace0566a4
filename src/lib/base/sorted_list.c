#include "lib/base/sorted_list.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#define GUESSES   5u /* before a search falls back to bisection */
#define NEAR      4u /* most searches end this close to the first estimate */
#define SHEET_MIN 4u
#define SHEET_STEP                                                                                 \
    8u /* Growth step of a large chunk, and the spare capacity of each half after a split. */

void sorted_list_deinit(struct sorted_list *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        mem_free(s->sheets[i].at);
    mem_free(s->sheets);
    *s = (struct sorted_list){0};
}

static bool begins_before(const struct sheet *sheet, const struct sorted_list_rule *rule,
                          const void *key)
{
    if (rule->order && (sheet->first != *(const uint64_t *)key || !rule->compare))
        return sheet->first < *(const uint64_t *)key;
    return rule->compare(sheet->at[0], key) < 0;
}

/* Returns the last chunk whose first element is less than the key, or 0. The lower bound is in that chunk, or starts
 * the next. */
static uint32_t find_sheet(const struct sorted_list *s, const struct sorted_list_rule *rule,
                           const void *key)
{
    uint32_t low = 0, high = s->n; /* chunks below `low` begin before the key */

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (begins_before(&s->sheets[mid], rule, key))
            low = mid + 1;
        else
            high = mid;
    }
    return low > 0 ? low - 1 : 0;
}

static uint32_t find_compared(const struct sheet *sheet, const struct sorted_list_rule *rule,
                              const void *key)
{
    uint32_t low = 0, high = sheet->n;

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (rule->compare(sheet->at[mid], key) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

/* Estimates the key's index among n elements whose sort keys are spread evenly between `from` and `to`. */
static uint32_t guess(uint64_t key, uint64_t from, uint64_t to, uint32_t n)
{
    uint64_t gap = (to - from) / n; /* mean distance between neighbours */

    if (gap == 0)
        return n / 2;
    uint64_t at = key > from ? (key - from) / gap : 0;

    return at < n ? (uint32_t)at : n - 1;
}

/* Lets the cache misses of a search overlap instead of occurring one after another. */
static void fetch_near(const struct sheet *sheet, uint32_t at)
{
    for (uint32_t i = at > NEAR ? at - NEAR : 0; i <= at + NEAR && i < sheet->n; i++)
        __builtin_prefetch(sheet->at[i]);
}

/* Interpolation search: most sort keys are hashes, and so are spread evenly, and each step costs a cache line. After
 * a hit, the next estimate is the neighbouring element, which ends the search. */
static uint32_t find_ordered(const struct sheet *sheet, const struct sorted_list_rule *rule,
                             const void *wanted, uint64_t end)
{
    uint64_t from = sheet->first, to = end, key = *(const uint64_t *)wanted;
    uint32_t low = 0, high = sheet->n;

    for (unsigned step = 0; low < high; step++) {
        uint32_t mid = low + (step < GUESSES ? guess(key, from, to, high - low) : (high - low) / 2);

        if (step == 0)
            fetch_near(sheet, mid);
        uint64_t at = rule->order(sheet->at[mid]);

        if (at < key || (at == key && rule->compare && rule->compare(sheet->at[mid], wanted) < 0)) {
            low = mid + 1;
            from = at;
        } else {
            high = mid;
            to = at;
        }
    }
    return low;
}

struct sorted_list_place sorted_list_from(const struct sorted_list *s,
                                          const struct sorted_list_rule *rule, const void *key)
{
    if (s->n == 0)
        return (struct sorted_list_place){0};
    uint32_t i = find_sheet(s, rule, key);
    const struct sheet *sheet = &s->sheets[i];
    uint64_t end = i + 1 < s->n ? sheet[1].first : UINT64_MAX;
    uint32_t at =
        rule->order ? find_ordered(sheet, rule, key, end) : find_compared(sheet, rule, key);

    /* The end of a chunk is equivalent to the start of the next. */
    return (struct sorted_list_place){.sheet = i, .at = at};
}

void *sorted_list_at(const struct sorted_list *s, struct sorted_list_place place)
{
    if (place.sheet < s->n && place.at == s->sheets[place.sheet].n)
        place = (struct sorted_list_place){.sheet = place.sheet + 1};
    return place.sheet < s->n ? s->sheets[place.sheet].at[place.at] : NULL;
}

struct sorted_list_place sorted_list_next(const struct sorted_list *s,
                                          struct sorted_list_place place)
{
    if (place.at == s->sheets[place.sheet].n)
        place = (struct sorted_list_place){.sheet = place.sheet + 1};
    return (struct sorted_list_place){.sheet = place.sheet, .at = place.at + 1};
}

/* Inserts an empty chunk at index i. */
static struct sheet *open_sheet(struct sorted_list *s, uint32_t i, uint32_t cap)
{
    if (s->n == s->cap) {
        assert(s->cap < UINT32_MAX / 2);
        s->cap = s->cap ? s->cap + s->cap / 4 + 1 : 1;
        s->sheets = mem_grow(s->sheets, s->cap, sizeof(*s->sheets));
    }
    memmove(&s->sheets[i + 1], &s->sheets[i], (s->n - i) * sizeof(*s->sheets));
    s->n++;
    s->sheets[i] = (struct sheet){.at = mem_grow(NULL, cap, sizeof(*s->sheets[i].at)), .cap = cap};
    return &s->sheets[i];
}

static void note_first(struct sheet *sheet, const struct sorted_list_rule *rule)
{
    if (rule->order && sheet->n > 0)
        sheet->first = rule->order(sheet->at[0]);
}

static uint64_t number_of(const struct sorted_list_rule *rule, const void *element)
{
    return rule->number ? rule->number(element) : 0;
}

static void resize(struct sheet *sheet, uint32_t cap)
{
    sheet->cap = cap;
    sheet->at = mem_grow(sheet->at, cap, sizeof(*sheet->at));
}

static uint32_t next_cap(uint32_t cap)
{
    uint32_t next = cap < SORTED_LIST_MAX / 2 ? cap * 5 / 3 : cap + SHEET_STEP;

    return next < SORTED_LIST_MAX ? next : SORTED_LIST_MAX;
}

/* Moves the elements from index `keep` on into a new chunk. */
static void split(struct sorted_list *s, const struct sorted_list_rule *rule, uint32_t i,
                  uint32_t keep)
{
    uint32_t rest = s->sheets[i].n - keep;
    struct sheet *right = open_sheet(s, i + 1, rest + SHEET_STEP), *left = &s->sheets[i];

    right->n = rest;
    memcpy(right->at, left->at + keep, right->n * sizeof(*right->at));
    left->n = keep;
    for (uint32_t k = 0; k < right->n; k++)
        right->sum ^= number_of(rule, right->at[k]);
    left->sum ^= right->sum;
    note_first(right, rule);
    resize(left, keep + SHEET_STEP);
}

/* Makes space for an insertion into a full chunk, and returns the adjusted position. */
static struct sorted_list_place make_room(struct sorted_list *s,
                                          const struct sorted_list_rule *rule,
                                          struct sorted_list_place place)
{
    struct sheet *sheet = &s->sheets[place.sheet];

    if (sheet->cap < SORTED_LIST_MAX) {
        resize(sheet, next_cap(sheet->cap));
        return place;
    }
    if (place.at == sheet->n) { /* ascending inserts: leave this chunk full */
        open_sheet(s, place.sheet + 1, SORTED_LIST_MAX);
        return (struct sorted_list_place){.sheet = place.sheet + 1};
    }
    uint32_t keep = sheet->n / 2;

    split(s, rule, place.sheet, keep);
    return place.at <= keep
               ? place
               : (struct sorted_list_place){.sheet = place.sheet + 1, .at = place.at - keep};
}

void sorted_list_put(struct sorted_list *s, const struct sorted_list_rule *rule,
                     struct sorted_list_place place, void *element)
{
    if (s->n == 0)
        open_sheet(s, 0, SHEET_MIN);
    if (s->sheets[place.sheet].n == s->sheets[place.sheet].cap)
        place = make_room(s, rule, place);
    struct sheet *sheet = &s->sheets[place.sheet];

    memmove(&sheet->at[place.at + 1], &sheet->at[place.at],
            (sheet->n - place.at) * sizeof(*sheet->at));
    sheet->at[place.at] = element;
    sheet->n++;
    sheet->sum ^= number_of(rule, element);
    if (place.at == 0)
        note_first(sheet, rule);
    s->count++;
}

static struct sorted_list_place settled(const struct sorted_list *s, struct sorted_list_place place)
{
    if (place.at == s->sheets[place.sheet].n)
        place = (struct sorted_list_place){.sheet = place.sheet + 1};
    assert(place.sheet < s->n);
    return place;
}

void sorted_list_replace(struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place place, void *element)
{
    place = settled(s, place);
    struct sheet *sheet = &s->sheets[place.sheet];

    sheet->sum ^= number_of(rule, sheet->at[place.at]) ^ number_of(rule, element);
    sheet->at[place.at] = element;
    if (place.at == 0)
        note_first(sheet, rule);
}

static void close_sheet(struct sorted_list *s, uint32_t i)
{
    mem_free(s->sheets[i].at);
    s->n--;
    memmove(&s->sheets[i], &s->sheets[i + 1], (s->n - i) * sizeof(*s->sheets));
}

/* Merges a small chunk into its predecessor, if the result is at most three quarters full. */
static void join_left(struct sorted_list *s, uint32_t i)
{
    struct sheet *sheet = &s->sheets[i], *left = i > 0 ? sheet - 1 : NULL;

    if (!left || left->n + sheet->n > SORTED_LIST_MAX / 4 * 3)
        return;
    if (left->cap < SORTED_LIST_MAX)
        resize(left, SORTED_LIST_MAX);
    memcpy(left->at + left->n, sheet->at, sheet->n * sizeof(*sheet->at));
    left->n += sheet->n;
    left->sum ^= sheet->sum;
    close_sheet(s, i);
}

void sorted_list_take(struct sorted_list *s, const struct sorted_list_rule *rule,
                      struct sorted_list_place place)
{
    place = settled(s, place);
    struct sheet *sheet = &s->sheets[place.sheet];

    sheet->sum ^= number_of(rule, sheet->at[place.at]);
    sheet->n--;
    s->count--;
    memmove(&sheet->at[place.at], &sheet->at[place.at + 1],
            (sheet->n - place.at) * sizeof(*sheet->at));
    if (place.at == 0)
        note_first(sheet, rule);
    if (sheet->n == 0)
        close_sheet(s, place.sheet);
    else if (sheet->n <= SORTED_LIST_MAX / 4)
        join_left(s, place.sheet);
}

uint64_t sorted_list_sum(const struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place from, struct sorted_list_place to,
                         size_t *ret_count)
{
    uint64_t sum = 0;

    *ret_count = 0;
    while (from.sheet < s->n &&
           (from.sheet < to.sheet || (from.sheet == to.sheet && from.at < to.at))) {
        const struct sheet *sheet = &s->sheets[from.sheet];
        uint32_t end = from.sheet < to.sheet ? sheet->n : to.at;

        if (from.at == 0 && end == sheet->n) {
            sum ^= sheet->sum;
        } else {
            for (uint32_t k = from.at; k < end; k++)
                sum ^= number_of(rule, sheet->at[k]);
        }
        *ret_count += end - from.at;
        from = (struct sorted_list_place){.sheet = from.sheet + 1};
    }
    return sum;
}
