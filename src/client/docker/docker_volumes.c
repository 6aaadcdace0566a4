#include "client/docker/docker_volumes.h"

#include "client/admin/volume_changes.h"
#include "client/deploy/upload.h"
#include "client/docker/docker_checks.h"
#include "lib/os/spawn.h"

#include <string.h>
#include <unistd.h>

/* ---- reading a volume without root ---- */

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
static const char *read_through_engine(struct image_work *w, const char *name)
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

/* ---- importing ---- */

static int upload_and_create(struct connection *conn, const char *source, bool is_file,
                             struct change_volume request)
{
    struct upload_set own = {0};
    int status = KITH_DONE;

    if (volume_find(conn, request.name, &status))
        return kith_failed(
            "the volume " BYTES_FMT
            " exists, and an import never overwrites one: `kith volume rm` removes it",
            BYTES_ARG(request.name));
    if (status == KITH_DONE)
        status = upload_import(&own, source, is_file, request.stack, &request.seed);
    if (status == KITH_DONE)
        status = upload_finish(&own, conn);
    if (status == KITH_DONE)
        status = volume_create(conn, request);
    upload_set_deinit(&own);
    return status;
}

int docker_volumes_import_files(struct connection *conn, const char *source,
                                struct change_volume request)
{
    return upload_and_create(conn, source, /* is_file= */ false, request);
}

/* Only root on the engine's machine can read the directory of a volume. */
static int import_data(const struct docker_project *p, struct image_work *work,
                       const struct docker_data *d, struct change_volume request)
{
    if (!d->docker_volume || (p->survey.is_local && access(d->path, R_OK | X_OK) == 0))
        return upload_and_create(p->conn, d->path, d->is_file, request);
    kith_progress("note: reading %s through Docker, which omits ACLs and most extended attributes",
                  d->docker_volume);
    const char *archive = read_through_engine(work, d->docker_volume);

    return archive ? docker_volumes_import_files(p->conn, archive, request)
                   : kith_failed("cannot read Docker's volume %s: %s", d->docker_volume,
                                 buf_cstr(&work->why));
}

static int import_unused(struct docker_project *p, struct image_work *work, const char *name,
                         struct change_volume request)
{
    struct docker_volume v;

    if (!docker_survey_read(&p->survey, &p->engine) ||
        !docker_survey_inspect_volume(&v, &p->engine, name))
        return kith_failed("cannot read Docker's volume %s: %s", name, p->engine.why);
    struct docker_data data = {.path = v.path, .docker_volume = name};
    const struct docker_container *writer = docker_checks_find_writer(p, &data);

    if (writer)
        return kith_failed(
            "the Docker container %s is using %s: stop it first, so that the copy is consistent",
            writer->name, name);
    if (strcmp(v.driver, "local") != 0 || v.has_options)
        return kith_failed(
            "Docker's volume %s has a driver or options of its own: mount it, and import that directory",
            name);
    return import_data(p, work, &data, request);
}

int docker_volumes_import(struct connection *conn, const char *docker_volume,
                          struct change_volume request)
{
    struct image_work work = {0};
    struct docker_project p = {.conn = conn, .engine.mem = &work.mem, .name = ""};
    int status = import_unused(&p, &work, docker_volume, request);

    image_work_deinit(&work);
    return status;
}

int docker_volumes_import_all(const struct docker_project *p, struct image_work *work)
{
    for (const struct docker_data *d = p->data; d; d = d->next) {
        struct change_volume request = {.name = d->volume, .stack = bytes_str(p->project->name)};

        if (import_data(p, work, d, request) == KITH_DONE)
            continue;
        for (const struct docker_data *done = p->data; done != d; done = done->next)
            (void)volume_remove(p->conn, done->volume);
        return KITH_FAILED;
    }
    return KITH_DONE;
}
