#include "api/http/show.h"

#include "core/wire/shown.h"
#include "lib/base/json_writer.h"

void show_members(struct buf *out, struct directory *d)
{
    json_open(out, '[');
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        if (!directory_permits_node(d, m->info.name))
            continue;
        json_open(out, '{');
        json_put_ulid(out, "id", &m->info.id);
        json_put_text(out, "name", m->info.name);
        json_put_text(out, "addr", m->info.host);
        json_put_string(out, "state", member_state_label(m->info.state, m->info.restarting));
        json_put_unsigned(out, "incarnation", m->info.incarnation);
        show_pairs(out, "tags", m->info.tags, m->info.tags_n);
        json_close(out, '}');
    }
    json_close(out, ']');
}

/* Omitted without a check list, since `health` and `output` describe a single check. */
static void show_checks(struct buf *out, const struct lookup_endpoint *e)
{
    if (!e->checks_n)
        return;
    json_name(out, "checks");
    json_open(out, '[');
    for (uint32_t i = 0; i < e->checks_n; i++) {
        const struct endpoint_check *check = &e->checks[i];

        json_open(out, '{');
        json_put_text(out, "id", check->id);
        json_put_text(out, "name", check->name);
        json_put_text(out, "notes", check->notes);
        json_put_unsigned(out, "ttl_ms", check->ttl_ms);
        json_put_string(out, "health", endpoint_health_name(check->health));
        json_put_text(out, "output", check->output);
        json_close(out, '}');
    }
    json_close(out, ']');
}

void show_endpoint(struct buf *out, const struct dir_service *s, const struct lookup_endpoint *e)
{
    const struct lookup_service *service = &s->info;

    json_open(out, '{');
    json_put_ulid(out, "instance", &e->instance);
    json_put_ulid(out, "node", &e->node);
    json_put_text(out, "node_name", e->node_name);
    json_put_text(out, "addr", e->addr);
    json_put_text(out, "port_name", e->port_name);
    json_put_unsigned(out, "port", e->port);
    json_put_string(out, "health", endpoint_health_name(e->health));
    json_put_text(out, "output", e->output);
    json_put_unsigned(out, "weight", e->weight);
    if (e->own_tags) {
        json_put_texts(out, "tags", e->tags, e->tags_n);
        show_pairs(out, "meta", e->meta, e->meta_n);
    } else {
        json_put_texts(out, "tags", service->tags, service->tags_n);
        show_pairs(out, "meta", service->meta, service->meta_n);
    }
    json_put_text(out, "registration", e->registration);
    if (e->health_from_host)
        json_put_bool(out, "by_host", true);
    show_checks(out, e);
    json_close(out, '}');
}

void show_endpoints(struct buf *out, const struct dir_service *s)
{
    json_open(out, '[');
    for (uint32_t i = 0; s && i < s->info.endpoints_n; i++)
        show_endpoint(out, s, &s->info.endpoints[i]);
    json_close(out, ']');
}

void show_pairs(struct buf *out, const char *name, const struct pair *pairs, uint32_t n)
{
    json_name(out, name);
    json_open(out, '{');
    for (uint32_t i = 0; i < n; i++) {
        json_text(out, pairs[i].key);
        buf_byte(out, ':');
        json_text(out, pairs[i].value);
    }
    json_close(out, '}');
}
