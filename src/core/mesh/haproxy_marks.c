#include "core/mesh/haproxy_marks.h"

/* NAME, or NAME.N for the Nth canary, like the names of backends. */
static void write_key(struct buf *out, const struct mesh_service *s, uint32_t trial)
{
    buf_append(out, s->name.data, s->name.len);
    if (trial)
        buf_printf(out, ".%u", (unsigned)trial);
}

static void write_condition(struct buf *out, const struct mesh_service *s, uint32_t trial)
{
    buf_str(out, "{ str(");
    write_key(out, s, trial);
    buf_str(out, "),map(" HAPROXY_MARKS ") -m found }");
}

void haproxy_marks_bare(struct buf *out, const struct mesh_service *s)
{
    write_condition(out, s, 0);
}

void haproxy_marks_withdrawn(struct buf *out, const struct mesh_service *s, uint32_t trial)
{
    write_condition(out, s, trial + 1);
}

void haproxy_marks_file(struct buf *out, const struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        for (uint32_t i = 0; i <= s->spec.traffic_n; i++) {
            if (i ? !(s->numbers.told_withdrawn >> (i - 1) & 1) : !s->numbers.told_bare)
                continue;
            write_key(out, s, i);
            buf_str(out, " 1\n");
        }
    }
}

static void mark(struct buf *out, const struct mesh_service *s, uint32_t trial, bool on)
{
    buf_printf(out, "%s map " HAPROXY_MARKS " ", on ? "add" : "del");
    write_key(out, s, trial);
    buf_str(out, on ? " 1\n" : "\n");
}

void haproxy_marks_steps(struct buf *out, struct mesh_service *s)
{
    struct mesh_numbers *n = &s->numbers;
    uint32_t changed = n->withdrawn ^ n->told_withdrawn;

    if (n->bare != n->told_bare)
        mark(out, s, 0, n->bare);
    for (uint32_t i = 0; i < s->spec.traffic_n && changed; i++) {
        if (changed >> i & 1)
            mark(out, s, i + 1, n->withdrawn >> i & 1);
    }
    n->told_bare = n->bare;
    n->told_withdrawn = n->withdrawn;
}
