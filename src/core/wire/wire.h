#ifndef KITH_WIRE_WIRE_H
#define KITH_WIRE_WIRE_H
/* All messages and records of proto/, for code that dispatches on them. Other code includes only what it uses. */
#include "core/wire/codec.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/envelope.h"
#include "core/wire/gen/flag.h"
#include "core/wire/gen/heal.h"
#include "core/wire/gen/history.h"
#include "core/wire/gen/https.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/gen/key.h"
#include "core/wire/gen/kinds.h"
#include "core/wire/gen/member.h"
#include "core/wire/gen/overlay.h"
#include "core/wire/gen/query.h"
#include "core/wire/gen/run.h"
#include "core/wire/gen/service.h"
#include "core/wire/gen/state.h"
#include "core/wire/gen/stream.h"
#include "core/wire/gen/telemetry.h"
#include "core/wire/gen/topic.h"
#include "core/wire/gen/trust.h"
#include "core/wire/gen/volume.h"

#endif
