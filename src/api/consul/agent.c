/* Consul's agent API: the services and checks that are registered with this host. */
#include "api/consul/body.h"
#include "api/consul/consul.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_render.h"
#include "core/wire/shown.h"
#include "lib/base/json_writer.h"

/* ---- queries ---- */

/* Writes an instance's service or checks as JSON members keyed by ID. */
typedef void instance_writer(struct buf *out, struct exchange *x,
                             const struct consul_instance *inst, const struct filter *filter);

struct local_listing { /* state of a long response, which is written in several steps */
    instance_writer *write;
    const struct filter *filter;
};

static void write_local_instances(struct exchange *x, const struct dir_service *s)
{
    const struct local_listing *list = x->work;
    struct consul_instance inst;
    uint32_t at = 0;

    while (consul_next_instance(s, &at, &inst)) {
        if (ulid_equal(&inst.endpoints->node, &x->hub->self) && !consul_is_external(&inst))
            list->write(&x->response.body, x, &inst, list->filter);
    }
}

/* Calls `write` for each instance on this host, and closes the response. */
static void list_local_instances(struct exchange *x, instance_writer *write,
                                 const struct filter *filter)
{
    struct local_listing *list = arena_alloc(&x->mem, sizeof(*list));

    *list = (struct local_listing){.write = write, .filter = filter};
    x->work = list;
    exchange_write_services(x, &x->hub->self, write_local_instances, '}');
}

static void write_local_service(struct buf *out, struct exchange *x,
                                const struct consul_instance *inst, const struct filter *filter)
{
    size_t from = out->len;
    struct ulid_text text;

    json_text(out, consul_instance_id(inst, &text));
    buf_byte(out, ':');
    size_t object = out->len;

    consul_write_service(out, x->hub, inst);
    consul_apply_filter(out, from, object, filter);
}

static void write_local_checks(struct buf *out, struct exchange *x,
                               const struct consul_instance *inst, const struct filter *filter)
{
    const struct endpoint_check *checks;
    uint32_t n = consul_get_checks(inst, &checks, &x->mem);

    for (uint32_t i = 0; i < n; i++) {
        size_t from = out->len;

        if (bytes_equal_str(checks[i].id, NODE_MAINTENANCE_CHECK))
            continue; /* the host's own check has this key */
        json_text(out, checks[i].id);
        buf_byte(out, ':');
        size_t object = out->len;

        consul_write_service_check(out, inst, &checks[i], &x->mem);
        consul_apply_filter(out, from, object, filter);
    }
}

static void write_host_checks(struct buf *out, struct exchange *x, const struct filter *filter)
{
    const struct dir_member *m = directory_member(&x->hub->directory, &x->hub->self);

    if (m && !directory_permits_node(&x->hub->directory, m->info.name))
        return;
    for (uint32_t i = 0; m && i < m->info.checks_n; i++) {
        size_t from = out->len;

        json_text(out, m->info.checks[i].id);
        buf_byte(out, ':');
        size_t object = out->len;

        consul_write_node_check(out, &m->info, &m->info.checks[i], m->own.index);
        consul_apply_filter(out, from, object, filter);
    }
}

void consul_agent_services(struct exchange *x)
{
    const struct filter *filter;

    if (consul_parse_filter(x, consul_service_selectors, &filter))
        return;
    json_open(response_json(x), '{');
    list_local_instances(x, write_local_service, filter);
}

void consul_agent_service(struct exchange *x)
{
    struct directory *d = &x->hub->directory;

    if (consul_validate_query(x))
        return;
    for (const struct dir_service *s = directory_first_on(d, &x->hub->self); s;
         s = directory_next_on(s, &x->hub->self)) {
        struct consul_instance inst;
        struct ulid_text text;
        uint32_t at = 0;

        while (consul_next_instance(s, &at, &inst)) {
            if (!ulid_equal(&inst.endpoints->node, &x->hub->self) ||
                !bytes_equal(consul_instance_id(&inst, &text), x->match.args[0]))
                continue;
            consul_write_service(response_json(x), x->hub, &inst);
            return;
        }
    }
    response_error(x, 404, "not_found", "this host has no service with the ID " BYTES_FMT,
                   BYTES_ARG(x->match.args[0]));
}

void consul_agent_checks(struct exchange *x)
{
    const struct filter *filter;

    if (consul_parse_filter(x, consul_check_selectors, &filter))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    write_host_checks(out, x, filter);
    list_local_instances(x, write_local_checks, filter);
}

/* ---- registration ---- */

static void respond_empty(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    response_text(x, "text/plain; charset=utf-8", "");
}

void consul_service_register(struct exchange *x)
{
    struct register_endpoint request;
    struct buf payload = {0};
    const char *why;

    if (consul_read_service(&request, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    request.append_checks = !target_flag(&x->target, "replace-existing-checks");
    register_endpoint_encode(&payload, &request);
    exchange_call(x, WIRE_REGISTER_ENDPOINT, payload, respond_empty);
}

void consul_service_deregister(struct exchange *x)
{
    struct deregister_endpoint request = {.name = x->match.args[0]};
    struct buf payload = {0};

    if (request.name.len > DEREGISTER_ENDPOINT_NAME_MAX) {
        response_error(x, 404, "not_found", "there is no service with this ID");
        return;
    }
    deregister_endpoint_encode(&payload, &request);
    exchange_call(x, WIRE_DEREGISTER_ENDPOINT, payload, respond_empty);
}
