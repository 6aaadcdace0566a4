#ifndef KITH_STATE_MEMBERS_H
#define KITH_STATE_MEMBERS_H
/*
 * The members of the cluster, derived from the tables member and verdict. A member is alive unless it has left, or
 * there is a verdict at its incarnation or a higher one that was not withdrawn. The list is updated row by row; gossip
 * writes the rows, and control only reads the list.
 *
 * A daemon that is asked to stop announces that, and when it expects to return. Its member is dead immediately, without
 * a verdict, and `restarting` until that time. The time is by the member's own clock, but the state never lasts longer
 * than the announced duration after the announcement arrived here. A host that was itself stopped has missed the
 * announcements in the meantime. So it treats members that were alive when it stopped, and are silent now, as
 * restarting for MEMBERS_AWAIT. This covers the restart of a whole cluster. It ends as soon as the host hears from a
 * member that has kept running, since that one has the announcements.
 *
 * An isolated host considers all others dead, and spreads these verdicts when it returns. Such a verdict is usually
 * false if it is older than MEMBERS_LATE and concerns a member that was alive here the whole time. So the accused has
 * MEMBERS_DOUBT to refute it before it takes effect, and nothing else notices it.
 *
 * A member that has left stays LEFT when others later accuse it of silence. The module holds a reference to the data
 * that it returns, so that data stays valid when the state releases it.
 */
#include "core/state/state.h"
#include "lib/base/rng.h"

#define MEMBERS_AWAIT (15 * KITH_SEC)
#define MEMBERS_LATE  (500 * KITH_MS)
#define MEMBERS_DOUBT (1 * KITH_SEC)

struct members;

/*
 * What a program knows that earlier ones do not, as its member row says. What others could not read, or would do
 * otherwise, is written and relied on from the level on that all members have, members_feature():
 *
 *   1  0.1
 *   2  keeps and passes on what it cannot read itself (core/state/merge.h)
 *   3  436b2a3
 *   4  stacks, private networks and volumes. Everything that is new until the next release has this level
 *
 * The fields of a service specification declare their levels in proto/service.toml.
 */
#define FEATURE_LEVEL    4
#define FEATURE_VERSIONS 2 /* table version */
#define FEATURE_ASKS     2 /* nothing is placed elsewhere before its former host was asked */
#define FEATURE_DOLLAR   2 /* ${$} in what services are started with */
#define FEATURE_HISTORY  2 /* message get_history */
#define FEATURE_ALERTS   2 /* table alert */
#define FEATURE_VALUES   2 /* values of keys over KEYS_VALUE_EARLIER */
#define FEATURE_LEASES   2 /* partition: quorum and owner, table lease */
#define FEATURE_VOTERS                                                                             \
    2 /* table voters, asked for of the living alone: core/control/kv/paxos/voting.h */
#define FEATURE_STRATEGY    2 /* place.strategy cheap and adaptive */
#define FEATURE_BRIDGES     2 /* tables bridge, remote and bridge_state */
#define FEATURE_RELAYS      3 /* gateways hand calls on */
#define FEATURE_FLAGS       3 /* tables flag and flag_tally */
#define FEATURE_BUS         3 /* messages, ${messages.WHAT} */
#define FEATURE_SECRETS     3 /* secrets, tables secret and sealing_key */
#define FEATURE_ROLES       3 /* tables role, token, login, app_token and bus_holder, ${token} */
#define FEATURE_AUDIT       3 /* tables audit and audit_head, message get_audit */
#define FEATURE_HEALTH      3 /* startup, liveness, on_loss, message get_health, table past_edges */
#define FEATURE_ROTATION    3 /* new keys of ring and issuer, tables rotation and rotated */
#define FEATURE_REALMS      3 /* table realm */
#define FEATURE_BATCHES     3 /* tables batch and decision, the commands rename and collect */
#define FEATURE_STACKS      4 /* table stack, rules on stacks */
#define FEATURE_CROSSING    3 /* topic_message.abroad */
#define FEATURE_RENEWALS    4 /* message confirm_renewal, keys_ask.ending */
#define FEATURE_RECEIVERS   4 /* alert_receiver.alertmanager */
#define FEATURE_HTTPS       4 /* table certificate, the row `https` */
#define FEATURE_INGRESS     4 /* the row `ingress`, more characters in ingress paths */
#define FEATURE_NAME_LEASES 4 /* claim_lease.name_key */
#define FEATURE_NETWORKS    4 /* tables network and service_address */
#define FEATURE_STORAGE     4 /* volumes, table stored, moves of job data and by numeric ids */
#define FEATURE_IMAGES      4 /* table image, streams for images, container_spec.digest */
#define FEATURE_LOG_LISTS   4 /* message list_logs */
#define FEATURE_BACKUPS     4 /* table backup */
#define FEATURE_CASTS       4 /* message casts */
#define FEATURE_MESH        2 /* mesh, balance, ${mesh.NAME}, table mesh_authority */

struct member {
    struct ulid id;
    /* ALIVE, DEAD or LEFT; UNKNOWN when nothing is known any more. Suspicion is gossip's own. */
    enum member_state state;
    uint16_t way; /* by which of its addresses it is talked to from here; 0: the first */
    bool forgotten;
    bool restarting;              /* dead by its own word, and expected back */
    uint64_t incarnation;         /* of the member row; 0 when only a verdict is known */
    kith_time changed_wall_us;    /* when `state` last changed, as seen here */
    const struct member_row *row; /* decoded; NULL when only a verdict is known */
};

struct members *members_new(void);
void members_free(struct members *m);

/* A row of table member or verdict changed (others are ignored). True: `*ret` tells what it was before
 * and the member is in another state, at another incarnation, or has another row. `ret_before` is
 * readable until the next call. */
bool members_changed(struct members *m, const struct row *row, kith_time wall_us,
                     struct member *ret_before);

/* One that is restarting no longer, or dead after all, since its time is over; call it until there is none.
 * `*ret_before` as above. */
bool members_overdue(struct members *m, kith_time wall_us, struct member *ret_before);
/* When the next may be; wall clock, or KITH_NEVER. */
kith_time members_deadline_wall(const struct members *m);

/* All rows of the last run have been reported. */
void members_remembered(struct members *m, kith_time wall_us);
/* A frame has come from this run of a member's daemon. members_overdue() reports what that changes. */
void members_heard(struct members *m, const struct ulid *id, const struct ulid *boot,
                   kith_time wall_us);

/* A member stays at its address until members_free(). */
const struct member *members_get(const struct members *m, const struct ulid *id);
/* By ULID, else by name, of the living first; NULL: none, or several. */
const struct member *members_find(const struct members *m, struct bytes name_or_id);
const struct member *members_first(const struct members *m); /* in order of id */
const struct member *members_next(const struct members *m, const struct member *member);
/* Any live member but this one, each as likely; NULL when there is no other. */
const struct member *members_draw(const struct members *m, struct rng *rng,
                                  const struct ulid *except);
size_t members_alive(const struct members *m); /* count, self included */
size_t members_dead(const struct members *m);  /* count: a row is known, and it is not forgotten */
size_t members_count(const struct members *m);
/* The lowest level of those that live or are dead and may come back; whoever left is not waited for. 0: nobody is
 * known. */
uint32_t members_feature(const struct members *m);
/* Until when it is restarting; wall clock. 0: it is not. */
kith_time members_back_us(const struct members *m, const struct member *member);
/* Ways of a member: the n-th addresses of all its roles are one. Counted by the role probe; at least 1 when
 * it has any address of that role. */
uint32_t member_ways(const struct member *member);
/* From now on it is talked to by this way. A row with other addresses sets it back to the first. */
void members_use_way(struct members *m, const struct ulid *id, uint32_t way);
/* The advertised URI of a role by the way in use; by the role's last one where it has fewer. len 0 when there
 * is none. */
struct bytes member_uri(const struct member *member, enum addr_role role);
struct bytes member_uri_of_way(const struct member *member, enum addr_role role, uint32_t way);

#endif
