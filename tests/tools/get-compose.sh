#!/usr/bin/env bash
# Downloads Docker Compose from conda-forge. It reads a compose file without a Docker engine.
#
#   tests/tools/get-compose.sh      prints the folder of the program
exec bash "$(dirname "$0")/get-conda-packages.sh" compose docker-compose=5.5.1
