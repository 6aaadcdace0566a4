#include "client/deploy/mount_survey.h"

#include "core/control/placement/path_placement.h"
#include "core/wire/mount_traits.h"
#include "formats/compose/deployment.h"

#define INSPECT_TIMEOUT_MS 15000 /* longer than a host waits for another */

struct survey {
    struct connection *conn;
    const struct deployed_mounts *deployed;
    const struct upload_set *uploads;
    struct member_list hosts;
    bool *unreachable; /* for each host */
    struct arena *mem;
};

static bool needs_survey(const struct translated *services)
{
    return services->local || path_placement_is_needed(services->specs, services->count);
}

/* Returns NULL if some hosts cannot inspect mounts. */
static const struct mount_report *query_support(struct connection *conn)
{
    return connection_query(conn, WIRE_INSPECT_MOUNTS, &(struct inspect_mounts){0},
                            WIRE_MOUNT_REPORT, INSPECT_TIMEOUT_MS);
}

int mount_survey_read_deployed(struct connection *conn, const struct stack_info *stack,
                               const struct translated *services, struct deployed_mounts *ret,
                               struct arena *mem)
{
    struct stack_info *copy = arena_alloc(mem, sizeof(*copy));
    int status = KITH_DONE;

    if (stack)
        wire_copy(mem, &stack_info_struct, copy, stack);
    *ret = (struct deployed_mounts){
        .stack = copy, .specs = arena_array(mem, copy->services_n, sizeof(*ret->specs))};
    for (uint32_t i = 0; i < copy->services_n; i++) {
        struct get_services request = {.service = copy->services[i].service};

        if (!compose_needs_deployed(services, request.service))
            continue;
        const struct services *found =
            connection_request(conn, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

        if (!found)
            return status;
        if (found->services_n && found->services->spec)
            wire_copy(mem, &service_spec_struct, &ret->specs[ret->specs_n++],
                      found->services->spec);
    }
    ret->has_old_hosts = needs_survey(services) && !query_support(conn);
    return KITH_DONE;
}

/* Returns a report for each host, which is NULL if the host gave none. */
static const struct mount_report **inspect_hosts(struct survey *s, const struct service_spec *spec)
{
    const struct mount_report **reports =
        arena_array(s->mem, s->hosts.members_n, sizeof(const struct mount_report *));

    for (uint32_t h = 0; h < s->hosts.members_n; h++) {
        const struct member_info *host = &s->hosts.members[h];

        if (s->unreachable[h])
            continue;
        const struct mount_report *report = connection_query(
            s->conn, WIRE_INSPECT_MOUNTS, &(struct inspect_mounts){.node = host->id, .spec = spec},
            WIRE_MOUNT_REPORT, INSPECT_TIMEOUT_MS);

        if (!report) {
            s->unreachable[h] = true;
            continue;
        }
        struct mount_report *copy = arena_alloc(s->mem, sizeof(*copy));

        wire_copy(s->mem, &mount_report_struct, copy, report);
        reports[h] = copy;
    }
    return reports;
}

static bool ships_file(const struct mount_spec *mount, const struct modified_file *file)
{
    return mount && mount_is_writable_file(mount) && bytes_equal(mount->content, file->content);
}

static int check_file(const struct survey *s, const struct service_spec *spec, struct bytes host,
                      const struct modified_file *file)
{
    const struct mount_spec *next = mount_find(spec, file->target);
    const struct service_spec *deployed = deployed_mounts_find(s->deployed, spec->name);
    /* After `kith down`, a replica returns to its modified file. */
    bool in_use = ships_file(deployed ? mount_find(deployed, file->target) : next, file) &&
                  path_placement_may_run_on(s->deployed->stack, spec->name, host);
    const char *local = next ? upload_unsynced_file(s->uploads, next) : NULL;

    if (in_use && ships_file(next, file)) {
        bool fails_over = spec->copies && spec->copies->count;

        kith_progress("%s: " BYTES_FMT " has written to " BYTES_FMT
                      ", and keeps that copy on " BYTES_FMT "; %s",
                      fails_over ? "warning" : "note", BYTES_ARG(spec->stack.service),
                      BYTES_ARG(file->target), BYTES_ARG(host),
                      fails_over ? "a volume would have standby copies"
                                 : "it waits for that host after a failure");
    } else if (in_use && local) {
        return kith_failed(
            "%s has changed both locally and in the cluster. `kith cp " BYTES_FMT ":" BYTES_FMT
            " FILE` fetches the cluster's copy; `--sync %s` saves that on " BYTES_FMT
            " and deploys the local file",
            local, BYTES_ARG(spec->stack.service), BYTES_ARG(file->target), local, BYTES_ARG(host));
    } else {
        kith_progress("warning: " BYTES_FMT ": earlier writes to " BYTES_FMT
                      " are saved on " BYTES_FMT ", until you delete " BYTES_FMT,
                      BYTES_ARG(spec->stack.service), BYTES_ARG(file->target), BYTES_ARG(host),
                      BYTES_ARG(file->path));
    }
    return KITH_DONE;
}

static int check_files(struct survey *s, const struct service_spec *spec)
{
    const struct mount_report **reports = inspect_hosts(s, spec);

    for (uint32_t h = 0; h < s->hosts.members_n; h++) {
        for (uint32_t k = 0; reports[h] && k < reports[h]->files_n; k++) {
            if (check_file(s, spec, s->hosts.members[h].name, &reports[h]->files[k]) != KITH_DONE)
                return KITH_FAILED;
        }
    }
    return KITH_DONE;
}

static bool has_files(const struct survey *s, const struct service_spec *spec)
{
    return mount_has_writable_file(spec) ||
           mount_has_writable_file(deployed_mounts_find(s->deployed, spec->name));
}

/* A daemon of version 0.4 leaves the choice to its client. */
static const struct path_hosts *choose_hosts_locally(struct survey *s,
                                                     const struct translated *services)
{
    struct path_user *users = arena_array(s->mem, services->count, sizeof(*users));
    struct path_hosts *choice = arena_alloc(s->mem, sizeof(*choice));

    for (uint32_t i = 0; i < services->count; i++) {
        users[i].spec = &services->specs[i];
        if (path_placement_needs_reports(users[i].spec, &s->hosts))
            users[i].reports = inspect_hosts(s, users[i].spec);
    }
    *choice = path_placement_run(users, services->count, &s->hosts, s->deployed->stack, s->mem);
    return choice;
}

static int place_services(struct survey *s, struct translated *services)
{
    struct place_by_paths request = {.specs = services->specs, .specs_n = services->count};
    const struct mount_report *support = query_support(s->conn);
    int status = KITH_DONE;
    const struct path_hosts *choice =
        support && !support->places_by_paths
            ? choose_hosts_locally(s, services)
            : connection_request_long(s->conn, WIRE_PLACE_BY_PATHS, &request, WIRE_PATH_HOSTS,
                                      INSPECT_TIMEOUT_MS, &status);

    if (!choice)
        return status;
    for (uint32_t i = 0; i < choice->notes_n; i++)
        kith_progress(BYTES_FMT, BYTES_ARG(choice->notes[i]));
    compose_pin_services(services, choice, s->mem);
    return choice->refusal.len ? kith_failed(BYTES_FMT, BYTES_ARG(choice->refusal)) : KITH_DONE;
}

int mount_survey_run(struct connection *conn, const struct deployed_mounts *deployed,
                     const struct upload_set *uploads, struct translated *services,
                     struct arena *mem)
{
    struct survey s = {.conn = conn, .deployed = deployed, .uploads = uploads, .mem = mem};
    bool needed = false;
    int status = KITH_DONE;

    for (uint32_t i = 0; i < services->count; i++)
        needed |= has_files(&s, &services->specs[i]) || path_placement_applies(&services->specs[i]);
    if (needed && deployed->has_old_hosts)
        kith_progress(
            "warning: until all hosts are upgraded, host paths do not affect placement, and an update may discard the writes to a mounted file");
    if (!needed || deployed->has_old_hosts)
        return KITH_DONE;
    const struct member_list *hosts = connection_request(
        conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    if (!hosts)
        return status;
    wire_copy(mem, &member_list_struct, &s.hosts, hosts);
    s.unreachable = arena_array(mem, s.hosts.members_n, sizeof(*s.unreachable));
    for (uint32_t i = 0; i < services->count; i++) {
        const struct service_spec *spec = &services->specs[i];

        if (has_files(&s, spec) && !spec->disposable_files && check_files(&s, spec) != KITH_DONE)
            return KITH_FAILED;
    }
    if (path_placement_is_needed(services->specs, services->count))
        return place_services(&s, services);
    for (uint32_t h = 0; h < s.hosts.members_n; h++) {
        if (s.unreachable[h])
            kith_progress("warning: cannot check whether " BYTES_FMT
                          " has data for the bind mounts",
                          BYTES_ARG(s.hosts.members[h].name));
    }
    return KITH_DONE;
}
