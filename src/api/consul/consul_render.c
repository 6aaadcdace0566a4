#include "api/consul/consul_render.h"
#include "api/consul/consul_peers.h"

#include "api/consul/traits.h"
#include "api/http/show.h"
#include "core/wire/shown.h"
#include "lib/base/json_writer.h"

#include <stdio.h>
#include <string.h>

/* ---- iteration ---- */

static bool next_instance(const struct dir_service *s, uint32_t *at, struct consul_instance *ret)
{
    const struct lookup_endpoint *all = s->info.endpoints;
    uint32_t from = *at, end = from;

    if (from >= s->info.endpoints_n)
        return false;
    while (end < s->info.endpoints_n && ulid_equal(&all[end].instance, &all[from].instance) &&
           ulid_equal(&all[end].node, &all[from].node))
        end++;
    *ret = (struct consul_instance){
        .service = s, .endpoints = all + from, .endpoints_n = end - from, .index = s->index};
    *at = end;
    return true;
}

/* As in Consul, an instance is visible only to clients that may also see its node. */
static bool is_visible(const struct consul_instance *inst)
{
    struct directory *d = inst->service->directory;

    if (!d || !d->who)
        return true;
    return directory_permits_node(d, consul_is_external(inst)
                                         ? consul_meta_of(inst, CONSUL_META_HOST)
                                         : inst->endpoints->node_name);
}

bool consul_next_instance(const struct dir_service *s, uint32_t *at, struct consul_instance *ret)
{
    while (next_instance(s, at, ret)) {
        if (is_visible(ret))
            return true;
    }
    return false;
}

void consul_cap_index(struct consul_instance *inst, const struct resource *resource)
{
    if (inst->index > resource->index)
        inst->index = resource->index;
}

struct bytes consul_tag(const struct consul_instance *inst, uint32_t i)
{
    return inst->endpoints->own_tags ? inst->endpoints->tags[i] : inst->service->info.tags[i];
}

uint32_t consul_tags_n(const struct consul_instance *inst)
{
    return inst->endpoints->own_tags ? inst->endpoints->tags_n : inst->service->info.tags_n;
}

/* ---- attributes ---- */

struct bytes consul_instance_id(const struct consul_instance *inst, struct ulid_text *mem)
{
    struct bytes name = inst->endpoints->registration;
    size_t prefix_len =
        consul_is_external(inst) ? consul_meta_of(inst, CONSUL_META_HOST).len + 1 : 0;

    if (name.len) /* on an external node the name is HOST/ID */
        return prefix_len < name.len ? bytes_of(name.data + prefix_len, name.len - prefix_len)
                                     : name;
    *mem = ulid_text(&inst->endpoints->instance);
    return bytes_str(mem->s);
}

uint32_t consul_get_checks(const struct consul_instance *inst, const struct endpoint_check **ret,
                           struct arena *mem)
{
    const struct lookup_endpoint *e = inst->endpoints;
    struct ulid_text text;

    *ret = e->checks;
    if (e->checks_n || !endpoint_is_checked(e))
        return e->checks_n;
    struct endpoint_check *own = arena_alloc(mem, sizeof(*own));

    *own = (struct endpoint_check){
        .id = bytes_str(
            arena_printf(mem, "service:" BYTES_FMT, BYTES_ARG(consul_instance_id(inst, &text)))),
        .ttl_ms = e->ttl_ms,
        .health = endpoint_own_health(e),
        .output = e->output,
    };
    *ret = own;
    return 1;
}

struct bytes consul_meta_of(const struct consul_instance *inst, const char *name)
{
    for (uint32_t i = 0; i < inst->endpoints->meta_n; i++) {
        if (bytes_equal_str(inst->endpoints->meta[i].key, name))
            return inst->endpoints->meta[i].value;
    }
    return (struct bytes){0};
}

bool consul_is_external(const struct consul_instance *inst)
{
    return inst->endpoints->registration.len && consul_meta_of(inst, CONSUL_META_HOST).len;
}

struct lookup_member consul_node_of(const struct hub *hub, const struct consul_instance *inst)
{
    const struct dir_member *m = directory_member(&hub->directory, &inst->endpoints->node);

    struct bytes host =
        consul_is_external(inst) ? consul_meta_of(inst, CONSUL_META_HOST) : (struct bytes){0};
    const struct dir_member *external =
        host.len ? directory_external_host((struct directory *)(uintptr_t)&hub->directory, host)
                 : NULL;

    if (host.len) /* use this registration's node address, even if others on the node differ */
        return (struct lookup_member){.id = fingerprint_host_id(host),
                                      .tags = external ? external->info.tags : NULL,
                                      .tags_n = external ? external->info.tags_n : 0,
                                      .name = consul_meta_of(inst, CONSUL_META_HOST),
                                      .host = consul_meta_of(inst, CONSUL_META_ADDRESS),
                                      .state = MEMBER_STATE_UNKNOWN};
    if (m)
        return m->info;
    return (struct lookup_member){
        .id = inst->endpoints->node,
        .name = inst->endpoints->node_name,
        .host = consul_cluster_of(inst->service).len ? inst->endpoints->addr : (struct bytes){0},
        .state = MEMBER_STATE_UNKNOWN};
}

/* ---- JSON members ---- */

void consul_write_uuid(struct buf *out, const char *name, const struct ulid *id)
{
    char text[40];
    size_t len = 0;

    for (unsigned i = 0; i < sizeof(id->b); i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            text[len++] = '-';
        text[len++] = "0123456789abcdef"[id->b[i] >> 4];
        text[len++] = "0123456789abcdef"[id->b[i] & 15];
    }
    json_put_text(out, name, bytes_of(text, len));
}

void consul_write_tags(struct buf *out, const char *name, const struct consul_instance *inst)
{
    json_name(out, name);
    json_open(out, '[');
    for (uint32_t i = 0; i < consul_tags_n(inst); i++)
        json_text(out, consul_tag(inst, i));
    json_close(out, ']');
}

/* Reserved meta keys hold attributes that clients see in other fields. */
static bool is_reserved_key(struct bytes key)
{
    return bytes_starts(key, bytes_str("kith-"));
}

void consul_write_meta(struct buf *out, const char *name, const struct consul_instance *inst)
{
    bool own = inst->endpoints->own_tags;
    const struct pair *meta = own ? inst->endpoints->meta : inst->service->info.meta;
    uint32_t meta_n = own ? inst->endpoints->meta_n : inst->service->info.meta_n;
    char key[128], value[16];

    json_name(out, name);
    json_open(out, '{');
    for (uint32_t i = 0; i < meta_n; i++) {
        if (is_reserved_key(meta[i].key))
            continue;
        json_text(out, meta[i].key);
        buf_byte(out, ':');
        json_text(out, meta[i].value);
    }
    for (uint32_t i = 0; inst->endpoints_n > 1 && i < inst->endpoints_n; i++) {
        int len = snprintf(key, sizeof(key), "kith-port-" BYTES_FMT,
                           BYTES_ARG(inst->endpoints[i].port_name));

        snprintf(value, sizeof(value), "%u", inst->endpoints[i].port);
        json_text(out, bytes_of(key, (size_t)len));
        buf_byte(out, ':');
        json_text(out, bytes_str(value));
    }
    json_close(out, '}');
}

void consul_write_indexes(struct buf *out, uint64_t index)
{
    json_put_unsigned(out, "CreateIndex", index);
    json_put_unsigned(out, "ModifyIndex", index);
}

void consul_write_duration(struct buf *out, const char *name, uint32_t ms)
{
    json_name(out, name);
    if (ms % 1000)
        buf_printf(out, "\"%ums\"", ms);
    else
        buf_printf(out, "\"%us\"", ms / 1000);
}

void consul_write_addresses(struct buf *out, struct bytes host)
{
    json_name(out, "TaggedAddresses");
    json_open(out, '{');
    json_put_text(out, "lan", host);
    json_put_text(out, "wan", host);
    json_close(out, '}');
}

/* ---- whole objects ---- */

void consul_write_node(struct buf *out, const struct hub *hub, const struct lookup_member *m,
                       uint64_t index)
{
    consul_write_node_in_dc(out, bytes_str(hub->datacenter), m, index);
}

void consul_write_node_in_dc(struct buf *out, struct bytes datacenter,
                             const struct lookup_member *m, uint64_t index)
{
    json_open(out, '{');
    consul_write_uuid(out, "ID", &m->id);
    json_put_text(out, "Node", m->name);
    json_put_text(out, "Address", m->host);
    json_put_text(out, "Datacenter", datacenter);
    consul_write_addresses(out, m->host);
    show_pairs(out, "Meta", m->tags, m->tags_n);
    consul_write_indexes(out, index);
    json_close(out, '}');
}

void consul_write_service(struct buf *out, const struct hub *hub,
                          const struct consul_instance *inst)
{
    struct ulid_text text;

    json_open(out, '{');
    json_put_text(out, "ID", consul_instance_id(inst, &text));
    json_put_text(out, "Service", consul_base_name(inst->service));
    consul_write_tags(out, "Tags", inst);
    json_put_text(out, "Address", inst->endpoints->addr);
    consul_write_meta(out, "Meta", inst);
    json_put_unsigned(out, "Port", inst->endpoints->port);
    consul_write_weights(out, "Weights", inst);
    consul_write_traits(out, "", inst);
    json_put_text(out, "Datacenter", consul_datacenter(hub, inst->service));
    consul_write_indexes(out, inst->index);
    json_close(out, '}');
}

struct check { /* fields of a check's JSON object */
    struct bytes node, id, name, notes, output, service_id, service;
    const char *status, *type;
    const struct consul_instance *instance; /* NULL for a node check */
    uint64_t index;
};

static void write_check(struct buf *out, const struct check *c)
{
    json_open(out, '{');
    json_put_text(out, "Node", c->node);
    json_put_text(out, "CheckID", c->id);
    json_put_text(out, "Name", c->name);
    json_put_string(out, "Status", c->status);
    json_put_text(out, "Notes", c->notes);
    json_put_text(out, "Output", c->output);
    json_put_text(out, "ServiceID", c->service_id);
    json_put_text(out, "ServiceName", c->service);
    if (c->instance)
        consul_write_tags(out, "ServiceTags", c->instance);
    else
        json_put_texts(out, "ServiceTags", NULL, 0);
    json_put_string(out, "Type", c->type);
    show_pairs(out, "Definition", NULL, 0);
    consul_write_indexes(out, c->index);
    json_close(out, '}');
}

static const char *check_type(const struct endpoint_check *check)
{
    if (check->plan)
        return check_plan_kind_name(check->plan->kind);
    return check->ttl_ms ? "ttl" : "";
}

void consul_write_serf_check(struct buf *out, const struct lookup_member *m, uint64_t index)
{
    bool alive = member_state_is_serving(m->state, m->restarting);

    write_check(out, &(struct check){
                         .node = m->name,
                         .id = bytes_str("serfHealth"),
                         .name = bytes_str("Kith member"),
                         .output = bytes_str(member_state_label(m->state, m->restarting)),
                         .status = alive ? "passing" : "critical",
                         .type = "",
                         .index = index,
                     });
}

void consul_write_node_check(struct buf *out, const struct lookup_member *m,
                             const struct endpoint_check *check, uint64_t index)
{
    write_check(out, &(struct check){
                         .node = m->name,
                         .id = check->id,
                         .name = check->name,
                         .notes = check->notes,
                         .output = check->output,
                         .status = endpoint_health_name(check->health),
                         .type = check_type(check),
                         .index = index,
                     });
}

void consul_write_service_check(struct buf *out, const struct consul_instance *inst,
                                const struct endpoint_check *check, struct arena *mem)
{
    struct bytes name = check->name;
    struct ulid_text text;

    if (!name.len)
        name = bytes_str(arena_printf(mem, "Service '" BYTES_FMT "' check",
                                      BYTES_ARG(consul_base_name(inst->service))));
    write_check(out, &(struct check){
                         .node = consul_is_external(inst) ? consul_meta_of(inst, CONSUL_META_HOST)
                                                          : inst->endpoints->node_name,
                         .id = check->id,
                         .name = name,
                         .notes = check->notes,
                         .output = check->output,
                         .service_id = consul_instance_id(inst, &text),
                         .service = consul_base_name(inst->service),
                         .status = endpoint_health_name(check->health),
                         .type = check_type(check),
                         .instance = inst,
                         .index = inst->index,
                     });
}
