#!/bin/sh
# Stops the node if the package is removed, but not during an upgrade. rpm passes how many versions will be left.
set -e
case $1 in
remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now lockd.service ;;
esac
