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
void journal_add(struct journal *j, int64_t at_ms, const char *what, struct bytes subject,
                 const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Nothing, when one that says the same is among the last ones and not older than JOURNAL_SAME_MS: of what several hosts
 * find out at once. */
#define JOURNAL_SAME_MS 30000
void journal_add_once(struct journal *j, int64_t at_ms, const char *what, struct bytes subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Entries after position `after`, oldest first, at most `limit`, into `ret` (lists in `mem`): the first of them, or the
 * last when the newest are wanted. */
void journal_read(const struct journal *j, uint64_t after, uint32_t limit, struct events *ret,
                  struct arena *mem);
void journal_read_newest(const struct journal *j, uint64_t after, uint32_t limit,
                         struct events *ret, struct arena *mem);

#endif
