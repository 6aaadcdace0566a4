#ifndef KITH_CONTROL_PORTS_H
#define KITH_CONTROL_PORTS_H
/*
 * Allocates ports to this host's instances: sequentially from a range, and never one that an instance still has. A port
 * that another process turns out to use is skipped for a while. The daemon checks that a port can be bound
 * (EFFECT_PROBE_PORTS) before a process gets it.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

#define PORT_AVOID_TIME (60 * KITH_SEC)

struct port_use {
    uint16_t port;
    struct ulid instance; /* zero: the port is avoided until until_us */
    kith_time until_us;
};

struct ports {
    uint16_t low, high, next;
    struct port_use *uses;
    size_t count;
};

void ports_init(struct ports *p, uint16_t low, uint16_t high);
void ports_deinit(struct ports *p);

/* Reserves the next free port of the range. Returns 0 if there is none. */
uint16_t ports_allocate(struct ports *p, const struct ulid *instance, kith_time now_us);
/* Reserves a specific port: a fixed one, or the instance's previous one. Returns false if another instance has it,
 * or it is avoided. */
bool ports_reserve(struct ports *p, uint16_t port, const struct ulid *instance, kith_time now_us);
/* Another program uses this reserved port: takes it from its instance, and skips it for PORT_AVOID_TIME. */
void ports_avoid(struct ports *p, uint16_t port, kith_time now_us);
void ports_release(struct ports *p, const struct ulid *instance);

#endif
