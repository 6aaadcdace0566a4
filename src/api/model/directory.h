#ifndef KITH_HTTP_DIRECTORY_H
#define KITH_HTTP_DIRECTORY_H
/*
 * The in-memory index behind blocking queries: the services and members that the peer thread reports (EFFECT_LOOKUP).
 * Endpoints are not stored here. They are read from the lookup file, which is written before the directory is notified
 * (daemon/shell_lookups.h), so a response is never older than its index. Single-threaded. The directory owns its
 * entries; callers own their watchers.
 *
 * Each resource has an index from one shared counter, which increases exactly when a response about it changes. The
 * resources are:
 * - a service, with its endpoints, their health, tags, meta and checks, and their hosts' names, addresses and tags
 * - the list of services, with their names and tags
 * - the list of nodes
 * - a node, with its endpoints
 * - the checks in each health state, which change with any service or node that has such checks before or after
 *
 * Reordering endpoints by distance changes no index. During a full rebuild readers still use the previous file, so
 * changed resources get their new index when it completes. External hosts, which are registered but are not members,
 * are nodes too, in a separate list.
 *
 * A change wakes each watcher of that resource once. Services are also ordered by their last change, so the changes
 * after an index are found without a scan.
 *
 * Up to DIRECTORY_GONE_MAX removed services keep their index, so that their watchers see the removal. Evicted and
 * unknown names get `floor`.
 */
#include "api/model/fingerprint.h"
#include "core/auth/authority.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

#include <bsd/sys/queue.h>

#define DIRECTORY_GONE_MAX 4096u

struct resource;

struct watcher { /* embedded in the waiting object; inactive when zeroed */
    LIST_ENTRY(watcher) link;
    struct resource *watched;
    void *owner; /* for the directory_host.woken callback */
};

struct resource {
    uint64_t index;
    uint64_t alt_index; /* a second index by which clients may know this state; 0 if none */
    bool changed;       /* gets a new index when the rebuild completes */
    bool is_service;    /* embedded in a struct dir_name */
    LIST_HEAD(watchers, watcher) watchers;
};

struct dir_name { /* an existing service, or a name that was removed or only queried */
    TREE_ENTRY(dir_name) by_name, by_index;
    TAILQ_ENTRY(dir_name) by_age; /* links the absent names */
    struct bytes name;
    struct resource resource;
    struct fingerprint *fingerprint; /* NULL if the service does not exist */
    uint64_t seen_round;             /* the last rebuild round that reported it */
};

/* A service as read from the lookup file. */
struct dir_service {
    struct bytes name;
    uint64_t index;
    /* All endpoints, including failing ones, sorted by node and instance. */
    struct lookup_service info;
    struct directory *directory;
    struct dir_name *entry;
};

struct dir_member {
    TREE_ENTRY(dir_member) by_id;
    struct resource resource;  /* the member and its endpoints */
    struct resource own;       /* the member alone; never watched */
    struct lookup_member info; /* allocated in `mem` */
    struct ulid reported_id;   /* external hosts only: the id in the peer's report */
    uint64_t seen_round;
    struct arena mem;
};

TREE_HEAD(dir_names, dir_name);
TREE_HEAD(dir_changes, dir_name);
TREE_HEAD(dir_members, dir_member);
TAILQ_HEAD(dir_gone, dir_name);

/* Callbacks into the embedding server. Each receives `arg`. */
struct directory_host {
    void (*woken)(void *arg, struct watcher *w);
    /* Reads a service from the lookup file (daemon/store/lookup_read.h). Returns 0 or an enum lookup_problem. */
    int (*read)(void *arg, struct bytes name, struct arena *mem, struct lookup_service *ret);
    void *arg;
};

struct directory {
    struct dir_names names;
    struct dir_changes changes; /* names ordered by index */
    struct dir_members members;
    /* external hosts, keyed by fingerprint_host_id() of their name */
    struct dir_members external_hosts;
    struct dir_gone gone;
    uint32_t gone_n, present_n;
    /* endpoint counts per health state, over all services */
    uint64_t health_counts[FINGERPRINT_HEALTHS];
    uint64_t index; /* the last index assigned */
    uint64_t floor; /* the index of unknown names; at least that of every evicted name */
    uint64_t round;
    bool rebuilding;  /* a full rebuild is in progress */
    bool ready;       /* the first rebuild has completed */
    bool read_failed; /* set when a read fails; the caller resets it */
    /* The principal whose permissions filter the results; NULL for no filter. */
    const struct authority_subject *who;
    bool filtered; /* set when the filter hides something */
    struct resource service_list, nodes;
    uint64_t applied_seq;     /* sequence number of the last applied effect */
    struct resource progress; /* woken when `applied_seq` advances; its index is unused */
    struct resource any;      /* changes with each service and with the list of nodes */
    struct resource checks[FINGERPRINT_HEALTHS], all_checks;
    struct directory_host host;
    struct dir_view *view; /* the most recently read service */
};

/* Indexes begin after `start`. Pass hlc_index() of the wall clock, so that they keep increasing across daemon
 * restarts. */
void directory_init(struct directory *d, uint64_t start, const struct directory_host *host);
void directory_deinit(struct directory *d); /* no watchers may remain */

void directory_apply(struct directory *d, const struct effect_lookup *e);

/* Whether d->who has the permission; sets d->filtered if not. Functions that read services filter automatically.
 * Callers must check names and members themselves. */
bool directory_permits(struct directory *d, enum access_permission permission,
                       enum object_kind kind, struct bytes name);
bool directory_permits_node(struct directory *d, struct bytes name);

/* ---- services, by name; these return NULL if there is none, or it cannot be read ---- */

/* The result is valid until the next call that reads a service. */
const struct dir_service *directory_read_service(struct directory *d, struct bytes name);
const struct dir_service *directory_first(struct directory *d);
const struct dir_service *directory_next(const struct dir_service *s);
/* The first service after `name` with endpoints on `node`, or on any node if that is NULL. */
const struct dir_service *directory_service_after(struct directory *d, struct bytes name,
                                                  const struct ulid *node);
/* Iterates over the services with endpoints on `node`, without reading the others. */
const struct dir_service *directory_first_on(struct directory *d, const struct ulid *node);
const struct dir_service *directory_next_on(const struct dir_service *s, const struct ulid *node);

/* Iterates over the names and fingerprints of existing services, without reading the file. */
const struct dir_name *directory_first_name(const struct directory *d);
const struct dir_name *directory_next_name(const struct dir_name *n);

/* The first existing service after `name`. */
const struct dir_name *directory_name_after(const struct directory *d, struct bytes name);
/* The name with the lowest index above `index`, including removed services. */
const struct dir_name *directory_changed_after(const struct directory *d, uint64_t index);

/* ---- members ---- */

/* Returns NULL for an unknown member. Iteration is in id order. */
const struct dir_member *directory_member(const struct directory *d, const struct ulid *id);
/* Finds a member by name, or returns NULL. */
struct dir_member *directory_member_by_name(const struct directory *d, struct bytes name);
const struct dir_member *directory_first_member(const struct directory *d);
const struct dir_member *directory_next_member(const struct dir_member *m);

/* Finds an external host by name. A member of the same name hides it. */
struct dir_member *directory_external_host(const struct directory *d, struct bytes name);
const struct dir_member *directory_first_external(const struct directory *d);

/* Returns the resource of a service name, even if no such service exists. It is valid until the next call of this
 * function or of directory_apply(), or for as long as it has watchers. */
struct resource *directory_resource(struct directory *d, struct bytes name);

/* Assigns the next index to a resource, which may belong to another module, and wakes its watchers. */
void directory_bump_index(struct directory *d, struct resource *r);

/* Raises the counter to at least `index`. */
void directory_advance_index(struct directory *d, uint64_t index);

/* Wakes the watchers without changing the index. */
void directory_wake(struct directory *d, struct resource *r);

/* Registers `w` until it is woken or unwatched. */
void directory_watch(struct resource *r, struct watcher *w);
void directory_unwatch(struct watcher *w); /* safe on an inactive watcher */

#endif
