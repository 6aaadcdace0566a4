#include "core/control/host/check_log.h"

#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

/* Entries searched for an equal output, since checks of several roles alternate. */
#define LOOK_BACK 8u

struct output {
    uint16_t references, len;
    uint8_t data[];
};

struct check_entry {
    int64_t at_ms;
    struct output *output;
    uint32_t took_us;
    uint8_t role;
    bool ok;
};

static void unref_output(struct output *o)
{
    assert(!o || o->references > 0);
    if (o && !--o->references)
        mem_free(o);
}

void check_log_deinit(struct check_log *l)
{
    for (uint32_t k = 0; k < l->count; k++)
        unref_output(l->entries[k].output);
    mem_free(l->entries);
    *l = (struct check_log){0};
}

/* 0 is the newest. */
static const struct check_entry *get_recent_entry(const struct check_log *l, uint32_t back)
{
    assert(back < l->count);
    return &l->entries[(l->next + CHECK_LOG_CAPACITY - 1 - back) % CHECK_LOG_CAPACITY];
}

static struct output *intern_output(const struct check_log *l, struct bytes text)
{
    struct output *o;

    for (uint32_t back = 0; back < l->count && back < LOOK_BACK; back++) {
        o = get_recent_entry(l, back)->output;
        if (bytes_equal(bytes_of(o->data, o->len), text)) {
            o->references++;
            return o;
        }
    }
    o = mem_alloc(sizeof(*o) + text.len);
    o->references = 1;
    o->len = (uint16_t)text.len;
    if (text.len)
        memcpy(o->data, text.data, text.len);
    return o;
}

void check_log_add(struct check_log *l, const struct check_record *record)
{
    struct output *output =
        intern_output(l, wire_text_clip(record->output, CHECK_RECORD_OUTPUT_MAX));

    if (!l->entries)
        l->entries = mem_alloc(CHECK_LOG_CAPACITY * sizeof(*l->entries));
    assert(l->next < CHECK_LOG_CAPACITY);
    assert(l->count == CHECK_LOG_CAPACITY || l->next == l->count);
    unref_output(l->entries[l->next].output);
    l->entries[l->next] = (struct check_entry){
        .at_ms = record->at_ms,
        .output = output,
        .took_us = record->duration_us < UINT32_MAX ? (uint32_t)record->duration_us : UINT32_MAX,
        .role = (uint8_t)record->role,
        .ok = record->ok,
    };
    l->next = (l->next + 1) % CHECK_LOG_CAPACITY;
    l->count += l->count < CHECK_LOG_CAPACITY;
}

const struct check_record *check_log_read(const struct check_log *l, struct arena *mem)
{
    struct check_record *all = arena_array(mem, l->count, sizeof(*all));

    for (uint32_t back = 0; back < l->count; back++) {
        const struct check_entry *e = get_recent_entry(l, back);

        all[back] = (struct check_record){
            .at_ms = e->at_ms,
            .role = (enum check_role)e->role,
            .ok = e->ok,
            .duration_us = e->took_us,
            .output = wire_text_sanitize(mem, bytes_of(e->output->data, e->output->len),
                                         CHECK_RECORD_OUTPUT_MAX),
        };
    }
    return all;
}
