#ifndef KITH_STATE_JOURNAL_H
#define KITH_STATE_JOURNAL_H
/*
 * The events that this host has observed, for `kith events`: a ring buffer of the last JOURNAL_MAX entries in memory.
 * The oldest are dropped. Positions keep increasing, so a reader can tell what it missed.
 */
#include "core/wire/wire.h"

#define JOURNAL_MAX 4096

struct journal;

struct journal *journal_new(void);
void journal_free(struct journal *j);
void journal_add(struct journal *j, int64_t at_ms, const char *kind, struct bytes subject,
                 const char *format, ...) __attribute__((format(printf, 5, 6)));

/* journal_add_once() skips an entry that equals one of the latest entries and follows it within this time. Use it
 * for events that several hosts detect concurrently. */
#define JOURNAL_DEDUP_MS 30000
void journal_add_once(struct journal *j, int64_t at_ms, const char *kind, struct bytes subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Both read up to `limit` entries after position `after` into *ret, oldest first, allocated in `mem`. If there are
 * more, journal_read() returns the oldest and journal_read_newest() the newest. */
void journal_read(const struct journal *j, uint64_t after, uint32_t limit, struct events *ret,
                  struct arena *mem);
void journal_read_newest(const struct journal *j, uint64_t after, uint32_t limit,
                         struct events *ret, struct arena *mem);

#endif
