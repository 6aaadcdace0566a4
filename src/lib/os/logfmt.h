#ifndef KITH_SHELL_LOGFMT_H
#define KITH_SHELL_LOGFMT_H
/* The log lines of runc, skopeo and umoci: time="..." level=fatal msg="no such image" */
#include <stddef.h>

/* Replaces the line in place with the value of `msg`, and returns it. A line without `msg` is unchanged. */
char *logfmt_message(char *line);

/* Prepares a line of standard error for display, in place. Removes the query strings of URLs, which may be credentials.
 * If it does not fit in `size` (16 or more), removes its middle, because the cause of an error comes last. */
void logfmt_shorten(char *line, size_t size);

#endif
