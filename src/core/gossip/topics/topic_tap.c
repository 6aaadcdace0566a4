#include "core/gossip/topics/topic_tap.h"

#include "lib/base/mem.h"

void topic_tap_deinit(struct topic_tap *e)
{
    for (uint32_t i = 0; i < e->texts_n; i++)
        mem_free((void *)(uintptr_t)e->texts[i].data);
    mem_free(e->patterns);
    arena_deinit(&e->mem);
    *e = (struct topic_tap){0};
}

bool topic_tap_set_patterns(struct topic_tap *e, const struct bytes *patterns, size_t n)
{
    size_t same = 0;

    while (same < n && same < e->texts_n && bytes_equal(patterns[same], e->texts[same]))
        same++;
    if (same == n && n == e->texts_n)
        return false;
    topic_tap_deinit(e);
    if (n)
        e->patterns = mem_alloc(INTEREST_PATTERNS_MAX * sizeof(*e->patterns));
    for (size_t i = 0; i < n && i < INTEREST_PATTERNS_MAX; i++) {
        (void)pattern_parse(&e->patterns[i], patterns[i]); /* already validated */
        e->texts[e->texts_n++] =
            bytes_of(mem_copy(patterns[i].data, patterns[i].len), patterns[i].len);
    }
    return true;
}

bool topic_tap_offer(struct topic_tap *e, const struct topic_message *message,
                     const struct topic *topic)
{
    uint32_t i = 0;

    while (i < e->texts_n && !pattern_match(&e->patterns[i], topic))
        i++;
    if (i == e->texts_n || message->abroad)
        return true;
    if (e->messages_n == TOPIC_TAP_MAX)
        return false;
    if (!e->messages_n)
        e->messages = arena_array(&e->mem, TOPIC_TAP_MAX, sizeof(*e->messages));
    struct topic_message *m = &e->messages[e->messages_n++];

    *m = *message;
    m->topic = arena_bytes(&e->mem, m->topic);
    m->payload = arena_bytes(&e->mem, m->payload);
    return true;
}

void topic_tap_clear(struct topic_tap *e)
{
    e->messages_n = 0;
    arena_reset(&e->mem);
}
