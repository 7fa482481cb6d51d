# Three members for trials and development, without TLS or authentication. See docs/start/docker.md.
name: kv

x-member: &member
  image: localhost/kv-node
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  environment:
    ETCD_DATA_DIR: /var/lib/kv/data
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
    ETCD_INITIAL_CLUSTER_TOKEN: compose

services:
  m1:
    <<: *member
    # Only one service builds, because concurrent builds of one tag can conflict.
    build: { context: ., dockerfile: Dockerfile.node }
    command: --name m1 --initial-advertise-peer-urls http://m1:2380 --advertise-client-urls http://m1:2379
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/kv"]
  m2:
    <<: *member
    command: --name m2 --initial-advertise-peer-urls http://m2:2380 --advertise-client-urls http://m2:2379
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["m2:/var/lib/kv"]
  m3:
    <<: *member
    command: --name m3 --initial-advertise-peer-urls http://m3:2380 --advertise-client-urls http://m3:2379
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["m3:/var/lib/kv"]

volumes: { m1: {}, m2: {}, m3: {} }
