/* The telemetry settings over HTTP (docs/guides/integrate/opentelemetry.md). */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"

void native_telemetry(struct exchange *x)
{
    native_ask(x, WIRE_GET_TELEMETRY, &(struct get_telemetry){0}, native_one);
}

void native_telemetry_set(struct exchange *x)
{
    struct put_telemetry request = {0};

    if (native_read(x, &telemetry_settings_struct, &request.settings))
        native_ask(x, WIRE_PUT_TELEMETRY, &request, native_one);
}

void native_telemetry_off(struct exchange *x)
{
    native_ask(x, WIRE_PUT_TELEMETRY, &(struct put_telemetry){0}, native_one);
}
