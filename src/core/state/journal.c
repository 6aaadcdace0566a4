#include "core/state/journal.h"

#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <stdarg.h>
#include <string.h>

#define JOURNAL_DEDUP_ENTRIES 64u
#define JOURNAL_GROWTH        128u

/* A single allocation: the three strings are stored consecutively in `bytes`. */
struct journal_entry {
    int64_t at_ms;
    struct bytes kind, subject, text;
    uint8_t bytes[];
};

struct journal {
    struct journal_entry **entries; /* position p has index p % JOURNAL_MAX */
    size_t capacity;                /* grows up to JOURNAL_MAX */
    uint64_t last;                  /* position of the newest entry; 0 if empty */
};

struct journal *journal_new(void)
{
    return mem_alloc(sizeof(struct journal));
}

void journal_free(struct journal *j)
{
    if (!j)
        return;
    for (size_t i = 0; i < j->capacity; i++)
        mem_free(j->entries[i]);
    mem_free(j->entries);
    mem_free(j);
}

static struct bytes copy_string(struct journal_entry *e, size_t *used, struct bytes b)
{
    struct bytes kept = bytes_of(e->bytes + *used, b.len);

    if (b.len > 0)
        memcpy(e->bytes + *used, b.data, b.len);
    *used += b.len;
    return kept;
}

static struct journal_entry *entry_new(struct bytes kind, struct bytes subject, struct bytes text)
{
    struct journal_entry *e = mem_alloc(sizeof(*e) + kind.len + subject.len + text.len);
    size_t used = 0;

    e->kind = copy_string(e, &used, kind);
    e->subject = copy_string(e, &used, subject);
    e->text = copy_string(e, &used, text);
    return e;
}

static bool is_same(const struct journal_entry *a, const struct journal_entry *b)
{
    return bytes_equal(a->kind, b->kind) && bytes_equal(a->subject, b->subject) &&
           bytes_equal(a->text, b->text);
}

static bool is_recent_duplicate(const struct journal *j, const struct journal_entry *e)
{
    for (uint64_t i = 0; i < JOURNAL_DEDUP_ENTRIES && i < j->last; i++) {
        const struct journal_entry *other = j->entries[(j->last - i) % JOURNAL_MAX];

        if (other->at_ms + JOURNAL_DEDUP_MS >= e->at_ms && is_same(other, e))
            return true;
    }
    return false;
}

static void append_entry(struct journal *j, struct journal_entry *e)
{
    size_t at = ++j->last % JOURNAL_MAX;

    if (at >= j->capacity) {
        j->entries =
            mem_grow(j->entries, j->capacity + JOURNAL_GROWTH, sizeof(struct journal_entry *));
        memset(j->entries + j->capacity, 0, JOURNAL_GROWTH * sizeof(struct journal_entry *));
        j->capacity += JOURNAL_GROWTH;
    }
    mem_free(j->entries[at]);
    j->entries[at] = e;
}

__attribute__((format(printf, 4, 0))) static struct journal_entry *
format_entry(int64_t at_ms, const char *kind, struct bytes subject, const char *format,
             va_list args)
{
    struct arena mem = {0};
    struct bytes text = wire_text_format(&mem, EVENT_INFO_TEXT_MAX, format, args);
    struct journal_entry *e =
        entry_new(wire_text_sanitize(&mem, bytes_str(kind), EVENT_INFO_TYPE_MAX),
                  wire_text_sanitize(&mem, subject, EVENT_INFO_SUBJECT_MAX), text);

    e->at_ms = at_ms;
    arena_deinit(&mem);
    return e;
}

void journal_add(struct journal *j, int64_t at_ms, const char *kind, struct bytes subject,
                 const char *format, ...)
{
    va_list args;

    va_start(args, format);
    append_entry(j, format_entry(at_ms, kind, subject, format, args));
    va_end(args);
}

void journal_add_once(struct journal *j, int64_t at_ms, const char *kind, struct bytes subject,
                      const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct journal_entry *e = format_entry(at_ms, kind, subject, format, args);
    va_end(args);
    if (is_recent_duplicate(j, e))
        mem_free(e);
    else
        append_entry(j, e);
}

void journal_read(const struct journal *j, uint64_t after, uint32_t limit, struct events *ret,
                  struct arena *mem)
{
    uint64_t oldest = j->last > JOURNAL_MAX ? j->last - JOURNAL_MAX + 1 : 1;

    if (after > j->last) /* the reader's position predates a restart of this daemon */
        after = 0;
    uint64_t first = after + 1 > oldest ? after + 1 : oldest;
    uint64_t n = j->last + 1 - first;
    if (n > limit)
        n = limit;

    struct event_info *items = arena_array(mem, (size_t)n, sizeof(*items));
    for (uint64_t i = 0; i < n; i++) {
        const struct journal_entry *e = j->entries[(first + i) % JOURNAL_MAX];

        items[i] = (struct event_info){
            .position = first + i,
            .at_ms = e->at_ms,
            .type = arena_bytes(mem, e->kind),
            .subject = arena_bytes(mem, e->subject),
            .text = arena_bytes(mem, e->text),
        };
    }
    *ret = (struct events){.events = items, .events_n = (uint32_t)n, .dropped = first - after - 1};
}

void journal_read_newest(const struct journal *j, uint64_t after, uint32_t limit,
                         struct events *ret, struct arena *mem)
{
    bool more = after <= j->last && j->last - after > limit;

    journal_read(j, more ? j->last - limit : after, limit, ret, mem);
}
