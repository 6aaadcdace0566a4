#ifndef KITH_TEST_FAKE_DAEMON_H
#define KITH_TEST_FAKE_DAEMON_H
/*
 * A connection whose requests a function of the test responds to. It replaces kith_client_request(), so requests and
 * responses are still encoded and checked. Pauses between retries take no time.
 */
#include "client/connection/connection.h"

/* Returns fake_daemon_reply() or fake_daemon_refuse(), or a result other than KITH_CLIENT_OK. */
typedef enum kith_client_result fake_handler(enum wire_kind kind, const void *request);

/* Also starts to capture stderr. */
struct connection *fake_daemon_start(fake_handler *handler);
/* Returns what was printed on stderr, until the next start. */
const char *fake_daemon_stop(void);

enum kith_client_result fake_daemon_reply(enum wire_kind kind, const void *response);
enum kith_client_result fake_daemon_refuse(enum fail_code code, const char *text);

#endif
