#ifndef KITH_DAEMON_NAME_CHECK_H
#define KITH_DAEMON_NAME_CHECK_H
/*
 * Tests a name in the way that the CA will: resolves it, and fetches a random HTTP-01 challenge from port 80 of each
 * address. An address to which this host has no route is skipped, since many hosts have no IPv6. A redirect to the
 * same URL with HTTPS is followed, as a CDN sends it.
 *
 * While hosts are dead, as many addresses may be silent, provided that another one answers. They are counted and not
 * only compared, because a host's public address is often unknown to the cluster.
 *
 * getent resolves the name, because getaddrinfo() cannot be interrupted.
 */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"
#include "lib/os/http_get.h"
#include "lib/os/procfs.h"

#define NAME_CHECK_ADDRESSES 32
#define NAME_CHECK_TIMEOUT   (15 * KITH_SEC) /* timeout for resolving, and again for fetching */

struct name_check { /* must not move after name_check_start() */
    const struct effect_acme *task;
    struct http_get *http;
    struct process getent;
    int output_fd; /* getent's output; -1 if getent is not running */
    kith_time deadline_us;
    struct buf token;
    struct name_target {
        struct name_check *check;
        char address[48];
        void *request;
        bool is_redirected;
    } targets[NAME_CHECK_ADDRESSES];
    uint32_t targets_n, silent_n;
    struct buf silent;              /* describes the first silent address */
    bool may_try_proxy, uses_proxy; /* a check that fails is repeated through the host's proxy */
    enum acme_outcome outcome;
    struct buf error;
};

/* Borrows the task and `http`. */
void name_check_start(struct name_check *c, const struct effect_acme *task, struct http_get *http);
/* Call with each result from `http`. */
void name_check_on_response(const struct http_response *result);
/* Advances the check. Returns true once it has finished, with any error in *ret. */
bool name_check_poll(struct name_check *c, struct acme_result *ret, struct arena *mem);
void name_check_deinit(struct name_check *c);

#endif
