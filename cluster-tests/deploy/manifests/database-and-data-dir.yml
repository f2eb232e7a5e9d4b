# serves
services:
  nacos:
    image: rollcall
    environment:
      MODE: standalone
      NACOS_AUTH_ENABLE: "false"
      SPRING_DATASOURCE_PLATFORM: mysql
      MYSQL_SERVICE_HOST: mysql
      ROLLCALL_DATA_DIR: /home/nacos/data/rollcall
    ports: ["8848:8848"]
