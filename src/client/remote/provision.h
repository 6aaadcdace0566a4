#ifndef KITH_REMOTE_PROVISION_H
#define KITH_REMOTE_PROVISION_H
/*
 * `kith setup USER@HOST...`: brings hosts to the state "has this package, and is a member of this cluster".
 *
 *  1. remote_preflight.c inspects the hosts and changes nothing.
 *  2. New hosts install the package, all at once.
 *  3. Members are started or upgraded, one at a time. If one has lost its address, this follows step 5.
 *  4. remote_firewall.c checks the firewalls, and address_plan.c finds addresses that work.
 *  5. Members whose address or proxy changes are restarted, one at a time.
 *  6. New hosts join. In a new cluster one starts alone. With --restore, each gets the backup first.
 *
 * Each step depends only on what the hosts report, so a run that failed can be repeated. The hosts of the context take
 * part in the checks, but only those that the user named are changed.
 */
#include "client/remote/bind_choice.h"
#include "client/remote/contexts.h"
#include "client/remote/debs.h"
#include "client/remote/host_facts.h"
#include "client/remote/host_settings.h"
#include "client/remote/port_check.h"
#include "client/remote/ssh.h"
#include "formats/view/failed_checks.h"

enum provision_action {
    PROVISION_UNCHANGED,
    PROVISION_JOINED,
    PROVISION_UPGRADED,
    PROVISION_STARTED,
    PROVISION_RECONFIGURED
};

struct provision_host {
    struct ssh_target ssh;
    const char *name; /* as the user wrote it */
    bool is_named;    /* on the command line */
    bool in_context;  /* listed in the context */
    struct host_system system;
    struct host_state state;
    int64_t clock_ahead_us, clock_error_us; /* relative to this machine */
    struct deb *package;                    /* to install; NULL: none */
    struct host_inspection inspection;
    const char *advertise;         /* given by the user, or NULL */
    struct bind_candidate address; /* NULLs: the host takes no part */
    const struct port_path *paths; /* to that address, from each host; NULL: not tested */
    const char *tested;            /* all addresses that were tried, for messages */
    enum provision_action action;
    bool is_selected; /* for the next step */
    struct ssh_session session;
};

struct provision_hooks {
    void (*progress)(const char *line);
    /* Creates the cluster's keys, and returns the cluster id. Reports the error and returns NULL on failure. */
    const char *(*create_keys)(void *user);
    /* Appends the text of a host's token. */
    void (*issue_token)(void *user, struct buf *out, const struct bytes *seeds, uint32_t seeds_n,
                        bool founder);
    void *user;
};

struct provision {
    /* Set by the caller. */
    struct kith_context *context; /* hosts are added to it, and saved */
    const char *cluster;          /* the id in the context's keys; NULL: it has none */
    bool has_keys;
    struct buf backup; /* a bundle of client/admin/state_restore.h, or empty; owned */
    struct debs packages;
    const char *bind;             /* ranges of bind_choice.h, or NULL */
    const char *proxy, *no_proxy; /* as in host_settings.h */
    bool open_firewall;
    bool force;                  /* a failed check is only a warning */
    kith_time health_timeout_us; /* how long a member may take to become healthy */
    struct provision_hooks hooks;

    struct provision_host hosts[CONTEXTS_HOSTS_MAX];
    uint32_t hosts_n;
    kith_time apt_us;              /* wall time in which apt ran on any host */
    struct buf errors;             /* lines */
    struct failed_checks refusals; /* add to `errors` */
    struct buf surveys;            /* of the disks, for a restore: client/admin/restore_homes.h */
    const char *scratch;
    struct arena mem;
};

/* Adds a host that the user named. On failure, returns false and appends to `errors`. */
bool provision_add(struct provision *p, const char *text);
/* Takes HOST=ADDRESS for a host that was added, or ADDRESS if there is only one. Fails in the same way. */
bool provision_set_advertise(struct provision *p, const char *text);
/* On failure, returns false and appends to `errors`. */
bool provision_run(struct provision *p);
void provision_deinit(struct provision *p);

#endif
