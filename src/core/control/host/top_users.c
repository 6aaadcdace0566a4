#include "core/control/host/top_users.h"

#include "core/control/alerts/alert_text.h"
#include "lib/base/mem.h"

#include <string.h>

#define NAMED_MAX       3
#define NAMED_BYTES_MIN (UINT64_C(1) << 20)

void top_users_deinit(struct top_users *u)
{
    mem_free(u->items);
    arena_deinit(&u->mem);
    *u = (struct top_users){0};
}

void top_users_add(struct top_users *u, const char *prefix, struct bytes name, uint64_t bytes)
{
    struct top_user user = {arena_printf(&u->mem, "%s" BYTES_FMT, prefix, BYTES_ARG(name)), bytes};
    size_t k = 0;

    while (k < u->count && strcmp(u->items[k].name, user.name) != 0)
        k++;
    if (k < u->count) {
        user.bytes += u->items[k].bytes;
    } else {
        MEM_RESERVE_ONE(u->items, u->count, u->capacity);
        u->count++;
    }
    for (; k > 0 && u->items[k - 1].bytes < user.bytes; k--)
        u->items[k] = u->items[k - 1];
    u->items[k] = user;
    u->total_bytes += bytes;
}

void top_users_print(struct buf *out, const struct top_users *u)
{
    for (size_t k = 0; k < u->count && k < NAMED_MAX && u->items[k].bytes >= NAMED_BYTES_MIN; k++) {
        buf_printf(out, "%s%s (", k ? ", " : "; the largest users are ", u->items[k].name);
        alert_text_print_value(out, u->items[k].bytes, METRIC_UNIT_BYTES);
        buf_byte(out, ')');
    }
}
