# shellcheck shell=sh
# Lets root use the command consul.
export CONSUL_HTTP_ADDR=https://localhost:8501 CONSUL_CACERT=/etc/ssl/demo/ca.crt
export CONSUL_CLIENT_CERT=/etc/ssl/demo/host.crt CONSUL_CLIENT_KEY=/etc/ssl/demo/host.key
