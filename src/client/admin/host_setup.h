#ifndef KITH_ADMIN_HOST_SETUP_H
#define KITH_ADMIN_HOST_SETUP_H
/*
 * Makes the host that this process runs on a member of a cluster. It needs root. The host then has
 *
 *     /etc/kith/kithd.yaml   the daemon's configuration
 *     /etc/kith/token        its join token
 *
 * and a running daemon: under systemd or, without systemd, in the background with its log in /var/log/kithd.log.
 * Functions that return an int return an exit status, and have reported a failure.
 */
#include "client/admin/host_config.h"
#include "client/connection/connection.h"

struct host_setup {
    struct connection *conn;       /* to the local daemon */
    struct host_settings settings; /* `bind` is detected if it is NULL */
    bool open_firewall;
    const char *name;   /* the host's name; its hostname if NULL */
    const char *backup; /* the file of --restore, or NULL */
    struct buf *out;    /* receives the result, for stdout */
};

bool host_setup_is_done(void);

/* Creates a cluster, and prints the join command for further hosts. If the host is already set up, applies the
 * settings, replaces an address that is gone, starts the daemon if necessary and prints a new command. */
int host_setup_create(const struct host_setup *s);

/* `word` is the token from the join command, or the path of a token file. */
int host_setup_join(const struct host_setup *s, const char *word);

/* The host's part of `kith setup USER@HOST`, which chooses the settings. The tokens are in text form. `founder_token`
 * is NULL except on the first host, where it serves for the first start only. */
int host_setup_join_remotely(const struct host_setup *s, const char *token,
                             const char *founder_token);

/* These precede that step with --restore. They read a bundle of state_restore.h from stdin. */
int host_setup_survey_remotely(struct buf *out);
int host_setup_restore_remotely(bool founder);

/* Convert a join token to and from a single command-line word. Reading also accepts the path of a token file, and
 * returns false if `word` is neither. */
void host_setup_print_token(struct buf *out, struct bytes encoded);
bool host_setup_read_token(struct buf *ret, const char *word);

/* Applies the settings to a host that is set up, and restarts its daemon if they differ from its configuration. */
int host_setup_reconfigure(const struct host_setup *s, bool *ret_changed);

#endif
