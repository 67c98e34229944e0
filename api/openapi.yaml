openapi: 3.1.0
info:
  title: lockd
  version: "1"
  description: |
    A lock service for a handful of machines. Any node accepts any request; followers forward it to the leader.

    Durations in requests are Go duration strings ("250ms", "1m30s"). Durations in responses are integers whose names end
    in `_ms`. Times are in RFC 3339 and UTC.

    Requests are strict: an unknown field, a wrong type or a bad value is `400 invalid_request`, and the detail names the
    field. The schemas of responses are open, because later versions may add fields.

    A 2xx to an acquire is a grant, unless you send `poll` and so ask for a 202 while the request waits.

    Every response has the headers Lockd-Node, Lockd-Index and Lockd-Request-Id, and Lockd-Leader if the node knows a
    leader. A client may choose the request id. Responses with status 429 and 503 have Retry-After. A header of more than 32 KiB,
    with cookies and tokens, is `431 header_too_large`.

    A program that uses one run id in several of its sessions sends the same Lockd-Client-Id, 16 random hexadecimal
    digits, with each request. Those sessions then count as one client (rule 32).

    If the cluster requires authentication, send a user's API token; lists show what that user may read. Otherwise the
    cluster listens on loopback only, and needs no token. See rule 16 in docs/RULES.md.
security: [{bearer: []}, {basic: []}, {}]
servers:
  - url: http://127.0.0.1:7410
tags:
  - {name: keys, description: Concurrency keys}
  - {name: locks, description: References with modes and scopes}
  - {name: runs, description: What a run holds and waits for}
  - {name: sessions, description: Leases that expire when their client stops renewing them}
  - {name: users, description: 'Who may do what. All but GET /v1/access and GET /v1/can are for admins'}
  - {name: cluster, description: Nodes and their health}
  - {name: members, description: 'Who belongs to the cluster. These paths work only through the Unix socket of a node'}
  - {name: events, description: The changes of the lock table}
  - {name: stream, description: Many requests over one connection}
  - {name: web, description: The web page and what it reads}
paths:
  /v1/keys/acquire:
    post:
      tags: [keys]
      operationId: acquireKey
      summary: Acquire a key
      description: |
        With `wait`, a request that cannot be granted joins the queue. The response comes when the request is granted or the
        wait times out. With `poll`, the response is 202 if neither happens within that time: send the same body again to keep waiting.

        If the response is lost, send the same `run_id` again, to any node: the run gets the lock that it may already have. With `ttl`,
        count the lease from before you sent the request, and keep the session alive. docs/HTTP.md has complete programs.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyAcquire'}
      responses:
        "200":
          description: The run holds the key.
          headers: &headers
            Lockd-Node: {$ref: '#/components/headers/Node'}
            Lockd-Index: {$ref: '#/components/headers/Index'}
            Lockd-Request-Id: {$ref: '#/components/headers/RequestId'}
            Lockd-Leader: {$ref: '#/components/headers/Leader'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyAcquired'}
        "202":
          description: Only with `poll`. The request waits. Send the same body again, to any node; it keeps its place in the queue.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queued'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/keys/release:
    post:
      tags: [keys]
      operationId: releaseKey
      summary: Release a key, or withdraw a waiting request for it
      description: |
        If the response is lost, send the same body again, to any node. `not_held` then means that the first request was applied, or
        that the lock was lost before. Include the fencing token if the run may have acquired the lock again since.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyRelease'}
      responses:
        "200":
          description: Released.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyReleased'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/keys/break:
    post:
      tags: [keys]
      operationId: breakKey
      summary: Take a hold away from its run, as an operator
      description: Also lifts a persistent hold, unblocks a name that min_hold blocks, or takes a waiting request out of the queue. A lock delay alone cannot be broken
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyBreak'}
      responses:
        "200":
          description: Broken.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Broken'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/keys:
    get:
      tags: [keys]
      operationId: listKeys
      summary: List the keys in use, or show one
      description: |
        The list shows at most ten holders and ten waiting requests of each key. To see more of them, pass `key` and send its
        `next` as `after`.

        With `key`, the response is the same as for GET /v1/keys/{key}. Use it for keys that proxies may change in a path (`a//b`, `..`).
      parameters:
        - $ref: '#/components/parameters/KeyParam'
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of keys, or the key that the request names.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyListOrKey'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/keys/{key}:
    get:
      tags: [keys]
      operationId: getKey
      summary: Show a key with its first holders and waiting requests
      description: The path of a command, such as /v1/keys/acquire, gets 405. Read such a key with ?key=.
      parameters:
        - $ref: '#/components/parameters/KeyPath'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The key. A free key has `occupied` false.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Key'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/acquire:
    post:
      tags: [locks]
      operationId: acquireLocks
      summary: Acquire references, all or none, or any N of a pool
      description: |
        Send either `ref` with `mode` and `scope`, or `refs`. `wait`, `poll`, `ttl` and lost responses work as for keys.

        With `any`, the references are a pool, and `locks` in the response lists those that were granted.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LockAcquire'}
      responses:
        "200":
          description: The run holds all references in `locks`.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockAcquired'}
        "202":
          description: Only with `poll`. The request waits. Send the same body again, to any node; it keeps its place in the queue.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queued'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/release:
    post:
      tags: [locks]
      operationId: releaseLocks
      summary: Release references, all or none
      description: |
        If the response is lost, send the same body again, to any node. `not_held` then means that the first request was applied, or
        that the lock was lost before. Include the fencing token if the run may have acquired the lock again since.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LockRelease'}
      responses:
        "200":
          description: Released.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockReleased'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/downgrade:
    post:
      tags: [locks]
      operationId: downgradeLock
      summary: Weaken a hold. It keeps its token
      description: |
        Leave out `mode` or `scope` to keep it as it is. If both are absent, the mode becomes shared.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LockDowngrade'}
      responses:
        "200":
          description: The hold as it is now.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockAcquired'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/break:
    post:
      tags: [locks]
      operationId: breakLock
      summary: Take a hold away from its run, as an operator
      description: Also lifts a persistent hold, unblocks a name that min_hold blocks, or takes a waiting request out of the queue. A lock delay alone cannot be broken
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LockBreak'}
      responses:
        "200":
          description: Broken.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Broken'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks:
    get:
      tags: [locks]
      operationId: listLocks
      summary: List the references in use, or show one
      description: |
        The list shows at most ten holders and ten waiting requests of each reference. To see more of them, name the reference
        and send its `next` as `after`. A reference that the caller may not read is listed with its tree holds and tree requests,
        if they cover a name that the caller may read.
      parameters:
        - $ref: '#/components/parameters/RefParam'
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of references, or the reference that the request names.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockListOrLock'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/{ref}:
    get:
      tags: [locks]
      operationId: getLock
      summary: Show a reference with its first holders and waiting requests
      description: The path of a command, such as /v1/locks/acquire, gets 405. Read such a reference with ?ref=.
      parameters:
        - $ref: '#/components/parameters/RefPath'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The reference.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Lock'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/locks/reset-build-number:
    post:
      tags: [locks]
      operationId: resetBuildNumber
      summary: Let a reference accept lower build numbers again
      description: For a counter that has restarted. Requires break permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BuildNumberReset'}
      responses:
        "200":
          description: The number that was removed.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BuildNumberRemoved'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/promote:
    post:
      tags: [locks]
      operationId: promoteRequest
      summary: Put a waiting request ahead of all ordinary ones
      description: It stays behind earlier requests that went first, and does not affect any hold. Needs break permission for all its names
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Promote'}
      responses:
        "200":
          description: Promoted.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Promoted'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/freezes/set:
    post:
      tags: [locks]
      operationId: setFreeze
      summary: Block new work on a reference and everything below it
      description: |
        The freeze takes effect at once, whatever is held or queued, even on a cluster that is restored and not yet thawed. Holders
        stay, and GET /v1/work lists them. Send `id`, so that you can repeat the request. Needs break permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FreezeSet'}
      responses:
        "200":
          description: The freeze is in effect.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/FreezeAnswer'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/freezes/remove:
    post:
      tags: [locks]
      operationId: removeFreeze
      summary: Remove a freeze of any user
      description: |
        Without `id` and `all`, it removes the only freeze on the reference, or is refused as `several_freezes`. Freezes above and
        below the reference stay. Needs break permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FreezeRemove'}
      responses:
        "200":
          description: The freezes that were removed.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/FreezesRemoved'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/freezes:
    get:
      tags: [locks]
      operationId: listFreezes
      summary: List the freezes
      description: The list shows each freeze that covers a name that the caller may read
      parameters:
        - {name: ref, in: query, description: 'Only the freezes on this reference, above it and below it', schema: {type: string, minLength: 1}}
        - {name: after, in: query, description: Only entries after this one. Use `next` from the previous page, schema: {type: string, maxLength: 642}}
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of freezes, by reference and id.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/FreezeList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/work:
    get:
      tags: [locks]
      operationId: getWork
      summary: Show what still runs on a reference and below it
      description: The work under a freeze has finished when `running_count` is 0 and `partial` is absent
      parameters:
        - {name: ref, in: query, required: true, schema: {$ref: '#/components/schemas/Reference'}}
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The holds on the reference, below it, and on the trees above it.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Work'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/resources/set:
    post:
      tags: [locks]
      operationId: setResource
      summary: Add a resource, or replace all its labels
      description: A waiting request that matches gets it at once. Needs break permission
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ResourceSet'}
      responses:
        "200":
          description: The resource is in the requested state.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResourceChanged'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/resources/remove:
    post:
      tags: [locks]
      operationId: removeResource
      summary: Remove a resource
      description: Its holds stay. Send no labels. Needs break permission
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ResourceSet'}
      responses:
        "200":
          description: The resource is in the requested state.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResourceChanged'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/resources:
    get:
      tags: [locks]
      operationId: listResources
      summary: List resources with their labels and states, and their waiting requests
      parameters:
        - {name: ref, in: query, description: Only this resource and those below it, schema: {type: string}}
        - {name: where, in: query, style: form, explode: true, description: 'Conditions such as `os=android`, `rack!=3` or `ports~=usb`, which must all match. Repeat the parameter for each', schema: {type: array, items: {type: string, pattern: '='}}}
        - {name: state, in: query, description: It does not change the counts, schema: {$ref: '#/components/schemas/Use'}}
        - {name: search, in: query, description: 'Only resources with this text in the name or a label, in upper or lower case', schema: {type: string, maxLength: 512}}
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of resources, by name.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResourceList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/terraform/lock:
    post:
      tags: [locks]
      operationId: terraformLock
      summary: Lock a reference for Terraform's http backend
      description: The method LOCK, which is the backend's default, means the same.
      x-method-alias: LOCK
      parameters:
        - {name: ref, in: query, required: true, schema: {$ref: '#/components/schemas/Reference'}}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TerraformLock'}
      responses:
        "200":
          description: Locked until it is unlocked or broken
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockAcquired'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
        "423":
          description: Locked by another run, or frozen
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TerraformLock'}
  /v1/terraform/unlock:
    post:
      tags: [locks]
      operationId: terraformUnlock
      summary: Unlock a reference for Terraform's http backend
      description: |
        The method UNLOCK, which is the backend's default, means the same. A repeated unlock returns 200 and changes
        nothing, even if another run holds the reference by then. The response is 409 if the lock was broken or lifted, or if the
        reference is locked and `ID` has not held it.

        A body without `Operation` comes from `force-unlock`. It also breaks the lock that Terraform took with this `ID` as
        another user, which needs `break` permission. A lock that was broken before counts as unlocked.
      x-method-alias: UNLOCK
      parameters:
        - {name: ref, in: query, required: true, schema: {$ref: '#/components/schemas/Reference'}}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TerraformLock'}
      responses:
        "200":
          description: '`ID` does not hold the reference any more. `refs` is empty if it did not hold it before this request'
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockReleased'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/fleetlock/{base}/v1/pre-reboot:
    post:
      tags: [locks]
      operationId: fleetLockPreReboot
      summary: Take a reboot slot, for Zincati and other FleetLock clients
      description: |
        The slot is a persistent hold on REF/`group`, and its run is `id`. The request never waits: without a free slot,
        the response is 409. A machine that holds a slot gets 200 again, whatever the limit is now.
      parameters:
        - $ref: '#/components/parameters/FleetLockBase'
        - $ref: '#/components/parameters/FleetLockProtocol'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FleetLockRequest'}
      responses:
        "200":
          description: The machine holds a slot
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/FleetLockRefused'}
        "401": {$ref: '#/components/responses/FleetLockRefused'}
        "403": {$ref: '#/components/responses/FleetLockRefused'}
        "409": {$ref: '#/components/responses/FleetLockRefused'}
        "413": {$ref: '#/components/responses/FleetLockRefused'}
        "429": {$ref: '#/components/responses/FleetLockRefused'}
        "500": {$ref: '#/components/responses/FleetLockRefused'}
        "503": {$ref: '#/components/responses/FleetLockRefused'}
  /v1/fleetlock/{base}/v1/steady-state:
    post:
      tags: [locks]
      operationId: fleetLockSteadyState
      summary: Release a reboot slot, for Zincati and other FleetLock clients
      description: |
        The response is 200 even if the machine holds no slot. The limit need not match the one used to take the slot.
      parameters:
        - $ref: '#/components/parameters/FleetLockBase'
        - $ref: '#/components/parameters/FleetLockProtocol'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FleetLockRequest'}
      responses:
        "200":
          description: The machine holds no slot. `refs` is empty if it held none before this request
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LockReleased'}
        "400": {$ref: '#/components/responses/FleetLockRefused'}
        "401": {$ref: '#/components/responses/FleetLockRefused'}
        "403": {$ref: '#/components/responses/FleetLockRefused'}
        "413": {$ref: '#/components/responses/FleetLockRefused'}
        "429": {$ref: '#/components/responses/FleetLockRefused'}
        "500": {$ref: '#/components/responses/FleetLockRefused'}
        "503": {$ref: '#/components/responses/FleetLockRefused'}
  /v1/history:
    get:
      tags: [locks]
      operationId: history
      summary: Show how the last grants of a name ended
      description: |
        Send exactly one of `key` and `ref`. The response lists how the last eight grants ended, newest first. `GET /v1/timeline`
        goes further back.
      parameters:
        - {name: key, in: query, description: The key, schema: {type: string, minLength: 1, maxLength: 512}}
        - {name: ref, in: query, description: The reference, schema: {type: string, minLength: 1}}
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The history.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/timeline:
    get:
      tags: [locks]
      operationId: timeline
      summary: Show the long history of a name or a tree
      description: |
        The holds, waits and freezes of a key, a reference or a tree, with the freezes and tree locks above it (rule 30).
        For a tree, it lists only the names that you may read. A page before the last may be short or empty.
      parameters:
        - {name: key, in: query, description: The key, schema: {type: string, minLength: 1, maxLength: 512}}
        - {name: ref, in: query, description: The reference, schema: {type: string, minLength: 1}}
        - {name: scope, in: query, description: '`tree` adds the references below `ref`, or all references if `ref` is absent', schema: {$ref: '#/components/schemas/Scope'}}
        - {name: since, in: query, description: Leaves out what ended before this time, schema: {$ref: '#/components/schemas/Time'}}
        - {name: until, in: query, description: Leaves out what was asked for after this time, schema: {$ref: '#/components/schemas/Time'}}
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of the history.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Timeline'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/breaks:
    get:
      tags: [locks]
      operationId: listBreaks
      summary: Show who has broken locks
      description: The cluster remembers the last 4096 breaks
      parameters:
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of breaks, the newest first.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BreakList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/losses:
    get:
      tags: [locks]
      operationId: listLosses
      summary: Show the holds that have expired or were broken
      description: The cluster remembers the last 4096 of each
      parameters:
        - {name: search, in: query, description: 'A part of the name, run, user, program, host or a reason, in upper or lower case', schema: {type: string, maxLength: 512}}
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of losses, the newest first.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LossList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/check:
    post:
      tags: [locks]
      operationId: check
      summary: Check that a token still belongs to a hold
      description: A stale token is refused as `not_held`.
      parameters:
        - $ref: '#/components/parameters/Consistency'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Check'}
      responses:
        "200":
          description: The result.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checked'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/runs:
    get:
      tags: [runs]
      operationId: getRunByParam
      summary: Show what a run holds and waits for
      parameters:
        - $ref: '#/components/parameters/RunParam'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/UserParam'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The run. An unknown run holds nothing.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Run'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      tags: [runs]
      operationId: releaseRunByParam
      summary: Release everything that a run holds, and withdraw its request
      description: |
        If the run holds or waits in a session of another client, the response is `not_held` with `same_run`, and
        nothing is released (rule 32). The run's own client names its `session`, which then counts the holds as lost.
      parameters:
        - $ref: '#/components/parameters/RunParam'
        - $ref: '#/components/parameters/OwnSession'
      responses:
        "200":
          description: Released.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReleasedCount'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/runs/{run_id}:
    get:
      tags: [runs]
      operationId: getRun
      summary: Show what a run holds and waits for
      parameters:
        - $ref: '#/components/parameters/RunPath'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/UserParam'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The run. An unknown run holds nothing.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Run'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      tags: [runs]
      operationId: releaseRun
      summary: Release everything that a run holds, and withdraw its request
      description: |
        If the run holds or waits in a session of another client, the response is `not_held` with `same_run`, and
        nothing is released (rule 32). The run's own client names its `session`, which then counts the holds as lost.
      parameters:
        - $ref: '#/components/parameters/RunPath'
        - $ref: '#/components/parameters/OwnSession'
      responses:
        "200":
          description: Released.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReleasedCount'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/sessions:
    post:
      tags: [sessions]
      operationId: openSession
      summary: Open a session
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SessionOpen'}
      responses:
        "201":
          description: Open. Count the lease from before the request was sent.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SessionOpened'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    get:
      tags: [sessions]
      operationId: listSessions
      summary: List the live sessions
      parameters:
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of sessions.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SessionList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/sessions/keepalive:
    post:
      tags: [sessions]
      operationId: keepAlive
      summary: Renew many sessions
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeepAlive'}
      responses:
        "200":
          description: The sessions that are alive, and the ids of those that are gone.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeptAlive'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/sessions/{id}/keepalive:
    post:
      tags: [sessions]
      operationId: keepSession
      summary: Renew a session
      description: |
        Send a keepalive every third of the TTL; if it fails, try the next node at once. Count the lease from before you sent the
        last keepalive that returned 200, on a monotonic clock, and stop your work before the lease expires.
        `session_not_found` means that all locks of the session are lost. A session that an acquire with `ttl` has opened gets
        `not_held` once it has lost any of its locks. Another session reports that in `lost`.
      parameters:
        - $ref: '#/components/parameters/SessionPath'
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Empty'}
      responses:
        "200":
          description: Renewed.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SessionKept'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "409": {$ref: '#/components/responses/Refused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/sessions/{id}:
    get:
      tags: [sessions]
      operationId: getSession
      summary: Show a session
      parameters:
        - $ref: '#/components/parameters/SessionPath'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The session.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      tags: [sessions]
      operationId: closeSession
      summary: Close a session with its holds and requests
      parameters:
        - $ref: '#/components/parameters/SessionPath'
      responses:
        "200":
          description: Closed.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReleasedCount'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/SessionNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/access:
    get:
      tags: [users]
      operationId: getAccess
      summary: Show who you are, and whether the cluster needs tokens
      parameters:
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The caller.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Access'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/access/close:
    post:
      tags: [users]
      operationId: closeAccess
      summary: Refuse requests without a token, permanently
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Empty'}
      responses:
        "200":
          description: The change is made.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/can:
    get:
      tags: [users]
      operationId: can
      summary: Ask whether a user may do something
      description: Send `key` or `ref`, unless the verb is admin. Only admins may ask about other users
      parameters:
        - $ref: '#/components/parameters/UserParam'
        - {name: verb, in: query, required: true, schema: {type: string, enum: [read, lock, break, admin]}}
        - {name: key, in: query, schema: {type: string}}
        - {name: ref, in: query, schema: {type: string}}
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The result.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Permission'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/users:
    get:
      tags: [users]
      operationId: listUsers
      summary: List the users
      parameters:
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: A page of users, sorted by name.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      tags: [users]
      operationId: addUser
      summary: Add a user
      description: The response is 503 until all members of a new cluster's initial-cluster have joined.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UserAdd'}
      responses:
        "200":
          description: The credentials. The cluster keeps only a hash of the token.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Credentials'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/UsersRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/users/{name}:
    get:
      tags: [users]
      operationId: getUser
      summary: Show a user
      parameters:
        - $ref: '#/components/parameters/UserPath'
        - $ref: '#/components/parameters/Consistency'
      responses:
        "200":
          description: The user.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/User'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      tags: [users]
      operationId: removeUser
      summary: Remove a user
      description: The user's sessions expire. Holds without a session stay until they are broken, or their hold_for expires
      parameters:
        - $ref: '#/components/parameters/UserPath'
      responses:
        "200":
          description: The change is made.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/users/{name}/rules:
    post:
      tags: [users]
      operationId: setRules
      summary: Replace all rules of a user
      parameters:
        - $ref: '#/components/parameters/UserPath'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UserRules'}
      responses:
        "200":
          description: The change is made.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/users/{name}/rotate:
    post:
      tags: [users]
      operationId: rotateToken
      summary: Give a user a new token
      parameters:
        - $ref: '#/components/parameters/UserPath'
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UserRotate'}
      responses:
        "200":
          description: The credentials. The cluster keeps only a hash of the token.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Credentials'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/UserNotFound'}
        "409": {$ref: '#/components/responses/UsersRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/status:
    get:
      tags: [cluster]
      operationId: status
      summary: Describe the cluster as this node sees it. Works without a quorum
      responses:
        "200":
          description: The status.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Status'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/voters:
    get:
      tags: [cluster]
      operationId: voters
      summary: List the voters' client URLs
      description: >-
        It is cheap enough for each client to ask every few seconds. A new voter appears at once, and a
        new address within 5 s. A node that knows no leader returns 503, because its list may be old.
      responses:
        "200":
          description: The voters known to this node.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Voters'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/leader:
    get:
      tags: [cluster]
      operationId: leader
      summary: Show which node is the leader
      responses:
        "200":
          description: The leader known to this node.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leader'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/leader/transfer:
    post:
      tags: [cluster]
      operationId: transferLeadership
      summary: Transfer leadership to another node
      description: >-
        Only a voter that has caught up can become the leader; for another member the response is 503.
        A new leader first serves for a second. Sessions, waits and lock delays continue from where they were.
        The response is 503 if a member other than `to` wins the election. Without `to`, it is 503 if the former leader wins.
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LeaderTransfer'}
      responses:
        "200":
          description: The new leader.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leader'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/profile/{kind}:
    get:
      tags: [cluster]
      operationId: profile
      summary: Get a CPU or heap profile of this node
      description: >-
        For admins. A node takes one profile at a time, and returns 429 meanwhile. It runs a garbage collection before a heap profile.
      parameters:
        - {name: kind, in: path, required: true, description: cpu or heap, schema: {type: string, pattern: '^(cpu|heap)$'}}
        - {name: seconds, in: query, description: How long a CPU profile measures. The default is 10, schema: {type: integer, minimum: 1, maximum: 120}}
        - {name: node, in: query, description: Refuse the request unless it has reached the node with this name, schema: {type: string}}
      responses:
        "200":
          description: The profile, in the format of pprof.
          headers: *headers
          content:
            application/octet-stream:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/snapshot:
    get:
      tags: [cluster]
      operationId: snapshot
      summary: Get a linearizable backup
      description: >-
        For admins. A node writes one backup at a time.
      responses:
        "200":
          description: The file. Its last 32 bytes are the SHA-256 of the rest.
          headers: *headers
          content:
            application/octet-stream:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/snapshot/saved:
    post:
      tags: [cluster]
      operationId: snapshotSaved
      summary: Record that a backup is safely stored
      description: >-
        For admins.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: It is recorded.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/thaw:
    post:
      tags: [cluster]
      operationId: thaw
      summary: Let a restored cluster grant locks again
      description: >-
        For admins. It closes all sessions from before the restore.
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Thaw'}
      responses:
        "200":
          description: When grants begin.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/ThawRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/upgrade/finish:
    post:
      tags: [cluster]
      operationId: finishUpgrade
      summary: Raise the level to the highest that all members know
      description: >-
        For admins. Older builds cannot start afterwards.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The level.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/UpgradeRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/restart:
    post:
      tags: [members]
      operationId: restart
      summary: Restart this node
      description: >-
        The node does not check whether the others can continue without it. `lockd restart` does.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The node will restart.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "409": {$ref: '#/components/responses/UpgradeRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/members:
    get:
      tags: [members]
      operationId: listMembers
      summary: List who belongs to the cluster. Works without a quorum
      responses:
        "200":
          description: The members, as far as this node knows.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MemberList'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/NotLocal'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/members/invite:
    post:
      tags: [members]
      operationId: inviteMember
      summary: Create a join command for a new machine
      description: The node stores nothing. The command works once, for an hour
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MemberName'}
      responses:
        "200":
          description: The command.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Invitation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/NotLocal'}
        "409": {$ref: '#/components/responses/MembersRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/members/remove:
    post:
      tags: [members]
      operationId: removeMembers
      summary: Remove members permanently
      description: Members stay in the list, as leaving, until their votes are no longer needed
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MemberRemove'}
      responses:
        "200":
          description: The members are leaving.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MembersRemoved'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/NotLocal'}
        "409": {$ref: '#/components/responses/MembersRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/members/replace:
    post:
      tags: [members]
      operationId: replaceMember
      summary: Create a join command for a machine that replaces a member
      description: The member stays until the new machine has joined
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MemberName'}
      responses:
        "200":
          description: The command.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Invitation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/NotLocal'}
        "409": {$ref: '#/components/responses/MembersRefused'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/ca:
    get:
      tags: [members]
      operationId: clientAuthority
      summary: The cluster's own CA, as credentials contain it
      responses:
        "200":
          description: One certificate for each cluster key, in PEM form.
          headers: *headers
          content:
            application/pem-certificate-chain:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/ca/constrained:
    get:
      tags: [members]
      operationId: constrainedAuthority
      summary: A copy of that CA with name constraints, for browsers
      description: >-
        It permits localhost, this node's allow-host, the members' DNS names and all private IP addresses.
        If one of those hosts is a public IP address, it permits all addresses of that IP version.
      responses:
        "200":
          description: One certificate for each cluster key, in PEM form.
          headers: *headers
          content:
            application/pem-certificate-chain:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/events:
    get:
      tags: [events]
      operationId: events
      summary: Stream the changes of the lock table
      description: |
        Each message has an `id` (log index and position), an `event` (the kind) and `data` (the schema Event). A stream
        without events sends comments. A comment may come with an id, from which a later stream can resume. A reader that
        is too slow gets a last message, `event: dropped`, whose data is a Problem.
      parameters:
        - $ref: '#/components/parameters/EventPrefix'
        - $ref: '#/components/parameters/Kind'
        - $ref: '#/components/parameters/LastEventId'
      responses:
        "200":
          description: Server-Sent Events.
          headers: *headers
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "410": {$ref: '#/components/responses/TooOld'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/stream:
    get:
      tags: [stream]
      operationId: stream
      summary: Carry many requests at once over one connection
      description: |
        A WebSocket (RFC 6455) with text messages. A client sends arrays of StreamRequest, a node sends arrays of
        StreamMessage. The commands, queries and keepalives work over a stream, with the same status and body.
        docs/STREAM.md lists their paths, describes the protocol and shows a transcript.
      responses:
        "101":
          description: The connection is now a stream.
          headers: *headers
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "426":
          description: 'upgrade_required: the request does not ask for a WebSocket over HTTP/1.1'
          headers:
            Lockd-Node: {$ref: '#/components/headers/Node'}
            Lockd-Index: {$ref: '#/components/headers/Index'}
            Lockd-Request-Id: {$ref: '#/components/headers/RequestId'}
            Lockd-Leader: {$ref: '#/components/headers/Leader'}
            Upgrade: {description: Absent over HTTP/2, schema: {type: string, enum: [websocket]}}
          content:
            application/problem+json:
              schema:
                x-go-type: Problem
                allOf:
                  - {$ref: '#/components/schemas/Problem'}
                  - {properties: {code: {enum: [upgrade_required]}}}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/openapi.yaml:
    get:
      tags: [cluster]
      operationId: openAPI
      summary: This document
      responses:
        "200":
          description: OpenAPI 3.1.
          headers: *headers
          content:
            application/yaml:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/overview:
    get:
      tags: [web]
      operationId: overview
      summary: Search and sort keys and references
      description: >-
        The node answers from its own lock table, even without a leader, but returns 503 until it has caught up after a start.
        It scans at most 30 000 each of holds, waiting requests and freezes. A reference that the caller may not read is listed
        with its tree holds and tree requests, if they cover a name that the caller may read.
      parameters:
        - {name: search, in: query, description: 'Only names where this text is in the name or in a run id, user, program, host, reason or kept failure, in upper or lower case', schema: {type: string, maxLength: 512}}
        - $ref: '#/components/parameters/Prefix'
        - {name: order, in: query, description: '`tree` lists the next segment after the prefix, by name', schema: {type: string, enum: [contended, oldest, waiting, tree], default: contended}}
        - {name: pools, in: query, description: 'Merges the resources of a group, and the names of a pool, into the reference above them. A search, a prefix and the order `tree` ignore it', schema: {type: string, enum: ['true', 'false']}}
        - {name: skip, in: query, description: How many names to leave out, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: 'The size of the page, which ends early when it has about 128 KiB', schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        "200":
          description: A page of names.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Overview'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/activity:
    get:
      tags: [web]
      operationId: activity
      summary: Show the last hour of the cluster, and the elections of the last day
      responses:
        "200":
          description: What this node remembers.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Activity'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/login:
    post:
      tags: [web]
      security: []
      operationId: login
      summary: Sign a browser in
      description: >-
        This sets an HttpOnly cookie, and returns a page key. Same-origin requests that carry the cookie, and the key in the
        header Lockd-Page-Key, act as the token's user on any node. That lasts for 12 hours, until the sign-out, or until
        the token stops working.
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Login'}
      responses:
        "200":
          description: The cookie is set.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SignedIn'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      tags: [web]
      security: []
      operationId: logout
      summary: Sign a browser out
      description: Without a quorum, the response is 503. This node then tells the others later, unless it stops first.
      responses:
        "200":
          description: The cookie is deleted. All nodes refuse its copies.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v1/login/link:
    post:
      tags: [web]
      operationId: loginLink
      summary: Make a link that opens the web page as the caller
      description: >-
        The code in the link works once, only at this node, and expires after a minute. A new link for the same user revokes the previous one.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The link.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LoginLink'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "415": {$ref: '#/components/responses/UnsupportedMediaType'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /:
    get:
      tags: [web]
      security: []
      operationId: page
      summary: The web page
      responses:
        "200":
          description: The page.
          headers: *headers
          content:
            text/html:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /web/{file}:
    get:
      tags: [web]
      security: []
      operationId: pageFile
      summary: A file of the web page
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The file.
          headers: *headers
          content:
            text/css:
              schema: {type: string}
            text/javascript:
              schema: {type: string}
            image/svg+xml:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /livez:
    get:
      tags: [cluster]
      security: []
      operationId: live
      summary: Report whether the node works or needs a restart
      description: >-
        The response comes at once. It is 500 if the node has hung for about ten seconds for a reason other than
        its disk: only a restart helps then. A node without a leader returns 200, and so does a node whose
        disk has stalled. Use this path for a liveness probe.
      responses:
        "200":
          description: A restart would not help the node.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "500": {$ref: '#/components/responses/Internal'}
  /readyz:
    get:
      tags: [cluster]
      security: []
      operationId: ready
      summary: Report whether the node can serve and acknowledge the next log entry
      description: >-
        The node makes a linearizable read. The response is 503 if that fails, if the node is still catching
        up or is stopping, or if its disk has stalled; `detail` says which. Wait for 200 before you stop another node.


        While all disks are stalled, all nodes return 503, although keepalives and reads still work. A load
        balancer must then keep sending requests to the node that passes `/leader`, or holders lose their locks.
        It must also close the open connections to a node that fails its check.
      responses:
        "200":
          description: It can serve, and counts towards the majority that commits.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /leader:
    get:
      tags: [cluster]
      security: []
      operationId: isLeader
      summary: Return 200 on the leader only, for load balancers
      description: The leader keeps returning 200 while all disks are stalled.
      responses:
        "200":
          description: This node is the leader.
          headers: *headers
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leader'}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /metrics:
    get:
      tags: [cluster]
      operationId: metrics
      summary: Metrics in the Prometheus text format
      responses:
        "200":
          description: The metrics.
          headers: *headers
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: '#/components/responses/InvalidRequest'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "429": {$ref: '#/components/responses/Overloaded'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    basic: {type: http, scheme: basic, description: The token is the password. The user name is ignored}
  headers:
    Node: {description: The name of the node that responded, required: true, schema: {type: string, minLength: 1}}
    Index: {description: The log index that the response reflects, required: true, schema: {type: integer, format: int64, minimum: 0}}
    RequestId: {description: The id of the request, required: true, schema: {type: string, minLength: 1, maxLength: 64}}
    Leader: {description: The client URL of the leader, schema: {type: string}}
    RetryAfter: {description: Seconds to wait before trying again, required: true, schema: {type: integer, minimum: 0}}
  parameters:
    KeyPath: {name: key, in: path, required: true, description: 'The key. It may contain slashes. For a key with an empty, `.` or `..` segment use GET /v1/keys?key=', schema: {type: string, minLength: 1, maxLength: 512}}
    RefPath: {name: ref, in: path, required: true, description: The reference. It may contain slashes, schema: {type: string, minLength: 1}}
    FleetLockBase: {name: base, in: path, required: true, description: 'REF/limit/N: a reference, and how many machines of one group may reboot at a time (1 to 10000)', schema: {type: string, minLength: 1}}
    FleetLockProtocol: {name: Fleet-Lock-Protocol, in: header, required: true, description: The protocol requires it, schema: {type: string, pattern: '^true$'}}
    RunPath: {name: run_id, in: path, required: true, description: 'The run id. Write a slash in it as %2F. Some proxies decode that: then use /v1/runs?run_id=', schema: {type: string, minLength: 1, maxLength: 128}}
    RunParam: {name: run_id, in: query, required: true, description: The run id, schema: {type: string, minLength: 1, maxLength: 128}}
    UserPath: {name: name, in: path, required: true, description: The name of the user, schema: {type: string}}
    UserParam: {name: user, in: query, description: 'The name of a user, or nobody. The default is the caller', schema: {type: string}}
    SessionPath: {name: id, in: path, required: true, description: The session's id, schema: {type: string, minLength: 1}}
    OwnSession: {name: session, in: query, description: 'The session of the caller, if the run has its holds there', schema: {$ref: '#/components/schemas/SessionId'}}
    KeyParam: {name: key, in: query, description: 'Show this key instead of a page of keys. `after` and `limit` then choose a page of its holders and waiting requests', schema: {type: string, minLength: 1, maxLength: 512}}
    RefParam: {name: ref, in: query, description: 'Show this reference instead of a page of references. `after` and `limit` then choose a page of its holders and waiting requests', schema: {type: string, minLength: 1}}
    Prefix: {name: prefix, in: query, description: Only names that begin with this text, schema: {type: string, maxLength: 512}}
    After: {name: after, in: query, description: Only entries after this one. Use `next` from the previous page, schema: {type: string, maxLength: 516}}
    Limit: {name: limit, in: query, description: 'The size of the page. A page ends early when it has about 128 KiB, so continue until there is no `next`', schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    Consistency: {name: consistency, in: query, description: '`stale` answers at once from the state of the node that you ask. The header Lockd-Staleness-Ms says how old it may be', schema: {type: string, enum: [linearizable, stale], default: linearizable}}
    EventPrefix: {name: prefix, in: query, description: Only events about names that begin with this text, schema: {type: string, maxLength: 512}}
    Kind: {name: kind, in: query, style: form, explode: true, description: 'Only events of these kinds. Repeat the parameter, or separate them by commas', schema: {type: array, items: {type: string}}}
    LastEventId: {name: Last-Event-ID, in: header, description: The id of the last event that you have seen. Leave it out to start now, schema: {type: string, pattern: '^[0-9]+-[0-9]+$'}}
  # x-go-type gives all problems one type in Go.
  responses:
    InvalidRequest:
      description: 'invalid_request: the request is malformed. The detail names the field'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [invalid_request]}}}
    Forbidden:
      description: |
        forbidden: the user has no rule for this, or does not own the session. Without the field `user`,
        a web page of another origin sent the request, or the Host header contains a name that the node does not know. It
        knows IP addresses, names without a dot, those in its certificate, and those in the flags --advertise and --allow-host.
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [forbidden]}}}
    Unauthenticated:
      description: 'unauthenticated: the request has no token, or the token was revoked'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [unauthenticated]}}}
    FleetLockRefused:
      description: An error in FleetLock's format
      headers: *headers
      content:
        application/json:
          schema: {$ref: '#/components/schemas/FleetLockError'}
    UserNotFound:
      description: 'user_not_found: no user has this name'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [user_not_found]}}}
    UsersRefused:
      description: 'users_refused: the name or the token is taken, or there are too many users'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [users_refused]}}}
    UpgradeRefused:
      description: 'upgrade_refused: a member is down or runs an older build, or the node cannot restart itself'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [upgrade_refused]}}}
    ThawRefused:
      description: 'thaw_refused: members of another cluster have contacted this one since the restore'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [thaw_refused]}}}
    NotLocal:
      description: 'forbidden: the request did not come through the Unix socket of the node'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [forbidden]}}}
    MembersRefused:
      description: 'members_refused: this membership change is not allowed. The detail says why, and which command to run'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [members_refused]}}}
    SessionNotFound:
      description: 'session_not_found: the session was never opened, is closed or has expired'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [session_not_found]}}}
    Refused:
      description: 'The lock table refuses the request. The code says why'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [occupied, not_held, deadlock, already_waiting, limit_mismatch, superseded, no_match, too_many_resources, several_freezes, too_many_freezes, too_many_build_numbers, stale_request, seq_reused]}}}
    TooOld:
      description: 'too_old: the events asked for are gone'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [too_old]}}}
    TooLarge:
      description: 'too_large: the body is over 64 KiB'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [too_large]}}}
    UnsupportedMediaType:
      description: 'unsupported_media_type: the body is not JSON'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [unsupported_media_type]}}}
    Overloaded:
      description: 'overloaded: a queue or quota is full'
      headers: &headersWithRetry
        Lockd-Node: {$ref: '#/components/headers/Node'}
        Lockd-Index: {$ref: '#/components/headers/Index'}
        Lockd-Request-Id: {$ref: '#/components/headers/RequestId'}
        Lockd-Leader: {$ref: '#/components/headers/Leader'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [overloaded]}}}
    Internal:
      description: 'internal: the node failed'
      headers: *headers
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [internal]}}}
    Unavailable:
      description: 'no_leader, shutting_down and frozen: nothing was changed. outcome_unknown: the change may have been made'
      headers: *headersWithRetry
      content:
        application/problem+json:
          schema:
            x-go-type: Problem
            allOf:
              - {$ref: '#/components/schemas/Problem'}
              - {properties: {code: {enum: [no_leader, outcome_unknown, shutting_down, frozen]}}}
  # "Either field" is a oneOf inside allOf. NSwag drops the properties that stand beside a oneOf.
  schemas:
    Duration: {type: string, description: 'A Go duration string. A request may also spell its units out, as in 30min', pattern: '^[+-]?((0|([0-9]+(\.[0-9]*)?|\.[0-9]+) ?[a-zA-Zµμ]+ ?)+)$', examples: [30s, 1m30s, 250ms]}
    Milliseconds: {type: integer, format: int64, minimum: 0}
    Time: {type: string, format: date-time}
    KeyName: {type: string, description: Opaque UTF-8 of 1 to 512 bytes without control characters, minLength: 1, maxLength: 512}
    Reference: {type: string, description: 'A path of up to 32 segments, separated by slashes. The server canonicalises it: /a//b/./c/../ is a/b', minLength: 1}
    RunId:
      type: string
      description: |
        One use of a lock. Make a new id for each lock that you take, and reuse it only for the retries and the release of that
        acquire. A run that asks again for what it holds gets it again, so threads or programs with the same id do not exclude each other.
      minLength: 1
      maxLength: 128
    SessionId: {type: string, minLength: 1}
    Token: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: The fencing token}
    Mode: {type: string, enum: [exclusive, shared], description: 'The default for an acquire is exclusive, unless it has a limit above 1'}
    Scope: {type: string, enum: [node, tree], description: 'The default for an acquire is `node`, which locks the reference alone'}
    Seq: {type: integer, format: int64, minimum: 1, description: 'The number of this command in its session, from 1. The cluster applies a command once, however often you send it'}
    Acked: {type: integer, format: int64, minimum: 0, description: You have seen the responses to all seqs up to this one}
    Done: {type: array, maxItems: 4096, items: {type: integer, format: int64, minimum: 1}, description: Later seqs whose responses you have seen}
    Slot: {type: integer, minimum: 0, description: The lowest number that no other holder of the name had. It is below the limit}
    Reason: {type: string, maxLength: 512}
    Empty: {type: object, additionalProperties: false}
    Readiness:
      type: object
      required: [status]
      properties: {status: {type: string, enum: [live, ready]}}
    ClientInfo:
      type: object
      description: What a client says about itself, for display
      properties:
        name: {type: string, maxLength: 256}
        host: {type: string, maxLength: 256}
        pid: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
    Previous:
      type: object
      description: The last holder, or a writer whose work no later one has repaired, if its session expired or its hold was broken (rule 34)
      required: [run_id, end]
      properties:
        run_id: {$ref: '#/components/schemas/RunId'}
        end: {type: string, enum: [expired, broken]}
    Attributes:
      type: object
      description: Fields of an acquire of references that are returned in its request, grants and holds
      properties:
        any: {type: integer, minimum: 1, maximum: 64, description: 'Makes the references a pool, of which the run gets this many'}
        hold_for: {$ref: '#/components/schemas/Duration', description: 'From 1s to 8760h. A persistent hold expires this long after its grant. Cannot be combined with min_hold'}
        first: {$ref: '#/components/schemas/First'}
        keep_on_failure: {$ref: '#/components/schemas/KeepOnFailure'}
        through: {$ref: '#/components/schemas/Reference', description: 'The request passes the freezes, tree locks and kept holds on this reference, and your bookings there (rule 25). Needs a reason, and break permission except for your own tree locks and bookings'}
        also_through: {type: array, maxItems: 15, items: {$ref: '#/components/schemas/Reference'}, description: 'More references to pass. Requires through. In a hold, both fields also contain inherited references. Reads include a reference only if it covers a name that you may read'}
        outer_run_id: {$ref: '#/components/schemas/OuterRunId'}
        until_success: {$ref: '#/components/schemas/UntilSuccess'}
        build_number: {$ref: '#/components/schemas/BuildNumber', description: 'The request is refused as `superseded` if the reference was granted with a higher number. Only for one exclusive reference, in a session'}
    OuterRunId: {type: string, maxLength: 128, description: 'Another of your runs, on whose behalf this one works (rule 28). The request passes the freezes that the outer run would pass, and goes ahead of the requests that wait for its holds'}
    UntilSuccess: {type: boolean, description: 'Only a success (rule 29) leaves the name blocked for the rest of min_hold. Needs min_hold and a hold in a session'}
    First: {type: boolean, description: 'The request goes ahead of all ordinary ones. Needs break permission and a reason'}
    KeepOnFailure: {$ref: '#/components/schemas/Duration', description: 'From 1s to 8760h. If the hold is released with a failure or its session expires, the run keeps it for this long, with a new token'}
    Failure: {type: string, minLength: 1, maxLength: 256, description: Why the work under the hold has failed}
    Kept: {type: boolean, description: 'The hold has outlasted its job: a persistent one has taken its place'}
    FailedFields:
      type: object
      description: 'How the work has ended (rule 29). A release that says nothing is not a success. It is a failure if the hold has until_success or keep_on_failure'
      properties:
        success: {type: boolean, description: 'true claims a success. false reports a failure'}
        failure: {type: string, minLength: 1, description: Why the work has failed. The node makes one line of at most 256 bytes of it}
        no_keep: {type: boolean, description: Releases the hold despite its keep_on_failure}
        unfinished: {type: boolean, description: 'The job was cancelled or never began, so it counts as neither a success nor a failure (rule 29)'}
    PreviousFailure:
      type: object
      description: The last holder, or a writer whose work no later one has repaired, if its work has failed, or its hold has expired or was broken. In the last two cases, failure is "expired" or "broken" (rule 34)
      required: [run_id, failure]
      properties:
        run_id: {$ref: '#/components/schemas/RunId'}
        failure: {$ref: '#/components/schemas/Failure'}
    Labels:
      type: object
      description: 'A key begins with a letter, and has at most 63 of a-z, 0-9, `_`, `-` and `.`. A value has 1 to 256 bytes, and no control character'
      maxProperties: 16
      additionalProperties: {type: string, minLength: 1, maxLength: 256}
    Where: {type: array, maxItems: 16, items: {type: string, pattern: '='}, description: 'Conditions LABEL=VALUE, LABEL!=VALUE and LABEL~=WORD, or none. They select among the resources below the reference. `~=` matches one of the words of a value, which spaces or commas separate'}
    Use: {type: string, enum: [free, in_use, out_of_service]}
    UseCounts:
      type: object
      required: [free, in_use, out_of_service]
      properties:
        free: {type: integer, minimum: 0}
        in_use: {type: integer, minimum: 0}
        out_of_service: {type: integer, minimum: 0}
    ResourceSet:
      type: object
      required: [ref]
      additionalProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        labels: {$ref: '#/components/schemas/Labels'}
        merge: {type: boolean, description: Keeps the stored labels that are not in `labels`}
        unset: {type: array, maxItems: 16, items: {type: string, maxLength: 63}, description: The labels to remove. Needs merge}
        expect: {$ref: '#/components/schemas/Duration', description: 'From 1s to 9600h. The resource is overdue after this long without a success. 0s removes the expectation. If absent, the stored value is kept'}
    ResourceChanged:
      type: object
      required: [changed]
      properties:
        changed: {type: boolean, description: False if it was already in the requested state}
    Resource:
      type: object
      required: [ref, labels, state, holders]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        labels: {$ref: '#/components/schemas/Labels'}
        state: {$ref: '#/components/schemas/Use'}
        holders: {type: array, items: {$ref: '#/components/schemas/NamedHold'}, description: The first holds on it and on the trees above it}
        freezes: {type: array, items: {$ref: '#/components/schemas/Freeze'}, description: The first freezes on it and above it}
        succeeded_at: {$ref: '#/components/schemas/Time', description: When its last successful job finished (rule 29)}
        failures: {type: integer, format: int64, minimum: 1, description: The failures since then}
        last_failure: {$ref: '#/components/schemas/Failure'}
        cancelled_at: {$ref: '#/components/schemas/Time', description: 'When its last job ended, if that was neither a success nor a failure. Needs level 6'}
        cancellation: {$ref: '#/components/schemas/Failure'}
        may: {type: string, description: 'Your strongest right on it: read, lock or break'}
        failing: {type: boolean, description: Three or more jobs have failed in a row}
        expect: {$ref: '#/components/schemas/Duration', description: The longest time that may pass without a success}
        due_at: {$ref: '#/components/schemas/Time', description: When the next success is due}
        overdue: {type: boolean, description: 'due_at has passed, or the record is dated in the future'}
    ResourceList:
      type: object
      description: Only the first page has the counts and the queue, and only if they are not zero
      required: [resources]
      properties:
        resources: {type: array, items: {$ref: '#/components/schemas/Resource'}}
        counts: {$ref: '#/components/schemas/UseCounts'}
        waiters: {type: array, items: {$ref: '#/components/schemas/Wait'}, description: 'The first 50 requests for any of the resources or a tree above one, each once, without their blockers'}
        waiter_count: {type: integer, minimum: 1, maximum: 1000}
        own_waiters: {type: array, items: {$ref: '#/components/schemas/Wait'}, description: "The first 50 of the counted requests that are the caller's, and ask for a persistent hold"}
        next: {type: string, description: Send it as `after` to get the next page. Absent on the last page}
    Unblocked: {type: boolean, description: 'The hold had already ended, and the break has only cancelled its min_hold'}
    FreezeId: {type: string, minLength: 1, maxLength: 128, description: Tells the freezes of one reference apart}
    FrozenBy: {type: array, maxItems: 10, items: {$ref: '#/components/schemas/Reference'}, description: The first references whose freezes are in the way of the request}
    Freeze:
      type: object
      description: Blocks new work on a reference and everything below it (rule 27). user, client, reason and ends_at come from the last request that set it
      required: [ref, id, client, reason, frozen_at, frozen_ms]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        id: {$ref: '#/components/schemas/FreezeId'}
        user: {$ref: '#/components/schemas/Owner'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        reason: {$ref: '#/components/schemas/Reason'}
        frozen_at: {$ref: '#/components/schemas/Time', description: When it was first set}
        frozen_ms: {$ref: '#/components/schemas/Milliseconds'}
        ends_at: {$ref: '#/components/schemas/Time', description: Absent if it stays until it is removed}
    FreezeSet:
      type: object
      required: [ref, reason]
      additionalProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        id: {$ref: '#/components/schemas/FreezeId', description: 'A freeze with this id gets the new reason and expiry. Without it, the node generates one, so a repeat adds a second freeze'}
        reason: {$ref: '#/components/schemas/Reason'}
        for: {$ref: '#/components/schemas/Duration', description: 'From 1s to 8760h, counted from now. Without it, the freeze stays until it is removed'}
        client: {$ref: '#/components/schemas/ClientInfo'}
    FreezeAnswer:
      type: object
      required: [freeze, replaced]
      properties:
        freeze: {$ref: '#/components/schemas/Freeze'}
        replaced: {type: boolean, description: A freeze with this id already existed}
    BuildNumber: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991}
    BuildNumberReset:
      type: object
      required: [ref]
      additionalProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
    BuildNumberRemoved:
      type: object
      properties:
        build_number: {$ref: '#/components/schemas/BuildNumber', description: Absent if the reference had none}
    FreezeRemove:
      type: object
      required: [ref]
      additionalProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        id: {$ref: '#/components/schemas/FreezeId'}
        all: {type: boolean, description: Removes every freeze on the reference. Cannot be combined with id}
    FreezesRemoved:
      type: object
      required: [removed]
      properties:
        removed: {type: array, items: {$ref: '#/components/schemas/Freeze'}, description: Empty if there was no such freeze}
    FreezeList:
      type: object
      required: [freezes]
      properties:
        freezes: {type: array, items: {$ref: '#/components/schemas/Freeze'}}
        next: {type: string, description: Send it as `after` to get the next page. Absent on the last page}
    Work:
      type: object
      required: [ref, running, running_count, persistent, persistent_count]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        running: {type: array, items: {$ref: '#/components/schemas/NamedHold'}, description: 'The first 20 holds under which a job may be running: holds in sessions, Terraform and FleetLock holds, and lock delays'}
        running_count: {type: integer, minimum: 0}
        persistent: {type: array, items: {$ref: '#/components/schemas/NamedHold'}, description: 'The first 20 other holds of runs, such as kept ones, bookings and tree locks'}
        persistent_count: {type: integer, minimum: 0}
        partial: {type: boolean, description: 'There are more than 30 000 holds, and only those were counted'}
    Lift: {type: boolean, description: 'Releases a persistent hold on behalf of its run. That is not a loss, and a kept failure counts as repaired. reason may then be empty. Needs token'}
    Promote:
      type: object
      description: Send key or ref. It may be any name that the request is waiting for
      required: [request, reason]
      allOf: [{oneOf: [{required: [key]}, {required: [ref]}]}]
      additionalProperties: false
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
        request: {$ref: '#/components/schemas/RequestNumber'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
    Promoted:
      type: object
      required: [result, run_id, position, waiting]
      properties:
        result: {type: string, const: promoted}
        run_id: {$ref: '#/components/schemas/RunId'}
        position: {type: integer, minimum: 1}
        waiting: {type: integer, minimum: 1}
    RequestNumber: {type: integer, format: int64, minimum: 1, description: The number of a waiting request}
    Parked: {type: boolean, description: 'Too few references of the pool are in service, so the request does not block others'}
    HoldFields:
      type: object
      description: "What a run holds. run_id is absent while a lock delay or min_hold blocks the name. scope is absent for keys. limit and slot are absent for references without a limit. expires_in_ms and last_heard_ms are absent if the leader did not respond"
      required: [token, mode, acquired_at, held_ms, client]
      allOf: [{$ref: '#/components/schemas/Attributes'}]
      properties:
        last_heard_ms: {$ref: '#/components/schemas/Milliseconds', description: The time since the leader last renewed the session}
        ends_at: {$ref: '#/components/schemas/Time', description: When hold_for expires}
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        session: {$ref: '#/components/schemas/SessionId'}
        token: {$ref: '#/components/schemas/Token'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        acquired_at: {$ref: '#/components/schemas/Time'}
        held_ms: {$ref: '#/components/schemas/Milliseconds'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        expires_in_ms: {$ref: '#/components/schemas/Milliseconds'}
        ended: {type: string, enum: [released, closed, expired, broken]}
        limit: {type: integer, minimum: 1}
        slot: {$ref: '#/components/schemas/Slot'}
        min_hold_until: {$ref: '#/components/schemas/Time'}
        kept: {$ref: '#/components/schemas/Kept'}
        failure: {$ref: '#/components/schemas/Failure'}
        to_be_kept: {type: boolean, description: 'The hold will be kept when it leaves its session, or when stopping_run_id has let go'}
        stopping_run_id: {$ref: '#/components/schemas/RunId', description: 'The run whose hold was broken. The name is blocked until that run has let go, for 10 s at most (rule 33)'}
    Hold:
      allOf: [{$ref: '#/components/schemas/HoldFields'}]
      properties:
        ref: {$ref: '#/components/schemas/Reference', description: 'In a conflict, the reference of the hold. It may be above or below the one that was requested'}
    Wait:
      type: object
      description: A waiting request
      required: [run_id, session, mode, position, waited_ms, blocked_by, client]
      allOf: [{$ref: '#/components/schemas/Attributes'}]
      properties:
        request: {$ref: '#/components/schemas/RequestNumber'}
        parked: {$ref: '#/components/schemas/Parked'}
        same_run: {$ref: '#/components/schemas/SameRun'}
        pool_size: {type: integer, minimum: 1, description: The number of references from which the request wants `any`. GET /v1/runs names them}
        reason: {type: string, description: The first 128 bytes. GET /v1/runs returns the full text}
        where: {$ref: '#/components/schemas/Where'}
        ref: {type: string, description: Only in waiting_above and in a list of resources}
        limit: {type: integer, minimum: 1}
        open: {$ref: '#/components/schemas/SessionOpen', description: Never present. It is listed so that generated clients keep the field}
        latest: {type: boolean}
        hidden: {$ref: '#/components/schemas/Hidden'}
        blocked_by_users: {type: array, items: {type: string}, description: 'The user of each run in blocked_by. Absent if all are nobody'}
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        session: {$ref: '#/components/schemas/SessionId'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        position: {type: integer, minimum: 1}
        waited_ms: {$ref: '#/components/schemas/Milliseconds'}
        blocked_by: {$ref: '#/components/schemas/BlockedBy'}
        more_blockers: {$ref: '#/components/schemas/MoreBlockers'}
        frozen_by: {$ref: '#/components/schemas/FrozenBy'}
        blocked_at: {type: array, items: {type: string}, description: 'The reference at which each run in blocked_by is in the way. Absent if that is this one for all'}
        blocked_refs: {type: array, items: {type: string}, description: The first other references in its way that stay blocked after their holds have ended}
        client: {$ref: '#/components/schemas/ClientInfo'}
        promoted_by: {$ref: '#/components/schemas/BrokenBy'}
    SameRun: {type: boolean, description: 'The same run is at work elsewhere: another client holds or waits for the name with this run id (rule 32)'}
    BlockedBy: {type: array, maxItems: 10, description: 'The first runs for which the request waits: holders, then earlier waiters', items: {$ref: '#/components/schemas/RunId'}}
    MoreBlockers: {type: boolean, description: There are more runs than `blocked_by` lists}
    HolderCount: {type: integer, minimum: 0, description: 'How many holders there are on all pages, including ended holds that still block the name'}
    WaiterCount: {type: integer, minimum: 0, description: How many waiting requests there are on all pages}
    OnceFields:
      type: object
      description: With session and seq, the cluster applies a command exactly once. seq, acked and done need a session
      dependentRequired: {seq: [session], acked: [session], done: [session]}
      properties:
        session: {$ref: '#/components/schemas/SessionId'}
        seq: {$ref: '#/components/schemas/Seq'}
        acked: {$ref: '#/components/schemas/Acked'}
        done: {$ref: '#/components/schemas/Done'}
    AcquireFields:
      type: object
      description: |
        Send `session`, or `ttl` to open a session for this acquire alone, but not both. `wait` needs one of them. With neither,
        send `persistent`, or for references `hold_for` or `extend`. ttl is from 1s to 24h, wait at most 8784h, poll at most 1h.
      allOf: [{$ref: '#/components/schemas/OnceFields'}]
      not: {anyOf: [{required: [ttl, session]}, {required: [ttl, seq]}]}
      properties:
        run_id: {$ref: '#/components/schemas/RunId', description: 'Optional with ttl, unless you send poll or persistent. The node then makes one. To retry, send a new one for each lock'}
        ttl: {$ref: '#/components/schemas/Duration', description: 'The lock expires this long after its last keepalive. Send one every third of this time'}
        wait: {$ref: '#/components/schemas/Duration', description: 'How long the request may wait in the queue. Without it, a request for a taken lock is refused as `occupied`'}
        persistent: {type: boolean, description: 'The hold belongs to no session and stays until it is released or broken, or its hold_for expires. session or ttl is then for the waiting request alone.'}
        open: {$ref: '#/components/schemas/SessionOpen', description: 'Opens the session first, if it is only reserved. Needs session and seq'}
        latest: {type: boolean, description: 'Once queued or granted, the request cancels your older waiting request with latest for the same names, which gets `superseded`. Needs wait, session and seq'}
        min_hold: {$ref: '#/components/schemas/Duration', description: 'At most 24h. If the hold ends within this time of its first grant, what it held exclusively, or its slot, stays blocked for every run for the remaining time'}
        poll: {$ref: '#/components/schemas/Duration', description: 'Asks for a 202 if the request still waits after this time. Send the same body again, to any node, to keep your place. Stay below the timeouts of proxies'}
        reason: {$ref: '#/components/schemas/Reason'}
    KeyAcquire:
      type: object
      required: [key]
      allOf: [{$ref: '#/components/schemas/AcquireFields'}]
      unevaluatedProperties: false
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        limit: {type: integer, minimum: 1, maximum: 10000, description: 'How many runs may hold the key while this one does. If absent: 1, or the limit with which the run holds it already'}
        first: {$ref: '#/components/schemas/First'}
        keep_on_failure: {$ref: '#/components/schemas/KeepOnFailure'}
        outer_run_id: {$ref: '#/components/schemas/OuterRunId'}
        until_success: {$ref: '#/components/schemas/UntilSuccess'}
    KeyAcquired:
      type: object
      required: [result, key, run_id, token, reentrant, acquired_at, limit, slot]
      properties:
        result: {type: string, const: acquired}
        key: {$ref: '#/components/schemas/KeyName'}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {$ref: '#/components/schemas/Token'}
        session: {$ref: '#/components/schemas/SessionId'}
        reentrant: {type: boolean}
        acquired_at: {$ref: '#/components/schemas/Time'}
        limit: {type: integer, minimum: 1}
        slot: {$ref: '#/components/schemas/Slot'}
        previous: {$ref: '#/components/schemas/Previous'}
        previous_failure: {$ref: '#/components/schemas/PreviousFailure'}
    KeyRelease:
      type: object
      required: [key, run_id]
      allOf: [{$ref: '#/components/schemas/OnceFields'}, {$ref: '#/components/schemas/FailedFields'}]
      unevaluatedProperties: false
      properties:
        close: {type: boolean, description: 'Also closes the session, unless it has other holds or requests'}
        key: {$ref: '#/components/schemas/KeyName'}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {$ref: '#/components/schemas/Token'}
    KeyReleased:
      type: object
      description: token is absent if the run held nothing and only a waiting request was withdrawn
      required: [result, key, run_id]
      properties:
        result: {type: string, const: released}
        key: {$ref: '#/components/schemas/KeyName'}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {$ref: '#/components/schemas/Token'}
        kept: {$ref: '#/components/schemas/Kept'}
        verdict: {$ref: '#/components/schemas/ReleaseVerdict'}
    KeyBreak:
      type: object
      description: Send the token of a hold, or the number of a waiting request
      required: [key, reason]
      allOf: [{$ref: '#/components/schemas/OnceFields'}, {oneOf: [{required: [token]}, {required: [request]}]}]
      unevaluatedProperties: false
      properties:
        request: {$ref: '#/components/schemas/RequestNumber'}
        key: {$ref: '#/components/schemas/KeyName'}
        token: {$ref: '#/components/schemas/Token'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        lift: {$ref: '#/components/schemas/Lift'}
    LockBreak:
      type: object
      description: Send the token of a hold, or the number of a waiting request
      required: [ref, reason]
      allOf: [{$ref: '#/components/schemas/OnceFields'}, {oneOf: [{required: [token]}, {required: [request]}]}]
      unevaluatedProperties: false
      properties:
        request: {$ref: '#/components/schemas/RequestNumber'}
        ref: {$ref: '#/components/schemas/Reference'}
        token: {$ref: '#/components/schemas/Token'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        lift: {$ref: '#/components/schemas/Lift'}
    Broken:
      type: object
      required: [result, run_id, token]
      properties:
        result: {type: string, const: broken}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {type: integer, format: int64, minimum: 0, description: The fencing token of the hold. 0 if a waiting request was removed}
        kept: {type: boolean, description: 'The hold is kept as after a failure, once its job has let go (rule 24)'}
    Key:
      type: object
      description: 'A page of the holders and of the waiting requests. Send `next` as `after` to get the next page'
      required: [key, occupied, holders, waiters, holder_count, waiter_count, limit]
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        occupied: {type: boolean}
        holder_run_id: {description: The first run in holders, $ref: '#/components/schemas/RunId'}
        holders: {type: array, items: {$ref: '#/components/schemas/Hold'}}
        waiters: {type: array, items: {$ref: '#/components/schemas/Wait'}}
        holder_count: {$ref: '#/components/schemas/HolderCount'}
        waiter_count: {$ref: '#/components/schemas/WaiterCount'}
        next: {type: string}
        limit: {type: integer, minimum: 1, description: The lowest limit of a holder}
    KeyList:
      type: object
      description: 'Sorted by name. Send `next` as `after` to get the next page'
      required: [keys, index]
      properties:
        keys: {type: array, items: {$ref: '#/components/schemas/Key'}}
        index: {type: integer, format: int64, minimum: 0}
        next: {type: string}
    KeyListOrKey: {oneOf: [{$ref: '#/components/schemas/KeyList'}, {$ref: '#/components/schemas/Key'}]}
    LockWant:
      type: object
      required: [ref]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
    LockAcquire:
      type: object
      description: Send either ref or refs
      allOf: [{$ref: '#/components/schemas/AcquireFields'}, {$ref: '#/components/schemas/Attributes'}, {oneOf: [{required: [ref]}, {required: [refs]}]}]
      unevaluatedProperties: false
      properties:
        limit: {type: integer, minimum: 1, maximum: 10000, description: 'How many runs may hold each reference while this one does. Above 1 the holds are shared, so leave mode out'}
        ref: {$ref: '#/components/schemas/Reference'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        refs: {type: array, minItems: 1, maxItems: 64, items: {$ref: '#/components/schemas/LockWant'}}
        where: {$ref: '#/components/schemas/Where', description: 'Asks for `any` of the resources below ref that match, or for one without `any`. Needs a rule for everything below ref'}
        extend: {type: boolean, description: 'Makes the holds of the run on these references expire after hold_for, counted from now. Without hold_for, it removes their expiry. They keep their tokens. A hold in a session is kept with that expiry when it leaves the session. Refused as `not_held` if the run lacks one of the holds'}
    LockGrant:
      type: object
      required: [ref, mode, scope, token]
      allOf: [{$ref: '#/components/schemas/Attributes'}]
      properties:
        limit: {type: integer, minimum: 2}
        slot: {$ref: '#/components/schemas/Slot'}
        ends_at: {$ref: '#/components/schemas/Time', description: When hold_for expires}
        labels: {$ref: '#/components/schemas/Labels'}
        ref: {$ref: '#/components/schemas/Reference'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        token: {$ref: '#/components/schemas/Token'}
        previous: {$ref: '#/components/schemas/Previous'}
        previous_failure: {$ref: '#/components/schemas/PreviousFailure'}
    LockAcquired:
      type: object
      required: [result, run_id, reentrant, locks, acquired_at]
      properties:
        result: {type: string, const: acquired}
        run_id: {$ref: '#/components/schemas/RunId'}
        session: {$ref: '#/components/schemas/SessionId'}
        reentrant: {type: boolean}
        locks: {type: array, items: {$ref: '#/components/schemas/LockGrant'}}
        acquired_at: {$ref: '#/components/schemas/Time'}
    FleetLockRequest:
      type: object
      required: [client_params]
      description: Other fields are ignored
      additionalProperties: true
      properties:
        client_params:
          type: object
          required: [id, group]
          additionalProperties: true
          properties:
            id: {$ref: '#/components/schemas/RunId'}
            group: {type: string, pattern: '^[a-zA-Z0-9.-]+$'}
    FleetLockError:
      type: object
      required: [kind, value]
      properties:
        kind: {type: string, minLength: 1, description: The `code` of the problem}
        value: {type: string, minLength: 1, description: The `detail` of the problem}
    TerraformLock:
      type: object
      required: [ID]
      description: Other fields are ignored
      additionalProperties: true
      properties:
        ID: {$ref: '#/components/schemas/RunId'}
        Operation: {type: string}
        Who: {type: string}
        Created: {type: string, format: date-time}
    LockGive:
      type: object
      required: [ref]
      additionalProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        token: {$ref: '#/components/schemas/Token'}
    LockRelease:
      type: object
      description: Send either ref or refs
      required: [run_id]
      allOf: [{$ref: '#/components/schemas/OnceFields'}, {$ref: '#/components/schemas/FailedFields'}, {oneOf: [{required: [ref]}, {required: [refs]}]}]
      unevaluatedProperties: false
      properties:
        close: {type: boolean, description: 'Also closes the session, unless it has other holds or requests'}
        ref: {$ref: '#/components/schemas/Reference'}
        token: {$ref: '#/components/schemas/Token'}
        refs: {type: array, minItems: 1, maxItems: 64, items: {$ref: '#/components/schemas/LockGive'}}
        run_id: {$ref: '#/components/schemas/RunId'}
        withdraw: {type: boolean, description: 'Only take the waiting request of the run out of the queue, and keep its holds'}
    LockReleased:
      type: object
      required: [result, refs]
      properties:
        result: {type: string, const: released}
        refs: {type: array, items: {$ref: '#/components/schemas/Reference'}}
        kept: {$ref: '#/components/schemas/Kept'}
        verdict: {$ref: '#/components/schemas/ReleaseVerdict'}
    ReleaseVerdict:
      type: string
      enum: [success, failure, neither]
      description: What the cluster has recorded for the jobs that the release has ended (rule 29). It is neither if none has succeeded or failed, and absent below level 7
    LockDowngrade:
      type: object
      required: [ref, run_id]
      allOf: [{$ref: '#/components/schemas/OnceFields'}]
      unevaluatedProperties: false
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {$ref: '#/components/schemas/Token'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
    Lock:
      type: object
      description: |
        A page of the holders and of the waiting requests. Send `next` as `after` to get the next page. covered_by lists the
        first ten tree holds on references above this one.
      required: [ref, holders, waiters, holder_count, waiter_count, covered_by]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        holders: {type: array, items: {$ref: '#/components/schemas/Hold'}}
        waiters: {type: array, items: {$ref: '#/components/schemas/Wait'}}
        holder_count: {$ref: '#/components/schemas/HolderCount'}
        waiter_count: {$ref: '#/components/schemas/WaiterCount'}
        next: {type: string}
        limit: {type: integer, minimum: 2, description: The lowest limit of the holders. Absent if none has one}
        covered_by: {type: array, maxItems: 10, items: {$ref: '#/components/schemas/NamedHold'}}
        waiting_above: {type: array, maxItems: 10, description: 'The first requests for trees above, without their blockers', items: {$ref: '#/components/schemas/Wait'}}
        build_number: {$ref: '#/components/schemas/BuildNumber', description: The highest build number granted since the last reset}
        freezes: {type: array, maxItems: 10, items: {$ref: '#/components/schemas/Freeze'}, description: 'The first freezes on the reference and above it, the highest first'}
    LockList:
      type: object
      description: 'Sorted by name. Send `next` as `after` to get the next page'
      required: [locks, index]
      properties:
        locks: {type: array, items: {$ref: '#/components/schemas/Lock'}}
        index: {type: integer, format: int64, minimum: 0}
        next: {type: string}
    LockListOrLock: {oneOf: [{$ref: '#/components/schemas/LockList'}, {$ref: '#/components/schemas/Lock'}]}
    Conflict:
      type: object
      required: [ref, holders, waiting]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        holders: {type: array, description: The first holds in the way, items: {$ref: '#/components/schemas/Hold'}}
        waiting: {type: integer, minimum: 0}
        freezes: {type: array, items: {$ref: '#/components/schemas/Freeze'}, description: The first freezes in the way. `holders` may then be empty}
    Queued:
      type: object
      required: [result, position, waiting, wait_left_ms, session]
      properties:
        result: {type: string, const: queued}
        position: {type: integer, minimum: 1}
        waiting: {type: integer, minimum: 1}
        same_run: {$ref: '#/components/schemas/SameRun'}
        wait_left_ms:
          description: The request waits at least this long. If the leader crashes, the next one gives every request its full wait again
          type: integer
          format: int64
          minimum: 0
        session: {$ref: '#/components/schemas/SessionId'}
    History:
      type: object
      description: Has either key or ref. The newest ending is first
      required: [endings]
      allOf: [{oneOf: [{required: [key]}, {required: [ref]}]}]
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
        endings: {type: array, maxItems: 8, items: {$ref: '#/components/schemas/Ending'}}
    Timeline:
      type: object
      required: [spans, complete_since, now]
      properties:
        spans: {type: array, items: {$ref: '#/components/schemas/TimelineSpan'}, description: 'The spans that have ended, most recently ended first'}
        ongoing: {type: array, items: {$ref: '#/components/schemas/TimelineSpan'}, description: 'The current freezes, holds and waiting requests. Only on the first page'}
        more_ongoing: {type: boolean, description: Some ongoing spans were left out}
        complete_since: {$ref: '#/components/schemas/Time', description: Everything that ended after this time was kept. A later page may have a later time}
        now: {$ref: '#/components/schemas/Time', description: The clock of the node that responds}
        next: {type: string, description: Send it as `after` to get the next page. Absent on the last page}
    TimelineSpan:
      type: object
      description: A period in which a key or a reference was held, waited for or frozen
      required: [kind, mode, started_at, waited_ms, held_ms]
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
        kind: {type: string, enum: [job, hold, kept, wait, freeze], description: 'job: a hold in a session. hold: a persistent one. kept: one that has outlasted its job, or a min_hold that was broken. wait: a request without a grant'}
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        freeze_id: {$ref: '#/components/schemas/FreezeId'}
        unblocked: {$ref: '#/components/schemas/Unblocked'}
        build_number: {$ref: '#/components/schemas/BuildNumber'}
        token: {$ref: '#/components/schemas/Token'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        started_at: {$ref: '#/components/schemas/Time', description: 'The grant, the arrival of a wait, or the beginning of a freeze'}
        ended_at: {$ref: '#/components/schemas/Time', description: Absent while it is ongoing}
        waited_ms: {$ref: '#/components/schemas/Milliseconds', description: 'The time in the queue before the grant, or the length of a wait'}
        held_ms: {$ref: '#/components/schemas/Milliseconds', description: The length of a hold or a freeze}
        end: {type: string, enum: [released, closed, expired, broken, replaced], description: 'As in Ending. Absent for a wait. A freeze was released by a person, was replaced, or has expired'}
        verdict: {type: string, enum: [success, failure], description: Absent if it is neither (rule 29)}
        failure: {$ref: '#/components/schemas/Failure'}
        by: {$ref: '#/components/schemas/BrokenBy'}
    Ending:
      type: object
      description: |
        How a grant ended. `replaced` means that only the token changed: the run moved its hold to another session or
        strengthened it, and got a new token. The times are for display. scope is absent for keys.
      required: [run_id, token, mode, end, acquired_at, ended_at, held_ms]
      properties:
        key: {type: string, description: Only in a list of breaks or losses}
        ref: {type: string, description: Only in a list of breaks or losses}
        build_number: {$ref: '#/components/schemas/BuildNumber'}
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        token: {$ref: '#/components/schemas/Token'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        end: {type: string, enum: [released, closed, expired, broken, replaced]}
        acquired_at: {$ref: '#/components/schemas/Time'}
        ended_at: {$ref: '#/components/schemas/Time'}
        held_ms: {$ref: '#/components/schemas/Milliseconds'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        by: {$ref: '#/components/schemas/BrokenBy'}
        failure: {$ref: '#/components/schemas/Failure'}
        unblocked: {$ref: '#/components/schemas/Unblocked'}
        unfinished:
          type: boolean
          description: >-
            A released hold has claimed neither a success nor a failure (rule 29). It needs level 6, and is absent once
            only the long history has the ending.
    BrokenBy:
      type: object
      description: Who broke or lifted the hold, or promoted the request, and why. client is the client information sent with the break, or else the host that sent it
      required: [reason]
      properties:
        address: {type: string}
        user: {$ref: '#/components/schemas/Owner'}
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
    Check:
      type: object
      description: Either key or ref
      required: [token]
      additionalProperties: false
      allOf: [{oneOf: [{required: [key]}, {required: [ref]}]}]
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
        token: {$ref: '#/components/schemas/Token'}
    Checked:
      type: object
      required: [valid, current, highest]
      properties:
        valid: {type: boolean, description: 'Always true, because a stale token is refused'}
        current: {type: array, description: 'The tokens of the first holds of the name. `valid` considers all holds', items: {$ref: '#/components/schemas/Token'}}
        highest: {type: integer, format: int64, minimum: 0}
    NamedHold:
      description: A hold with its key or ref
      allOf: [{$ref: '#/components/schemas/HoldFields'}, {oneOf: [{required: [key]}, {required: [ref]}]}]
      properties:
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
    RunRequest:
      type: object
      description: Either key or refs
      required: [session, position, wait_ms, waited_ms, blocked_by, client]
      allOf: [{$ref: '#/components/schemas/Attributes'}, {oneOf: [{required: [key]}, {required: [refs]}]}]
      properties:
        request: {$ref: '#/components/schemas/RequestNumber'}
        parked: {$ref: '#/components/schemas/Parked'}
        hidden: {$ref: '#/components/schemas/Hidden'}
        blocked_by_users: {type: array, items: {type: string}, description: 'The user of each run in blocked_by. Absent if all are nobody'}
        key: {$ref: '#/components/schemas/KeyName'}
        limit: {type: integer, minimum: 1}
        refs: {type: array, items: {$ref: '#/components/schemas/LockWant'}}
        where: {$ref: '#/components/schemas/Where'}
        session: {$ref: '#/components/schemas/SessionId'}
        position: {type: integer, minimum: 1}
        wait_ms: {$ref: '#/components/schemas/Milliseconds'}
        waited_ms: {$ref: '#/components/schemas/Milliseconds'}
        blocked_by: {$ref: '#/components/schemas/BlockedBy'}
        more_blockers: {$ref: '#/components/schemas/MoreBlockers'}
        frozen_by: {$ref: '#/components/schemas/FrozenBy'}
        ended_holds:
          type: array
          maxItems: 10
          items: {$ref: '#/components/schemas/NamedHold'}
          description: The first holds in the way that have ended, and still keep their name blocked
        reason: {$ref: '#/components/schemas/Reason'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        promoted_by: {$ref: '#/components/schemas/BrokenBy'}
    Run:
      type: object
      description: 'A page of the holds, keys before references, sorted by name. Send `next` as `after` to get the next page'
      required: [run_id, holds, hold_count]
      properties:
        hidden: {$ref: '#/components/schemas/Hidden'}
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        holds: {type: array, items: {$ref: '#/components/schemas/NamedHold'}}
        hold_count: {type: integer, minimum: 0, description: How many holds the run has on all pages}
        next: {type: string}
        request: {$ref: '#/components/schemas/RunRequest'}
        duplicates: {type: array, maxItems: 16, items: {$ref: '#/components/schemas/RunRequest'}, description: 'The requests that wait for another client of the run, oldest first (rule 32)'}
    ReleasedCount:
      type: object
      required: [released]
      properties:
        released: {type: integer, minimum: 0}
    SessionOpen:
      type: object
      description: 'ttl is from 1s to 24h, lock_delay from 0s to 1m'
      required: [ttl]
      properties:
        ttl: {$ref: '#/components/schemas/Duration'}
        lock_delay: {$ref: '#/components/schemas/Duration'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        reserve: {type: boolean, description: 'Allows the node to only reserve an id, which needs no log entry'}
    SessionOpened:
      type: object
      required: [id, ttl_ms, lock_delay_ms, expires_in_ms]
      properties:
        id: {$ref: '#/components/schemas/SessionId'}
        ttl_ms: {$ref: '#/components/schemas/Milliseconds'}
        lock_delay_ms: {$ref: '#/components/schemas/Milliseconds'}
        expires_in_ms: {$ref: '#/components/schemas/Milliseconds'}
        reserved: {type: boolean, description: 'The session is not open yet. An acquire with open opens it'}
    SessionKept:
      type: object
      required: [id, ttl_ms, expires_in_ms, lost]
      properties:
        id: {$ref: '#/components/schemas/SessionId'}
        ttl_ms: {$ref: '#/components/schemas/Milliseconds'}
        expires_in_ms: {$ref: '#/components/schemas/Milliseconds'}
        lost: {type: integer, format: int64, minimum: 0, description: 'How many holds the session has lost so far: they were broken, moved to another session, or released by a command that does not name this session'}
        voters_version: {type: string, description: 'The `version` that `GET /v1/voters` would return. Absent if the node does not know it'}
    KeepAlive:
      type: object
      required: [ids]
      additionalProperties: false
      properties:
        ids: {type: array, maxItems: 1000, items: {type: string}}
    Alive:
      type: object
      required: [id, expires_in_ms, lost]
      properties:
        id: {$ref: '#/components/schemas/SessionId'}
        expires_in_ms: {$ref: '#/components/schemas/Milliseconds'}
        lost: {type: integer, format: int64, minimum: 0, description: 'How many holds the session has lost so far: they were broken, moved to another session, or released by a command that does not name this session'}
    KeptAlive:
      type: object
      required: [alive, gone]
      properties:
        alive: {type: array, items: {$ref: '#/components/schemas/Alive'}}
        gone: {type: array, items: {type: string}}
        voters_version: {type: string, description: As in the response for a single session}
    Session:
      type: object
      required: [id, ttl_ms, lock_delay_ms, private, opened_at, holds, requests, lost, client]
      properties:
        user: {$ref: '#/components/schemas/Owner'}
        id: {$ref: '#/components/schemas/SessionId'}
        ttl_ms: {$ref: '#/components/schemas/Milliseconds'}
        lock_delay_ms: {$ref: '#/components/schemas/Milliseconds'}
        expires_in_ms: {$ref: '#/components/schemas/Milliseconds'}
        private: {type: boolean}
        opened_at: {$ref: '#/components/schemas/Time'}
        holds: {type: integer, minimum: 0}
        requests: {type: integer, minimum: 0}
        lost: {type: integer, format: int64, minimum: 0, description: 'How many holds the session has lost so far: they were broken, moved to another session, or released by a command that does not name this session'}
        client: {$ref: '#/components/schemas/ClientInfo'}
    SessionList:
      type: object
      description: 'Sessions in the order in which they were opened. Send `next` as `after` to get the next page'
      required: [sessions, index]
      properties:
        sessions: {type: array, items: {$ref: '#/components/schemas/Session'}}
        index: {type: integer, format: int64, minimum: 0}
        next: {type: string}
    Owner: {type: string, description: The name of the user. Absent for requests without a token}
    Hidden: {type: boolean, description: Something is left out because you may not read it}
    Rules: {type: array, maxItems: 32, items: {type: string}, examples: [['lock prod', 'read *', 'break key:deploy*'], [admin]]}
    NewToken: {type: string, description: 'Leave it out, and the node makes the token. lockctl sends its own, so that it can repeat the request'}
    User:
      type: object
      required: [name, allow, former_token]
      properties:
        name: {type: string}
        allow: {$ref: '#/components/schemas/Rules'}
        former_token: {type: boolean, description: The token from before the last rotation still works}
        token: {$ref: '#/components/schemas/TokenLife'}
        former: {$ref: '#/components/schemas/TokenLife'}
    TokenLife:
      type: object
      description: The dates of an API token.
      properties:
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, description: Absent if the token never expires}
        expired: {type: boolean}
        last_used_on: {type: string, format: date, description: The day in UTC}
    ExpiringToken:
      type: object
      required: [expires_at]
      properties:
        user: {type: string, description: Absent unless you are that user or an admin}
        expires_at: {type: string, format: date-time}
        former: {type: boolean, description: A rotation has replaced the token}
    UserList:
      type: object
      required: [users]
      properties:
        users: {type: array, items: {$ref: '#/components/schemas/User'}}
        next: {type: string}
    UserAdd:
      type: object
      required: [name, allow]
      additionalProperties: false
      properties:
        name: {type: string}
        allow: {$ref: '#/components/schemas/Rules'}
        token: {$ref: '#/components/schemas/NewToken'}
        for: {type: string, description: 'Let the token expire after this duration, from 1s to ten years. Needs level 6', examples: [2160h]}
        until: {type: string, format: date-time, description: Let the token expire at this time. Needs level 6}
    UserRules:
      type: object
      required: [allow]
      additionalProperties: false
      properties:
        allow: {$ref: '#/components/schemas/Rules'}
    UserRotate:
      type: object
      additionalProperties: false
      properties:
        now: {type: boolean, description: Revoke the previous token at once instead of after a week or at the next rotation}
        token: {$ref: '#/components/schemas/NewToken'}
        for: {type: string, description: 'Let the token expire after this duration, from 1s to ten years. Needs level 6', examples: [2160h]}
        until: {type: string, format: date-time, description: Let the token expire at this time. Needs level 6}
        forever: {type: boolean, description: 'Never let the token expire. Without for, until and forever, it lasts as long as the previous one was meant to'}
    Credentials:
      type: object
      required: [user, token, addresses]
      properties:
        user: {type: string}
        token: {type: string}
        addresses: {type: array, items: {type: string}}
        ca: {type: string, description: 'The CA of the nodes'' certificates, in PEM form'}
        expires_at: {type: string, format: date-time, description: When the token expires}
        former_expires_at: {type: string, format: date-time, description: When the token from before a rotation expires}
    Confirmation:
      type: object
      required: [detail]
      properties:
        detail: {type: string}
    Access:
      type: object
      required: [closed, user, allow]
      properties:
        closed: {type: boolean}
        user: {type: string}
        allow: {$ref: '#/components/schemas/Rules'}
    Overview:
      type: object
      required: [names, total]
      properties:
        names: {type: array, items: {$ref: '#/components/schemas/Summary'}}
        above:
          type: array
          items: {$ref: '#/components/schemas/Summary'}
          description: >-
            The ancestors of `prefix`, and of `search` taken as a reference, whose tree is held or waited for.
            Only their holds and requests with the scope `tree` count
        attention: {type: array, items: {$ref: '#/components/schemas/NamedHold'}, description: 'The newest 50 kept failures among the names, and then 50 tree locks: the ten newest, and the widest'}
        kept_count: {type: integer, minimum: 1, description: How many kept failures were found}
        tree_lock_count: {type: integer, minimum: 1, description: How many tree locks were found}
        freezes: {type: array, items: {$ref: '#/components/schemas/Freeze'}, description: '50 freezes that match, or are above `prefix` or `search`: the ten newest, and the widest'}
        freeze_count: {type: integer, minimum: 1, description: How many such freezes were found}
        overdue:
          type: array
          items: {$ref: '#/components/schemas/NamedTrackRecord'}
          description: The first 10 overdue resources whose names match, the longest overdue first
        overdue_count: {type: integer, minimum: 1, description: How many such resources were found}
        failing:
          type: array
          items: {$ref: '#/components/schemas/NamedTrackRecord'}
          description: The first 10 failing resources whose names match, the most failures first
        failing_count: {type: integer, minimum: 1, description: How many such resources were found}
        failing_job_count: {type: integer, minimum: 1, description: How many of them have an expect}
        total: {type: integer, minimum: 0, description: 'How many names were found, on all pages'}
        partial: {type: boolean, description: 'There were too many records to scan'}
        staleness_ms: {type: integer, format: int64, minimum: 0, description: 'How old the table may be. Absent if the node cannot know'}
    NamedTrackRecord:
      type: object
      description: How the jobs on a resource have ended. The fields are as in Resource
      required: [ref]
      properties:
        ref: {$ref: '#/components/schemas/Reference'}
        succeeded_at: {$ref: '#/components/schemas/Time'}
        failures: {type: integer, format: int64, minimum: 1}
        last_failure: {$ref: '#/components/schemas/Failure'}
        cancelled_at: {$ref: '#/components/schemas/Time', description: 'When its last job ended, if that was neither a success nor a failure. Needs level 6'}
        cancellation: {$ref: '#/components/schemas/Failure'}
        failing: {type: boolean}
        expect: {$ref: '#/components/schemas/Duration'}
        due_at: {$ref: '#/components/schemas/Time'}
        overdue: {type: boolean}
    Summary:
      type: object
      required: [holder_count, waiter_count]
      properties:
        key: {type: string}
        ref: {type: string}
        holder: {$ref: '#/components/schemas/Hold'}
        holder_count: {$ref: '#/components/schemas/HolderCount'}
        limit: {type: integer, minimum: 0}
        longest: {$ref: '#/components/schemas/Waiter'}
        waiter_count: {type: integer, minimum: 0}
        below: {type: integer, minimum: 0, description: 'The references in use below a tree lock, or below any reference in the order `tree`'}
        waiting_below: {type: integer, minimum: 0, description: 'The requests that wait for those references, each counted once'}
        pool: {$ref: '#/components/schemas/UseCounts', description: 'The references that `pools` has merged into this one. waiter_count and longest include their requests'}
        has_resources: {type: boolean, description: Some of the merged references are resources}
        covered_by: {type: string, description: 'The nearest reference above with a tree lock'}
        frozen_by: {type: string, description: 'The highest reference with a freeze that covers this one'}
        awaited_tree: {type: string, description: 'The nearest reference above for whose tree a request waits'}
        ignored_tree: {type: string, description: 'The nearest reference with a tree lock that would cover this key if it were a reference'}
        other_kind_in_use: {type: boolean, description: 'The same text is in use both as a key and as a reference'}
    Waiter:
      type: object
      required: [run_id, waited_ms]
      properties:
        user: {$ref: '#/components/schemas/Owner'}
        run_id: {$ref: '#/components/schemas/RunId'}
        waited_ms: {$ref: '#/components/schemas/Milliseconds'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        reason: {type: string, description: 'Its first 128 bytes'}
        client: {$ref: '#/components/schemas/ClientInfo'}
        parked: {type: boolean, description: 'Too few names of its pool are in service, so no other request waits behind it'}
    Activity:
      type: object
      required: [since, samples, elections]
      properties:
        since: {type: string, format: date-time, description: 'When the node started'}
        samples: {type: array, items: {$ref: '#/components/schemas/Sample'}, description: 'Oldest first. The last one is current'}
        elections: {type: array, items: {$ref: '#/components/schemas/Election'}}
    Sample:
      type: object
      required: [at, commands, grants, losses, holds, waiting, sessions]
      properties:
        at: {type: string, format: date-time}
        commands: {type: integer, format: int64, minimum: 0, description: 'Since the node started'}
        grants: {type: integer, format: int64, minimum: 0, description: 'Since the node started'}
        losses: {type: integer, format: int64, minimum: 0, description: 'Holds that expired or were broken since the node started'}
        holds: {type: integer, minimum: 0}
        waiting: {type: integer, minimum: 0}
        sessions: {type: integer, minimum: 0}
    Election:
      type: object
      required: [at, leader, term]
      properties:
        at: {type: string, format: date-time}
        leader: {type: string}
        term: {type: integer, format: int64, minimum: 0}
    Login:
      type: object
      additionalProperties: false
      properties:
        token: {type: string}
        code: {type: string}
    SignedIn:
      type: object
      required: [detail, page_key]
      properties:
        detail: {type: string}
        page_key: {type: string}
    LoginLink:
      type: object
      required: [url]
      properties:
        url: {type: string}
    Thaw:
      type: object
      additionalProperties: false
      properties:
        now: {type: boolean, description: 'Grants begin at once instead of after the longest TTL'}
        force: {type: boolean, description: Thaw even if members of another cluster have contacted this one}
    Permission:
      type: object
      required: [allowed, allow]
      properties:
        allowed: {type: boolean}
        rule: {type: string, description: The rule that allows it}
        allow: {$ref: '#/components/schemas/Rules'}
    BreakList:
      type: object
      required: [breaks]
      properties:
        breaks: {type: array, items: {$ref: '#/components/schemas/Ending'}}
        next: {type: string}
    LossList:
      type: object
      required: [losses]
      properties:
        losses: {type: array, items: {$ref: '#/components/schemas/Ending'}}
        next: {type: string}
    Leader:
      type: object
      required: [id, client_url, term]
      properties:
        id: {type: string}
        client_url: {type: string}
        term: {type: integer, format: int64, minimum: 0}
    LeaderTransfer:
      type: object
      additionalProperties: false
      properties:
        to: {type: string, minLength: 1, description: The name or id of the new leader. Leave it out to let the current leader choose}
    LeaderRef:
      type: object
      required: [id, client_url]
      properties:
        id: {type: string}
        client_url: {type: string}
    StateHash:
      type: object
      description: 'The hash of the lock table. Two nodes with the same index must have the same hash, unless one of them ran an older build that lacks a field'
      required: [index, hash]
      properties:
        index: {type: integer, format: int64, minimum: 0}
        hash: {type: string, pattern: '^[0-9a-f]{16}$'}
    Member:
      type: object
      required: [id, member_id, peer_addr, client_url, suffrage, healthy, applied_lag]
      properties:
        id: {type: string, description: 'The name. While a member is being replaced, two members have the same name', example: n1}
        member_id: {type: string, description: Unique among all past and present members, example: n1-4f2a90c1}
        max_level: {type: integer, minimum: 1, description: The highest level that its build knows}
        peer_addr: {type: string, description: Where the other members reach this one. Empty if that is not known}
        client_url: {type: string}
        suffrage: {type: string, enum: [voter, nonvoter]}
        state: {$ref: '#/components/schemas/MemberState'}
        replaceable: {type: boolean, description: The member is marked for replacement}
        healthy: {type: boolean, description: Whether the member responded}
        trouble: {type: string, minLength: 1, description: 'Why this node could not connect to the member when it last tried'}
        table:
          description: How the member's lock table compares with that of the node asked. Absent for that node and before the first comparison
          type: string
          enum: [agrees, differs]
        applied_lag: {type: integer, format: int64, minimum: 0}
        role:
          description: This and the fields below are absent if the member did not respond
          type: string
          enum: [leader, follower, candidate, shutdown]
        term: {type: integer, format: int64, minimum: 0}
        version: {type: string}
        last_contact_ms:
          description: Time since the member last heard from the leader. Absent on the leader, and before the first contact
          type: integer
          format: int64
          minimum: 0
        disk: {$ref: '#/components/schemas/Disk'}
        fsync_ms:
          description: How long an fsync takes on the member. Absent until the member has measured it
          type: number
          format: double
          minimum: 0
        stalled_ms:
          description: How long an overdue write has been waiting for the member's disk. Absent if there is none
          type: integer
          format: int64
          minimum: 1
        round_trip_ms:
          description: The round trip between the node asked and the member. Absent for that node
          type: number
          format: double
          minimum: 0
        not_ready:
          description: >-
            Why the member cannot acknowledge the next log entry. Absent if it can.
          type: string
          minLength: 1
        timing_multiplier:
          description: The member's --timing-multiplier
          type: number
          format: double
          exclusiveMinimum: 0
        cluster_keys:
          description: The public ids of the member's cluster keys, separated by commas. The first key signs
          type: string
          example: a91f03c2
        clock_offset_ms:
          description: A lower bound on how far the member's clock is ahead of that of the node asked. Negative if it is behind
          type: integer
          format: int64
        certificate: {$ref: '#/components/schemas/Validity'}
    Obstacle:
      type: object
      description: Something that makes a new connection fail, or keeps a node from one of its tasks
      required: [member, kind, text, remedy]
      properties:
        member:
          description: The name of the member that has found it
          type: string
        kind:
          description: "`network` for a port of another member, `certificate`, `key`, `config` or `host` for the member's next start, `task` for work that it has stopped doing, `other_cluster` if members of another cluster contact it"
          type: string
        text: {type: string}
        remedy: {type: string}
    Validity:
      type: object
      description: When clients accept the certificate of the member's client port. Absent without TLS
      required: [not_before, not_after]
      properties:
        not_before: {$ref: '#/components/schemas/Time'}
        not_after: {$ref: '#/components/schemas/Time'}
    Voters:
      type: object
      required: [self, client_urls]
      properties:
        self:
          description: The client URL of this node. If the client used a different URL, there is a proxy in between
          type: string
        client_urls:
          description: Excludes voters that are leaving or have never responded to this node
          type: array
          items: {type: string, minLength: 1}
        version: {type: string, description: 'Changes with `client_urls`. While keepalives report the same, there is no need to ask again'}
    MemberState:
      type: string
      description: |
        joining: does not have the log yet. follower: has the log and no vote. leaving: was removed or replaced, and its vote is
        still needed.
      enum: [joining, follower, voter, leaving]
    MemberEntry:
      type: object
      required: [name, id, state, replaceable]
      properties:
        name: {type: string, example: n1}
        id: {type: string, example: n1-4f2a90c1}
        state: {$ref: '#/components/schemas/MemberState'}
        address: {type: string, minLength: 1, description: Where the other members reach this one. Absent if this node does not know it}
        replaceable: {type: boolean, description: Whether a new machine may join in its place}
    MemberList:
      type: object
      required: [members]
      properties:
        members: {type: array, items: {$ref: '#/components/schemas/MemberEntry'}}
    MemberName:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {type: string, minLength: 1, example: n4}
    Invitation:
      type: object
      required: [name, id, command, expires_at]
      properties:
        name: {type: string}
        id: {type: string, description: The id that the new machine will have}
        command: {type: string, description: 'Run it on the new machine, once. It is secret', example: sudo lockd join 10.0.0.1:7411 TOKEN}
        expires_at: {$ref: '#/components/schemas/Time'}
    MemberRemove:
      type: object
      required: [names]
      additionalProperties: false
      properties:
        names: {type: array, minItems: 1, maxItems: 32, items: {type: string, minLength: 1}, description: Names or ids}
    MembersRemoved:
      type: object
      required: [detail, key_file]
      properties:
        detail: {type: string, description: What was done and what to do next}
        key_file: {type: string, description: 'Where this node stores the cluster key. Rotate the key: anyone who has it can pose as any member'}
    Disk:
      type: object
      description: The file system with the member's files. Absent if the member cannot find out
      required: [total_bytes, free_bytes]
      properties:
        total_bytes: {type: integer, format: int64, minimum: 0}
        free_bytes:
          description: What the user of the lockd process can still write
          type: integer
          format: int64
          minimum: 0
    Status:
      type: object
      required: [node, role, term, leader, applied_index, commit_index, state_hash, members, version]
      properties:
        node: {type: string}
        role: {type: string, enum: [leader, follower, candidate, shutdown]}
        term: {type: integer, format: int64, minimum: 0}
        leader: {oneOf: [{$ref: '#/components/schemas/LeaderRef'}, {type: 'null'}]}
        applied_index: {type: integer, format: int64, minimum: 0}
        commit_index: {type: integer, format: int64, minimum: 0}
        state_hash: {$ref: '#/components/schemas/StateHash'}
        level: {type: integer, minimum: 1, description: The level of behaviour that the log has reached}
        frozen: {type: boolean, description: 'The cluster is restored and not yet thawed, so it grants nothing'}
        thawing: {type: boolean, description: Grants will begin automatically}
        obstacles:
          description: What the members found when they last tried new connections. This request makes them try again
          type: array
          items: {$ref: '#/components/schemas/Obstacle'}
        expiring_tokens:
          description: The first 20 API tokens that are in use, and expire within a week or have expired within a day
          type: array
          items: {$ref: '#/components/schemas/ExpiringToken'}
        trying:
          description: A member is still trying. Ask again for its result
          type: boolean
        catching_up: {type: boolean, description: 'The node has not caught up since it started. It serves no lock data, and level, frozen, backup_at and the states of the members may be out of date'}
        backup_at: {$ref: '#/components/schemas/Time'}
        time: {$ref: '#/components/schemas/Time'}
        cluster_time: {$ref: '#/components/schemas/Time', description: The clock that dates holds and their ends (rule 11)}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
        version: {type: string}
    Event:
      type: object
      description: The data of one message of the event stream. key or ref is the name that has changed
      required: [kind, at]
      properties:
        by: {type: string, description: 'The user who broke or lifted the hold, or removed the freeze'}
        user: {$ref: '#/components/schemas/Owner'}
        kind: {type: string, enum: [acquired, released, expired, broken, moved, queued, left, session_opened, session_closed, session_expired, leader, frozen, unfrozen]}
        at: {$ref: '#/components/schemas/Time'}
        key: {$ref: '#/components/schemas/KeyName'}
        ref: {$ref: '#/components/schemas/Reference'}
        run_id: {$ref: '#/components/schemas/RunId'}
        session: {$ref: '#/components/schemas/SessionId'}
        mode: {$ref: '#/components/schemas/Mode'}
        scope: {$ref: '#/components/schemas/Scope'}
        token: {$ref: '#/components/schemas/Token'}
        reason: {$ref: '#/components/schemas/Reason'}
        actor: {type: string}
        leader: {$ref: '#/components/schemas/Leader'}
        kept: {$ref: '#/components/schemas/Kept'}
        failure: {$ref: '#/components/schemas/Failure'}
        freeze_id: {$ref: '#/components/schemas/FreezeId'}
        ends_at: {$ref: '#/components/schemas/Time', description: When the freeze expires}
    StreamRequest:
      type: object
      description: One entry of a message from a client. With cancel, only id is needed
      required: [id]
      additionalProperties: false
      properties:
        id: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991}
        method: {type: string, enum: [GET, POST, DELETE], description: POST if absent}
        path: {type: string, description: With the query, example: /v1/keys/acquire}
        body: {type: object, additionalProperties: true, description: The body that the path takes}
        cancel: {type: boolean, const: true, description: Tells the node not to send the final response to the waiting request with this id. The request stays queued}
    StreamMessage:
      type: object
      description: 'One entry of a message from a node: a response if it has an id'
      allOf: [{oneOf: [{required: [id, status, index, body]}, {required: [hello]}, {required: [leader]}, {required: [lost]}]}]
      properties:
        id: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991}
        status: {type: integer, description: 'The HTTP status. After 202, another response follows'}
        index: {type: integer, format: int64, minimum: 0}
        body: {type: object, additionalProperties: true}
        retry_after_ms: {type: integer, format: int64, minimum: 1}
        staleness_ms: {type: integer, format: int64, minimum: 0}
        hello:
          type: object
          required: [node, max_in_flight, max_waiting, max_message_bytes]
          properties: {node: {type: string}, max_in_flight: {type: integer}, max_waiting: {type: integer}, max_message_bytes: {type: integer}}
        leader: {$ref: '#/components/schemas/Leader'}
        lost:
          type: object
          required: [session]
          properties:
            session: {$ref: '#/components/schemas/SessionId'}
            ended: {type: string, enum: [expired, closed]}
            lost: {type: integer, format: int64, minimum: 1}
            event: {$ref: '#/components/schemas/Event'}
    Problem:
      type: object
      description: Every error response (RFC 9457)
      required: [type, title, status, detail, code, retryable, applied]
      allOf:
        - {if: {properties: {status: {const: 400}}}, then: {properties: {code: {enum: [invalid_request]}}}}
        - {if: {properties: {status: {const: 401}}}, then: {properties: {code: {enum: [unauthenticated]}}}}
        - {if: {properties: {status: {const: 403}}}, then: {properties: {code: {enum: [forbidden]}}}}
        - {if: {properties: {status: {const: 404}}}, then: {properties: {code: {enum: [session_not_found, user_not_found, not_found]}}}}
        - {if: {properties: {status: {const: 405}}}, then: {properties: {code: {enum: [method_not_allowed]}}}}
        - {if: {properties: {status: {const: 409}}}, then: {properties: {code: {enum: [occupied, not_held, deadlock, already_waiting, limit_mismatch, superseded, no_match, too_many_resources, several_freezes, too_many_freezes, too_many_build_numbers, stale_request, seq_reused, members_refused, users_refused, upgrade_refused, thaw_refused]}}}}
        - {if: {properties: {status: {const: 410}}}, then: {properties: {code: {enum: [too_old]}}}}
        - {if: {properties: {status: {const: 413}}}, then: {properties: {code: {enum: [too_large]}}}}
        - {if: {properties: {status: {const: 415}}}, then: {properties: {code: {enum: [unsupported_media_type]}}}}
        - {if: {properties: {status: {const: 426}}}, then: {properties: {code: {enum: [upgrade_required]}}}}
        - {if: {properties: {status: {const: 429}}}, then: {properties: {code: {enum: [overloaded]}}}}
        - {if: {properties: {status: {const: 431}}}, then: {properties: {code: {enum: [header_too_large]}}}}
        - {if: {properties: {status: {const: 500}}}, then: {properties: {code: {enum: [internal]}}}}
        - {if: {properties: {status: {const: 503}}}, then: {properties: {code: {enum: [no_leader, outcome_unknown, shutting_down, frozen]}}}}
        - {if: {properties: {code: {const: occupied}}}, then: {required: [result], oneOf: [{required: [key, holders, waiting]}, {required: [conflicts]}], properties: {result: {const: occupied}}}, else: {not: {anyOf: [{required: [holders]}, {required: [conflicts]}, {required: [waited_ms]}, {required: [withdrawn]}]}}}
        - {if: {properties: {code: {const: not_held}}}, then: {required: [result], oneOf: [{required: [key]}, {required: [refs]}, {required: [lost]}], properties: {result: {const: not_held}}}, else: {not: {anyOf: [{required: [refs]}, {required: [attempting_run_id]}]}}}
        - {if: {properties: {code: {const: deadlock}}}, then: {required: [result], properties: {result: {const: deadlock}}}, else: {not: {required: [cycle]}}}
        - {if: {properties: {code: {const: limit_mismatch}}}, else: {not: {required: [limit]}}}
      properties:
        user: {type: string, description: 'The caller, if the request is forbidden to that user. Every node would then refuse it'}
        hidden: {$ref: '#/components/schemas/Hidden'}
        type: {type: string, pattern: '^urn:lockd:problem:[a-z_]+$'}
        title: {type: string, minLength: 1}
        status: {type: integer, enum: [400, 401, 403, 404, 405, 409, 410, 413, 415, 426, 429, 431, 500, 503]}
        detail: {type: string, minLength: 1, description: What is wrong and what to do about it}
        code: {type: string, enum: [invalid_request, unauthenticated, forbidden, session_not_found, user_not_found, not_found, method_not_allowed, occupied, not_held, deadlock, already_waiting, limit_mismatch, superseded, no_match, too_many_resources, several_freezes, too_many_freezes, too_many_build_numbers, stale_request, seq_reused, members_refused, users_refused, upgrade_refused, thaw_refused, too_old, too_large, unsupported_media_type, upgrade_required, overloaded, header_too_large, internal, no_leader, outcome_unknown, shutting_down, frozen]}
        retryable: {type: boolean, description: Whether the same request may succeed if sent again}
        applied: {type: string, enum: ["no", unknown]}
        result: {type: string, enum: [occupied, not_held, deadlock]}
        key: {$ref: '#/components/schemas/KeyName'}
        holder_run_id: {$ref: '#/components/schemas/RunId'}
        holders: {type: array, description: The first ten holds of the key, items: {$ref: '#/components/schemas/Hold'}}
        waiting: {type: integer, minimum: 0}
        conflicts: {type: array, description: The references that the acquire did not get. The list ends with the tenth hold in the way, items: {$ref: '#/components/schemas/Conflict'}}
        waited_ms: {$ref: '#/components/schemas/Milliseconds'}
        withdrawn: {type: boolean, description: 'The request left the queue because its names were released or an operator removed it, or it was granted and lost before the node could report the grant'}
        removed: {type: boolean, description: 'An operator has withdrawn the request. Do not queue again'}
        same_run: {$ref: '#/components/schemas/SameRun'}
        repeated: {type: boolean, description: 'An earlier copy of the command was refused. The response names what is in the way now, which may be nothing'}
        attempting_run_id: {$ref: '#/components/schemas/RunId'}
        refs: {type: array, items: {$ref: '#/components/schemas/Reference'}}
        lost: {type: integer, format: int64, minimum: 1, description: 'For a keepalive, how many locks the session has lost'}
        current: {type: array, description: 'For a check, the tokens of the first holds of the name', items: {$ref: '#/components/schemas/Token'}}
        highest: {type: integer, format: int64, minimum: 1, description: 'For a check, the highest token ever granted'}
        cycle: {type: array, items: {$ref: '#/components/schemas/RunId'}, description: Each run waits for the next. Absent for a repeated command if the runs no longer wait for each other.}
        limit: {type: integer, minimum: 1, description: 'The limit with which the run holds the name. Absent if it shares a reference without one'}
        values: {type: object, additionalProperties: {type: array, items: {type: string}}, description: 'For no_match, the first existing values of each label in the conditions, or of all labels if no resource has those labels'}
        level: {type: integer, minimum: 2, description: 'For invalid_request, the level that the request needs, if the cluster has not reached it'}
        field: {type: string, description: 'The field that needs that level. Absent if the whole operation does'}
        freezes: {type: array, items: {$ref: '#/components/schemas/Freeze'}, description: 'For several_freezes, the freezes on the reference'}
        superseded_by: {$ref: '#/components/schemas/RunId', description: The run of the newer request}
        build_number: {$ref: '#/components/schemas/BuildNumber', description: The build number of the superseded request}
        ref: {type: string, description: The reference that was granted with a higher build number}
        superseded_by_build: {$ref: '#/components/schemas/BuildNumber', description: 'The build number of the newer request or, without superseded_by, the highest that was granted'}
