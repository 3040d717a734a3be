openapi: 3.1.0
info:
  title: Ottla's REST proxy
  version: "2"
  description: |
    Produces and consumes over HTTP. If the Kafka listener has a login, send your Kafka credentials with HTTP Basic or as a bearer token.

    FORMAT in `application/vnd.kafka.FORMAT.v2+json` is `binary` (base64), `json`, `avro`, `jsonschema` or `protobuf`. Avro and Protobuf
    have their standard JSON encodings, unless `notation` names another. Numbers and booleans in settings, ids and offsets may be in quotes. Unknown members and
    parameters are refused.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
security: [{}, { password: [] }, { token: [] }]
paths:
  /:
    get:
      summary: A health check, without a login
      responses:
        "200": { $ref: "#/components/responses/Object" }
        default: { $ref: "#/components/responses/Error" }
  /openapi.yaml:
    get:
      summary: This file, without a login
      responses:
        "200": { description: The file, content: { application/yaml: {} } }
        default: { $ref: "#/components/responses/Error" }
  /brokers:
    get:
      summary: The ids of the brokers
      responses:
        "200":
          description: The ids
          content:
            application/vnd.kafka.v2+json:
              schema: { type: object, required: [brokers], properties: { brokers: { type: array, items: { type: integer } } } }
        default: { $ref: "#/components/responses/Error" }
  /topics:
    get:
      summary: The names of the topics that the caller may describe, without internal ones
      responses:
        "200":
          description: The names
          content: { application/vnd.kafka.v2+json: { schema: { type: array, items: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}:
    parameters: [{ $ref: "#/components/parameters/Topic" }]
    get:
      summary: A topic with its settings and partitions
      responses:
        "200":
          description: The topic
          content:
            application/vnd.kafka.v2+json:
              schema:
                type: object
                required: [name, configs, partitions]
                properties:
                  name: { type: string }
                  configs: { type: object, additionalProperties: { type: [string, "null"] } }
                  partitions: { type: array, items: { $ref: "#/components/schemas/Partition" } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Produce records
      description: The brokers create a missing topic if their settings and the caller's rights allow it. A refused request creates none.
      parameters: &of-records
        - $ref: "#/components/parameters/Notation"
        - $ref: "#/components/parameters/DeliverIn"
        - $ref: "#/components/parameters/DeliverAt"
        - $ref: "#/components/parameters/DeliverId"
      requestBody: { $ref: "#/components/requestBodies/Records" }
      responses:
        "200": { $ref: "#/components/responses/Produced" }
        "401": { $ref: "#/components/responses/Denied" }
        "403": { $ref: "#/components/responses/Denied" }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/webhook:
    parameters: [{ $ref: "#/components/parameters/Topic" }]
    post:
      summary: Produce the whole body as the value of one record
      description: If the subject TOPIC-value exists, the body must be JSON, and is encoded with its latest schema. So is the key with TOPIC-key.
      parameters:
        - { name: key, in: query, description: The key., schema: { type: string, minLength: 1 } }
        - { name: key_header, in: query, description: The header that has the key., schema: { type: string } }
        - { name: key_field, in: query, description: The path of the key in a JSON body., schema: { type: string, examples: [order.id] } }
        - { name: keep_headers, in: query, description: "The headers that the record gets, separated by commas.", schema: { type: string } }
        - { name: notation, in: query, schema: { enum: [readable, plain, standard], default: readable } }
        - $ref: "#/components/parameters/DeliverIn"
        - $ref: "#/components/parameters/DeliverAt"
        - $ref: "#/components/parameters/DeliverId"
      requestBody: { content: { application/json: { schema: {} }, application/octet-stream: { schema: { type: string } } } }
      responses:
        "200":
          description: The record is stored
          content:
            application/json:
              schema:
                type: object
                required: [topic, partition, offset]
                properties: { topic: { type: string }, partition: { type: integer }, offset: { type: integer } }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/events:
    parameters: [{ $ref: "#/components/parameters/Topic" }]
    get:
      summary: Server-sent events with the records of all partitions
      parameters: &event-parameters
        - name: from
          in: query
          description: "`latest`, `earliest`, a time in RFC 3339, or the id of an event. The stream of one partition also takes an offset."
          schema: { type: string, default: latest, examples: [earliest] }
        - name: Last-Event-ID
          in: header
          description: The id of the last event that the client has received. It takes precedence over `from`.
          schema: { type: string }
        - $ref: "#/components/parameters/Format"
        - $ref: "#/components/parameters/Headers"
        - $ref: "#/components/parameters/Notation"
        - $ref: "#/components/parameters/Isolation"
      responses:
        "200": { $ref: "#/components/responses/Events" }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/partitions:
    parameters: [{ $ref: "#/components/parameters/Topic" }]
    get:
      summary: The partitions of a topic
      responses:
        "200":
          description: The partitions
          content: { application/vnd.kafka.v2+json: { schema: { type: array, items: { $ref: "#/components/schemas/Partition" } } } }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/partitions/{partition}:
    parameters: &of-partition [{ $ref: "#/components/parameters/Topic" }, { $ref: "#/components/parameters/Partition" }]
    get:
      summary: One partition
      responses:
        "200":
          description: The partition
          content: { application/vnd.kafka.v2+json: { schema: { $ref: "#/components/schemas/Partition" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Produce records to one partition
      parameters: *of-records
      requestBody: { $ref: "#/components/requestBodies/Records" }
      responses:
        "200": { $ref: "#/components/responses/Produced" }
        "401": { $ref: "#/components/responses/Denied" }
        "403": { $ref: "#/components/responses/Denied" }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/partitions/{partition}/offsets:
    parameters: *of-partition
    get:
      summary: The first offset, and the offset of the next record
      responses:
        "200":
          description: The offsets
          content:
            application/vnd.kafka.v2+json:
              schema:
                type: object
                required: [beginning_offset, end_offset]
                properties: { beginning_offset: { type: integer }, end_offset: { type: integer } }
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/partitions/{partition}/records:
    parameters: *of-partition
    get:
      summary: Read a range of a partition
      description: The proxy keeps no position, so the request can be repeated on any node.
      parameters:
        - { name: offset, in: query, description: The first offset. By default the beginning., schema: { type: integer, format: int64 } }
        - { name: topic_id, in: query, description: The Ottla-Topic-Id of an earlier response. Another topic of this name gets the error 40903., schema: { type: string } }
        - { name: count, in: query, description: The most records., schema: { type: integer, minimum: 1 } }
        - $ref: "#/components/parameters/MaxBytes"
        - $ref: "#/components/parameters/Timeout"
        - $ref: "#/components/parameters/Format"
        - $ref: "#/components/parameters/Headers"
        - $ref: "#/components/parameters/Notation"
        - $ref: "#/components/parameters/Isolation"
      responses:
        "200":
          description: The records. An empty array does not mean the end if the next offset has moved.
          headers:
            Ottla-Next-Offset: { description: The `offset` of the next request., required: true, schema: { type: integer } }
            Ottla-Topic-Id: { description: The `topic_id` of the next request., required: true, schema: { type: string } }
          content: &records
            application/vnd.kafka.binary.v2+json: &array { schema: { type: array, items: { $ref: "#/components/schemas/Record" } } }
            application/vnd.kafka.json.v2+json: *array
            application/vnd.kafka.avro.v2+json: *array
            application/vnd.kafka.jsonschema.v2+json: *array
            application/vnd.kafka.protobuf.v2+json: *array
        default: { $ref: "#/components/responses/Error" }
  /topics/{topic}/partitions/{partition}/events:
    parameters: *of-partition
    get:
      summary: Server-sent events with the records of one partition
      parameters: *event-parameters
      responses:
        "200": { $ref: "#/components/responses/Events" }
        default: { $ref: "#/components/responses/Error" }
  /consumers/{group}:
    parameters: [{ $ref: "#/components/parameters/Group" }]
    post:
      summary: Create a consumer instance
      description: The instance lives in this proxy, and is visible only with the credentials that have created it.
      requestBody:
        content:
          application/vnd.kafka.v2+json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { type: string, minLength: 1, maxLength: 255, description: By default a random one. }
                id: { type: [string, "null"], minLength: 1, maxLength: 255, description: Takes precedence over `name`. }
                format: { $ref: "#/components/schemas/Format" }
                auto.offset.reset: { enum: [earliest, latest, none, smallest, largest], default: latest }
                auto.commit.enable: { type: [boolean, string], default: true, description: "With `false`, a read first returns the records that are not committed yet. `enable.auto.commit` is another spelling." }
                fetch.min.bytes: { type: integer, minimum: -1, description: The size of the keys and values for which a read waits. }
                consumer.request.timeout.ms: { type: integer, minimum: -1, default: 1000, description: The default `timeout` of a read. }
                isolation.level: { $ref: "#/components/schemas/Isolation" }
                topic.metadata.refresh.interval.ms:
                  type: integer
                  minimum: 0
                  default: 30000
                  description: The time after which new topics and partitions are noticed. Less than 200 counts as 200.
      responses:
        "200":
          description: The instance. `base_uri` is the start of its paths, and leads to this proxy.
          content:
            application/vnd.kafka.v2+json:
              schema:
                type: object
                required: [instance_id, base_uri]
                properties: { instance_id: { type: string }, base_uri: { type: string } }
        default: { $ref: "#/components/responses/Error" }
  /consumers/{group}/instances/{instance}:
    parameters: &of-instance [{ $ref: "#/components/parameters/Group" }, { $ref: "#/components/parameters/Instance" }]
    delete:
      summary: End an instance, after its last automatic commit
      responses: &done
        "204": { description: Done }
        default: { $ref: "#/components/responses/Error" }
  /consumers/{group}/instances/{instance}/subscription:
    parameters: *of-instance
    get:
      summary: The subscribed topics, or those that the pattern matches
      responses:
        "200":
          description: The topics
          content:
            application/vnd.kafka.v2+json:
              schema: { type: object, required: [topics], properties: { topics: { type: array, items: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Replace the subscription
      description: The request waits up to 5 seconds until the instance has joined its group.
      requestBody:
        required: true
        content:
          application/vnd.kafka.v2+json:
            schema:
              type: object
              additionalProperties: false
              minProperties: 1
              maxProperties: 1
              properties:
                topics: { type: array, maxItems: 10000, items: { $ref: "#/components/schemas/TopicName" } }
                topic_pattern: { type: string, maxLength: 4096, description: A regular expression of Java for whole names. }
      responses: *done
    delete:
      summary: End the subscription or the assignment
      responses: *done
  /consumers/{group}/instances/{instance}/assignments:
    parameters: *of-instance
    get:
      summary: The partitions that the instance reads
      responses:
        "200":
          description: The partitions
          content: { application/vnd.kafka.v2+json: { schema: { $ref: "#/components/schemas/Partitions" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Read these partitions without joining the group
      requestBody: { $ref: "#/components/requestBodies/Partitions" }
      responses: *done
  /consumers/{group}/instances/{instance}/records:
    parameters: *of-instance
    get:
      summary: Read the next records
      parameters:
        - $ref: "#/components/parameters/MaxBytes"
        - $ref: "#/components/parameters/Timeout"
        - $ref: "#/components/parameters/Headers"
        - $ref: "#/components/parameters/Notation"
      responses:
        "200": { description: The records, content: *records }
        default: { $ref: "#/components/responses/Error" }
  /consumers/{group}/instances/{instance}/offsets:
    parameters: *of-instance
    get:
      summary: The committed offsets. Partitions without one are left out
      requestBody: { $ref: "#/components/requestBodies/Partitions" }
      responses:
        "200":
          description: The offsets
          content:
            application/vnd.kafka.v2+json:
              schema: { type: object, required: [offsets], properties: { offsets: { $ref: "#/components/schemas/Offsets" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Commit offsets
      description: Name the last processed record; the group stores its offset plus one. Without `offsets`, all that was read is committed.
      parameters:
        - { name: async, in: query, description: "Allows an early answer, which this proxy never gives.", schema: { type: boolean } }
      requestBody:
        content:
          application/vnd.kafka.v2+json:
            schema: { type: object, additionalProperties: false, properties: { offsets: { $ref: "#/components/schemas/Offsets" } } }
      responses:
        "200":
          description: The group has stored the offsets
          content: { application/vnd.kafka.v2+json: { schema: { type: array, maxItems: 0 } } }
        default: { $ref: "#/components/responses/Error" }
  /consumers/{group}/instances/{instance}/positions:
    parameters: *of-instance
    post:
      summary: Seek to offsets, or to the first records from a time on
      requestBody:
        required: true
        content:
          application/vnd.kafka.v2+json:
            schema:
              type: object
              additionalProperties: false
              minProperties: 1
              properties:
                offsets: { $ref: "#/components/schemas/Offsets" }
                timestamps:
                  type: array
                  maxItems: 10000
                  items:
                    type: object
                    additionalProperties: false
                    required: [topic, partition, timestamp]
                    properties:
                      topic: { $ref: "#/components/schemas/TopicName" }
                      partition: { $ref: "#/components/schemas/Index" }
                      timestamp: { $ref: "#/components/schemas/Time" }
      responses: *done
  /consumers/{group}/instances/{instance}/positions/beginning:
    parameters: *of-instance
    post:
      summary: Seek to the beginning. An empty list stands for all partitions
      requestBody: { $ref: "#/components/requestBodies/Partitions" }
      responses: *done
  /consumers/{group}/instances/{instance}/positions/end:
    parameters: *of-instance
    post:
      summary: Seek to the end. An empty list stands for all partitions
      requestBody: { $ref: "#/components/requestBodies/Partitions" }
      responses: *done
  /v3/clusters:
    get:
      summary: A list with the one cluster
      responses:
        "200":
          description: The list
          content:
            application/json:
              schema: { type: object, required: [data], properties: { data: { type: array, items: { $ref: "#/components/schemas/Cluster" } } } }
        default: { $ref: "#/components/responses/Error" }
  /v3/clusters/{cluster}:
    parameters: [{ $ref: "#/components/parameters/Cluster" }]
    get:
      summary: The cluster
      responses:
        "200": { description: The cluster, content: { application/json: { schema: { $ref: "#/components/schemas/Cluster" } } } }
        default: { $ref: "#/components/responses/Error" }
  /v3/clusters/{cluster}/topics/{topic}/records:
    parameters: &of-v3 [{ $ref: "#/components/parameters/Cluster" }, { $ref: "#/components/parameters/Topic" }]
    post:
      summary: Produce a record, or a stream of records
      parameters: *of-records
      description: |
        The body may have any number of objects, with only white space between them. Their reports come in order, one on each line, while
        the request is open. Check each `error_code`: only a single object with a Content-Length gets its error as the HTTP status too.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RecordV3", unevaluatedProperties: false } } }
      responses:
        "200":
          description: The report
          content:
            application/json: { schema: { anyOf: [{ $ref: "#/components/schemas/Report" }, { $ref: "#/components/schemas/Error" }] } }
        default: { $ref: "#/components/responses/Error" }
  /v3/clusters/{cluster}/topics/{topic}/records:batch:
    parameters: *of-v3
    post:
      summary: Produce up to ten records
      parameters: *of-records
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [entries]
              properties:
                entries:
                  type: array
                  minItems: 1
                  maxItems: 10
                  items:
                    allOf:
                      - $ref: "#/components/schemas/RecordV3"
                      - { type: object, required: [id], properties: { id: { type: string, minLength: 1, maxLength: 80 } } }
      responses:
        "207":
          description: The reports and the errors, each with the `id` of its entry
          content:
            application/json:
              schema:
                type: object
                required: [successes, failures]
                properties:
                  successes: { type: array, items: { $ref: "#/components/schemas/Report" } }
                  failures: { type: array, items: { $ref: "#/components/schemas/Error" } }
        default: { $ref: "#/components/responses/Error" }
components:
  securitySchemes:
    password: { type: http, scheme: basic, description: A user of PLAIN or SCRAM }
    token: { type: http, scheme: bearer, description: A token for OAUTHBEARER }
  parameters:
    Topic: { name: topic, in: path, required: true, schema: { $ref: "#/components/schemas/TopicName" } }
    Partition: { name: partition, in: path, required: true, schema: { $ref: "#/components/schemas/Index" } }
    Group: { name: group, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 255 } }
    Instance: { name: instance, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 255 } }
    Cluster: { name: cluster, in: path, required: true, schema: { type: string, minLength: 1 } }
    Format:
      { name: format, in: query, description: By default the format in the Accept header., schema: { $ref: "#/components/schemas/Format" } }
    Headers: { name: headers, in: query, description: Whether records have their headers., schema: { type: boolean, default: false } }
    DeliverIn: { name: deliver_in, in: query, description: "In a waiting topic, the delay of the records.", schema: { type: string, examples: [30m] } }
    DeliverAt: { name: deliver_at, in: query, description: "In a waiting topic, the time of delivery.", schema: { type: string, format: date-time } }
    DeliverId:
      { name: deliver_id, in: query, description: "In a waiting topic, the id by which a record replaces or cancels another.", schema: { type: string, minLength: 1 } }
    Notation:
      name: notation
      in: query
      description: |
        The form of decimals, times and 64-bit integers in Avro and Protobuf. With `readable` and `plain`, a string for a decimal has its digits.
        Otherwise it has its bytes, and is refused if it looks like a number, unless `standard` is named and it has no point.
      schema: { enum: [readable, plain, standard] }
    Isolation: { name: isolation_level, in: query, schema: { $ref: "#/components/schemas/Isolation" } }
    MaxBytes:
      name: max_bytes
      in: query
      description: The size of the keys and values, unless the first record is larger. A response also ends after 4 MiB of JSON.
      schema: { type: integer, format: int64 }
    Timeout:
      name: timeout
      in: query
      description: The milliseconds for which the request waits for a record. More than 60,000 counts as 60,000.
      schema: { type: integer, format: int64, default: 1000 }
  requestBodies:
    Partitions:
      required: true
      content: { application/vnd.kafka.v2+json: { schema: { $ref: "#/components/schemas/Partitions" } } }
    Records:
      required: true
      description: A media type without a format, such as `application/json`, means `binary`.
      content:
        application/vnd.kafka.json.v2+json: &produce { schema: { $ref: "#/components/schemas/Records" } }
        application/vnd.kafka.binary.v2+json: *produce
        application/vnd.kafka.avro.v2+json: *produce
        application/vnd.kafka.jsonschema.v2+json: *produce
        application/vnd.kafka.protobuf.v2+json: *produce
  responses:
    Object: { description: An empty object, content: { application/vnd.kafka.v2+json: { schema: { type: object } } } }
    Error:
      description: An error
      content:
        application/vnd.kafka.v2+json: &error { schema: { $ref: "#/components/schemas/Error" } }
        application/json: *error
    Produced:
      description: The result of each record, in order. The status is 200 even if records have failed.
      content: { application/vnd.kafka.v2+json: { schema: { $ref: "#/components/schemas/Results" } } }
    Denied:
      description: An error, or results of which one has the code 40101 or 40301
      content:
        application/vnd.kafka.v2+json:
          schema: { anyOf: [{ $ref: "#/components/schemas/Error" }, { $ref: "#/components/schemas/Results" }] }
    Events:
      description: |
        Each `message` event has one record as its data, and the position of the stream as its id. In a topic with more than 100
        partitions, only some events have an id, so a few records may be repeated after a reconnection. A `position` event only carries an
        id. A `repartition` event says that the stream goes on `from` a time. A `failure` event has an error as its data, and ends the stream.
        A request with Last-Event-ID gets the errors 429 and 50301 as such an event, so that a browser retries.
      content: { text/event-stream: {} }
  schemas:
    TopicName: { type: string, pattern: "^[A-Za-z0-9._-]{1,249}$", examples: [orders] }
    Index: { type: integer, format: int32, minimum: 0, examples: [0] }
    Format: { enum: [binary, json, avro, jsonschema, protobuf], default: binary }
    Isolation: { enum: [read_uncommitted, read_committed], default: read_committed }
    Time: { description: "RFC 3339, or seconds since 1970. From 10^11 on, a number is in milliseconds", anyOf: [{ type: string, format: date-time }, { type: number, minimum: 0 }] }
    Headers:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [name]
        properties: { name: { type: string }, value: { type: [string, "null"], contentEncoding: base64 } }
    Error:
      type: object
      required: [error_code, message]
      properties:
        error_code:
          type: integer
          description: |
            The first three digits are the HTTP status.

            | Code | Meaning |
            |---|---|
            | 400, 404, 405, 406, 408, 415, 422 | As the HTTP status: the request is malformed, slow, or not part of the API |
            | 40101, 40301 | The login is missing or wrong; the caller, the origin or the host is not allowed |
            | 40401, 40402, 40403 | There is no such topic; partition; instance |
            | 40601 | Accept names another format |
            | 40801 | The registry refuses the schema as incompatible |
            | 40902, 40903 | The instance's name is taken; the request does not fit the state of the instance, the group or the topic |
            | 413, 429 | A limit of the request; a limit of the proxy or the login |
            | 41601 | The offset is outside the partition |
            | 42201, 42202 | There is no schema for the keys; for the values |
            | 42203, 42204, 42205 | The data does not fit its format or schema; a consumer's setting is invalid; the schema is invalid or unknown |
            | 50002, 50301 | Kafka has failed the request; the cluster or the registry is unavailable, or the topic is being repartitioned |
        message: { type: string }
        topic: { type: string, description: "With `partition` and `offset`, the record that cannot be read." }
        partition: { type: integer }
        offset: { type: integer }
    Partition:
      type: object
      required: [partition, leader, replicas]
      properties:
        partition: { type: integer }
        leader: { type: integer, description: -1 without a leader }
        replicas:
          type: array
          items: { type: object, properties: { broker: { type: integer }, leader: { type: boolean }, in_sync: { type: boolean } } }
    Partitions:
      type: object
      additionalProperties: false
      required: [partitions]
      properties:
        partitions:
          type: array
          maxItems: 10000
          items:
            type: object
            additionalProperties: false
            required: [topic, partition]
            properties: { topic: { $ref: "#/components/schemas/TopicName" }, partition: { $ref: "#/components/schemas/Index" } }
    Offsets:
      type: array
      maxItems: 10000
      items:
        type: object
        additionalProperties: false
        required: [topic, partition, offset]
        properties:
          topic: { $ref: "#/components/schemas/TopicName" }
          partition: { $ref: "#/components/schemas/Index" }
          offset: { type: integer, format: int64 }
          metadata: { type: [string, "null"], description: Only for a commit }
    Records:
      type: object
      additionalProperties: false
      required: [records]
      properties:
        records:
          type: array
          minItems: 1
          maxItems: 100000
          items:
            type: object
            additionalProperties: false
            properties:
              key: { description: "JSON is stored without white space, and a key as Confluent's proxy writes it. A string keeps its quotes." }
              value: { description: Null or a missing value is a tombstone. }
              partition: { type: [integer, "null"], format: int32 }
        key_schema: { type: [string, "null"], description: Is registered under the subject TOPIC-key., examples: ['"string"'] }
        key_schema_id: { type: [integer, "null"], format: int32, description: Takes precedence over `key_schema`. }
        value_schema: { type: [string, "null"], description: Is registered under the subject TOPIC-value., examples: ['"string"'] }
        value_schema_id: { type: [integer, "null"], format: int32, description: Takes precedence over `value_schema`. }
    Results:
      type: object
      required: [offsets, key_schema_id, value_schema_id]
      properties:
        offsets:
          type: array
          items:
            type: object
            required: [partition, offset, error_code, error]
            properties:
              partition: { type: [integer, "null"] }
              offset: { type: [integer, "null"] }
              error_code:
                enum: [null, 40101, 40301, 50002, 50003]
                description: With 50003 another attempt may succeed, and the record may have been written.
              error: { type: [string, "null"] }
        key_schema_id: { type: [integer, "null"] }
        value_schema_id: { type: [integer, "null"] }
    Record:
      type: object
      required: [topic, key, value, partition, offset, timestamp]
      properties:
        topic: { type: string }
        key: {}
        key_format: { const: binary, description: "Present if the key is in base64, because it is not JSON or has no schema id." }
        value: {}
        partition: { type: integer }
        offset: { type: integer }
        timestamp: { type: integer, description: Milliseconds since 1970 }
        headers: { $ref: "#/components/schemas/Headers" }
    Cluster: { type: object, required: [cluster_id], properties: { cluster_id: { type: string } } }
    RecordV3:
      type: object
      properties:
        partition_id: { type: [integer, "null"], format: int32 }
        headers: { $ref: "#/components/schemas/Headers" }
        key: { $ref: "#/components/schemas/Field" }
        value: { $ref: "#/components/schemas/Field" }
        timestamp: { $ref: "#/components/schemas/Time" }
    Field:
      type: [object, "null"]
      description: A key or a value. Without `type` and a schema, it gets the latest schema of its subject.
      additionalProperties: false
      properties:
        type: { enum: [BINARY, JSON, STRING, AVRO, JSONSCHEMA, PROTOBUF] }
        data: {}
        schema: { type: string }
        schema_id: { type: integer, format: int32 }
        schema_version: { type: integer, format: int32 }
        subject: { type: string }
        subject_name_strategy: { enum: [TOPIC_NAME, RECORD_NAME, TOPIC_RECORD_NAME] }
    Report:
      type: object
      required: [error_code, cluster_id, topic_name, partition_id, offset, timestamp]
      properties:
        error_code: { const: 200 }
        cluster_id: { type: string }
        topic_name: { type: string }
        partition_id: { type: integer }
        offset: { type: integer }
        timestamp: { type: string, format: date-time }
        key: &summary
          type: object
          properties:
            type: { type: [string, "null"] }
            size: { type: integer }
            schema_id: { type: integer }
            subject: { type: string }
            schema_version: { type: integer }
        value: *summary
