#ifndef KITH_TRANSFER_FILE_CHECK_H
#define KITH_TRANSFER_FILE_CHECK_H
/* Carries out DATA_PASS_CHECK_FILES and DATA_PASS_CLOSE_FILES for core/control/host/file_watch.h. */
#include "core/wire/effect.h"

/* Appends a mount_report if the slot's directory `dir` has modified files. `data` is the daemon's directory. */
void file_check_run(struct buf *out, const char *dir, const char *data,
                    const struct effect_move_data *e);

#endif
