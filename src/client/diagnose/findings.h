#ifndef KITH_DIAGNOSE_FINDINGS_H
#define KITH_DIAGNOSE_FINDINGS_H
/* The results of the checks of `kith status` and `kith doctor`, and their output. A zeroed struct findings is empty. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <jansson.h>

enum finding_level { FINDING_OK, FINDING_SKIPPED, FINDING_WARNING, FINDING_FAILED };

struct finding {
    enum finding_level level;
    const char *check;
    struct bytes text, advice; /* valid UTF-8; the advice may be empty */
};

struct findings {
    struct finding *items;
    uint32_t count, warnings, failures;
    struct arena mem; /* checks may use it for their temporary strings */
};

void findings_deinit(struct findings *f);

/* `check` is a constant. `advice` says what to do, or is NULL. */
void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *advice, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Formats the argument `advice`. */
#define FINDINGS_ADVICE(f, ...) arena_printf(&(f)->mem, __VA_ARGS__)

/* One or two lines for each finding, and a summary. */
void findings_print(struct buf *out, const struct findings *f);
json_t *findings_json(const struct findings *f);

#endif
