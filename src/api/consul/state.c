/* Consul's health/state: all checks of the cluster, or those in the requested state. */
#include "api/consul/consul.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_peers.h"
#include "api/consul/consul_render.h"
#include "core/wire/shown.h"
#include "lib/base/json_writer.h"

#define STATES 4u

static const struct {
    const char *name;
    enum endpoint_health health; /* unused for "any" */
} states[STATES] = {
    {"any", ENDPOINT_HEALTH_PASSING},
    {"passing", ENDPOINT_HEALTH_PASSING},
    {"warning", ENDPOINT_HEALTH_WARNING},
    {"critical", ENDPOINT_HEALTH_CRITICAL},
};

/* A NULL `state` matches any health. */
static bool matches_state(const enum endpoint_health *state, enum endpoint_health health)
{
    return !state || *state == health;
}

struct check_listing { /* state of a long response, which is written in several steps */
    const enum endpoint_health *state;
    const struct filter *filter;
};

static void write_node_checks(struct exchange *x, const struct dir_member *m)
{
    const struct check_listing *list = x->work;
    struct buf *out = &x->response.body;
    const struct lookup_member *member = &m->info;

    for (uint32_t i = 0; i < member->checks_n; i++) {
        size_t from = out->len;

        if (!matches_state(list->state, member->checks[i].health))
            continue;
        consul_write_node_check(out, member, &member->checks[i], m->own.index);
        consul_apply_filter(out, from, from, list->filter);
    }
}

static void write_members(struct exchange *x)
{
    const struct check_listing *list = x->work;
    struct buf *out = &x->response.body;
    struct directory *d = &x->hub->directory;

    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        bool alive = member_state_is_serving(m->info.state, m->info.restarting);
        enum endpoint_health health = alive ? ENDPOINT_HEALTH_PASSING : ENDPOINT_HEALTH_CRITICAL;
        size_t from = out->len;

        if (m->info.state == MEMBER_STATE_LEFT || !directory_permits_node(d, m->info.name))
            continue;
        if (matches_state(list->state, health)) {
            consul_write_serf_check(out, &m->info, m->own.index);
            consul_apply_filter(out, from, from, list->filter);
        }
        write_node_checks(x, m);
    }
}

static void write_checks(struct exchange *x, const struct consul_instance *inst)
{
    const struct check_listing *list = x->work;
    struct buf *out = &x->response.body;
    const struct endpoint_check *checks;
    uint32_t n = consul_get_checks(inst, &checks, &x->mem);

    for (uint32_t i = 0; i < n; i++) {
        size_t from = out->len;

        if (!matches_state(list->state, checks[i].health))
            continue;
        consul_write_service_check(out, inst, &checks[i], &x->mem);
        consul_apply_filter(out, from, from, list->filter);
    }
}

static void write_service(struct exchange *x, const struct dir_service *s)
{
    struct consul_instance inst;
    uint32_t at = 0;

    if (consul_cluster_of(s).len)
        return;
    while (consul_next_instance(s, &at, &inst)) {
        consul_cap_index(&inst, x->response.resource);
        write_checks(x, &inst);
    }
}

void consul_health_state(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    const struct filter *filter;
    unsigned state = 0;

    while (state < STATES && !bytes_equal_str(x->match.args[0], states[state].name))
        state++;
    if (state == STATES) {
        response_error(x, 400, "bad_request",
                       "the state must be any, passing, warning or critical");
        return;
    }
    const enum endpoint_health *health = state == 0 ? NULL : &states[state].health;

    if (consul_parse_filter(x, consul_check_selectors, &filter) ||
        exchange_await_change(x, health ? &d->checks[*health] : &d->all_checks))
        return;
    struct check_listing *list = arena_alloc(&x->mem, sizeof(*list));

    *list = (struct check_listing){.state = health, .filter = filter};
    x->work = list;
    json_open(response_json(x), '[');
    write_members(x);
    exchange_write_services(x, /* node= */ NULL, write_service, ']');
}
