#include "mesh/retries.h"

#include "mesh/haproxy_stat.h"
#include "mesh/steering.h"

struct mesh_service *retries_next(struct buf *out, const struct mesh *m, struct mesh_service *after)
{
    struct mesh_service *s =
        after ? TREE_NEXT(mesh_services, /* tree= */ NULL, after)
              : TREE_FIRST(mesh_services, (struct mesh_services *)(uintptr_t)&m->services);

    while (s && !s->numbers.retried)
        s = TREE_NEXT(mesh_services, /* tree= */ NULL, s);
    if (!s)
        return NULL;
    s->numbers.retried = false;
    haproxy_stat_ask(out, s, "");
    return s;
}

void retries_take(struct mesh_service *s, struct bytes answer, uint32_t now_ms)
{
    struct haproxy_stat row;

    while (haproxy_stat_next(&row, s, &answer)) {
        struct mesh_server *server = row.server;

        if (row.failed > server->failed && !server->back) /* else another worker counts from 0 */
            steering_failed(s, &server->id, row.failed - server->failed, now_ms);
        server->failed = row.failed;
        server->back = false;
    }
}
