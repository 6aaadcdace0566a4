#include "client/docker/docker_checks.h"

#include "client/docker/docker_session.h"
#include "core/control/catalog/service_data.h"
#include "core/wire/mount_traits.h"
#include "core/wire/placeholder.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

static bool is_member(const struct docker_project *p, const struct docker_container *c)
{
    return strcmp(c->project, p->name) == 0;
}

static const char *describe_container(const struct docker_project *p,
                                      const struct docker_container *c)
{
    return *c->project && !is_member(p, c)
               ? arena_printf(p->engine.mem, "Docker's container %s of the project %s", c->name,
                              c->project)
               : arena_printf(p->engine.mem, "Docker's container %s", c->name);
}

/* ---- who else mounts the data ---- */

enum sharing { SHARING_NONE, SHARING_PARENT, SHARING_READS, SHARING_WRITES };

static struct bytes resolve_path(const char *path, char real[PATH_MAX])
{
    return bytes_str(realpath(path, real) ? real : path);
}

/* A mount of a parent directory is usually that of a backup or a monitor. */
static enum sharing find_sharing(const struct docker_project *p, const struct docker_container *c,
                                 const struct docker_data *d)
{
    enum sharing most = SHARING_NONE;
    char theirs[PATH_MAX], ours[PATH_MAX];
    struct bytes path = resolve_path(d->path, ours);

    for (const struct docker_mount *m = c->mounts; m < c->mounts + c->mounts_n; m++) {
        bool has_paths = p->survey.is_local && *m->source == '/' && *d->path == '/';
        struct bytes source = resolve_path(m->source, theirs);
        enum sharing found = SHARING_NONE;

        if ((d->docker_volume && strcmp(m->volume, d->docker_volume) == 0) ||
            (has_paths && mount_path_is_within(path, source)))
            found = m->is_writable ? SHARING_WRITES : SHARING_READS;
        else if (has_paths && source.len > 1 && !d->docker_volume &&
                 mount_path_is_within(source, path))
            found = m->is_writable && is_member(p, c) ? SHARING_WRITES : SHARING_PARENT;
        most = found > most ? found : most;
    }
    return most;
}

const struct docker_container *docker_checks_find_writer(const struct docker_project *p,
                                                         const struct docker_data *data)
{
    DOCKER_CONTAINERS_FOREACH (c, &p->survey) {
        if (c->is_running && find_sharing(p, c, data) == SHARING_WRITES)
            return c;
    }
    return NULL;
}

static const char *name_data(const struct docker_project *p, const struct docker_data *d)
{
    return d->docker_volume ? arena_printf(p->engine.mem, "the volume %s", d->docker_volume)
                            : d->path;
}

static void check_copied_data(struct docker_project *p, const struct docker_data *d)
{
    bool imports = p->intent >= DOCKER_IMPORT_VOLUMES;

    DOCKER_CONTAINERS_FOREACH (c, &p->survey) {
        enum sharing sharing = find_sharing(p, c, d);
        bool is_shared = imports && sharing != SHARING_NONE && !is_member(p, c);

        if (is_shared && docker_project_moves(p) && c->is_running && sharing > SHARING_PARENT)
            failed_checks_add(&p->refusals,
                              "%s shares %s, and would continue with the old data: stop it, or "
                              "give both projects a host path",
                              describe_container(p, c), name_data(p, d));
        else if (!docker_project_moves(p) && c->is_running && sharing == SHARING_WRITES &&
                 (imports || !d->docker_volume))
            failed_checks_add(&p->refusals,
                              "%s is using %s: stop it first, so that the copy is consistent, or "
                              "use `kith import docker %s`",
                              describe_container(p, c), name_data(p, d), p->name);
        else if (is_shared)
            kith_progress("warning: %s also mounts %s, and will not see what changes in Kith",
                          describe_container(p, c), name_data(p, d));
    }
}

/* Docker starts a container with `restart: always` at the next boot, even if it was stopped. */
static bool returns_at_boot(const struct docker_container *c)
{
    return !c->is_running && c->started_ms > 0 && strcmp(c->restart, "always") == 0;
}

static void check_host_path(struct docker_project *p, struct bytes path)
{
    struct docker_data d = {.path = arena_str(p->engine.mem, path)};

    DOCKER_CONTAINERS_FOREACH (c, &p->survey) {
        enum sharing sharing = find_sharing(p, c, &d);
        bool is_rival = is_member(p, c) && sharing == SHARING_WRITES && !docker_project_moves(p);

        if (is_rival && c->is_running)
            failed_checks_add(&p->refusals,
                              "%s writes to %s, which would have two writers: stop it first, or "
                              "use `kith import docker %s`",
                              describe_container(p, c), d.path, p->name);
        else if (is_rival && returns_at_boot(c))
            failed_checks_add(&p->refusals,
                              "%s starts again at the next boot, and %s would have two writers: "
                              "run `docker update --restart=no %s`",
                              describe_container(p, c), d.path, c->name);
        else if (!is_member(p, c) && c->is_running && sharing > SHARING_PARENT)
            kith_progress("note: %s also mounts %s", describe_container(p, c), d.path);
    }
}

/* Through ssh or the network, the stack gets the paths of another machine. */
static bool shares_machine(const struct docker_project *p)
{
    return p->survey.is_local && docker_session_find_socket(p->conn);
}

static void check_host_paths(struct docker_project *p, const struct translated *services)
{
    for (uint32_t i = 0; shares_machine(p) && i < services->count; i++) {
        const struct service_spec *spec = &services->specs[i];

        SERVICE_DATA_FOREACH (item, docker_project_is_deployed(p, spec) ? NULL : spec,
                              DATA_SET(HOST_PATH))
            check_host_path(p, item.source);
    }
}

/* ---- a deploy ---- */

static bool was_written_by_project(const struct docker_project *p, const struct docker_data *d)
{
    DOCKER_MEMBERS_FOREACH (c, p) {
        if (find_sharing(p, c, d) == SHARING_WRITES)
            return true;
    }
    return false;
}

static int check_overlooked(const struct docker_project *p)
{
    for (const struct docker_data *d = p->data; d; d = d->next) {
        if (d->docker_volume && p->dry_run)
            kith_progress(
                "note: Docker has the volume %s; a deploy needs --import-volumes or --empty",
                d->docker_volume);
        else if (d->docker_volume)
            return kith_failed(
                "Docker on this machine has the %svolume %s, and the cluster does not: "
                "copy its data with --import-volumes, or start without them with --empty",
                d->is_anonymous ? "anonymous " : "", d->docker_volume);
        else if (was_written_by_project(p, d))
            kith_progress(
                "note: the files of %s get new modification times; --import-volumes keeps them",
                d->path);
    }
    return KITH_DONE;
}

static bool has_unfilled_volume(const struct docker_project *p, const struct translated *services)
{
    for (uint32_t i = 0; i < services->count; i++) {
        SERVICE_DATA_FOREACH (item, &services->specs[i], DATA_VOLUMES) {
            if (!docker_project_fills(p, item.mount) && !docker_project_find_volume(p, item.source))
                return true;
        }
    }
    return false;
}

/* The engine of a laptop responds too, but the data are on the server. */
static int check_engine_has_project(const struct docker_project *p,
                                    const struct translated *services)
{
    bool found = p->refusals.count > 0;

    DOCKER_MEMBERS_FOREACH (c, p) {
        found = true;
        if (returns_at_boot(c))
            kith_progress(
                "warning: %s starts again at the next boot: run `docker update --restart=no %s`",
                describe_container(p, c), c->name);
    }
    for (const struct docker_data *d = p->data; d; d = d->next)
        found |= d->docker_volume != NULL;
    if (found || ((p->data || p->stack.services_n) && !has_unfilled_volume(p, services)))
        return KITH_DONE;
    return kith_failed(
        "Docker on this machine has no container and no volume of the project %s, so "
        "nothing was deployed. For a project on a server, use `kith import docker %s`",
        p->name, p->name);
}

/* ---- an import ---- */

static const char *find_variable(const struct docker_container *c, const char *name)
{
    size_t len = strlen(name);

    for (uint32_t i = 0; i < c->env.count; i++) {
        if (strncmp(c->env.items[i], name, len) == 0 && c->env.items[i][len] == '=')
            return c->env.items[i] + len + 1;
    }
    return NULL;
}

/* `docker compose up` may have had variables from its shell. The values may be passwords, and are not shown. */
static void check_variables(struct docker_project *p, const struct docker_container *c,
                            const struct tree *service)
{
    const struct tree *variable;
    struct buf names = {0};

    TREE_EACH (variable, tree_get(service, "environment")) {
        const char *running = find_variable(c, variable->key);
        bool differs = tree_is_scalar(variable) ? !running || strcmp(running, variable->text) != 0
                                                : running != NULL;
        bool has_new_name =
            strcmp(p->name, p->project->name) != 0 && strstr(variable->text, p->project->name);

        if (differs && !has_new_name && !strstr(variable->text, PLACEHOLDER_PREFIX))
            buf_printf(&names, "%s%s", names.len ? ", " : "", variable->key);
    }
    if (names.len)
        failed_checks_add(&p->refusals,
                          "%s runs with other values of %s than its Compose files give: put "
                          "them into .env, or run `docker compose up -d` first",
                          c->name, buf_cstr(&names));
    buf_deinit(&names);
}

/* The host would refuse the start, when Docker has stopped already. A rehearsal has no copies, and so does not. */
static void check_sync(struct docker_project *p, const struct docker_container *c,
                       const struct service_spec *spec)
{
    if (spec->copies && spec->copies->sync && !find_variable(c, "PGDATA"))
        failed_checks_add(
            &p->refusals,
            "%s has data.sync, but no variable PGDATA: remove the key, or set that variable",
            c->name);
}

static void check_services(struct docker_project *p, const struct translated *services)
{
    const struct tree *models = tree_get(p->project->model, "services");

    DOCKER_MEMBERS_FOREACH (c, p) {
        const struct tree *profile =
            tree_item(tree_get(tree_get(p->project->inactive, c->service), "profiles"), 0);

        if (c->is_running && profile)
            failed_checks_add(&p->refusals, "%s runs, and would only be stopped: add --profile %s",
                              c->name, profile->text);
        else if (c->is_running && !tree_get(models, c->service))
            failed_checks_add(
                &p->refusals,
                "%s runs, and would only be stopped: the Compose files have no service %s", c->name,
                c->service);
        else if (!tree_get(models, c->service))
            kith_progress("note: %s is not imported: its service is inactive, or no longer exists",
                          c->name);
    }
    for (uint32_t i = 0; i < services->count; i++) {
        const struct service_spec *spec = &services->specs[i];
        const struct docker_container *c = docker_project_find_container(p, spec->stack.service);
        uint32_t replicas = docker_project_count_replicas(p, spec->stack.service);

        if (c)
            check_sync(p, c, spec);
        if (c)
            check_variables(p, c, models->items[i]);
        if (!c || !c->is_running)
            kith_progress("note: " BYTES_FMT
                          " does not run in Docker, and is started as by `docker compose up`",
                          BYTES_ARG(spec->stack.service));
        else if (replicas > 1 && replicas != spec->count)
            kith_progress("warning: " BYTES_FMT
                          " has %u replicas in Docker, and %u in its Compose file",
                          BYTES_ARG(spec->stack.service), replicas, spec->count);
    }
}

static const char *find_shared_network(const struct docker_project *p,
                                       const struct docker_container *other)
{
    static const char *builtin[] = {"host", "none", "bridge"};

    DOCKER_MEMBERS_FOREACH (c, p) {
        for (uint32_t k = 0; k < c->networks.count; k++) {
            if (docker_texts_have(other->networks, c->networks.items[k]) &&
                !docker_texts_have((struct docker_texts){builtin, 3}, c->networks.items[k]))
                return c->networks.items[k];
        }
    }
    return NULL;
}

static void check_networks(const struct docker_project *p)
{
    DOCKER_CONTAINERS_FOREACH (c, &p->survey) {
        const char *network = c->is_running && !is_member(p, c) ? find_shared_network(p, c) : NULL;

        if (network)
            kith_progress(
                "warning: %s shares the network %s. After the import, the two sides reach each "
                "other only through published ports and the ingress",
                describe_container(p, c), network);
    }
}

int docker_checks_run(struct docker_project *p, const struct translated *services)
{
    if (p->intent == DOCKER_UNDECIDED && check_overlooked(p) != KITH_DONE)
        return KITH_FAILED;
    if (p->intent == DOCKER_IMPORT_VOLUMES && check_engine_has_project(p, services) != KITH_DONE)
        return KITH_FAILED;
    for (const struct docker_data *d = p->data; d; d = d->next)
        check_copied_data(p, d);
    check_host_paths(p, services);
    if (docker_project_moves(p)) {
        check_services(p, services);
        check_networks(p);
    }
    return KITH_DONE;
}
