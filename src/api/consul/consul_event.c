#include "api/consul/consul_event.h"

#include "api/consul/consul.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_render.h"
#include "api/http/http_auth.h"
#include "core/wire/text.h"
#include "daemon/store/identity.h"
#include "lib/base/json_writer.h"
#include "lib/os/clock.h"

/* ---- incoming events ---- */

static bool has_matching_tag(const struct consul_instance *inst, struct bytes filter)
{
    uint32_t n = consul_tags_n(inst);

    for (uint32_t i = 0; i < n; i++) {
        if (event_match(filter, consul_tag(inst, i)))
            return true;
    }
    return false;
}

/* True if a local instance matches the event's service and tag filters. */
static bool has_matching_service(struct hub *hub, const struct user_event *e)
{
    for (const struct dir_service *s = directory_first_on(&hub->directory, &hub->self); s;
         s = directory_next_on(s, &hub->self)) {
        struct consul_instance inst;
        uint32_t at = 0;

        if (!event_match(e->service_filter, s->name))
            continue;
        while (consul_next_instance(s, &at, &inst)) {
            if (ulid_equal(&inst.endpoints->node, &hub->self) && !consul_is_external(&inst) &&
                (!e->tag_filter.len || has_matching_tag(&inst, e->tag_filter)))
                return true;
        }
    }
    return false;
}

void consul_event_record(struct hub *hub, const struct user_event *e)
{
    if (!event_match(e->node_filter, bytes_str(hub->name)) ||
        (e->service_filter.len && !has_matching_service(hub, e)))
        return;
    event_list_add(&hub->events, e);
}

void consul_event_receive(struct hub *hub, struct bytes payload)
{
    struct arena mem = {0};
    struct user_event e;
    struct wire_error err;

    /* Any publisher can send arbitrary data on this topic. */
    if (user_event_decode(&e, payload, &mem, &err) == 0)
        consul_event_record(hub, &e);
    arena_deinit(&mem);
}

/* ---- HTTP handlers ---- */

static void write_event(struct buf *out, const struct user_event *e, uint64_t index)
{
    json_open(out, '{');
    consul_write_uuid(out, "ID", &e->id);
    json_put_text(out, "Name", e->name);
    json_put_base64(out, "Payload", e->payload);
    json_put_text(out, "NodeFilter", e->node_filter);
    json_put_text(out, "ServiceFilter", e->service_filter);
    json_put_text(out, "TagFilter", e->tag_filter);
    json_put_unsigned(out, "Version", 1);
    json_put_unsigned(out, "LTime", index);
    json_close(out, '}');
}

static int read_filter(struct exchange *x, const char *name, struct bytes *ret)
{
    *ret = target_get(&x->target, name);
    if (event_filter_is_valid(*ret) && ret->len <= USER_EVENT_NODE_FILTER_MAX)
        return 0;
    response_error(x, 400, "bad_request",
                   "%s: regular expressions may only have letters, digits, spaces and - _ / :, "
                   "with a leading ^ and a trailing $",
                   name);
    return 1;
}

/* Returns 0, or 1 after setting an error response. */
static int read_event(struct exchange *x, struct user_event *e)
{
    *e = (struct user_event){.id = identity_new_id(clock_wall_us() / KITH_MS),
                             .name = x->match.args[0],
                             .payload = buf_bytes(&x->body)};
    if (e->name.len > USER_EVENT_NAME_MAX) {
        response_error(x, 400, "bad_request", "the name of an event is limited to %u bytes",
                       USER_EVENT_NAME_MAX);
        return 1;
    }
    if (e->payload.len > USER_EVENT_PAYLOAD_MAX) {
        response_error(x, 413, "too_large", "the payload of an event is limited to %u bytes",
                       USER_EVENT_PAYLOAD_MAX);
        return 1;
    }
    if (read_filter(x, "node", &e->node_filter) || read_filter(x, "service", &e->service_filter) ||
        read_filter(x, "tag", &e->tag_filter))
        return 1;
    if (!e->tag_filter.len || e->service_filter.len)
        return 0;
    response_error(x, 400, "bad_request", "tag requires service"); /* as in Consul */
    return 1;
}

/* The response echoes the event, which is decoded from the request that went to the peer. */
static void on_event_published(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct published reply;
    struct publish sent;
    struct user_event e;
    struct wire_error err;

    if (kind != WIRE_PUBLISHED || published_decode(&reply, payload, &x->mem, &err) ||
        publish_decode(&sent, buf_bytes(&x->call), &x->mem, &err) || sent.payloads_n != 1 ||
        user_event_decode(&e, sent.payloads[0], &x->mem, &err))
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else if (reply.dropped)
        response_error(x, 429, "busy", "this host exceeded its publish rate limit: try again");
    else
        write_event(response_json(x), &e, /* index= */ 0);
}

void consul_event_fire(struct exchange *x)
{
    struct user_event e;
    struct buf message = {0}, request = {0};

    if (consul_validate_query(x) || read_event(x, &e))
        return;
    user_event_encode(&message, &e);
    struct bytes payload = buf_bytes(&message);

    publish_encode(&request, &(struct publish){.topic = bytes_str(CONSUL_EVENTS),
                                               .payloads = &payload,
                                               .payloads_n = 1});
    buf_deinit(&message);
    exchange_call(x, WIRE_PUBLISH, request, on_event_published);
}

void consul_event_list(struct exchange *x)
{
    struct bytes name = target_get(&x->target, "name");
    const struct event_seen *s;

    if (target_has(&x->target, "node") || target_has(&x->target, "service") ||
        target_has(&x->target, "tag")) {
        response_error(x, 400, "bad_request", "events can only be filtered by name");
        return;
    }
    if (consul_validate_query(x) ||
        exchange_await_change(x, event_list_resource(&x->hub->events, name)))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    TAILQ_FOREACH(s, &x->hub->events.seen, link)
    {
        if ((!name.len || bytes_equal(s->event.name, name)) &&
            http_auth_is_visible(x, ACCESS_PERMISSION_READ, OBJECT_KIND_EVENT, s->event.name))
            write_event(out, &s->event, s->index);
    }
    json_close(out, ']');
}
