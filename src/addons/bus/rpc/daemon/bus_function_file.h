#ifndef KITH_BUS_FUNCTION_FILE_H
#define KITH_BUS_FUNCTION_FILE_H
/*
 * A revision of a service's functions.json, the value of ${messages.functions}. The daemon rewrites that file when
 * functions change. Revisions count their references, because a call ends with the declaration that it started with.
 */
#include "addons/bus/rpc/function_book.h"

#define FUNCTION_FILE_NAME "functions.json"

struct function_file {
    struct function_book book; /* the service's own functions */
    const char *service;
    struct bytes cache_secret; /* empty: it shares no results */
    struct buf text;
    unsigned references;
};

/* Reads the file in $KITH_MESSAGES or the working directory. Returns NULL if it is missing, lists no function, or
 * equals `previous`, which may be NULL. */
struct function_file *function_file_read(const struct function_file *previous);
struct function_file *function_file_ref(struct function_file *f);
void function_file_unref(struct function_file *f); /* Accepts NULL. */

#endif
