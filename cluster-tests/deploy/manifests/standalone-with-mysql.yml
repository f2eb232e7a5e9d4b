# serves
version: "2"
services:
  nacos:
    image: rollcall
    environment:
      - PREFER_HOST_MODE=hostname
      - MODE=standalone
      - NACOS_AUTH_ENABLE=false
      - SPRING_DATASOURCE_PLATFORM=mysql
      - MYSQL_SERVICE_HOST=mysql
      - MYSQL_SERVICE_DB_NAME=nacos_devtest
      - MYSQL_SERVICE_PORT=3306
      - MYSQL_SERVICE_USER=nacos
      - MYSQL_SERVICE_PASSWORD=nacos
      - JVM_XMS=512m
      - JVM_XMX=512m
      - TZ=Asia/Shanghai
    volumes:
      - /home/nacos/logs
      - rollcall-data:/home/nacos/data
    ports:
      - "8848:8848"
      - "9848:9848"
    restart: always
volumes:
  rollcall-data:
