#include "client/admin/retained_data.h"

#include "client/admin/volume_changes.h"
#include "lib/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define ACTION_TIMEOUT_MS (61 * 60 * 1000) /* longer than the host waits */

const struct retained_list *retained_data_query(struct connection *conn, struct bytes stack)
{
    return connection_query(conn, WIRE_GET_RETAINED, &(struct get_retained){.stack = stack},
                            WIRE_RETAINED_LIST, CONN_TIMEOUT_MS);
}

bool retained_data_exist(struct connection *conn, const struct ulid *id)
{
    const struct retained_list *all = retained_data_query(conn, (struct bytes){0});

    for (uint32_t i = 0; all && i < all->retained_n; i++) {
        if (ulid_equal(&all->retained[i].id, id))
            return true;
    }
    return false;
}

int retained_data_change(struct connection *conn, const struct manage_data *request)
{
    int status = KITH_DONE;
    const struct done *done = connection_request_long(conn, WIRE_MANAGE_DATA, request, WIRE_DONE,
                                                      ACTION_TIMEOUT_MS, &status);

    if (done && request->action == DATA_ACTION_RESTORE && !bytes_equal_str(done->text, "done"))
        kith_progress(BYTES_FMT, BYTES_ARG(done->text));
    if (done && done->warning.len)
        kith_progress("warning: " BYTES_FMT, BYTES_ARG(done->warning));
    return status;
}

static int write_archive(struct connection *conn, struct manage_data request, int fd)
{
    request.id = connection_new_id();
    request.action = DATA_ACTION_EXPORT;
    for (;; arena_reset(conn->mem)) {
        int status = KITH_DONE;
        const struct archive_part *part = connection_request_long(
            conn, WIRE_MANAGE_DATA, &request, WIRE_ARCHIVE_PART, ACTION_TIMEOUT_MS, &status);

        if (!part || !part->data.len)
            return status;
        if (file_write_all(fd, part->data) != 0)
            return kith_failed("cannot write the archive: %s", strerror(errno));
        request.offset += part->data.len;
    }
}

int retained_data_export(struct connection *conn, const char *what, const char *path)
{
    struct manage_data request = {0};
    int status = KITH_DONE;

    /* A volume's name can look like an id. */
    if (ulid_parse(&request.retained, bytes_str(what)) != 0 ||
        volume_find(conn, bytes_str(what), &status))
        request = (struct manage_data){.name = bytes_str(what)};
    if (status != KITH_DONE)
        return status;
    if (!path)
        return write_archive(conn, request, STDOUT_FILENO);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return kith_failed("cannot create %s: %s", path, strerror(errno));
    status = write_archive(conn, request, fd);
    if (status == KITH_DONE && fsync(fd) != 0)
        status = kith_failed("cannot write %s: %s", path, strerror(errno));
    close(fd);
    if (status != KITH_DONE)
        (void)unlink(path);
    return status;
}
