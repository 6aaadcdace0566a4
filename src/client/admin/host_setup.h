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
#include "client/connection/connection.h"

#define HOST_SETUP_CONFIG "/etc/kith/kithd.yaml"

struct host_setup {
    struct connection *conn; /* to the local daemon */
    const char *bind;        /* the host's address; detected if NULL */
    const char *name;        /* the host's name; its hostname if NULL */
    const char *backup;      /* the file of --restore, or NULL */
    struct buf *out;         /* receives the result, for stdout */
};

bool host_setup_is_done(void);

/* Creates a cluster, and prints the join command for further hosts. If the host is already set up, only starts the
 * daemon if necessary and prints a new command. */
int host_setup_create(const struct host_setup *s);

/* `word` is the token from the join command, or the path of a token file. */
int host_setup_join(const struct host_setup *s, const char *word);

/* The host's part of `kith setup USER@HOST`, which chooses s->bind. The tokens are in text form. `founder_token` is
 * NULL except on the first host, where it serves for the first start only. */
int host_setup_join_remotely(const struct host_setup *s, const char *token,
                             const char *founder_token);

/* Precedes that step with --restore. Reads a bundle of state_restore.h from stdin. */
int host_setup_restore_remotely(bool founder);

/* Convert a join token to and from a single command-line word. Reading also accepts the path of a token file, and
 * returns false if `word` is neither. */
void host_setup_print_token(struct buf *out, struct bytes encoded);
bool host_setup_read_token(struct buf *ret, const char *word);

/* Appends kithd.yaml. HTTP and DNS listen on `api_addr`, and on loopback. `name` and `user` may be NULL. */
void host_setup_print_config(struct buf *out, const char *addr, const char *api_addr,
                             const char *name, const char *user);

#endif
