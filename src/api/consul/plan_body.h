#ifndef KITH_CONSUL_PLAN_BODY_H
#define KITH_CONSUL_PLAN_BODY_H
/*
 * Parses a check's plan: what this host has to run for a check that a Consul client registers. Source: Consul's
 * documentation of checks, 1.15: HTTP, TCP, GRPC, Args (Script, ScriptArgs), AliasNode and AliasService, with their
 * options.
 */
#include "api/consul/consul_json.h"
#include "core/wire/wire.h"

/* Allocates the plan in the reader's arena. *ret is NULL if there is nothing to run, as for a TTL check. Returns 0,
 * or 1 with r->why set. */
int consul_read_plan(struct consul_reader *r, json_t *check, const struct check_plan **ret);

#endif
