#ifndef KITH_CMD_KITHD_HTTP_H
#define KITH_CMD_KITHD_HTTP_H
/* kithd's flags about HTTP. */
#include "cmd/kithd/kithd_given.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct flags_http {
    const char *addresses[CONFIG_MAX_HTTP]; /* [https://]ADDR:PORT */
    uint32_t addresses_n;
    bool by_default; /* nobody said so: a port that is taken is no reason to end */
    const char *names[CONFIG_MAX_HTTP_NAMES +
                      2]; /* that it answers to; the last two are the host's, and "consul" */
    uint32_t names_n;
    const char *datacenter;               /* that Consul's clients see */
    const char *log;                      /* path; NULL: none */
    const char *cert, *key;               /* paths, both or none */
    const char *entries[CONFIG_MAX_HTTP]; /* of services: ADDR:PORT or https://ADDR:PORT */
    uint32_t entries_n;
    const char *entry_cert; /* path; NULL: none */
};

extern const struct flag kithd_http_flags[];
extern const size_t kithd_http_flags_n;

/* Takes from the file what no flag has said. */
void kithd_http_merge(struct config *c, const struct config *file);

/* `otherwise`: where it is answered when nobody says so, NULL: nowhere. `name`: this host's, borrowed. 0, or 1 with
 * what to write instead in *why. */
int kithd_http_read(struct flags_http *ret, const struct config *c, const char *otherwise,
                    const char *name, struct arena *mem, struct buf *why);

#endif
