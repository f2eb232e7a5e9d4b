# ends: Set it to standalone for a single node
version: "3"
services:
  nacos:
    image: rollcall
    environment:
      NACOS_AUTH_ENABLE: "false"
      PREFER_HOST_MODE: hostname
    ports: ["8848:8848"]
