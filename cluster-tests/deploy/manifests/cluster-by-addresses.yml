# serves
version: "3"
x-env: &env
  PREFER_HOST_MODE: ip
  NACOS_SERVERS: 172.29.238.10:8848 172.29.238.11:8848
  NACOS_AUTH_ENABLE: "false"
  NACOS_AUTH_IDENTITY_KEY: serverIdentity
  NACOS_AUTH_IDENTITY_VALUE: 7c61a5f0e2b94d0b8f5c9d3aa1c2e4f6
services:
  nacos1:
    image: rollcall
    environment: *env
    ports: ["8848:8848", "9848:9848"]
    networks: { nacos_net: { ipv4_address: 172.29.238.10 } }
  nacos2:
    image: rollcall
    environment: *env
    networks: { nacos_net: { ipv4_address: 172.29.238.11 } }
networks:
  nacos_net:
    ipam:
      config:
        - subnet: 172.29.238.0/24
