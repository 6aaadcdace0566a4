#ifndef KITH_BASE_VARIABLES_H
#define KITH_BASE_VARIABLES_H
/*
 * Finds the variables of service files, ${NAME} and ${NAME.ARG}. Validation of a file and expansion on a host both use
 * this, so they cannot differ.
 *
 * Only "${" begins a variable, which ends at the next "}". A single dollar sign is text, and variables do not nest.
 * ${$} is a dollar sign, so "${$}{" is a literal "${".
 */
#include "lib/base/bytes.h"

struct variable {
    size_t start; /* offset of the "${" */
    size_t end;   /* offset after the "}" */
    struct bytes name;
    struct bytes arg; /* what follows the first dot; empty when there is none */
    bool closed;      /* false: the "}" is missing, end is the end of the text */
};

/* The first variable at or after `from`; false when there is none. */
bool variable_next(struct bytes text, size_t from, struct variable *ret);

/* Parses the argument N.PORT of ${slot.N.PORT}. Returns false if it is malformed. */
bool variable_parse_slot(struct bytes arg, uint32_t *ret_slot, struct bytes *ret_port);

#endif
