#ifndef KITH_DAEMON_LOGS_LOG_SEARCH_H
#define KITH_DAEMON_LOGS_LOG_SEARCH_H
/*
 * Answers one request for an instance's output. The work and the response are bounded: a search that is not finished
 * after LOG_SEARCH_US reports how far it got, and the client continues from there.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"

#define LOG_SEARCH_US         (50 * KITH_MS)
#define LOG_SEARCH_LINE_STEPS 5000000u /* limit for matching a regular expression on one line */

/* `dir` is the run directory. Fills in the result fields of *ret (`offset` and those after it), and allocates in
 * `mem`. */
void log_search(const char *dir, const struct effect_read_log *request, struct event_log_read *ret,
                struct arena *mem);

#endif
