# serves
# logs: the dependent service has started
# probe: 8848/nacos/v3/admin/cs/config/list?pageNo=1&pageSize=10
# probe: 8848/nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=10
services:
  nacos:
    image: rollcall
    environment:
      MODE: standalone
      ROLLCALL_AUTH: "off"
      NACOS_AUTH_TOKEN: VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=
    ports: ["8848:8848"]
    healthcheck:
      test: ["CMD", "curl", "-f", "http://localhost:8080/v3/console/health/readiness"]
      interval: 1s
      retries: 60
  with-shell:
    image: rollcall
    environment:
      MODE: standalone
      ROLLCALL_AUTH: "off"
    healthcheck:
      test:
        - CMD-SHELL
        - >-
          curl -fs http://localhost:8848/nacos/actuator/health | grep -q UP &&
          curl -fsL http://localhost:8848/nacos >/dev/null &&
          ! curl -fs http://localhost:8848/nacos/v1/missing &&
          wget -q --spider http://localhost:8848/nacos/v1/console/health/readiness &&
          nc -z localhost 9848 &&
          netstat -ltn | grep -q 8848 &&
          timeout 5 bash -c '</dev/tcp/127.0.0.1/8848' || exit 1
      interval: 1s
      retries: 60
  dependent:
    image: rollcall
    entrypoint: ["/bin/sh", "-c", "curl -fs http://nacos:8848/nacos/ >/dev/null && echo the dependent service has started"]
    depends_on:
      nacos: {condition: service_healthy}
      with-shell: {condition: service_healthy}
