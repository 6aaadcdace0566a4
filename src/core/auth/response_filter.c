#include "core/auth/response_filter.h"

#include "core/wire/frame.h"
#include "core/wire/gen/backup.h"
#include "core/wire/gen/flag.h"
#include "core/wire/gen/metrics.h"
#include "core/wire/gen/secret.h"
#include "core/wire/wire.h"

#include <string.h>

/* A list of an answer, and the field of its items that names an object. */
struct mesh {
    enum wire_kind answer;
    enum access_right right;
    enum object_kind kind;
    size_t items_at, count_at, item_size, name_at;
};

#define MESH(answer, type, list, item, name, right, kind)                                          \
    {                                                                                              \
        WIRE_##answer, ACCESS_RIGHT_##right, OBJECT_KIND_##kind, offsetof(struct type, list),      \
            offsetof(struct type, list##_n), sizeof(struct item), offsetof(struct item, name)      \
    }

static const struct mesh meshes[] = {
    MESH(SERVICES, services, services, service_info, name, SEE, SERVICE),
    MESH(INSTANCES, instances, instances, instance_info, service, SEE, SERVICE),
    MESH(JOB_LIST, job_list, jobs, job_info, service, SEE, SERVICE),
    MESH(PORT_LIST, port_list, ports, port_info, service, SEE, SERVICE),
    MESH(CERTIFICATE_LIST, certificate_list, certificates, certificate_info, service, SEE, SERVICE),
    MESH(BACKUP_LIST, backup_list, backups, backup_info, service, READ, SERVICE),
    MESH(DATA_LIST, data_list, data, data_info, service, SEE, SERVICE),
    MESH(VOLUME_LIST, volume_list, volumes, volume_info, owner, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, services, service_metrics, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, instances, instance_metrics, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, mesh, mesh_metrics, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, traffic, mesh_traffic, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, jobs, job_metrics, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, volumes, volume_metrics, owner, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, backups, backup_metrics, service, READ, SERVICE),
    MESH(METRICS_REPORT, metrics_report, certificates, certificate_metrics, service, SEE, SERVICE),
    MESH(METRICS_REPORT, metrics_report, queues, queue_metrics, name, SEE, STREAM),
    MESH(SERVICE_GRAPH, service_graph, nodes, node_info, name, SEE, SERVICE),
    MESH(SERVICE_GRAPH, service_graph, edges, edge_info, from, SEE, SERVICE),
    MESH(SERVICE_GRAPH, service_graph, edges, edge_info, to, SEE, SERVICE),
    MESH(MEMBER_LIST, member_list, members, member_info, name, SEE, NODE),
    MESH(RTTS, rtts, rtts, rtt_info, from_name, SEE, NODE),
    MESH(RTTS, rtts, rtts, rtt_info, to_name, SEE, NODE),
    MESH(SESSION_LIST, session_list, sessions, session_info, node_name, SEE, SESSION),
    MESH(QUERY_LIST, query_list, queries, prepared_query, name, SEE, QUERY),
    MESH(STACK_LIST, stack_list, stacks, stack_info, name, SEE, STACK),
    MESH(SECRET_LIST, secret_list, secrets, secret_info, name, SEE, SECRET),
    MESH(FLAG_LIST, flag_list, flags, flag_info, spec.name, READ, FLAG),
    MESH(KEYS_CHANGED, keys_changed, results, key_info, key, READ, KEY),
};

/* The stack that owns a volume; empty for any other item. */
static struct bytes owning_stack(const struct mesh *m, const uint8_t *item)
{
    if (m->answer == WIRE_VOLUME_LIST)
        return wire_load_bytes(item + offsetof(struct volume_info, stack));
    if (m->answer == WIRE_METRICS_REPORT && m->items_at == offsetof(struct metrics_report, volumes))
        return wire_load_bytes(item + offsetof(struct volume_metrics, stack));
    return bytes_str("");
}

static struct access_object object_of(const struct mesh *m, const uint8_t *item)
{
    struct bytes stack = owning_stack(m, item);

    return stack.len ? authority_one(OBJECT_KIND_STACK, stack)
                     : authority_one(m->kind, wire_load_bytes(item + m->name_at));
}

/* Returns how many items it left out. The list is the decoder's, in an arena of ours. */
static uint32_t sift_list(const struct authority_subject *who, const struct mesh *m,
                          uint8_t *answer)
{
    uint8_t *items;
    uint32_t n, kept = 0;

    memcpy(&items, answer + m->items_at, sizeof(items));
    memcpy(&n, answer + m->count_at, sizeof(n));
    for (uint32_t i = 0; i < n; i++) {
        const uint8_t *item = items + i * m->item_size;

        if (may(who, m->right, object_of(m, item), /* why= */ NULL))
            memmove(items + kept++ * m->item_size, item, m->item_size);
    }
    memcpy(answer + m->count_at, &kept, sizeof(kept));
    return n - kept;
}

static uint32_t hide_specs(const struct authority_subject *who, struct services *all)
{
    struct service_info *items = (struct service_info *)(uintptr_t)all->services;
    uint32_t hidden = 0;

    for (uint32_t i = 0; i < all->services_n; i++) {
        if (!items[i].spec ||
            may(who, ACCESS_RIGHT_READ, authority_one(OBJECT_KIND_SERVICE, items[i].name),
                /* why= */ NULL))
            continue;
        items[i].spec = NULL;
        hidden++;
    }
    return hidden;
}

/* The cycle of an edge that is held out may lead through services that were left out. */
static void hide_cycles(struct service_graph *graph)
{
    struct edge_info *edges = (struct edge_info *)(uintptr_t)graph->edges;

    for (uint32_t i = 0; i < graph->edges_n; i++)
        edges[i].why = (struct bytes){0};
}

bool response_filter_apply(const struct authority_subject *who, enum wire_kind kind,
                           struct bytes payload, struct buf *out)
{
    const size_t meshes_n = sizeof(meshes) / sizeof(meshes[0]);
    struct arena mem = {0};
    struct wire_error err;
    uint32_t left_out = 0;
    size_t i = 0;

    while (i < meshes_n && meshes[i].answer != kind)
        i++;
    if (i == meshes_n)
        return false;
    const struct wire_struct *type = frame_kind(kind)->type;
    void *answer = arena_alloc(&mem, type->size);

    if (wire_decode(answer, type, payload, &mem, &err) != 0)
        left_out++; /* all of it */
    for (; i < meshes_n && meshes[i].answer == kind; i++)
        left_out += sift_list(who, &meshes[i], answer);
    if (kind == WIRE_SERVICES)
        left_out += hide_specs(who, answer);
    if (kind == WIRE_MEMBER_LIST)
        ((struct member_list *)answer)->filtered = left_out > 0;
    if (kind == WIRE_SERVICE_GRAPH && left_out)
        hide_cycles(answer);
    if (left_out)
        wire_encode(out, type, answer);
    arena_deinit(&mem);
    return left_out > 0;
}
