# Three nodes on one machine, to try lockd and to test against it. See docs/CONTAINERS.md.
name: lockd

x-node: &node
  image: lockd:0.11.0-dev
  restart: unless-stopped
  stop_grace_period: 20s
  cap_drop: [ALL]
  environment:
    LOCKD_INITIAL_CLUSTER: n1=n1:7411,n2=n2:7411,n3=n3:7411
    LOCKD_CLUSTER_KEY: /run/secrets/cluster.key
  secrets:
    - {source: key, target: /run/secrets/cluster.key, uid: "65532", gid: "65532", mode: 0400}

services:
  n1:
    <<: *node
    command: [--name=n1]
    ports: ["127.0.0.1:7410:7410"]
    volumes: ["n1:/var/lib/lockd"]
  n2:
    <<: *node
    command: [--name=n2]
    ports: ["127.0.0.1:7420:7410"]
    volumes: ["n2:/var/lib/lockd"]
  n3:
    <<: *node
    command: [--name=n3]
    ports: ["127.0.0.1:7430:7410"]
    volumes: ["n3:/var/lib/lockd"]

volumes:
  n1:
  n2:
  n3:

secrets:
  key:
    environment: CLUSTER_KEY
