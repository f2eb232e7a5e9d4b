# Starts a single node: docker compose -f deploy/compose/single-node.yml up
services:
  rollcall:
    build: ../..
    image: rollcall
    restart: unless-stopped
    read_only: true
    environment:
      MODE: standalone
      # With a port such as 8600, the node answers DNS queries (docs/use/dns.md). Publish "8600:8600/udp" and "8600:8600" then.
      ROLLCALL_DNS_PORT: ${ROLLCALL_DNS_PORT:-none}
    # For consoles and probes of 3.x, also publish "8080:8080".
    ports: ["8848:8848", "9848:9848"]
    volumes: ["data:/home/nacos/data"]

volumes:
  data:
