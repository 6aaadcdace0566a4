#include "sim/sim_view.h"

#include <stdio.h>
#include <string.h>

static struct ulid key_ulid(const struct row *row, size_t at)
{
    struct ulid id;
    memcpy(&id, row->key.data + at, sizeof(id));
    return id;
}

static bool is_alive(const struct members *members, const struct ulid *node)
{
    const struct member *m = members_get(members, node);
    return m && m->state == MEMBER_STATE_ALIVE;
}

static void count_instances(const struct state *state, const struct members *members,
                            struct sim_view_service *s)
{
    struct arena mem = {0};
    struct wire_error err;
    const struct row *row = state_first(state, TABLE_ID_INSTANCE, (struct bytes){0});
    for (; row; row = state_next(state, row, (struct bytes){0})) {
        struct instance_row i;
        struct ulid node = key_ulid(row, 0);
        if (instance_row_decode(&i, row->value, &mem, &err) != 0 ||
            !ulid_equal(&i.service, &s->id) || !is_alive(members, &node))
            continue;
        bool has_process =
            i.state == INSTANCE_STATE_STARTING || i.state == INSTANCE_STATE_RUNNING ||
            i.state == INSTANCE_STATE_UNHEALTHY || i.state == INSTANCE_STATE_STOPPING;
        s->healthy += i.state == INSTANCE_STATE_RUNNING;
        s->live += has_process;
        s->failed += i.state == INSTANCE_STATE_FAILED;
    }
    arena_deinit(&mem);
}

static void add_once(struct ulid *list, size_t *n, const struct ulid *id)
{
    for (size_t i = 0; i < *n; i++) {
        if (ulid_equal(&list[i], id))
            return;
    }
    list[(*n)++] = *id;
}

/* Returns whether the instance stays in use while its daemon is down: the daemon announced a restart, or a coordinator
 * found that the instance still responds, and recorded the host's incarnation in the placement's
 * `serving_incarnation`. */
static bool is_responding(const struct state *state, const struct members *members,
                          const struct ulid *node, const struct ulid *instance,
                          const struct instance_row *i)
{
    const struct member *m = members_get(members, node);
    struct arena mem = {0};
    struct wire_error err;
    struct placement_row p;
    uint8_t key[32];
    memcpy(key, i->service.b, 16);
    memcpy(key + 16, i->slot.data, i->slot.len);
    const struct row *row = state_get(state, TABLE_ID_PLACEMENT, bytes_of(key, 16 + i->slot.len));
    bool responds = m && row && placement_row_decode(&p, row->value, &mem, &err) == 0 &&
                    ulid_equal(&p.instance, instance) &&
                    (m->restarting || p.serving_incarnation == m->incarnation);
    arena_deinit(&mem);
    return responds;
}

size_t sim_view_list_healthy(const struct state *state, const struct members *members,
                             const struct ulid *self, struct ulid **ret, struct arena *mem)
{
    const struct bytes all = {0};
    const struct row *row;
    size_t n = 0, max = 0;
    for (row = state_first(state, TABLE_ID_INSTANCE, all); row; row = state_next(state, row, all))
        max++;
    *ret = arena_array(mem, max + 1, sizeof(**ret));
    for (row = state_first(state, TABLE_ID_INSTANCE, all); row; row = state_next(state, row, all)) {
        struct instance_row i;
        struct ulid node = key_ulid(row, 0);
        struct ulid id = key_ulid(row, 16);
        /* The peer has already validated the row. */
        wire_decode_trusted(&i, &instance_row_struct, row->value, mem);
        if (i.state == INSTANCE_STATE_RUNNING &&
            (is_alive(members, &node) || ulid_equal(&node, self) ||
             is_responding(state, members, &node, &id, &i)))
            add_once(*ret, &n, &i.service);
    }
    return n;
}

static const struct row *spec_of(const struct state *state, const struct ulid *service,
                                 const struct ulid *spec)
{
    uint8_t key[32];
    memcpy(key, service->b, 16);
    memcpy(key + 16, spec->b, 16);
    return state_get(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)));
}

/* Lists the ids of a specification's dependencies. Unknown names are omitted, and set *missing. */
static size_t list_dependencies(const struct state *state, const struct ulid *service,
                                const struct ulid *spec, struct ulid *ret, size_t max,
                                bool *missing)
{
    struct arena mem = {0};
    struct wire_error err;
    struct spec_row row;
    size_t n = 0;
    const struct row *found = spec_of(state, service, spec);
    *missing = !found;
    if (found && spec_row_decode(&row, found->value, &mem, &err) == 0) {
        for (uint32_t i = 0; i < row.spec.needs_n && n < max; i++) {
            struct name_row name;
            const struct row *named = state_get(state, TABLE_ID_NAME, row.spec.needs[i]);
            if (named && name_row_decode(&name, named->value, &mem, &err) == 0)
                ret[n++] = name.service;
            else
                *missing = true;
        }
    }
    arena_deinit(&mem);
    return n;
}

size_t sim_view_list_needs(const struct state *state, const struct ulid *node,
                           const struct ulid *instance, struct ulid *ret, size_t max)
{
    uint8_t key[32];
    memcpy(key, node->b, 16);
    memcpy(key + 16, instance->b, 16);
    const struct row *row = state_get(state, TABLE_ID_INSTANCE, bytes_of(key, sizeof(key)));
    struct arena mem = {0};
    struct wire_error err;
    struct instance_row i;
    bool missing;
    size_t n = 0;
    if (row && instance_row_decode(&i, row->value, &mem, &err) == 0)
        n = list_dependencies(state, &i.service, &i.spec, ret, max, &missing);
    arena_deinit(&mem);
    return n;
}

static struct sim_view_service *find_service(struct sim_view_service *list, size_t n,
                                             const struct ulid *id)
{
    for (size_t i = 0; i < n; i++) {
        if (ulid_equal(&list[i].id, id))
            return &list[i];
    }
    return NULL;
}

/* Sets can_run by iterating to a fixed point, starting from the services without dependencies. */
static void mark_can_run(const struct state *state, struct sim_view_service *list, size_t n,
                         const struct ulid *specs)
{
    for (bool more = true; more;) {
        more = false;
        for (size_t i = 0; i < n; i++) {
            struct ulid needs[64];
            bool missing;
            size_t count = list_dependencies(state, &list[i].id, &specs[i], needs, 64, &missing);
            bool can = list[i].desired == DESIRED_RUNNING && list[i].count > 0 && !missing;
            for (size_t k = 0; can && k < count; k++) {
                const struct sim_view_service *need = find_service(list, n, &needs[k]);
                can = need && need->can_run;
            }
            more = more || (can && !list[i].can_run);
            list[i].can_run = can;
        }
    }
}

static uint32_t desired_count(const struct state *state, const struct members *members,
                              const struct ulid *service)
{
    struct arena mem = {0};
    struct wire_error err;
    struct count_row count = {0};
    const struct row *row = state_get(state, TABLE_ID_COUNT, ulid_bytes(service));
    if (row)
        count_row_decode(&count, row->value, &mem, &err);
    arena_deinit(&mem);
    return count.every_host ? (uint32_t)members_alive_count(members) : count.count;
}

size_t sim_view_list_services(const struct state *state, const struct members *members,
                              struct sim_view_service **ret, struct arena *mem)
{
    size_t n = 0, max = 0;
    struct wire_error err;
    const struct bytes all = {0};
    const struct row *row;
    for (row = state_first(state, TABLE_ID_SERVICE, all); row; row = state_next(state, row, all))
        max++;
    struct sim_view_service *list = arena_array(mem, max + 1, sizeof(*list));
    struct ulid *specs = arena_array(mem, max + 1, sizeof(*specs));
    for (row = state_first(state, TABLE_ID_SERVICE, all); row; row = state_next(state, row, all)) {
        struct service_row s;
        struct name_row name;
        if (service_row_decode(&s, row->value, mem, &err) != 0)
            continue;
        /* Skip a service that lost its name to another creation: it is an alias, and runs nothing. */
        const struct row *named = state_get(state, TABLE_ID_NAME, s.name);
        struct ulid id = key_ulid(row, 0);
        if (!named || name_row_decode(&name, named->value, mem, &err) != 0 ||
            !ulid_equal(&name.service, &id))
            continue;
        list[n] = (struct sim_view_service){.id = id,
                                            .name = arena_bytes(mem, s.name),
                                            .desired = s.desired,
                                            .count = desired_count(state, members, &id)};
        count_instances(state, members, &list[n]);
        specs[n++] = s.spec;
    }
    mark_can_run(state, list, n, specs);
    *ret = list;
    return n;
}

static bool uses_endpoints(const struct state *state, const struct instance_row *i)
{
    const struct row *found = spec_of(state, &i->service, &i->spec);
    struct arena mem = {0};
    struct wire_error err;
    struct spec_row row;
    bool uses = false;
    if (found && spec_row_decode(&row, found->value, &mem, &err) == 0) {
        for (uint32_t k = 0; k < row.spec.env_n; k++)
            uses = uses || memmem(row.spec.env[k].value.data, row.spec.env[k].value.len,
                                  "${endpoint.", strlen("${endpoint.")) != NULL;
    }
    arena_deinit(&mem);
    return uses;
}

/* Returns whether the instance's slot is being moved to another host. */
static bool is_moving_away(const struct state *state, const struct ulid *node,
                           const struct instance_row *i)
{
    struct placement_row placement;
    struct buf key = {0};
    struct arena mem = {0};
    struct wire_error err;

    buf_append(&key, i->service.b, sizeof(i->service.b));
    buf_append(&key, i->slot.data, i->slot.len);
    const struct row *row = state_get(state, TABLE_ID_PLACEMENT, buf_bytes(&key));
    bool moves = row && placement_row_decode(&placement, row->value, &mem, &err) == 0 &&
                 !ulid_is_zero(&placement.move_to) && !ulid_equal(&placement.move_to, node);

    buf_deinit(&key);
    arena_deinit(&mem);
    return moves;
}

/* Returns whether the version is marked bad, so that the previous one runs instead. */
static bool is_bad_version(const struct state *state, const struct ulid *service,
                           const struct ulid *spec)
{
    struct ulid key[2] = {*service, *spec};
    const struct row *row = state_get(state, TABLE_ID_VERSION, bytes_of(key, sizeof(key)));
    struct arena mem = {0};
    struct version_row version;
    struct wire_error err;
    bool bad = row && version_row_decode(&version, row->value, &mem, &err) == 0 && version.bad;
    arena_deinit(&mem);
    return bad;
}

/* Returns whether the desired state has changed in a way that justifies stopping the instance. */
static bool is_stop_expected(const struct state *state, const struct ulid *node,
                             const struct instance_row *i, const struct service_row *s)
{
    const struct row *row = state_get(state, TABLE_ID_NAME, s->name);
    struct arena mem = {0};
    struct wire_error err;
    struct name_row name;
    struct member_row member;
    bool alias = !row || name_row_decode(&name, row->value, &mem, &err) != 0 ||
                 !ulid_equal(&name.service, &i->service);
    row = state_get(state, TABLE_ID_MEMBER, ulid_bytes(node));
    bool left = row && member_row_decode(&member, row->value, &mem, &err) == 0 && member.left;
    bool new_endpoints =
        bytes_equal_str(i->reason, "restarts with new endpoints") && uses_endpoints(state, i);
    arena_deinit(&mem);
    /* The service is being removed: its specification's deletion has already arrived. */
    bool removed = spec_of(state, &i->service, &s->spec) == NULL;
    return alias || left || new_endpoints || removed || i->relinquished ||
           is_moving_away(state, node, i) || s->desired != DESIRED_RUNNING ||
           !ulid_equal(&i->spec, &s->spec) || is_bad_version(state, &i->service, &s->spec) ||
           i->restart_stamp != s->restart_stamp ||
           state_get(state, TABLE_ID_CLUSTER, bytes_str("halt")) != NULL;
}

static void list_siblings(const struct state *state, const struct members *members,
                          const struct ulid *self, const struct ulid *instance,
                          const struct instance_row *own, struct sim_view_stop *ret,
                          struct arena *mem)
{
    const struct bytes all = {0};
    const struct row *row;
    struct wire_error err;
    size_t max = 0;
    for (row = state_first(state, TABLE_ID_INSTANCE, all); row; row = state_next(state, row, all))
        max++;
    ret->others = arena_array(mem, max + 1, sizeof(*ret->others));
    for (row = state_first(state, TABLE_ID_INSTANCE, all); row; row = state_next(state, row, all)) {
        struct sim_view_sibling *o = &ret->others[ret->others_n];
        struct instance_row i;
        *o = (struct sim_view_sibling){.node = key_ulid(row, 0), .instance = key_ulid(row, 16)};
        if (instance_row_decode(&i, row->value, mem, &err) != 0 ||
            !ulid_equal(&i.service, &own->service) || ulid_equal(&o->instance, instance))
            continue;
        o->started_ms = i.started_ms;
        o->restarted = i.restarts > 0;
        o->same_slot = bytes_equal(i.slot, own->slot);
        o->healthy = i.state == INSTANCE_STATE_RUNNING && !i.yielding &&
                     (is_alive(members, &o->node) || ulid_equal(&o->node, self) ||
                      is_responding(state, members, &o->node, &o->instance, &i));
        ret->others_n++;
    }
}

bool sim_view_describe_stop(const struct state *state, const struct members *members,
                            const struct ulid *node, const struct ulid *instance,
                            struct sim_view_stop *ret, struct arena *mem)
{
    struct ulid key[2] = {*node, *instance};
    const struct row *row = state_get(state, TABLE_ID_INSTANCE, bytes_of(key, sizeof(key)));
    struct wire_error err;
    struct instance_row i;
    struct service_row s;
    *ret = (struct sim_view_stop){0};
    if (!row || instance_row_decode(&i, row->value, mem, &err) != 0)
        return false;
    row = state_get(state, TABLE_ID_SERVICE, ulid_bytes(&i.service));
    ret->expected = !row || service_row_decode(&s, row->value, mem, &err) != 0 ||
                    is_stop_expected(state, node, &i, &s);
    if (row)
        snprintf(ret->service, sizeof(ret->service), BYTES_FMT, BYTES_ARG(s.name));
    ret->count = desired_count(state, members, &i.service);
    /* An instance that is already draining keeps this reason when its service is stopped. */
    ret->for_update = bytes_equal_str(i.reason, "restarts with a new specification") &&
                      (!row || s.desired == DESIRED_RUNNING);
    /* `healthy_baseline` is the number of healthy instances before the update plus 1, or 0 if unknown. */
    ret->healthy_before = row && s.healthy_baseline ? s.healthy_baseline - 1 : 0;
    ret->slot = i.slot.len == 4 ? i.slot.data[3] : 0; /* simulated services are small */
    ret->started_ms = i.started_ms;
    ret->expected = ret->expected || i.slot.len != 4 || ret->slot >= ret->count;
    list_siblings(state, members, node, instance, &i, ret, mem);
    return true;
}

bool sim_view_is_forgotten(const struct state *state, struct bytes key, uint64_t incarnation)
{
    struct verdict_row verdict;
    struct wire_error err;
    struct arena mem = {0};
    const struct row *row =
        key.len >= sizeof(struct ulid)
            ? state_get(state, TABLE_ID_VERDICT, bytes_of(key.data, sizeof(struct ulid)))
            : NULL;
    bool forgotten = row && row->version.major >= incarnation &&
                     verdict_row_decode(&verdict, row->value, &mem, &err) == 0 && verdict.forgotten;
    arena_deinit(&mem);
    return forgotten;
}
