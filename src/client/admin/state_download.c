#include "client/admin/state_download.h"

#include "client/remote/ssh.h"
#include "lib/os/file.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define READY "kith-backup-ready" /* the next line is the path */

static const struct backed_up *request_backup(struct connection *conn, struct bytes path,
                                              int *ret_status)
{
    return connection_request(conn, WIRE_BACKUP, &(struct backup){.path = path}, WIRE_BACKED_UP,
                              ret_status);
}

static int read_over_ssh(struct connection *conn, struct buf *ret)
{
    struct ssh_session session = ssh_start(conn->ssh_host, "kith remote backup", -1);
    struct buf path = {0}, errors = {0};
    const struct backed_up *made = NULL;
    int status = KITH_DONE;

    if (ssh_read_until(&session, READY, SSH_LOGIN_US) &&
        ssh_read_line(&session, &path, SSH_LOGIN_US))
        made = request_backup(conn, buf_bytes(&path), &status);
    ssh_send_end(&session);
    bool is_complete =
        made && file_read_all(session.fd, ret, made->bytes) == 0 && ret->len == made->bytes;

    (void)ssh_abort(&session, &errors);
    if (status == KITH_DONE && !is_complete)
        status = kith_failed("the host did not send the backup%s: %s",
                             made ? "" : ", for which it needs version 0.4.0", buf_cstr(&errors));
    buf_deinit(&path);
    buf_deinit(&errors);
    return status;
}

const struct backed_up *state_download_fetch(struct connection *conn, const char *path,
                                             int *ret_status)
{
    /* The first request selects the host. */
    if (!connection_request(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, ret_status))
        return NULL;
    if (!conn->ssh_host)
        return request_backup(conn, bytes_str(path), ret_status);
    struct backed_up *result = arena_alloc(conn->mem, sizeof(*result));
    struct buf content = {0};

    *ret_status = read_over_ssh(conn, &content);
    int r = *ret_status == KITH_DONE ? file_write(path, buf_bytes(&content), 0600) : 0;

    if (r)
        *ret_status = kith_failed("cannot write %s: %s", path, strerror(-r));
    *result = (struct backed_up){
        .path = bytes_str(path),
        .bytes = content.len,
        .text = bytes_str(arena_printf(conn->mem, "wrote %s: %zu bytes", path, content.len))};
    buf_deinit(&content);
    return *ret_status == KITH_DONE ? result : NULL;
}

int state_download_serve(void)
{
    char directory[] = "/var/tmp/kith-state-XXXXXX", path[sizeof(directory) + sizeof("/backup")];
    struct buf content = {0};

    signal(SIGPIPE, SIG_IGN); /* a lost client must not leave the file behind */
    if (!mkdtemp(directory))
        return kith_failed("cannot create a directory in /var/tmp: %s", strerror(errno));
    snprintf(path, sizeof(path), "%s/backup", directory);
    dprintf(STDOUT_FILENO, READY "\n%s\n", path);
    (void)getchar();
    int r = file_read(&content, path, SIZE_MAX);

    rundir_remove(directory);
    if (r == 0)
        r = file_write_all(STDOUT_FILENO, buf_bytes(&content));
    buf_deinit(&content);
    return r ? kith_failed("cannot send %s: %s", path, strerror(r < 0 ? -r : ENOENT)) : KITH_DONE;
}
