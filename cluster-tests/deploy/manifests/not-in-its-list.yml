# ends: List this node as well
version: "3"
services:
  nacos:
    image: rollcall
    environment:
      NACOS_AUTH_ENABLE: "false"
      NACOS_SERVERS: 172.29.239.200:8848 172.29.239.201:8848
    ports: ["8848:8848"]
networks:
  default:
    ipam:
      config:
        - subnet: 172.29.239.0/24
