# Starts a single node: docker compose -f deploy/compose/single-node.yml up
services:
  rollcall:
    build: ../..
    image: rollcall
    restart: unless-stopped
    read_only: true
    environment:
      MODE: standalone
      # Nobody needs a login, so the ports are published only to this machine. Set "on" before you remove `127.0.0.1:` from them.
      ROLLCALL_AUTH: "off"
      # With a port such as 8600, the node answers DNS queries (docs/use/dns.md). Then publish
      # "127.0.0.1:8600:8600/udp" and "127.0.0.1:8600:8600".
      ROLLCALL_DNS_PORT: ${ROLLCALL_DNS_PORT:-none}
    # For consoles and probes of 3.x, also publish "127.0.0.1:8080:8080".
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["data:/home/nacos/data"]

volumes:
  data:
