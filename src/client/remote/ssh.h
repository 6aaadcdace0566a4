#ifndef KITH_REMOTE_SSH_H
#define KITH_REMOTE_SSH_H
/*
 * Runs commands on a host with the system's ssh. The user's configuration, agent and host key checking apply, and ssh
 * prompts on the terminal. Timeouts are added only where the configuration sets none.
 *
 * The host's login shell parses a command, so a command is always a constant. Values go to its standard input.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <sys/types.h>

#define SSH_SCHEME   "ssh://"
#define SSH_LOGIN_US (120 * KITH_SEC) /* long enough to type a password */

enum { SSH_NO_PROGRAM = 127, SSH_FAILED = 255 }; /* exit statuses */

struct ssh_target {
    const char *address;     /* ssh://[USER@]HOST[:PORT] */
    const char *user, *port; /* NULL: ssh decides */
    const char *host;
    /* sessions share one connection through this socket; NULL: they do not */
    const char *control_path;
    bool has_config, has_timeout, has_keepalive; /* filled in by the first session */
    char hostname[256]; /* likewise: `host`, after the aliases of the configuration */
};

bool ssh_is_address(const char *text);

/* Parses [ssh://][USER@]HOST[:PORT], with an IPv6 address in brackets. Returns false for another form, or for a
 * character that could become an option of ssh or shell text in a ProxyCommand. */
bool ssh_parse(struct ssh_target *ret, const char *text, struct arena *mem);

/* After a session: the target's IPv4 address as this machine resolves it. NULL if it has none, or only a local one. */
const char *ssh_resolve_ipv4(const struct ssh_target *t, struct arena *mem);

struct ssh_session {
    pid_t pid;
    int fd;     /* a socket: the command's standard input and output */
    int errors; /* a file that collects standard error */
};

/* `input` replaces the socket as standard input, unless it is -1. A failure to start shows in ssh_finish(). */
struct ssh_session ssh_start(struct ssh_target *t, const char *command, int input);

/* Runs a command with this process's standard output and error, and returns its exit status. */
int ssh_run_attached(struct ssh_target *t, const char *command, struct bytes input);

/* Returns a non-blocking socket to a TCP address, forwarded through the target, or -1. ssh exits when the socket is
 * closed. */
int ssh_forward(struct ssh_target *t, const char *host, const char *port);

/* Forwards a port of this machine's loopback address to one of the target's, until ssh_abort() or the end of this
 * process. Returns false, with the cause in *why and *ret unchanged, if ssh cannot log in or listen. */
bool ssh_listen(struct ssh_session *ret, struct ssh_target *t, uint16_t local, uint16_t remote,
                struct buf *why);

void ssh_send(const struct ssh_session *s, struct bytes data);
void ssh_send_end(const struct ssh_session *s);

/* Replaces *ret with the next line, and reads nothing after it. False at end of file or after the timeout. */
bool ssh_read_line(const struct ssh_session *s, struct buf *ret, kith_time timeout_us);

/* Skips lines, such as the output of a login script, up to one that ends with `marker`. False as above. */
bool ssh_read_until(const struct ssh_session *s, const char *marker, kith_time timeout_us);

/* Closes the input, and returns the exit status. Appends the rest of the output, unless `output` is NULL, and the last
 * lines of standard error. */
int ssh_finish(struct ssh_session *s, struct buf *output, struct buf *errors);

/* Gives ssh a moment to exit, then kills it. `errors` may be NULL. Returns as ssh_finish() does. */
int ssh_abort(struct ssh_session *s, struct buf *errors);

/* Closes the shared connection, if there is one. */
void ssh_disconnect(struct ssh_target *t);

#endif
