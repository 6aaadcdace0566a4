#ifndef KITH_CMD_KITHD_HTTP_H
#define KITH_CMD_KITHD_HTTP_H
/* Parses and validates kithd's HTTP and ingress settings. */
#include "cmd/kithd/kithd_given.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct flags_http {
    const char *addresses[CONFIG_MAX_HTTP]; /* [https://]ADDR:PORT */
    uint32_t addresses_n;
    bool by_default; /* no address was configured, so a bind failure is not fatal */
    /* Accepted Host names. The last two are this host's name and "consul". */
    const char *names[CONFIG_MAX_HTTP_NAMES + 2];
    uint32_t names_n;
    const char *datacenter;               /* as shown to Consul's clients */
    const char *log;                      /* path; NULL: none */
    const char *cert, *key;               /* paths, both or none */
    const char *ingress[CONFIG_MAX_HTTP]; /* ADDR:PORT or https://ADDR:PORT */
    uint32_t ingress_n;
    const char *ingress_cert; /* path; NULL: none */
};

extern const struct flag kithd_http_flags[];
extern const size_t kithd_http_flags_n;

/* Fills the settings that no flag has set from the file. */
void kithd_http_merge(struct config *c, const struct config *file);

/* `default_addr` is the listen address if none is configured, or NULL to disable HTTP then. `name` is this host's
 * name, and is borrowed. Returns 0, or 1 with the error in *why. */
int kithd_http_read(struct flags_http *ret, const struct config *c, const char *default_addr,
                    const char *name, struct arena *mem, struct buf *why);

#endif
