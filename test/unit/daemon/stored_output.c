#include "test.h"

#include "rig.h"
#include "stored_output.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

int stored_setup(void **state)
{
    *state = rig_temp_dir();
    return 0;
}

int stored_teardown(void **state)
{
    rig_remove(*state);
    free(*state);
    return 0;
}

struct ulid stored_id(unsigned n)
{
    const uint8_t bytes[sizeof(struct ulid)] = {1, [14] = (uint8_t)(n >> 8), [15] = (uint8_t)n};
    struct ulid id;

    memcpy(&id, bytes, sizeof(id));
    return id;
}

const char *stored_dir(const char *run, unsigned n)
{
    static char dir[RUNDIR_PATH_MAX];
    struct ulid id = stored_id(n);

    assert_true(rundir_path(dir, run, ulid_text(&id).s, NULL));
    return dir;
}

struct outlog *stored_open(const char *run, unsigned n, const struct run_source *source)
{
    const char *dir = stored_dir(run, n);
    struct buf file = {0};

    (void)mkdir(dir, 0700);
    run_source_encode(&file, source);
    if (source->service.len)
        assert_int_equal(rundir_write(dir, "source", buf_bytes(&file), /* sync= */ false), 0);
    buf_deinit(&file);
    return outlog_open(dir, &source->logs, STORED_T0);
}
