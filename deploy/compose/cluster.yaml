# Three nodes and three members of etcd on one machine. In this directory:
#
#   docker compose -f cluster.yaml up --build --wait
#
# Further settings of all nodes go into the file memql.env beside this one. MEMQL_HOSTS in the shell or in the file .env
# has the names that clients use.
name: memql-cluster

x-container: &container
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  image: localhost/memql
  pull_policy: never # The service `secret` builds it.
  env_file:
    - path: memql.env
      required: false
  networks: [default, etcd]
  tmpfs: [/tmp]
  restart: unless-stopped
  stop_grace_period: 60s # A node gives its shards to the others first.
  depends_on:
    secret: { condition: service_completed_successfully }
    etcd-1: { condition: service_healthy }
    etcd-2: { condition: service_healthy }
    etcd-3: { condition: service_healthy }

x-node-settings: &node-settings
  MEMQL_AUTH__PLAIN_HTTP: "true" # The ports are published to this machine only.
  MEMQL_HOSTS: ${MEMQL_HOSTS:-localhost},node-1,node-2,node-3
  MEMQL_CLUSTER__ETCD: etcd-1:2379,etcd-2:2379,etcd-3:2379
  MEMQL_CLUSTER__ARCHIVE: /var/lib/memql-archive
  MEMQL_CLUSTER__SECRET_FILE: /run/memql/keys.secret

x-etcd: &etcd
  <<: *container
  image: quay.io/coreos/etcd:v3.5.30
  networks: [etcd]
  restart: unless-stopped
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 5s
    start_period: 30s

x-etcd-settings: &etcd-settings
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
  ETCD_SNAPSHOT_COUNT: "5000"
  ETCD_ELECTION_TIMEOUT: "500"
  ETCD_HEARTBEAT_INTERVAL: "50"

services:
  # Creates the secret that protects the API keys, once. All nodes need the same one.
  secret:
    <<: *container
    image: localhost/memql
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    entrypoint: [sh, -c, "umask 077; test -s keys.secret || head -c 32 /dev/urandom >keys.secret"]
    healthcheck: { disable: true }
    network_mode: none
    volumes: ["secret:/var/lib/memql"]

  node-1:
    <<: *node
    environment:
      <<: *node-settings
      MEMQL_CLUSTER__NODE: node-1
      MEMQL_CLUSTER__URL: http://node-1:8484
    ports: ["127.0.0.1:8484:8484"]
    volumes: ["node-1:/var/lib/memql", "archive:/var/lib/memql-archive", "secret:/run/memql:ro"]

  node-2:
    <<: *node
    environment:
      <<: *node-settings
      MEMQL_CLUSTER__NODE: node-2
      MEMQL_CLUSTER__URL: http://node-2:8484
    ports: ["127.0.0.1:8485:8484"]
    volumes: ["node-2:/var/lib/memql", "archive:/var/lib/memql-archive", "secret:/run/memql:ro"]

  node-3:
    <<: *node
    environment:
      <<: *node-settings
      MEMQL_CLUSTER__NODE: node-3
      MEMQL_CLUSTER__URL: http://node-3:8484
    ports: ["127.0.0.1:8486:8484"]
    volumes: ["node-3:/var/lib/memql", "archive:/var/lib/memql-archive", "secret:/run/memql:ro"]

  etcd-1:
    <<: *etcd
    environment:
      <<: *etcd-settings
      ETCD_NAME: etcd-1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-1:2380
    volumes: ["etcd-1:/var/lib/etcd"]

  etcd-2:
    <<: *etcd
    environment:
      <<: *etcd-settings
      ETCD_NAME: etcd-2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-2:2380
    volumes: ["etcd-2:/var/lib/etcd"]

  etcd-3:
    <<: *etcd
    environment:
      <<: *etcd-settings
      ETCD_NAME: etcd-3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-3:2380
    volumes: ["etcd-3:/var/lib/etcd"]

networks:
  # etcd has no authentication here. This network has the nodes and no other containers; the host can still reach it.
  etcd:
    internal: true

volumes:
  archive:
  secret:
  node-1:
  node-2:
  node-3:
  etcd-1:
  etcd-2:
  etcd-3:
