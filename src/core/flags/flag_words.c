#include "core/flags/flag_words.h"

#include <string.h>

struct name {
    const char *text;
    size_t len;
    uint64_t hash;
};

static uint64_t load_word(struct flag_words w, uint64_t at)
{
    return at < w.n ? __atomic_load_n(&w.at[at], __ATOMIC_RELAXED) : 0;
}

uint64_t flag_hash(const void *text, size_t len)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((const uint8_t *)text)[i]) * UINT64_C(0x100000001b3);
    return hash;
}

/* SplitMix64's finalizer, so that similar user names land in unrelated buckets. */
static uint64_t mix_hash(uint64_t h)
{
    h = (h ^ h >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    h = (h ^ h >> 27) * UINT64_C(0x94d049bb133111eb);
    return h ^ h >> 31;
}

/* A user has a fixed bucket for each salt, so raising the percentage never removes a user. */
static bool is_in_percentage(const struct name *user, uint64_t salt, uint64_t ppm)
{
    return ppm >= FLAG_PPM || (user->len && mix_hash(user->hash ^ salt) % FLAG_PPM < ppm);
}

static bool text_equals(struct flag_words w, uint64_t value, const struct name *name)
{
    if (load_word(w, value + 1) != name->len)
        return false;
    for (size_t i = 0; i < name->len; i += 8) {
        uint64_t part = load_word(w, value + 2 + i / 8);

        if (memcmp(&part, name->text + i, name->len - i < 8 ? name->len - i : 8) != 0)
            return false;
    }
    return true;
}

/* Also compares the string, because users could choose a name with a colliding hash. */
static bool in_set(struct flag_words w, uint64_t set, const struct name *name)
{
    uint64_t at = set & UINT32_MAX, size = set >> 32, low = 0, high = size;

    if (size == 0 || size > w.n)
        return size == 0;
    while (low < high) {
        uint64_t middle = (low + high) / 2;

        if (load_word(w, at + 2 * middle) < name->hash)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < size && load_word(w, at + 2 * low) == name->hash; low++) {
        if (text_equals(w, load_word(w, at + 2 * low + 1), name))
            return true;
    }
    return false;
}

static bool rule_matches(struct flag_words w, uint64_t rule, const struct name *user,
                         const struct name *service, int64_t now_ms)
{
    return now_ms >= (int64_t)load_word(w, rule + FLAG_RULE_AT_FROM) &&
           now_ms < (int64_t)load_word(w, rule + FLAG_RULE_AT_UNTIL) &&
           in_set(w, load_word(w, rule + FLAG_RULE_AT_SERVICES), service) &&
           in_set(w, load_word(w, rule + FLAG_RULE_AT_USERS), user) &&
           is_in_percentage(user, load_word(w, rule + FLAG_RULE_AT_SALT),
                            load_word(w, rule + FLAG_RULE_AT_NUMBER) >> 32);
}

/* Returns false if the user does not take part in the rollout or experiment. */
static bool choose_arm(struct flag_words w, uint64_t arms, const struct name *user,
                       struct flag_choice *ret)
{
    uint64_t salt = load_word(w, FLAG_AT_SALT);
    bool selected = is_in_percentage(user, salt, load_word(w, FLAG_AT_PPM));

    /* A separate hash, so that raising the percentage changes no user's arm. */
    if (ret->experiment) {
        ret->number = (uint32_t)(mix_hash(user->hash ^ ~salt) % arms);
        return selected && user->len;
    }
    ret->number = selected;
    return selected || user->len;
}

static bool select_value(struct flag_words w, uint64_t value, enum flag_reason reason,
                         struct flag_choice *ret)
{
    uint64_t len = load_word(w, value + 1);

    ret->reason = reason;
    ret->bits = load_word(w, value);
    ret->text_at = (uint32_t)value + 2;
    ret->text_len = (uint32_t)len;
    return value >= FLAG_AT_RULES && value < w.n && len <= UINT32_MAX &&
           value + 2 + (len + 7) / 8 <= w.n;
}

bool flag_is_timed(struct flag_words w)
{
    return (load_word(w, FLAG_AT_HEAD) & FLAG_HEAD_TIMED) != 0;
}

bool flag_choose(struct flag_words w, const struct flag_context *who, struct flag_choice *ret)
{
    uint64_t head = load_word(w, FLAG_AT_HEAD), rules = head >> 8 & 0xff, arms = head >> 16 & 0xff;

    *ret = (struct flag_choice){.kind = (uint8_t)head,
                                .experiment = (head & FLAG_HEAD_EXPERIMENT) != 0};
    if (!rules && !arms)
        return select_value(w, load_word(w, FLAG_AT_VALUE), FLAG_REASON_STATIC, ret);
    struct name user = {who->user, who->user_len, flag_hash(who->user, who->user_len)};
    struct name service = {who->service, who->service_len,
                           flag_hash(who->service, who->service_len)};

    for (uint64_t i = 0; i < rules; i++) {
        uint64_t rule = FLAG_AT_RULES + i * FLAG_RULE_WORDS;

        if (rule_matches(w, rule, &user, &service, who->now_ms)) {
            ret->number = (uint32_t)load_word(w, rule + FLAG_RULE_AT_NUMBER);
            return select_value(w, load_word(w, rule + FLAG_RULE_AT_VALUE), FLAG_REASON_RULE, ret);
        }
    }
    if (arms && arms <= FLAG_ARMS && choose_arm(w, arms, &user, ret))
        return select_value(w, load_word(w, FLAG_AT_ARMS + ret->number), FLAG_REASON_SPLIT, ret);
    ret->number = 0;
    return select_value(w, load_word(w, FLAG_AT_VALUE), FLAG_REASON_DEFAULT, ret);
}

void flag_copy_text(struct flag_words w, const struct flag_choice *choice, char *ret, size_t size)
{
    if (size == 0)
        return;
    size_t len = choice->text_len < size ? choice->text_len : size - 1;

    for (size_t i = 0; i < len; i += 8) {
        uint64_t part = load_word(w, choice->text_at + i / 8);

        memcpy(ret + i, &part, len - i < 8 ? len - i : 8);
    }
    ret[len] = '\0';
}
