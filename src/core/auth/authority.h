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

#define AUTHORITY_ROLES_MAX 128u /* per principal, counting included roles */

/* One role of a principal. */
struct authority_role {
    struct bytes name;
    const struct role_row *row; /* NULL if the role has only the rules that its name implies */
    /* For app:NAME and host:NAME: the service or host that the role may write. Both may see all services, and
     * app:NAME may also see all hosts. For deploy:NAME: the stack that it may read and release. For other roles
     * the kind is OBJECT_KIND_ANY. */
    struct access_object identity;
};

struct rolebook;

/* A principal. Borrows from the rolebook, and is valid until the rolebook changes. */
struct authority_subject {
    struct bytes name;
    const struct rolebook *book;   /* NULL: no service belongs to a stack */
    const struct token_row *token; /* NULL if the principal has no token */
    struct access_limits limits;
    struct token_bucket *rate_bucket; /* limits the request rate; NULL for no limit */
    bool is_releasing; /* the request is part of a release, for which deploy:NAME has `run` */
    uint32_t roles_n;
    struct authority_role roles[AUTHORITY_ROLES_MAX];
};

struct authority_verdict {
    bool allowed;
    struct bytes role;       /* display name; empty if no rule matches the object */
    struct access_rule rule; /* the deciding rule of that role */
};

/* Returns whether `who` has the permission on the object. If `object.prefix` is set, it must hold for every name
 * with that prefix, existing or not. In topic names . and / are equivalent, and a rule for `a.*` also covers `a`.
 * `why` may be NULL. */
bool authority_allows(const struct authority_subject *who, enum access_permission permission,
                      struct access_object object, struct authority_verdict *why);

/* Construct a single object, or all objects of a kind (everything for OBJECT_KIND_ANY). */
struct access_object authority_object(enum object_kind kind, struct bytes name);
struct access_object authority_wildcard(enum object_kind kind);

/* Returns an object that covers all topics that a pattern or NATS subject can match: its prefix up to the first
 * wildcard. */
struct access_object authority_topic_object(struct bytes pattern);
/* Like authority_topic_object(), for a subscription, where `a.#` also matches `a`. Returns the number of objects. */
uint32_t authority_subscribed_topics(struct bytes pattern, struct access_object ret[2]);
/* Returns whether `who` may read all topics that the patterns match. */
bool authority_may_subscribe(const struct authority_subject *who, const struct bytes *patterns,
                             uint32_t n);

/* Returns the role for display, allocated in `mem`. Adds the rules that its name implies, and sets `policy` if it is
 * evaluated as a policy. */
struct role_row authority_describe_role(const struct authority_role *role, struct arena *mem);

/* Returns whether `who` may run the stack only in a release, by the role deploy:STACK. */
bool authority_only_releases(const struct authority_subject *who, struct bytes stack);
/* Returns whether `who` has every permission on every object. */
bool authority_is_admin(const struct authority_subject *who);
/* Counts a request. Returns false if it exceeds the per-second limit of the principal's roles. */
bool authority_count_request(const struct authority_subject *who, kith_time now_us);

/* ---- protocol check ---- */

enum authority_verb {
    AUTHORITY_NOTHING,   /* unknown message: always refused */
    AUTHORITY_HELLO,     /* request admission, or present a token */
    AUTHORITY_GOSSIP,    /* membership, records, repair */
    AUTHORITY_FORWARD,   /* forward a client's request, whose own kind is checked too */
    AUTHORITY_ANSWER,    /* respond to a request */
    AUTHORITY_READ,      /* members, services, instances, events, ... */
    AUTHORITY_LOGS,      /* read an instance's output, which may hold secrets */
    AUTHORITY_APPLY,     /* run programs on the cluster's hosts */
    AUTHORITY_CHANGE,    /* scale, stop, start, restart, rm */
    AUTHORITY_REGISTER,  /* register or deregister an endpoint */
    AUTHORITY_KEYS,      /* change KV keys, open and close sessions */
    AUTHORITY_BACKUP,    /* write the cluster state to a file on the host */
    AUTHORITY_HALT,      /* stop everything, daemons included */
    AUTHORITY_MEMBER,    /* make this host join or leave */
    AUTHORITY_FORGET,    /* drop a dead member, revoke its key */
    AUTHORITY_PUBLISH,   /* send messages on topics */
    AUTHORITY_SUBSCRIBE, /* receive messages on topics */
};

/* Returns whether this kind of connection may send this class of frame. Denies by default. */
bool authority_may_send(enum principal_kind kind, enum authority_verb verb);

/* The `sender` of a message in proto/, or AUTHORITY_NOTHING for an unknown kind. A `change` with stop_all is
 * AUTHORITY_HALT, which only its payload shows. */
enum authority_verb authority_verb_of(uint32_t kind);

#endif
