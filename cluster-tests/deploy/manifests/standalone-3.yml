# serves
# logs: Nacos started successfully in stand alone mode
# closed: 8848/nacos/v3/admin/cs/config/list?pageNo=1&pageSize=10
# closed: 8848/nacos/v1/cs/configs?export=true
# closed: 8848/nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=10
# probe: 8848/nacos/v1/console/health/readiness
# probe: 8848/nacos/v1/ns/operator/metrics
version: "3.8"
services:
  nacos:
    image: rollcall
    container_name: nacos-standalone-derby
    environment:
      - MODE=standalone
      - NACOS_AUTH_ENABLE=false
      - NACOS_AUTH_ADMIN_ENABLE=true
      - NACOS_AUTH_CONSOLE_ENABLE=true
      - NACOS_AUTH_TOKEN=VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=
      - NACOS_AUTH_IDENTITY_KEY=nacos
      - NACOS_AUTH_IDENTITY_VALUE=nacos
    ports: ["8848:8848", "9848:9848"]
