#include "client/docker/docker_project.h"

#include "client/docker/docker_checks.h"
#include "client/docker/docker_mounts.h"
#include "client/docker/docker_rehearsal.h"
#include "core/control/placement/path_placement.h"
#include "lib/base/name_syntax.h"

#include <string.h>

int docker_project_conclude(const struct docker_project *p)
{
    return p->refusals.count
               ? kith_failed("nothing was changed: correct that, or accept it with --force")
               : KITH_DONE;
}

const struct docker_container *docker_project_find_container(const struct docker_project *p,
                                                             struct bytes service)
{
    const struct docker_container *found = NULL;

    DOCKER_MEMBERS_FOREACH (c, p) {
        if (bytes_equal_str(service, c->service) && (!found || c->is_running || !found->is_running))
            found = c;
    }
    return found;
}

uint32_t docker_project_count_replicas(const struct docker_project *p, struct bytes service)
{
    uint32_t count = 0;

    DOCKER_MEMBERS_FOREACH (c, p) {
        count += bytes_equal_str(service, c->service);
    }
    return count;
}

const struct volume_info *docker_project_find_volume(const struct docker_project *p,
                                                     struct bytes name)
{
    for (uint32_t i = 0; i < p->volumes.volumes_n; i++) {
        const struct volume_info *v = &p->volumes.volumes[i];

        if (bytes_equal(v->name, name) && v->state != VOLUME_STATE_REMOVING)
            return v;
    }
    return NULL;
}

bool docker_project_is_deployed(const struct docker_project *p, const struct service_spec *spec)
{
    for (uint32_t i = 0; i < p->stack.services_n; i++) {
        if (bytes_equal(p->stack.services[i].service, spec->name))
            return true;
    }
    return false;
}

/* ---- the survey ---- */

static bool mounts_volume(const struct translated *services)
{
    for (uint32_t i = 0; i < services->count; i++) {
        for (uint32_t k = 0; k < services->specs[i].container.mounts_n; k++) {
            if (services->specs[i].container.mounts[k].kind == MOUNT_KIND_VOLUME)
                return true;
        }
    }
    return false;
}

static int read_cluster(struct docker_project *p, const struct translated *services)
{
    int status;
    const struct stack_list *stacks = connection_request(
        p->conn, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(p->project->name)},
        WIRE_STACK_LIST, &status);

    if (stacks && stacks->stacks_n)
        wire_copy(p->engine.mem, &stack_info_struct, &p->stack, stacks->stacks);
    const struct volume_list *volumes =
        stacks && (p->intent >= DOCKER_IMPORT_VOLUMES || mounts_volume(services))
            ? connection_request(p->conn, WIRE_GET_VOLUMES, &(struct get_volumes){0},
                                 WIRE_VOLUME_LIST, &status)
            : NULL;

    if (volumes)
        wire_copy(p->engine.mem, &volume_list_struct, &p->volumes, volumes);
    return status;
}

static bool has_anything_new(const struct docker_project *p, const struct translated *services)
{
    for (const struct service_spec *s = services->specs; s < services->specs + services->count;
         s++) {
        if (!docker_project_is_deployed(p, s))
            return true;
        for (uint32_t k = 0; k < s->container.mounts_n; k++) {
            const struct mount_spec *m = &s->container.mounts[k];

            if (m->kind == MOUNT_KIND_VOLUME && !docker_project_find_volume(p, m->volume))
                return true;
        }
    }
    return false;
}

int docker_project_survey(struct docker_project *p, const struct compose_project *project,
                          const struct translated *services)
{
    p->project = project;
    p->refusals.accepted = p->dry_run && !p->force && !docker_project_moves(p)
                               ? "note: a deploy is refused"
                               : failed_checks_label(p->force);
    p->name = p->name ? p->name : project->name;
    if (p->intent == DOCKER_IGNORED)
        return KITH_DONE;
    int status = read_cluster(p, services);

    if (status || p->is_surveyed ||
        (p->intent < DOCKER_IMPORT_VOLUMES && !has_anything_new(p, services)))
        return status;
    p->is_surveyed = docker_survey_read(&p->survey, &p->engine);
    if (p->is_surveyed || p->intent < DOCKER_IMPORT_VOLUMES)
        return KITH_DONE;
    return kith_failed("Docker does not respond, so nothing was deployed: %s", p->engine.why);
}

/* ---- the translation ---- */

void docker_project_adjust(struct docker_project *p, const struct translated *services,
                           struct deployed_mounts *mounts, struct compose_resolver *resolver)
{
    resolver->imported = p->images;
    resolver->imported_n = p->images_n;
    if (p->is_surveyed && p->intent >= DOCKER_IMPORT_VOLUMES)
        docker_mounts_name_anonymous(p, services, mounts);
}

static bool is_pinned_elsewhere(const struct service_spec *spec, struct bytes host)
{
    for (uint32_t k = 0; k < spec->require_n; k++) {
        if (bytes_equal_str(spec->require[k].key, HOST_NAME_TAG) &&
            !bytes_equal(spec->require[k].value, host))
            return true;
    }
    return false;
}

/* An imported volume holds its service on this host. */
static bool has_imported_volume(const struct docker_project *p, const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        if (docker_project_fills(p, &spec->container.mounts[k]))
            return true;
    }
    return false;
}

static bool may_leave_host(const struct docker_project *p, const struct service_spec *spec)
{
    return !has_imported_volume(p, spec) && !spec->every_host && !spec->require_n;
}

/* A deploy guesses the host of a path from its contents. An import knows it, also if the path is still empty. */
static int pin_to_engine(struct docker_project *p, struct translated *services)
{
    int status;
    const struct info *host =
        connection_request(p->conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, &status);

    for (uint32_t i = 0; host && host->members_known > 1 && i < services->count; i++) {
        struct service_spec *spec = &services->specs[i];
        const char *name = arena_str(p->engine.mem, spec->stack.service);

        if (!path_placement_applies(spec)) {
            if (has_imported_volume(p, spec) && is_pinned_elsewhere(spec, host->name))
                failed_checks_add(&p->refusals,
                                  "%s gets volumes on " BYTES_FMT
                                  ", but its placement constraint names another host",
                                  name, BYTES_ARG(host->name));
            if (spec->network.mode == NETWORK_MODE_HOST && may_leave_host(p, spec))
                failed_checks_add(
                    &p->refusals,
                    "%s uses the host's network, and may start on another host: add `deploy: "
                    "{placement: {constraints: [node.hostname == " BYTES_FMT "]}}`",
                    name, BYTES_ARG(host->name));
        } else if (is_pinned_elsewhere(spec, host->name)) {
            failed_checks_add(&p->refusals,
                              "%s uses paths of " BYTES_FMT
                              ", but its placement constraint names another host",
                              name, BYTES_ARG(host->name));
        } else if (compose_pin_to_host(spec, host->name, p->engine.mem)) {
            kith_progress("note: %s stays on " BYTES_FMT ", which has its host paths", name,
                          BYTES_ARG(host->name));
        }
    }
    return status;
}

int docker_project_plan(struct docker_project *p, struct translated *services)
{
    if (!p->is_surveyed)
        return KITH_DONE;
    if (p->intent == DOCKER_REHEARSAL && docker_rehearsal_isolate(p, services) != KITH_DONE)
        return KITH_FAILED;
    if (docker_mounts_plan(p, services) != KITH_DONE || docker_checks_run(p, services) != KITH_DONE)
        return KITH_FAILED;
    if (docker_project_moves(p) && pin_to_engine(p, services) != KITH_DONE)
        return KITH_FAILED;
    return docker_project_conclude(p);
}

bool docker_project_fills(const struct docker_project *p, const struct mount_spec *mount)
{
    if (mount->kind != MOUNT_KIND_VOLUME)
        return false;
    for (const struct docker_data *d = p->data; d; d = d->next) {
        if (bytes_equal(d->volume, mount->volume))
            return p->intent >= DOCKER_IMPORT_VOLUMES ||
                   (p->dry_run && docker_checks_find_writer(p, d));
    }
    return false;
}

/* A host reports a port for some seconds after its container has stopped. */
void docker_project_list_ports(const struct docker_project *p, struct deployment *ret)
{
    if (!p->is_surveyed)
        return;
    uint16_t *ports = arena_array(p->engine.mem, DEPLOYMENT_DOCKER_PORTS_MAX_ITEMS, sizeof(*ports));

    ret->docker_ports = ports;
    DOCKER_MEMBERS_FOREACH (c, p) {
        bool is_vacated = docker_project_moves(p) || p->dry_run ||
                          (p->intent == DOCKER_IMPORT_VOLUMES && !c->is_running);

        for (uint32_t k = 0; is_vacated && k < c->published.count &&
                             ret->docker_ports_n < DEPLOYMENT_DOCKER_PORTS_MAX_ITEMS;
             k++)
            ports[ret->docker_ports_n++] = c->published.items[k];
    }
}
