# The nodes find each other by the addresses of one name, as behind a headless service. No node has a fixed address.
version: "3"
x-env: &env
  ROLLCALL_MEMBER_DNS: registry
  ROLLCALL_EXPECTED_MEMBERS: 3
  NACOS_AUTH_ENABLE: "false"
  NACOS_AUTH_IDENTITY_VALUE: 7c61a5f0e2b94d0b8f5c9d3aa1c2e4f6
services:
  nacos1:
    image: rollcall
    environment: *env
    ports: ["8848:8848", "9848:9848"]
    volumes: ["data1:/home/nacos/data"]
    networks: { default: { aliases: [registry] } }
  nacos2:
    image: rollcall
    environment: *env
    ports: ["8858:8848", "9858:9848"]
    volumes: ["data2:/home/nacos/data"]
    networks: { default: { aliases: [registry] } }
  nacos3:
    image: rollcall
    environment: *env
    ports: ["8868:8848", "9868:9848"]
    volumes: ["data3:/home/nacos/data"]
    networks: { default: { aliases: [registry] } }
volumes:
  data1:
  data2:
  data3:
networks:
  default:
    ipam:
      config:
        - subnet: ${SUBNET}
