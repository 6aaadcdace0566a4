#include "daemon/mesh/proxy_files.h"

#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_certificate(const char *name)
{
    size_t len = strlen(name);
    return len > 4 && (strcmp(name + len - 4, ".pem") == 0 || strcmp(name + len - 4, ".crt") == 0);
}

static void remove_stale_certs(const char *dir_path, const struct haproxy_file *files, uint32_t n)
{
    DIR *dir = opendir(dir_path);
    if (dir == NULL)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        uint32_t i = 0;
        while (i < n && !bytes_equal_str(files[i].name, e->d_name))
            i++;
        if (i == n && is_certificate(e->d_name))
            unlinkat(dirfd(dir), e->d_name, 0);
    }
    closedir(dir);
}

int proxy_files_write(const char *dir_path, const struct haproxy_file *files, uint32_t n)
{
    struct arena mem = {0};
    int r = 0;
    for (uint32_t i = 0; i < n && r == 0; i++)
        r = rundir_write(dir_path, arena_str(&mem, files[i].name), files[i].text,
                         /* sync= */ false);
    if (r == 0)
        remove_stale_certs(dir_path, files, n);
    arena_deinit(&mem);
    return r;
}

static uint64_t file_fingerprint(int dir, const char *name)
{
    struct stat st;
    if (fstatat(dir, name, &st, 0) != 0)
        return 0;
    return (uint64_t)st.st_mtim.tv_sec * 1000000000u + (uint64_t)st.st_mtim.tv_nsec + st.st_ino;
}

uint64_t proxy_files_fingerprint(const char *path)
{
    uint64_t sum = file_fingerprint(AT_FDCWD, path);
    DIR *dir = opendir(path);
    if (dir == NULL)
        return sum;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (e->d_name[0] != '.')
            sum += file_fingerprint(dirfd(dir), e->d_name);
    closedir(dir);
    return sum;
}
