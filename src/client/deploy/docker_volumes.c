#include "client/deploy/docker_volumes.h"

#include "lib/os/spawn.h"

#include <string.h>

#define DOCKER_TIMEOUT (5 * KITH_SEC)

/* Returns one name per line, after a leading newline. The list is empty if Docker does not respond. */
static const char *list_docker_volumes(struct arena *mem)
{
    struct spawn_plan plan = {.argv =
                                  (const char *const[]){"docker", "volume", "ls", "--quiet", NULL},
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3};
    struct buf names = {0};

    buf_byte(&names, '\n');
    (void)spawn_capture(&names, &plan, SIZE_MAX, DOCKER_TIMEOUT);
    const char *text = arena_str(mem, buf_bytes(&names));

    buf_deinit(&names);
    return text;
}

static bool is_in_cluster(const struct volume_list *all, struct bytes name)
{
    for (uint32_t i = 0; i < all->volumes_n; i++) {
        if (bytes_equal(all->volumes[i].name, name))
            return true;
    }
    return false;
}

/* The names of the volumes that the deploy would create empty, each once and followed by a NUL. */
static int find_new_volumes(struct connection *conn, const struct service_spec *specs,
                            uint32_t count, struct buf *ret)
{
    const struct volume_list *all = NULL;
    int status = KITH_DONE;

    buf_byte(ret, 0);
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < specs[i].container.mounts_n; j++) {
            const struct mount_spec *m = &specs[i].container.mounts[j];

            if (m->kind != MOUNT_KIND_VOLUME || m->seed.len)
                continue;
            if (!all && !(all = connection_request(conn, WIRE_GET_VOLUMES, &(struct get_volumes){0},
                                                   WIRE_VOLUME_LIST, &status)))
                return status;
            char *entry = arena_printf(conn->mem, "%c" BYTES_FMT, 0, BYTES_ARG(m->volume));

            if (!is_in_cluster(all, m->volume) &&
                !memmem(ret->data, ret->len, entry, m->volume.len + 2))
                buf_append(ret, entry + 1, m->volume.len + 1);
        }
    }
    return status;
}

int docker_volumes_find(struct connection *conn, const struct service_spec *specs, uint32_t count,
                        struct docker_volumes *ret, struct arena *mem)
{
    struct buf names = {0};
    int status = find_new_volumes(conn, specs, count, &names);
    const char *docker = status == KITH_DONE && names.len > 1 ? list_docker_volumes(mem) : "";

    *ret = (struct docker_volumes){.names = arena_array(mem, names.len, sizeof(*ret->names))};
    for (size_t at = 1; at < names.len; at += strlen((char *)names.data + at) + 1) {
        const char *name = (const char *)names.data + at;

        if (strstr(docker, arena_printf(mem, "\n%s\n", name)))
            ret->names[ret->count++] = arena_str(mem, bytes_str(name));
    }
    buf_deinit(&names);
    return status;
}
