# ends: Set it to cluster, or remove NACOS_SERVERS
version: "3"
services:
  nacos:
    image: rollcall
    environment:
      NACOS_AUTH_ENABLE: "false"
      MODE: standalone
      NACOS_SERVERS: nacos1:8848 nacos2:8848
    ports: ["8848:8848"]
