#ifndef KITH_CONTROL_FUNCTION_TEXT_H
#define KITH_CONTROL_FUNCTION_TEXT_H
/*
 * The value of ${messages.functions}, for the program that provides them: {"service": NAME, "functions": [...]}, each
 * with its name and its settings from the service file.
 */
#include "core/control/catalog/catalog.h"
#include "lib/base/buf.h"

void function_text_print(struct buf *out, const struct service_spec *spec);

/* ${messages.callable}: the functions of all services, as many as a file has room for. Each has no more than its name,
 * whether it is pure or idempotent, and whether a "program" is run for each call. */
void function_text_print_all(struct buf *out, const struct catalog *c);

#endif
