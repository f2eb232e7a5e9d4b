# Starts three nodes with the variables and ports of a Nacos cluster. The line `image:` is changed, and each node has a volume.
# Add these if your Nacos had a database: Rollcall uses none, and the volumes hold the only copy of its data.
#
#   docker build -t rollcall .
#   docker compose -f deploy/compose/from-nacos.yml up
#
# The log names the variables that have no effect.

x-nacos: &nacos
  image: rollcall # was nacos/nacos-server
  restart: always
  environment:
    PREFER_HOST_MODE: hostname
    NACOS_SERVERS: nacos1:8848 nacos2:8848 nacos3:8848
    EMBEDDED_STORAGE: embedded
    # Overrides NACOS_AUTH_ENABLE. Nobody needs a login, so the ports are published only to this machine. Before you remove
    # `127.0.0.1:` from them, set "on", and give all nodes the same ROLLCALL_CLUSTER_SECRET.
    ROLLCALL_AUTH: "off"
    JVM_XMS: 512m
    JVM_XMX: 512m
  healthcheck:
    test: ["CMD", "curl", "-f", "http://localhost:8848/nacos/v1/console/health/readiness"]
    interval: 5s
    retries: 30

services:
  nacos1:
    <<: *nacos
    hostname: nacos1
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["data1:/home/nacos/data"]
  nacos2:
    <<: *nacos
    hostname: nacos2
    ports: ["127.0.0.1:8858:8848", "127.0.0.1:9858:9848"]
    volumes: ["data2:/home/nacos/data"]
  nacos3:
    <<: *nacos
    hostname: nacos3
    ports: ["127.0.0.1:8868:8848", "127.0.0.1:9868:9848"]
    volumes: ["data3:/home/nacos/data"]

volumes:
  data1:
  data2:
  data3:
