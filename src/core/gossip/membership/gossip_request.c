#include "core/gossip/membership/gossip_request.h"

#include "core/gossip/membership/rtt_query.h"
#include "core/gossip/membership/seeds.h"
#include "lib/base/plant.h"

#include "core/state/cordon_rows.h"
#include "core/state/loads.h"
#include "core/state/votes.h"

#include <string.h>

/* The host:port part of a URI, for display. */
static struct bytes host_port(struct bytes uri)
{
    static const char separator[] = "://";
    for (size_t i = 0; i + 3 <= uri.len; i++) {
        if (memcmp(uri.data + i, separator, 3) == 0)
            return bytes_of(uri.data + i + 3, uri.len - i - 3);
    }
    return uri;
}

/* Counts the instances that have a process, according to the host's own rows. */
static uint32_t count_instances(const struct turn *t, const struct ulid *node)
{
    uint32_t n = 0;
    struct bytes prefix = ulid_bytes(node);
    const struct row *row = state_first(t->state, TABLE_ID_INSTANCE, prefix);
    for (; row; row = state_next(t->state, row, prefix)) {
        struct instance_row i;
        struct arena mem = {0};
        struct wire_error err;
        n += instance_row_decode(&i, row->value, &mem, &err) == 0 && i.pid != 0;
        arena_deinit(&mem);
    }
    return n;
}

/* NULL if the host has no recent load report. The stored value has the CPU use in its high byte and the memory use
 * in its low byte, in units of 4 permille. */
static const struct load_info *load_of(const struct turn *t, const struct ulid *node,
                                       struct arena *mem)
{
    struct load_value v;
    if (!loads_get_host(t->loads, node, t->now_us, &v))
        return NULL;
    struct load_info *info = arena_alloc(mem, sizeof(*info));
    *info = (struct load_info){
        .cpu_permille = (uint16_t)(v.value >> 8 < 250 ? 4 * (v.value >> 8) : 1000),
        .memory_permille = (uint16_t)((v.value & 0xff) < 250 ? 4 * (v.value & 0xff) : 1000),
        .age_ms = (uint64_t)((t->now_us - v.measured_us) / KITH_MS)};
    return info;
}

/* NULL if the host's Vivaldi coordinate is not known yet. */
static const struct coord *coord_of(const struct gossip_request *r, const struct turn *t,
                                    const struct ulid *node, struct arena *mem)
{
    struct coord *coord = arena_alloc(mem, sizeof(*coord));
    *coord = coordinates_get(r->core->coordinates, t->state, node);
    return vivaldi_is_known(coord) ? coord : NULL;
}

/* The instance rows of a host that died or left are stale: other hosts run those instances now. */
static bool may_run_instances(const struct member *m)
{
    return m->state == MEMBER_STATE_ALIVE || m->restarting;
}

static void fill_member_info(const struct gossip_request *r, const struct turn *t,
                             const struct member *m, struct member_info *ret, struct arena *mem)
{
    *ret = (struct member_info){
        .id = m->id,
        .state = m->state,
        .incarnation = m->incarnation,
        .rtt_us = detect_rtt_us(r->detect, &m->id),
        .rtt_estimate_us =
            coordinates_rtt_us(r->core->coordinates, t->state, &r->core->self, &m->id),
        .since_ms = m->changed_wall_us / KITH_MS,
        .return_by_ms = members_restart_deadline(r->core->members, m) / KITH_MS,
        .instances = may_run_instances(m) ? count_instances(t, &m->id) : 0,
        .load = load_of(t, &m->id, mem),
        .coord = coord_of(r, t, &m->id, mem),
        .drained = cordon_is_drained(t->state, &m->id),
        .quarantine_until_ms = cordon_quarantined_until(t->state, &m->id, t->wall_us / KITH_MS),
        .is_voter = r->core->first_start.stage == FIRST_START_OVER && votes_is_voter(t->state, m),
    };
    if (m->state == MEMBER_STATE_ALIVE &&
        (detect_is_suspected(r->detect, &m->id) || detect_is_unconfirmed(r->detect, t, m)))
        ret->state = MEMBER_STATE_SUSPECT;
    if (!m->row)
        return;
    ret->name = m->row->name;
    ret->addr = host_port(member_uri(m, ADDR_ROLE_BULK));
    ret->tags = m->row->tags;
    ret->tags_n = m->row->tags_n;
    ret->capacity = m->row->capacity;
    ret->started_ms = m->row->started_ms;
    ret->clock_offset_ms = m->row->clock_offset_ms;
    ret->version = m->row->version;
    ret->missing = member_is_missing(m);
    ret->rebooting = ret->missing && ulid_equal(r->rebooting, &m->id);
    ret->reboot_required = m->row->reboot_required;
    ret->architecture = m->row->architecture;
}

static void fail_bad_request(struct turn *t, const struct incoming *in,
                             const struct wire_error *err)
{
    turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err->field, err->why);
}

static void reply_and_free(struct turn *t, const struct incoming *in, enum wire_kind kind,
                           struct buf *payload, uint64_t wait)
{
    turn_reply(t, in, kind, buf_bytes(payload), wait);
    buf_deinit(payload);
}

static void handle_get_members(const struct gossip_request *r, struct turn *t,
                               const struct incoming *in)
{
    struct get_members get;
    struct wire_error err;
    if (get_members_decode(&get, in->payload, /* mem= */ NULL, &err) != 0) {
        fail_bad_request(t, in, &err);
        return;
    }
    size_t capacity = members_count(r->core->members);
    if (capacity > MEMBER_LIST_MEMBERS_MAX_ITEMS)
        capacity = MEMBER_LIST_MEMBERS_MAX_ITEMS;
    struct arena mem = {0};
    struct member_info *infos = arena_array(&mem, capacity, sizeof(*infos));
    struct member_list list = {.members = infos};
    const struct member *m = members_first(r->core->members);
    for (; m && list.members_n < capacity; m = members_next(r->core->members, m)) {
        /* A forgotten member whose row was removed has only an id, and is never listed. */
        if (m->row && (get.all || (get.missing && member_is_missing(m)) ||
                       (!m->forgotten && m->state != MEMBER_STATE_LEFT)))
            fill_member_info(r, t, m, &infos[list.members_n++], &mem);
    }
    struct buf payload = {0};
    member_list_encode(&payload, &list);
    reply_and_free(t, in, WIRE_MEMBER_LIST, &payload, /* wait= */ 0);
    arena_deinit(&mem);
}

static void handle_join(const struct gossip_request *r, struct turn *t, const struct incoming *in)
{
    struct join join;
    struct wire_error err;
    if (join_decode(&join, in->payload, /* mem= */ NULL, &err) != 0) {
        fail_bad_request(t, in, &err);
        return;
    }
    switch (joiner_add_seed(r->joiner, t, join.addr)) {
    case SEEDS_BAD_ADDRESS:
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "\"" BYTES_FMT "\" is not HOST or HOST:PORT",
                  BYTES_ARG(join.addr));
        return;
    case SEEDS_FULL:
        turn_fail(t, in, FAIL_CODE_BUSY, "this host is already trying %d seeds", SEEDS_MAX);
        return;
    default:
        break;
    }
    struct arena mem = {0};
    struct done done = {.text = bytes_str(arena_printf(
                            &mem, "trying " BYTES_FMT " until it answers", BYTES_ARG(join.addr)))};
    struct buf payload = {0};
    done_encode(&payload, &done);
    reply_and_free(t, in, WIRE_DONE, &payload, /* wait= */ 0);
    arena_deinit(&mem);
}

/* Adds the forget command to the command history. Returns 0 or an error of state_put(). */
static int record_command(const struct gossip_request *r, struct turn *t, const struct incoming *in,
                          const struct ulid *id, struct bytes node)
{
    struct pair arg = {.key = bytes_str("node"), .value = node};
    struct command_row command = {
        .kind = COMMAND_KIND_FORGET,
        .args = &arg,
        .args_n = 1,
        .author_kind = in->who.kind,
        .author = in->who.name,
        .trace = in->envelope->trace,
        .at_ms = t->wall_us / KITH_MS,
    };
    struct buf value = {0};
    command_row_encode(&value, &command);
    int result = state_put(t->state, TABLE_ID_COMMAND, ulid_bytes(id), buf_bytes(&value), 0, 0);
    buf_reset(&value);
    if (result == 0) {
        struct buf key = {0};
        static const uint8_t event_number[4] = {0};
        struct command_event_row event = {.state = COMMAND_STATE_DONE,
                                          .at_ms = t->wall_us / KITH_MS};
        command_event_row_encode(&value, &event);
        buf_append(&key, r->core->self.b, sizeof(r->core->self.b));
        buf_append(&key, id->b, sizeof(id->b));
        buf_append(&key, event_number, sizeof(event_number));
        result =
            state_put(t->state, TABLE_ID_COMMAND_EVENT, buf_bytes(&key), buf_bytes(&value), 0, 0);
        buf_deinit(&key);
    }
    buf_deinit(&value);
    return result;
}

/* A reinstalled host shares its name with its predecessor. Returns the predecessor if there is exactly one, and
 * otherwise `alive`. */
static const struct member *find_predecessor(const struct gossip_request *r,
                                             const struct member *alive, struct bytes name)
{
    const struct member *found = NULL;
    uint32_t n = 0;
    for (const struct member *m = members_first(r->core->members); m;
         m = members_next(r->core->members, m)) {
        if (m->state == MEMBER_STATE_ALIVE || m->forgotten || !m->row ||
            !bytes_equal(m->row->name, name))
            continue;
        found = m;
        n++;
    }
    return n == 1 ? found : alive;
}

/* Returns the member to forget, or NULL after sending an error response. */
static const struct member *find_member_to_forget(const struct gossip_request *r, struct turn *t,
                                                  const struct incoming *in, struct bytes name)
{
    const struct member *m = members_find(r->core->members, name);
    if (!m) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no host \"" BYTES_FMT "\", or several have that name: use its id",
                  BYTES_ARG(name));
        return NULL;
    }
    if (m->state == MEMBER_STATE_ALIVE)
        m = find_predecessor(r, m, name);
    if (m->state == MEMBER_STATE_ALIVE) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT " is alive: run `kith host leave` on that host first", BYTES_ARG(name));
        return NULL;
    }
    return m;
}

/* Whether forgetting this voter must be refused because no majority is alive. The missing voters may be the
 * majority, on the other side of a partition, and would delete their registries when it heals. A revocation is never
 * refused, and the survivor of two hosts has no majority to wait for. */
static bool needs_majority(const struct gossip_request *r, const struct turn *t,
                           const struct member *m, bool revoke)
{
    return !revoke && votes_voter_count(t->state) > 2 &&
           votes_is_in_stalled_set(t->state, r->core->members, &m->id) &&
           !PLANTED(PLANT_MINORITY_FORGETS);
}

#define NO_MAJORITY                                                                                \
    "; warning: it stays in the voter set, because only a majority of the voters can remove it, "  \
    "and no majority is alive. If the missing voters will not return, run `kith cluster voters reset`"

static const char *forgotten_text(bool revoked, bool no_majority)
{
    if (revoked)
        return no_majority ? "forgotten, and its key revoked" NO_MAJORITY
                           : "forgotten, and its key revoked";
    return no_majority ? "forgotten" NO_MAJORITY : "forgotten";
}

static void handle_forget(const struct gossip_request *r, struct turn *t, const struct incoming *in)
{
    struct forget forget;
    struct wire_error err;
    if (forget_decode(&forget, in->payload, /* mem= */ NULL, &err) != 0) {
        fail_bad_request(t, in, &err);
        return;
    }
    const struct member *m = find_member_to_forget(r, t, in, forget.node);
    if (!m)
        return;
    if (needs_majority(r, t, m, forget.revoke)) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT " is a voter, and this host sees no majority of the voters: the others "
                            "may be running behind a partition. Bring them back, or run "
                            "`kith cluster voters reset` first if they are permanently lost",
                  BYTES_ARG(forget.node));
        return;
    }
    struct ulid node = m->id;
    struct changed changed = {.command = ulid_is_zero(&forget.id) ? turn_ulid(t) : forget.id};
    if (record_command(r, t, in, &changed.command, forget.node) != 0 ||
        gossip_ctx_forget_member(r->core, t, m, forget.revoke, "forgotten by an operator") != 0) {
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "this host cannot write now: check its clock, or use another host");
        return;
    }
    if (forget.revoke)
        admit_revoke(r->admit, t, &node);
    changed.text = bytes_str(
        forgotten_text(forget.revoke, votes_is_in_stalled_set(t->state, r->core->members, &node)));
    r->deferred->ack = forget.ack;
    changed_encode(&r->deferred->changed, &changed);
}

bool gossip_request_handle(const struct gossip_request *r, struct turn *t,
                           const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_GET_MEMBERS:
        handle_get_members(r, t, in);
        return true;
    case WIRE_GET_RTT:
        rtt_query_handle(r, t, in);
        return true;
    case WIRE_JOIN:
        handle_join(r, t, in);
        return true;
    case WIRE_FORGET:
        handle_forget(r, t, in);
        return true;
    default:
        return false;
    }
}
