# MemQL with its web console, both models, and the extras cluster, documents, ladybug, mcp and otel. In the root of a clone:
#
#   docker build -f deploy/Dockerfile -t memql .

ARG BASE=docker.io/library/python:3.14-slim-trixie

FROM ${BASE} AS runtime
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates curl tini \
    && rm -rf /var/lib/apt/lists/*
ENV PATH=/usr/local/lib/memql/bin:$PATH \
    HF_HUB_DISABLE_TELEMETRY=1 \
    MEMQL_EMBEDDING__MINILM_DIRECTORY=/usr/local/share/memql/all-minilm-l6-v2 \
    MEMQL_PARSER_DIRECTORY=/usr/local/share/memql/en-core-web-sm

FROM runtime AS build
RUN python3.14 -m venv /usr/local/lib/memql
WORKDIR /usr/src/memql
# The lock file includes the extras. It is copied first, so that a change of the sources doesn't install it again.
COPY requirements.lock .
RUN pip install --no-cache-dir --no-deps --only-binary :all: --require-hashes -r requirements.lock
COPY . .
RUN pip install --no-cache-dir --no-deps . \
    && memql embedder install \
    && memql parser install \
    && chmod -R a+rX /usr/local/share/memql

FROM runtime
# A named volume gets the owner of the directory on which it is mounted, so those for backups and an archive exist too.
RUN groupadd --gid 10001 memql \
    && useradd --uid 10001 --gid memql --home-dir /var/lib/memql --shell /usr/sbin/nologin memql \
    && install -d -o memql -g memql -m 700 /var/lib/memql /var/lib/memql-archive /var/backups/memql
COPY --from=build /usr/local/lib/memql /usr/local/lib/memql
COPY --from=build /usr/local/share/memql /usr/local/share/memql
# The server starts only with a certificate or with MEMQL_AUTH__PLAIN_HTTP=true: the image doesn't choose for you.
ENV MEMQL_DATA=/var/lib/memql/data \
    MEMQL_HOST=0.0.0.0 \
    MEMQL_HOSTS=localhost
# Numbers, by which Kubernetes can tell that this is not root.
USER 10001:10001
WORKDIR /var/lib/memql
VOLUME /var/lib/memql
EXPOSE 8484
# A certificate is not valid for 127.0.0.1, and the request has no key.
HEALTHCHECK --interval=15s --timeout=10s --start-period=120s \
    CMD curl -fsS --insecure --noproxy '*' "http${MEMQL_TLS__CERTIFICATE:+s}://127.0.0.1:${MEMQL_PORT:-8484}/readyz"
ENTRYPOINT ["tini", "--", "memql"]
CMD ["serve"]
