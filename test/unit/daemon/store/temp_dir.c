#include "temp_dir.h"

#include <assert.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void temp_dir_create(struct temp_dir *f)
{
    strcpy(f->path, "/tmp/kith-test-XXXXXX");
    char *made = mkdtemp(f->path);

    assert(made);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

void temp_dir_remove(struct temp_dir *f)
{
    nftw(f->path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

const char *temp_dir_path(const struct temp_dir *f, const char *name)
{
    static char paths[4][256];
    static unsigned next;
    char *path = paths[next++ % 4];

    snprintf(path, sizeof(paths[0]), "%s/%s", f->path, name);
    return path;
}

void temp_dir_write(const struct temp_dir *f, const char *name, const char *content)
{
    FILE *file = fopen(temp_dir_path(f, name), "w");

    assert(file);
    fputs(content, file);
    fclose(file);
}
