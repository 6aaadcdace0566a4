#include "core/control/requests/operation_requests.h"

#include "core/control/control_internal.h"
#include "core/wire/gen/request_handlers.h"

void operation_requests_start(struct control *c, struct turn *t, const struct incoming *in)
{
    (void)c;
    turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this host runs no operations");
}
