# Three nodes and the console on one machine, open to whoever reaches them. docs/operate/install.md has the details.
#
#   docker compose up --build --wait       # in the root of the checkout
#
# Put the variables into a file .env there, so that every shell gives the nodes the same ones:
#
#   JANGADA_CONSOLE_PASSWORD=...           # 12 characters or more; without it there is no console
#   JANGADA_BUCKET_URL=s3://...            # optional, with the other JANGADA_BUCKET_ variables below
#
#             from the host             from a container in this network
#   Kafka     127.0.0.1:9092            jangada-1:9092
#   gRPC      127.0.0.1:7092            jangada-1:7092
#   console   http://127.0.0.1:8092/
name: jangada

x-options: &options
  JANGADA_SET_ALLOW_ANONYMOUS: "true"
  JANGADA_SET_CLUSTER_SEED_NODES: 1@jangada-1:6092,2@jangada-2:6092,3@jangada-3:6092
  JANGADA_SET_CONSOLE_PASSWORD_FILE: ${JANGADA_CONSOLE_PASSWORD:+/run/secrets/console-password}
  JANGADA_SET_STATUS_EXTERNAL_LISTENERS: HOST;http  # the nodes do not reach the host's loopback
  JANGADA_SET_OBJECT_STORAGE_URL: ${JANGADA_BUCKET_URL:-}
  JANGADA_SET_OBJECT_STORAGE_ENDPOINT: ${JANGADA_BUCKET_ENDPOINT:-}
  JANGADA_SET_OBJECT_STORAGE_REGION: ${JANGADA_BUCKET_REGION:-}
  JANGADA_SET_OBJECT_STORAGE_CREDENTIALS_FILE: ${JANGADA_BUCKET_URL:+/run/secrets/bucket-credentials}
  # No program reads this. Compose recreates a container when a variable changes, but not when the content of a config does.
  RECREATE_WHEN_CHANGED: ${JANGADA_CONSOLE_PASSWORD:-} ${JANGADA_BUCKET_ACCESS_KEY_ID:-}

x-node: &node
  image: ${JANGADA_IMAGE:-localhost/jangada:0.7.0}
  restart: unless-stopped
  stop_grace_period: 60s
  cap_drop: [ALL]
  configs:
    - {source: console-password, target: /run/secrets/console-password}
    - {source: bucket-credentials, target: /run/secrets/bucket-credentials}
  healthcheck:
    test: [CMD, /usr/bin/jangada-server, --config, /etc/jangada/jangada.yaml, --check-ready]
    interval: 5s
    timeout: 10s
    start_period: 5m

services:
  jangada-1:
    <<: *node
    build: ..  # the image of all three
    environment:
      <<: *options
      JANGADA_SET_NODE_ID: "1"
      JANGADA_SET_PEER_ADVERTISED: jangada-1:6092
      JANGADA_SET_GRPC_ADVERTISED: jangada-1:7092
      JANGADA_SET_HTTP_ADVERTISED: 127.0.0.1:8092
      JANGADA_SET_KAFKA_LISTENERS: HOST=PLAINTEXT://0.0.0.0:19092/127.0.0.1:9092
    ports: ["127.0.0.1:7092:7092", "127.0.0.1:8092:8092", "127.0.0.1:9092:19092"]
    volumes: ["data-1:/var/lib/jangada"]

  jangada-2:
    <<: *node
    pull_policy: never  # the first node builds or pulls the image
    environment:
      <<: *options
      JANGADA_SET_NODE_ID: "2"
      JANGADA_SET_PEER_ADVERTISED: jangada-2:6092
      JANGADA_SET_GRPC_ADVERTISED: jangada-2:7092
      JANGADA_SET_HTTP_ADVERTISED: 127.0.0.1:8093
      JANGADA_SET_KAFKA_LISTENERS: HOST=PLAINTEXT://0.0.0.0:19092/127.0.0.1:9093
    ports: ["127.0.0.1:7093:7092", "127.0.0.1:8093:8092", "127.0.0.1:9093:19092"]
    volumes: ["data-2:/var/lib/jangada"]

  jangada-3:
    <<: *node
    pull_policy: never
    environment:
      <<: *options
      JANGADA_SET_NODE_ID: "3"
      JANGADA_SET_PEER_ADVERTISED: jangada-3:6092
      JANGADA_SET_GRPC_ADVERTISED: jangada-3:7092
      JANGADA_SET_HTTP_ADVERTISED: 127.0.0.1:8094
      JANGADA_SET_KAFKA_LISTENERS: HOST=PLAINTEXT://0.0.0.0:19092/127.0.0.1:9094
    ports: ["127.0.0.1:7094:7092", "127.0.0.1:8094:8092", "127.0.0.1:9094:19092"]
    volumes: ["data-3:/var/lib/jangada"]

volumes:
  data-1:
  data-2:
  data-3:

# A secret would keep the cluster from starting where the variable is not set.
configs:
  console-password:
    content: ${JANGADA_CONSOLE_PASSWORD:-unused}
  bucket-credentials:
    content: |
      [default]
      aws_access_key_id = ${JANGADA_BUCKET_ACCESS_KEY_ID:-}
      aws_secret_access_key = ${JANGADA_BUCKET_SECRET_ACCESS_KEY:-}
