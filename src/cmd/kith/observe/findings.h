#ifndef KITH_CMD_KITH_FINDINGS_H
#define KITH_CMD_KITH_FINDINGS_H
/* The results of `kith status` and `kith doctor`: lines for people, or one object for programs. */
#include "cmd/kith/kith.h"

#include <jansson.h>

enum finding_level { FINDING_OK, FINDING_SKIPPED, FINDING_WARNING, FINDING_FAILED };

struct findings { /* all but `k` zeroed at first */
    struct kith *k;
    json_t *all;
    uint32_t warnings, failures;
};

/* `advice` says what to do, or is NULL. */
void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *advice, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/* Prints and frees them. KITH_FAILED if a check has failed. */
int findings_print(struct findings *f);

#endif
