#ifndef KITH_TRUST_AUTHORITY_H
#define KITH_TRUST_AUTHORITY_H
/*
 * Authorizes every request, on whichever interface it arrives: may this principal perform this action on this object?
 *
 * A principal has roles (rolebook.h), and a role has rules. A rule gives a permission on one object, or on all objects
 * with a name prefix. Within a role the longest matching rule decides. Between rules of equal length `deny` wins, and
 * then the higher permission. Roles are additive, but a role whose deciding rule is `deny` overrides all others. A
 * principal's policies are evaluated as one role, as in Consul. Anything that no rule allows is refused.
 *
 * A service of a stack is granted only by rules on `stack:`, on `service:*` and on `*`, so that a rule for
 * `service:shop-*` does not gain the stack shop-staging. A `deny` on its name always counts.
 *
 * A protocol check comes first: which frames may this kind of connection send at all? Local clients (any process that
 * may open the daemon's ipc socket) and operators may send all user requests, but only local clients may name files of
 * the host. A node gossips, and forwards the requests of its own clients. A client reads, publishes and subscribes. An
 * unauthenticated connection may send hello, or present a token.
 */
#include "core/wire/gen/access.h"
#include "core/wire/gen/kinds.h"
#include "core/wire/gen/trust.h"
#include "lib/base/token_bucket.h"

#define AUTHORITY_ROLES_MAX 128u /* of one principal, with all that they include */

/* A role as one principal has it. */
struct authority_role {
    struct bytes name;
    const struct role_row *row; /* NULL: it has no rules but those that go with its name */
    /* Of app:NAME and host:NAME: it may write this, and see all services (and of a service, all hosts). Else of kind
     * any. */
    struct access_object identity;
};

struct rolebook;

struct authority_subject { /* borrows from the rolebook, until that changes */
    struct bytes name;
    const struct rolebook *book;   /* NULL: no service belongs to a stack */
    const struct token_row *token; /* NULL: it has none */
    struct access_limits limits;
    struct token_bucket *pace; /* of its requests; NULL: they are not counted */
    uint32_t roles_n;
    struct authority_role roles[AUTHORITY_ROLES_MAX];
};

struct authority_verdict {
    bool allowed;
    struct bytes role;       /* as people know it; empty: no rule is about the object */
    struct access_rule rule; /* of that role, which decided */
};

/* Of an object with `prefix` the question is about every name that begins so, whether there is such a thing or not.
 * In the names of topics . and / are the same, and a rule about `a.*` is about `a` too. `why` may be NULL. */
bool may(const struct authority_subject *who, enum access_right right, struct access_object object,
         struct authority_verdict *why);

/* One thing; all of a kind, or with OBJECT_KIND_ANY all there is. */
struct access_object authority_one(enum object_kind kind, struct bytes name);
struct access_object authority_all(enum object_kind kind);

/* All topics that a pattern or a subject can stand for: those that begin as it does up to its first wildcard. */
struct access_object authority_topics(struct bytes pattern);
/* The same of a subscription, in which `a.#` stands for `a` too. Returns how many objects that takes. */
uint32_t authority_heard(struct bytes pattern, struct access_object ret[2]);
/* It may read all of these. */
bool authority_hears(const struct authority_subject *who, const struct bytes *patterns, uint32_t n);

/* With the rules that go with its name, and as a policy where it is read as one; in mem. */
struct role_row authority_role_shown(const struct authority_role *role, struct arena *mem);

/* It may do everything to everything. */
bool authority_is_admin(const struct authority_subject *who);
/* Counts a request. False: it is one more than its roles allow in a second. */
bool authority_keeps_pace(const struct authority_subject *who, kith_time now_us);

/* ---- which frames ---- */

enum authority_verb {
    AUTHORITY_NOTHING,   /* no verb of ours: refused to everyone */
    AUTHORITY_HELLO,     /* ask to be admitted, or show a token */
    AUTHORITY_GOSSIP,    /* membership, records, repair */
    AUTHORITY_FORWARD,   /* hand on a client's request; what is in it is asked about again */
    AUTHORITY_ANSWER,    /* answer what was asked */
    AUTHORITY_READ,      /* members, services, instances, events, ... */
    AUTHORITY_LOGS,      /* read what an instance printed: it may hold secrets */
    AUTHORITY_APPLY,     /* run programs on the cluster's hosts */
    AUTHORITY_CHANGE,    /* scale, stop, start, restart, rm */
    AUTHORITY_REGISTER,  /* say that a service answers somewhere, or no longer does */
    AUTHORITY_KEYS,      /* change keys, open and end sessions */
    AUTHORITY_BACKUP,    /* have the peer write its registry into a file of its host */
    AUTHORITY_HALT,      /* stop everything, daemons included */
    AUTHORITY_MEMBER,    /* this peer joins or leaves */
    AUTHORITY_FORGET,    /* drop a dead member, revoke its key */
    AUTHORITY_PUBLISH,   /* send messages on topics */
    AUTHORITY_SUBSCRIBE, /* and get them */
};

/* Whether this kind of connection sends such frames. What is not listed is refused. */
bool authority_sends(enum principal_kind kind, enum authority_verb verb);

/* The `sender` of a message in proto/, or AUTHORITY_NOTHING for an unknown kind. A `change` with stop_all is
 * AUTHORITY_HALT, which only its payload shows. */
enum authority_verb authority_verb_of(uint32_t kind);

#endif
