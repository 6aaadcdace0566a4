# Kith's own HTTP API. scripts/lint/openapi.py compares it with the routes, and test/cluster/test_api.py with the responses.
# test/cluster/long_api_clients.py validates it and uses a generated client.
openapi: 3.1.0
info:
  title: Kith
  version: '1'
  description: Kith's own HTTP API, which every host serves. docs/reference/http-api.md explains it, with examples. Processes on the same host may read without a token. Changes, logs and the environment in a service's specification need a token. A token with roles has the permissions of those roles (docs/guides/secure/rbac.md).
  license: {name: MIT, identifier: MIT}
servers:
- {url: 'http://127.0.0.1:5486/api/v1'}
security:
- {}
- token: []
- consul: []
paths:
  /members:
    get:
      operationId: members
      tags: [members]
      summary: List the hosts of the cluster, as the lookup file has them.
      parameters:
      - name: full
        in: query
        description: Return each host as /members/NODE does, with its load, round-trip time and number of instances.
        schema: {type: boolean}
        allowEmptyValue: true
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items:
                  anyOf:
                  - {$ref: '#/components/schemas/Member'}
                  - {$ref: '#/components/schemas/MemberInFull'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /members/{node}:
    parameters:
    - name: node
      in: path
      required: true
      description: The ID or name of the host.
      schema: {type: string}
    get:
      operationId: member
      tags: [members]
      summary: Show one host in full.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MemberInFull'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: forget
      tags: [members]
      summary: Forget a dead host that will not return, and delete its rows.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      - name: revoke
        in: query
        description: Also revoke its key, so that it cannot rejoin.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /members/{node}/drain:
    parameters:
    - name: node
      in: path
      required: true
      description: The ID or name of the host.
      schema: {type: string}
    post:
      operationId: drain
      tags: [members]
      summary: Drain a host by moving its instances and their data to other hosts.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /members/{node}/undrain:
    parameters:
    - name: node
      in: path
      required: true
      description: The ID or name of the host.
      schema: {type: string}
    post:
      operationId: undrain
      tags: [members]
      summary: Allow scheduling on a drained host again.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /rebalance:
    post:
      operationId: rebalance
      tags: [members]
      summary: Move instances off busy hosts, one at a time, while all services are healthy.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /members/{node}/rtt:
    parameters:
    - name: node
      in: path
      required: true
      description: The ID or name of the host.
      schema: {type: string}
    get:
      operationId: rtt
      tags: [members]
      summary: Show the round-trip time from a host to another host, or to all hosts.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: to
        in: query
        description: The ID or name of the other host.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Rtt'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /info:
    get:
      operationId: info
      tags: [peer]
      summary: Show information about the responding host.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Info'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /metrics:
    get:
      operationId: metrics
      tags: [peer]
      summary: Show the counters of the responding host. For Prometheus, use /metrics outside this API.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Counters'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /services:
    get:
      operationId: services
      tags: [services]
      summary: List the services with their desired counts, running instances and endpoints, including registered services.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Service'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: apply
      tags: [services]
      summary: Create or update all services of a file atomically. Programs need absolute paths.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A service file.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: service
      tags: [services]
      summary: Show a service with its specification. A registered service has only its name and endpoint counts.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Service'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: remove
      tags: [services]
      summary: Stop and remove a service.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/cascade'}
      - {name: force, in: query, description: 'Remove it immediately, even if other services depend on it or instances still run.', schema: {type: boolean}}
      - {name: purge, in: query, description: Also delete its data., schema: {type: boolean}}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/logs:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service, which may have been removed.
      schema: {type: string}
    get:
      operationId: storedLogs
      tags: [services]
      summary: List the instances of a service whose output any host stores, including former ones.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/StoredLogs'}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/logs/{instance}:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    - name: instance
      in: path
      required: true
      description: The ID of the instance.
      schema: {type: string}
    get:
      operationId: logLines
      tags: [services]
      summary: Search the output of an instance. Repeat the request while `more` is true; a page may be empty meanwhile.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/timeout'}
      - name: node
        in: query
        description: The ID of the host that stores the output. A former instance needs it.
        schema: {type: string}
      - name: offset
        in: query
        description: Continue here. Pass the previous page's `next`, or with `last` its `offset`.
        schema: {type: integer}
      - name: last
        in: query
        description: Search backwards for at most so many lines.
        schema: {type: integer}
      - name: since
        in: query
        description: A time in RFC 3339, or an age such as 10m.
        schema: {type: string}
      - name: until
        in: query
        description: A time in RFC 3339, or an age such as 10m.
        schema: {type: string}
      - name: grep
        in: query
        description: A PCRE2 expression that a line must contain.
        schema: {type: string}
      - name: stream
        in: query
        description: Only lines of this stream.
        schema: {type: string, enum: [stdout, stderr]}
      - name: whole
        in: query
        description: Withhold an unfinished last line for a few seconds.
        schema: {type: boolean}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LogLines'}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/file:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: serviceFile
      tags: [services]
      summary: Return a service as a service file, with its current count.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/yaml:
              schema: {type: string}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/endpoints:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: endpoints
      tags: [services]
      summary: List the endpoints of a service, including failing ones.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: passing
        in: query
        description: Omit failing endpoints.
        schema: {type: boolean}
        allowEmptyValue: true
      - name: near
        in: query
        description: Sort by distance, nearest first.
        schema: {type: boolean}
        allowEmptyValue: true
      - name: tag
        in: query
        description: Only endpoints with this tag. If repeated, all tags must match.
        schema:
          type: array
          items: {type: string}
        explode: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Endpoint'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/data:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: data
      tags: [services]
      summary: List the data directories of a service's slots, and their hosts.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Data'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/data/{lineage}:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    - name: lineage
      in: path
      required: true
      description: The lineage of data that no slot uses.
      schema: {type: string}
    delete:
      operationId: dropData
      tags: [services]
      summary: Delete retained data that no slot uses any more.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The host deletes the data, also if it is down and returns within 30 days.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/move:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: move
      tags: [services]
      summary: Move a slot to another host, with its data.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                slot: {type: string, description: The number of the slot. Optional if the service has only one.}
                node: {type: string, description: 'The target host. Default: the host with the most free capacity.'}
                empty: {type: boolean, description: 'Move the slot without its data, whose host is down.'}
              additionalProperties: false
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/scale:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: scale
      tags: [services]
      summary: Set the number of instances.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                count: {type: integer, minimum: 0}
              required: [count]
              additionalProperties: false
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/stop:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: stop
      tags: [services]
      summary: Stop a service until it is started again.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/cascade'}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                cascade: {type: boolean}
              additionalProperties: false
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/start:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: start
      tags: [services]
      summary: Start a stopped service.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/restart:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: restart
      tags: [services]
      summary: Restart the instances of a service, one at a time.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/rollout:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: rollout
      tags: [services]
      summary: Show the progress of a rolling update, what it waits for, and the version history.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Rollout'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/rollback:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: rollback
      tags: [services]
      summary: Roll back to the previous version.
      parameters:
      - {name: with_data, in: query, description: Also restore its volumes from the snapshot of that version., schema: {type: boolean}}
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/check:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: checkService
      tags: [services]
      summary: Run the health checks of a service's instances now. The results count like those of scheduled checks.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: All checks have finished, whether they passed or not. Any change of state is on disk.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/CheckResult'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /ports:
    get:
      operationId: ports
      tags: [services]
      summary: List the published ports of all services.
      parameters:
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/PublishedPort'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /volumes:
    get:
      operationId: volumes
      tags: [services]
      summary: List the named volumes.
      parameters:
      - {name: stack, in: query, description: Only the volumes of this stack., schema: {type: string}}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Volume'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /volumes/{volume}:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    get:
      operationId: volume
      tags: [services]
      summary: Show one named volume.
      parameters:
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: createVolume
      tags: [services]
      summary: Create an empty volume, or a copy of another one.
      parameters:
      - {name: from, in: query, description: The volume to copy., schema: {type: string}}
      - {name: snapshot, in: query, description: The ID of the snapshot to copy., schema: {type: string}}
      - {name: pooled, in: query, description: The copy stays in the pool., schema: {type: boolean}}
      - {name: host, in: query, description: 'The name or ID of the host. Default: Kith chooses one.', schema: {type: string}}
      - {name: stack, in: query, description: The stack that owns the volume., schema: {type: string}}
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A majority has accepted the change. The hosts carry it out asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: removeVolume
      tags: [services]
      summary: Delete a volume that no service mounts, with its files.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A majority has accepted the change. The hosts carry it out asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/move:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    post:
      operationId: moveVolume
      tags: [services]
      summary: Move a volume and everything that mounts it to another host.
      parameters:
      - {name: host, in: query, description: 'The name or ID of the host. Default: Kith chooses one.', schema: {type: string}}
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A majority has accepted the change. The hosts carry it out asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/replace:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    post:
      operationId: replaceVolume
      tags: [services]
      summary: Replace a volume whose host is down with an empty one.
      parameters:
      - {name: host, in: query, description: 'The name or ID of the host. Default: Kith chooses one.', schema: {type: string}}
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A majority has accepted the change. The hosts carry it out asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/promote:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    post:
      operationId: promoteVolume
      tags: [services]
      summary: Promote a standby copy of a volume whose host is down.
      description: Without a majority of the voters it fails with the code no_majority. POST /voters/reset then does what `--force` does.
      parameters:
      - {name: host, in: query, description: 'The name or ID of the host. Default: the standby with the newest copy.', schema: {type: string}}
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A majority has accepted the change. After the standby has taken over, the volume's note gives the age of the copy.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/snapshots:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    get:
      operationId: volumeSnapshots
      tags: [services]
      summary: List the snapshots of a volume.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/VolumeSnapshot'}}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    post:
      operationId: createVolumeSnapshot
      tags: [services]
      summary: Take a snapshot of a volume and of those tied to it.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The snapshot was taken.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeSnapshot'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/snapshots/{snapshot}:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    - {name: snapshot, in: path, required: true, description: The ID of the object., schema: {type: string}}
    delete:
      operationId: removeVolumeSnapshot
      tags: [services]
      summary: Delete a snapshot.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The snapshot was deleted.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /volumes/{volume}/snapshots/{snapshot}/restore:
    parameters:
    - {name: volume, in: path, required: true, description: The name of the service., schema: {type: string}}
    - {name: snapshot, in: path, required: true, description: The ID of the object., schema: {type: string}}
    post:
      operationId: restoreVolumeSnapshot
      tags: [services]
      summary: Replace the data of a volume and of those tied to it with a snapshot.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The snapshot was restored. The response is a new snapshot of the previous data.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeSnapshot'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /backups:
    get:
      operationId: backups
      tags: [services]
      summary: Show the backup state of each slot.
      parameters:
      - {name: service, in: query, description: Only this service., schema: {type: string}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    service: {type: string}
                    slot: {type: string}
                    host: {type: string}
                    state: {type: string, enum: [pending, ok, running, restoring, failed, overdue, unavailable, 'off']}
                    age_ms: {type: [integer, 'null']}
                    saved: {type: [string, 'null'], format: date-time}
                    next: {type: [string, 'null'], format: date-time}
                    snapshot: {type: string}
                    paused_ms: {type: integer}
                    parts: {type: array, items: {type: string}}
                    repository: {type: string}
                    message: {type: string}
                    request: {type: [string, 'null'], description: The last request that the slot's host has accepted.}
                    outcome: {type: [string, 'null'], description: 'One of pending, succeeded or failed.'}
                    result: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /backups/secrets:
    post:
      operationId: restoreSecrets
      tags: [services]
      summary: Restore the secrets that the cluster lacks from a repository's newest backup.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                repository: {type: string}
                password: {type: string, description: 'The name of the secret with the password. Default: backup-password.'}
                credentials: {type: string, description: The name of the secret with the credentials.}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /backups/{service}/snapshots:
    parameters:
    - {name: service, in: path, required: true, description: The full name of the service., schema: {type: string}}
    get:
      operationId: snapshots
      tags: [services]
      summary: List the snapshots in a service's repository.
      parameters:
      - {name: from, in: query, description: List the snapshots of this other service instead., schema: {type: string}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    id: {type: string}
                    time: {type: [string, 'null'], format: date-time}
                    slot: {type: string}
                    parts: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Error'}
  /backups/{service}/run:
    parameters:
    - {name: service, in: path, required: true, description: The full name of the service., schema: {type: string}}
    post:
      operationId: startBackup
      tags: [services]
      summary: Back up a service now.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                slot: {type: string, description: 'Default: all slots.'}
                force: {type: boolean, description: 'Back up even if the repository is missing, or has other data.'}
      responses:
        '202':
          description: The request was sent to the host with the data. GET /backups has the outcome, with this ID in `request`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /backups/{service}/restore:
    parameters:
    - {name: service, in: path, required: true, description: The full name of the service., schema: {type: string}}
    post:
      operationId: restoreBackup
      tags: [services]
      summary: Replace a service's data with a backup.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                slot: {type: string, description: 'Default: all slots.'}
                from: {type: string, description: The service whose backups are read.}
                snapshot: {type: string}
                at_ms: {type: integer, description: 'Use the newest backup up to this time, in milliseconds since 1970.'}
      responses:
        '202':
          description: The request was sent to the host with the data. GET /backups has the outcome, with this ID in `request`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /jobs:
    get:
      operationId: jobs
      tags: [services]
      summary: List the jobs, each with its last run.
      parameters:
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Job'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /jobs/{service}:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: job
      tags: [services]
      summary: List the recent runs of a job, newest first.
      parameters:
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Job'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /jobs/{service}/run:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: runJob
      tags: [services]
      summary: Run a job now, regardless of its schedule. The status is 503 while a run is in progress.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: The run is assigned to a host, and starts shortly.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/JobBegun'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /validate:
    post:
      operationId: validate
      tags: [services]
      summary: Validate a service file.
      requestBody:
        required: true
        description: A service file.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  services:
                    type: array
                    items: {type: string}
                required: [services]
                additionalProperties: false
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /stop:
    post:
      operationId: stopAll
      tags: [services]
      summary: Stop all services, dependants first. With `daemons`, also stop the daemons.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                daemons: {type: boolean}
              additionalProperties: false
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /changes:
    get:
      operationId: changes
      tags: [services]
      summary: Watch changes as server-sent events. Each event has the current state of a service or of the host list. Over a WebSocket, each is a message {event, data}.
      parameters:
      - name: service
        in: query
        description: Only this service. May be repeated for up to 16 services.
        schema:
          type: array
          items: {type: string}
        explode: true
      - name: members
        in: query
        description: Watch the host list. Without `service` and `members`, the stream has all changes.
        schema: {type: boolean}
        allowEmptyValue: true
      - name: events
        in: query
        description: Send cluster events as in /events, from now or after the position, and the names of services whose endpoints change.
        schema: {type: boolean}
        allowEmptyValue: true
      - name: after
        in: query
        description: 'Resume after this position, or start at `now`. Default: start with the full current state.'
        schema: {type: string}
      - name: Last-Event-ID
        in: header
        description: The same as `after`.
        schema: {type: string}
      responses:
        '200':
          description: A stream that lasts until either side closes it. `id` is the position to resume from. The full state is sent between the events begin and whole.
          content:
            text/event-stream:
              schema: {type: string, description: 'The event is begin, service, members, whole, happened, changed or end. The data follows the schema StreamData.'}
              x-event-data: {$ref: '#/components/schemas/StreamData'}
        default: {$ref: '#/components/responses/Error'}
  /instances:
    get:
      operationId: instances
      tags: [instances]
      summary: List the instances and their hosts.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: service
        in: query
        description: Only the instances of this service.
        schema: {type: string}
      - name: all
        in: query
        description: Include stopped instances, and those of dead hosts.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Instance'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /instances/{instance}:
    parameters:
    - name: instance
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    get:
      operationId: instance
      tags: [instances]
      summary: Show one instance.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Instance'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /instances/{instance}/logs:
    parameters:
    - name: instance
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    get:
      operationId: logs
      tags: [instances]
      summary: Read the log of an instance. A unique ID prefix, or a service with one instance, also identifies it.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: offset
        in: query
        description: Start at this byte.
        schema: {type: integer}
      - name: timestamps
        in: query
        description: Prefix each line with its time. `offset` and `next` do not count these bytes.
        schema: {type: boolean}
      - name: tail
        in: query
        description: 'Return this many bytes from the end. Default: 16384.'
        schema: {type: integer}
      - name: raw
        in: query
        description: Return the raw bytes instead of JSON.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Log'}
            application/octet-stream:
              schema: {type: string}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /instances/{instance}/check:
    parameters:
    - name: instance
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    post:
      operationId: checkInstance
      tags: [instances]
      summary: Run the health check of an instance now. A unique ID prefix, or a service with one instance, also identifies it.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The check has finished, whether it passed or not. Any change of state is on disk.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CheckResult'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /registrations:
    post:
      operationId: register
      tags: [registrations]
      summary: Register one or more endpoints that Kith did not start. Repeating the request renews or updates them.
      parameters:
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
              - {$ref: '#/components/schemas/Registration'}
              - type: array
                items: {$ref: '#/components/schemas/Registration'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                oneOf:
                - {$ref: '#/components/schemas/Registered'}
                - type: array
                  items: {$ref: '#/components/schemas/Registered'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /registrations/{registration}:
    parameters:
    - name: registration
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    put:
      operationId: registerByName
      tags: [registrations]
      summary: Create, renew or update a registration by name.
      parameters:
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Registration'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Registered'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: deregister
      tags: [registrations]
      summary: Remove a registration, on the host where it was created.
      parameters:
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Registered'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /registrations/{registration}/health:
    parameters:
    - name: registration
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    put:
      operationId: report
      tags: [registrations]
      summary: Report the health of a registration, and renew its TTL.
      parameters:
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                health:
                  type: string
                  enum: [passing, warning, critical]
                output: {type: string, maxLength: 512}
                check: {type: string, maxLength: 160, description: 'The ID of the check, if there are several.'}
                ack: {$ref: '#/components/schemas/Ack'}
              required: [health]
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Registered'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /sessions:
    get:
      operationId: sessions
      tags: [sessions]
      summary: List the sessions, and the KV keys that they have locked.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Session'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /sessions/{session}:
    parameters:
    - name: session
      in: path
      required: true
      description: The ULID of the session, or its UUID as Consul clients know it.
      schema: {type: string}
    delete:
      operationId: endSession
      tags: [sessions]
      summary: End a session and release its locks. Any host accepts this request.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EndedSession'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /bridges:
    get:
      operationId: bridges
      tags: [services]
      summary: List the bridges to other clusters.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Bridge'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /bridges/{bridge}:
    parameters:
    - name: bridge
      in: path
      required: true
      description: The local name of the other cluster.
      schema: {type: string}
    get:
      operationId: bridge
      tags: [services]
      summary: Show one item, as a list of one element.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Bridge'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: endBridge
      tags: [services]
      summary: Remove a bridge on both sides. Everything that was imported through it disappears immediately.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /bridges/{bridge}/exports:
    parameters:
    - name: bridge
      in: path
      required: true
      description: The local name of the other cluster.
      schema: {type: string}
    put:
      operationId: exportBridge
      tags: [services]
      summary: Replace the whole list of exports to the other cluster.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                services: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
                keys: {type: array, items: {type: string}, description: Key prefixes.}
                topics: {type: array, items: {type: string}, description: Topic patterns.}
                streams: {type: array, items: {type: string}, description: 'Streams of the message bus: names, or prefixes followed by *.'}
                queues: {type: array, items: {type: string}, description: 'Queues of the message bus, in the same form as streams.'}
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /realms:
    get:
      operationId: realms
      tags: [services]
      summary: List the realms, which are groups that fail over between clusters.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Realm'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /realms/{realm}:
    parameters:
    - name: realm
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: realm
      tags: [services]
      summary: Show one item, as a list of one element.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Realm'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putRealm
      tags: [services]
      summary: Create a realm of services and KV keys with another cluster as its standby, or accept such a realm as the standby.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                bridge: {type: string, description: The local name of the other cluster.}
                stands_by: {type: boolean, description: 'This cluster is the standby, and the other one defines the contents of the realm.'}
                services: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
                keys: {type: array, items: {type: string}, description: Key prefixes.}
                queues: {type: array, items: {type: string}, description: The names of queues of the message bus.}
                third: {type: string, description: 'A third cluster, which votes with these two on which is active.'}
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: dropRealm
      tags: [services]
      summary: Stop replicating a realm. It keeps running in the active cluster.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /realms/{realm}/takeover:
    parameters:
    - name: realm
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: takeRealm
      tags: [services]
      summary: Make this standby cluster the active one.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                lost: {type: boolean, description: The other cluster is lost. Take over without its last writes.}
                drill_ms: {type: integer, description: 'Run a failover test for this long, next to the active cluster, without taking over.'}
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /whoami:
    get:
      operationId: whoami
      tags: [access]
      summary: Show your identity, and the permissions of your roles.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Identity'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: logout
      tags: [access]
      summary: Revoke the token of this request.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /can:
    get:
      operationId: can
      tags: [access]
      summary: Check a permission, and show the rule that decides.
      parameters:
      - {name: who, in: query, description: 'The name or accessor of a token, or a role. Default: the caller.', schema: {type: string}}
      - {name: may, in: query, required: true, description: 'One of see, read, write, run or grant.', schema: {type: string}}
      - {name: 'on', in: query, required: true, description: 'An object, such as key:shop/cart.', schema: {type: string}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Verdict'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /roles:
    get:
      operationId: roles
      tags: [access]
      summary: List the roles.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Role'}}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    put:
      operationId: putRoles
      tags: [access]
      summary: Create or update all roles of a file atomically.
      parameters:
      - {name: force, in: query, description: Proceed even if no token has the permission grant afterwards. This needs the host's own token., schema: {type: boolean}}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A role file. See docs/guides/secure/rbac.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /roles/{name}:
    parameters:
    - {name: name, in: path, required: true, description: The name of the role., schema: {type: string}}
    get:
      operationId: role
      tags: [access]
      summary: Show one role.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Role'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: dropRole
      tags: [access]
      summary: Remove a role.
      parameters:
      - {name: force, in: query, description: Proceed even if no token has the permission grant afterwards. This needs the host's own token., schema: {type: boolean}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /issuers:
    get:
      operationId: issuers
      tags: [access]
      summary: List the trusted OpenID Connect issuers.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Issuer'}}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /issuers/{issuer}:
    parameters:
    - {name: issuer, in: path, required: true, schema: {type: string}}
    delete:
      operationId: dropIssuer
      tags: [access]
      summary: Stop trusting an issuer, and revoke the tokens from its logins.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /login:
    get:
      operationId: waysIn
      tags: [access]
      summary: List the issuers that accept logins. This needs no token.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Issuer'}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: login
      tags: [access]
      summary: Exchange an issuer's ID token or authorization code for a Kith token. Only this response contains its secret.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                issuer: {type: string, description: The name of the issuer. Optional if there is only one.}
                id_token: {type: string, description: 'Give either this, or all of code, code_verifier and redirect_uri.'}
                code: {type: string, description: 'An authorization code. The host redeems it, with the client secret if there is one.'}
                code_verifier: {type: string, description: The PKCE verifier of the code.}
                redirect_uri: {type: string, description: As in the authorization request.}
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Token'}
        default: {$ref: '#/components/responses/Error'}
  /login/{issuer}:
    parameters:
    - {name: issuer, in: path, required: true, description: The name of the issuer., schema: {type: string}}
    get:
      operationId: loginEndpoint
      tags: [access]
      summary: Discover where a browser logs in at an issuer. This needs no token.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  authorization_endpoint: {type: string}
                required: [authorization_endpoint]
        default: {$ref: '#/components/responses/Error'}
  /audit:
    get:
      operationId: audit
      tags: [access]
      summary: Read a page of one host's audit log, oldest lines first.
      parameters:
      - {name: node, in: query, description: 'The ID or name of the host. Default: the responding host.', schema: {type: string}}
      - {name: part, in: query, description: 'The part of the log to read. Default: changes and refusals.', schema: {type: string, enum: [decisions, residency, all]}}
      - {name: who, in: query, description: 'A name, or the accessor of a token.', schema: {type: string}}
      - {name: object, in: query, description: 'An object, such as service:web or key:shop/*.', schema: {type: string}}
      - {name: since_ms, in: query, description: Milliseconds since 1970., schema: {type: integer}}
      - {name: newest, in: query, description: 'Return at most this many lines, counted from the end.', schema: {type: integer}}
      - {name: file, in: query, description: 'With `offset`, the position that `next` of the previous page gave.', schema: {type: integer}}
      - {name: offset, in: query, description: See `file`., schema: {type: integer}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [lines, next]
                properties:
                  lines: {type: array, items: {type: object, additionalProperties: true}, description: 'The lines, as described in docs/guides/secure/audit-log.md.'}
                  next: {type: [string, 'null'], description: Append this to the query to get the next page.}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /audit/heads:
    get:
      operationId: auditHeads
      tags: [access]
      summary: List the signed heads of an audit log that one host holds.
      parameters:
      - {name: node, in: query, description: 'The host that holds the heads. Default: the responding host.', schema: {type: string}}
      - {name: of, in: query, description: 'The host whose log they belong to. Default: the host that holds them.', schema: {type: string}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /audit/status:
    get:
      operationId: auditStatus
      tags: [access]
      summary: Show whether the audit log is on, and its retention on each host.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: ['on', all, size_bytes, age_ms]
                properties:
                  'on': {type: boolean}
                  all: {type: boolean}
                  size_bytes: {type: integer}
                  age_ms: {type: integer}
                  changed: {type: [string, 'null']}
                  by: {type: string}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /audit/on:
    post:
      operationId: auditOn
      tags: [access]
      summary: Turn on the audit log, in which every host records each change and each refusal.
      parameters:
      - {name: size_bytes, in: query, description: The maximum size on each host., schema: {type: integer}}
      - {name: age_ms, in: query, description: The retention time., schema: {type: integer}}
      - {name: all, in: query, description: Also log the heartbeats of programs., schema: {type: boolean}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /audit/off:
    post:
      operationId: auditOff
      tags: [access]
      summary: Turn off the audit log.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /tokens:
    get:
      operationId: tokens
      tags: [access]
      summary: List the valid tokens, without their secrets.
      parameters:
      - {name: all, in: query, description: 'Include expired and revoked tokens, and the tokens of instances.', schema: {type: boolean}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Token'}}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    post:
      operationId: createToken
      tags: [access]
      summary: Create a token. Only this response contains its secret.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string}
                roles: {type: array, items: {type: string}}
                description: {type: string}
                expires: {type: string, description: 'The lifetime, such as 30d, or 0 for no expiry. Default: 12h.'}
              required: [name, roles]
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Token'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /tokens/{token}:
    parameters:
    - {name: token, in: path, required: true, description: 'An accessor, or a name, which selects all tokens with that name.', schema: {type: string}}
    delete:
      operationId: revokeToken
      tags: [access]
      summary: Revoke a token permanently.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /images:
    get:
      operationId: images
      tags: [services]
      summary: List the images that are on live hosts, or that services use.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  required: [image, digest, bytes, kept, services, copies, hosts]
                  properties:
                    image: {type: string}
                    digest: {type: string, description: Empty if the image is not pinned.}
                    bytes: {type: integer, description: 'The size of its unpacked layers, including shared ones.'}
                    kept: {type: boolean, description: Pruning does not remove it.}
                    services: {type: array, items: {type: string}, description: The first 64 services that use it.}
                    copies: {type: integer, description: The number of live hosts that have it.}
                    hosts: {type: array, items: {type: string}, description: The first 64 of those hosts.}
        default: {$ref: '#/components/responses/Error'}
  /images/prune:
    post:
      operationId: imagesPrune
      tags: [services]
      summary: Remove the unused images on all live hosts. The response does not wait for that.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /certs:
    get:
      operationId: certs
      tags: [services]
      summary: List the certificate of each ingress name.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  required: [name, service, state, source, issuer, expires, next_attempt, message]
                  properties:
                    name: {type: string}
                    service: {type: string}
                    state: {type: string, enum: ['off', pending, ordering, valid, failing, expired]}
                    source: {type: string, description: 'One of http, dns or secret:NAME.'}
                    issuer: {type: string}
                    expires: {type: [string, 'null'], format: date-time}
                    next_attempt: {type: [string, 'null'], format: date-time}
                    message: {type: string, description: 'The problem, and how to fix it.'}
        default: {$ref: '#/components/responses/Error'}
  /certs/retry:
    post:
      operationId: certsRetry
      tags: [services]
      summary: Retry the certificate order for one name, or for all failing names.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string}
                force: {type: boolean}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /telemetry:
    get:
      operationId: telemetry
      tags: [peer]
      summary: Show where logs, metrics and traces are exported to, and the state of each export.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Telemetry'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: telemetrySet
      tags: [peer]
      summary: Replace all telemetry settings.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TelemetrySettings'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: telemetryOff
      tags: [peer]
      summary: Stop all exports, and remove their settings.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /https:
    get:
      operationId: https
      tags: [services]
      summary: Show the settings of automatic HTTPS.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [enabled, email, directory, provider, zones]
                properties:
                  enabled: {type: boolean}
                  email: {type: string}
                  directory: {type: string}
                  provider: {type: string}
                  zones: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: httpsEnable
      tags: [services]
      summary: Accept a CA's terms, and order a certificate for each ingress name.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                accept_terms: {type: boolean}
                email: {type: string}
                directory: {type: string, description: 'The ACME directory. Default: Let''s Encrypt.'}
                ca_certificates: {type: string, description: Certificates in PEM format.}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: httpsDisable
      tags: [services]
      summary: Stop ordering certificates, and discard the account key.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /https/dns:
    post:
      operationId: httpsDns
      tags: [services]
      summary: Replace the settings of the DNS challenge. An empty object removes them.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                provider: {type: string}
                variables: {type: object, additionalProperties: {type: string}}
                secrets: {type: object, additionalProperties: {type: string}, description: The name of a secret for each variable.}
                zones: {type: array, items: {type: string}}
                resolvers: {type: array, items: {type: string}}
                skips_check: {type: boolean}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /ingress:
    get:
      operationId: ingress
      tags: [services]
      summary: Show which hosts serve the ingress, and which proxies they trust.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [hosts, selected, http_port, https_port, trusted_proxies, problems]
                properties:
                  hosts: {type: array, items: {type: string}}
                  selected: {type: array, items: {type: string}, description: The live hosts that the setting selects.}
                  http_port: {type: integer}
                  https_port: {type: integer}
                  trusted_proxies: {type: array, items: {type: string}}
                  problems: {type: array, items: {type: string}, description: The reasons why hosts cannot listen.}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: ingressSet
      tags: [services]
      summary: Change the ingress settings. A field that is absent keeps its value.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                hosts: {type: array, items: {type: string}, description: 'One of all, none, host names or TAG=VALUE.'}
                http_port: {type: integer}
                https_port: {type: integer}
                trusted_proxies: {type: array, items: {type: string}, description: 'Addresses and CIDR ranges, or none.'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /residency:
    get:
      operationId: residency
      tags: [services]
      summary: List the data residency rules, which restrict exports to clusters in certain places.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/ResidencyRule'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /rotation:
    get:
      operationId: rotation
      tags: [members]
      summary: Show when the cluster's keys were rotated, and which hosts lack the latest ones.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Rotation'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /stacks:
    get:
      operationId: stacks
      tags: [services]
      summary: List the stacks with their services.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Stack'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /stacks/{stack}:
    parameters:
    - name: stack
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: stack
      tags: [services]
      summary: Show one stack, and what its services wait for.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Stack'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: deploy
      tags: [services]
      summary: Deploy a Compose file that uses no local files. The request does not wait, and GET shows the progress.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                compose: {type: string, description: The text of the Compose file.}
                variables: {type: object, additionalProperties: {type: string}, description: Variables that replace the environment and .env.}
                profiles: {type: array, items: {type: string}, maxItems: 32}
                ignore: {type: array, items: {type: string}, maxItems: 32, description: Refused keys to omit from the deploy.}
                publish: {type: array, items: {type: string}, maxItems: 32, description: 'One of OLD=NEW, +OFFSET, auto or none.'}
                pull: {type: boolean, description: Resolve all image tags again.}
                remove_orphans: {type: boolean}
                dry_run: {type: boolean, description: 'Return the plan, and change nothing.'}
              required: [compose]
              additionalProperties: false
      responses:
        '200':
          description: The plan of a dry run.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Deploy'}
        '202':
          description: The command is stored.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Deploy'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
    delete:
      operationId: removeStack
      tags: [services]
      summary: Remove all services of a stack. Once they are gone, a second request removes the stack itself.
      parameters:
      - {name: volumes, in: query, description: Also remove the data of its replicas. Named volumes are removed under /volumes., schema: {type: boolean}}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: The command is stored.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /compose/config:
    post:
      operationId: composeConfig
      tags: [services]
      summary: Resolve a Compose file that uses no local files.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                compose: {type: string, description: The text of the Compose file.}
                variables: {type: object, additionalProperties: {type: string}, description: Variables that replace the environment and .env.}
                profiles: {type: array, items: {type: string}, maxItems: 32}
                name: {type: string, description: The name of the project. Required if the file has none.}
              required: [compose]
              additionalProperties: false
      responses:
        '200':
          description: The same format as `docker compose config --format json`.
          content:
            application/json:
              schema: {type: object, required: [name, services], additionalProperties: true}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /secrets:
    get:
      operationId: secrets
      tags: [services]
      summary: List the names of the secrets, and the services that use them. No response contains a value.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Secret'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /secrets/{secret}:
    parameters:
    - name: secret
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    delete:
      operationId: dropSecret
      tags: [services]
      summary: Remove a secret that no service uses.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /flags:
    get:
      operationId: flags
      tags: [flags]
      summary: List the feature flags.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Flag'}}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putFlags
      tags: [flags]
      summary: Create or update feature flags. Flags that are not in the file stay unchanged.
      parameters:
      - name: anew
        in: query
        description: Restart rollouts and experiments even if they are unchanged.
        schema: {type: boolean}
      requestBody:
        required: true
        description: A file of feature flags. See docs/guides/deploy/feature-flags.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /flags/{flag}:
    parameters:
    - name: flag
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: flag
      tags: [flags]
      summary: Show one feature flag, and the state of its rollout or experiment.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Flag'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: dropFlag
      tags: [flags]
      summary: Remove a feature flag.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /flags/{flag}/value:
    parameters:
    - name: flag
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    get:
      operationId: flagValue
      tags: [flags]
      summary: Evaluate a feature flag for a user on this host.
      parameters:
      - name: user
        in: query
        description: The user to evaluate it for.
        schema: {type: string}
      - name: service
        in: query
        description: The requesting service.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/FlagValue'}
        default: {$ref: '#/components/responses/Error'}
  /flags/{flag}/reports:
    parameters:
    - name: flag
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    post:
      operationId: reportFlag
      tags: [flags]
      summary: Report the outcomes of users' requests, or their scores.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
              - {$ref: '#/components/schemas/FlagReport'}
              - {type: array, maxItems: 4096, items: {$ref: '#/components/schemas/FlagReport'}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /graph:
    get:
      operationId: graph
      tags: [services]
      summary: Show the dependency graph of the services.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: dot
        in: query
        description: Return the DOT format of Graphviz.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Graph'}
            text/vnd.graphviz:
              schema: {type: string}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /graph/versions:
    get:
      operationId: graphVersions
      tags: [services]
      summary: List the versions of the dependency graph, newest first.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/GraphVersion'}}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /graph/diff:
    get:
      operationId: graphDiff
      tags: [services]
      summary: Compare two versions of the dependency graph.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {name: from, in: query, description: 'A version number or a command. Default: the version before `to`.', schema: {type: string}}
      - {name: to, in: query, description: 'A version number or a command. Default: the newest version.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GraphDiff'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /impact/{name}:
    parameters:
    - {name: name, in: path, required: true, description: A service or a host., schema: {type: string}}
    get:
      operationId: impact
      tags: [services]
      summary: Show what would stop or degrade if a service or host were lost.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Impact'}}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /health:
    get:
      operationId: health
      tags: [services]
      summary: Show the health score of the cluster or a part of it, with its components.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {name: of, in: query, description: 'A service, a host, SERVICE/SLOT or an instance ID. Default: the cluster.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Health'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /why/{what}:
    parameters:
    - name: what
      in: path
      required: true
      description: An instance ID or a service name.
      schema: {type: string}
    get:
      operationId: why
      tags: [instances]
      summary: Explain the host and state of an instance, or why a service is not at its count.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Why'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /why-not/{service}/{host}:
    parameters:
    - name: service
      in: path
      required: true
      description: The name of the service. With @CLUSTER, explain why that cluster cannot find it, and ignore the host.
      schema: {type: string}
    - name: host
      in: path
      required: true
      description: The name or ID of the host.
      schema: {type: string}
    get:
      operationId: whyNot
      tags: [instances]
      summary: Explain why a host does not run a service.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Why'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /what-if:
    get:
      operationId: whatIf
      tags: [members]
      summary: Simulate the loss of hosts. Without `lose`, simulate the loss of each host separately.
      parameters:
      - name: lose
        in: query
        description: The name or ID of a host. Repeat it to lose several hosts together.
        schema:
          type: array
          items: {type: string}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Why'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: whatIfApplied
      tags: [services]
      summary: Show where the instances of a service file would be placed. This is a dry run.
      requestBody:
        required: true
        description: A service file.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Why'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /commands:
    get:
      operationId: commands
      tags: [commands]
      summary: List the last 1,000 commands that changed the cluster, newest first.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Command'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: submit
      tags: [commands]
      summary: Submit any change.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Change'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /commands/{command}:
    parameters:
    - name: command
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    get:
      operationId: command
      tags: [commands]
      summary: Show one command and its history. With `wait`, respond when it has finished.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Command'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /alerts:
    get:
      operationId: alerts
      tags: [alerts]
      summary: List the firing alerts, most severe first.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - name: all
        in: query
        description: Include the alerts that were resolved in the last day.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Alert'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /alerts/{alert}/ack:
    parameters:
    - name: alert
      in: path
      required: true
      description: The ID of the alert, or a prefix of it.
      schema: {type: string}
    post:
      operationId: ackAlert
      tags: [alerts]
      summary: Acknowledge an alert.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                by: {type: string, description: 'Who acknowledges it, as shown to others.'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /silences:
    get:
      operationId: silences
      tags: [alerts]
      summary: List the active silences.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Silence'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: silence
      tags: [alerts]
      summary: Silence the notifications of matching alerts for a time.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                what: {type: string, description: 'An alert rule, a subject, or RULE/SUBJECT. A * matches one part.'}
                for: {type: string, description: 'A duration, such as 2h. Default: 1h.'}
                why: {type: string}
                by: {type: string, description: 'Who creates the silence, as shown to others.'}
              required: [what]
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /silences/{silence}:
    parameters:
    - name: silence
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    delete:
      operationId: endSilence
      tags: [alerts]
      summary: Remove a silence.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /rules:
    get:
      operationId: alertRules
      tags: [alerts]
      summary: List the alert rules.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/AlertRule'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putAlertRules
      tags: [alerts]
      summary: Replace the custom alert rules and receivers.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A file of alert rules. See docs/guides/operate/alerting.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /rules/file:
    get:
      operationId: alertRuleFile
      tags: [alerts]
      summary: Return the custom alert rules as a file that you can edit and upload again. A webhook shows only its host, and a marker that keeps its URL.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/yaml:
              schema: {type: string}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /rules/validate:
    post:
      operationId: validateAlertRules
      tags: [alerts]
      summary: Validate a file of alert rules.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A file of alert rules. See docs/guides/operate/alerting.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  rules: {type: integer}
                  receivers: {type: integer}
                required: [rules, receivers]
                additionalProperties: false
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /heals:
    get:
      operationId: heals
      tags: [alerts]
      summary: List the auto-remediations that are in progress or have failed.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - name: all
        in: query
        description: Include those that succeeded in the last week.
        schema: {type: boolean}
        allowEmptyValue: true
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Heal'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
  /heals/on:
    post:
      operationId: healOn
      tags: [alerts]
      summary: Turn on auto-remediation.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /heals/off:
    post:
      operationId: healOff
      tags: [alerts]
      summary: Turn off auto-remediation.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /flows:
    get:
      operationId: healFlows
      tags: [alerts]
      summary: List the remediation workflows.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/HealFlow'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putHealFlows
      tags: [alerts]
      summary: Replace the custom remediation workflows.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A file of remediation workflows. See docs/guides/operate/auto-remediation.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /flows/validate:
    post:
      operationId: validateHealFlows
      tags: [alerts]
      summary: Validate a file of remediation workflows.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A file of remediation workflows. See docs/guides/operate/auto-remediation.md.
        content:
          application/yaml:
            schema: {type: string}
          application/json:
            schema: {type: object, additionalProperties: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  flows: {type: integer}
                required: [flows]
                additionalProperties: false
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /commands/{command}/undo:
    parameters:
    - {name: command, in: path, required: true, description: The ID of the command., schema: {$ref: '#/components/schemas/Ulid'}}
    post:
      operationId: undoCommand
      tags: [commands]
      summary: Undo a command or a batch.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                force: {type: boolean, description: Undo it even if the object has changed again since.}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /batches:
    post:
      operationId: batch
      tags: [commands]
      summary: Run a batch of commands that depend on each other. GET /commands/{id} shows the progress.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        description: A batch file in YAML or JSON, with its services inline. See docs/guides/operate/undo-changes.md.
        content:
          application/yaml:
            schema: {type: string}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/rename:
    parameters:
    - {name: service, in: path, required: true, description: The name of the service., schema: {type: string}}
    post:
      operationId: rename
      tags: [commands]
      summary: Rename a service.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, description: The new name.}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /services/{service}/blame:
    parameters:
    - {name: service, in: path, required: true, description: The name of the service., schema: {type: string}}
    get:
      operationId: blame
      tags: [commands]
      summary: List the changes of a service with their authors and causes, oldest first.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Blame'}
        default: {$ref: '#/components/responses/Error'}
  /services/{service}/refs:
    parameters:
    - {name: service, in: path, required: true, description: The name of the service., schema: {type: string}}
    get:
      operationId: serviceRefs
      tags: [commands]
      summary: List the references from and to a service.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Reference'}
        default: {$ref: '#/components/responses/Error'}
  /refs:
    get:
      operationId: refs
      tags: [commands]
      summary: List the references between services, and what each name resolves to.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Reference'}
        default: {$ref: '#/components/responses/Error'}
  /registry:
    get:
      operationId: registry
      tags: [commands]
      summary: Count the rows in each table of the cluster state.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Table'}
        default: {$ref: '#/components/responses/Error'}
  /registry/stale:
    get:
      operationId: stale
      tags: [commands]
      summary: List the rows that are neither maintained nor used.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Stale'}
        default: {$ref: '#/components/responses/Error'}
  /registry/collect:
    post:
      operationId: collect
      tags: [commands]
      summary: Delete old rows that nothing refers to.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /registry/migrate:
    post:
      operationId: migrate
      tags: [commands]
      summary: Replace references to previous service names with the current names.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /conflicts:
    get:
      operationId: conflicts
      tags: [commands]
      summary: List the values that concurrent writes have overwritten.
      parameters:
      - {$ref: '#/components/parameters/state'}
      - {$ref: '#/components/parameters/label'}
      - {$ref: '#/components/parameters/zone'}
      - {$ref: '#/components/parameters/version'}
      - {$ref: '#/components/parameters/limit'}
      - {$ref: '#/components/parameters/cursor'}
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Conflict'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /conflicts/{conflict}/undo:
    parameters:
    - name: conflict
      in: path
      required: true
      description: The ID of the object.
      schema: {type: string}
    post:
      operationId: undo
      tags: [commands]
      summary: Restore an overwritten value.
      parameters:
      - {$ref: '#/components/parameters/id'}
      - {$ref: '#/components/parameters/ack'}
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '202':
          description: Accepted. The change is on disk, and takes effect asynchronously.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accepted'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /events:
    get:
      operationId: events
      tags: [peer]
      summary: List the events that the responding host has observed.
      parameters:
      - {$ref: '#/components/parameters/fields'}
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: after
        in: query
        description: Only events after this position.
        schema: {type: integer}
      - name: limit
        in: query
        description: Only this many of the newest events.
        schema: {type: integer}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/Event'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /figures:
    post:
      operationId: giveFigures
      tags: [peer]
      summary: Report the request metrics of an application on this host, since its previous report.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                service: {type: string}
                instance: {type: string, description: The ID or slot of the instance.}
                requests: {type: integer}
                errors: {type: integer, description: The number of those requests that failed.}
                p50_us: {type: integer, description: The median latency.}
                p95_us: {type: integer}
                p99_us: {type: integer}
              required: [service]
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /history:
    get:
      operationId: history
      tags: [peer]
      summary: Read the metrics history, which each host stores for itself.
      description: docs/guides/operate/monitoring.md lists the series.
      parameters:
      - {$ref: '#/components/parameters/wait'}
      - {$ref: '#/components/parameters/index'}
      - {$ref: '#/components/parameters/known'}
      - {$ref: '#/components/parameters/timeout'}
      - name: series
        in: query
        description: 'Up to 32 names or patterns, in which * matches one part. Default: list the available series.'
        schema: {type: array, maxItems: 32, items: {type: string}}
      - name: node
        in: query
        description: 'The name or ID of the host to query. Default: the host of the first series'' slot, or the responding host.'
        schema: {type: string}
      - name: from
        in: query
        description: 'A duration before now, such as 6h or 7d, or Unix milliseconds. Default: an hour before `to`.'
        schema: {type: string}
      - name: to
        in: query
        description: 'In the same format as `from`. Default: now.'
        schema: {type: string}
      - name: step
        in: query
        description: 'The minimum step. Default: the shortest that gives at most 360 values.'
        schema: {type: string}
      - name: forecast
        in: query
        description: Add forecasts for the first 32 series.
        schema: {type: boolean}
      - name: needs
        in: query
        description: Return resource recommendations instead of values, for up to 64 CPU and memory series of instances.
        schema: {type: boolean}
      - name: format
        in: query
        schema: {type: string, enum: [json, csv]}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
            text/csv:
              schema: {type: string}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
  /topics/{topic}:
    parameters:
    - name: topic
      in: path
      required: true
      description: The words of the topic, separated by . or /.
      schema: {type: string}
    post:
      operationId: publish
      tags: [topics]
      summary: Publish the body, in any format, to all subscribers of a topic.
      parameters:
      - name: priority
        in: query
        description: One of low, normal or high.
        schema: {type: string}
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Published'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /messages:
    get:
      operationId: subscribe
      tags: [topics]
      summary: Subscribe to topics, as server-sent events. Over a WebSocket, each event is a message {event, data}.
      parameters:
      - name: pattern
        in: query
        required: true
        description: 'A topic pattern, in which * matches one word and # (written %23) any number of words. If repeated, any may match.'
        schema:
          type: array
          items: {type: string}
          maxItems: 16
        explode: true
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A stream that lasts until either side closes it. Events have no `id`, because messages are not replayed.
          content:
            text/event-stream:
              schema: {type: string, description: 'The event is message, dropped or end. The data follows the schema MessageData.'}
              x-event-data: {$ref: '#/components/schemas/MessageData'}
        default: {$ref: '#/components/responses/Error'}
  /backup:
    post:
      operationId: backup
      tags: [peer]
      summary: Back up the cluster state to a file on the responding host.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                path: {type: string, description: An absolute path.}
              required: [path]
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BackedUp'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /join:
    post:
      operationId: join
      tags: [members]
      summary: Join a cluster, with another host's address as the seed.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                addr: {type: string}
              required: [addr]
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /leave:
    post:
      operationId: leave
      tags: [members]
      summary: Remove this host from the cluster. Other hosts take over, its instances stop, and its daemon exits.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /voters/reset:
    post:
      operationId: resetVoters
      tags: [members]
      summary: Make the live hosts the voters after the majority is permanently lost.
      parameters:
      - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                force: {type: boolean, description: 'Required to proceed. Otherwise nothing changes, and the error describes the risks.'}
              additionalProperties: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        default: {$ref: '#/components/responses/Error'}
      security:
      - token: []
      - consul: []
  /prometheus:
    get:
      operationId: prometheus
      tags: [services]
      summary: List scrape targets for the http_sd_configs of Prometheus.
      parameters:
      - {$ref: '#/components/parameters/known'}
      - name: service
        in: query
        description: Only the targets of this service. If repeated, any may match.
        schema:
          type: array
          items: {type: string}
        explode: true
      - name: port
        in: query
        description: Only ports with this name.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Targets'}
          headers:
            X-Kith-Index: {$ref: '#/components/headers/X-Kith-Index'}
            ETag: {$ref: '#/components/headers/ETag'}
            X-Kith-Age-Ms: {$ref: '#/components/headers/X-Kith-Age-Ms'}
        '304': {description: Not modified.}
        default: {$ref: '#/components/responses/Error'}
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
                enum: [needs, wants]
              to: {type: string}
              held: {type: boolean, description: 'The edge is ignored, because it would create a cycle.'}
              missing: {type: boolean}
              on_loss: {type: string, enum: [ignore, wait, restart, stop]}
              why: {type: string, description: The cycle that an ignored edge would create.}
            required: [from, kind, to, held, missing]
            additionalProperties: false
      required: [nodes, edges]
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
        backup: {type: [string, 'null'], format: date-time, description: The time of its last backup.}
        services: {type: array, items: {type: string}, description: The services that mount it.}
        note: {type: string, description: Why the last move or creation failed.}
        copies:
          type: array
          description: Its standby copies.
          items:
            type: object
            properties:
              host: {type: string}
              up: {type: boolean}
              time: {type: [string, 'null'], format: date-time, description: The time of the standby's copy. Null if it has none.}
              age_ms: {type: [integer, 'null']}
              error: {type: string}
        copies_wanted: {type: integer}
        failover: {type: string, enum: [automatic, manual, ''], description: Empty without standby copies.}
        aside: {type: array, items: {type: string}, description: The hosts that retain data from before a failover.}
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
        equal: {type: boolean, description: Both clusters have the same data.}
        since: {type: [string, 'null'], format: date-time, description: Since when that has been so.}
        services: {type: array, items: {type: string}, description: 'Names, or prefixes followed by *.'}
        keys: {type: array, items: {type: string}, description: Key prefixes.}
        queues: {type: array, items: {type: string}, description: The names of queues of the message bus.}
        roles: {type: array, items: {type: string}, description: The names of the replicated roles.}
        why: {type: string, description: Why it is not being replicated.}
        auto: {type: string, description: The third cluster that votes on which is active. Empty if failover is manual.}
        drill: {type: string, description: The result of the last failover test.}
        drilled: {type: [string, 'null'], format: date-time, description: When that test started.}
      required: [name, state, with, equal, since, services, keys, queues, why, auto, drill, drilled]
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
            required: [service, action]
        notes: {type: array, items: {type: string}, description: 'Warnings, such as unset variables, and services that cannot fail over.'}
      required: [plan, notes]
      additionalProperties: false
    Stack:
      type: object
      description: A named set of services that are deployed together.
      properties:
        name: {type: string}
        id: {$ref: '#/components/schemas/Ulid'}
        deployed: {type: string, format: date-time}
        by: {type: string, description: Who deployed it last.}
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
                enum: [healthy, running, starting, updating, degraded, completed, scheduled, failed, stopped, removing]
              ready: {type: integer}
              wanted: {type: integer}
              settled: {type: boolean}
              hosts: {type: array, items: {type: string}}
              ports: {type: array, items: {type: string}}
              volumes: {type: array, items: {type: string}}
              waits: {type: string}
              failure: {type: string}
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
      required: [name, set, by, hosts, services]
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
        stay: {type: array, items: {type: string}, description: The allowed locations. EU includes EU/DE.}
      required: [name, services, keys, topics, streams, queues, stay]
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
