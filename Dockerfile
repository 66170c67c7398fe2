# docker build -t troupe .
# docker run --name troupe -p 127.0.0.1:8080:8080 -v troupe:/var/lib/troupe --stop-timeout 45 troupe
# docker exec troupe troupe open --print
FROM debian:12-slim AS build
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY cmake/install_toolchain /source/cmake/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && /source/cmake/install_toolchain
COPY . /source
RUN /source/dev package

FROM debian:12-slim
COPY --from=build /source/build/packages/troupe_*.deb /tmp/
# Alerts, the export of traces, Kafka and summaries verify their servers with ca-certificates. Python is for served models.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates python3 python3-numpy python3-venv /tmp/troupe_*.deb \
    && rm -rf /tmp/troupe_*.deb /var/lib/apt/lists/* \
    && install -d -o 65532 -g 65532 -m 0700 /var/lib/troupe
USER 65532:65532
VOLUME /var/lib/troupe
# Containers have many names. All of them may be allowed, because on this address all data needs a token.
ENV TROUPE__HTTP__ADDRESS=0.0.0.0 TROUPE__HTTP__ALLOWED_HOSTS=* TROUPE__HTTP__TOKEN_FILE=/var/lib/troupe/token
ENV TROUPE__STORE__FILE=/var/lib/troupe/store.sqlite
# Commands look for the token in $XDG_STATE_HOME/troupe, and libraries of Python keep their caches in $HOME.
ENV XDG_STATE_HOME=/var/lib HOME=/var/lib/troupe
EXPOSE 8080
ENTRYPOINT ["troupe"]
CMD ["node", "--environment", "production"]
