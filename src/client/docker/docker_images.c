#include "client/docker/docker_images.h"

#include "core/wire/image_reference.h"
#include "lib/os/file.h"
#include "workload/image/image_compression.h"
#include "workload/runtime/architecture.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHORT_ID_LEN 12

/* ---- from Docker ---- */

/* Not the name in the Compose file: a pushed tag would hide the registry's from all later deploys. */
static struct bytes name_import(const struct docker_project *p, struct bytes name, const char *id)
{
    struct arena *mem = p->engine.mem;
    const char *path = arena_str(mem, image_reference_name(name)), *slash = strrchr(path, '/');
    const char *last = slash ? slash + 1 : path, *colon = strchr(id, ':');
    const char *tag = arena_printf(mem, COMPOSE_IMPORTED_IMAGE "%.*s:%.*s", (int)strcspn(last, ":"),
                                   last, SHORT_ID_LEN, colon ? colon + 1 : id);

    return image_reference_for_push(
        (struct image_owner){IMAGE_OWNER_STACK, bytes_str(p->project->name)}, bytes_str(tag), mem);
}

static struct compose_build **find_build(struct translated *services, struct bytes image)
{
    struct compose_build **at = &services->builds;

    while (*at && !bytes_equal_str(image, (*at)->image))
        at = &(*at)->next;
    return at;
}

/* A stack has one image for each name. */
static void check_same_image(struct docker_project *p, const struct translated *services,
                             struct bytes name, const struct docker_container *chosen)
{
    DOCKER_MEMBERS_FOREACH (c, p) {
        for (uint32_t i = 0; i < services->count; i++) {
            const struct service_spec *spec = &services->specs[i];

            if (bytes_equal_str(spec->stack.service, c->service) &&
                bytes_equal(spec->container.image, name) && c->is_running == chosen->is_running &&
                strcmp(c->image_id, chosen->image_id) != 0)
                failed_checks_add(
                    &p->refusals,
                    "%s and %s have different images for " BYTES_FMT
                    ", and both would get that of %s: run `docker compose up -d` first",
                    chosen->name, c->name, BYTES_ARG(name), chosen->name);
        }
    }
}

static const struct docker_container *choose_container(const struct docker_project *p,
                                                       const struct translated *services,
                                                       struct bytes name)
{
    const struct docker_container *chosen = NULL;

    for (const struct service_spec *s = services->specs; s < services->specs + services->count;
         s++) {
        const struct docker_container *c = bytes_equal(s->container.image, name)
                                               ? docker_project_find_container(p, s->stack.service)
                                               : NULL;

        if (c && docker_project_is_deployed(p, s))
            return NULL;
        if (c && (!chosen || (c->is_running && !chosen->is_running)))
            chosen = c;
    }
    return chosen;
}

static bool is_chosen(const struct docker_project *p, struct bytes name)
{
    for (uint32_t i = 0; i < p->images_n; i++) {
        if (bytes_equal(p->images[i].reference, name))
            return true;
    }
    return false;
}

/* A laptop may have another architecture than the hosts. */
static int query_architecture(const struct docker_project *p, struct bytes *ret)
{
    struct pushed_images found;
    int status = pushing_lookup(p->conn, &(struct get_pushed){.stack = bytes_str(p->project->name)},
                                &found, p->engine.mem);

    *ret = status == KITH_DONE ? found.architecture : (struct bytes){0};
    return status;
}

static int choose_image(struct docker_project *p, struct deploy_images *images,
                        struct translated *services, struct bytes name, struct bytes architecture)
{
    const struct docker_container *c = choose_container(p, services, name);
    struct compose_build **build = find_build(services, name);
    struct image_local image;

    if (!c || is_chosen(p, name) || (*build && !docker_project_moves(p)))
        return KITH_DONE;
    check_same_image(p, services, name, c);
    struct bytes reference = name_import(p, name, c->image_id);

    if (!reference.len || !image_local_open(&image, &images->work, c->image_id, BUILDER_DOCKER))
        return kith_failed("cannot read the image of Docker's container %s: %s", c->name,
                           reference.len ? buf_cstr(&images->work.why) : "its name is not valid");
    if (!docker_project_moves(p) &&
        !bytes_equal_str(architecture, image.files.description.architecture)) {
        kith_progress("warning: Docker's image of %s is for %s, so " BYTES_FMT
                      " comes from its registry, where the tag may have moved",
                      c->service, image.files.description.architecture, BYTES_ARG(name));
        return KITH_DONE;
    }
    kith_progress("%s: using Docker's image %.*s for " BYTES_FMT, c->service,
                  (int)strlen("sha256:") + SHORT_ID_LEN, c->image_id, BYTES_ARG(name));
    p->images[p->images_n] = image.files.description.facts;
    p->images[p->images_n].reference = name;
    p->images[p->images_n++].pushed = reference;
    p->image_bytes += image.bytes;
    deploy_images_add(images, &image, reference);
    if (*build)
        *build = (*build)->next;
    return KITH_DONE;
}

int docker_images_choose(struct docker_project *p, struct deploy_images *images,
                         struct translated *services)
{
    struct bytes architecture;

    if (p->intent < DOCKER_IMPORT_VOLUMES)
        return KITH_DONE;
    int status = query_architecture(p, &architecture);

    p->images = arena_array(p->engine.mem, services->count, sizeof(*p->images));
    for (uint32_t i = 0; status == KITH_DONE && i < services->count; i++)
        status =
            choose_image(p, images, services, services->specs[i].container.image, architecture);
    return status;
}

/* ---- to Docker ---- */

/* Docker reads zstd only since version 23. */
static bool add_layer(struct image_work *w, const char *layer, const char *path)
{
    if (image_compression_of(layer) == IMAGE_ZSTD)
        return image_zstd_decompress(layer, path) == 0 ||
               image_work_fail(w, "cannot decompress %s", layer);
    return symlink(layer, path) == 0 ||
           image_work_fail(w, "cannot create %s: %s", path, strerror(errno));
}

static bool write_member(struct image_work *w, const char *directory, const char *name,
                         struct bytes content)
{
    int r = file_write(arena_printf(&w->mem, "%s/%s", directory, name), content, 0600);

    return r == 0 || image_work_fail(w, "cannot write into %s: %s", directory, strerror(-r));
}

/* The format of `docker save`, which every version reads. */
static bool write_members(struct image_work *w, const char *directory,
                          const struct image_files *image, const char *name)
{
    json_t *manifest =
        json_pack("[{s:s, s:[s], s:[]}]", "Config", "config.json", "RepoTags", name, "Layers");
    bool ok = mkdir(directory, 0700) == 0 ||
              image_work_fail(w, "cannot create %s: %s", directory, strerror(errno));

    for (uint32_t i = 0; ok && i < image->description.layers_n; i++) {
        const char *member = arena_printf(&w->mem, "%u.tar", i);

        json_array_append_new(json_object_get(json_array_get(manifest, 0), "Layers"),
                              json_string(member));
        ok = add_layer(w, image->paths[i], arena_printf(&w->mem, "%s/%s", directory, member));
    }
    char *text = json_dumps(manifest, JSON_COMPACT);

    ok = ok && write_member(w, directory, "manifest.json", bytes_str(text ? text : "")) &&
         write_member(w, directory, "config.json", image->description.config);
    free(text);
    json_decref(manifest);
    return ok;
}

int docker_images_load(struct docker_engine *e, const char *layout, const char *name)
{
    struct image_work w = {0};
    struct image_files image;
    uint32_t count;
    const char *architecture = arena_str(&w.mem, *architecture_list(&count, &w.mem));
    const char *directory = image_work_new_path(&w), *archive = image_work_new_path(&w);
    const char *tar[] = {"tar",      "--create",    "--dereference", "--hard-dereference",
                         "--file=-", "--directory", directory,       ".",
                         NULL};
    int status = KITH_DONE;

    if (!directory || !archive ||
        !image_files_read(&image, &w, layout, /* name= */ NULL, architecture) ||
        !write_members(&w, directory, &image, name) ||
        !image_work_run(&w, &(struct image_command){.argv = tar, .output = archive}))
        status = kith_failed("cannot pack the image %s: %s", name, buf_cstr(&w.why));
    else if (!docker_engine_run(e, 0, DOCKER_COMMAND("load", "--quiet", "--input", archive), NULL))
        status = kith_failed("Docker cannot load the image %s: %s", name, e->why);
    image_work_deinit(&w);
    return status;
}
