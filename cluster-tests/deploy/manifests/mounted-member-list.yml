# serves
version: "3"
services:
  nacos1:
    hostname: nacos1
    image: rollcall
    environment: { ROLLCALL_AUTH: "off" }
    volumes: ["./cluster.conf:/home/nacos/conf/cluster.conf"]
    ports: ["8848:8848", "9848:9848"]
  nacos2:
    hostname: nacos2
    image: rollcall
    environment: { ROLLCALL_AUTH: "off" }
    volumes: ["./cluster.conf:/home/nacos/conf/cluster.conf"]
