#ifndef KITH_CMD_KITH_OBJECT_H
#define KITH_CMD_KITH_OBJECT_H
/*
 * Prints command output that is not a daemon's response as one JSON or YAML object, as -o selects. Responses are
 * rendered by src/formats/view.
 */
#include "cmd/kith/kith.h"

#include <jansson.h>

/* True for -o json or yaml. Otherwise the command writes its own text output. */
bool object_is_requested(const struct kith *k);

/* Appends the object to k->out, and releases the reference. */
void object_show(struct kith *k, json_t *object);

/* Print an array of objects as a table with these columns (NULL-terminated), or one object as a list of its fields.
 * With -o json or yaml they print the value itself. Both release the reference, and return an exit status. */
int object_show_rows(struct kith *k, json_t *rows, const char *const *columns);
int object_show_fields(struct kith *k, json_t *object);

#endif
