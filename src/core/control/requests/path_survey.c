#include "core/control/requests/path_survey.h"

#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/placement/path_placement.h"
#include "core/control/requests/mount_requests.h"
#include "core/wire/gen/request_handlers.h"
#include "lib/base/mem.h"

struct inspection {
    uint64_t id; /* of the request in flight; 0: none */
    uint32_t user;
};

struct path_survey {
    struct path_survey *next;
    struct waiter client;
    enum principal_kind client_kind;
    kith_time deadline_us;
    struct path_user *users;
    uint32_t users_n;
    struct member_list hosts;
    struct inspection *inspections; /* one for each host */
    uint32_t pending;
    struct arena mem;
};

static void free_survey(struct path_survey *s)
{
    arena_deinit(&s->mem);
    mem_free(s);
}

void path_survey_deinit(struct path_surveys *all)
{
    for (struct path_survey *s; (s = all->first) != NULL; free_survey(s))
        all->first = s->next;
}

/* ---- requests ---- */

static void request_report(struct turn *t, const struct path_survey *s, const struct member *host,
                           const struct inspection *i)
{
    struct buf inner = {0}, out = {0};

    inspect_mounts_encode(
        &inner, &(struct inspect_mounts){.node = host->id, .spec = s->users[i->user].spec});
    forward_encode(&out, &(struct forward){.kind = WIRE_INSPECT_MOUNTS,
                                           .payload = buf_bytes(&inner),
                                           .principal_kind = s->client_kind});
    post_send(t->post, t->out, member_uri(host, ADDR_ROLE_BULK), WIRE_FORWARD, buf_bytes(&out),
              i->id);
    buf_deinit(&inner);
    buf_deinit(&out);
}

static void inspect_next_service(struct control *c, struct turn *t, struct path_survey *s,
                                 uint32_t h)
{
    const struct catalog *catalog = &c->context.catalog;
    const struct member *host = members_get(catalog->members, &s->hosts.members[h].id);
    struct inspection *i = &s->inspections[h];

    while (i->user < s->users_n && !s->users[i->user].reports)
        i->user++;
    if (i->user == s->users_n || !host || !node_is_alive(catalog, &host->id) ||
        !member_uri(host, ADDR_ROLE_BULK).len)
        return;
    /* Shares the id space of host_query.h, whose requests get the same kinds of responses. */
    i->id = ++c->pending_reads.last_id;
    s->pending++;
    if (ulid_equal(&host->id, &c->context.self))
        mount_requests_start(&c->context, t, i->id, s->users[i->user].spec);
    else
        request_report(t, s, host, i);
}

static uint32_t count_placements(const struct catalog *c, const struct ulid *node)
{
    const struct service *s;
    uint32_t count = 0;

    SERVICES_FOREACH(s, c)
    {
        count += service_is_placed_on(s, node);
    }
    return count;
}

static struct member_list list_hosts(const struct catalog *c, struct arena *mem)
{
    struct member_info *hosts = arena_array(mem, members_count(c->members), sizeof(*hosts));
    uint32_t count = 0;

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->row && !m->forgotten && m->state != MEMBER_STATE_LEFT)
            hosts[count++] = (struct member_info){.id = m->id,
                                                  .name = arena_bytes(mem, m->row->name),
                                                  .instances = count_placements(c, &m->id)};
    }
    return (struct member_list){.members = hosts, .members_n = count};
}

static void begin_survey(struct control *c, struct turn *t, const struct incoming *in,
                         struct path_survey *s, const struct place_by_paths *request)
{
    s->client = waiter_of(in);
    s->client_kind = in->who.kind;
    s->deadline_us = t->now_us + PATH_SURVEY_TIMEOUT;
    s->hosts = list_hosts(&c->context.catalog, &s->mem);
    s->inspections = arena_array(&s->mem, s->hosts.members_n, sizeof(*s->inspections));
    s->users = arena_array(&s->mem, request->specs_n, sizeof(*s->users));
    s->users_n = request->specs_n;
    for (uint32_t k = 0; k < s->users_n; k++) {
        s->users[k].spec = &request->specs[k];
        if (path_placement_needs_reports(&request->specs[k], &s->hosts))
            s->users[k].reports =
                arena_array(&s->mem, s->hosts.members_n, sizeof(const struct mount_report *));
    }
    for (uint32_t h = 0; h < s->hosts.members_n; h++)
        inspect_next_service(c, t, s, h);
    s->next = c->path_surveys.first;
    c->path_surveys.first = s;
    c->path_surveys.count++;
    c->context.dirty = true;
}

static void send_choice(struct turn *t, struct waiter client, const struct path_hosts *choice)
{
    struct buf out = {0};

    path_hosts_encode(&out, choice);
    waiter_respond(&client, t, WIRE_PATH_HOSTS, buf_bytes(&out));
    buf_deinit(&out);
}

void path_survey_start(struct control *c, struct turn *t, const struct incoming *in)
{
    struct bytes no_effect =
        bytes_str("warning: until all hosts are upgraded, host paths do not affect placement");
    struct path_survey *s = mem_alloc(sizeof(*s));
    struct place_by_paths request;
    struct wire_error err;

    if (place_by_paths_decode(&request, arena_bytes(&s->mem, in->payload), &s->mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (members_feature_level(c->context.catalog.members) < FEATURE_MOUNTS) {
        send_choice(t, waiter_of(in), &(struct path_hosts){.notes = &no_effect, .notes_n = 1});
    } else if (c->path_surveys.count == PATH_SURVEYS_MAX) {
        turn_fail(t, in, FAIL_CODE_BUSY, "too many deploys are in flight: try again");
    } else {
        begin_survey(c, t, in, s, &request);
        return;
    }
    free_survey(s);
}

/* ---- reports ---- */

static struct path_survey *find_inspection(const struct control *c, const struct ulid *node,
                                           uint64_t id, uint32_t *ret_host)
{
    for (struct path_survey *s = c->path_surveys.first; s && id; s = s->next) {
        for (uint32_t h = 0; h < s->hosts.members_n; h++) {
            if (s->inspections[h].id == id && ulid_equal(&s->hosts.members[h].id, node)) {
                *ret_host = h;
                return s;
            }
        }
    }
    return NULL;
}

/* `report` is NULL after a failure, and the host is then asked no further. */
static void finish_inspection(struct control *c, struct turn *t, struct path_survey *s, uint32_t h,
                              const struct mount_report *report)
{
    s->inspections[h].id = 0;
    s->pending--;
    s->users[s->inspections[h].user++].reports[h] = report;
    if (report)
        inspect_next_service(c, t, s, h);
    c->context.dirty |= !s->pending;
}

bool path_survey_on_response(struct control *c, struct turn *t, const struct incoming *in)
{
    uint32_t h = 0;
    struct path_survey *s = find_inspection(c, &in->who.id, in->envelope->correlation, &h);
    struct forwarded response;
    struct wire_error err;

    if (!s || in->who.kind != PRINCIPAL_KIND_NODE)
        return false;
    struct mount_report *report = arena_alloc(&s->mem, sizeof(*report));
    bool is_valid =
        !forwarded_decode(&response, arena_bytes(&s->mem, in->payload), &s->mem, &err) &&
        response.kind == WIRE_MOUNT_REPORT &&
        !mount_report_decode(report, response.payload, &s->mem, &err);

    finish_inspection(c, t, s, h, is_valid ? report : NULL);
    return true;
}

bool path_survey_on_result(struct control *c, struct turn *t, const struct event_data_moved *e)
{
    uint32_t h = 0;
    struct path_survey *s = find_inspection(c, &c->context.self, mount_requests_result_id(e), &h);

    if (s)
        finish_inspection(c, t, s, h, mount_requests_read_result(e, &s->mem));
    return s != NULL;
}

/* ---- the response ---- */

static struct stack_service describe_service(const struct catalog *c, const struct service *s,
                                             struct arena *mem)
{
    struct bytes *hosts = arena_array(mem, service_count_running(c, s), sizeof(*hosts));
    struct stack_service ret = {.service = s->row.name, .hosts = hosts};
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(c, i))
            hosts[ret.hosts_n++] = node_name(c, instance_node(i));
    }
    return ret;
}

static void conclude_survey(const struct catalog *c, struct turn *t, struct path_survey *s)
{
    struct stack_service *services = arena_array(&s->mem, s->users_n, sizeof(*services));
    struct stack_info deployed = {.services = services};

    for (uint32_t k = 0; k < s->users_n; k++) {
        const struct service *service = catalog_find_current(c, s->users[k].spec->name);

        if (service && service_exists(c, service))
            services[deployed.services_n++] = describe_service(c, service, &s->mem);
    }
    struct path_hosts choice =
        path_placement_run(s->users, s->users_n, &s->hosts, &deployed, &s->mem);

    send_choice(t, s->client, &choice);
}

kith_time path_survey_reconcile(struct control *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (struct path_survey **link = &c->path_surveys.first, *s; (s = *link) != NULL;) {
        if (s->pending && t->now_us < s->deadline_us) {
            at_us = kith_time_min(at_us, s->deadline_us);
            link = &s->next;
            continue;
        }
        *link = s->next;
        c->path_surveys.count--;
        conclude_survey(&c->context.catalog, t, s);
        free_survey(s);
    }
    return at_us;
}
