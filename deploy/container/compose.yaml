# Three stores on one machine. Redis is at ports 6381 to 6383 of the loopback, the status pages at 7711 to 7713.
#   first time:  docker compose build
#                for n in 1 2 3; do docker compose run --rm --entrypoint touch store$n /var/lib/orrery/new; done
#                docker compose up -d && docker compose run --rm ctl init
#   afterwards:  docker compose up -d
x-store: &store
  image: orrery
  pull_policy: never
  restart: unless-stopped
  mem_limit: 2g

services:
  store1:
    <<: *store
    # Only one service builds the image, because several builds of one tag collide.
    build: {context: ../.., dockerfile: deploy/container/Containerfile}
    command: store --id 1 --new-if /var/lib/orrery/new ${ORRERY_NEW:-}
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:7711:7702"]
    volumes: ["./cluster.toml:/etc/orrery/cluster.toml:ro", "store1:/var/lib/orrery"]
  store2:
    <<: *store
    command: store --id 2 --new-if /var/lib/orrery/new ${ORRERY_NEW:-}
    ports: ["127.0.0.1:6382:6379", "127.0.0.1:7712:7702"]
    volumes: ["./cluster.toml:/etc/orrery/cluster.toml:ro", "store2:/var/lib/orrery"]
  store3:
    <<: *store
    command: store --id 3 --new-if /var/lib/orrery/new ${ORRERY_NEW:-}
    ports: ["127.0.0.1:6383:6379", "127.0.0.1:7713:7702"]
    volumes: ["./cluster.toml:/etc/orrery/cluster.toml:ro", "store3:/var/lib/orrery"]
  ctl:
    image: orrery
    pull_policy: never
    profiles: [tools]
    entrypoint: [orrery, ctl]
    volumes: ["./cluster.toml:/etc/orrery/cluster.toml:ro"]

volumes: {store1: {}, store2: {}, store3: {}}
