#ifndef KITH_WIRE_PRINT_H
#define KITH_WIRE_PRINT_H
/*
 * Prints a message as one JSON-like line for logs and traces. Zero fields are omitted, ULIDs are text, keys and bytes
 * are hex (long ones shortened, with their length), and enums are names. Control characters are escaped, so untrusted
 * text cannot forge a line.
 */
#include "core/wire/codec.h"

/* Longer bytes fields are truncated. */
#define WIRE_PRINT_BYTES 32

void wire_print(struct buf *out, const struct wire_struct *type, const void *v);

void wire_print_hex(struct buf *out, struct bytes b);

#endif
