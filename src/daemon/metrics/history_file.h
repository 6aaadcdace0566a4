#ifndef KITH_SHELL_HISTORY_FILE_H
#define KITH_SHELL_HISTORY_FILE_H
/*
 * The file DATA/history, mapped: its place on the disk is taken at once, so that writing to it never fails later. One
 * that cannot be read is set aside as history.damaged, and another begun; both are said in the log.
 */
#include "metrics/store/history.h"

#define HISTORY_FILE_NAME "history"

struct history_file;

struct history_file *
history_file_open(const char *folder);           /* NULL: not possible, and the log says why */
void history_file_close(struct history_file *f); /* NULL: nothing */
struct history *history_file_content(const struct history_file *f);

/* Pages that were used are no longer counted as this process's memory; nothing of them is lost. */
void history_file_rest(const struct history_file *f);

#endif
