#include "client/diagnose/peer_probe.h"

#include "client/diagnose/tcp_probe.h"
#include "client/libkith/address.h"
#include "core/wire/shown.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CLOCK_TOLERANCE_US (500 * KITH_MS) /* more than a round trip explains */

/* ---- failures ---- */

static enum probe_result classify_handshake(const struct client_status *status)
{
    if (status->history.mechanism_mismatch)
        return PROBE_KEYS;
    if (status->history.not_zeromq)
        return PROBE_NOT_ZEROMQ;
    return status->state == LINK_TRYING ? PROBE_HANDSHAKE_TIMEOUT : PROBE_FOREIGN;
}

/* libzmq mistakes most other protocols for a very old ZeroMQ with unknown keys. If only one side has keys and the
 * peer closes the connection first, libzmq reports just a broken connection. */
static void refine_by_greeting(struct probe_peer *p, bool insecure)
{
    struct buf uri = {0};
    enum tcp_probe_greeting found = GREETING_UNKNOWN;

    if (p->result == PROBE_FOREIGN && address_to_uri(&uri, bytes_str(p->addr)) == 0)
        found = tcp_probe_read_greeting(buf_cstr(&uri));
    if (found == GREETING_NOT_ZEROMQ)
        p->result = PROBE_NOT_ZEROMQ;
    else if (found == (insecure ? GREETING_CURVE : GREETING_PLAIN))
        p->result = PROBE_KEYS;
    buf_deinit(&uri);
}

static enum probe_result classify_failure(enum kith_client_result r,
                                          const struct client_status *status)
{
    if (r == KITH_CLIENT_BAD_KEY)
        return PROBE_NO_KEY;
    switch (status->stage) {
    case CLIENT_UNCONNECTED:
        return r == KITH_CLIENT_REFUSED ? PROBE_NOT_ADMITTED : PROBE_UNREACHABLE;
    case CLIENT_CONNECTED:
        return classify_handshake(status);
    case CLIENT_HANDSHAKE_DONE:
        return PROBE_NO_RESPONSE;
    case CLIENT_RESPONDED:
    case CLIENT_OPEN:
        break;
    }
    switch (status->frame_problem) {
    case FRAME_WRONG_CLUSTER:
        return PROBE_CLUSTER;
    case FRAME_BAD_PROTO:
        return PROBE_VERSION;
    default:
        return r == KITH_CLIENT_REFUSED ? PROBE_NOT_ADMITTED : PROBE_NO_RESPONSE;
    }
}

void peer_probe_diagnose(struct probe_peer *p, enum kith_client_result result, const char *why,
                         bool insecure)
{
    p->result = classify_failure(result, &p->status);
    refine_by_greeting(p, insecure);
    p->why = p->result == PROBE_HANDSHAKE_TIMEOUT
                 ? "it accepted the connection, but the handshake timed out"
             : p->result == PROBE_NOT_ZEROMQ
                 ? "it accepted the connection, but sent no ZeroMQ greeting"
                 : why;
}

/* ---- round trips ---- */

bool peer_probe_wants_ping(const struct probe_peer *p, kith_time elapsed_us)
{
    return p->rtts_n < PROBE_PINGS_MAX &&
           (p->rtts_n < PROBE_PINGS_MIN || elapsed_us < PROBE_PINGS_US);
}

void peer_probe_add_ping(struct probe_peer *p, int64_t sent_wall_us, kith_time rtt_us,
                         int64_t peer_wall_us)
{
    uint32_t at = p->rtts_n++;

    assert(at < PROBE_PINGS_MAX);
    if (at == 0 || rtt_us / 2 < p->ahead_error_us) {
        p->ahead_us = peer_wall_us - (sent_wall_us + rtt_us / 2);
        p->ahead_error_us = rtt_us / 2;
    }
    for (; at > 0 && p->rtts_us[at - 1] > rtt_us; at--)
        p->rtts_us[at] = p->rtts_us[at - 1];
    p->rtts_us[at] = rtt_us;
}

/* ---- differences ---- */

static int compare_ids(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

static void add_difference(struct probe_report *r, const char *what, const char **views,
                           struct arena *mem)
{
    /* The list doubles at each power of two. */
    if ((r->differences_n & (r->differences_n - 1)) == 0) {
        struct probe_difference *list =
            arena_array(mem, 2 * (size_t)r->differences_n + 1, sizeof(*list));
        if (r->differences_n > 0)
            memcpy(list, r->differences, r->differences_n * sizeof(*list));
        r->differences = list;
    }
    r->differences[r->differences_n++] = (struct probe_difference){.what = what, .views = views};
}

static bool views_differ(const struct probe_report *r, const char **views)
{
    const char *first = NULL;

    for (uint32_t i = 0; i < r->peers_n; i++) {
        if (views[i] && first && strcmp(first, views[i]) != 0)
            return true;
        first = views[i] ? views[i] : first;
    }
    return false;
}

static const char **new_views(const struct probe_report *r, struct arena *mem)
{
    return arena_array(mem, r->peers_n, sizeof(const char *));
}

static const struct member_info *find_member(const struct member_list *list, const struct ulid *id)
{
    for (uint32_t i = 0; i < list->members_n; i++)
        if (ulid_equal(&list->members[i].id, id))
            return &list->members[i];
    return NULL;
}

static void compare_member(struct probe_report *r, const struct ulid *id, struct arena *mem)
{
    const char **views = new_views(r, mem);
    struct bytes name = {0};

    for (uint32_t i = 0; i < r->peers_n; i++) {
        if (!r->peers[i].members)
            continue;
        const struct member_info *m = find_member(r->peers[i].members, id);

        views[i] = m ? member_state_label(m->state, m->return_by_ms > 0)
                     : member_state_name(MEMBER_STATE_UNKNOWN);
        if (m && m->name.len > 0)
            name = m->name;
    }
    if (!views_differ(r, views))
        return;
    struct ulid_text text = ulid_text(id);

    add_difference(r,
                   name.len > 0 ? arena_printf(mem, "member " BYTES_FMT, BYTES_ARG(name))
                                : arena_printf(mem, "member %s", text.s),
                   views, mem);
}

static void compare_members(struct probe_report *r, struct arena *mem)
{
    size_t n = 0, capacity = 0;

    for (uint32_t i = 0; i < r->peers_n; i++)
        capacity += r->peers[i].members ? r->peers[i].members->members_n : 0;
    struct ulid *ids = arena_array(mem, capacity, sizeof(*ids));

    for (uint32_t i = 0; i < r->peers_n; i++) {
        const struct member_list *list = r->peers[i].members;

        for (uint32_t j = 0; list && j < list->members_n; j++)
            ids[n++] = list->members[j].id;
    }
    if (n > 0)
        qsort(ids, n, sizeof(*ids), compare_ids);
    for (size_t i = 0; i < n; i++)
        if (i == 0 || !ulid_equal(&ids[i], &ids[i - 1]))
            compare_member(r, &ids[i], mem);
}

static void compare_clusters(struct probe_report *r, struct arena *mem)
{
    const char **views = new_views(r, mem);

    for (uint32_t i = 0; i < r->peers_n; i++)
        if (r->peers[i].info)
            views[i] = arena_str(mem, bytes_str(ulid_text(&r->peers[i].info->cluster).s));
    if (views_differ(r, views))
        add_difference(r, "cluster", views, mem);
}

static void compare_clocks(struct probe_report *r, struct arena *mem)
{
    const char **views = new_views(r, mem);
    int64_t first = INT64_MAX, last = INT64_MIN;

    for (uint32_t i = 0; i < r->peers_n; i++) {
        const struct probe_peer *p = &r->peers[i];

        if (p->result != PROBE_OK)
            continue;
        first = p->ahead_us < first ? p->ahead_us : first;
        last = p->ahead_us > last ? p->ahead_us : last;
        views[i] = arena_printf(mem, "%+.3f s", (double)p->ahead_us / (double)KITH_SEC);
    }
    if (first != INT64_MAX && last - first > CLOCK_TOLERANCE_US)
        add_difference(r, "clock", views, mem);
}

void peer_probe_compare(struct probe_report *r, struct arena *mem)
{
    compare_clusters(r, mem);
    compare_clocks(r, mem);
    compare_members(r, mem);
}

bool peer_probe_passed(const struct probe_report *r)
{
    for (uint32_t i = 0; i < r->peers_n; i++) {
        if (r->peers[i].result != PROBE_OK)
            return false;
    }
    return r->differences_n == 0;
}
