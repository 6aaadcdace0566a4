#include "lib/base/pattern.h"

#include <string.h>

const char *pattern_problem(int result)
{
    switch (result) {
    case PATTERN_TOO_LONG:
        return "longer than 255 bytes";
    case PATTERN_TOO_MANY_WORDS:
        return "more than 63 words";
    case PATTERN_WILD:
        return "a topic cannot contain * or #; only patterns can";
    case PATTERN_BYTES:
        return "has a control character";
    default:
        return NULL;
    }
}

static bool is_separator(uint8_t ch)
{
    return ch == '.' || ch == '/';
}

static int check_bytes(struct bytes text)
{
    if (text.len > TOPIC_MAX_BYTES)
        return PATTERN_TOO_LONG;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < 0x20 || text.data[i] == 0x7f)
            return PATTERN_BYTES;
    }
    return 0;
}

/* Reads the word at *at, and advances *at past its separator. Returns false at the end. A trailing separator is
 * followed by an empty word, so the end is at len + 1. */
static bool next_word(struct bytes text, size_t *at, struct bytes *ret)
{
    size_t from = *at, to = from;

    if (text.len == 0 || from > text.len)
        return false;
    while (to < text.len && !is_separator(text.data[to]))
        to++;
    *ret = bytes_of(text.data + from, to - from);
    *at = to + 1;
    return true;
}

static bool is_wild(struct bytes word)
{
    return bytes_equal_str(word, "*") || bytes_equal_str(word, "#");
}

int topic_split(struct topic *ret, struct bytes text)
{
    int bad = check_bytes(text);
    struct bytes word;
    size_t at = 0;

    ret->words_n = 0;
    ret->cluster = (struct bytes){0};
    if (bad)
        return bad;
    while (next_word(text, &at, &word)) {
        if (ret->words_n == TOPIC_MAX_WORDS)
            return PATTERN_TOO_MANY_WORDS;
        if (is_wild(word))
            return PATTERN_WILD;
        ret->words[ret->words_n++] = word;
    }
    return 0;
}

static size_t last_at(struct bytes text)
{
    size_t i = text.len;

    while (i > 0 && text.data[i - 1] != '@')
        i--;
    return i;
}

int topic_split_remote(struct topic *ret, struct bytes text)
{
    size_t at = last_at(text);
    int bad = at ? topic_split(ret, bytes_of(text.data, at - 1)) : PATTERN_WILD;

    if (!bad)
        ret->cluster = bytes_of(text.data + at, text.len - at);
    return bad;
}

static bool names_cluster(struct bytes word, struct bytes cluster)
{
    return bytes_equal_str(word, "*") || bytes_equal(word, cluster);
}

bool pattern_of_cluster(struct bytes text, struct bytes cluster, struct bytes *ret)
{
    size_t at = last_at(text);

    if (!at || !names_cluster(bytes_of(text.data + at, text.len - at), cluster))
        return false;
    *ret = bytes_of(text.data, at - 1);
    return true;
}

int pattern_parse(struct pattern *ret, struct bytes text)
{
    int bad = check_bytes(text);
    struct bytes word;
    size_t at = 0, used = 0;

    *ret = (struct pattern){0};
    if (bad)
        return bad;
    while (next_word(text, &at, &word)) {
        bool any = bytes_equal_str(word, "#");
        uint32_t n = ret->words_n;

        if (any && n > 0 && ret->any & UINT64_C(1) << (n - 1))
            continue;
        if (n == TOPIC_MAX_WORDS)
            return PATTERN_TOO_MANY_WORDS;
        if (any)
            ret->any |= UINT64_C(1) << n;
        if (bytes_equal_str(word, "*"))
            ret->one |= UINT64_C(1) << n;
        if (word.len > 0)
            memcpy(ret->text + used, word.data, word.len);
        used += word.len;
        ret->end[n] = (uint8_t)used;
        ret->words_n++;
    }
    ret->at = (uint8_t)last_at(bytes_of(ret->text, used));
    return 0;
}

/* Returns the subset of `states` whose pattern word is a literal equal to `word`. */
static uint64_t literal(const struct pattern *p, uint64_t at, struct bytes word)
{
    uint64_t same = 0;

    for (uint64_t left = at & ~(p->any | p->one); left; left &= left - 1) {
        uint32_t i = (uint32_t)__builtin_ctzll(left);
        uint32_t from = i > 0 ? p->end[i - 1] : 0;

        if (i < p->words_n && bytes_equal(bytes_of(p->text + from, p->end[i] - from), word))
            same |= UINT64_C(1) << i;
    }
    return same;
}

/* Removes @CLUSTER from the pattern's last word. Returns false if the suffix is missing or does not match `cluster`. */
static bool cut(struct pattern *ret, struct bytes cluster)
{
    uint32_t last = ret->words_n - 1u, from = last ? ret->end[last - 1] : 0;
    struct bytes name;

    if (!ret->at || ret->at <= from)
        return false;
    name = bytes_of(ret->text + ret->at, ret->end[last] - ret->at);
    if (!names_cluster(name, cluster))
        return false;
    ret->end[last] = (uint8_t)(ret->at - 1);
    struct bytes word = bytes_of(ret->text + from, ret->end[last] - from);

    if (bytes_equal_str(word, "*"))
        ret->one |= UINT64_C(1) << last;
    else if (bytes_equal_str(word, "#") && last && ret->any & UINT64_C(1) << (last - 1))
        ret->words_n--; /* merge consecutive `#` */
    else if (bytes_equal_str(word, "#"))
        ret->any |= UINT64_C(1) << last;
    return true;
}

/* Bit i of `states` is set if all pattern words before word i have matched. `#` may match no words, so the state
 * before it also enables the state after it. One shift is enough, because two `#` are never adjacent. */
static bool match(const struct pattern *p, const struct topic *t)
{
    uint64_t at = 1;

    at |= (at & p->any) << 1;
    for (uint32_t i = 0; i < t->words_n && at; i++) {
        uint64_t stay = at & p->any;

        at = stay | (at & p->one) << 1 | literal(p, at, t->words[i]) << 1;
        at |= (at & p->any) << 1;
    }
    return at & UINT64_C(1) << p->words_n;
}

bool pattern_match(const struct pattern *p, const struct topic *t)
{
    struct pattern here;

    if (!t->cluster.len)
        return match(p, t);
    if (!p->at)
        return false;
    here = *p;
    return cut(&here, t->cluster) && match(&here, t);
}
