/* The verb backup. */
#include "cmd/kith/ask.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BACKUP_TIMEOUT_MS 120000

int kith_backup(struct kith *k)
{
    const char *path = kith_word(k, 0);
    char *here = path[0] == '/' ? NULL : getcwd(NULL, 0);

    if (path[0] != '/' && !here)
        return kith_failed("cannot determine the working directory: %s; give an absolute path",
                           strerror(errno));
    if (!args_has(&k->args, FLAG_TIMEOUT)) {
        k->conn.options.has_timeout = true;
        k->conn.options.timeout_ms = BACKUP_TIMEOUT_MS;
    }
    struct backup request = {
        .path = bytes_str(here ? arena_printf(&k->mem, "%s/%s", here, path) : path)};

    free(here);
    if (!strpbrk(path, "/.")) /* it looks like the name of a service */
        kith_tell(
            "this command saves the cluster state. For the data of a service, use `kith backups "
            "run SERVICE`");
    return ask_and_show(k, WIRE_BACKUP, &request, WIRE_BACKED_UP, VIEW_ONE);
}
