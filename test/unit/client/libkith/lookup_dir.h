#ifndef KITH_TEST_LOOKUP_DIR_H
#define KITH_TEST_LOOKUP_DIR_H
/* A fixture with a temporary lookup directory, and helpers that write to it as a daemon would. */
#include "daemon/store/lookup_file.h"

struct lookup_dir {
    char path[64];
    struct lookup_file *file; /* NULL: nobody writes */
};

int lookup_dir_setup(void **state); /* cmocka's setup and teardown */
int lookup_dir_teardown(void **state);

/* Opens the directory's writer. On failure, prints the reason and returns NULL. */
struct lookup_file *lookup_dir_open_writer(const char *path);
void lookup_dir_start(struct lookup_dir *p);

/* `count` instances, each with an `http` and an `admin` port; all of one round. 0 or -errno. */
int lookup_dir_put(struct lookup_file *f, const char *name, uint32_t count, uint32_t round);
void lookup_dir_delete(struct lookup_file *f, const char *name);

int64_t lookup_dir_now_ms(void);

#endif
