#include "daemon/logs/log_inventory.h"

#include "lib/base/mem.h"
#include "workload/runtime/outlog_files.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct stored_logs log_inventory_list(const char *run, struct arena *mem)
{
    struct dirent **names;
    int count = scandir(run, &names, NULL, alphasort);
    struct stored_logs all = {0};

    if (count < 0)
        return all;
    all.items = arena_array(mem, (size_t)count, sizeof(*all.items));
    for (int i = 0; i < count; i++) {
        struct stored_log *log = &all.items[all.count];
        char intent[RUNDIR_PATH_MAX];

        if (ulid_parse(&log->instance, bytes_str(names[i]->d_name)) == 0 &&
            rundir_path(intent, run, names[i]->d_name, "intent")) {
            log->dir = arena_printf(mem, "%s/%s", run, names[i]->d_name);
            /* An instance counts as running while its `intent` file exists. */
            log->running = access(intent, F_OK) == 0;
            (void)rundir_read_source(log->dir, &log->source, mem);
            all.count++;
        }
        free(names[i]);
    }
    free(names);
    return all;
}

bool log_inventory_measure(struct stored_log *log)
{
    int dir_fd = open(log->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;

    if (dir_fd < 0)
        return false;
    struct outlog_segments s = outlog_segments_list(dir_fd);

    if (s.count > 0) {
        log->first_ms = s.items[0].first_ms;
        log->oldest_end_ms = s.items[0].last_ms;
        log->last_ms = s.items[s.count - 1].last_ms;
    } else if (fstat(dir_fd, &st) == 0) {
        log->first_ms = log->oldest_end_ms = log->last_ms = st.st_mtim.tv_sec * 1000;
    }
    for (size_t i = 0; i < s.count; i++) {
        log->bytes += s.items[i].len;
        log->disk_bytes += outlog_segment_disk_bytes(&s.items[i]);
    }
    mem_free(s.items);
    close(dir_fd);
    return s.count > 0;
}
