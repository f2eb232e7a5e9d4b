# serves
version: "2"
services:
  nacos:
    image: rollcall
    environment:
      - MODE=standalone
      - NACOS_AUTH_ENABLE=false
      - NACOS_SERVER_PORT=8848
      - MYSQL_MASTER_SERVICE_HOST=mysql-master
      - MYSQL_MASTER_SERVICE_DB_NAME=nacos
      - MYSQL_SLAVE_SERVICE_HOST=mysql-slave
      - MYSQL_DATABASE_NUM=2
    volumes: ["rollcall-data:/home/nacos/data"]
    ports: ["8848:8848", "9848:9848"]
volumes:
  rollcall-data:
