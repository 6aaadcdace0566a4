# docs/openapi.yaml without its paths, which scripts/lint/openapi.py generates from the routes in proto/.
openapi: 3.1.0
info:
  title: Kith
  version: '1'
  description: Kith's own HTTP API, which every host serves. docs/reference/http-api.md explains it, with examples. Every JSON body may also be application/msgpack, and compressed with gzip or zstd. Processes on the same host may read without a token. Changes, logs and the environment in a service's specification need a token. A token with roles has the permissions of those roles (docs/guides/secure/rbac.md).
  license: {name: MIT, identifier: MIT}
servers:
- {url: 'http://127.0.0.1:5486/api/v1'}
security:
- {}
- token: []
- consul: []
components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    consul: {type: apiKey, in: header, name: X-Consul-Token}
  headers:
    X-Kith-Index:
      description: The value for the parameter `index`.
      schema: {type: integer}
    ETag:
      description: The value for If-None-Match.
      schema: {type: string}
    X-Kith-Age-Ms:
      description: The time since the daemon last confirmed that this data is current.
      schema: {type: integer}
  parameters:
    wait:
      name: wait
      in: query
      description: Block until the result differs from that at `index`, or for this long, such as 30s or 5m. The maximum is 10m.
      schema: {type: string}
    index:
      name: index
      in: query
      description: The X-Kith-Index of the previous response.
      schema: {type: string}
    known:
      name: If-None-Match
      in: header
      description: The ETag of the previous response. The status is 304 if nothing has changed.
      schema: {type: string}
    state:
      name: state
      in: query
      description: Filter by state (hosts, instances, commands), by health (endpoints) or by desired state (services).
      schema:
        type: array
        items: {type: string}
      explode: true
    label:
      name: label
      in: query
      description: Filter by tag or label, as KEY or KEY=VALUE. If repeated, all must match. Labels are the tags and meta of the item, its host and its service.
      schema:
        type: array
        items: {type: string}
      explode: true
    zone:
      name: zone
      in: query
      description: Short for label=zone=VALUE.
      schema: {type: string}
    version:
      name: version
      in: query
      description: Short for label=version=VALUE.
      schema: {type: string}
    limit:
      name: limit
      in: query
      description: The page size. Items are sorted by their keys.
      schema: {type: integer, minimum: 1, maximum: 10000}
    cursor:
      name: cursor
      in: query
      description: The X-Kith-Cursor of the previous page.
      schema: {type: string}
    fields:
      name: fields
      in: query
      description: A comma-separated list of the fields to return for each item.
      schema: {type: string}
    timeout:
      name: timeout
      in: query
      description: The timeout of the request. The default is 10s, and the maximum is 2m.
      schema: {type: string}
    id:
      name: id
      in: query
      description: An idempotency key, which is a ULID that the client creates. A repeated command with the same ID runs only once.
      schema: {$ref: '#/components/schemas/Ulid'}
    ack:
      name: ack
      in: query
      description: See the schema Ack.
      schema: {type: string}
    cascade:
      name: cascade
      in: query
      description: Also apply it to the services that depend on this one.
      schema: {type: boolean}
      allowEmptyValue: true
  responses:
    Error:
      description: The request failed.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Error'}
  schemas:
    Ulid: {type: string, pattern: '^[0-9A-HJKMNP-TV-Z]{26}$', description: 'A ULID: 26 characters of Crockford''s base32.'}
    BackupFile:
      type: object
      properties:
        name: {type: string}
        type: {type: string, description: 'file, dir or symlink, or another type of restic.'}
        mode: {type: string, description: In octal.}
        uid: {type: integer}
        gid: {type: integer}
        bytes: {type: integer}
        modified: {type: string, format: date-time}
    RetainedData:
      type: object
      properties:
        id: {type: string}
        name: {type: string, description: 'The volume, or SERVICE/SLOT. Empty if it is unknown.'}
        stack: {type: string}
        host: {type: string}
        reason: {type: string, enum: [superseded, failover, restore, standby]}
        time: {type: string, format: date-time}
        path: {type: string, description: Below DATA/data on the host.}
    Operation:
      type: object
      properties:
        id: {type: string}
        kind: {type: string, enum: [restore, recovery, drill, clone, rehearsal, reboot]}
        stack: {type: string}
        service: {type: string}
        state: {type: string, enum: [running, cleaning, failed, succeeded]}
        cancelled: {type: boolean, description: It was cancelled. Its state is then cleaning or failed.}
        started: {type: string, format: date-time}
        updated: {type: string, format: date-time}
        author: {type: string}
        host: {type: string, description: The host that coordinates it.}
        waiting_for: {type: string}
        error: {type: string}
        problem: {type: string, description: Set while it needs attention.}
        remedy: {type: string}
        log:
          type: array
          description: Its newest 64 lines. Empty in a list of operations.
          items: {type: object, properties: {level: {type: string, enum: [progress, result, error]}, text: {type: string}}}
        log_dropped: {type: integer, description: The number of earlier lines.}
        services:
          type: array
          description: The report of a rehearsal. Empty in a list of operations.
          items:
            type: object
            properties:
              name: {type: string}
              service: {type: string, description: The full name of its copy.}
              migration: {type: boolean}
              result: {type: string, enum: [pending, passed, failed]}
              duration_ms: {type: integer, description: How long a migration has run.}
              output: {type: string, description: Its last lines.}
    VolumeSnapshot:
      type: object
      properties:
        id: {type: string}
        time: {type: string, format: date-time}
        reason: {type: string, enum: [request, update, restore]}
        service: {type: string}
        version: {description: The ID of the version that last used the data.}
        state: {type: string, enum: [creating, ready, failed, removing, unavailable]}
        host: {type: string}
        volumes: {type: array, items: {type: string}}
        note: {type: string}
    Error:
      type: object
      description: The body of every response with a status of 400 or higher.
      properties:
        error:
          type: object
          properties:
            code: {type: string, description: A stable code for programs.}
            text: {type: string, description: 'The problem and the next step, for people.'}
          required: [code, text]
          additionalProperties: false
      required: [error]
      additionalProperties: false
    Limits:
      type: object
      description: The limits of one holder. 0 means unlimited.
      properties:
        requests: {type: integer}
        keys: {type: integer}
        bytes: {type: integer}
        services: {type: integer}
      additionalProperties: false
    Role:
      type: object
      properties:
        name: {type: string}
        label: {type: string, description: The name that Consul clients use.}
        includes: {type: array, items: {type: string}}
        rules:
          type: array
          items:
            type: object
            properties:
              may: {enum: [deny, see, read, write, run, grant]}
              'on': {type: string}
            required: [may, 'on']
            additionalProperties: false
        limits: {$ref: '#/components/schemas/Limits'}
        policy: {type: boolean, description: All policies of one token are evaluated as one role.}
        description: {type: string}
      required: [name, rules]
      additionalProperties: false
    Issuer:
      type: object
      properties:
        name: {type: string}
        url: {type: string}
        client: {type: string}
        scopes: {type: array, items: {type: string}}
        confidential: {type: boolean, description: 'In GET /login: the client has a secret, so only a host can redeem its codes.'}
        client_secret_from: {type: string, description: 'In GET /issuers: the name of the secret that holds the client secret.'}
        refreshes_keys: {type: boolean, description: 'In GET /issuers: hosts fetch new keys from the issuer.'}
      required: [name, url, client]
    Token:
      type: object
      properties:
        accessor: {type: string, description: The public identifier of the token. It is not a secret.}
        name: {type: string}
        roles: {type: array, items: {type: string}}
        expires: {type: [string, 'null'], format: date-time}
        revoked: {type: [string, 'null'], format: date-time}
        made: {type: [string, 'null'], format: date-time}
        made_by: {type: string}
        issuer: {type: string, description: The issuer of the login that created it.}
        description: {type: string}
        token: {type: string, description: The secret. It is returned only when the token is created.}
      required: [accessor, name, roles]
      additionalProperties: false
    Identity:
      type: object
      properties:
        name: {type: string}
        by: {enum: [token, key, socket, nothing]}
        accessor: {type: string}
        expires: {type: [string, 'null'], format: date-time}
        limits: {$ref: '#/components/schemas/Limits'}
        roles: {type: array, items: {$ref: '#/components/schemas/Role'}}
      required: [name, by, roles]
      additionalProperties: false
    Verdict:
      type: object
      properties:
        allowed: {type: boolean}
        role: {type: string, description: The role whose rule decided. Empty if no rule matches.}
        rule: {type: string}
        text: {type: string}
      required: [allowed, text]
      additionalProperties: false
    Member:
      type: object
      description: A host, as the lookup file has it.
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        name: {type: string}
        addr: {type: string}
        state:
          type: string
          enum: [alive, suspect, restarting, dead, left, unknown]
        incarnation: {type: integer}
        tags:
          type: object
          additionalProperties: {type: string}
      required: [id, name, addr, state, incarnation, tags]
      additionalProperties: false
    MemberInFull:
      type: object
      description: A host, as the responding host sees it.
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        name: {type: string}
        addr: {type: string}
        architecture: {type: string, description: 'As named in images, such as amd64 or arm64. Empty if the host runs an earlier release.'}
        state:
          type: string
          enum: [alive, suspect, restarting, dead, left, unknown]
        incarnation: {type: integer}
        tags:
          type: object
          additionalProperties: {type: string}
        instances: {type: integer}
        rtt_ms:
          type: [number, 'null']
          description: Measured by the responding host's probes. Null if it does not probe this host.
        rtt_estimate_ms:
          type: [number, 'null']
          description: Estimated from network coordinates.
        since:
          type: [string, 'null']
          format: date-time
        back_by:
          type: [string, 'null']
          format: date-time
          description: When a restarting host is expected back.
        drained:
          type: boolean
          description: The host gets no instance that can run elsewhere.
        missing:
          type: boolean
          description: The host has shut down without `kith host leave`, and is expected back.
        rebooting:
          type: boolean
          description: The host is missing because `kith host reboot` has shut it down, and still waits for it.
        reboot_required:
          type: boolean
          description: An installed update takes effect only after a reboot.
        rests_until:
          type: [string, 'null']
          format: date-time
          description: The end of its quarantine after too many failures. Until then it gets only instances that no other host can take.
        votes:
          type: boolean
          description: The host is a voter.
        started:
          type: [string, 'null']
          format: date-time
        capacity: {type: object, additionalProperties: true}
        version:
          type: string
          description: The version of its daemon. Empty if it does not report one.
        clock_off_ms:
          type: integer
          description: How far its clock is ahead of most other hosts. Negative if it is behind, and 0 if within 30 s.
        load: {type: object, additionalProperties: true}
        coord:
          type: [object, 'null']
          description: Its network coordinates, in microseconds. The distance between two hosts plus both heights estimates their round-trip time. Null while unknown.
          properties:
            x: {type: integer}
            y: {type: integer}
            z: {type: integer}
            height: {type: integer}
            error: {type: integer, description: 'The recent error of its estimates, in thousandths.'}
      required: [id, name, addr, state, incarnation, tags, instances, rtt_ms, rtt_estimate_ms, since, back_by, drained, rests_until, votes, started, version, clock_off_ms]
      additionalProperties: false
    History:
      type: object
      description: The metrics history of one host. It has no times or values if no series was requested.
      properties:
        node: {$ref: '#/components/schemas/Ulid'}
        node_name: {type: string}
        from_ms: {type: integer, description: The start of the first step.}
        step_ms: {type: integer}
        steps: {type: integer}
        series:
          type: array
          items:
            type: object
            properties:
              series: {type: string}
              unit: {type: string, enum: [count, percent, per_second, ms, bytes, bytes_per_second]}
              values:
                type: array
                description: One value for each step. Null is a gap.
                items:
                  type: [number, 'null']
              forecast: {$ref: '#/components/schemas/Forecast'}
              needs: {type: [number, 'null'], description: 'With `needs`, the recommended amount in the unit of the series. Null with less than a day of history.'}
              course: {type: string, description: 'With `needs`, the usage pattern: steady, daily, weekly, growing, bursty, irregular or new.'}
            required: [series, unit]
            additionalProperties: false
      required: [node, node_name, series]
      additionalProperties: false
    Forecast:
      type: object
      description: The forecast of a series. See docs/guides/operate/forecasting.md.
      properties:
        from_ms: {type: integer, description: When the forecast was computed.}
        minutes:
          type: array
          description: The values in 1, 5 and 15 minutes. Empty without recent measurements.
          items:
            type: object
            properties:
              ahead_s: {type: integer}
              value: {type: number}
              high: {type: number, description: The p90 of the forecast.}
            required: [ahead_s, value, high]
            additionalProperties: false
        hours_from_ms: {type: integer}
        hours: {type: array, description: The hourly means of the next 48 hours. Empty with less than a day of history., items: {type: number}}
        error: {type: [number, 'null'], description: 'The mean error of the one-minute forecast over the last day, relative to that of using the previous day''s value.'}
        covered: {type: [number, 'null'], description: The fraction of values that did not exceed `high`.}
        hours_error: {type: [number, 'null'], description: 'The same as `error`, for the last 48 hours.'}
      required: [from_ms, minutes, hours_from_ms, hours, error, covered, hours_error]
      additionalProperties: false
    Rtt:
      type: object
      description: The round-trip time between two hosts.
      properties:
        from: {$ref: '#/components/schemas/Ulid'}
        from_name: {type: string}
        to: {$ref: '#/components/schemas/Ulid'}
        to_name: {type: string}
        estimate_ms:
          type: [number, 'null']
        error:
          type: [number, 'null']
          description: The recent relative error of such estimates.
        measured_ms:
          type: [number, 'null']
      required: [from, from_name, to, to_name, estimate_ms, error, measured_ms]
      additionalProperties: false
    Info:
      type: object
      description: The responding host.
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        name: {type: string}
        cluster: {$ref: '#/components/schemas/Ulid'}
        version: {type: string}
        incarnation: {type: integer}
        members_alive: {type: integer}
        members_known: {type: integer}
        uptime_ms: {type: integer}
        rows: {type: integer}
        digest: {type: string, description: A checksum of all rows. It is equal on hosts that have the same state.}
        clock_ahead: {type: boolean, description: 'The clock is more than 30 s ahead, so this host refuses changes to services, counts and KV keys.'}
        clock_off_ms: {type: integer, description: 'How far the clock is ahead of most other hosts. Negative if it is behind, and 0 if within 30 s.'}
        counters: {$ref: '#/components/schemas/Counters'}
        topics:
          type: array
          items: {type: object, additionalProperties: true}
      required: [id, name, cluster, version, incarnation, members_alive, members_known, uptime_ms, rows, digest, clock_ahead, clock_off_ms, counters,
        topics]
      additionalProperties: false
    Status:
      type: object
      properties:
        ok: {type: boolean, description: No check has failed.}
        problems: {type: integer}
        warnings: {type: integer}
        checks:
          type: array
          items: {$ref: '#/components/schemas/Finding'}
      required: [ok, problems, warnings, checks]
      additionalProperties: false
    Finding:
      type: object
      properties:
        check: {type: string}
        result: {type: string, enum: [ok, skipped, warning, failed]}
        text: {type: string}
        advice: {type: string}
        subject: {type: string, description: 'The name of the host, service or volume. May be empty.'}
        duplicate: {type: boolean, description: An alert for the problem of another finding. It is not counted.}
      required: [check, result, text, advice, subject, duplicate]
      additionalProperties: false
    Counters:
      type: object
      description: The host's counters by name. See docs/reference/metrics.md.
      additionalProperties: {type: integer}
    Service:
      type: object
      description: A service that Kith runs (`count` and the following fields), that has endpoints (`endpoints` and the following fields), or both.
      properties:
        name: {type: string}
        id: {$ref: '#/components/schemas/Ulid'}
        count: {type: integer, description: The desired number of instances.}
        every_host: {type: boolean}
        running: {type: integer}
        healthy: {type: integer}
        desired: {type: string}
        coordinator:
          oneOf:
          - {$ref: '#/components/schemas/Ulid'}
          - {type: 'null'}
        coordinator_name: {type: string}
        image: {type: string, description: Empty if the service is not a container.}
        digest: {type: string, description: The digest of its image. Empty if the image is not pinned.}
        version: {oneOf: [{$ref: '#/components/schemas/Ulid'}, {type: 'null'}], description: The last command that changed it.}
        spec_id:
          oneOf:
          - {$ref: '#/components/schemas/Ulid'}
          - {type: 'null'}
        aliases:
          type: array
          items: {$ref: '#/components/schemas/Ulid'}
        held:
          type: array
          items: {type: string}
        condition:
          type: string
          description: One of healthy, completed, stopping, stopped, removing, degraded, down, misplaced, blocked, failed and scaled_to_zero.
        problem: {type: string, description: Why it is not at its count.}
        runs_in: {type: string, description: 'The cluster in which it is active, while this cluster is the standby.'}
        registered: {type: integer, description: The number of its instances that Kith did not start.}
        spec: {type: object, additionalProperties: true}
        mesh: {$ref: '#/components/schemas/Mesh'}
        endpoints: {type: integer, description: The number of endpoints that are not failing.}
        failing: {type: integer}
        tags:
          type: array
          items: {type: string}
        index: {type: integer, description: The index of its endpoints.}
      required: [name]
      additionalProperties: false
    Mesh:
      type: object
      description: The state of a service in the responding host's mesh proxy.
      properties:
        service: {type: string}
        address: {type: string, description: The address of the service on that host.}
        problem: {type: string, description: Why the service is unreachable on that host.}
        endpoints:
          type: array
          items:
            type: object
            properties:
              instance: {$ref: '#/components/schemas/Ulid'}
              addr: {type: string}
              port: {type: integer}
              weight: {type: integer, description: 'Its weight, relative to the other endpoints. With 0 it gets no new requests.'}
              latency_us: {type: integer, description: 'Its recent response time, or 0 if unknown.'}
              out_ms: {type: integer, description: 'How long it stays ejected after errors, or 0 if it is not ejected.'}
              outs: {type: integer, description: The number of its recent ejections.}
              limit: {type: integer, description: 'The maximum number of concurrent requests, or 0 for no limit.'}
            additionalProperties: false
        requests: {type: integer, description: The number of requests or connections since the mesh started.}
        errors: {type: integer}
        p50_us: {type: integer, description: 'The median latency of the last seconds, or 0 if there were no requests.'}
        p95_us: {type: integer}
        p99_us: {type: integer}
        panic: {type: boolean, description: 'More endpoints fail than may be ejected, so all of them get requests again.'}
        falls_back: {type: boolean, description: Its fallback serves the requests.}
        withdrawn: {type: string, description: 'A canary that no longer gets requests, and the reason.'}
        answers: {type: boolean, description: The proxy listens at the address.}
        withdrawn_trials: {type: integer, description: One bit for each canary that no longer gets requests.}
        does_well: {type: boolean, description: 'Its canary has had enough requests to be evaluated, and did no worse than the other instances.'}
        bad_version: {type: string, description: 'The version being rolled out, if its requests fail much more often than those of the previous version.'}
        load: {type: integer, description: 'With autoscaling by requests or latency: the load from that host, in thousandths of a fully busy instance.'}
        load_ceiling: {type: integer, description: 'The most that the load from all hosts can be, judged by the requests of that host, or 0 if unknown.'}
        bad_requests: {type: integer, description: The number of recent requests to that version.}
        bad_errors: {type: integer, description: The number of those requests that failed.}
      required: [service, address]
      additionalProperties: false
    Rollout:
      type: object
      description: The progress of a service towards its desired state.
      properties:
        service: {type: string}
        settled: {type: boolean, description: 'All desired instances run and are healthy, and no others run.'}
        wanted: {type: integer}
        well: {type: integer, description: 'Instances that are healthy or, without a health check, have run for min_up.'}
        changed: {type: integer, description: Healthy instances that have the current specification.}
        phase: {$ref: '#/components/schemas/Phase'}
        blocker: {$ref: '#/components/schemas/Blocker'}
        waits: {type: string, description: 'What the rollout waits for, while it is not settled.'}
        back: {type: string, description: Why the last applied version is not running. Empty if it is running.}
        versions:
          type: array
          description: The versions, newest first.
          items:
            type: object
            properties:
              id: {$ref: '#/components/schemas/Ulid'}
              at: {type: string, format: date-time}
              runs: {type: boolean, description: This is the desired version.}
              image: {type: string}
              digest: {type: string}
              state:
                type: string
                enum: [open, good, bad]
              why: {type: string}
            additionalProperties: false
      required: [service, settled, wanted, well, changed, waits, back, versions]
      additionalProperties: false
    Endpoint:
      type: object
      description: One address and port of a service.
      properties:
        instance: {$ref: '#/components/schemas/Ulid'}
        node: {$ref: '#/components/schemas/Ulid'}
        node_name: {type: string}
        addr: {type: string}
        port_name: {type: string}
        port: {type: integer}
        health:
          type: string
          enum: [passing, warning, critical]
        output: {type: string, description: The output of its health check.}
        weight: {type: integer}
        tags:
          type: array
          items: {type: string}
        meta:
          type: object
          additionalProperties: {type: string}
        registration: {type: string, description: 'The name of its registration, if Kith did not start it.'}
        by_host: {type: boolean, description: Its health follows the checks of its host.}
        checks:
          type: array
          description: The checks of a registration that has several. Its health and output are those of the worst check.
          items: {$ref: '#/components/schemas/RegistrationCheck'}
      required: [instance, node, node_name, addr, port_name, port, health, output, weight, tags, meta, registration]
      additionalProperties: false
    RegistrationCheck:
      type: object
      description: One of the checks of a registration.
      properties:
        id: {type: string, maxLength: 160, description: Unique on its host.}
        name: {type: string, maxLength: 128}
        notes: {type: string, maxLength: 255}
        ttl_ms: {type: integer, description: The check becomes critical without a report within this time.}
        reap_ms: {type: integer, description: The registration is removed after the check has been critical for this long.}
        health:
          type: string
          enum: [passing, warning, critical]
        output: {type: string, maxLength: 512}
      required: [id]
      additionalProperties: false
    Instance:
      type: object
      description: An instance of a service.
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        service: {type: string}
        node: {$ref: '#/components/schemas/Ulid'}
        node_name: {type: string}
        node_state:
          type: string
          enum: [alive, suspect, dead, left, unknown]
        state: {type: string}
        health:
          type: string
          enum: [healthy, unhealthy, unknown]
        addr: {type: string}
        ports:
          type: object
          additionalProperties: {type: integer}
        pid: {type: integer}
        restarts: {type: integer}
        slot: {type: string}
        started:
          type: [string, 'null']
          format: date-time
        epoch: {type: integer}
        fence: {type: integer, description: 'Its fencing token if the service has `partition: quorum`, and otherwise 0.'}
        waits:
          type: array
          items: {type: string}
        reason: {type: string}
      required: [id, service, node, node_name, node_state, state, health, addr, ports, pid, restarts, slot, started, epoch, fence, waits, reason]
      additionalProperties: false
    CheckResult:
      type: object
      description: The result of a health check.
      properties:
        instance: {$ref: '#/components/schemas/Ulid'}
        service: {type: string}
        node: {$ref: '#/components/schemas/Ulid'}
        node_name: {type: string}
        ok:
          type: [boolean, 'null']
          description: Null if the check could not run.
        state: {type: string, description: The state of the instance after this result.}
        took_ms: {type: [number, 'null']}
        shared: {type: boolean, description: The check was already in progress.}
        output: {type: string}
        problem: {type: string, description: Why the check could not run.}
      required: [instance, service, node, node_name, ok, state, took_ms, shared, output, problem]
      additionalProperties: false
    Log:
      type: object
      description: A part of an instance's log. Bytes that are not text are replaced.
      properties:
        instance: {$ref: '#/components/schemas/Ulid'}
        offset: {type: integer, description: The offset of its first byte.}
        next: {type: integer, description: The offset at which to continue reading.}
        text: {type: string}
      required: [instance, offset, next, text]
      additionalProperties: false
    StoredLogs:
      type: object
      description: The stored outputs of a service, the most recent first.
      properties:
        logs:
          type: array
          items:
            type: object
            properties:
              instance: {$ref: '#/components/schemas/Ulid'}
              service: {type: string}
              slot: {type: string}
              node: {$ref: '#/components/schemas/Ulid'}
              node_name: {type: string}
              first: {type: string, format: date-time, description: The time of the oldest retained output.}
              last: {type: string, format: date-time, description: The time of the newest.}
              bytes: {type: integer}
              running: {type: boolean}
            required: [instance, service, slot, node, node_name, first, last, bytes, running]
            additionalProperties: false
        omitted: {type: integer, description: The number of older ones that did not fit.}
        missing:
          type: array
          description: Up to 32 hosts that could not be searched.
          items:
            type: object
            properties:
              node_name: {type: string}
              reason: {type: string}
            required: [node_name, reason]
            additionalProperties: false
        missing_hosts: {type: integer, description: The number of all such hosts.}
      required: [logs, omitted, missing, missing_hosts]
      additionalProperties: false
    LogLines:
      type: object
      description: One page of a search of an instance's output.
      properties:
        instance: {$ref: '#/components/schemas/Ulid'}
        offset: {type: integer, description: Where the searched range begins.}
        next: {type: integer, description: Where it ends.}
        more: {type: boolean, description: The search has not reached its end.}
        lines:
          type: array
          items:
            type: object
            properties:
              time: {type: string, format: date-time}
              stream: {type: string, enum: [stdout, stderr, kith, combined]}
              text: {type: string, description: The line without its newline. For a gap it says what is missing.}
              offset: {type: integer}
              partial: {type: boolean, description: The line does not end here.}
              gap: {type: string, enum: [expired, unwritten]}
              bytes: {type: integer, description: The size of a gap.}
            required: [time, stream, text, offset]
            additionalProperties: false
      required: [instance, offset, next, more, lines]
      additionalProperties: false
    GraphVersion:
      type: object
      description: The graph after one change. It has no command if a service was rolled back automatically.
      properties:
        version: {type: integer}
        at: {type: string}
        command: {type: [string, 'null']}
        edges: {type: integer}
        added: {type: integer}
        removed: {type: integer}
        changed: {type: integer}
        services: {type: array, items: {type: string}}
      required: [version, at, command, edges, added, removed, changed, services]
      additionalProperties: false
    EdgeChange:
      type: object
      description: An edge that was added, was removed or changed its kind.
      properties:
        change: {type: string, enum: [added, removed, changed]}
        from: {type: string}
        to: {type: string}
        before: {type: string, enum: [none, wants, needs, needs_wait, needs_restart, needs_stop]}
        after: {type: string, enum: [none, wants, needs, needs_wait, needs_restart, needs_stop]}
        command: {type: [string, 'null']}
      required: [change, from, to, before, after, command]
      additionalProperties: false
    GraphDiff:
      type: object
      description: The differences between two versions of the graph.
      properties:
        from_version: {type: integer}
        to_version: {type: integer}
        changes: {type: array, items: {$ref: '#/components/schemas/EdgeChange'}}
      required: [from_version, to_version, changes]
      additionalProperties: false
    Impact:
      type: object
      description: A service that the loss affects.
      properties:
        service: {type: string}
        effect: {type: string, enum: [degrades, restarts, waits, stops, down]}
        through: {type: string}
        why: {type: string}
      required: [service, effect, through, why]
      additionalProperties: false
    HealthPart:
      type: object
      description: One component of a health score.
      properties:
        name: {type: string}
        points: {type: integer}
        of: {type: integer}
        why: {type: string}
      required: [name, points, of, why]
      additionalProperties: false
    HealthItem:
      type: object
      description: A host, service or instance that belongs to the requested object.
      properties:
        kind: {type: string, enum: [cluster, host, service, instance]}
        name: {type: string}
        state: {type: string, enum: [idle, healthy, degraded, down]}
        score: {type: [integer, 'null']}
        why: {type: string}
      required: [kind, name, state, score, why]
      additionalProperties: false
    Uptime:
      type: object
      description: The part of a time window in which an instance was ready.
      properties:
        window_ms: {type: integer}
        ready_percent: {type: [number, 'null']}
        ready_ms: {type: integer}
        observed_ms: {type: integer}
      required: [window_ms, ready_percent, ready_ms, observed_ms]
      additionalProperties: false
    CheckRecord:
      type: object
      description: The result of a past check.
      properties:
        at: {type: string}
        check: {type: string, enum: [readiness, startup, liveness]}
        ok: {type: boolean}
        took_ms: {type: [number, 'null']}
        output: {type: string}
      required: [at, check, ok, took_ms, output]
      additionalProperties: false
    Health:
      type: object
      description: A health score from 0 to 100, with its components.
      properties:
        kind: {type: string, enum: [cluster, host, service, instance]}
        name: {type: string}
        state: {type: string, enum: [idle, healthy, degraded, down]}
        score: {type: [integer, 'null']}
        items_left_out: {type: integer}
        parts: {type: array, items: {$ref: '#/components/schemas/HealthPart'}}
        items: {type: array, items: {$ref: '#/components/schemas/HealthItem'}}
        uptime: {type: array, items: {$ref: '#/components/schemas/Uptime'}}
        results: {type: array, items: {$ref: '#/components/schemas/CheckRecord'}}
      required: [kind, name, state, score, parts, items, uptime, results]
      additionalProperties: false
    Graph:
      type: object
      description: The dependency graph of the services.
      properties:
        nodes:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              layer: {type: integer, description: Layer 0 has no dependencies.}
              healthy: {type: integer}
              count: {type: integer}
            required: [name, layer, healthy, count]
            additionalProperties: false
        edges:
          type: array
          items:
            type: object
            properties:
              from: {type: string}
              kind:
                type: string
                enum: [needs, wants, depends_on]
              to: {type: string}
              held: {type: boolean, description: 'The edge is ignored, because it would create a cycle.'}
              missing: {type: boolean}
              on_loss: {type: string, enum: [ignore, wait, restart, stop]}
              why: {type: string, description: The cycle that an ignored edge would create.}
            required: [from, kind, to, held, missing]
            additionalProperties: false
        traffic:
          type: array
          description: The measured traffic of the last five minutes, largest first.
          items:
            type: object
            properties:
              from: {type: string, description: The service that opened the connections.}
              to: {type: string}
              bytes: {type: integer, description: In both directions.}
              bytes_per_second: {type: integer}
              cross_host_percent: {type: integer, description: The share of the pairs of instances that are on different hosts.}
              estimated: {type: boolean, description: Several callers on one host share a mesh address.}
            required: [from, to, bytes, bytes_per_second, cross_host_percent, estimated]
            additionalProperties: false
      required: [nodes, edges, traffic]
      additionalProperties: false
    PlacementAdvice:
      type: object
      description: The moves that would reduce the traffic between hosts.
      properties:
        total_bytes_per_second: {type: integer}
        cross_host_bytes_per_second: {type: integer}
        saved_bytes_per_second: {type: integer}
        moves:
          type: array
          description: In the order in which to make them.
          items:
            type: object
            properties:
              service: {type: string}
              slot: {type: integer}
              from: {type: string}
              to: {type: string}
              saved_bytes_per_second: {type: integer, description: Not positive for a move that prepares a later one.}
              stops_first: {type: boolean, description: The instance stops before its successor starts.}
              has_data: {type: boolean}
              data_bytes: {type: integer, description: The size of its volumes. 0 if that is unknown.}
              automatic: {type: boolean, description: Kith makes this move itself.}
            required: [service, slot, from, to, saved_bytes_per_second, stops_first, has_data, data_bytes, automatic]
            additionalProperties: false
      required: [total_bytes_per_second, cross_host_bytes_per_second, saved_bytes_per_second, moves]
      additionalProperties: false
    Why:
      type: object
      description: A chain of reasons, starting with the most general one.
      properties:
        lines:
          type: array
          items: {type: string}
      required: [lines]
      additionalProperties: false
    Blame:
      type: object
      description: One change of a service.
      properties:
        at: {type: [string, 'null'], format: date-time}
        command: {oneOf: [{$ref: '#/components/schemas/Ulid'}, {type: 'null'}]}
        by: {type: string, description: 'A person, or scaling, healing, rollback or placement.'}
        kind: {type: string}
        cause: {oneOf: [{$ref: '#/components/schemas/Ulid'}, {type: 'null'}]}
        chain: {type: array, items: {type: string}, description: 'The chain of causes, starting with the direct one.'}
        what: {type: string}
    Reference:
      type: object
      description: One reference to a service.
      properties:
        from: {type: string}
        key: {type: string}
        name: {type: string}
        state: {type: string, enum: [resolved, renamed, missing]}
        to: {type: string}
        id: {oneOf: [{$ref: '#/components/schemas/Ulid'}, {type: 'null'}]}
        nearest: {type: string}
    Table:
      type: object
      properties:
        table: {type: string}
        rows: {type: integer}
        bytes: {type: integer}
        stale: {type: integer}
    Stale:
      type: object
      properties:
        table: {type: string}
        subject: {type: string}
        rows: {type: integer}
        why: {type: string}
        remedy: {type: string}
    Command:
      type: object
      description: A command that changed the cluster, and its outcome.
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        kind: {type: string}
        state:
          type: string
          enum: [proposed, accepted, running, done, failed, rejected, expired]
        author: {type: string}
        at:
          type: [string, 'null']
          format: date-time
        cause:
          oneOf:
          - {$ref: '#/components/schemas/Ulid'}
          - {type: 'null'}
        depends: {type: array, items: {$ref: '#/components/schemas/Ulid'}}
        trace: {type: string, description: 'The trace ID from its traceparent header, if it had one.'}
        args:
          type: object
          additionalProperties: {type: string}
        steps:
          type: array
          description: The steps of a batch, if it was requested by ID.
          items:
            type: object
            properties:
              id: {$ref: '#/components/schemas/Ulid'}
              name: {type: string}
              state: {type: string}
              why: {type: string}
        history:
          type: array
          items:
            type: object
            properties:
              state: {type: string}
              at:
                type: [string, 'null']
                format: date-time
              node:
                oneOf:
                - {$ref: '#/components/schemas/Ulid'}
                - {type: 'null'}
              node_name: {type: string}
              why: {type: string}
            required: [state, at, node, node_name, why]
            additionalProperties: false
      required: [id, kind, state, author, at, cause, args, history]
      additionalProperties: false
    Accepted:
      type: object
      description: A command that is on disk, and takes effect asynchronously.
      properties:
        command: {$ref: '#/components/schemas/Ulid'}
        text: {type: string, description: 'A description of its effect, for people.'}
      required: [command, text]
      additionalProperties: false
    Conflict:
      type: object
      description: A value that a concurrent write has overwritten.
      properties:
        id: {type: string, description: 16 hexadecimal digits.}
        table: {type: string}
        about: {type: string}
        lost: {type: string}
        lost_by: {type: string}
        lost_at:
          type: [string, 'null']
          format: date-time
        held: {type: string}
        held_by: {type: string}
        held_at:
          type: [string, 'null']
          format: date-time
        noticed:
          type: [string, 'null']
          format: date-time
        can_undo: {type: boolean}
      required: [id, table, about, lost, lost_by, lost_at, held, held_by, held_at, noticed, can_undo]
      additionalProperties: false
    VolumeCopy:
      type: object
      properties:
        host: {type: string}
        up: {type: boolean}
        time: {type: [string, 'null'], format: date-time, description: The time of the standby's copy. Null if it has none.}
        age_ms: {type: [integer, 'null']}
        error: {type: string}
        verified: {type: [string, 'null'], format: date-time, description: When the copy was last found sound.}
        verifying: {type: boolean, description: A requested verification has no result yet.}
    Volume:
      type: object
      description: A named volume.
      properties:
        name: {type: string}
        id: {type: string}
        stack: {type: string}
        host: {type: string}
        state: {type: string, enum: [creating, ready, copying, stopping, stopped, starting, removing, converting, switching, unavailable]}
        target: {type: string, description: The host that it is moving to.}
        bytes: {type: integer, description: Its size on disk at the last measurement.}
        limit_bytes: {type: integer, description: 'The lowest size limit that one of its services sets, or 0.'}
        backup: {type: [string, 'null'], format: date-time, description: The time of its last backup.}
        services: {type: array, items: {type: string}, description: The services that mount it.}
        note: {type: string, description: Why the last move or creation failed.}
        copies:
          type: array
          description: Its standby copies.
          items: {$ref: '#/components/schemas/VolumeCopy'}
        realm_copy: {$ref: '#/components/schemas/VolumeCopy', description: Its copy in a standby cluster. `host` is the name of the bridge.}
        copies_wanted: {type: integer}
        failover: {type: string, enum: [automatic, manual, ''], description: Empty without standby copies.}
        sync:
          type: object
          description: Only for a database that has `data.sync` and copies.
          properties:
            protected: {type: boolean, description: A live standby has every acknowledged commit.}
            standby: {type: string}
            reason: {type: string, description: Why it is unprotected.}
        aside: {type: array, items: {type: string}, description: The hosts that retain data from before a failover.}
        lost_writes:
          type: array
          description: The failovers whose lost writes nobody has acknowledged, oldest first.
          items:
            type: object
            properties:
              host: {type: string, description: The host that accepted the writes.}
              from: {type: [string, 'null'], format: date-time, description: Null if it is unknown.}
              until: {type: string, format: date-time}
              retained: {type: [string, 'null'], description: The ID of the retained data that have the writes.}
              text: {type: string}
        fallback: {type: array, items: {type: string}, description: 'The hosts that keep it without btrfs, each as `HOST: REASON`.'}
        problem: {type: string, description: Why it has less protection than its services request. Empty if it has enough.}
      required: [name, id, stack, host, state, target, bytes, services, note]
      additionalProperties: false
    PublishedPort:
      type: object
      description: One entry of a service's `network.publish`.
      properties:
        service: {type: string}
        stack: {type: string}
        hosts: {type: string, enum: [all, local]}
        address: {type: string}
        port: {type: [string, 'null'], description: A host port or a range. Null if none is free.}
        inside: {type: string, description: A container port or a range.}
        protocol: {type: string, enum: [tcp, udp]}
        service_address: {type: string}
        problem: {type: string, description: 'The hosts on which the port is unavailable, and the cause.'}
    Job:
      type: object
      description: A job and one of its runs. The fields of the run are null if there is none.
      properties:
        service: {type: string}
        when: {type: string, description: 'A cron expression with its time zone, every TIME, once or manual.'}
        desired: {type: string}
        next:
          type: [string, 'null']
          format: date-time
        last:
          type: [string, 'null']
          format: date-time
          description: The time for which the run was scheduled.
        result:
          type: [string, 'null']
          enum: [ok, failed, runs, waits, stopped, lost, null]
        exit_status:
          type: [integer, 'null']
          description: The exit status, or the negated number of the signal.
        host: {type: [string, 'null']}
        started:
          type: [string, 'null']
          format: date-time
        ended:
          type: [string, 'null']
          format: date-time
        id: {type: [string, 'null'], description: The ID of the run's instance.}
        reason: {type: string}
      required: [service, when, desired, next, last, result, exit_status, host, started, ended, id, reason]
      additionalProperties: false
    JobBegun:
      type: object
      properties:
        id: {type: string, description: The ID of the run's instance.}
        service: {type: string}
      required: [id, service]
      additionalProperties: false
    Data:
      type: object
      description: The data directory of a slot on a host.
      properties:
        service: {type: string}
        slot: {type: string}
        node_name: {type: string}
        node: {type: string}
        node_state: {type: string}
        current: {type: boolean, description: This is the data that the slot uses.}
        began: {type: string, format: date-time}
        aside_since:
          type: [string, 'null']
          format: date-time
          description: Since when the data has been retained after the slot continued without it.
        lineage: {type: string, description: A ULID.}
        note: {type: string, description: 'During a transfer to that host, its progress or its error.'}
      required: [service, slot, node_name, node, node_state, current, began, aside_since, lineage, note]
      additionalProperties: false
    Event:
      type: object
      description: The events that the responding host has observed.
      properties:
        position: {type: integer}
        at:
          type: [string, 'null']
          format: date-time
        what: {type: string}
        subject: {type: string}
        text: {type: string}
      required: [position, at, what, subject, text]
      additionalProperties: false
    Alert:
      type: object
      properties:
        id: {type: string, description: 16 hexadecimal digits. The ID `more` stands for all alerts that are only counted.}
        severity: {type: string, enum: [warning, critical]}
        state: {type: string, enum: [open, acknowledged, silenced, over]}
        rule: {type: string}
        subject: {type: string, description: 'A host, a service, or SERVICE/SLOT.'}
        since: {type: string, format: date-time}
        until: {type: [string, 'null'], format: date-time, description: Null while the alert is firing.}
        text: {type: string, description: The problem.}
        advice: {type: string, description: The recommended action.}
        acknowledged_by: {type: string}
        silenced_until: {type: [string, 'null'], format: date-time}
        series: {type: string, description: The metric that the alert is about.}
      required: [id, severity, state, rule, subject, since, until, text, advice, acknowledged_by, silenced_until, series]
      additionalProperties: false
    Silence:
      type: object
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        what: {type: string}
        until: {type: string, format: date-time}
        by: {type: string}
        why: {type: string}
      required: [id, what, until, by, why]
      additionalProperties: false
    AlertRule:
      type: object
      properties:
        name: {type: string}
        severity: {type: string, enum: [warning, critical]}
        'off': {type: boolean}
        when: {type: string}
        says: {type: string}
        advice: {type: string}
      required: [name, severity, 'off', when, says, advice]
      additionalProperties: false
    Heal:
      type: object
      properties:
        id: {type: string}
        subject: {type: string, description: 'SERVICE/SLOT, or a host.'}
        state: {type: string, enum: [working, mended, passed, failed, held]}
        flow: {type: string}
        since: {type: string, format: date-time}
        until: {type: [string, 'null'], format: date-time}
        text: {type: string, description: The problem that triggered the remediation.}
        tried: {type: array, items: {type: string}}
      required: [id, subject, state, flow, since, until, text, tried]
      additionalProperties: false
    Flag:
      type: object
      properties:
        name: {type: string}
        type: {enum: [bool, int, float, string, object]}
        value: {}
        rules:
          type: array
          items:
            type: object
            properties:
              value: {}
              users: {type: array, items: {type: string}}
              services: {type: array, items: {type: string}}
              hosts: {type: array, items: {type: string}}
              percent: {type: number}
              from: {type: string}
              until: {type: string}
            required: [value]
            additionalProperties: false
        trial:
          type: [object, 'null']
          properties:
            kind: {enum: [rollout, experiment]}
            state: {enum: [running, complete, withdrawn]}
            percent: {type: number}
            since: {type: string}
            why: {type: string}
            arms: {type: array, items: {$ref: '#/components/schemas/FlagArm'}}
          additionalProperties: false
        changed: {type: string}
        by: {type: [string, 'null']}
        about: {type: string}
      required: [name, type, value, rules, trial, changed, by, about]
      additionalProperties: false
    FlagArm:
      type: object
      properties:
        value: {}
        requests: {type: integer}
        errors: {type: integer}
        p50_ms: {type: [number, 'null']}
        p95_ms: {type: [number, 'null']}
        scores: {type: integer}
        mean: {type: [number, 'null']}
        outcome:
          description: The difference between this arm's mean and that of the first arm, with its 95 % confidence interval.
          type: [object, 'null']
          properties:
            difference: {type: number}
            low: {type: number}
            high: {type: number}
      additionalProperties: false
    FlagValue:
      type: object
      properties:
        key: {type: string}
        value: {}
        reason: {enum: [STATIC, DEFAULT, TARGETING_MATCH, SPLIT, UNKNOWN]}
        variant: {type: string}
      required: [key, value, reason, variant]
      additionalProperties: false
    FlagReport:
      type: object
      properties:
        user: {type: string}
        service: {type: string}
        failed: {type: boolean}
        took_ms: {type: number}
        score: {type: number}
      required: [user]
      additionalProperties: false
    HealFlow:
      type: object
      properties:
        name: {type: string}
        'off': {type: boolean}
        when: {type: [string, 'null']}
        steps: {type: string}
        budget: {type: [string, 'null']}
      required: [name, 'off', when, steps, budget]
      additionalProperties: false
    Session:
      type: object
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        name: {type: string}
        node: {$ref: '#/components/schemas/Ulid'}
        node_name: {type: string, description: The host that is responsible for the session.}
        ttl_ms: {type: integer, description: 'The time within which it must be renewed, or 0 if it does not expire.'}
        delay_ms: {type: integer, description: How long its locks stay unavailable after it has ended.}
        deletes: {type: boolean, description: Its KV keys are deleted when it ends.}
        unwatched: {type: boolean, description: It survives the death of its host.}
        opened: {type: string, format: date-time}
        locks: {type: integer, description: The number of KV keys that it has locked.}
        keys: {type: array, items: {type: string}, description: Up to 16 of those keys.}
      required: [id, name, node, node_name, ttl_ms, delay_ms, deletes, unwatched, opened, locks, keys]
      additionalProperties: false
    EndedSession:
      type: object
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        node: {$ref: '#/components/schemas/Ulid'}
      required: [id, node]
      additionalProperties: false
    Registered:
      type: object
      description: A registration that is on disk.
      properties:
        instance: {$ref: '#/components/schemas/Ulid'}
        name: {type: string, description: The name with which to update or remove it.}
        text: {type: string}
      required: [instance, name, text]
      additionalProperties: false
    Bridge:
      type: object
      description: A connection between this cluster and another one.
      properties:
        name: {type: string, description: The local name of the other cluster.}
        state: {type: string, enum: [invited, joining, up, down, refused]}
        since: {type: string, format: date-time}
        services: {type: array, items: {type: string}, description: 'The services of the other cluster, by their names for lookups here.'}
        exports: {type: array, items: {type: string}, description: The services that are exported to the other cluster.}
        carriers: {type: array, items: {type: string}, description: The hosts that are connected to the other cluster.}
        gateways: {type: array, items: {type: string}, description: The gateways of the other cluster.}
        cluster: {$ref: '#/components/schemas/Ulid'}
        keys: {type: array, items: {type: string}, description: The prefixes of the KV keys that the other cluster may read.}
        topics: {type: array, items: {type: string}, description: The patterns of the topics that it may receive.}
        streams: {type: array, items: {type: string}, description: The streams that it has copies of.}
        queues: {type: array, items: {type: string}, description: The queues that it may send to.}
        place: {type: string, description: 'The location of the other cluster, such as EU/DE. Empty if it declares none.'}
        held: {type: array, items: {type: string}, description: 'Exported services that a data residency rule blocks, as SERVICE (RULE).'}
        why: {type: string, description: The reason that the other cluster gave for a refusal.}
      required: [name, state, since, services, exports, carriers, gateways, cluster, keys, topics, streams, queues, place, held, why]
    Realm:
      type: object
      description: A group of services and KV keys that is active in one cluster, with another cluster as its standby.
      properties:
        name: {type: string}
        state: {type: string, enum: [standby, active, stopping, fetching, asked, offered, outvoted], description: The role of this cluster for the realm.}
        with: {type: string, description: The other cluster.}
        equal: {type: boolean, description: Both clusters have the same definitions and keys.}
        since: {type: [string, 'null'], format: date-time, description: Since when that has been so.}
        services: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
        keys: {type: array, items: {type: string}, description: Key prefixes.}
        queues: {type: array, items: {type: string}, description: The names of queues of the message bus.}
        roles: {type: array, items: {type: string}, description: The names of the replicated roles.}
        why: {type: string, description: Why it is not being replicated.}
        auto: {type: string, description: The third cluster that votes on which is active. Empty if failover is manual.}
        drill: {type: string, description: The result of the last failover test.}
        drilled: {type: [string, 'null'], format: date-time, description: When that test started.}
        volumes: {type: array, items: {type: string}, description: The volumes that the standby cluster has a copy of.}
        every_ms: {type: integer, description: The interval between two passes of a volume. 0 if only definitions are copied.}
        data_age_ms: {type: integer, description: The age of the oldest copy of a volume. 0 if there is none.}
        missing: {type: array, items: {type: string}, description: The first obstacles to a takeover.}
        starting: {type: array, items: {type: string}, description: The first services that lack healthy instances in this cluster.}
      required: [name, state, with, equal, since, services, keys, queues, why, auto, drill, drilled]
    UserKey:
      type: object
      description: The key of a person or an application.
      properties:
        name: {type: string}
        id: {$ref: '#/components/schemas/Ulid'}
        kind: {type: string, enum: [operator, client]}
        first_used: {type: [string, 'null'], format: date-time}
        revoked: {type: boolean}
        join_token: {$ref: '#/components/schemas/Ulid'}
      required: [name, id, kind, first_used, revoked, join_token]
    Rotation:
      type: object
      description: The state of the cluster's keys.
      properties:
        rotations: {type: integer, description: The number of rotations.}
        latest: {type: [string, 'null'], format: date-time, description: The time of the last rotation.}
        hosts: {type: integer, description: The hosts that have the latest keys.}
        behind: {type: array, items: {type: string}, description: The names of the hosts that lack them.}
      required: [rotations, latest, hosts, behind]
    Deploy:
      type: object
      description: The effects of a deploy. A dry run has no command.
      properties:
        command: {$ref: '#/components/schemas/Ulid'}
        text: {type: string}
        plan:
          type: array
          items:
            type: object
            properties:
              service: {type: string}
              action: {type: string, enum: [unchanged, create, update, start, orphan, remove]}
              changes: {type: array, items: {type: string}, description: 'The names of the changed fields and variables, never their values.'}
              overlaps: {type: boolean, description: 'Two versions of a third-party image will run at the same time, and the file sets no order.'}
            required: [service, action]
        notes: {type: array, items: {type: string}, description: 'Warnings, such as unset variables, and services that cannot fail over.'}
        needs_rehearsal: {type: boolean, description: The release is refused until it has passed a rehearsal.}
        rehearsal: {$ref: '#/components/schemas/Operation'}
      required: [plan, notes]
      additionalProperties: false
    Release:
      type: object
      description: One deploy of a stack.
      properties:
        release: {type: string, description: 'Its number, with a suffix such as .2 if a partition has repeated it.'}
        id: {$ref: '#/components/schemas/Ulid'}
        state: {type: string, enum: [migrating, rolling, live, replaced, superseded, failing, failed, cancelled]}
        created: {type: string, format: date-time}
        ended: {type: [string, 'null'], format: date-time}
        by: {type: string}
        commit: {type: string}
        description: {type: string}
        drift: {type: array, items: {type: string}, description: The services that differ from the live release.}
        blocker: {$ref: '#/components/schemas/Blocker'}
        changes:
          type: array
          items:
            type: object
            properties:
              service: {type: string}
              changes: {type: array, items: {type: string}, description: Settings and variables appear without their values.}
        omitted_changes: {type: integer, description: The number of further changes that were too many to record.}
        failure: {type: [string, 'null']}
        services:
          type: array
          description: Empty in a list of releases.
          items:
            type: object
            properties:
              name: {type: string, description: The name within the stack.}
              service: {type: string, description: The full name of the service.}
              role: {type: string, enum: [deployed, migration, skipped, untouched, removed]}
              changed: {type: boolean}
              version: {$ref: '#/components/schemas/Ulid'}
              image: {type: string}
              digest: {type: string}
              replicas: {type: integer}
              drift: {type: string}
    Phase:
      type: string
      description: 'How far a service has come: progressing, blocked, failed or complete.'
    Blocker:
      type: string
      description: 'What keeps a service from its version, such as unschedulable or crash_loop; or none. Later versions may add values.'
    Variables:
      type: object
      properties:
        revision: {type: string, description: It changes with every edit.}
        variables:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              plain: {type: boolean}
              value: {type: [string, 'null'], description: It is null for a secret.}
              set: {type: string, format: date-time}
              by: {type: string}
              pending: {type: boolean, description: The release that should run was made without this value.}
              conflict: {type: boolean, description: It has replaced a concurrent edit on another host.}
              reverted_release: {type: integer, description: A release with this value that has failed or was rolled back; or 0.}
            required: [name, plain, pending, conflict]
      required: [revision, variables]
    VariableChanges:
      type: object
      properties:
        set:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              value: {type: string}
              plain: {type: boolean, description: 'It is no secret, and may be used anywhere in the file.'}
            required: [name]
        remove: {type: array, items: {type: string}}
        from: {type: string, description: Also set the variables of this stack that are missing. It needs `run` on that stack too.}
        revision: {type: string, description: The response is 409 unless the variables still have this revision.}
    Source:
      type: object
      properties:
        release: {type: integer}
        revision: {type: string, description: For the redeploy of an edited file.}
        drift: {type: string, description: What a redeploy would undo. Empty if nothing.}
        files:
          type: array
          description: The Compose files in the order of merging.
          items:
            type: object
            properties:
              path: {type: string}
              compose: {type: string}
            required: [path, compose]
      required: [release, revision, drift, files]
    Redeploy:
      type: object
      properties:
        compose: {type: string, description: The new text of one Compose file. It needs `revision`.}
        path: {type: string, description: Which file that is. The default is the first.}
        revision: {type: string, description: The response is 409 unless the source still has this revision.}
        pull: {type: boolean, description: Resolve the tags of registries again.}
        force: {type: boolean, description: Deploy despite `drift`.}
        remove_orphans: {type: boolean}
        rehearse: {type: boolean, description: Start a rehearsal instead of the release.}
        skip_rehearsal: {type: boolean, description: Deploy without the rehearsal that the stack requires.}
        dry_run: {type: boolean, description: 'Return the plan, and change nothing.'}
      additionalProperties: false
    UpdateSchedule:
      type: object
      properties:
        cron: {type: string, description: A crontab schedule in UTC.}
        every_ms: {type: integer}
        services: {type: array, items: {type: string}, description: Only the images of these services. The default is all.}
    ReleaseRollback:
      type: object
      properties:
        release: {type: string, description: A number or an ID. The default is the last successful release before the newest change.}
        keep: {type: array, items: {type: string}, description: Services that stay as they are.}
        downgrade: {type: boolean, description: Data services may return to an earlier image.}
        with_data: {type: boolean, description: Volumes with snapshots return to what that release left.}
        user: {type: string, description: The unverified author of the release. The name of a token takes precedence.}
    Stack:
      type: object
      description: A named set of services that are deployed together.
      properties:
        name: {type: string}
        id: {$ref: '#/components/schemas/Ulid'}
        deployed: {type: string, format: date-time}
        by: {type: string, description: Who deployed it last.}
        release: {type: integer, description: The number of its newest release. 0 if it has none.}
        release_withdrawn: {type: boolean, description: That release has failed or was cancelled.}
        auto_update:
          type: [object, 'null']
          description: Its scheduled image updates.
          properties:
            schedule: {$ref: '#/components/schemas/UpdateSchedule'}
            checked: {type: [string, 'null'], format: date-time}
            next: {type: [string, 'null'], format: date-time}
            problem: {type: string, description: Why the last check has left an image as it is.}
        drill:
          type: [object, 'null']
          description: Its restore drills.
          properties:
            tried: {type: [string, 'null'], format: date-time, description: When the last one ended.}
            error: {type: string, description: Why that one has failed. Empty if it has passed.}
            passed: {type: [string, 'null'], format: date-time}
            duration_ms: {type: integer, description: How long the last one that has passed took.}
            next: {type: [string, 'null'], format: date-time}
        origin: {type: string, description: The repository or directory that it was deployed from.}
        volumes: {type: array, items: {type: string}, description: The named volumes that it owns.}
        services:
          type: array
          items:
            type: object
            properties:
              name: {type: string, description: The name within the stack.}
              service: {type: string, description: The full name of the service.}
              image: {type: string}
              digest: {type: string}
              state:
                type: string
                enum: [healthy, running, starting, updating, degraded, down, completed, skipped, scheduled, failed, stopped, removing]
              ready: {type: integer}
              wanted: {type: integer}
              settled: {type: boolean}
              hosts: {type: array, items: {type: string}}
              ports: {type: array, items: {type: string}}
              volumes: {type: array, items: {type: string}}
              waits: {type: string}
              failure: {type: string}
              phase: {$ref: '#/components/schemas/Phase'}
              blocker: {$ref: '#/components/schemas/Blocker'}
              problem: {type: string, description: 'What is wrong, for display after its name.'}
              blocked: {type: string, description: Why one of its replicas cannot be scheduled now.}
            required: [name, service, state, ready, wanted, settled]
      required: [name, id, services, volumes]
    Secret:
      type: object
      description: The metadata of a secret.
      properties:
        name: {type: string}
        set: {type: string, format: date-time, description: When its value was set.}
        by: {type: string, description: Who set it.}
        hosts: {type: integer, description: The number of hosts that can decrypt it.}
        services: {type: array, items: {type: string}, description: The services that use it.}
        outdated: {type: array, items: {type: string}, description: "Up to 64 instances that run with a previous value, as SERVICE/SLOT."}
      required: [name, set, by, hosts, services, outdated]
    ResidencyRule:
      type: object
      description: The data residency rules, which restrict exports to clusters in certain places.
      properties:
        name: {type: string}
        services: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
        keys: {type: array, items: {type: string}, description: Key prefixes.}
        topics: {type: array, items: {type: string}, description: Topic patterns.}
        streams: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
        queues: {type: array, items: {type: string}, description: 'Queues of the message bus, in the same form as streams.'}
        stacks: {type: array, items: {type: string}, description: 'Stacks with their services and volumes, in the same form.'}
        volumes: {type: array, items: {type: string}, description: 'Volumes, in the same form.'}
        stay: {type: array, items: {type: string}, description: The allowed locations. EU includes EU/DE.}
      required: [name, services, keys, topics, streams, queues, stacks, volumes, stay]
    TelemetrySettings:
      type: object
      properties:
        endpoint: {type: string, description: 'The base URL of an OTLP/HTTP receiver. /v1/logs, /v1/metrics or /v1/traces is appended.'}
        logs_endpoint: {type: string, description: 'The complete URL for logs, instead of endpoint.'}
        metrics_endpoint: {type: string, description: 'The complete URL for metrics, instead of endpoint.'}
        traces_endpoint: {type: string, description: 'The complete URL for traces, instead of endpoint.'}
        headers: {type: object, additionalProperties: {type: string}, description: Headers of each OTLP request.}
        secret_headers: {type: object, additionalProperties: {type: string}, description: 'Headers, and the names of the secrets that hold their values.'}
        ca_certificates: {type: string, description: 'Certificates in PEM format that are trusted instead of the host''s.'}
        logs: {type: array, items: {type: string, enum: [otlp, journald, syslog]}, description: Where logs go.}
        syslog: {type: string, description: 'tcp://HOST:PORT, udp://HOST:PORT or unix:///PATH. Default: unix:///dev/log.'}
        metrics_interval_ms: {type: integer, description: 'How often metrics are pushed, from 1000 to 3600000. 0: never.'}
        traces: {type: boolean, description: Whether the mesh and the ingress export spans.}
        sample_ppm: {type: integer, minimum: 0, maximum: 1000000, description: 'The share of new traces that is sampled, in parts per million.'}
    Telemetry:
      type: object
      properties:
        settings: {$ref: '#/components/schemas/TelemetrySettings'}
        exports:
          type: array
          description: One item for each live host and sink. Those that fail come first.
          items:
            type: object
            properties:
              host: {type: string}
              sink: {type: string, description: 'otlp_logs, otlp_metrics, otlp_traces, journald or syslog.'}
              state: {type: string, enum: [ok, failing, idle, unknown]}
              sent: {type: integer, description: 'Log records, data points or spans since the daemon started.'}
              dropped: {type: integer}
              reported: {type: [string, 'null'], format: date-time}
              failing_since: {type: [string, 'null'], format: date-time}
              error: {type: string, description: The last error. It stays after a success.}
            required: [host, sink, state, sent, dropped]
        more: {type: integer, description: The number of exports that are omitted.}
      required: [settings, exports, more]
    Done:
      type: object
      description: A description of the result, for people.
      properties:
        text: {type: string}
        warning: {type: string, description: 'A possible mistake, such as a name that does not exist. Usually empty.'}
      required: [text, warning]
      additionalProperties: false
    Eviction:
      type: object
      description: Whether a container without data is evicted when its writable layer fills a disk.
      properties:
        enabled: {type: boolean}
      required: [enabled]
      additionalProperties: false
    BackedUp:
      type: object
      description: A backup that is on disk.
      properties:
        path: {type: string}
        bytes: {type: integer}
        text: {type: string}
      required: [path, bytes, text]
      additionalProperties: false
    Published:
      type: object
      description: The result of publishing a message.
      properties:
        accepted: {type: integer}
        dropped: {type: integer}
        peers: {type: integer, description: The hosts that it was sent to.}
        local: {type: integer, description: The subscribers on the responding host.}
      required: [accepted, dropped, peers, local]
      additionalProperties: false
    MessageData:
      description: The data of an event of /messages.
      oneOf:
      - type: object
        description: The event message.
        properties:
          at: {type: [string, 'null'], format: date-time}
          topic: {type: string}
          origin: {$ref: '#/components/schemas/Ulid'}
          origin_name: {type: string}
          seq: {type: integer}
          priority: {type: string}
          latency_ms:
            type: [number, 'null']
          payload:
            type: [string, 'null']
            description: Null if the payload is not text.
          payload_base64: {type: string, description: 'The payload, if it is not text.'}
          trace: {type: string, description: 'The trace ID from its traceparent header, if it had one.'}
        required: [at, topic, origin, origin_name, seq, priority, latency_ms, payload]
        additionalProperties: false
      - type: object
        description: The event dropped.
        properties:
          messages: {type: integer, description: 'The number of messages dropped so far, because the client did not read them in time.'}
        required: [messages]
        additionalProperties: false
      - type: object
        description: The event end.
        properties:
          text: {type: string}
        required: [text]
        additionalProperties: false
    StreamData:
      description: The data of an event of /changes.
      oneOf:
      - {$ref: '#/components/schemas/Event'}
      - type: object
        description: The events begin and whole.
        properties:
          index: {type: integer}
        required: [index]
        additionalProperties: false
      - type: object
        description: The event changed.
        properties:
          index: {type: integer}
          service: {type: string}
        required: [index, service]
        additionalProperties: false
      - type: object
        description: The event service.
        properties:
          index: {type: integer}
          service: {type: string}
          endpoints:
            type: array
            items: {$ref: '#/components/schemas/Endpoint'}
        required: [index, service, endpoints]
        additionalProperties: false
      - type: object
        description: The event members.
        properties:
          index: {type: integer}
          members:
            type: array
            items: {$ref: '#/components/schemas/Member'}
        required: [index, members]
        additionalProperties: false
      - type: object
        description: The event end.
        properties:
          text: {type: string, description: The reason.}
        required: [text]
        additionalProperties: false
    Ack:
      description: When to respond to a change. It must be on the disks of this many hosts, of a majority or of all, or be known to all live hosts (converged).
      oneOf:
      - {type: integer, minimum: 1}
      - {type: string}
    Change:
      type: object
      properties:
        id: {$ref: '#/components/schemas/Ulid'}
        kind: {type: string, description: 'One of scale, resize, stop, start, restart, rm, undo or stop_all.'}
        service: {type: string}
        count: {type: integer}
        cpu_millis: {type: integer, description: 'For resize, the CPU of each instance in thousandths of a core. 0 leaves it unchanged.'}
        memory_bytes: {type: integer, description: 'For resize, the memory of each instance. 0 leaves it unchanged.'}
        why: {type: string, maxLength: 255, description: 'For scale, resize, move and restart, the reason to record in the history.'}
        cascade: {type: boolean, description: 'For stop and rm, include the services that depend on it.'}
        daemons: {type: boolean, description: 'For stop_all, stop the daemons afterwards.'}
        conflict: {type: integer}
        command: {$ref: '#/components/schemas/Ulid'}
        cause: {$ref: '#/components/schemas/Ulid'}
        name: {type: string, description: 'For rename, the new name.'}
        force: {type: boolean, description: 'For rm, remove it immediately, even if other services depend on it. For undo, proceed even if it has changed since.'}
        purge: {type: boolean, description: 'For rm, also delete its data.'}
        ack: {$ref: '#/components/schemas/Ack'}
      required: [kind]
      additionalProperties: false
    Registration:
      type: object
      description: An endpoint that Kith did not start.
      properties:
        service: {type: string, maxLength: 64}
        name: {type: string, maxLength: 128, description: 'Default: derived from the service, address and port.'}
        addr: {type: string, maxLength: 128, description: 'Default: the address of the responding host.'}
        ports:
          type: object
          additionalProperties: {type: integer}
        tags:
          type: array
          items: {type: string}
        meta:
          type: object
          additionalProperties: {type: string}
        ttl_ms: {type: integer, description: The registration expires unless it is renewed within this time.}
        keep: {type: boolean, description: 'When the TTL expires, mark it critical instead of removing it.'}
        reap_ms: {type: integer, description: The registration is removed after it has been critical for this long.}
        health:
          type: string
          enum: [passing, warning, critical]
        checks:
          type: array
          maxItems: 16
          description: Replaces health, keep and reap_ms. A check with a TTL keeps its reported state when the registration is repeated.
          items: {$ref: '#/components/schemas/RegistrationCheck'}
        add: {type: boolean, description: Keep the existing checks in addition to these.}
        ack: {$ref: '#/components/schemas/Ack'}
      required: [service]
      additionalProperties: false
    Targets:
      type: array
      items:
        type: object
        properties:
          targets:
            type: array
            items: {type: string}
          labels:
            type: object
            additionalProperties: {type: string}
        required: [targets, labels]
        additionalProperties: false
