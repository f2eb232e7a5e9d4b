# A cluster with a manifest of Nacos. The tests choose the image, and each variable that has no value here.
x-node: &node
  image: ${IMAGE}
  environment:
    - NACOS_SERVERS=nacos1:8848 nacos2:8848 nacos3:8848
    - PREFER_HOST_MODE=hostname
    - NACOS_AUTH_ENABLE
    - ROLLCALL_AUTH
    - ROLLCALL_ADMIN_PASSWORD
    - ROLLCALL_CLUSTER_SECRET
    - ROLLCALL_SECOND_CLUSTER_SECRET
    - ROLLCALL_TRUST_LISTED_MEMBERS
services:
  nacos1:
    <<: *node
    hostname: nacos1
    ports: ["8848:8848"]
    volumes: ["data1:/home/nacos/data"]
  nacos2:
    <<: *node
    hostname: nacos2
    ports: ["8858:8848"]
    volumes: ["data2:/home/nacos/data"]
  nacos3:
    <<: *node
    hostname: nacos3
    ports: ["8868:8848"]
    volumes: ["data3:/home/nacos/data"]
volumes:
  data1:
  data2:
  data3:
