#ifndef KITH_CMD_KITHD_HISTORY_H
#define KITH_CMD_KITHD_HISTORY_H
/* Opens the daemon's history (daemon/metrics/recorder.h) and wires what it counts. */
#include "api/dns/dns.h"
#include "daemon/metrics/recorder.h"
#include "http/http.h"

struct kithd_history { /* a zeroed one is closed; stays where it is */
    struct recorder_config config;
    const struct http *http; /* NULL: none */
    struct dns *dns;         /* NULL: none */
};

/* False: none is kept, and the log says why, unless it is not wanted. */
bool kithd_history_open(struct kithd_history *h, const char *data, bool wanted);
/* After its actor has ended. */
void kithd_history_close(struct kithd_history *h);

/* Requests that HTTP and DNS have answered: for the recorder. */
uint64_t kithd_history_lookups(void *arg);

#endif
