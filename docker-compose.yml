# Starts three nodes and an example client: docker compose up
#
# Clients on this machine use 127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868. Clients in containers of this network use
# rollcall1:8848,rollcall2:8848,rollcall3:8848.
#
# Nobody needs a login, so the ports are published only to this machine. Before you remove `127.0.0.1:` from them, switch on
# logins (docs/operate/install.md, "Containers").

x-node: &node
  image: rollcall
  restart: unless-stopped
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment:
    NACOS_SERVERS: rollcall1 rollcall2 rollcall3
    ROLLCALL_AUTH: "off"
    # Without a secret, only the members of the list can connect to the port for members, and only from private
    # addresses. Logins need a secret. Also set one when others can use the network of the containers.
    ROLLCALL_CLUSTER_SECRET: ${ROLLCALL_CLUSTER_SECRET:-}
    # With a port such as 8600, the nodes answer DNS queries of other containers (docs/use/dns.md). For this machine, also
    # publish "127.0.0.1:8600:8600/udp" and "127.0.0.1:8600:8600".
    ROLLCALL_DNS_PORT: ${ROLLCALL_DNS_PORT:-none}

services:
  rollcall1:
    <<: *node
    # Only one service builds the image. Builds of one tag at the same time fail with "image already exists".
    build: .
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["data1:/home/nacos/data"]
  rollcall2:
    <<: *node
    pull_policy: never
    ports: ["127.0.0.1:8858:8848", "127.0.0.1:9858:9848"]
    volumes: ["data2:/home/nacos/data"]
  rollcall3:
    <<: *node
    pull_policy: never
    ports: ["127.0.0.1:8868:8848", "127.0.0.1:9868:9848"]
    volumes: ["data3:/home/nacos/data"]

  # Registers itself as the service `example`, and prints each change of the list.
  example-client:
    build: deploy/example-client
    image: rollcall-example-client
    restart: unless-stopped
    environment:
      SERVERS: rollcall1:8848,rollcall2:8848,rollcall3:8848
    depends_on:
      rollcall1: { condition: service_healthy }

volumes:
  data1:
  data2:
  data3:
