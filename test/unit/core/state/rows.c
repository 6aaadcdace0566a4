#include "rows.h"

#include "core/state/merge.h"
#include "core/state/rows_internal.h"
#include "core/wire/gen/access.h"
#include "core/wire/gen/audit.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/copy.h"
#include "core/wire/gen/graph.h"
#include "core/wire/gen/holder.h"
#include "core/wire/gen/image.h"
#include "core/wire/gen/operation.h"
#include "core/wire/gen/release.h"
#include "core/wire/gen/rotation.h"
#include "core/wire/gen/secret.h"
#include "core/wire/gen/snapshot.h"
#include "core/wire/gen/traffic.h"
#include "merge_rows.h"
#include "test.h"

#include <string.h>

struct ulid id_of(uint8_t number)
{
    struct ulid id = {{0}};

    id.b[15] = number;
    return id;
}

struct bytes id_key(const struct ulid *id)
{
    return ulid_bytes(id);
}

struct state *node_new(uint8_t number)
{
    struct state_config config = {.cluster = id_of(200), .self = id_of(number), .incarnation = 1};
    struct state *s = state_new(&config);

    state_begin_step(s, WALL, 0);
    return s;
}

#define VALUE(kind, ...)                                                                           \
    static uint8_t memory[1024];                                                                   \
    struct buf out = {0};                                                                          \
    kind##_encode(&out, &(struct kind)__VA_ARGS__);                                                \
    assert_true(out.len <= sizeof(memory));                                                        \
    memcpy(memory, out.data, out.len);                                                             \
    struct bytes value = bytes_of(memory, out.len);                                                \
    buf_deinit(&out);                                                                              \
    return value

struct bytes member_value(const char *name)
{
    VALUE(member_row, {.name = bytes_str(name), .boot = id_of(9)});
}

struct bytes service_value(const char *name, uint8_t spec)
{
    VALUE(service_row, {.name = bytes_str(name), .spec = id_of(spec)});
}

struct bytes name_value(uint8_t service)
{
    VALUE(name_row, {.service = id_of(service)});
}

struct bytes count_value(uint32_t count)
{
    VALUE(count_row, {.count = count});
}

struct bytes spec_value(const char *name)
{
    VALUE(spec_row, {.spec = {.name = bytes_str(name)}});
}

struct bytes verdict_value(bool forgotten)
{
    VALUE(verdict_row, {.at_ms = 5, .forgotten = forgotten});
}

struct bytes placement_value(uint8_t node)
{
    VALUE(placement_row, {.node = id_of(node)});
}

struct bytes instance_value(uint8_t service)
{
    VALUE(instance_row, {.service = id_of(service)});
}

/* ---- random records ---- */

/* Of tables about who may do what, and who did it. False: it is none of these. */
static bool encode_access(struct buf *out, enum table_id table, uint8_t n)
{
    switch (table) {
    case TABLE_ID_AUDIT:
        audit_settings_encode(out, &(struct audit_settings){.changed_ms = n});
        break;
    case TABLE_ID_AUDIT_HEAD:
        audit_head_row_encode(out, &(struct audit_head_row){.at_ms = n});
        break;
    case TABLE_ID_ROLE:
        role_row_encode(out, &(struct role_row){.created_ms = n});
        break;
    case TABLE_ID_TOKEN:
    case TABLE_ID_APP_TOKEN:
        token_row_encode(out, &(struct token_row){.created_ms = n});
        break;
    case TABLE_ID_LOGIN:
        login_row_encode(out, &(struct login_row){.ttl_ms = n});
        break;
    default:
        return false;
    }
    return true;
}

static void encode_of_stacks(struct buf *out, enum table_id table, uint8_t n)
{
    switch (table) {
    case TABLE_ID_NETWORK:
        network_row_encode(out, &(struct network_row){.claimed_ms = n});
        break;
    case TABLE_ID_SERVICE_ADDRESS:
        service_address_row_encode(out, &(struct service_address_row){.claimed_ms = n});
        break;
    case TABLE_ID_CERTIFICATE:
        certificate_row_encode(out, &(struct certificate_row){.fence = n});
        break;
    case TABLE_ID_STORED:
        stored_row_encode(out, &(struct stored_row){.bytes = n});
        break;
    case TABLE_ID_COPY:
        copy_row_encode(out, &(struct copy_row){.retained = n});
        break;
    case TABLE_ID_SNAPSHOT:
        snapshot_row_encode(out, &(struct snapshot_row){.generation = id_of(n)});
        break;
    case TABLE_ID_CANARY:
        canary_row_encode(out, &(struct canary_row){.traffic_hash = n});
        break;
    case TABLE_ID_TRAFFIC:
        traffic_row_encode(out, &(struct traffic_row){&(struct traffic_edge){.bytes = n}, 1});
        break;
    case TABLE_ID_RELEASE:
        release_row_encode(out, &(struct release_row){.number = n});
        break;
    case TABLE_ID_IMAGE:
        image_row_encode(out, &(struct image_row){.reference = bytes_of("abcdefgh", 1 + n % 8)});
        break;
    default:
        stack_row_encode(out, &(struct stack_row){.deployed_ms = n});
        break;
    }
}

static void encode_of_bridges(struct buf *out, enum table_id table, uint8_t n)
{
    switch (table) {
    case TABLE_ID_BRIDGE:
        bridge_row_encode(out, &(struct bridge_row){.created_ms = n});
        break;
    case TABLE_ID_REMOTE:
        remote_service_encode(out, &(struct remote_service){.total = (uint32_t)n});
        break;
    case TABLE_ID_REALM:
        realm_row_encode(out, &(struct realm_row){.bridge = bytes_str("eu"), .since_ms = n});
        break;
    case TABLE_ID_BRIDGE_STATE:
        bridge_state_row_encode(out, &(struct bridge_state_row){.up = n % 2, .since_ms = n});
        break;
    default:
        fail();
    }
}

/* Of tables that came later, and of table cluster. */
static void encode_later(struct buf *out, enum table_id table, uint8_t n)
{
    switch (table) {
    case TABLE_ID_JOB:
        job_row_encode(out, &(struct job_row){.floor_ms = n});
        break;
    case TABLE_ID_LEASE:
    case TABLE_ID_REALM_LEASE:
        lease_row_encode(out, &(struct lease_row){.number = n});
        break;
    case TABLE_ID_BATCH:
        batch_row_encode(out, &(struct batch_row){.at_ms = n});
        break;
    case TABLE_ID_OPERATION:
        operation_row_encode(out, &(struct operation_row){.id = id_of(1), .epoch = n});
        break;
    case TABLE_ID_DECISION:
        decision_row_encode(out, &(struct decision_row){.number = n});
        break;
    case TABLE_ID_VOTERS: {
        struct voter voter = {.node = id_of(n)};
        voters_row_encode(out, &(struct voters_row){.voters = &voter, .voters_n = 1});
        break;
    }
    case TABLE_ID_PAST_EDGES: {
        struct edge_change change = {.from = bytes_str("a"), .to = bytes_str("b"), .stamp = n};
        past_edges_row_encode(out, &(struct past_edges_row){.changes = &change, .changes_n = 1});
        break;
    }
    case TABLE_ID_NETWORK:
    case TABLE_ID_SERVICE_ADDRESS:
    case TABLE_ID_CERTIFICATE:
    case TABLE_ID_STORED:
    case TABLE_ID_COPY:
    case TABLE_ID_SNAPSHOT:
    case TABLE_ID_IMAGE:
    case TABLE_ID_RELEASE:
    case TABLE_ID_TRAFFIC:
    case TABLE_ID_CANARY:
    case TABLE_ID_STACK:
        encode_of_stacks(out, table, n);
        break;
    case TABLE_ID_ROTATED:
        rotated_row_encode(out, &(struct rotated_row){n});
        break;
    case TABLE_ID_SECRET:
        secret_row_encode(out, &(struct secret_row){.set_ms = n});
        break;
    case TABLE_ID_SEALING_KEY:
        sealing_key_row_encode(out, &(struct sealing_key_row){.generation = n});
        break;
    case TABLE_ID_MESH_CA: {
        uint8_t signature[64] = {n};
        struct bytes signed_so = bytes_of(signature, sizeof(signature));
        mesh_ca_row_encode(out, &(struct mesh_ca_row){.key = {{n}},
                                                      .signature = signed_so,
                                                      .host_signature = signed_so});
        break;
    }
    case TABLE_ID_DATA:
        data_row_encode(out, &(struct data_row){.service = bytes_str("db"),
                                                .slot = bytes_str("0"),
                                                .superseded_ms = n});
        break;
    case TABLE_ID_BRIDGE:
    case TABLE_ID_REMOTE:
    case TABLE_ID_REALM:
    case TABLE_ID_BRIDGE_STATE:
        encode_of_bridges(out, table, n);
        break;
    case TABLE_ID_VERSION:
        version_row_encode(out, &(struct version_row){.bad = n % 2, .at_ms = n});
        break;
    default:
        halt_row_encode(out, &(struct halt_row){.command = id_of(n), .at_ms = n});
    }
}

static struct bytes random_value(enum table_id table, struct rng *rng)
{
    static uint8_t memory[256];
    uint8_t n = (uint8_t)(1 + rng_below(rng, 3));
    struct buf out = {0};

    switch (table) {
    case TABLE_ID_MEMBER:
        return member_value(n == 1 ? "ann" : "bob");
    case TABLE_ID_VERDICT:
        return verdict_value(false);
    case TABLE_ID_SERVICE:
        return service_value("web", n);
    case TABLE_ID_SPEC:
        return spec_value(n == 1 ? "web" : "api");
    case TABLE_ID_NAME:
        return name_value(n);
    case TABLE_ID_COUNT:
        return count_value(n);
    case TABLE_ID_PLACEMENT:
        return placement_value(n);
    case TABLE_ID_INSTANCE:
        return instance_value(n);
    case TABLE_ID_ADMISSION:
        admission_row_encode(&out, &(struct admission_row){.id = id_of(n)});
        break;
    case TABLE_ID_INTEREST: {
        struct bytes pattern = n % 2 ? bytes_str("load.#") : bytes_str("#");
        interest_row_encode(&out, &(struct interest_row){.patterns = &pattern, .patterns_n = 1});
        break;
    }
    case TABLE_ID_COMMAND:
        command_row_encode(&out, &(struct command_row){.kind = COMMAND_KIND_SCALE, .at_ms = n});
        break;
    case TABLE_ID_COMMAND_EVENT:
        command_event_row_encode(&out, &(struct command_event_row){.at_ms = n});
        break;
    case TABLE_ID_COORD:
        coord_encode(&out, &(struct coord){.x = -n, .height = n, .error = 1});
        break;
    case TABLE_ID_REGISTRATION: {
        struct registration_row row = {.service = bytes_str("db"), .ttl_ms = (uint32_t)n};
        registration_row_encode(&out, &row);
        break;
    }
    case TABLE_ID_CONFIRM:
        confirm_row_encode(&out, &(struct confirm_row){.until_ms = n, .count = n});
        break;
    case TABLE_ID_KEY:
        key_row_encode(&out, &(struct key_row){.value = bytes_str("on"), .flags = n});
        break;
    case TABLE_ID_LOCK:
        lock_row_encode(&out, &(struct lock_row){.session = id_of(n), .count = n});
        break;
    case TABLE_ID_SESSION:
        session_row_encode(&out, &(struct session_row){.name = bytes_str("web"), .ttl_ms = n});
        break;
    case TABLE_ID_MAINTENANCE:
        maintenance_row_encode(&out, &(struct maintenance_row){.service = bytes_str("web")});
        break;
    case TABLE_ID_BUS_HOLDER:
        bus_holder_row_encode(&out, &(struct bus_holder_row){0});
        break;
    default:
        if (!encode_access(&out, table, n))
            encode_later(&out, table, n);
    }
    assert_true(out.len <= sizeof(memory));
    memcpy(memory, out.data, out.len);
    struct bytes value = bytes_of(memory, out.len);
    buf_deinit(&out);
    return value;
}

static size_t key_bytes(enum table_id table)
{
    static const uint8_t lengths[] = {0, 16, 16, 32, 16, 32, 3, 16, 20, 32, 16, 36,
                                      4, 16, 16, 32, 16, 5,  5, 32, 32, 32, 5,  16};

    if (table == TABLE_ID_APP_TOKEN)
        return 48;
    if (table == TABLE_ID_MESH_CA || table == TABLE_ID_CANARY || table == TABLE_ID_PAST_EDGES ||
        table == TABLE_ID_ROTATED)
        return 16;
    if (table == TABLE_ID_NETWORK || table == TABLE_ID_SERVICE_ADDRESS ||
        table == TABLE_ID_CERTIFICATE || table == TABLE_ID_OPERATION)
        return 16;
    if (table == TABLE_ID_SEALING_KEY)
        return 65;
    if (table == TABLE_ID_BATCH || table == TABLE_ID_AUDIT_HEAD || table == TABLE_ID_TRAFFIC)
        return 16;
    return table < sizeof(lengths) ? lengths[table]
                                   : 32; /* of tables that come later, any will do */
}

static bool is_own(enum table_id table)
{
    return table == TABLE_ID_MEMBER || table == TABLE_ID_INSTANCE ||
           table == TABLE_ID_COMMAND_EVENT || table == TABLE_ID_COORD ||
           table == TABLE_ID_INTEREST || table == TABLE_ID_REGISTRATION ||
           table == TABLE_ID_CONFIRM || table == TABLE_ID_SESSION ||
           table == TABLE_ID_MAINTENANCE || (unsigned)table >= TABLE_OWN_FROM;
}

void random_record(struct buf *out, struct rng *rng, kith_time wall_us)
{
    enum table_id table = (enum table_id)(1 + rng_below(rng, TABLE_COUNT - 1));
    struct record r = {.namespace = bytes_str(STATE_NAMESPACE), .table = table};
    uint8_t key[STATE_KEY_MAX] = {0};
    size_t len = key_bytes(table);

    r.origin = id_of((uint8_t)(111 + rng_below(rng, 3))); /* none of the peers */
    key[len - 1] = (uint8_t)(1 + rng_below(rng, 2));
    if (is_own(table))
        memcpy(key, r.origin.b, sizeof(r.origin.b));
    r.key = table == TABLE_ID_CLUSTER ? bytes_str("halt") : bytes_of(key, len);
    r.version.minor = 1 + rng_below(rng, 4);
    if (!is_own(table))
        r.version.minor += hlc_from_wall(wall_us);
    if (is_own(table) || table == TABLE_ID_VERDICT || table == TABLE_ID_PLACEMENT ||
        table == TABLE_ID_NAME || table == TABLE_ID_JOB || table == TABLE_ID_LEASE ||
        table == TABLE_ID_VOTERS || table == TABLE_ID_BRIDGE || table == TABLE_ID_OPERATION)
        r.version.major = rng_below(rng, 3);
    if (rng_below(rng, 4) == 0)
        r.flags = ROW_TOMBSTONE;
    else
        r.value = random_value(table, rng);
    record_encode(out, &r);
}

/* ---- from one to another ---- */

size_t push_to(struct state *from, struct state *to)
{
    struct buf payload = {0};
    struct arena mem = {0};
    struct wire_error err;
    size_t n = 0;
    bool ok;

    while (state_take_push(from, &payload)) {
        struct rows rows;
        assert_int_equal(rows_decode(&rows, buf_bytes(&payload), &mem, &err), 0);
        n += rows.records_n;
        if (to) {
            state_merge_rows(to, buf_bytes(&payload), &ok);
            assert_true(ok);
        }
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
    return n;
}

void copy_all(struct state *from, struct state *to)
{
    for (uint32_t i = 1; i < TABLE_COUNT; i++) {
        struct table_walk walk;

        for (struct content *c = table_walk(&walk, state_table(from), (enum table_id)i); c;
             c = table_walk_next(&walk))
            (void)state_merge(to, content_record(c));
    }
}
