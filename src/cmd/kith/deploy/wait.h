#ifndef KITH_CMD_KITH_WAIT_H
#define KITH_CMD_KITH_WAIT_H
/*
 * `--wait`: waits until services reach their desired state, as the connected host sees it (get_rollout). It prints what
 * is still missing on stderr whenever that changes.
 */
#include "base/time.h"
#include "cmd/kith/kith.h"

/* Unless --timeout says otherwise. */
#define WAIT_TIMEOUT_MS      60000
#define WAIT_MOVE_TIMEOUT_MS 600000 /* data are brought */

struct wait {
    const struct bytes *names;
    uint32_t names_n;
    bool version; /* they got another one: it fails as soon as that is known to be bad */
    bool removed; /* until they are gone */
};

/* KITH_DONE, or KITH_FAILED, which has been said. */
int wait_for_services(struct kith *k, const struct wait *w, kith_time deadline_us);

/* For a subcommand that cannot wait until all members know its change: a usage error for `--wait converged`. */
int wait_refuse_converged(const struct kith *k);

/* Waits for one command, whatever it changes: until the peer that took it says that it is in effect. */
int wait_for_command(struct kith *k, const struct ulid *id, kith_time deadline_us);
/* Prints what still runs on a host, given by name or id. */
void wait_name_instances(struct kith *k, struct bytes host);

#endif
