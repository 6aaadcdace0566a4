#ifndef KITH_OS_SYSTEM_TOOL_H
#define KITH_OS_SYSTEM_TOOL_H
/* Finds and runs the administrative programs of this host, for callers that parse their output. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* Searches $PATH and the sbin directories. Returns NULL if the program is not installed. */
const char *system_tool_find(const char *name, struct arena *mem);

/* Splits `command` at its spaces, runs it in the C locale, and returns its output. If it fails, returns NULL and
 * appends the reason to `why`, which may be NULL. */
const char *system_tool_run(const char *command, struct arena *mem, struct buf *why);

#endif
