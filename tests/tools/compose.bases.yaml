# Makes compose.yaml build from the base images of build-with-docker.sh. With the same arguments, it reuses that build.
services:
  m1:
    build:
      args: { SDK_IMAGE: localhost/kv-sdk, RUNTIME_IMAGE: localhost/kv-base, NUGET_AUDIT: "false" }
