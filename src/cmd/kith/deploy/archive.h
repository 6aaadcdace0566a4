#ifndef KITH_CMD_KITH_ARCHIVE_H
#define KITH_CMD_KITH_ARCHIVE_H
/* The flags of a deploy that runs on a host: `kith deploy --archive` there, and `--builder host` on the client. */
#include "client/deploy/build_sandbox.h"
#include "client/deploy/sent_project.h"
#include "cmd/kith/kith.h"

struct archive_deploy {
    struct build_sandbox sandbox;
    struct sent_project project;
};

/* Returns true in the process that is to run the deploy. With --archive, that is the worker of a sandbox, and *ret is
 * set. Otherwise the deploy has run elsewhere or has failed, with *ret_status. */
bool archive_begin_deploy(struct kith *k, struct compose_context *c, struct archive_deploy **ret,
                          int *ret_status);

/* Replaces this process with a deploy on a host. Returns an exit status after an error. */
int archive_deploy_on_host(struct kith *k);

#endif
