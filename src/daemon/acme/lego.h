#ifndef KITH_DAEMON_LEGO_H
#define KITH_DAEMON_LEGO_H
/*
 * One run of lego, in a directory of its own below ROOT, which only kithd can enter.
 *
 * lego runs under a user id that nothing else has. The provider's variables reach it on the standard input of a shell
 * that already has that id, so they are in no file, no command line and no environment of root.
 *
 * A run outlives the daemon, and its result stays until lego_remove(). So a restart causes no second order.
 */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"
#include "lib/os/procfs.h"

#define LEGO_TIMEOUT "90m" /* some DNS providers take an hour */

struct lego { /* a zeroed one is valid */
    struct process process;
    bool runs;
};

/* False: it is not, and *ret says so. */
bool lego_is_installed(struct acme_result *ret, struct arena *mem);

/* Starts the run with the task's id, or finds it again. False: *ret says why not. */
bool lego_start(struct lego *l, const char *root, const struct effect_acme *task,
                struct acme_result *ret, struct arena *mem);
bool lego_has_ended(struct lego *l);
void lego_result(const char *root, const struct effect_acme *task, struct acme_result *ret,
                 struct arena *mem);
/* It goes on running. */
void lego_deinit(struct lego *l);

/* Kills the run in that directory of ROOT, if there is one, and removes its files. */
void lego_remove(const char *root, const char *name);

#endif
