#include "core/mesh/haproxy_marks.h"

#define OPENED (MESH_SPEC_TRAFFIC_MAX_ITEMS + 1) /* the number of no canary */

/* NAME, or NAME.N for the Nth canary, like the names of backends. */
static void write_key(struct buf *out, const struct mesh_service *s, uint32_t canary)
{
    buf_append(out, s->name.data, s->name.len);
    if (canary)
        buf_printf(out, ".%u", (unsigned)canary);
}

static void write_condition(struct buf *out, const struct mesh_service *s, uint32_t canary)
{
    buf_str(out, "{ str(");
    write_key(out, s, canary);
    buf_str(out, "),map(" HAPROXY_MARKS ") -m found }");
}

void haproxy_marks_write_no_retries(struct buf *out, const struct mesh_service *s)
{
    write_condition(out, s, 0);
}

void haproxy_marks_write_withdrawn(struct buf *out, const struct mesh_service *s, uint32_t canary)
{
    write_condition(out, s, canary + 1);
}

void haproxy_marks_write_opened(struct buf *out, const struct mesh_service *s)
{
    write_condition(out, s, OPENED);
}

void haproxy_marks_write_file(struct buf *out, const struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        for (uint32_t i = 0; i <= s->spec.traffic_n; i++) {
            if (i ? !(s->stats.applied_withdrawn >> (i - 1) & 1) : !s->stats.applied_no_retries)
                continue;
            write_key(out, s, i);
            buf_str(out, " 1\n");
        }
    }
}

static void write_map_command(struct buf *out, const struct mesh_service *s, uint32_t canary,
                              bool on)
{
    buf_printf(out, "%s map " HAPROXY_MARKS " ", on ? "add" : "del");
    write_key(out, s, canary);
    buf_str(out, on ? " 1\n" : "\n");
}

void haproxy_marks_open(struct buf *out, struct mesh_service *s)
{
    if (!s->enforces_allow || s->spec.allow_n)
        return;
    write_map_command(out, s, OPENED, /* on= */ true);
    s->enforces_allow = false;
}

void haproxy_marks_write_commands(struct buf *out, struct mesh_service *s)
{
    struct mesh_service_stats *stats = &s->stats;
    uint32_t changed = stats->withdrawn ^ stats->applied_withdrawn;

    if (stats->no_retries != stats->applied_no_retries)
        write_map_command(out, s, 0, stats->no_retries);
    for (uint32_t i = 0; i < s->spec.traffic_n && changed; i++) {
        if (changed >> i & 1)
            write_map_command(out, s, i + 1, stats->withdrawn >> i & 1);
    }
    stats->applied_no_retries = stats->no_retries;
    stats->applied_withdrawn = stats->withdrawn;
}
