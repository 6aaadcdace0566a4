#include "lib/base/nearest.h"

#include <string.h>

/* Keys are short, so longer words get no suggestion. */
#define MAX_WORD_LEN 32

static size_t min3(size_t a, size_t b, size_t c)
{
    size_t least = a < b ? a : b;

    return least < c ? least : c;
}

/* Optimal string alignment distance. Only the last three rows of the dynamic programming table are kept. */
static size_t edit_distance(struct bytes a, struct bytes b)
{
    size_t rows[3][MAX_WORD_LEN + 1];
    size_t *before = rows[0], *last = rows[1], *row = rows[2];

    for (size_t k = 0; k <= b.len; k++)
        last[k] = k;
    for (size_t i = 1; i <= a.len; i++) {
        row[0] = i;
        for (size_t k = 1; k <= b.len; k++) {
            bool same = a.data[i - 1] == b.data[k - 1];

            row[k] = min3(last[k] + 1, row[k - 1] + 1, last[k - 1] + !same);
            if (i > 1 && k > 1 && a.data[i - 1] == b.data[k - 2] && a.data[i - 2] == b.data[k - 1])
                row[k] = min3(row[k], before[k - 2] + 1, row[k]);
        }
        size_t *free_row = before;

        before = last;
        last = row;
        row = free_row;
    }
    return last[b.len];
}

const char *nearest_word(struct bytes word, const char *const *words, size_t count)
{
    const char *best = NULL;
    size_t best_distance = 3;

    if (word.len > MAX_WORD_LEN)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        size_t len = strlen(words[i]);
        size_t d = len <= MAX_WORD_LEN ? edit_distance(word, bytes_of(words[i], len)) : len;
        bool wins_tie = best && d == best_distance && bytes_starts(bytes_str(words[i]), word) &&
                        !bytes_starts(bytes_str(best), word);

        if ((d < best_distance || wins_tie) && 3 * d <= len + 1) {
            best = words[i];
            best_distance = d;
        }
    }
    return best;
}
