/* Secrets and the cluster's keys by HTTP: what is public of them. A value is set by `kith`, which encrypts it first. */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"
#include "wire/gen/rotation.h"
#include "wire/gen/secret.h"

void native_secrets(struct exchange *x)
{
    native_ask(x, WIRE_GET_SECRETS, &(struct get_secrets){0}, native_list);
}

void native_drop_secret(struct exchange *x)
{
    native_ask(x, WIRE_DROP_SECRET, &(struct drop_secret){.name = x->match.args[0]}, native_one);
}

void native_rotation(struct exchange *x)
{
    native_ask(x, WIRE_GET_ROTATION, &(struct get_rotation){0}, native_one);
}
