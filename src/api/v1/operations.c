/* The routes that name an operation by its id. */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/wire/gen/operation.h"

/* Returns false after responding with an error. */
static bool read_id(struct exchange *x, struct ulid *ret)
{
    if (!ulid_parse(ret, x->match.args[0]) && !ulid_is_zero(ret))
        return true;
    response_error(x, 404, "not_found", "there is no operation with this id");
    return false;
}

void native_show_operation(struct exchange *x)
{
    struct get_operations request = {0};

    if (read_id(x, &request.id))
        native_request(x, WIRE_GET_OPERATIONS, &request, native_one);
}

void native_cancel_operation(struct exchange *x)
{
    struct cancel_operation request;

    if (read_id(x, &request.id))
        native_request(x, WIRE_CANCEL_OPERATION, &request, native_accepted);
}
