#include "client/deploy/mount_survey.h"

#include "client/deploy/path_placement.h"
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
    for (uint32_t i = 0; i < services->count; i++) {
        if (path_placement_applies(&services->specs[i]))
            return true;
    }
    return services->local != NULL;
}

static bool has_old_hosts(struct connection *conn)
{
    return !connection_query(conn, WIRE_INSPECT_MOUNTS, &(struct inspect_mounts){0},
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
    ret->has_old_hosts = needs_survey(services) && has_old_hosts(conn);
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
            kith_progress("warning: cannot check whether " BYTES_FMT
                          " has data for the bind mounts",
                          BYTES_ARG(host->name));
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
                  path_placement_may_run_on(s->deployed, spec->name, host);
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

int mount_survey_run(struct connection *conn, const struct deployed_mounts *deployed,
                     const struct upload_set *uploads, struct translated *services,
                     struct arena *mem)
{
    struct survey s = {.conn = conn, .deployed = deployed, .uploads = uploads, .mem = mem};
    struct path_user *users = arena_array(mem, services->count, sizeof(*users));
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
        struct service_spec *spec = &services->specs[i];

        if (has_files(&s, spec) && !spec->disposable_files && check_files(&s, spec) != KITH_DONE)
            return KITH_FAILED;
        users[i].spec = spec;
        if (s.hosts.members_n > 1 && (path_placement_applies(spec) || spec->require_n))
            users[i].reports = inspect_hosts(&s, spec);
    }
    return path_placement_run(users, services->count, &s.hosts, deployed, mem);
}
