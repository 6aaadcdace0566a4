#ifndef KITH_DAEMON_NETWORK_TOOL_H
#define KITH_DAEMON_NETWORK_TOOL_H
/* Runs an external program, such as nft, iptables, wireguard-go or `haproxy -c`, and waits for it. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define NETWORK_TOOL_MISSING    (-1)
#define NETWORK_TOOL_TIMEOUT_MS 60000 /* the tool is killed after this */

/* A relative argv[0] is looked for in PATH, or in the sbin directories if there is no PATH. Appends its standard output
 * and error to *output. Returns its exit status, or NETWORK_TOOL_MISSING. */
int network_tool_run(const char *const argv[], struct bytes input, struct buf *output);

/* Finds a program as network_tool_run() does. Returns its path in `mem`, or NULL if it is not installed. */
char *network_tool_find(const char *name, struct arena *mem);

/* The first line of a tool's output. */
struct bytes network_tool_first_line(const struct buf *output);

#endif
