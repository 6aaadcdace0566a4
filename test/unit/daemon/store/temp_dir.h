#ifndef KITH_TEST_TEMP_DIR_H
#define KITH_TEST_TEMP_DIR_H
/* A test's temporary directory, which is removed with its content at the end. */

struct temp_dir {
    char path[64];
};

void temp_dir_create(struct temp_dir *f);
void temp_dir_remove(struct temp_dir *f);

/* PATH/name, in a static buffer that the fourth call after this one overwrites. */
const char *temp_dir_path(const struct temp_dir *f, const char *name);

/* Replaces the file's content. */
void temp_dir_write(const struct temp_dir *f, const char *name, const char *content);

#endif
