#ifndef KITH_API_V1_COMPOSE_REQUEST_H
#define KITH_API_V1_COMPOSE_REQUEST_H
/* The JSON body of a request that has a Compose file, with the options of `kith deploy`. */
#include "api/http/exchange.h"
#include "formats/compose/standalone.h"
#include "formats/compose/translate.h"

#define COMPOSE_REQUEST_LIST_MAX 32u /* profiles, ignored keys, or rules for ports */

enum compose_request_kind {
    COMPOSE_REQUEST_CONFIG,
    COMPOSE_REQUEST_DEPLOY,
    COMPOSE_REQUEST_REDEPLOY
};

struct compose_request {
    struct standalone_file file;
    struct translate_options options;
    bool restore, pull, remove_orphans, dry_run, rehearse, skip_rehearsal;
    /* Only for a redeploy, whose `file` has no text unless it is edited. The strings may be NULL. */
    const char *path, *revision;
    bool force;
};

/* Allocates in `mem`. Returns false after responding with an error. */
bool compose_request_read(struct compose_request *ret, struct exchange *x,
                          enum compose_request_kind kind, struct arena *mem);

#endif
