# One server with hourly backups, for a proxy with TLS on the same machine. In this directory:
#
#   docker compose up --build --wait
#
# Further settings go into the file memql.env beside this one, such as MEMQL_HOSTS=memql.example.org.
name: memql

services:
  memql:
    image: localhost/memql
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    env_file:
      - path: memql.env
        required: false
    environment:
      MEMQL_AUTH__PLAIN_HTTP: "true" # The port is published to this machine only.
      MEMQL_BACKUP__TARGET: ${MEMQL_BACKUP__TARGET:-/var/backups/memql}
    ports:
      - 127.0.0.1:8484:8484
    volumes:
      - data:/var/lib/memql
      - backups:/var/backups/memql
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 60s

volumes:
  data:
  backups:
