/* `kith cluster backup`, which saves the cluster state. */
#include "client/admin/state_download.h"
#include "client/remote/ssh.h"
#include "cmd/kith/cli_request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BACKUP_TIMEOUT_MS 120000

static int download_backup(struct kith *k, const char *path)
{
    int status;
    const struct backed_up *result = state_download_fetch(&k->conn, path, &status);

    if (!result)
        return status;
    (void)view_response(&k->out, WIRE_BACKED_UP, result, kith_style(k, VIEW_ONE));
    return kith_print(k);
}

int kith_backup(struct kith *k)
{
    const char *path = kith_word(k, 0);
    char *cwd = path[0] == '/' ? NULL : getcwd(NULL, 0);

    if (path[0] != '/' && !cwd)
        return kith_failed("cannot determine the working directory: %s; give an absolute path",
                           strerror(errno));
    if (!args_has(&k->args, FLAG_TIMEOUT)) {
        k->conn.options.has_timeout = true;
        k->conn.options.timeout_ms = BACKUP_TIMEOUT_MS;
    }
    struct backup request = {.path =
                                 bytes_str(cwd ? arena_printf(&k->mem, "%s/%s", cwd, path) : path)};

    free(cwd);
    if (!strpbrk(path, "/.")) /* it looks like the name of a service */
        kith_progress(
            "this command saves the cluster state. For the data of a service, use `kith backups "
            "run SERVICE`");
    if (args_has(&k->args, FLAG_DOWNLOAD))
        return download_backup(k, arena_str(&k->mem, request.path));
    int status = cli_request_show(k, WIRE_BACKUP, &request, WIRE_BACKED_UP, VIEW_ONE);

    if (k->conn.tunnel)
        kith_progress("note: the path is on the host %s. --download writes to this machine instead",
                      k->conn.ssh_host->host);
    return status;
}
