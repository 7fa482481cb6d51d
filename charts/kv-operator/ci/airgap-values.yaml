# Images from a private registry, pinned by digest.
image:
  registry: registry.example.org:5000
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
imagePullSecrets: [{ name: pull }]
members: { registry: "registry.example.org:5000", defaultVersion: "3.7.0" }
