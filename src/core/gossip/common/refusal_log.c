#include "core/gossip/common/refusal_log.h"

#include "lib/base/buf.h"

#include <stdarg.h>

/* Longer messages are truncated. */
#define TEXT_MAX 400

static const char *const names[REFUSAL_COUNT] = {
    [REFUSAL_GARBAGE] = "garbage", [REFUSAL_PAYLOAD] = "payload", [REFUSAL_KEY] = "key",
    [REFUSAL_REVOKED] = "revoked", [REFUSAL_SENDER] = "sender",   [REFUSAL_CLONE] = "clone",
    [REFUSAL_VERB] = "verb",       [REFUSAL_HELLO] = "hello",     [REFUSAL_RATE] = "rate",
    [REFUSAL_OWNER] = "owner",     [REFUSAL_ROW] = "row",         [REFUSAL_FUTURE_ROW] = "ahead",
};

const char *refusal_name(enum refusal why)
{
    return names[why];
}

/* FNV-1a. A collision only makes two sources share a rate limit. */
static uint64_t hash_bytes(uint64_t h, const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++)
        h = (h ^ data[i]) * UINT64_C(0x100000001b3);
    return h;
}

static uint64_t make_key(enum refusal why, struct bytes from, const char *format)
{
    uint8_t reason = (uint8_t)why;
    uint64_t h = hash_bytes(UINT64_C(0xcbf29ce484222325), &reason, 1);
    struct bytes text = bytes_str(format);

    h = hash_bytes(h, from.data, from.len);
    return hash_bytes(h, text.data, text.len);
}

/* Returns the entry if a line may be logged now, or NULL if it is rate-limited or the table is full. */
static struct refusal_log_entry *claim_entry(struct refusal_log *rl, uint64_t key, kith_time now_us)
{
    struct refusal_log_entry *oldest = NULL;

    for (uint32_t i = 0; i < rl->entries_n; i++) {
        struct refusal_log_entry *e = &rl->entries[i];
        if (e->key == key) {
            if (e->next_log_us <= now_us)
                return e;
            e->suppressed++;
            return NULL;
        }
        if (!oldest || e->next_log_us < oldest->next_log_us)
            oldest = e;
    }
    if (rl->entries_n < REFUSAL_LOG_MAX)
        oldest = &rl->entries[rl->entries_n++];
    else if (oldest->next_log_us > now_us) {
        rl->unlogged++;
        return NULL;
    }
    *oldest = (struct refusal_log_entry){.key = key};
    return oldest;
}

__attribute__((format(printf, 5, 0))) static void log_throttled(struct refusal_log *rl,
                                                                struct turn *t, enum refusal why,
                                                                struct bytes from,
                                                                const char *format, va_list args)
{
    struct refusal_log_entry *entry = claim_entry(rl, make_key(why, from, format), t->now_us);
    if (!entry)
        return;

    struct buf message = {0};
    buf_vprintf(&message, format, args);
    if (message.len > TEXT_MAX)
        message.len = TEXT_MAX;
    const char *text = buf_cstr(&message);
    if (from.len == 0)
        from = bytes_str("somebody");
    if (entry->suppressed > 0)
        effect_log(t->out, LOG_WARN_, BYTES_FMT ": %s (repeated %llu more times)", BYTES_ARG(from),
                   text, (unsigned long long)entry->suppressed);
    else
        effect_log(t->out, LOG_WARN_, BYTES_FMT ": %s", BYTES_ARG(from), text);
    buf_deinit(&message);
    entry->suppressed = 0;
    entry->next_log_us = t->now_us + REFUSAL_LOG_INTERVAL;
}

void refusal_log_count(struct refusal_log *rl, enum refusal why)
{
    rl->refused[why]++;
}

void refusal_log_write(struct refusal_log *rl, struct turn *t, enum refusal why, struct bytes from,
                       const char *format, ...)
{
    va_list args;
    va_start(args, format);
    log_throttled(rl, t, why, from, format, args);
    va_end(args);
}

void refusal_log_record(struct refusal_log *rl, struct turn *t, enum refusal why, struct bytes from,
                        const char *format, ...)
{
    va_list args;
    refusal_log_count(rl, why);
    va_start(args, format);
    log_throttled(rl, t, why, from, format, args);
    va_end(args);
}
