# ends: console_port (environment variable NACOS_CONSOLE_PORT): 8848 is the same as port
version: "3"
services:
  nacos:
    image: rollcall
    environment:
      NACOS_AUTH_ENABLE: "false"
      MODE: standalone
      NACOS_CONSOLE_PORT: 8848
    ports: ["8848:8848"]
