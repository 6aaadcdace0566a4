#ifndef KITH_HTTP_TARGET_H
#define KITH_HTTP_TARGET_H
/*
 * The target of a request: its path segments and query parameters, unescaped. Source: RFC 3986; in the query "+" is a
 * space, as in HTML forms. Pure.
 *
 * The whole target is rejected if an escape is invalid, if it decodes to invalid text (core/wire/text.h), or if it
 * exceeds a limit.
 */
#include "lib/base/arena.h"
#include "lib/base/time.h"

#define TARGET_BYTES_MAX    8192 /* no legitimate request is longer */
#define TARGET_SEGMENTS_MAX 16
#define TARGET_PARAMS_MAX   32

struct target_param {
    struct bytes name, value; /* the value is also empty if there is no "=" */
};

struct target {
    /* All data lives in the arena given to target_parse(), sized to fit, because thousands of requests may wait. */
    struct bytes path; /* without the leading slash */
    struct bytes *segments;
    unsigned segments_n;
    bool more_segments; /* the path has more than TARGET_SEGMENTS_MAX segments */
    struct target_param *params;
    unsigned params_n;
};

enum { TARGET_BAD = 1, TARGET_LONG = 2, TARGET_ABSENT = 3 };

/* Returns the path after its first `segments` segments, which must exist. */
struct bytes target_rest(const struct target *t, unsigned segments);

/* Parses the target of a request line, "/a/b?c=d" or "http://host/a/b". Trailing empty segments are dropped. Returns
 * 0, TARGET_BAD or TARGET_LONG. */
int target_parse(struct target *ret, struct bytes raw, struct arena *mem);
/* Upper bound of the arena memory that target_parse() uses. */
size_t target_arena_size(struct bytes raw);

bool target_has(const struct target *t, const char *name);
/* Returns the first value of a parameter. Empty if it is absent. */
struct bytes target_get(const struct target *t, const char *name);
/* Iterates over the values of a parameter. Start with *at = 0. Returns false at the end. */
bool target_next_value(const struct target *t, const char *name, unsigned *at, struct bytes *ret);
/* True if the parameter is present, and neither "0" nor "false". */
bool target_flag(const struct target *t, const char *name);

/* These return 0, TARGET_ABSENT for a missing or empty parameter, or TARGET_BAD. *ret is set only on success. */
int target_number(const struct target *t, const char *name, uint64_t *ret);
int target_duration(const struct target *t, const char *name, kith_time *ret);

/* Parses an unsigned decimal integer. Returns 0 or TARGET_BAD. */
int read_number(struct bytes text, uint64_t *ret);
/* read_duration() parses Go's syntax, which Consul's clients use: "10s", "1m30s", "0.5h", "250ms". Returns 0, or
 * TARGET_BAD if the text is invalid or above READ_DURATION_MAX. */
#define READ_DURATION_MAX (366 * 24 * KITH_HOUR)
int read_duration(struct bytes text, kith_time *ret);

#endif
