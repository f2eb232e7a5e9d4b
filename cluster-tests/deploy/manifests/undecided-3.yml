# ends: NACOS_AUTH_ADMIN_ENABLE
# ends: NACOS_AUTH_CONSOLE_ENABLE
# exits: 64
services:
  nacos:
    image: rollcall
    environment:
      - MODE=standalone
      - NACOS_AUTH_ENABLE=false
      - NACOS_AUTH_TOKEN=VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=
      - NACOS_AUTH_IDENTITY_KEY=nacos
      - NACOS_AUTH_IDENTITY_VALUE=nacos
    ports: ["8848:8848"]
