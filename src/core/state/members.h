#ifndef KITH_STATE_MEMBERS_H
#define KITH_STATE_MEMBERS_H
/*
 * The members of the cluster, derived from the tables member and verdict (a verdict is a row that declares a member
 * dead). A member is alive unless it has left, or there is a verdict at its incarnation or a higher one that was not
 * withdrawn. The list is updated row by row; gossip writes the rows, and control only reads the list.
 *
 * A daemon that is asked to stop announces that, and when it expects to return. Its member is dead immediately, without
 * a verdict, and `restarting` until that time. The time is by the member's own clock, but the state never lasts longer
 * than the announced duration after the announcement arrived here. A host that was itself stopped has missed the
 * announcements in the meantime. So it treats members that were alive when it stopped, and are silent now, as
 * restarting for MEMBERS_START_GRACE. This covers the restart of a whole cluster. The grace period ends with the first
 * frame from a member that has kept running, since that member has the announcements.
 *
 * An isolated host considers all others dead, and spreads these verdicts when it returns. Such a verdict is usually
 * false if it is older than MEMBERS_STALE_VERDICT and concerns a member that was alive here the whole time. So that
 * member has MEMBERS_REFUTE_GRACE to refute it before it becomes visible to other modules.
 *
 * A member that has left stays LEFT when others later declare it dead. The module holds a reference to the data that it
 * returns, so that data stays valid when the state releases it.
 */
#include "core/state/state.h"
#include "lib/base/rng.h"

#define MEMBERS_START_GRACE   (15 * KITH_SEC)
#define MEMBERS_STALE_VERDICT (500 * KITH_MS)
#define MEMBERS_REFUTE_GRACE  (1 * KITH_SEC)

struct members;

/*
 * The feature level of this release, advertised in its member row. A feature that earlier releases cannot read, or
 * would handle differently, is used only once all members have its level (members_feature_level()):
 *
 *   1  release 0.1
 *   2  stores and forwards rows that it cannot decode (core/state/merge.h)
 *   3  secrets, roles, the audit log, the message bus, feature flags, key rotation, standby clusters
 *   4  stacks, private networks, volumes
 *   5  releases of stacks, and everything else added in version 0.4.0
 *   6  everything added since version 0.4.0
 *
 * The fields of a service specification declare their levels in proto/service.toml.
 */
#define FEATURE_LEVEL      6
#define FEATURE_VERSIONS   2 /* version history of services */
#define FEATURE_HOST_QUERY 2 /* a slot moves only after its previous host was queried */
#define FEATURE_DOLLAR     2 /* the escape ${$} in service variables */
#define FEATURE_HISTORY    2 /* queries of the metrics history */
#define FEATURE_ALERTS     2 /* table alert */
#define FEATURE_VALUES     2 /* KV values larger than KEYS_VALUE_MAX_LEGACY */
#define FEATURE_LEASES     2 /* partition: quorum and owner, table lease */
/* Table voters. Only live members need this level: core/control/kv/paxos/voter_reconfig.h. */
#define FEATURE_VOTERS        2
#define FEATURE_STRATEGY      2 /* place.strategy cheap and adaptive */
#define FEATURE_BRIDGES       2 /* tables bridge, remote and bridge_state */
#define FEATURE_RELAYS        3 /* gateways relay calls */
#define FEATURE_FLAGS         3 /* tables flag and flag_tally */
#define FEATURE_BUS           3 /* messages, ${messages.WHAT} */
#define FEATURE_SECRETS       3 /* secrets, tables secret and sealing_key */
#define FEATURE_ROLES         3 /* tables role, token, login, app_token and bus_holder, ${token} */
#define FEATURE_AUDIT         3 /* tables audit and audit_head, message get_audit */
#define FEATURE_HEALTH        3 /* startup, liveness, on_loss, message get_health, table past_edges */
#define FEATURE_ROTATION      3 /* new keys of ring and issuer, tables rotation and rotated */
#define FEATURE_REALMS        3 /* failover to a standby cluster */
#define FEATURE_BATCHES       3 /* tables batch and decision, the commands rename and collect */
#define FEATURE_STACKS        4 /* table stack, rules on stacks */
#define FEATURE_REMOTE_TOPICS 3 /* topic messages from other clusters */
#define FEATURE_RENEWALS      4 /* a quorum confirms session renewals */
#define FEATURE_RECEIVERS     4 /* Alertmanager as an alert receiver */
#define FEATURE_HTTPS         4 /* table certificate, the row `https` */
#define FEATURE_INGRESS       4 /* the row `ingress`, more characters in ingress paths */
#define FEATURE_NAME_LEASES   4 /* slot leases also cover the service name */
#define FEATURE_NETWORKS      4 /* tables network and service_address */
#define FEATURE_STORAGE       4 /* volumes, table stored, moves of job data and by numeric ids */
#define FEATURE_MOUNTS        5 /* message inspect_mounts, mount points in read-only mounts */
#define FEATURE_IMAGES        4 /* table image, streams for images, container_spec.digest */
#define FEATURE_RETENTION     5 /* images and files of old versions are collected */
#define FEATURE_LOG_LISTS     4 /* listing a host's logs */
#define FEATURE_BACKUPS       4 /* table backup */
#define FEATURE_CASTS         4 /* several broadcasts in one frame */
#define FEATURE_STACK_LOGS    5 /* list_logs.stack */
#define FEATURE_DOCKER        5 /* stack_member.docker_defaults, pre_stop */
#define FEATURE_DURABILITY    5 /* stamps, verification, retained data, short write leases */
#define FEATURE_PATH_CHECKS   5 /* connections through the tunnel, checks of the mesh port */
#define FEATURE_PORT_LOADS    5 /* published ports count for autoscaling */
#define FEATURE_TRAFFIC       5 /* table traffic */
#define FEATURE_RECOVERY      5 /* key revocation and recovery, rotation for bus and bridges */
#define FEATURE_SELECTORS     5 /* residency rules for stacks and volumes */
#define FEATURE_BATCH_CANCEL  5 /* batch_row.cancelled */
#define FEATURE_RESILIENCE    6 /* unchanged volumes, verified replicas, the policy for pressure */
#define FEATURE_CLAIM_LISTS   6 /* claim_rule.all */
#define FEATURE_FIREWALL      6 /* hosts restrict their ports, and knock */
#define FEATURE_UNATTENDED    6 /* DNS records, Apprise, drills of stacks, reboots in turn */
#define FEATURE_HANDLERS      6 /* functions and queues by HTTP, and their gateway */
#define FEATURE_MOVING_IN     6 /* the route for all names, the PROXY protocol */
#define FEATURE_MESH          2 /* mesh, balance, ${mesh.NAME}, table mesh_authority */

struct member {
    struct ulid id;
    /* ALIVE, DEAD or LEFT; UNKNOWN if it has neither a row nor a verdict. Only gossip tracks suspicion. */
    enum member_state state;
    uint16_t path; /* index of the path in use, see member_path_count() */
    /* A verdict has removed the member from the cluster. */
    bool forgotten;
    bool restarting;              /* it announced its stop, and is expected back */
    uint64_t incarnation;         /* of the member row; 0 when only a verdict is known */
    kith_time changed_wall_us;    /* when `state` last changed, as seen here */
    const struct member_row *row; /* decoded; NULL when only a verdict is known */
};

/* Whether the host has shut down without `kith host leave`, as for a reboot, and so is expected back. */
static inline bool member_is_missing(const struct member *m)
{
    return m->state == MEMBER_STATE_LEFT && m->row && !m->row->resigns && !m->forgotten;
}

struct members *members_new(void);
void members_free(struct members *m);

/* Applies a changed row of table member or verdict; other rows are ignored. Returns true if the member's row, state
 * or `forgotten` changed. *ret_before is then the member before the change, valid until the next call. */
bool members_apply_row(struct members *m, const struct row *row, kith_time wall_us,
                       struct member *ret_before);

/* Handles one member whose restart time or grace period has expired, and returns true with *ret_before as above.
 * Call it until it returns false. */
bool members_expire(struct members *m, kith_time wall_us, struct member *ret_before);
/* Returns the wall-clock time for the next members_expire(), or KITH_NEVER. */
kith_time members_deadline_wall(const struct members *m);

/* Call once all stored rows have been applied at startup. Starts MEMBERS_START_GRACE. */
void members_finish_load(struct members *m, kith_time wall_us);
/* Records a frame from a member whose daemon has the boot id `boot`. This may end MEMBERS_START_GRACE;
 * members_expire() reports the resulting changes. */
void members_on_frame(struct members *m, const struct ulid *id, const struct ulid *boot,
                      kith_time wall_us);

/* Returns NULL for an unknown id. Member pointers stay valid until members_free(). */
const struct member *members_get(const struct members *m, const struct ulid *id);
/* Finds a member by ULID or by name, preferring live members. Returns NULL if there is none or the name is
 * ambiguous. */
const struct member *members_find(const struct members *m, struct bytes name_or_id);
const struct member *members_first(const struct members *m); /* in order of id */
const struct member *members_next(const struct members *m, const struct member *member);
/* Picks a live member other than `except` uniformly at random. Returns NULL if there is none. */
const struct member *members_pick_random(const struct members *m, struct rng *rng,
                                         const struct ulid *except);
size_t members_alive_count(const struct members *m); /* count, including this host */
/* Count of dead members that have a row and are not forgotten. */
size_t members_dead_count(const struct members *m);
size_t members_count(const struct members *m);
/* Returns the lowest feature level among the members, ignoring those that have left or are forgotten; 0 if there are
 * none. */
uint32_t members_feature_level(const struct members *m);
/* Returns a member that has that level, or NULL if there is none. */
const struct member *members_find_oldest_release(const struct members *m);
/* Returns the wall-clock time until which the member counts as restarting, or 0 if it is not restarting. */
kith_time members_restart_deadline(const struct members *m, const struct member *member);
/* A member can advertise several network paths. Path n consists of the n-th address of each role. Returns the number
 * of paths, which is the number of probe addresses. */
uint32_t member_path_count(const struct member *member);
/* Selects the path for traffic to the member. A member row with different addresses resets it to 0. */
void members_use_path(struct members *m, const struct ulid *id, uint32_t path);
/* Returns the role's advertised URI on the path in use, or its last URI if the role has fewer addresses. Empty if it
 * has none. */
struct bytes member_uri(const struct member *member, enum addr_role role);
struct bytes member_uri_of_path(const struct member *member, enum addr_role role, uint32_t path);

#endif
