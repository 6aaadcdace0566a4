#include "core/control/storage/snapshot_requests.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/tied_volumes.h"
#include "core/control/common/reply.h"
#include "core/control/storage/snapshot_home.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <assert.h>

struct pending_snapshot {
    struct pending_snapshot *next;
    struct snapshot_request request;
    struct ulid node, volume;
    struct waiter client;
    kith_time received_us, next_send_us;
};

/* ---- listing ---- */

static struct volume_snapshot_info describe_snapshot(const struct catalog *c,
                                                     const struct volume *v,
                                                     const struct snapshot_location *loc,
                                                     struct arena *mem)
{
    const struct volume_snapshot *s = loc->snapshot;
    const struct service *service = catalog_get(c, &s->service);
    const char *why =
        v && s->state == SNAPSHOT_STATE_READY ? snapshot_why_unavailable(c, v, loc, mem) : NULL;
    struct bytes *names = arena_array(mem, s->volumes_n + 1, sizeof(*names));
    struct volume_snapshot_info info = {
        .id = s->id,
        .time_ms = s->time_ms,
        .reason = s->reason,
        .state = bytes_str(why ? "unavailable" : snapshot_state_name(s->state)),
        .host = node_name(c, &loc->node),
        .volumes = names,
        .service = service && service->has_row ? service->row.name : bytes_str(""),
        .version = s->version,
        .note = why ? wire_text_sanitize(mem, bytes_str(why), VOLUME_SNAPSHOT_INFO_NOTE_MAX)
                    : s->error};

    if (!info.note.len && snapshot_precedes_migration(s))
        info.note = bytes_str("before a migration");
    for (uint32_t k = 0; k < s->volumes_n; k++) {
        const struct volume *member = volumes_get(&c->volumes, &s->volumes[k]);

        if (member && member->state != VOLUME_STATE_REMOVING)
            names[info.volumes_n++] = member->name;
    }
    return info;
}

/* Returns NULL after sending an error response. */
static const struct volume *find_volume(const struct context *c, struct turn *t,
                                        const struct incoming *in, struct bytes name)
{
    const struct volume *v = volumes_find(&c->catalog.volumes, name);

    if (!v)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no volume " BYTES_FMT, BYTES_ARG(name));
    return v;
}

static void list_snapshots(const struct context *c, struct turn *t, const struct incoming *in,
                           const struct get_volume_snapshots *request, struct arena *mem)
{
    const struct volume *v = find_volume(c, t, in, request->volume);
    const struct snapshot_location *all;
    struct buf out = {0};

    if (!v)
        return;
    uint32_t count = snapshots_of_volume(&all, t->state, &v->id, mem);
    struct volume_snapshot_info *infos = arena_array(mem, count + 1, sizeof(*infos));
    struct volume_snapshot_list response = {.snapshots = infos};

    for (uint32_t k = 0; k < count; k++) {
        if (count - k <= VOLUME_SNAPSHOT_LIST_SNAPSHOTS_MAX_ITEMS)
            infos[response.snapshots_n++] = describe_snapshot(&c->catalog, v, &all[k], mem);
    }
    volume_snapshot_list_encode(&out, &response);
    reply_send(t, in, WIRE_VOLUME_SNAPSHOT_LIST, &out);
    buf_deinit(&out);
}

/* ---- a new request ---- */

static const struct snapshot_location *locate_snapshot(const struct turn *t, const struct volume *v,
                                                       const struct ulid *id, struct arena *mem)
{
    const struct snapshot_location *all;

    for (uint32_t k = 0, n = snapshots_of_volume(&all, t->state, &v->id, mem); k < n; k++) {
        if (ulid_equal(&all[k].snapshot->id, id))
            return &all[k];
    }
    return NULL;
}

static void add_pending(struct snapshot_requests *all, const struct turn *t,
                        const struct incoming *in, const struct change_volume_snapshot *change,
                        const struct volume *v, const struct snapshot_location *loc)
{
    struct pending_snapshot *pending = mem_alloc(sizeof(*pending));

    *pending = (struct pending_snapshot){
        .next = all->first,
        .request = {.id = change->id,
                    .action = change->action,
                    .set = loc ? loc->set : v->pool.set,
                    .snapshot = change->snapshot,
                    .until_ms = (t->wall_us + SNAPSHOT_BEGIN_TIMEOUT) / KITH_MS},
        .node = loc ? loc->node : v->home,
        .volume = v->id,
        .client = waiter_of(in),
        .received_us = t->now_us};
    assert(all->count < SNAPSHOT_REQUESTS_MAX);
    all->first = pending;
    all->count++;
}

static void handle_change(struct snapshot_requests *all, const struct context *c, struct turn *t,
                          const struct incoming *in, struct change_volume_snapshot *request,
                          struct arena *mem)
{
    const struct volume *v = find_volume(c, t, in, request->volume);

    if (!v)
        return;
    if (ulid_is_zero(&request->id))
        request->id = turn_ulid(t);
    bool is_create = request->action == SNAPSHOT_ACTION_CREATE;
    bool is_remove = request->action == SNAPSHOT_ACTION_REMOVE;
    /* `target` is the snapshot to restore or remove. Except for a removal, `loc` is set only if the request repeats
     * one that is already recorded. */
    const struct snapshot_location *target =
        is_create ? NULL : locate_snapshot(t, v, &request->snapshot, mem);
    const struct snapshot_location *loc =
        is_remove ? target : locate_snapshot(t, v, &request->id, mem);
    const char *why = loc ? NULL
                          : snapshot_why_blocked(&c->catalog, t->state, v,
                                                 is_create ? NULL : &request->snapshot, mem);

    if (!is_create && !target && !loc)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  BYTES_FMT " has no snapshot %s: `kith volume snapshots` lists them",
                  BYTES_ARG(v->name), ulid_text(&request->snapshot).s);
    else if (why)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    else if (all->count >= SNAPSHOT_REQUESTS_MAX)
        turn_fail(t, in, FAIL_CODE_BUSY, "too many requests about snapshots are under way");
    else
        add_pending(all, t, in, request, v, loc);
}

void snapshot_requests_receive(struct snapshot_requests *all, struct tasks *tasks,
                               struct context *c, struct turn *t, const struct incoming *in)
{
    struct change_volume_snapshot change;
    struct get_volume_snapshots query;
    struct snapshot_request request;
    struct arena mem = {0};
    struct wire_error err;

    if (in->envelope->kind == WIRE_SNAPSHOT_REQUEST) {
        if (snapshot_request_decode(&request, in->payload, &mem, &err) == 0)
            snapshot_home_submit(tasks, c, t, &request);
    } else if (in->envelope->kind == WIRE_GET_VOLUME_SNAPSHOTS) {
        if (get_volume_snapshots_decode(&query, in->payload, &mem, &err) == 0)
            list_snapshots(c, t, in, &query, &mem);
        else
            reply_malformed(t, in, &err);
    } else if (change_volume_snapshot_decode(&change, in->payload, &mem, &err) == 0) {
        handle_change(all, c, t, in, &change, &mem);
        c->dirty = true;
    } else {
        reply_malformed(t, in, &err);
    }
    arena_deinit(&mem);
}

/* ---- waiting for the result ---- */

static void send_request(struct volume_ctx *w, struct pending_snapshot *pending)
{
    struct context *c = w->context;
    struct buf encoded = {0};

    if (!volume_ctx_check_deadline(w, pending->next_send_us))
        return;
    pending->next_send_us = w->turn->now_us + SNAPSHOT_REQUEST_RETRY;
    (void)volume_ctx_check_deadline(w, pending->next_send_us);
    if (ulid_equal(&pending->node, &c->self)) {
        snapshot_home_submit(w->tasks, c, w->turn, &pending->request);
        return;
    }
    snapshot_request_encode(&encoded, &pending->request);
    post_send(w->turn->post, w->turn->out,
              member_uri(members_get(c->catalog.members, &pending->node), ADDR_ROLE_BULK),
              WIRE_SNAPSHOT_REQUEST, buf_bytes(&encoded), /* correlation= */ 0);
    buf_deinit(&encoded);
}

static void send_result(struct volume_ctx *w, const struct pending_snapshot *pending,
                        const struct volume_snapshot *s)
{
    const struct catalog *c = &w->context->catalog;
    struct snapshot_location loc = {pending->node, pending->request.set, s};
    const struct volume *v = volumes_get(&c->volumes, &pending->volume);
    struct volume_snapshot_info info = describe_snapshot(c, v, &loc, &w->draft.mem);
    const char *effect = v && s->reason == SNAPSHOT_REASON_RESTORE
                             ? tied_volumes_describe_snapshot(c, v, &s->source, &w->draft.mem)
                             : "";
    struct buf out = {0};

    if (*effect && !info.note.len)
        info.note =
            wire_text_clip(bytes_str(arena_printf(&w->draft.mem, "this request %s", effect)),
                           VOLUME_SNAPSHOT_INFO_NOTE_MAX);
    volume_snapshot_list_encode(
        &out, &(struct volume_snapshot_list){.snapshots = &info, .snapshots_n = 1});
    waiter_respond_stored(&pending->client, w->turn, WIRE_VOLUME_SNAPSHOT_LIST, buf_bytes(&out));
    buf_deinit(&out);
}

/* Returns the reason to give up, or NULL to keep waiting. */
static const char *check_give_up(struct volume_ctx *w, const struct pending_snapshot *pending,
                                 bool begun)
{
    const struct catalog *c = &w->context->catalog;
    const char *what;

    if (!node_is_alive(c, &pending->node))
        what = "is down";
    else if (!begun && volume_ctx_check_deadline(w, pending->received_us + SNAPSHOT_BEGIN_TIMEOUT))
        what = "has not begun in time";
    else if (volume_ctx_check_deadline(w, pending->received_us + SNAPSHOT_FINISH_TIMEOUT))
        what = "has not finished yet";
    else
        return NULL;
    return arena_printf(&w->draft.mem,
                        BYTES_FMT
                        " %s; `kith volume snapshots` shows whether the change takes effect",
                        BYTES_ARG(node_display_name(c, &pending->node)), what);
}

/* Returns false once the client has its response. */
static bool advance_pending(struct volume_ctx *w, struct pending_snapshot *pending)
{
    const struct snapshot_request *request = &pending->request;
    bool is_remove = request->action == SNAPSHOT_ACTION_REMOVE;
    struct snapshot_row row;

    (void)snapshot_row_of(&row, w->turn->state, &pending->node, &request->set, &w->draft.mem);

    const struct volume_snapshot *s =
        snapshot_find(&row, is_remove ? &request->snapshot : &request->id);
    bool begun = s && (!is_remove || s->state == SNAPSHOT_STATE_REMOVING);
    const char *why;

    if (is_remove && !s) {
        waiter_respond_done(&pending->client, w->turn, bytes_str("the snapshot is removed"));
    } else if (!is_remove && s && s->error.len) {
        waiter_fail(&pending->client, w->turn, FAIL_CODE_REJECTED, s->error);
    } else if (!is_remove && s && s->state != SNAPSHOT_STATE_CREATING) {
        send_result(w, pending, s);
    } else if ((why = check_give_up(w, pending, begun)) != NULL) {
        waiter_fail(&pending->client, w->turn, FAIL_CODE_NOT_READY, bytes_str(why));
    } else {
        if (!begun)
            send_request(w, pending);
        return true;
    }
    return false;
}

static void remove_pending(struct snapshot_requests *all, struct pending_snapshot **at)
{
    struct pending_snapshot *pending = *at;

    assert(all->count > 0);
    *at = pending->next;
    all->count--;
    mem_free(pending);
}

void snapshot_requests_deinit(struct snapshot_requests *all)
{
    while (all->first)
        remove_pending(all, &all->first);
}

void snapshot_requests_reconcile(struct snapshot_requests *all, struct volume_ctx *w)
{
    for (struct pending_snapshot **at = &all->first; *at;) {
        if (advance_pending(w, *at))
            at = &(*at)->next;
        else
            remove_pending(all, at);
    }
}
