#ifndef KITH_SPEC_SERVICE_FILE_H
#define KITH_SPEC_SERVICE_FILE_H
/*
 * Service files: YAML, one service per document. A parsed service is complete, with all defaults filled in. If the file
 * has any error, nothing in it is applied.
 *
 *     service: api                   required; a DNS label
 *     count: 3                       default 1; or every: one per host
 *     run: {exec: [prog, "${addr}"]} required; or {image: NAME}, see container_keys.h
 *     ports: {http: auto}            or a fixed number
 *     needs: [redis]                 required before it starts; no cycles within the file
 *     wants: [cache]                 optional
 *     check: {http: /, port: http, every: 1s, timeout: 500ms, fail: 3, pass: 1}
 *                                    or tcp: PORTNAME, or exec: [prog]; port may be omitted when
 *                                    there is only one; without a check: healthy while the process runs
 *     resources: {cpu: 0.5, memory: 64MiB, disk: 100MiB, limits: {cpu: 1, memory: 128MiB, processes: 100}}
 *                                    default 0: not counted, not limited; also devices: {gpu: 0.5, model: [A100]}
 *     place: {strategy: spread}      or pack; tags of hosts: require: {disk: ssd}, prefer: {zone: eu}, over: zone
 *     partition: available           or quorum, owner
 *     restart: {backoff: [1s, 2s, 4s, 8s, 15s, 30s], max: 0, per: 10m}       max 0: no limit
 *     stop: {signal: TERM, grace: 10s, after: 1s}      after: off stops it without a delay
 *     min_up: 5s                     without a check: the start has succeeded after this uptime
 *     rollback: 5m                   a new version that is not healthy by then is rolled back; or off
 *     priority: 10                   default 0: a higher priority may preempt it
 *     sla: {available: 99.9 %, latency_p95: 200ms}   the SLOs for `kith metrics report`; default: none
 *     mesh: http                     or tcp: it gets an address of its own on each host, see mesh_keys.h
 *     env: {REDIS: "${endpoint.redis}"}
 *     files: {app.conf: "listen ${port.http}"}     see file_keys.h
 *     data: state                    or {state: 1h}, cache; default: state when run or env has ${data}, else cache
 *     on_change: restart             or signal, ignore
 *     tags: [v1]
 *     meta: {team: web}
 *     user: www-data                 default: the daemon's
 *
 * Variables may appear in run.exec, check.exec, env and files: ${addr}, ${port.NAME} of a declared port, ${instance},
 * ${slot}, ${data}, ${devices} (numbers, from 0), ${endpoint.SERVICE} of a service in needs or wants, ${$} for a dollar
 * sign. Unknown ones are refused. These keys are refused as not available yet: owner, check.ttl.
 */
#include "core/wire/wire.h"
#include "formats/spec/errors.h"

#define SERVICE_FILE_MAX_SERVICES  512
#define SERVICE_FILE_MAX_COUNT     10000
#define SERVICE_FILE_MIN_LOG_BYTES (UINT64_C(64) << 10)
#define SERVICE_FILE_MAX_LOG_BYTES (UINT64_C(1) << 40)
#define SERVICE_FILE_MAX_PRIORITY  1000

/* An encoded specification must fit into a record, with a margin. */
#define SERVICE_FILE_MAX_SPEC_BYTES (64 * 1024)

/* What the specification does not show: whether the file has keys for which an image may have a default, and where
 * it has those that only the cluster can check. */
struct explicit_keys {
    bool stop_signal, data;
    struct pair ingress; /* see routes_position(); empty without that key */
};

struct service_file {
    const struct service_spec *specs; /* in the order of the file */
    uint32_t count;
    const struct explicit_keys *explicit_keys; /* one for each service */
};

/* The result is allocated in `mem`. Returns 0, SPEC_BAD with the reasons in `errors`, or a negative value if the
 * parser could not be created. */
int service_file_read(struct service_file *ret, struct bytes text, struct arena *mem,
                      struct spec_errors *errors);

struct yaml_node;

/* Like service_file_read(), for services embedded in another file and linked by `next`. *ret is unchanged if there
 * are errors. */
void service_file_read_nodes(struct service_file *ret, const struct yaml_node *services,
                             struct arena *mem, struct spec_errors *errors);

#endif
