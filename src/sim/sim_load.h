#ifndef KITH_SIM_LOAD_H
#define KITH_SIM_LOAD_H
/*
 * Simulates a cluster administrator. It applies services that depend on each other and keeps changing them, at any live
 * host, like a client of the ipc socket. The checker records what is acknowledged. A site is a simulated host.
 */
#include "sim/site.h"

#define LOAD_SERVICES 6

struct sim_load;

/* With `change_programs`, updates also change the services' programs, sometimes to a bad one (PROCS_NEVER_HEALTHY). */
struct sim_load *sim_load_new(struct site_world *w, bool change_programs);
void sim_load_free(struct sim_load *l);

/* Sends one request. With `first`, or until an apply is acknowledged, it applies all services. Otherwise it changes
 * one at random. */
void sim_load_act(struct sim_load *l, bool first, kith_time now_us);
/* Replaces the built-in specifications, for example with a scenario's. Copies them. */
void sim_load_set_specs(struct sim_load *l, const struct service_spec *specs, size_t n);
/* Causes a write at this host, for measuring replication. It sends an invalid request, which is recorded as rejected.
 * So one command and two rows of its history are replicated in one payload, and no host acts on them. */
void sim_load_write(struct sim_load *l, uint32_t host, kith_time now_us);
/* Sends `forget` for `node` to a host that does not consider it alive. Returns false if there is no such host. */
bool sim_load_forget(struct sim_load *l, const struct ulid *node, kith_time now_us);
/* Applies the alert rules of sim_alerts.h through this host. */
void sim_load_put_alert_rules(struct sim_load *l, uint32_t host, kith_time now_us);
void sim_load_on_reply(void *load, uint32_t host, uint64_t route, struct bytes frame,
                       kith_time now_us);
bool sim_load_is_applied(const struct sim_load *l); /* a host has acknowledged the services */
uint64_t sim_load_sent_count(const struct sim_load *l);
uint64_t sim_load_failed_count(const struct sim_load *l);

#endif
