#ifndef KITH_CMD_CURL_CALLS_H
#define KITH_CMD_CURL_CALLS_H
/*
 * Functions of libcurl.so.4, with the types that its header declares. It is loaded on demand, because linking it would
 * slow down every start of a program.
 */
#include <curl/curl.h>
#include <stdbool.h>

struct curl_easy_calls {
    void *library; /* for as long as this process lives */
    __typeof__(&curl_easy_init) init;
    __typeof__(&(curl_easy_setopt)) set;
    __typeof__(&curl_easy_perform) perform;
    __typeof__(&(curl_easy_getinfo)) get;
    __typeof__(&curl_easy_strerror) text;
    __typeof__(&curl_easy_cleanup) cleanup;
    __typeof__(&curl_global_cleanup) end;
};

struct curl_calls {
    void *library;
    __typeof__(&curl_global_init) global_init;
    __typeof__(&curl_global_cleanup) global_cleanup;
    __typeof__(&curl_easy_init) easy_init;
    __typeof__(&(curl_easy_setopt)) easy_setopt;
    __typeof__(&(curl_easy_getinfo)) easy_getinfo;
    __typeof__(&curl_easy_strerror) easy_strerror;
    __typeof__(&curl_easy_cleanup) easy_cleanup;
    __typeof__(&curl_multi_init) multi_init;
    __typeof__(&(curl_multi_setopt)) multi_setopt;
    __typeof__(&curl_multi_add_handle) multi_add_handle;
    __typeof__(&curl_multi_remove_handle) multi_remove_handle;
    __typeof__(&curl_multi_socket_action) multi_socket_action;
    __typeof__(&curl_multi_perform) multi_perform;
    __typeof__(&curl_multi_poll) multi_poll;
    __typeof__(&curl_multi_info_read) multi_info_read;
    __typeof__(&curl_multi_cleanup) multi_cleanup;
    __typeof__(&curl_slist_append) slist_append;
    __typeof__(&curl_slist_free_all) slist_free_all;
};

/* False: this host does not have it. */
bool curl_calls_load(struct curl_easy_calls *c);
bool curl_calls_load_multi(struct curl_calls *c);

#endif
