#ifndef KITH_WIRE_EVENT_H
#define KITH_WIRE_EVENT_H
/*
 * Something that happens to a peer. Events are the state machine's only input.
 *
 * An event and everything that it points to are borrowed for the one peer_step() that it is passed to. Optional text
 * has len 0 when it is absent. proto/machine/events.toml declares and documents `struct event` and all its kinds.
 */
#include "core/wire/gen/machine_events.h"
#include "core/wire/wire.h"
#include "core/wire/wire_metric.h"
#include "lib/base/time.h"

#endif
