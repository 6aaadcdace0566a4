#ifndef KITH_OS_CURL_CALLS_H
#define KITH_OS_CURL_CALLS_H
/*
 * Function pointers into libcurl.so.4, with the types that its header declares. The library is loaded on first use,
 * because linking it would slow down every program start. It is never unloaded, because its dependencies cannot be
 * unloaded safely.
 */
#include <curl/curl.h>

#define CURL_CALLS_MISSING "libcurl.so.4 cannot be loaded: install libcurl4"

#define CURL_CALLS(X)                                                                              \
    X(global_init)                                                                                 \
    X(easy_init)                                                                                   \
    X(easy_reset)                                                                                  \
    X(easy_setopt)                                                                                 \
    X(easy_perform)                                                                                \
    X(easy_getinfo)                                                                                \
    X(easy_header)                                                                                 \
    X(easy_strerror)                                                                               \
    X(easy_cleanup)                                                                                \
    X(multi_init)                                                                                  \
    X(multi_setopt)                                                                                \
    X(multi_add_handle)                                                                            \
    X(multi_remove_handle)                                                                         \
    X(multi_socket_action)                                                                         \
    X(multi_perform)                                                                               \
    X(multi_poll)                                                                                  \
    X(multi_info_read)                                                                             \
    X(multi_cleanup)                                                                               \
    X(slist_append)                                                                                \
    X(slist_free_all)

struct curl_calls {
#define MEMBER(name) typeof(curl_##name) *(name);
    CURL_CALLS(MEMBER)
#undef MEMBER
};

/* Loads and initializes libcurl. Thread-safe. Returns NULL if it is unavailable; a later call tries again. */
const struct curl_calls *curl_calls_load(void);

/* Returns the result of a finished transfer. `error` is its CURLOPT_ERRORBUFFER.
 *
 * A response without a length ends with its connection, and servers such as Python's close that without TLS's
 * close_notify. Debian 12's libcurl accepts this, and Debian 13's reports an error. Here it is CURLE_OK on both. */
CURLcode curl_calls_accept_eof(CURL *easy, CURLcode code, const char *error);

#endif
