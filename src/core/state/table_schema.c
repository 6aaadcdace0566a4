#include "core/state/table_schema.h"

#include "core/state/table.h"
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
#include "core/wire/gen/stack.h"
#include "core/wire/gen/traffic.h"
#include "core/wire/gen/volume.h"

#include <assert.h>

/* A macro, so that a row that omits a property does not compile. */
#define TABLE(name, value, rule, key_min, key_max, conflicts, lifetime, feeds)                     \
    [TABLE_ID_##name] = {value, rule, key_min, key_max, conflicts, lifetime, feeds}

/* clang-format off */
static const struct table_schema schemas[TABLE_COUNT] = {
    TABLE(MEMBER, &member_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_MEMBERSHIP | FEEDS_HTTPS | FEEDS_BRIDGES),
    TABLE(VERDICT, &verdict_row_struct, RULE_MAJOR, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_MEMBERSHIP | FEEDS_HTTPS | FEEDS_BRIDGES),
    /* Other clusters learn of revocations. */
    TABLE(ADMISSION, &admission_row_struct, RULE_STAMP, 32, 32,
          CONFLICTS_KEPT, LIFETIME_DURABLE, FEEDS_MEMBERSHIP | FEEDS_BRIDGES),
    TABLE(SERVICE, &service_row_struct, RULE_STAMP, 16, 16,
          CONFLICTS_UNDOABLE, LIFETIME_DURABLE,
          FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_HTTPS | FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(SPEC, &spec_row_struct, RULE_IMMUTABLE, 32, 32,
          CONFLICTS_KEPT, LIFETIME_DURABLE,
          FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_HTTPS | FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(NAME, &name_row_struct, RULE_NAME, 1, 64,
          CONFLICTS_KEPT, LIFETIME_DURABLE,
          FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_HTTPS | FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(COUNT, &count_row_struct, RULE_STAMP, 16, 16,
          CONFLICTS_UNDOABLE, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_REALMS),
    TABLE(PLACEMENT, &placement_row_struct, RULE_MAJOR, 20, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_NETWORK),
    TABLE(INSTANCE, &instance_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_BRIDGES),
    TABLE(COMMAND, &command_row_struct, RULE_IMMUTABLE, 16, 16,
          CONFLICTS_KEPT, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(COMMAND_EVENT, &command_event_row_struct, RULE_OWN, 36, 36,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    /* This table has the residency rules, which restrict bridges and realms. */
    TABLE(CLUSTER, /* by key */ NULL, RULE_STAMP, 1, STATE_KEY_MAX,
          CONFLICTS_KEPT, LIFETIME_DURABLE,
          FEEDS_CATALOG | FEEDS_HTTPS | FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(COORD, &coord_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_RUNTIME, FEEDS_NOTHING),
    /* Other clusters learn which of their topics have subscribers here. */
    TABLE(INTEREST, &interest_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_BRIDGES),
    TABLE(REGISTRATION, &registration_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_BRIDGES),
    TABLE(CONFIRM, &confirm_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(KEY, &key_row_struct, RULE_STAMP, 1, KEY_OP_KEY_MAX,
          CONFLICTS_KEPT, LIFETIME_DURABLE, FEEDS_REALMS),
    /* The sessions that hold the locks of a backup have ended. */
    TABLE(LOCK, &lock_row_struct, RULE_STAMP, 1, KEY_OP_KEY_MAX,
          CONFLICTS_DROPPED, LIFETIME_RUNTIME, FEEDS_NOTHING),
    TABLE(SESSION, &session_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(MAINTENANCE, &maintenance_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NETWORK | FEEDS_BRIDGES),
    TABLE(STORED, &stored_row_struct, RULE_OWN, 32, 80,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(COPY, &copy_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(TRAFFIC, &traffic_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(SNAPSHOT, &snapshot_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(IMAGE, &image_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(DATA, &data_row_struct, RULE_OWN, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(MESH_CA, &mesh_ca_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(VERSION, &version_row_struct, RULE_STAMP, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_REALMS),
    TABLE(JOB, &job_row_struct, RULE_MAJOR, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG),
    TABLE(LEASE, &lease_row_struct, RULE_MAJOR, 20, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_HTTPS),
    TABLE(BATCH, &batch_row_struct, RULE_MAJOR, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(DECISION, &decision_row_struct, RULE_MAJOR, 1, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    /* The voters of a backup may be gone, and nothing could be decided without them. */
    TABLE(VOTERS, &voters_row_struct, RULE_MAJOR, 1, 32,
          CONFLICTS_DROPPED, LIFETIME_RUNTIME, FEEDS_CATALOG | FEEDS_HTTPS),
    TABLE(SECRET, &secret_row_struct, RULE_MAJOR, 1, 64,
          CONFLICTS_KEPT, LIFETIME_DURABLE, FEEDS_HTTPS | FEEDS_REALMS),
    TABLE(CERTIFICATE, &certificate_row_struct, RULE_MAJOR, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_HTTPS | FEEDS_REALMS),
    TABLE(STACK, &stack_row_struct, RULE_STAMP, 2, STATE_KEY_MAX,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_REALMS),
    TABLE(RELEASE, &release_row_struct, RULE_MAJOR, 26, 89,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_REALMS),
    TABLE(SEALING_KEY, &sealing_key_row_struct, RULE_STAMP, 65, 65,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_HTTPS),
    TABLE(PAST_EDGES, &past_edges_row_struct, RULE_STAMP, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(ROTATION, /* by key */ NULL, RULE_MAJOR, 1, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(ROTATED, &rotated_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(NETWORK, &network_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NETWORK),
    TABLE(SERVICE_ADDRESS, &service_address_row_struct, RULE_STAMP, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NETWORK),
    TABLE(CANARY, &canary_row_struct, RULE_STAMP, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(FLAG, /* by key */ NULL, RULE_MAJOR, 1, STATE_KEY_MAX,
          CONFLICTS_KEPT, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(FLAG_TALLY, &flag_tally_row_struct, RULE_OWN, 17, 79,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    /* Residency rules depend on where the other cluster is. */
    TABLE(BRIDGE, &bridge_row_struct, RULE_MAJOR, 1, 64,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_REALMS),
    TABLE(REMOTE, &remote_service_struct, RULE_STAMP, 1, STATE_KEY_MAX,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NETWORK),
    TABLE(REALM, &realm_row_struct, RULE_MAJOR, 1, 64,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_CATALOG | FEEDS_NETWORK | FEEDS_REALMS),
    TABLE(REALM_LEASE, &lease_row_struct, RULE_OWN, 17, 80,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    /* The audit log records what a gateway withholds. */
    TABLE(AUDIT, &audit_settings_struct, RULE_STAMP, 1, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(AUDIT_HEAD, &audit_head_row_struct, RULE_OWN, 16, 16,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    /* Other clusters have roles, too. */
    TABLE(ROLE, &role_row_struct, RULE_MAJOR, 1, ROLE_ROW_NAME_MAX,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_BRIDGES | FEEDS_REALMS),
    TABLE(TOKEN, &token_row_struct, RULE_MAJOR, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(BUS_HOLDER, &bus_holder_row_struct, RULE_STAMP, 32, 32,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(LOGIN, &login_row_struct, RULE_MAJOR, 1, LOGIN_ROW_NAME_MAX,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    TABLE(APP_TOKEN, &token_row_struct, RULE_OWN, 48, 48,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(BRIDGE_STATE, &bridge_state_row_struct, RULE_OWN, 17, 80,
          CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING),
    TABLE(BACKUP, /* by key */ NULL, RULE_STAMP, 21, 33,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
    /* A restore that was open at the time of a backup must not run again. */
    TABLE(OPERATION, &operation_row_struct, RULE_MAJOR, 16, 17,
          CONFLICTS_DROPPED, LIFETIME_RUNTIME, FEEDS_NOTHING),
    TABLE(ALERT, /* by key */ NULL, RULE_STAMP, 1, STATE_KEY_MAX,
          CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING),
};

/* Tables of a later release. */
static const struct table_schema unknown_shared = {NULL, RULE_MAJOR, 1, STATE_KEY_MAX,
    CONFLICTS_DROPPED, LIFETIME_DURABLE, FEEDS_NOTHING};
static const struct table_schema unknown_own = {NULL, RULE_OWN, sizeof(struct ulid), STATE_KEY_MAX,
    CONFLICTS_DROPPED, LIFETIME_HOST, FEEDS_NOTHING};
/* clang-format on */

const struct table_schema *table_schema(enum table_id table)
{
    size_t i = (size_t)table;

    if (i < TABLE_COUNT && schemas[i].key_max > 0)
        return &schemas[i];
    return i < TABLE_OWN_FROM ? &unknown_shared : &unknown_own;
}

bool table_feeds(enum table_id table, enum table_feeds what)
{
    return (table_schema(table)->feeds & what) != 0;
}

bool table_is_invalid(enum table_id table)
{
    return table == 0 || (size_t)table >= TABLE_COUNT;
}

enum table_rule table_rule(enum table_id table)
{
    assert(!table_is_invalid(table));
    return table_schema(table)->rule;
}

const struct wire_struct *table_value(enum table_id table)
{
    assert(!table_is_invalid(table));
    return table_schema(table)->value;
}
