#ifndef KITH_SHELL_HISTORY_FILE_H
#define KITH_SHELL_HISTORY_FILE_H
/*
 * The memory-mapped file DATA/history. Its disk space is allocated up front, so later writes never fail. An unreadable
 * file is renamed to history.damaged, and a new one is created. Both are logged.
 */
#include "metrics/store/history.h"

#define HISTORY_FILE_NAME "history"

struct history_file;

/* On failure, logs the reason and returns NULL. */
struct history_file *history_file_open(const char *dir);
void history_file_close(struct history_file *f); /* accepts NULL */
struct history *history_file_content(const struct history_file *f);

/* Removes the mapped pages from this process's resident set. No data is lost. */
void history_file_release_pages(const struct history_file *f);

#endif
