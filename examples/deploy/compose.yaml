# Three nodes on one machine, with Docker Compose. CI cannot start them, because it has no Docker.
#
# The nodes have the safe settings of "dhtd make-cluster", which is the recipe for plain machines (see production.md).
#
#   docker build -t dhtd -f examples/deploy/Dockerfile .     # in the root of the repository
#
# Make the credentials in a volume, where they belong to the user of the nodes. The certificate is valid for a year.
# Store the three tokens: the file has only their hashes. Later changes need no restart.
#
#   CREDENTIALS=/etc/dhtd
#   AUTHORITY=/data/authority-key.pem
#   dhtd() { docker run --rm -v dhtd-credentials:/etc/dhtd -v dhtd-authority:/data dhtd "$@"; }
#   dhtd make-certificate $CREDENTIALS a b c dhtd --keep-authority $AUTHORITY
#   dhtd make-secret $CREDENTIALS/secret
#   ADMIN=$(dhtd make-token $CREDENTIALS/tokens admin operate)
#   APP=$(dhtd make-token $CREDENTIALS/tokens app write)
#   MONITOR=$(dhtd make-token $CREDENTIALS/tokens monitor read no-key/)
#
#   docker compose -f examples/deploy/compose.yaml up -d
#   docker compose -f examples/deploy/compose.yaml cp a:/etc/dhtd/authority.pem .
#   curl --cacert authority.pem -u "app:$APP" -X PUT -d hello https://localhost:9876/kv/greeting
#   curl --cacert authority.pem -u "app:$APP" https://localhost:9878/kv/greeting
#
# Keep the volume dhtd-authority, which no node mounts. To renew the certificate without a change at the clients,
# remove the old one, and repeat make-certificate with --authority in place of --keep-authority:
#
#   docker run --rm -v dhtd-credentials:/etc/dhtd --entrypoint sh dhtd -c 'rm /etc/dhtd/*.pem'
#
# Restart the nodes one after the other. Before each restart wait until the node, here b, says that this is safe:
#
#   curl --cacert authority.pem -u "monitor:$MONITOR" https://localhost:9877/dht/safe-to-stop
#   docker compose -f examples/deploy/compose.yaml restart b

x-node: &node
  image: dhtd
  # The name dhtd has the addresses of all nodes. All three must find each other before they found a cluster.
  # They share a machine, and so are one zone.
  command: >-
    --host 0.0.0.0 --join dhtd:9876 --expect 3 --data-dir /data
    --min-copies 2 --replace-damaged --zone one-machine
    --tokens /etc/dhtd/tokens
    --cluster-secret-file /etc/dhtd/secret
    --tls-certificate /etc/dhtd/certificate.pem
    --tls-key /etc/dhtd/key.pem
    --tls-authority /etc/dhtd/authority.pem
  networks:
    default:
      aliases: [dhtd]
  # Do not check /readyz here: the first node is ready when it has found the others. If nodes waited for each other's
  # health (depends_on), the others would never be started. /healthz needs neither a token nor TLS.
  healthcheck:
    test: [CMD, curl, -fsS, "http://localhost:9876/healthz"]
    interval: 5s
    # A node answers only after it has opened its data directory, which can take minutes after a crash.
    start_period: 30m
  # After SIGTERM a node hands its data over. It gives up by itself after 60 s without progress.
  stop_grace_period: 600s
  restart: unless-stopped

services:
  a:
    <<: *node
    environment: {DHTD_NAME: a, DHTD_ADVERTISE: "a:9876"}
    # For clients on other machines, remove 127.0.0.1, and add the name of this machine to the certificate.
    ports: ["127.0.0.1:9876:9876"]
    volumes: ["a:/data", "dhtd-credentials:/etc/dhtd:ro"]
  b:
    <<: *node
    environment: {DHTD_NAME: b, DHTD_ADVERTISE: "b:9876"}
    ports: ["127.0.0.1:9877:9876"]
    volumes: ["b:/data", "dhtd-credentials:/etc/dhtd:ro"]
  c:
    <<: *node
    environment: {DHTD_NAME: c, DHTD_ADVERTISE: "c:9876"}
    ports: ["127.0.0.1:9878:9876"]
    volumes: ["c:/data", "dhtd-credentials:/etc/dhtd:ro"]

volumes:
  dhtd-credentials: {external: true}
  a:
  b:
  c:
