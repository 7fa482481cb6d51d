#!/usr/bin/env bash
# Fills a folder with the only programs that a person needs for an installation: Bash, Docker, kubectl, Helm and age.
# The basic tools are BusyBox's. With that folder as the whole PATH, a script fails if it needs GNU's options or any
# further program.
#
#   tests/tools/make-laptop.sh FOLDER
set -euo pipefail
folder=${1:?usage: make-laptop.sh FOLDER}
tools=$(cd "$(dirname "$0")" && pwd)
PATH=$(bash "$tools/get-docker.sh"):$(bash "$tools/get-kubectl.sh"):$PATH

mkdir -p "$folder"
"$(command -v busybox)" --install -s "$folder"
rm -f "$folder"/{realpath,timeout,tac} # older versions of macOS lack these
for program in bash docker kubectl helm age-keygen; do ln -s "$(command -v "$program")" "$folder/$program"; done
