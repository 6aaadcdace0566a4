#include "core/control/requests/data_request.h"

#include "core/control/common/reply.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/references.h"

#include <stdlib.h>
#include <string.h>

#define ITEMS_MAX DATA_LIST_DATA_MAX_ITEMS

static int compare_data_info(const void *a, const void *b)
{
    const struct data_info *x = a, *y = b;
    int order = bytes_compare(x->service, y->service);

    if (order)
        return order;
    order = x->slot.len != y->slot.len ? (int)x->slot.len - (int)y->slot.len
                                       : bytes_compare(x->slot, y->slot);

    if (order)
        return order;
    if (x->current != y->current)
        return x->current ? -1 : 1;
    order = -ulid_compare(&x->lineage, &y->lineage);
    return order ? order : ulid_compare(&x->node, &y->node);
}

static void fill_data_info(const struct context *c, const struct row *row,
                           const struct data_row *reported, struct data_info *ret,
                           struct arena *mem)
{
    memcpy(ret->node.b, row->key.data, sizeof(ret->node.b));
    memcpy(ret->lineage.b, row->key.data + sizeof(ret->node.b), sizeof(ret->lineage.b));
    const struct member *m = members_get(c->catalog.members, &ret->node);

    ret->service = arena_bytes(mem, reported->service);
    ret->slot = arena_bytes(mem, reported->slot);
    ret->node_name = node_name(&c->catalog, &ret->node);
    ret->node_state = m ? m->state : MEMBER_STATE_UNKNOWN;
    ret->current = slot_data_is_current(&c->catalog, reported, &ret->node, &ret->lineage);
    ret->superseded_ms = reported->superseded_ms;
    ret->note = arena_bytes(mem, reported->note);
}

static struct data_list list_data(const struct context *c, const struct turn *t,
                                  struct bytes service, struct arena *mem)
{
    struct data_info *items = NULL;
    struct data_list ret = {0};
    struct row row = {0};

    for (int pass = 0; pass < 2; pass++) { /* count, then fill */
        if (pass)
            items = arena_array(mem, ret.data_n, sizeof(*items));
        ret.data_n = 0;
        while (state_walk(t->state, TABLE_ID_DATA, &row) && ret.data_n < ITEMS_MAX) {
            struct arena scratch = {0};
            struct data_row reported;
            struct wire_error err;

            if (row.key.len == 32 && !data_row_decode(&reported, row.value, &scratch, &err) &&
                (!service.len || references_is_data_of(&c->catalog, reported.service, service))) {
                if (pass)
                    fill_data_info(c, &row, &reported, &items[ret.data_n], mem);
                ret.data_n++;
            }
            arena_deinit(&scratch);
        }
        row = (struct row){0};
    }
    if (ret.data_n)
        qsort(items, ret.data_n, sizeof(*items), compare_data_info);
    ret.data = items;
    return ret;
}

void handle_get_data(struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_data request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_data_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    struct data_list response = list_data(c, t, request.service, &mem);

    if (request.service.len && !response.data_n && !catalog_find(&c->catalog, request.service)) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no service " BYTES_FMT ", and no data under that name",
                  BYTES_ARG(request.service));
    } else {
        data_list_encode(&out, &response);
        reply_send(t, in, WIRE_DATA_LIST, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
