/* `kith cluster eviction`: whether containers that exhaust a disk or the memory are killed. */
#include "cmd/kith/cli_request.h"
#include "core/wire/gen/heal.h"

int kith_eviction(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_EVICTION, &(struct get_eviction){0}, WIRE_EVICTION_SETTING,
                            VIEW_ONE);
}

static int set_eviction(struct kith *k, bool enabled)
{
    return cli_request_show(k, WIRE_PUT_EVICTION, &(struct put_eviction){.enabled = enabled},
                            WIRE_DONE, VIEW_ONE);
}

int kith_eviction_on(struct kith *k)
{
    return set_eviction(k, /* enabled= */ true);
}

int kith_eviction_off(struct kith *k)
{
    return set_eviction(k, /* enabled= */ false);
}
