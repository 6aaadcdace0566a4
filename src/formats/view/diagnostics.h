#ifndef KITH_VIEW_DIAGNOSTICS_H
#define KITH_VIEW_DIAGNOSTICS_H
/*
 * What `kith` and the services of its add-ons print on stderr. With -o json an error is an object on a line of its
 * own: {"error": "...", "code": "..."}. The wording may change between releases, but the codes do not:
 * docs/reference/command-line.md lists them.
 */
#include "lib/base/buf.h"

/* Exit statuses. KITH_BROKEN_PIPE means that the reader of the output has exited. It is the status after SIGPIPE
 * (128 + 13). */
enum { KITH_DONE = 0, KITH_FAILED = 1, KITH_USAGE = 2, KITH_BROKEN_PIPE = 141 };

/* Selects JSON or plain text for all later errors. */
void diagnostics_set_json(bool on);
bool diagnostics_is_json(void);

/* Print "kith: ..."; return KITH_FAILED. */
int kith_failed(const char *format, ...) __attribute__((format(printf, 1, 2)));
int kith_failed_with(const char *code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prints a usage error and how to get help. Returns KITH_USAGE. */
int kith_usage_error(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sets the command whose help kith_usage_error() refers to. The string is borrowed. */
void diagnostics_set_command(const char *name);

/* Prints a line of progress information. */
void kith_progress(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints a report of the errors in a file, or nothing if the report is empty. */
void kith_print_file_errors(const struct buf *report);

#endif
