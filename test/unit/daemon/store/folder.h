#ifndef KITH_TEST_FOLDER_H
#define KITH_TEST_FOLDER_H
/* A folder of its own for a test, removed with all that is in it at the end. */

struct operator_dir {
    char path[64];
};

void staging_dir_make(struct operator_dir *f);
void folder_remove(struct operator_dir *f);

/* PATH/name, in a static buffer that the fourth call after this one overwrites. */
const char *folder_file(const struct operator_dir *f, const char *name);

/* Replaces the file's content. */
void folder_put(const struct operator_dir *f, const char *name, const char *content);

#endif
