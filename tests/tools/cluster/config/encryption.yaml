# Secrets are encrypted at rest, as in production. The key protects nothing.
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers:
      - aescbc: { keys: [{ name: test, secret: MDEyMzQ1Njc4OWFiY2RlZg== }] }
