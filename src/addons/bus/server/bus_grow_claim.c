/* Allows only one run of `kith bus grow` at a time, with the same directory from start to end (bus_growing.h). */
#include "addons/bus/server/bus_grow.h"
#include "addons/bus/server/bus_growing.h"
#include "core/wire/gen/key.h"
#include "lib/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define ID_FILE "growth", "id"
#define ID_MAX  64

static void on_interrupt(int number)
{
    static const char text[] = "kith: interrupted: queues and streams stay closed or missing until "
                               "you run the same command again, with the same directory\n";

    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    raise(number);
}

static int lock_directory(const char *dir)
{
    static int fd; /* stays open, and so locked, until the program ends */

    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return grow_file_error("open", dir, errno);
    if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return KITH_DONE;
    close(fd);
    return kith_failed("another `kith bus grow` is running in %s: wait until it has finished", dir);
}

/* The run's id is stored in the directory, so that a copy on another host can resume the run. */
static int load_or_create_id(struct buf *ret, struct grow *g)
{
    struct buf path = {0};
    int r = file_read(ret, grow_path(&path, g, ID_FILE), ID_MAX);

    if (r == FILE_ABSENT) {
        struct ulid id = connection_new_id();

        buf_str(ret, ulid_text(&id).s);
        r = file_write(buf_cstr(&path), buf_bytes(ret), 0600);
    }
    int status = r ? grow_file_error("use", buf_cstr(&path), r < 0 ? -r : EFBIG) : KITH_DONE;

    buf_deinit(&path);
    return status;
}

static const struct keys_changed *change_key(struct grow *g, struct key_op op, int *ret_status)
{
    op.key = bytes_str(BUS_GROWING_KEY);
    return connection_request(g->conn, WIRE_CHANGE_KEYS,
                              &(struct change_keys){.ops = &op, .ops_n = 1, .strict = true},
                              WIRE_KEYS_CHANGED, ret_status);
}

static int write_key(struct grow *g, struct bytes id)
{
    char dir[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    struct buf value = {0};
    int status = KITH_DONE;

    gethostname(host, sizeof(host) - 1);
    buf_printf(&value, BYTES_FMT " %s (on %s)", BYTES_ARG(id),
               realpath(g->directory, dir) ? dir : g->directory, host);
    const struct keys_changed *response =
        change_key(g,
                   (struct key_op){.kind = g->force ? KEY_OP_KIND_SET : KEY_OP_KIND_CAS,
                                   .value = buf_bytes(&value)},
                   &status);

    buf_deinit(&value);
    if (!response || response->succeeded)
        return response ? KITH_DONE : status;
    struct bytes other = bus_growing_read(g->conn);

    if (bytes_equal(bus_growing_id(other), id))
        return KITH_DONE;
    return kith_failed("an earlier run with another directory has not finished, and the messages "
                       "are in that directory. Run: kith bus grow " BYTES_FMT
                       ". If it is permanently lost, --force continues without it",
                       BYTES_ARG(bus_growing_location(other)));
}

int grow_claim(struct grow *g)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
    struct buf id = {0};
    int status = lock_directory(g->directory);

    if (status == KITH_DONE)
        status = load_or_create_id(&id, g);
    if (status == KITH_DONE)
        status = write_key(g, buf_bytes(&id));
    for (size_t i = 0; status == KITH_DONE && i < sizeof(signals) / sizeof(*signals); i++) {
        struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};

        /* Keep ignored signals ignored, as under nohup. */
        if (signal(signals[i], SIG_IGN) != SIG_IGN)
            sigaction(signals[i], &action, NULL);
    }
    buf_deinit(&id);
    return status;
}

int grow_release(struct grow *g)
{
    struct buf path = {0};
    int status = KITH_DONE;

    if (!change_key(g, (struct key_op){.kind = KEY_OP_KIND_DELETE}, &status))
        return status;
    unlink(grow_path(&path, g, ID_FILE));
    buf_deinit(&path);
    return KITH_DONE;
}
