# serves
# port: 8988
version: "3"
services:
  nacos:
    image: rollcall
    network_mode: host
    environment:
      NACOS_AUTH_ENABLE: "false"
      MODE: standalone
      NACOS_APPLICATION_PORT: 8988
      NACOS_CONSOLE_PORT: 8980
