# serves
# logs: Nacos started successfully in stand alone mode
version: "3.8"
services:
  nacos:
    image: rollcall
    container_name: nacos-standalone-derby
    environment:
      - MODE=standalone
      - NACOS_AUTH_TOKEN=VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=
      - NACOS_AUTH_IDENTITY_KEY=nacos
      - NACOS_AUTH_IDENTITY_VALUE=nacos
    ports: ["8848:8848", "9848:9848"]
