# ends: cluster_secret
# exits: 64
services:
  nacos1:
    hostname: nacos1
    image: rollcall
    environment:
      NACOS_SERVERS: nacos1:8848 nacos2:8848 nacos3:8848
      NACOS_AUTH_ENABLE: "true"
      NACOS_AUTH_IDENTITY_KEY: serverIdentity
      NACOS_AUTH_IDENTITY_VALUE: ThisIsMyCustomSecretKey012345678
    ports: ["8848:8848"]
