#ifndef KITH_API_V1_COMPOSE_REQUEST_H
#define KITH_API_V1_COMPOSE_REQUEST_H
/* The JSON body of a request that has a Compose file, with the options of `kith deploy`. */
#include "api/http/exchange.h"
#include "formats/compose/standalone.h"
#include "formats/compose/translate.h"

#define COMPOSE_REQUEST_LIST_MAX 32u /* profiles, ignored keys, or rules for ports */

struct compose_request {
    struct standalone_file file;
    struct translate_options options;
    bool pull, remove_orphans, dry_run;
};

/* With `is_deploy`, the body may have deploy options; otherwise it may have `name`. Allocates in `mem`. Returns
 * false after responding with an error. */
bool compose_request_read(struct compose_request *ret, struct exchange *x, bool is_deploy,
                          struct arena *mem);

#endif
