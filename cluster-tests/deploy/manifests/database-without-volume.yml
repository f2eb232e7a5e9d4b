# ends: an anonymous volume
# ends: Mount a persistent volume at /home/nacos/data
# exits: 64
services:
  nacos:
    image: rollcall
    environment:
      MODE: standalone
      NACOS_AUTH_ENABLE: "false"
      SPRING_DATASOURCE_PLATFORM: mysql
      MYSQL_SERVICE_HOST: mysql
    ports: ["8848:8848"]
