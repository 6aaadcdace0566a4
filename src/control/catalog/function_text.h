#ifndef KITH_CONTROL_FUNCTION_TEXT_H
#define KITH_CONTROL_FUNCTION_TEXT_H
/* ${messages.functions}, for what answers them: {"service": NAME, "functions": [...]}, each with its name and what the
 * service file says of it. */
#include "base/buf.h"
#include "wire/wire.h"

void function_text_print(struct buf *out, const struct service_spec *spec);

#endif
