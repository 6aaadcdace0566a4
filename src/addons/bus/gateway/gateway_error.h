#ifndef KITH_GATEWAY_ERROR_H
#define KITH_GATEWAY_ERROR_H
/* The ways in which a request to the gateway fails. Each has an HTTP status, and a word that programs can rely on. */
#include "lib/base/buf.h"

/*      constant         status word */
#define GATEWAY_ERRORS(X)                                                                          \
    X(BAD_REQUEST, 400, "bad_request")                                                             \
    X(INVALID_INPUT, 400, "invalid_input")                                                         \
    X(UNKNOWN_CALLER, 401, "unknown_caller")                                                       \
    X(FORBIDDEN, 403, "forbidden")                                                                 \
    X(NOT_FOUND, 404, "not_found")                                                                 \
    X(WRONG_METHOD, 405, "wrong_method")                                                           \
    X(NAME_TAKEN, 409, "name_taken")                                                               \
    X(EXPIRED, 410, "expired")                                                                     \
    X(NO_VERSION, 412, "no_such_version")                                                          \
    X(TOO_LARGE, 413, "too_large")                                                                 \
    X(WRONG_TYPE, 415, "wrong_type")                                                               \
    X(KEY_REUSED, 422, "key_reused")                                                               \
    X(OVERLOADED, 429, "overloaded")                                                               \
    X(DAMAGED, 500, "damaged")                                                                     \
    X(HANDLER_FAILED, 502, "handler_failed")                                                       \
    X(INVALID_RESULT, 502, "invalid_result")                                                       \
    X(LOST, 502, "may_have_run")                                                                   \
    X(NO_INSTANCE, 503, "no_instance")                                                             \
    X(NO_BUS, 503, "no_bus")                                                                       \
    X(DEADLINE, 504, "deadline")

enum gateway_error {
    GATEWAY_OK,
#define CONSTANT(name, status, word) GATEWAY_##name,
    GATEWAY_ERRORS(CONSTANT)
#undef CONSTANT
};

unsigned gateway_error_status(enum gateway_error error); /* 200 for GATEWAY_OK */
const char *gateway_error_word(enum gateway_error error);

/* Classifies a worker's error. Only gateways send a word; other workers send a code like HTTP's, or none (0). */
enum gateway_error gateway_error_read(struct bytes word, unsigned code);

/* Appends {"error": MESSAGE, "code": WORD}. The message may have any bytes. */
void gateway_error_print(struct buf *out, enum gateway_error error, const char *message);

/* Appends the message to *why, and returns `error`. */
enum gateway_error gateway_fail(struct buf *why, enum gateway_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
