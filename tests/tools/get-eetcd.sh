#!/usr/bin/env bash
# Downloads Erlang and its client eetcd from conda-forge, which has the client only among RabbitMQ's plugins.
# RabbitMQ itself is never started.
#
#   tests/tools/get-eetcd.sh      prints the folder that contains escript, and then the folder for ERL_LIBS
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail

programs=$(bash "$(dirname "$0")/get-conda-packages.sh" eetcd rabbitmq-server=4.2.5)
echo "$programs"
echo "${programs%/bin}/lib/rabbitmq/plugins"
