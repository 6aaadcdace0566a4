#include "daemon/transfer/file_check.h"

#include "lib/os/log.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/writable_files.h"

void file_check_run(struct buf *out, const char *dir, const char *data,
                    const struct effect_move_data *e)
{
    struct modified_file files[MOUNT_REPORT_FILES_MAX_ITEMS];
    struct mount_report report = {.files = files};
    struct arena mem = {0};

    if (e->pass == DATA_PASS_CLOSE_FILES)
        writable_files_prune(dir, data, WRITABLE_FILES_ALL, &mem);
    report.files_n = writable_files_list_slot(dir, data, files, MOUNT_REPORT_FILES_MAX_ITEMS, &mem);
    if (report.files_n) {
        struct lineage_found found;
        struct buf why = {0};

        /* A full disk must not prevent the pin. The next start then reports the missing stamp. */
        if (lineage_prepare(dir, &(struct lineage_want){.instance = e->lineage}, &found, &why) != 0)
            log_line(LOG_WARN_, "%s", buf_cstr(&why));
        report.lineage = found.data;
        mount_report_encode(out, &report);
        buf_deinit(&why);
    }
    arena_deinit(&mem);
}
