#ifndef KITH_DOCKER_DOCKER_SESSION_H
#define KITH_DOCKER_DOCKER_SESSION_H
/*
 * What an import and an export have in common. Both run as root on the host that has the engine, and copy the files
 * directly. Their progress is in two places, each of which survives a reboot:
 *
 *     the stack's hold (core/control/catalog/stack_holds.h)    which side may have clients
 *     DATA/transfers/STACK.import, STACK.export                what has to be undone; written before it is done
 *
 * The work is done by a child process. However that ends, its parent finishes or undoes it. If both are killed, the
 * next command does that first.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/connection/connection.h"
#include "client/docker/docker_engine.h"
#include "core/wire/gen/transfer.h"

#include <jansson.h>

struct docker_session {
    struct connection *conn;
    struct docker_engine engine; /* its arena is that of the session */
    const char *stack;
    const char *data; /* the daemon's directory */
    struct ulid node;
    const char *host; /* the name of that node */
    const char *journal_path;
    json_t *journal; /* an object; empty if there is no file */
};

/* Returns the path of the daemon's socket, or NULL if the connection leads to another machine. */
const char *docker_session_find_socket(const struct connection *conn);
/* Returns the directory of the daemon with that socket. */
const char *docker_session_find_data(const char *socket, struct arena *mem);

/* If the connection is through ssh, runs `kith` with these NULL-terminated arguments on that host, and returns true
 * with its exit status. It also returns true after an error. */
bool docker_session_forward(struct connection *conn, const char *const *arguments, int *ret_status);
/* The other side of that. Returns only after an error. */
int docker_session_serve(const struct connection *conn, struct arena *mem);

/* `kind` is "import" or "export". With `lock`, it waits briefly for another command on the stack. The lock lasts until
 * this process and all that it has started have exited. */
int docker_session_open(struct docker_session *ret, struct connection *conn, const char *stack,
                        const char *kind, bool lock, struct arena *mem);
void docker_session_close(struct docker_session *s);

/* Returns true in the child. The parent waits for it, reads the journal again, and returns false with the child's exit
 * status. From then on it ignores the signals of a terminal. */
bool docker_session_fork(struct docker_session *s, int *ret_status);

/* Reports that Docker does not respond, and what to do if it is on another host. */
int docker_session_fail_no_engine(const struct docker_session *s, const char *why);

int docker_session_write_journal(struct docker_session *s);
int docker_session_delete_journal(struct docker_session *s);
/* The strings of one of the journal's arrays, and then NULL. */
const char **docker_session_list(const struct docker_session *s, const char *key);

/* Fails if another host has set the hold. */
int docker_session_get_hold(struct docker_session *s, enum stack_hold *ret);
/* A step forward fails unless other hosts confirm it: all for STACK_HOLD_EXPORTING, and otherwise a majority. This host
 * may have the hold even then. */
int docker_session_set_hold(struct docker_session *s, enum stack_hold hold);

/* *ret is in the session's arena, and zeroed if there is no such stack. */
int docker_session_get_stack(struct docker_session *s, struct stack_info *ret);
/* Removes the stack's services, and waits until they are gone. `purge` deletes the data of their slots too. */
int docker_session_remove_services(struct docker_session *s, bool purge);

/* Waits until a volume is ready, and fails unless it is on this host. *ret is the real path of its files, which changes
 * when it enters the pool. */
int docker_session_locate_volume(struct docker_session *s, struct bytes name, const char **ret);

#endif
