/* Stacks by HTTP. compose.c deploys them. */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"
#include "wire/gen/stack.h"

void native_stacks(struct exchange *x)
{
    native_ask(x, WIRE_GET_STACKS, &(struct get_stacks){0}, native_list);
}

void native_stack(struct exchange *x)
{
    native_ask(x, WIRE_GET_STACKS, &(struct get_stacks){x->match.args[0]}, native_one);
}

void native_remove_stack(struct exchange *x)
{
    struct remove_stack request = {0};

    if (!native_read(x, &remove_stack_struct, &request))
        return;
    request.stack = x->match.args[0];
    native_ask(x, WIRE_REMOVE_STACK, &request, native_accepted);
}
