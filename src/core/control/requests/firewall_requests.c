#include "core/control/requests/firewall_requests.h"

#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/network/port_guard.h"
#include "core/state/cluster_time.h"
#include "lib/base/duration.h"
#include "lib/base/ipaddr.h"

/* ---- showing ---- */

static void describe_openings(struct firewall_info *info, const struct state *state,
                              struct arena *mem)
{
    struct firewall_openings open =
        port_guard_read_openings(state, bytes_str(PORT_GUARD_OPEN_PREFIX), mem);
    struct bytes *lines = arena_array(mem, FIREWALL_INFO_OPENINGS_MAX_ITEMS, sizeof(*lines));
    struct buf line = {0};

    for (uint32_t i = 0; i < open.items_n && i < FIREWALL_INFO_OPENINGS_MAX_ITEMS; i++) {
        buf_reset(&line);
        buf_printf(&line, BYTES_FMT " for ", BYTES_ARG(open.items[i].range));
        duration_print_ms(&line,
                          (uint64_t)(open.items[i].until_ms - cluster_time_now(state) / KITH_MS));
        lines[info->openings_n++] = arena_bytes(mem, buf_bytes(&line));
    }
    info->openings = lines;
    buf_deinit(&line);
}

static void describe_problems(struct firewall_info *info, const struct members *members,
                              const struct state *state, struct arena *mem)
{
    struct bytes *lines = arena_array(mem, FIREWALL_INFO_PROBLEMS_MAX_ITEMS, sizeof(*lines));

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || !m->row)
            continue;
        struct bytes problem = port_guard_read_problem(state, m, mem);

        if (problem.len && info->problems_n < FIREWALL_INFO_PROBLEMS_MAX_ITEMS)
            lines[info->problems_n++] = bytes_str(
                arena_printf(mem, "host " BYTES_FMT " does not restrict its ports: " BYTES_FMT,
                             BYTES_ARG(m->row->name), BYTES_ARG(problem)));
    }
    info->problems = lines;
}

void handle_get_firewall(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct firewall_settings s = port_guard_read_settings(t->state, &mem);
    struct firewall_info info = {
        .enabled = s.enabled, .allowed = s.allowed, .allowed_n = s.allowed_n};
    struct buf out = {0};

    if (s.enabled) {
        describe_openings(&info, t->state, &mem);
        describe_problems(&info, c->catalog.members, t->state, &mem);
    }
    firewall_info_encode(&out, &info);
    reply_send(t, in, WIRE_FIREWALL_INFO, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- checks; each returns an error message, or NULL ---- */

static bool clears_ranges(const struct put_firewall *r)
{
    return r->action == FIREWALL_ACTION_ON && r->ranges_n == 1 &&
           bytes_equal_str(r->ranges[0], "none");
}

static const char *check_range(struct bytes range, bool is_permanent, struct arena *mem)
{
    if (!ipaddr_is_range(range) || ipaddr_scope(range) == IPADDR_UNSPECIFIED)
        return arena_printf(mem,
                            "\"" BYTES_FMT "\" is not an IP address or a range such as 10.0.0.0/8",
                            BYTES_ARG(range));
    if (!ipaddr_is_plain_range(range))
        return arena_printf(mem,
                            "\"" BYTES_FMT "\" is ambiguous: write a range with its first address, "
                            "such as 10.0.0.0/8, and do not write IPv4 addresses as IPv6",
                            BYTES_ARG(range));
    if (is_permanent && bytes_equal_str(bytes_of(range.data + range.len - 2, 2), "/0"))
        return arena_printf(mem,
                            BYTES_FMT " allows everyone: use `kith cluster firewall off` or `open`",
                            BYTES_ARG(range));
    return NULL;
}

static const char *check_request(const struct put_firewall *r, struct arena *mem)
{
    const char *why = NULL;

    if (r->for_ms && r->action != FIREWALL_ACTION_OPEN)
        return "only an opening has a duration";
    if (r->for_ms > FIREWALL_OPEN_MAX_MS)
        return "an opening lasts at most 24h: allow the range with `kith cluster firewall on` instead";
    if (r->ranges_n && r->action == FIREWALL_ACTION_OFF)
        return "turning the firewall off takes no ranges";
    for (uint32_t i = 0; i < r->ranges_n && !why && !clears_ranges(r); i++)
        why = check_range(r->ranges[i], r->action == FIREWALL_ACTION_ON, mem);
    return why;
}

/* A host that cannot knock would be locked out if it is behind NAT, or has a new address. */
static const char *check_members(const struct members *members, struct arena *mem)
{
    if (members_feature_level(members) < FEATURE_FIREWALL)
        return "some hosts run a version without the firewall: upgrade them first";
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten)
            return arena_printf(mem,
                                "host " BYTES_FMT " is down, and could be locked out: bring it "
                                "back, or run `kith host rm " BYTES_FMT "`",
                                BYTES_ARG(m->row->name), BYTES_ARG(m->row->name));
    }
    return NULL;
}

/* ---- changes; each returns 0 or the result of a failed write, and appends the response ---- */

static int end_openings(struct context *c, struct turn *t, struct arena *mem)
{
    struct bytes prefix = bytes_str(PORT_GUARD_OPEN_PREFIX);
    int r = 0;

    for (const struct row *row; !r && (row = state_first(t->state, TABLE_ID_CLUSTER, prefix));)
        r = context_delete(c, t, TABLE_ID_CLUSTER, arena_bytes(mem, row->key), /* major= */ 0);
    return r;
}

/* Each activation has a new secret, which former members do not know. */
static struct key32 make_knock(const struct context *c, struct turn *t)
{
    struct ulid salt = turn_ulid(t);
    struct key32 knock;

    keys_mac(&knock, bytes_of(c->host_key_pair.secret.b, sizeof(c->host_key_pair.secret.b)),
             "kith firewall", ulid_bytes(&salt));
    return knock;
}

static int switch_firewall(struct context *c, struct turn *t, const struct put_firewall *r,
                           struct buf *text, struct arena *mem)
{
    struct firewall_settings s = port_guard_read_settings(t->state, mem);
    bool was_enabled = s.enabled;
    struct buf value = {0};

    s.enabled = r->action == FIREWALL_ACTION_ON;
    if (s.enabled && !was_enabled)
        s.knock = make_knock(c, t);
    if (r->ranges_n) {
        s.allowed = r->ranges;
        s.allowed_n = clears_ranges(r) ? 0 : r->ranges_n;
    }
    if (s.enabled)
        buf_printf(
            text,
            "the firewall is on, and allows the members and %u other range%s. `kith -a "
            "HOST` works only from there. `kith cluster firewall` names hosts that cannot apply it",
            (unsigned)s.allowed_n, s.allowed_n == 1 ? "" : "s");
    else
        buf_str(text, "the firewall is off");
    if (!s.enabled && !was_enabled)
        return 0;
    firewall_settings_encode(&value, &s);
    int result = context_put(c, t, TABLE_ID_CLUSTER, bytes_str(PORT_GUARD_KEY), buf_bytes(&value),
                             /* major= */ 0);

    buf_deinit(&value);
    return result ? result : end_openings(c, t, mem);
}

static bool has_range(const struct bytes *ranges, uint32_t n, struct bytes range)
{
    for (uint32_t i = 0; i < n; i++) {
        if (bytes_equal(ranges[i], range))
            return true;
    }
    return false;
}

/* This host's openings with those of the request, which replace any for the same ranges. */
static struct firewall_openings merge_openings(const struct context *c, const struct turn *t,
                                               const struct put_firewall *r, struct arena *mem)
{
    const struct bytes everyone[] = {bytes_str("0.0.0.0/0"), bytes_str("::/0")};
    const struct bytes *ranges = r->ranges_n ? r->ranges : everyone;
    uint32_t ranges_n = r->ranges_n ? r->ranges_n : 2, n = 0;
    int64_t until_ms = cluster_time_now(t->state) / KITH_MS + (int64_t)r->for_ms;
    struct firewall_openings old = port_guard_read_openings(
        t->state, port_guard_make_key(PORT_GUARD_OPEN_PREFIX, &c->self, mem), mem);
    struct firewall_opening *items = arena_array(mem, old.items_n + ranges_n, sizeof(*items));

    for (uint32_t i = 0; i < old.items_n; i++) {
        if (!has_range(ranges, ranges_n, old.items[i].range))
            items[n++] = old.items[i];
    }
    for (uint32_t i = 0; i < ranges_n; i++) {
        if (!has_range(ranges, i, ranges[i]))
            items[n++] = (struct firewall_opening){.range = ranges[i], .until_ms = until_ms};
    }
    return (struct firewall_openings){.items = items, .items_n = n};
}

static int open_firewall(struct context *c, struct turn *t, const struct put_firewall *r,
                         struct buf *text, struct arena *mem)
{
    if (!port_guard_read_settings(t->state, mem).enabled) {
        buf_str(text, "the firewall is off, so the cluster's ports are open already");
        return 0;
    }
    struct firewall_openings open = merge_openings(c, t, r, mem);
    struct buf value = {0};

    firewall_openings_encode(&value, &open);
    int result = context_put(c, t, TABLE_ID_CLUSTER,
                             port_guard_make_key(PORT_GUARD_OPEN_PREFIX, &c->self, mem),
                             buf_bytes(&value), /* major= */ 0);

    buf_printf(text, "the cluster's ports are open to %s for ",
               r->ranges_n ? "these addresses" : "everyone");
    duration_print_ms(text, r->for_ms);
    buf_str(text, "; `kith cluster firewall on` closes them earlier");
    buf_deinit(&value);
    return result;
}

static const char *find_obstacle(const struct context *c, const struct turn *t,
                                 const struct put_firewall *r, struct arena *mem)
{
    const char *why = check_request(r, mem);

    if (!why && r->action == FIREWALL_ACTION_ON && !port_guard_read_settings(t->state, mem).enabled)
        return check_members(c->catalog.members, mem);
    if (!why && r->action == FIREWALL_ACTION_OPEN &&
        merge_openings(c, t, r, mem).items_n > FIREWALL_OPENINGS_ITEMS_MAX_ITEMS)
        return "there are too many openings: `kith cluster firewall on` ends them";
    return why;
}

static void change_firewall(struct control *c, struct turn *t, const struct incoming *in,
                            struct put_firewall *r, struct arena *mem)
{
    bool opens = r->action == FIREWALL_ACTION_OPEN;
    const char *why = find_obstacle(&c->context, t, r, mem);
    struct buf text = {0}, out = {0};

    if (opens && !r->for_ms)
        r->for_ms = FIREWALL_OPEN_DEFAULT_MS;
    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    } else if ((opens ? open_firewall : switch_firewall)(&c->context, t, r, &text, mem)) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the setting now; try again");
    } else {
        done_encode(&out, &(struct done){.text = buf_bytes(&text)});
        control_respond_after_ack(c, t, in, &r->ack, WIRE_DONE, buf_bytes(&out));
    }
    buf_deinit(&text);
    buf_deinit(&out);
}

void handle_put_firewall(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct put_firewall request;
    struct wire_error err;

    if (put_firewall_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        change_firewall(c, t, in, &request, &mem);
    arena_deinit(&mem);
}
