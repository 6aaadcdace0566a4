#ifndef KITH_HTTP_DIRECTORY_H
#define KITH_HTTP_DIRECTORY_H
/*
 * The resources that clients can query and wait for: services and members, as the peer thread reports them
 * (EFFECT_LOOKUP). A service's endpoints are not stored here. They are read from the lookup file, which is written
 * before the directory is notified (daemon/shell_lookups.h), so a response is never older than its index.
 * Single-threaded.
 *
 * Each resource has an index from one shared counter, which increases exactly when a response about it changes: a
 * service with its endpoints, their health, tags, meta and checks, and their hosts' names, addresses and tags; the list
 * of services with their names and tags; the list of nodes with theirs; a node with itself and its endpoints; the
 * checks in a state with each service that has such checks before or after a change, and with the nodes that enter or
 * leave the state. The order of endpoints by distance changes no index. During a full rebuild readers have the previous
 * file, so changed resources get their new index when it completes. Registered hosts that are not members are nodes
 * too, in a separate list.
 *
 * Each resource has a list of waiters, and only these are notified, once, when it changes. Services are also ordered by
 * their last change, so the changes after an index are found without a scan.
 *
 * Up to DIRECTORY_GONE_MAX removed services are remembered with their index, so that their watchers see the change.
 * Older and unknown names have the counter's value from when the oldest was dropped.
 */
#include "api/model/fingerprint.h"
#include "core/auth/authority.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

#include <bsd/sys/queue.h>

#define DIRECTORY_GONE_MAX 4096u

struct resource;

struct watcher { /* part of whoever waits; a zeroed one waits for nothing */
    LIST_ENTRY(watcher) others;
    struct resource *on;
    void *owner; /* for whoever is told (directory_host.woken) */
};

struct resource {
    uint64_t index;
    uint64_t also; /* what clients may call this state, too; 0: nothing */
    bool changed;  /* gets another index when all has been told */
    bool of_name;  /* it is a dir_name's */
    LIST_HEAD(watchers, watcher) watchers;
};

struct dir_name { /* of a service that is there, or of one that somebody asked for */
    TREE_ENTRY(dir_name) by_name, by_index;
    TAILQ_ENTRY(dir_name) by_age; /* of those that are not there */
    struct bytes name;
    struct resource resource;
    struct fingerprint *fingerprint; /* NULL: there is no such service */
    uint64_t told;                   /* in which round of telling all again */
};

/* A service as the lookup file has it. */
struct dir_service {
    struct bytes name;
    uint64_t index;
    struct lookup_service says; /* all endpoints, failing ones too, by node and instance */
    struct directory *directory;
    struct dir_name *at;
};

struct dir_member {
    TREE_ENTRY(dir_member) by_id;
    struct resource resource;  /* itself, and what runs there */
    struct resource own;       /* itself: nobody waits for that */
    struct lookup_member says; /* in mem */
    struct ulid by;            /* of a host that is no member: as which it was told */
    uint64_t told;
    struct arena mem;
};

TREE_HEAD(dir_names, dir_name);
TREE_HEAD(dir_changes, dir_name);
TREE_HEAD(dir_members, dir_member);
TAILQ_HEAD(dir_gone, dir_name);

/* What connects it with the rest; `arg` goes with each call. */
struct directory_host {
    void (*woken)(void *arg, struct watcher *w);
    /* Reads the service from the lookup file (daemon/store/lookup_read.h). 0, or an enum lookup_problem. */
    int (*read)(void *arg, struct bytes name, struct arena *mem, struct lookup_service *ret);
    void *arg;
};

struct directory {
    struct dir_names names;
    struct dir_changes changes; /* names by their index */
    struct dir_members members;
    struct dir_members
        hosts; /* that are no members; their id is fingerprint_host() of their name */
    struct dir_gone gone;
    uint32_t gone_n, there_n;
    uint64_t healths[FINGERPRINT_HEALTHS]; /* endpoints of all services by their health */
    uint64_t index;                        /* the last one given */
    uint64_t floor;                        /* of names that nothing is known of */
    uint64_t round;
    bool anew;  /* all is being told, once more perhaps */
    bool ready; /* all has been told once: answers are whole */
    bool torn;  /* something could not be read since this was last set to false */
    const struct authority_subject
        *who;      /* is shown only the services that he may see; NULL: all are */
    bool filtered; /* he was not shown something */
    struct resource list, nodes;
    uint64_t number;        /* of the last effect that was taken in */
    struct resource caught; /* woken with each larger one; its index says nothing */
    struct resource any;    /* changes with each service and with the list of nodes */
    struct resource checks[FINGERPRINT_HEALTHS], all_checks;
    struct directory_host host;
    struct dir_view *view; /* of what was read last */
};

/* Indexes begin after `start`: hlc_index() of the wall clock, so that they do not go back when the daemon starts once
 * more. */
void directory_init(struct directory *d, uint64_t start, const struct directory_host *host);
void directory_deinit(struct directory *d); /* nobody waits any more */

void directory_tell(struct directory *d, const struct effect_lookup *e);

/* Whether `who` is to be shown it. Services that are read are left out by themselves; of names and members this has to
 * be asked. */
bool directory_shows(struct directory *d, enum access_right right, enum object_kind kind,
                     struct bytes name);
bool directory_shows_node(struct directory *d, struct bytes name);

/* ---- services, in order of name. NULL: none (more), or the file cannot be read ---- */

/* Reads it. Borrowed until the next call that reads one. */
const struct dir_service *directory_service(struct directory *d, struct bytes name);
const struct dir_service *directory_first(struct directory *d);
const struct dir_service *directory_next(const struct dir_service *s);
/* The first behind this name; `node` NULL: on any. */
const struct dir_service *directory_behind(struct directory *d, struct bytes name,
                                           const struct ulid *node);
/* The same of those only that have endpoints on a node; the others are not read. */
const struct dir_service *directory_first_on(struct directory *d, const struct ulid *node);
const struct dir_service *directory_next_on(const struct dir_service *s, const struct ulid *node);

/* Those that are there by name only: what the fingerprint tells, nothing is read. */
const struct dir_name *directory_first_name(const struct directory *d);
const struct dir_name *directory_next_name(const struct dir_name *n);

/* The first that is there behind this name. */
const struct dir_name *directory_name_after(const struct directory *d, struct bytes name);
/* The one that changed first of those that have changed since; what is gone, too. */
const struct dir_name *directory_changed_after(const struct directory *d, uint64_t index);

/* ---- members ---- */

/* In order of id; of unknown members nothing is said. */
const struct dir_member *directory_member(const struct directory *d, const struct ulid *id);
/* By its name; NULL: nobody is called so. */
struct dir_member *directory_named(const struct directory *d, struct bytes name);
const struct dir_member *directory_first_member(const struct directory *d);
const struct dir_member *directory_next_member(const struct dir_member *m);

/* The same of hosts that are no members, by name; one whose name a member has is not there. */
struct dir_member *directory_elsewhere(const struct directory *d, struct bytes name);
const struct dir_member *directory_first_elsewhere(const struct directory *d);

/* The resource of a name, whether there is such a service or not. Borrowed until the next call of this or of
 * directory_tell(), but for as long as somebody waits for it. */
struct resource *directory_resource(struct directory *d, struct bytes name);

/* A resource that another part has by this directory's counter: it has the next index, and whoever waits for it is
 * told. */
void directory_change(struct directory *d, struct resource *r);

/* The counter is at least here: whatever changes next has a larger index. */
void directory_pass(struct directory *d, uint64_t index);

/* Whoever waits for it is told, and its index stays. */
void directory_wake(struct directory *d, struct resource *r);

/* Waits for the resource, until it is told or ended. */
void directory_watch(struct resource *r, struct watcher *w);
void directory_unwatch(struct watcher *w); /* fine when it waits for nothing */

#endif
