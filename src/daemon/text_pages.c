#include "daemon/text_pages.h"
#include <stdio.h>
#include <sys/mman.h>

/* Only executable mappings are released. Other read-only mappings may have been modified before they were protected
 * (RELRO), and would lose those changes. */
void text_pages_release(void)
{
    char line[512], perms[5], path;
    unsigned long from, to;
    FILE *maps = fopen("/proc/self/maps", "re");
    if (maps == NULL)
        return;
    while (fgets(line, sizeof line, maps) != NULL) {
        if (sscanf(line, "%lx-%lx %4s %*s %*s %*s %c", &from, &to, perms, &path) == 4 &&
            path == '/' && perms[1] == '-' && perms[2] == 'x' && perms[3] == 'p')
            (void)madvise((void *)from, to - from, MADV_DONTNEED);
    }
    fclose(maps);
}
