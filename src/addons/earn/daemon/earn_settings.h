#ifndef KITH_EARN_SETTINGS_H
#define KITH_EARN_SETTINGS_H
/*
 * Parses the key kith/earn/settings, a JSON object that holds the user's input as strings:
 *
 *     {"currency": "EUR", "protocols": {"golem": {"max": "8"}},
 *      "accounts": {"nas": {"protocol": "storj", ...}}}
 */
#include "addons/earn/adapter.h"

#include <jansson.h>

/* Omitted settings get their defaults, and `settings` may be NULL. On failure, `why` describes the first error. */
bool settings_read(struct terms *ret, const json_t *settings, char why[REMARK_SIZE]);

/* Appends a {setting, value, meaning} row for each setting of a protocol, or for each global setting if `protocol`
 * is -1. */
void settings_list(json_t *rows, const json_t *settings, int protocol);

int protocol_by_name(const char *name); /* -1 if unknown */
#define PROTOCOL_NAMES "golem, grass, storj or streamr"

#endif
