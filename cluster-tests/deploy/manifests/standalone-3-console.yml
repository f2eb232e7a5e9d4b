# serves
# probe: 8080/v3/console/health/readiness
# probe: 8080/v3/console/health/liveness
# closed: 8080/v3/console/core/namespace/list
# logs: +08:00
version: "3.8"
services:
  nacos:
    image: rollcall
    environment:
      - MODE=standalone
      - NACOS_AUTH_ENABLE=false
      - NACOS_AUTH_ADMIN_ENABLE=true
      - NACOS_AUTH_CONSOLE_ENABLE=true
      - NACOS_DEPLOYMENT_TYPE=merged
      - NACOS_AUTH_TOKEN=VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=
      - NACOS_AUTH_IDENTITY_KEY=nacos
      - NACOS_AUTH_IDENTITY_VALUE=nacos
      - TIME_ZONE=Asia/Shanghai
    ports: ["8080:8080", "8848:8848", "9848:9848"]
    volumes: ["logs:/home/nacos/logs"]
volumes:
  logs:
