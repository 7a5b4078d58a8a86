# Three regions, each with two edges and a Redis, and two control planes that share one PostgreSQL database. Edges fetch
# from the public Walrus testnet:
#
#   deploy/keys --backup-to DESTINATION    # a directory, an S3 URL, or none
#   docker compose -f deploy/compose.yaml up --detach --wait
#
# To use the bundled Walrus simulator instead:
#
#   export WCDN_EDGE_CONFIG=./config/edge-standin.toml WCDN_CONTROL_PLANE_CONFIG=./config/control-plane-standin.toml
#   docker compose -f deploy/compose.yaml --profile standin up --detach --wait
#
# The "publisher" profile adds a Walrus publisher, and "scanner" adds a virus scanner. See docs/guides/uploads.md.
#
# Edges use BBR congestion control if the host allows it, which a container's sysctls cannot change. To allow it, enable
# systemd/wcdn-bbr.service on the host. See docs/production/mainnet.md#enable-bbr.
#
# IP addresses are fixed because nodes advertise them to each other for UDP gossip. 10.77.0.0/24 connects all regions,
# and each Redis is reachable only within its region. See docs/production/compose-systemd.md.
name: wcdn

x-program: &program
  restart: unless-stopped
  # Run as the owner of the secret files; see deploy/keys.
  user: "${WCDN_UID:-65532}:0"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-edge: &edge
  <<: *program
  image: wcdn-node:${WCDN_VERSION:-0.1.0}
  build:
    context: ..
    dockerfile: deploy/Dockerfile
    target: node
  configs: [{source: edge.toml, target: /etc/wcdn/edge.toml}]
  secrets: [cluster.key]
  # Draining takes up to 35 seconds.
  stop_grace_period: 45s
  ulimits:
    nofile: 65536
  deploy:
    resources:
      limits:
        cpus: "2"
        # Includes 512 MiB for the image worker.
        memory: 1536M
        pids: 512

x-edge-environment: &edge-environment
  WCDN_CONFIG: /etc/wcdn/edge.toml
  WCDN_GOSSIP__ISSUER_KEYS: '["${WCDN_ISSUER_KEY:?run deploy/keys first}"]'

x-control-plane: &control-plane
  <<: *program
  image: wcdn-control-plane:${WCDN_VERSION:-0.1.0}
  build:
    context: ..
    dockerfile: deploy/Dockerfile
    target: control-plane
  environment:
    WCDN_CONFIG: /etc/wcdn/control-plane.toml
    # Passed through from .env. With the "scanner" profile, set it to tcp://10.77.4.4:3310.
    WCDN_UPLOADS__SCANNER:
    # Passed through from .env; see docs/operations/master-key.md.
    WCDN_ENCRYPTION__MASTER_KEY_FILE:
    WCDN_ENCRYPTION__PREVIOUS_MASTER_KEY_FILE:
    # Passed through from .env; `deploy/keys --backup-to DESTINATION` sets them.
    WCDN_BACKUP__DESTINATION:
    WCDN_BACKUP__CREDENTIALS_FILE:
    # Both control planes keep pending uploads in one volume, instead of in PostgreSQL.
    WCDN_UPLOADS__SPOOL_DIR: /var/spool/wcdn/uploads
    # Temporary space for computing the blob IDs of uploads, and for catalog backups.
    TMPDIR: /var/lib/wcdn
  configs: [{source: control-plane.toml, target: /etc/wcdn/control-plane.toml}]
  secrets: [api.key, backup.credentials, cluster.key, master.key, postgres.password, previous-master.key, publisher.jwt, signing.key]
  depends_on:
    postgres:
      condition: service_healthy
  stop_grace_period: 20s
  ulimits:
    nofile: 65536
  deploy:
    resources:
      limits:
        cpus: "1"
        memory: 512M
        pids: 256

# The host directory for backups. The default is not a named volume, because that would be lost with the database.
x-backups: &backups "${WCDN_BACKUP_PATH:-/dev/null}:/var/backups/wcdn"

x-redis: &redis
  image: redis:7.2-alpine
  restart: unless-stopped
  # No persistence: Redis is only a cache, and edges fetch lost entries again.
  command: [redis-server, --maxmemory, 256mb, --maxmemory-policy, allkeys-lfu, --save, "", --appendonly, "no"]
  user: "999:1000"
  read_only: true
  tmpfs: [/data]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, redis-cli, ping]
    interval: 5s
    timeout: 2s
    retries: 5
  deploy:
    resources:
      limits:
        cpus: "1"
        memory: 384M
        pids: 64

# Edges wait for the first control plane only. They can also start without one.
x-edge-needs: &edge-needs
  control-plane-1:
    condition: service_healthy

services:
  us-west-1:
    <<: *edge
    env_file: [nodes/us-west-1.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-us-west:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.11}
      us-west:
    ports: ["4510:4510", "127.0.0.1:4511:4511"]
    volumes: ["us-west-1:/var/lib/wcdn", "us-west-1-cache:/var/cache/wcdn"]

  us-west-2:
    <<: *edge
    env_file: [nodes/us-west-2.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-us-west:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.12}
      us-west:
    ports: ["4512:4510", "127.0.0.1:4513:4511"]
    volumes: ["us-west-2:/var/lib/wcdn", "us-west-2-cache:/var/cache/wcdn"]

  eu-west-1:
    <<: *edge
    env_file: [nodes/eu-west-1.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-eu-west:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.21}
      eu-west:
    ports: ["4520:4510", "127.0.0.1:4521:4511"]
    volumes: ["eu-west-1:/var/lib/wcdn", "eu-west-1-cache:/var/cache/wcdn"]

  eu-west-2:
    <<: *edge
    env_file: [nodes/eu-west-2.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-eu-west:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.22}
      eu-west:
    ports: ["4522:4510", "127.0.0.1:4523:4511"]
    volumes: ["eu-west-2:/var/lib/wcdn", "eu-west-2-cache:/var/cache/wcdn"]

  asia-pacific-1:
    <<: *edge
    env_file: [nodes/asia-pacific-1.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-asia-pacific:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.31}
      asia-pacific:
    ports: ["4530:4510", "127.0.0.1:4531:4511"]
    volumes: ["asia-pacific-1:/var/lib/wcdn", "asia-pacific-1-cache:/var/cache/wcdn"]

  asia-pacific-2:
    <<: *edge
    env_file: [nodes/asia-pacific-2.env]
    environment: *edge-environment
    depends_on:
      <<: *edge-needs
      redis-asia-pacific:
        condition: service_healthy
    networks:
      backbone: {ipv4_address: 10.77.0.32}
      asia-pacific:
    ports: ["4532:4510", "127.0.0.1:4533:4511"]
    volumes: ["asia-pacific-2:/var/lib/wcdn", "asia-pacific-2-cache:/var/cache/wcdn"]

  redis-us-west:
    <<: *redis
    networks:
      us-west: {ipv4_address: 10.77.1.2}

  redis-eu-west:
    <<: *redis
    networks:
      eu-west: {ipv4_address: 10.77.2.2}

  redis-asia-pacific:
    <<: *redis
    networks:
      asia-pacific: {ipv4_address: 10.77.3.2}

  control-plane-1:
    <<: *control-plane
    env_file: [nodes/control-plane-1.env]
    networks:
      backbone: {ipv4_address: 10.77.0.2}
      control:
    ports: ["127.0.0.1:4501:4501", "127.0.0.1:4500:4500", "127.0.0.1:4550:4550", "127.0.0.1:4600:4600"]
    volumes: ["control-plane-1:/var/lib/wcdn", "spool:/var/spool/wcdn", *backups]

  control-plane-2:
    <<: *control-plane
    env_file: [nodes/control-plane-2.env]
    networks:
      backbone: {ipv4_address: 10.77.0.3}
      control:
    ports: ["127.0.0.1:4503:4501", "127.0.0.1:4502:4500", "127.0.0.1:4551:4550", "127.0.0.1:4601:4600"]
    volumes: ["control-plane-2:/var/lib/wcdn", "spool:/var/spool/wcdn", *backups]

  postgres:
    image: postgres:17-alpine
    restart: unless-stopped
    environment:
      POSTGRES_USER: wcdn
      POSTGRES_DB: wcdn
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres.password
    secrets: [postgres.password]
    read_only: true
    tmpfs: [/tmp, /run/postgresql]
    # The image starts as root to take ownership of its data directory.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      # Check over TCP, because PostgreSQL listens only on its Unix socket while it initializes.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=wcdn, --dbname=wcdn]
      interval: 5s
      timeout: 2s
      retries: 12
    stop_grace_period: 60s
    shm_size: 128m
    networks:
      control: {ipv4_address: 10.77.4.2}
    volumes: ["postgres:/var/lib/postgresql/data"]
    deploy:
      resources:
        limits:
          cpus: "1"
          memory: 512M
          pids: 256

  # Pays for storage from a wallet that it creates. `docker compose logs publisher` shows the address to fund.
  publisher:
    <<: *program
    profiles: [publisher]
    # To pin the image, set WCDN_WALRUS_VERSION to testnet@sha256:…
    image: mysten/walrus-service:${WCDN_WALRUS_VERSION:-testnet}
    entrypoint: [sh, /etc/walrus/publisher.sh]
    environment:
      PUBLISHER_NETWORK: testnet
      PUBLISHER_HOME: /var/tmp/publisher
      PUBLISHER_JWT: /run/secrets/publisher.jwt
      # Maximum request size in MiB. It must exceed uploads.max_file, and equal storing.max_blob.
      PUBLISHER_MAX_BODY: "101"
      # Optional: URL of a Sui full node with higher rate limits than the public ones.
      PUBLISHER_FULL_NODE:
    configs: [{source: publisher.sh, target: /etc/walrus/publisher.sh}]
    secrets: [publisher.jwt]
    # The publisher handles only SIGINT. The long grace period lets uploads that are already paid for finish.
    stop_signal: SIGINT
    stop_grace_period: 10m
    ulimits:
      nofile: 65536
    healthcheck:
      test: [CMD, curl, --fail, --silent, "http://127.0.0.1:31415/status"]
      interval: 10s
      timeout: 5s
      start_period: 5m
    networks:
      control: {ipv4_address: 10.77.4.3}
      outside:
    # /var/tmp is the only directory in the image that every user can write to, and the volume inherits that.
    volumes: ["publisher:/var/tmp"]
    deploy:
      resources:
        limits:
          cpus: "2"
          memory: 4G
          pids: 512

  scanner:
    <<: *program
    profiles: [scanner]
    image: clamav/clamav:1.4
    # The owner of the virus signature directory.
    user: clamav
    entrypoint: [sh, /etc/clamav/scanner.sh]
    environment:
      # Maximum file size in MiB. It must be at least uploads.max_file.
      SCANNER_MAX_FILE: "101"
    configs: [{source: scanner.sh, target: /etc/clamav/scanner.sh}]
    healthcheck:
      test: [CMD, clamdscan, --config-file=/var/lib/clamav/clamd.conf, --ping, "1"]
      interval: 10s
      timeout: 5s
      start_period: 5m
    networks:
      control: {ipv4_address: 10.77.4.4}
      outside:
    volumes: ["scanner:/var/lib/clamav"]
    deploy:
      resources:
        limits:
          cpus: "1"
          memory: 3G
          pids: 64

  walrus:
    <<: *program
    profiles: [standin]
    image: wcdn-walrus:${WCDN_VERSION:-0.1.0}
    build:
      context: ..
      dockerfile: deploy/Dockerfile
      target: walrus
    command: [--data, /var/lib/wcdn, walrus, --address, 0.0.0.0]
    networks:
      backbone: {ipv4_address: 10.77.0.5}
    ports: ["127.0.0.1:4590:4590", "127.0.0.1:4591:4591", "127.0.0.1:4592:4592", "127.0.0.1:4593:4593"]
    # Only edges and the control plane query its storage nodes.
    expose: ["4594", "4595", "4596"]
    volumes: ["walrus:/var/lib/wcdn"]
    deploy:
      resources:
        limits:
          cpus: "2"
          memory: 1G
          pids: 256

networks:
  backbone:
    ipam: {config: [{subnet: 10.77.0.0/24}]}
  us-west:
    internal: true
    ipam: {config: [{subnet: 10.77.1.0/24}]}
  eu-west:
    internal: true
    ipam: {config: [{subnet: 10.77.2.0/24}]}
  asia-pacific:
    internal: true
    ipam: {config: [{subnet: 10.77.3.0/24}]}
  control:
    internal: true
    ipam: {config: [{subnet: 10.77.4.0/24}]}
  # Internet access for the publisher and the scanner, which only control planes may connect to.
  outside:

volumes:
  us-west-1:
  us-west-1-cache:
  us-west-2:
  us-west-2-cache:
  eu-west-1:
  eu-west-1-cache:
  eu-west-2:
  eu-west-2-cache:
  asia-pacific-1:
  asia-pacific-1-cache:
  asia-pacific-2:
  asia-pacific-2-cache:
  control-plane-1:
  control-plane-2:
  spool:
  postgres:
  publisher:
  scanner:
  walrus:

configs:
  edge.toml:
    file: ${WCDN_EDGE_CONFIG:-./config/edge.toml}
  control-plane.toml:
    file: ${WCDN_CONTROL_PLANE_CONFIG:-./config/control-plane.toml}
  publisher.sh:
    file: ./config/publisher.sh
  scanner.sh:
    file: ./config/scanner.sh

secrets:
  api.key:
    file: ./secrets/api.key
  backup.credentials:
    file: ${WCDN_BACKUP_CREDENTIALS_PATH:-/dev/null}
  cluster.key:
    file: ./secrets/cluster.key
  master.key:
    file: ${WCDN_MASTER_KEY_PATH:?run deploy/keys to create the master key}
  postgres.password:
    file: ./secrets/postgres.password
  previous-master.key:
    file: ${WCDN_PREVIOUS_MASTER_KEY_PATH:-/dev/null}
  publisher.jwt:
    file: ./secrets/publisher.jwt
  signing.key:
    file: ./secrets/signing.key
