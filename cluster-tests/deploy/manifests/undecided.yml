# ends: auth = "on"
# ends: auth = "off"
# exits: 64
services:
  nacos:
    image: rollcall
    environment:
      MODE: standalone
    ports: ["8848:8848"]
