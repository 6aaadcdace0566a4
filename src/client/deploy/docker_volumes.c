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

/* ---- export ---- */

/* Returns the ID that the command prints, or NULL. */
static const char *create_object(struct image_work *w, const char *const *argv)
{
    struct image_command c = {.argv = argv};

    return image_work_run(w, &c) ? arena_str(&w->mem, bytes_of(c.printed, strcspn(c.printed, "\n")))
                                 : NULL;
}

static void remove_object(const char *kind, const char *id)
{
    struct spawn_plan plan = {.argv = (const char *const[]){"docker", kind, "rm", id, NULL},
                              .fds = {SPAWN_NULL, SPAWN_NULL},
                              .fds_n = 2};

    (void)spawn_run(&plan);
}

static bool copy_from_container(struct image_work *w, const char *image, const char *volume,
                                const char *archive)
{
    const char *mount = arena_printf(&w->mem, "--volume=%s:/volume:ro,nocopy", volume);
    const char *id = create_object(
        w, (const char *[]){"docker", "create", "--network=none", mount, image, "unused", NULL});

    if (!id)
        return false;
    const char *argv[] = {"docker", "cp", arena_printf(&w->mem, "%s:/volume/.", id), "-", NULL};
    bool ok = image_work_run(w, &(struct image_command){.argv = argv, .output = archive});

    remove_object("container", id);
    return ok;
}

/* The engine reads files only from containers. This one never starts, so an empty image will do. */
const char *docker_volumes_export(struct image_work *w, const char *name)
{
    const char *empty = image_work_new_path(w), *archive = image_work_new_path(w);
    const char *tar[] = {"tar", "--create", "--file=-", "--files-from=/dev/null", NULL};

    if (!empty || !archive ||
        !image_work_run(w, &(struct image_command){.argv = tar, .output = empty}))
        return NULL;
    const char *image = create_object(w, (const char *[]){"docker", "import", empty, NULL});

    if (!image)
        return NULL;
    bool ok = copy_from_container(w, image, name, archive);

    remove_object("image", image);
    return ok ? archive : NULL;
}
