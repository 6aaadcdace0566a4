#include "core/gossip/topics/topic_tap.h"

#include "lib/base/mem.h"

void topic_tap_deinit(struct topic_tap *tap)
{
    for (uint32_t i = 0; i < tap->texts_n; i++)
        mem_free((void *)(uintptr_t)tap->texts[i].data);
    mem_free(tap->patterns);
    arena_deinit(&tap->mem);
    *tap = (struct topic_tap){0};
}

bool topic_tap_set_patterns(struct topic_tap *tap, const struct bytes *patterns, size_t n)
{
    size_t same = 0;

    while (same < n && same < tap->texts_n && bytes_equal(patterns[same], tap->texts[same]))
        same++;
    if (same == n && n == tap->texts_n)
        return false;
    topic_tap_deinit(tap);
    if (n)
        tap->patterns = mem_alloc(INTEREST_PATTERNS_MAX * sizeof(*tap->patterns));
    for (size_t i = 0; i < n && i < INTEREST_PATTERNS_MAX; i++) {
        (void)pattern_parse(&tap->patterns[i], patterns[i]); /* already validated */
        tap->texts[tap->texts_n++] =
            bytes_of(mem_copy(patterns[i].data, patterns[i].len), patterns[i].len);
    }
    return true;
}

bool topic_tap_capture(struct topic_tap *tap, const struct topic_message *message,
                       const struct topic *topic)
{
    uint32_t i = 0;

    while (i < tap->texts_n && !pattern_match(&tap->patterns[i], topic))
        i++;
    if (i == tap->texts_n || message->remote)
        return true;
    if (tap->messages_n == TOPIC_TAP_MAX)
        return false;
    if (!tap->messages_n)
        tap->messages = arena_array(&tap->mem, TOPIC_TAP_MAX, sizeof(*tap->messages));
    struct topic_message *m = &tap->messages[tap->messages_n++];

    *m = *message;
    m->topic = arena_bytes(&tap->mem, m->topic);
    m->payload = arena_bytes(&tap->mem, m->payload);
    return true;
}

void topic_tap_clear(struct topic_tap *tap)
{
    tap->messages_n = 0;
    arena_reset(&tap->mem);
}
