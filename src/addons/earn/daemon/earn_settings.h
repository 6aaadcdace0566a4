#ifndef KITH_EARN_DAEMON_SETTINGS_H
#define KITH_EARN_DAEMON_SETTINGS_H
/*
 * The key kith/earn/settings: what people typed, as strings in a JSON object.
 *
 *     {"currency": "EUR", "protocols": {"golem": {"max": "8"}}, "accounts": {"nas": {"protocol": "storj", ...}}}
 */
#include "addons/earn/adapter.h"

#include <jansson.h>

/* With the defaults for all that is not said; NULL says nothing. False: *why names the first thing that is wrong. */
bool settings_read(struct terms *ret, const json_t *settings, char why[REMARK_SIZE]);

/* Every setting of all (protocol -1) or of a protocol: rows with setting, value and meaning. */
void settings_list(json_t *rows, const json_t *settings, int protocol);

int protocol_named(const char *name); /* -1: there is none */
#define PROTOCOL_NAMES "golem, grass, storj or streamr"

#endif
