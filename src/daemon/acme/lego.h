#ifndef KITH_DAEMON_LEGO_H
#define KITH_DAEMON_LEGO_H
/*
 * One run of lego, the ACME client, in its own directory below `root`, which only kithd can enter.
 *
 * lego runs under a dedicated user id. The DNS provider's variables reach it on the standard input of a shell that
 * already has that id, so they are in no file, no command line and no environment of root.
 *
 * That shell runs run_lego.sh, which falls back to lexicon_hook.py if lego lacks the DNS provider. ACME_TASK_TEST_DNS
 * is a run that does not accept the CA's terms, so it ends before it registers or orders anything.
 *
 * A run outlives the daemon, and its result stays until lego_remove(). So a restart causes no second order.
 */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"
#include "lib/os/procfs.h"

#define LEGO_TIMEOUT "90m" /* some DNS providers take an hour */

struct lego { /* valid when zeroed */
    struct process process;
    bool running;
};

/* If lego is missing or too new, returns false with the error in *ret. */
bool lego_is_installed(struct acme_result *ret, struct arena *mem);

/* Starts the run with the task's id, or adopts an existing one. Returns false with the error in *ret on failure. */
bool lego_start(struct lego *l, const char *root, const struct effect_acme *task,
                struct acme_result *ret, struct arena *mem);
bool lego_has_ended(struct lego *l);
/* Fills *ret with the certificate or the error of a run that has ended. Allocates in `mem`. */
void lego_read_result(const char *root, const struct effect_acme *task, struct acme_result *ret,
                      struct arena *mem);
/* Does not stop the process. */
void lego_deinit(struct lego *l);

/* Kills the run in the directory `name` below `root`, if there is one, and removes its files. */
void lego_remove(const char *root, const char *name);

#endif
