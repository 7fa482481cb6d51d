#!/usr/bin/env bash
# Downloads s3rver, a small S3-compatible server, and prints the folder that contains its node_modules.
exec bash "$(dirname "$0")/get-npm-package.sh" s3rver 3.7.1
