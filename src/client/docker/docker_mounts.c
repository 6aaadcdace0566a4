#include "client/docker/docker_mounts.h"

#include "core/wire/mount_traits.h"
#include "lib/base/volume_names.h"
#include "lib/os/disk_usage.h"

#include <dirent.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum column_id { CELL_SERVICE, CELL_TARGET, CELL_SOURCE, CELL_SIZE, CELL_FATE, CELL_COUNT };

struct row {
    const char *cells[CELL_COUNT];
};

struct planner {
    struct docker_project *p;
    const struct translated *services;
    struct arena *mem;
    struct buf rows; /* an array of struct row */
    struct buf
        decided; /* an array of struct bytes: the volumes that Docker has, and that are not imported */
    int status;
};

/* One mount of a container, and the mount of its service that has the same target. */
struct match {
    const struct docker_container *container;
    const struct docker_mount *from;
    const struct service_spec *spec;
    const struct mount_spec *to;
};

const char *docker_mounts_print_size(uint64_t bytes, struct arena *mem)
{
    if (bytes >= UINT64_C(1) << 30)
        return arena_printf(mem, "%.1f GiB", (double)bytes / (1 << 30));
    return bytes >= 1 << 20
               ? arena_printf(mem, "%llu MiB", (unsigned long long)(bytes >> 20))
               : arena_printf(mem, "%llu KiB", (unsigned long long)((bytes + 1023) >> 10));
}

/* A directory that cannot be read counts as one with data. */
static bool is_empty(const struct docker_project *p, const struct docker_mount *m)
{
    DIR *dir = p->survey.is_local ? opendir(m->source) : NULL;
    bool empty = dir != NULL;

    for (const struct dirent *e; empty && (e = readdir(dir)) != NULL;)
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    if (dir)
        closedir(dir);
    return empty;
}

static bool is_cache(const struct docker_project *p, const char *service)
{
    return tree_is(tree_get(tree_get(p->project->model, "services"), service), "x-kith.data",
                   "cache");
}

static const struct service_spec *find_spec(const struct translated *services, const char *service)
{
    for (uint32_t i = 0; i < services->count; i++) {
        if (bytes_equal_str(services->specs[i].stack.service, service))
            return &services->specs[i];
    }
    return NULL;
}

/* ---- anonymous volumes ---- */

/* One that is empty may get data before the switch, if its container runs. */
static bool deserves_name(const struct docker_project *p, const struct match *m)
{
    return docker_mount_is_anonymous(m->from) && m->spec && m->spec->count <= 1 &&
           !m->spec->every_host && !m->spec->scale.max && !is_cache(p, m->container->service) &&
           docker_project_count_replicas(p, m->spec->stack.service) == 1 &&
           (m->container->is_running || !is_empty(p, m->from));
}

void docker_mounts_name_anonymous(struct docker_project *p, const struct translated *services,
                                  struct deployed_mounts *mounts)
{
    struct arena *mem = p->engine.mem;
    struct stack_info *stack = arena_alloc(mem, sizeof(*stack));
    size_t capacity = mounts->stack->volumes_n + 1;

    DOCKER_MEMBERS_FOREACH (c, p) {
        capacity += c->mounts_n;
    }
    struct bytes *names = arena_array(mem, capacity, sizeof(*names));

    *stack = *mounts->stack;
    for (uint32_t i = 0; i < stack->volumes_n; i++)
        names[i] = stack->volumes[i];
    stack->volumes = names;
    DOCKER_MEMBERS_FOREACH (c, p) {
        for (uint32_t k = 0; k < c->mounts_n; k++) {
            struct match m = {c, &c->mounts[k], find_spec(services, c->service), NULL};

            if (deserves_name(p, &m))
                names[stack->volumes_n++] = compose_anonymous_volume_name(
                    p->project->name, c->service, m.from->target, mem);
        }
    }
    mounts->stack = stack;
}

/* ---- data for a volume ---- */

static const struct docker_data *find_data(const struct docker_project *p, struct bytes volume)
{
    const struct docker_data *d = p->data;

    while (d && !bytes_equal(d->volume, volume))
        d = d->next;
    return d;
}

static bool is_decided(const struct planner *l, struct bytes volume)
{
    const struct bytes *names = (const void *)l->decided.data;

    for (size_t i = 0; i < l->decided.len / sizeof(*names); i++) {
        if (bytes_equal(names[i], volume))
            return true;
    }
    return false;
}

static const char *leave_behind(struct planner *l, struct bytes volume)
{
    if (!is_decided(l, volume))
        buf_append(&l->decided, &volume, sizeof(volume));
    return "NOT imported";
}

static const char *find_local_path(const struct planner *l, struct bytes volume)
{
    for (const struct local_mount *m = l->services->local; m; m = m->next) {
        if (m->mount->kind == MOUNT_KIND_VOLUME && bytes_equal(m->mount->volume, volume))
            return m->project_path;
    }
    return NULL;
}

/* Returns false if the cluster's data stay. Those of a rehearsal may be older than Docker's. */
static bool may_replace(struct docker_project *p, const struct volume_info *v)
{
    bool replaces = docker_project_moves(p) && !v->services_n;

    if (p->intent >= DOCKER_IMPORT_VOLUMES)
        failed_checks_add(&p->refusals,
                          "the cluster has the volume " BYTES_FMT
                          " already, and Docker's data may be newer: remove it with `kith volume "
                          "rm`, or all with `kith down --volumes`. --force %s",
                          BYTES_ARG(v->name), replaces ? "deletes it" : "keeps the cluster's");
    return replaces;
}

static uint64_t measure_path(const struct docker_project *p, const struct docker_data *d)
{
    struct stat st;

    if (p->intent < DOCKER_IMPORT_VOLUMES || (d->docker_volume && !p->survey.is_local))
        return 0;
    if (d->is_file)
        return stat(d->path, &st) == 0 ? (uint64_t)st.st_size : 0;
    return disk_measure_tree(arena_printf(p->engine.mem, "%s/.", d->path)).allocated;
}

/* Returns what becomes of the data. */
static const char *add_data(struct planner *l, struct docker_data data)
{
    struct docker_project *p = l->p;
    const struct docker_data *known = find_data(p, data.volume);
    const struct volume_info *existing = docker_project_find_volume(p, data.volume);

    if (known && strcmp(known->path, data.path) != 0 && p->intent >= DOCKER_IMPORT_VOLUMES) {
        failed_checks_add(&p->refusals,
                          "both %s and %s would become the volume " BYTES_FMT
                          ": run `docker compose up -d` first",
                          known->path, data.path, BYTES_ARG(data.volume));
        return "NOT imported";
    }
    if (!known && (is_decided(l, data.volume) || (existing && !may_replace(p, existing))))
        return leave_behind(l, data.volume);
    if (!known) {
        struct docker_data **last = &p->data;

        while (*last)
            last = &(*last)->next;
        data.replaces = existing != NULL;
        data.bytes = measure_path(p, &data);
        *last = memcpy(arena_alloc(l->mem, sizeof(data)), &data, sizeof(data));
    }
    return arena_printf(l->mem, "copied to the volume " BYTES_FMT, BYTES_ARG(data.volume));
}

static const char *add_docker_volume(struct planner *l, const struct mount_spec *to,
                                     const char *name)
{
    struct docker_project *p = l->p;
    struct docker_volume v = {.path = name};

    if (strstr(arena_str(l->mem, to->volume), VOLUME_TMPFS_SUFFIX))
        return "starts empty, as a tmpfs does";
    if (p->intent >= DOCKER_IMPORT_VOLUMES && !docker_survey_inspect_volume(&v, &p->engine, name)) {
        l->status = kith_failed("cannot inspect Docker's volume %s: %s", name, p->engine.why);
        return leave_behind(l, to->volume);
    }
    if (v.driver && (strcmp(v.driver, "local") != 0 || v.has_options)) {
        if (!is_decided(l, to->volume))
            failed_checks_add(&p->refusals,
                              "Docker's volume %s has the driver %s%s, so it cannot be copied: "
                              "mount its storage with driver_opts, or use `kith volume import`",
                              name, v.driver, v.has_options ? " with options" : "");
        return leave_behind(l, to->volume);
    }
    return add_data(l, (struct docker_data){.volume = to->volume,
                                            .path = v.path,
                                            .docker_volume = name,
                                            .is_anonymous = blob_digest_is_valid(bytes_str(name)),
                                            .is_external = to->must_exist});
}

static const char *add_path(struct planner *l, struct bytes volume, const char *path)
{
    struct stat st;

    return add_data(l,
                    (struct docker_data){.volume = volume,
                                         .path = path,
                                         .is_file = stat(path, &st) == 0 && S_ISREG(st.st_mode)});
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* A deploy may come from another checkout than Docker's project, and then takes its own files. A rehearsal also
 * copies the host path of a volume with driver_opts. */
static const char *add_bind_mount(struct planner *l, const struct match *m)
{
    const char *root = find_local_path(l, m->to->volume);

    if (root &&
        ((*m->from->volume && l->p->intent == DOCKER_REHEARSAL) ||
         is_same_file(root, m->from->source) ||
         is_same_file(arena_printf(l->mem, "%s/" BYTES_FMT, root, BYTES_ARG(m->to->subpath)),
                      m->from->source)))
        return add_path(l, m->to->volume, root);
    if (l->p->intent >= DOCKER_IMPORT_VOLUMES && l->p->survey.is_local)
        failed_checks_add(&l->p->refusals,
                          "%s mounts %s at %s, but the Compose file names another source: use "
                          "the directory and the files that Docker's project has",
                          m->container->name, m->from->source, m->from->target);
    return "NOT imported";
}

/* ---- the mounts of containers ---- */

static const char *plan_unmatched(struct planner *l, const struct match *m, const char *why)
{
    struct docker_project *p = l->p;
    bool is_volume = *m->from->volume;

    if (is_volume && is_empty(p, m->from))
        return "starts empty, as it is now";
    if (is_volume && is_cache(p, m->container->service))
        return "starts empty, as a cache may";
    if (p->intent >= DOCKER_IMPORT_VOLUMES && (is_volume || m->from->is_writable))
        failed_checks_add(&p->refusals, "the data at %s of %s would be left behind, because %s",
                          m->from->target, m->container->name, why);
    return "NOT imported";
}

/* Without an import, the anonymous volumes of a new stack are listed so that they are not overlooked. */
static const char *plan_slot(struct planner *l, const struct match *m)
{
    struct docker_project *p = l->p;

    if (p->intent == DOCKER_UNDECIDED && !p->stack.name.len && docker_mount_is_anonymous(m->from) &&
        !is_cache(p, m->container->service) && !is_empty(p, m->from))
        return add_docker_volume(l,
                                 &(struct mount_spec){.volume = compose_anonymous_volume_name(
                                                          p->project->name, m->container->service,
                                                          m->from->target, l->mem)},
                                 m->from->volume);
    return plan_unmatched(l, m,
                          docker_project_is_deployed(p, m->spec)
                              ? "the service is deployed already"
                              : "each replica has a volume of its own");
}

static const char *plan_match(struct planner *l, const struct match *m)
{
    struct docker_project *p = l->p;

    if (strcmp(m->from->type, "tmpfs") == 0)
        return "starts empty, as a tmpfs does";
    if (!m->to)
        return plan_unmatched(l, m, "the Compose file and the image have no such mount");
    switch (m->to->kind) {
    case MOUNT_KIND_VOLUME:
        return *m->from->volume && !find_local_path(l, m->to->volume)
                   ? add_docker_volume(l, m->to, m->from->volume)
                   : add_bind_mount(l, m);
    case MOUNT_KIND_SLOT:
        return plan_slot(l, m);
    case MOUNT_KIND_HOST:
    case MOUNT_KIND_DEVICE:
        if (!*m->from->volume && !is_same_file(arena_str(l->mem, m->to->host), m->from->source) &&
            docker_project_moves(p))
            return plan_unmatched(l, m, "the Compose file names another source");
        return m->to->read_only ? "used in place, read-only" : "used in place";
    case MOUNT_KIND_CONTENT:
        if (mount_is_writable_file(m->to))
            p->shipped_files.items[p->shipped_files.count++] = m->from->source;
        return "shipped with each release";
    case MOUNT_KIND_SECRET:
        return "stored encrypted";
    case MOUNT_KIND_TMPFS:
        break;
    }
    return "starts empty, as a tmpfs does";
}

static void add_row(struct planner *l, struct bytes service, const struct mount_spec *to,
                    struct row row)
{
    const struct docker_data *d =
        to && to->kind == MOUNT_KIND_VOLUME ? find_data(l->p, to->volume) : NULL;

    row.cells[CELL_SERVICE] = arena_str(l->mem, service);
    row.cells[CELL_SIZE] = d && d->bytes ? docker_mounts_print_size(d->bytes, l->mem) : "-";
    buf_append(&l->rows, &row, sizeof(row));
}

static void plan_container(struct planner *l, const struct docker_container *c)
{
    struct match m = {.container = c, .spec = find_spec(l->services, c->service)};

    for (uint32_t k = 0; m.spec && k < c->mounts_n; k++) {
        m.from = &c->mounts[k];
        m.to = mount_find(m.spec, bytes_str(m.from->target));
        const char *fate = plan_match(l, &m);
        const char *source = docker_mount_is_anonymous(m.from) ? "an anonymous volume"
                             : *m.from->volume                 ? m.from->volume
                             : *m.from->source                 ? m.from->source
                                                               : m.from->type;

        add_row(l, m.spec->stack.service, m.to,
                (struct row){
                    {[CELL_TARGET] = m.from->target, [CELL_SOURCE] = source, [CELL_FATE] = fate}});
    }
}

/* ---- volumes without a container, as after `docker compose down` ---- */

static const char *name_in_docker(const struct planner *l, struct bytes volume)
{
    const char *name = arena_str(l->mem, volume), *stack = l->p->project->name;
    size_t len = strlen(stack);

    return strncmp(name, stack, len) == 0 && name[len] == '_'
               ? arena_printf(l->mem, "%s%s", l->p->name, name + len)
               : name;
}

static void plan_by_name(struct planner *l, const struct service_spec *spec,
                         const struct mount_spec *to)
{
    const char *name = name_in_docker(l, to->volume), *path = find_local_path(l, to->volume);
    bool is_new = !docker_project_find_volume(l->p, to->volume);

    if (find_data(l->p, to->volume) || is_decided(l, to->volume) ||
        (path ? !is_new || access(path, F_OK) != 0
              : !docker_texts_have(l->p->survey.volumes, name)))
        return;
    const char *fate = path ? add_path(l, to->volume, path) : add_docker_volume(l, to, name);

    add_row(l, spec->stack.service, to,
            (struct row){{[CELL_TARGET] = arena_str(l->mem, to->target),
                          [CELL_SOURCE] = path ? path : name,
                          [CELL_FATE] = fate}});
}

static void print_rows(const struct planner *l)
{
    const struct row *rows = (const void *)l->rows.data;
    size_t count = l->rows.len / sizeof(*rows);
    int widths[CELL_COUNT] = {0};

    for (size_t i = 0; i < count; i++) {
        for (int k = 0; k < CELL_COUNT; k++) {
            int len = (int)strlen(rows[i].cells[k]);

            widths[k] = len > widths[k] ? len : widths[k];
        }
    }
    for (const struct row *r = rows; count > 1 && r < rows + count; r++)
        kith_progress("%-*s  %-*s  %-*s  %-*s  %s", widths[CELL_SERVICE], r->cells[CELL_SERVICE],
                      widths[CELL_TARGET], r->cells[CELL_TARGET], widths[CELL_SOURCE],
                      r->cells[CELL_SOURCE], widths[CELL_SIZE], r->cells[CELL_SIZE],
                      r->cells[CELL_FATE]);
}

int docker_mounts_plan(struct docker_project *p, const struct translated *services)
{
    static const struct row titles = {{"SERVICE", "MOUNT", "IN DOCKER", "SIZE", "IN KITH"}};
    struct planner l = {.p = p, .services = services, .mem = p->engine.mem};
    size_t mounts_n = 0;

    buf_append(&l.rows, &titles, sizeof(titles));
    DOCKER_MEMBERS_FOREACH (c, p) {
        mounts_n += c->mounts_n;
    }
    p->shipped_files.items = arena_array(l.mem, mounts_n + 1, sizeof(char *));
    DOCKER_MEMBERS_FOREACH (c, p) {
        plan_container(&l, c);
    }
    for (const struct service_spec *s = services->specs; s < services->specs + services->count;
         s++) {
        for (uint32_t k = 0; k < s->container.mounts_n; k++) {
            if (s->container.mounts[k].kind == MOUNT_KIND_VOLUME)
                plan_by_name(&l, s, &s->container.mounts[k]);
        }
    }
    if (p->intent >= DOCKER_IMPORT_VOLUMES)
        print_rows(&l);
    buf_deinit(&l.rows);
    buf_deinit(&l.decided);
    return l.status;
}
