#!/usr/bin/env bash
# Downloads Azurite, Microsoft's emulator of Azure Storage, and prints the folder that contains its node_modules.
exec bash "$(dirname "$0")/get-npm-package.sh" azurite 3.38.0
