#ifndef KITH_WIRE_WIRE_H
#define KITH_WIRE_WIRE_H
/* All messages and records of proto/, for code that dispatches on them. Other code includes only what it uses. */
#include "wire/codec.h"
#include "wire/gen/client.h"
#include "wire/gen/envelope.h"
#include "wire/gen/flag.h"
#include "wire/gen/heal.h"
#include "wire/gen/history.h"
#include "wire/gen/https.h"
#include "wire/gen/ingress.h"
#include "wire/gen/key.h"
#include "wire/gen/kinds.h"
#include "wire/gen/member.h"
#include "wire/gen/overlay.h"
#include "wire/gen/query.h"
#include "wire/gen/run.h"
#include "wire/gen/service.h"
#include "wire/gen/state.h"
#include "wire/gen/stream.h"
#include "wire/gen/telemetry.h"
#include "wire/gen/topic.h"
#include "wire/gen/trust.h"
#include "wire/gen/volume.h"

#endif
