#include "cmd/kithd/kithd_history.h"
#include "http/tls.h"

uint64_t kithd_history_lookups(void *arg)
{
    const struct kithd_history *h = arg;
    return (h->http != NULL ? http_answered(h->http) : 0) +
           (h->dns != NULL ? dns_answered(h->dns) : 0);
}

bool kithd_history_open(struct kithd_history *h, const char *data, bool wanted)
{
    if (wanted)
        h->config.file = history_file_open(data);
    h->config.certificate_ends_s = tls_ends_s;
    return h->config.file != NULL;
}

void kithd_history_close(struct kithd_history *h)
{
    history_file_close(h->config.file);
    h->config.file = NULL;
}
