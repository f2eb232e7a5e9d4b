# ends: cluster_secret
# exits: 64
services:
  nacos1:
    hostname: nacos1
    image: rollcall
    environment:
      NACOS_SERVERS: nacos1:8848 nacos2:8848 nacos3:8848
      NACOS_AUTH_ENABLE: "true"
    ports: ["8848:8848"]
