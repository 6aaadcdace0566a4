#ifndef KITH_CONTROL_WARNINGS_H
#define KITH_CONTROL_WARNINGS_H
/* The text of a response is an outcome, followed by any number of "; warning: ...". Its length is limited. */
#include "lib/base/arena.h"
#include "lib/base/bytes.h"

/* Returns `text`, or a copy in `mem` of at most `max` bytes that keeps whole warnings and counts the others. A long
 * outcome is cut. `max` must leave room for that count, which takes up to 50 bytes. */
struct bytes warnings_fit(struct bytes text, size_t max, struct arena *mem);

#endif
