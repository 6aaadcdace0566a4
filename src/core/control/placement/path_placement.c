#include "core/control/placement/path_placement.h"

#include "core/wire/mount_traits.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#include <stdarg.h>

/* What a host has of one path. Each weight exceeds any sum of the lower ones. */
#define WEIGHT_EMPTY    UINT64_C(1)
#define WEIGHT_READABLE (UINT64_C(1) << 20)
#define WEIGHT_WRITABLE (UINT64_C(1) << 40)

#define CHOOSE_A_HOST                                                                              \
    "choose a host with `deploy: {placement: {constraints: [node.hostname == HOST]}}`"

struct planner {
    const struct member_list *hosts;
    const struct stack_info *deployed;
    /* The services that must share a host with the first one, because of paths or volumes. */
    const struct path_user **group;
    uint32_t group_n;
    bool shares_path;
    const struct path_user *users;
    struct path_hosts *result;
    struct bytes *chosen, *notes; /* the lists of `result` */
    struct arena *mem;
};

__attribute__((format(printf, 2, 3))) static void add_note(const struct planner *p,
                                                           const char *format, ...)
{
    va_list args;

    va_start(args, format);
    p->notes[p->result->notes_n++] = wire_text_format(p->mem, PATH_HOSTS_NOTES_MAX, format, args);
    va_end(args);
}

__attribute__((format(printf, 2, 3))) static bool refuse_stack(const struct planner *p,
                                                               const char *format, ...)
{
    va_list args;

    va_start(args, format);
    p->result->refusal = wire_text_format(p->mem, PATH_HOSTS_REFUSAL_MAX, format, args);
    va_end(args);
    return false;
}

bool path_placement_applies(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        if (mount_is_host_data(&spec->container.mounts[k]))
            return !spec->every_host && !spec->distinct_hosts;
    }
    return false;
}

bool path_placement_is_needed(const struct service_spec *specs, uint32_t count)
{
    for (uint32_t k = 0; k < count; k++) {
        if (path_placement_applies(&specs[k]))
            return true;
    }
    return false;
}

bool path_placement_needs_reports(const struct service_spec *spec, const struct member_list *hosts)
{
    return hosts->members_n > 1 && (path_placement_applies(spec) || spec->require_n);
}

static const struct stack_service *find_deployed(const struct stack_info *deployed,
                                                 struct bytes service)
{
    for (uint32_t i = 0; deployed && i < deployed->services_n; i++) {
        if (bytes_equal(deployed->services[i].service, service))
            return &deployed->services[i];
    }
    return NULL;
}

bool path_placement_may_run_on(const struct stack_info *deployed, struct bytes service,
                               struct bytes host)
{
    const struct stack_service *s = find_deployed(deployed, service);

    for (uint32_t k = 0; s && k < s->hosts_n; k++) {
        if (bytes_equal(s->hosts[k], host))
            return true;
    }
    return !s || !s->hosts_n;
}

/* ---- paths ---- */

static const struct host_path_info *find_path(const struct mount_report *report, uint32_t mount)
{
    for (uint32_t k = 0; report && k < report->paths_n; k++) {
        if (report->paths[k].mount == mount)
            return &report->paths[k];
    }
    return NULL;
}

/* Whether the mount is a host path whose files may differ between hosts. */
static bool is_local_path(const struct planner *p, const struct path_user *user, uint32_t mount)
{
    const struct host_path_info *previous = NULL;
    uint32_t equal_n = 0;

    if (!user->reports || !mount_is_host_data(&user->spec->container.mounts[mount]) ||
        !path_placement_applies(user->spec))
        return false;
    for (uint32_t h = 0; h < p->hosts->members_n; h++) {
        const struct host_path_info *path = find_path(user->reports[h], mount);

        if (!user->reports[h])
            continue;
        if (!path || (previous && path->identity != previous->identity))
            return true;
        previous = path;
        equal_n++;
    }
    return equal_n == 1;
}

/* Returns the service's local paths, separated by commas, or NULL. */
static const char *list_local_paths(const struct planner *p, const struct path_user *user)
{
    const char *list = NULL;

    for (uint32_t k = 0; k < user->spec->container.mounts_n; k++) {
        if (is_local_path(p, user, k))
            list = arena_printf(p->mem, "%s%s" BYTES_FMT, list ? list : "", list ? ", " : "",
                                BYTES_ARG(user->spec->container.mounts[k].host));
    }
    return list;
}

/* ---- groups ---- */

/* Whether two services must share a host. Sets p->shares_path if a path is the reason. */
static bool check_tie(struct planner *p, const struct path_user *a, const struct path_user *b)
{
    bool shares_volume = false;

    for (uint32_t i = 0; i < a->spec->container.mounts_n; i++) {
        for (uint32_t k = 0; k < b->spec->container.mounts_n; k++) {
            const struct mount_spec *x = &a->spec->container.mounts[i],
                                    *y = &b->spec->container.mounts[k];

            shares_volume |= x->kind == MOUNT_KIND_VOLUME && y->kind == MOUNT_KIND_VOLUME &&
                             bytes_equal(x->volume, y->volume);
            if ((!x->read_only || !y->read_only) && is_local_path(p, a, i) &&
                is_local_path(p, b, k) &&
                (mount_path_is_within(x->host, y->host) ||
                 mount_path_is_within(y->host, x->host))) {
                p->shares_path = true;
                return true;
            }
        }
    }
    return shares_volume;
}

static bool suits_group(const struct planner *p, uint32_t host)
{
    for (uint32_t i = 0; i < p->group_n; i++) {
        const struct path_user *user = p->group[i];

        if (user->reports && (!user->reports[host] || !user->reports[host]->eligible))
            return false;
        if (!path_placement_may_run_on(p->deployed, user->spec->name, p->hosts->members[host].name))
            return false;
    }
    return true;
}

static uint64_t weigh_data(const struct planner *p, uint32_t host)
{
    uint64_t weight = 0;

    for (uint32_t i = 0; i < p->group_n; i++) {
        const struct path_user *user = p->group[i];

        for (uint32_t k = 0; k < user->spec->container.mounts_n; k++) {
            const struct host_path_info *path =
                is_local_path(p, user, k) ? find_path(user->reports[host], k) : NULL;

            if (path)
                weight += path->empty                                 ? WEIGHT_EMPTY
                          : user->spec->container.mounts[k].read_only ? WEIGHT_READABLE
                                                                      : WEIGHT_WRITABLE;
        }
    }
    return weight;
}

/* ---- choosing a host ---- */

struct choice {
    const struct member_info *best;     /* NULL: no host suits the group */
    const struct member_info *rival;    /* another suitable host with writable data */
    const struct member_info *excluded; /* an unsuitable host with data */
    uint64_t weight;                    /* of `best` */
    bool matters;                       /* the hosts differ in what they have */
};

static struct choice choose_host(const struct planner *p)
{
    struct choice c = {0};
    uint64_t first = weigh_data(p, 0);

    for (uint32_t h = 0; h < p->hosts->members_n; h++) {
        const struct member_info *host = &p->hosts->members[h];
        uint64_t weight = weigh_data(p, h);

        c.matters |= weight != first;
        if (!suits_group(p, h)) {
            c.excluded = weight >= WEIGHT_READABLE ? host : c.excluded;
        } else if (weight >= WEIGHT_WRITABLE && c.weight >= WEIGHT_WRITABLE) {
            c.rival = host;
        } else if (!c.best || weight > c.weight ||
                   (weight == c.weight && host->instances < c.best->instances)) {
            c.best = host;
            c.weight = weight;
        }
    }
    return c;
}

static bool can_be_pinned(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->require_n; k++) {
        if (bytes_equal_str(spec->require[k].key, HOST_NAME_TAG))
            return false;
    }
    return spec->require_n < SERVICE_SPEC_REQUIRE_MAX_ITEMS;
}

static bool place_service(const struct planner *p, const struct choice *c,
                          const struct path_user *user, const char *paths)
{
    const struct service_spec *spec = user->spec;
    const char *name = arena_str(p->mem, spec->stack.service);

    if (!c->best) {
        if (p->shares_path)
            add_note(
                p,
                "warning: %s shares %s with other services, but not their host, so they see different files",
                name, paths);
        return true;
    }
    if (c->excluded && c->weight < WEIGHT_READABLE)
        add_note(p, "warning: %s does not run on " BYTES_FMT ", which has the files of %s", name,
                 BYTES_ARG(c->excluded->name), paths);
    if (find_deployed(p->deployed, spec->name))
        return true;
    if (c->rival)
        return refuse_stack(p,
                            "%s mounts %s, and both " BYTES_FMT " and " BYTES_FMT
                            " have data there: " CHOOSE_A_HOST,
                            name, paths, BYTES_ARG(c->best->name), BYTES_ARG(c->rival->name));
    if ((p->shares_path || (c->matters && c->weight)) && can_be_pinned(spec)) {
        p->chosen[user - p->users] = c->best->name;
        add_note(p, "note: %s: runs on " BYTES_FMT ", %s %s", name, BYTES_ARG(c->best->name),
                 c->weight ? "which has" : "with the services that share", paths);
    }
    return true;
}

/* Returns a host that was not inspected, although the group could run there; NULL if there is none. A constraint means
 * that the user has chosen. */
static const struct member_info *find_unchecked_host(const struct planner *p)
{
    for (uint32_t h = 0; h < p->hosts->members_n; h++) {
        bool unchecked = false, possible = true;

        for (uint32_t i = 0; i < p->group_n; i++) {
            const struct path_user *user = p->group[i];

            unchecked |= user->reports && !user->reports[h];
            possible &=
                !user->spec->require_n &&
                path_placement_may_run_on(p->deployed, user->spec->name, p->hosts->members[h].name);
        }
        if (unchecked && possible)
            return &p->hosts->members[h];
    }
    return NULL;
}

/* A service that started empty would stay on its host, and its writes could not be merged with the real data. */
static bool check_empty_start(const struct planner *p)
{
    const struct member_info *host = find_unchecked_host(p);

    for (uint32_t i = 0; host && i < p->group_n; i++) {
        const struct service_spec *spec = p->group[i]->spec;

        if (spec->data != DATA_KIND_PERSISTENT || find_deployed(p->deployed, spec->name))
            continue;
        for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
            if (!spec->container.mounts[k].read_only && is_local_path(p, p->group[i], k))
                return refuse_stack(
                    p,
                    BYTES_FMT
                    " would start with an empty " BYTES_FMT ", but " BYTES_FMT
                    " does not respond and may have its data: wait for it, or " CHOOSE_A_HOST,
                    BYTES_ARG(spec->stack.service), BYTES_ARG(spec->container.mounts[k].host),
                    BYTES_ARG(host->name));
        }
    }
    return true;
}

static bool place_group(const struct planner *p)
{
    struct choice choice = choose_host(p);

    if (choice.weight < WEIGHT_WRITABLE && !check_empty_start(p))
        return false;
    for (uint32_t i = 0; i < p->group_n; i++) {
        const char *paths = list_local_paths(p, p->group[i]);

        if (paths && !place_service(p, &choice, p->group[i], paths))
            return false;
    }
    return true;
}

static void warn_of_unchecked_hosts(const struct planner *p, uint32_t users_n)
{
    struct buf names = {0};

    for (uint32_t h = 0; h < p->hosts->members_n; h++) {
        bool unchecked = false;

        for (uint32_t k = 0; k < users_n; k++)
            unchecked |= p->users[k].reports && !p->users[k].reports[h];
        if (unchecked)
            buf_printf(&names, "%s" BYTES_FMT, names.len ? " or " : "",
                       BYTES_ARG(p->hosts->members[h].name));
    }
    if (names.len)
        add_note(p, "warning: cannot check whether %s has data for the bind mounts",
                 buf_cstr(&names));
    buf_deinit(&names);
}

struct path_hosts path_placement_run(const struct path_user *users, uint32_t count,
                                     const struct member_list *hosts,
                                     const struct stack_info *deployed, struct arena *mem)
{
    const struct path_user **group = arena_array(mem, count, sizeof(const struct path_user *));
    bool *grouped = arena_array(mem, count, sizeof(*grouped));
    struct bytes *chosen = arena_array(mem, count, sizeof(*chosen));
    struct bytes *notes = arena_array(mem, 2 * count + 1, sizeof(*notes));
    struct path_hosts result = {.hosts = chosen, .hosts_n = count, .notes = notes};
    const struct planner without_group = {.hosts = hosts,
                                          .deployed = deployed,
                                          .group = group,
                                          .users = users,
                                          .result = &result,
                                          .chosen = chosen,
                                          .notes = notes,
                                          .mem = mem};

    warn_of_unchecked_hosts(&without_group, count);
    for (uint32_t first = 0; first < count; first++) {
        struct planner p = without_group;

        if (grouped[first] || !list_local_paths(&p, &users[first]))
            continue;
        grouped[first] = true;
        group[p.group_n++] = &users[first];
        for (uint32_t next = 0; next < p.group_n; next++) { /* breadth first */
            for (uint32_t i = 0; i < count; i++) {
                if (!grouped[i] && check_tie(&p, group[next], &users[i])) {
                    grouped[i] = true;
                    group[p.group_n++] = &users[i];
                }
            }
        }
        if (!place_group(&p))
            break;
    }
    return result;
}
