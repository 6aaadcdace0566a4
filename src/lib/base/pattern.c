#include "lib/base/pattern.h"

#include <string.h>

const char *pattern_strerror(int result)
{
    switch (result) {
    case PATTERN_TOO_LONG:
        return "longer than 255 bytes";
    case PATTERN_TOO_MANY_WORDS:
        return "more than 63 words";
    case PATTERN_WILDCARD:
        return "a topic cannot contain * or #; only patterns can";
    case PATTERN_CONTROL_CHAR:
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
            return PATTERN_CONTROL_CHAR;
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

static bool is_wildcard(struct bytes word)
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
        if (is_wildcard(word))
            return PATTERN_WILDCARD;
        ret->words[ret->words_n++] = word;
    }
    return 0;
}

static size_t find_cluster_suffix(struct bytes text)
{
    size_t i = text.len;

    while (i > 0 && text.data[i - 1] != '@')
        i--;
    return i;
}

int topic_split_remote(struct topic *ret, struct bytes text)
{
    size_t at = find_cluster_suffix(text);
    int bad = at ? topic_split(ret, bytes_of(text.data, at - 1)) : PATTERN_WILDCARD;

    if (!bad)
        ret->cluster = bytes_of(text.data + at, text.len - at);
    return bad;
}

static bool matches_cluster(struct bytes word, struct bytes cluster)
{
    return bytes_equal_str(word, "*") || bytes_equal(word, cluster);
}

bool pattern_strip_cluster(struct bytes text, struct bytes cluster, struct bytes *ret)
{
    size_t at = find_cluster_suffix(text);

    if (!at || !matches_cluster(bytes_of(text.data + at, text.len - at), cluster))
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

        if (any && n > 0 && ret->hash_mask & UINT64_C(1) << (n - 1))
            continue;
        if (n == TOPIC_MAX_WORDS)
            return PATTERN_TOO_MANY_WORDS;
        if (any)
            ret->hash_mask |= UINT64_C(1) << n;
        if (bytes_equal_str(word, "*"))
            ret->star_mask |= UINT64_C(1) << n;
        if (word.len > 0)
            memcpy(ret->text + used, word.data, word.len);
        used += word.len;
        ret->end[n] = (uint8_t)used;
        ret->words_n++;
    }
    ret->cluster_offset = (uint8_t)find_cluster_suffix(bytes_of(ret->text, used));
    return 0;
}

/* Returns the subset of `states` whose pattern word is a literal equal to `word`. */
static uint64_t match_literals(const struct pattern *p, uint64_t states, struct bytes word)
{
    uint64_t same = 0;

    for (uint64_t left = states & ~(p->hash_mask | p->star_mask); left; left &= left - 1) {
        uint32_t i = (uint32_t)__builtin_ctzll(left);
        uint32_t from = i > 0 ? p->end[i - 1] : 0;

        if (i < p->words_n && bytes_equal(bytes_of(p->text + from, p->end[i] - from), word))
            same |= UINT64_C(1) << i;
    }
    return same;
}

/* Removes @CLUSTER from the pattern's last word. Returns false if the suffix is missing or does not match `cluster`. */
static bool strip_cluster(struct pattern *ret, struct bytes cluster)
{
    uint32_t last = ret->words_n - 1u, from = last ? ret->end[last - 1] : 0;
    struct bytes name;

    if (!ret->cluster_offset || ret->cluster_offset <= from)
        return false;
    name = bytes_of(ret->text + ret->cluster_offset, ret->end[last] - ret->cluster_offset);
    if (!matches_cluster(name, cluster))
        return false;
    ret->end[last] = (uint8_t)(ret->cluster_offset - 1);
    struct bytes word = bytes_of(ret->text + from, ret->end[last] - from);

    if (bytes_equal_str(word, "*"))
        ret->star_mask |= UINT64_C(1) << last;
    else if (bytes_equal_str(word, "#") && last && ret->hash_mask & UINT64_C(1) << (last - 1))
        ret->words_n--; /* merge consecutive `#` */
    else if (bytes_equal_str(word, "#"))
        ret->hash_mask |= UINT64_C(1) << last;
    return true;
}

/* Bit i of `states` is set if all pattern words before word i have matched. `#` may match no words, so the state
 * before it also enables the state after it. One shift is enough, because two `#` are never adjacent. */
static bool match_words(const struct pattern *p, const struct topic *t)
{
    uint64_t states = 1;

    states |= (states & p->hash_mask) << 1;
    for (uint32_t i = 0; i < t->words_n && states; i++) {
        uint64_t stay = states & p->hash_mask;

        states = stay | (states & p->star_mask) << 1 | match_literals(p, states, t->words[i]) << 1;
        states |= (states & p->hash_mask) << 1;
    }
    return states & UINT64_C(1) << p->words_n;
}

bool pattern_match(const struct pattern *p, const struct topic *t)
{
    struct pattern stripped;

    if (!t->cluster.len)
        return match_words(p, t);
    if (!p->cluster_offset)
        return false;
    stripped = *p;
    return strip_cluster(&stripped, t->cluster) && match_words(&stripped, t);
}
