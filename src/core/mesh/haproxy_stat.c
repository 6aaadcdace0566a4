#include "core/mesh/haproxy_stat.h"

#include "core/mesh/steering.h"
#include "lib/base/ascii.h"

#include <string.h>

/* Columns, from 0 (HAProxy's management.txt, 9.1). */
#define SERVER 1
#define QCUR   2  /* queued requests */
#define SCUR   4  /* current sessions */
#define ECON   13 /* connection errors */
#define ERESP  14 /* response errors */
#define WRETR  15 /* retries on the same server */
#define WREDIS 16 /* redispatches to another server */

void haproxy_stat_query(struct buf *out, const struct mesh_service *s, const char *prefix)
{
    for (uint32_t canary = 0; canary < mesh_backend_count(s); canary++) {
        buf_printf(out, "%sshow stat " BYTES_FMT, prefix, BYTES_ARG(s->name));
        if (canary)
            buf_printf(out, ".%u", (unsigned)canary);
        buf_str(out, " 4 -1\n"); /* servers only */
    }
}

static struct bytes take_until(struct bytes *rest, char end)
{
    const uint8_t *at = rest->len ? memchr(rest->data, end, rest->len) : NULL;
    size_t len = at ? (size_t)(at - rest->data) : rest->len;
    struct bytes part = bytes_of(rest->data, len);

    len += at != NULL;
    *rest = bytes_of(rest->data + len, rest->len - len);
    return part;
}

static uint64_t number_of(struct bytes text)
{
    uint64_t value;

    return ascii_take_number(&text, UINT64_MAX, &value) ? value : 0;
}

static struct haproxy_stat read_row(const struct mesh_service *s, struct bytes line)
{
    struct haproxy_stat ret = {0};

    for (int column = 0; line.len && column <= WREDIS; column++) {
        struct bytes text = take_until(&line, ',');
        struct ulid id;

        if (column == SERVER)
            ret.server = ulid_parse(&id, text) == 0 ? mesh_server(s, &id) : NULL;
        if (column == QCUR || column == SCUR)
            ret.open += (uint32_t)number_of(text);
        if (column == ECON || column == ERESP || column == WRETR || column == WREDIS)
            ret.failed += number_of(text);
    }
    return ret;
}

bool haproxy_stat_next(struct haproxy_stat *ret, const struct mesh_service *s, struct bytes *table)
{
    while (table->len) {
        *ret = read_row(s, take_until(table, '\n'));
        if (ret->server)
            return true;
    }
    return false;
}

/* ---- retries ---- */

struct mesh_service *retries_query_next(struct buf *out, const struct mesh *m,
                                        struct mesh_service *after)
{
    struct mesh_service *s =
        after ? TREE_NEXT(mesh_services, /* tree= */ NULL, after)
              : TREE_FIRST(mesh_services, (struct mesh_services *)(uintptr_t)&m->services);

    while (s && !s->stats.retried)
        s = TREE_NEXT(mesh_services, /* tree= */ NULL, s);
    if (!s)
        return NULL;
    s->stats.retried = false;
    haproxy_stat_query(out, s, "");
    return s;
}

void retries_apply_stats(struct mesh_service *s, struct bytes response, uint32_t now_ms)
{
    struct haproxy_stat row;

    while (haproxy_stat_next(&row, s, &response)) {
        struct mesh_server *server = row.server;

        /* A lower count comes from a new worker, which starts at 0. */
        if (row.failed > server->failed && !server->recovered)
            steering_record_failures(s, &server->id, row.failed - server->failed, now_ms);
        server->failed = row.failed;
        server->recovered = false;
    }
}
