apiVersion: v2
name: rollcall
description: A clustered service registry for clients of Nacos
type: application
# The version of the workspace. scripts/release.sh checks that both are the same.
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.27.0-0"
