# serves
# logs: Nacos started successfully in cluster mode
version: "3"
x-env: &env
  PREFER_HOST_MODE: hostname
  NACOS_SERVERS: nacos1:8848 nacos2:8848 nacos3:8848
  EMBEDDED_STORAGE: embedded
  NACOS_AUTH_ENABLE: "false"
services:
  nacos1:
    hostname: nacos1
    image: rollcall
    environment: *env
    ports: ["7848:7848", "8848:8848", "9848:9848", "9849:9849"]
  nacos2:
    hostname: nacos2
    image: rollcall
    environment: *env
    ports: ["7849:7848", "8849:8848", "9868:9848", "9850:9849"]
  nacos3:
    hostname: nacos3
    image: rollcall
    environment: *env
    ports: ["7850:7848", "8850:8848", "9869:9848", "9851:9849"]
