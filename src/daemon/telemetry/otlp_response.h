#ifndef KITH_DAEMON_OTLP_RESPONSE_H
#define KITH_DAEMON_OTLP_RESPONSE_H
/* Interprets the response of an OTLP/HTTP receiver. Source: the OTLP specification, "OTLP/HTTP Response". No I/O. */
#include "core/wire/gen/telemetry.h"
#include "lib/os/http_client.h"

#define OTLP_RETRY_AFTER_MAX   (5 * KITH_MIN) /* a longer Retry-After is shortened to this */
#define OTLP_RESPONSE_READ_MAX (1u << 20)     /* bytes of a body that are read */
#define OTLP_RESPONSE_KEPT_MAX 4096           /* bytes of a body that are parsed */

enum otlp_verdict {
    OTLP_ACCEPTED,  /* perhaps without some items: see `rejected` */
    OTLP_RETRY,     /* no response, or 429, 502, 503 or 504: send it again after `retry_us` */
    OTLP_REJECTED,  /* any other status: the same request must not be sent again */
    OTLP_CANCELLED, /* the task is stopping; the request may have arrived */
};

struct otlp_outcome {
    enum otlp_verdict verdict;
    long status; /* 0: there was no response */
    kith_time retry_us;
    uint64_t rejected;
    char message[EXPORT_STATUS_ERROR_MAX + 1]; /* one line of UTF-8; empty: no error or warning */
};

/* Classifies the response. The receiver's text is omitted if it quotes one of the secrets of `config`. `retry_us`
 * comes from Retry-After, and includes no backoff. */
struct otlp_outcome otlp_response_read(const struct http_response *r,
                                       const struct effect_telemetry *config);

#endif
